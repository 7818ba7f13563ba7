//! Removes the escape sequences that style text. Source: ECMA-48.

/// Returns `line` without colours and hyperlinks. Other escape sequences stay.
pub(crate) fn strip(line: &str) -> String {
    let mut text = String::with_capacity(line.len());
    let mut rest = line;
    while let Some((before, sequence)) = rest.split_once('\x1b') {
        text += before;
        rest = skip_style(sequence).unwrap_or_else(|| {
            text.push('\x1b');
            sequence
        });
    }
    text + rest
}

fn skip_style(sequence: &str) -> Option<&str> {
    if let Some(rest) = sequence.strip_prefix('[') {
        // GCC and grep erase the rest of the line, with `K`, after each change of colour.
        let command = rest.trim_start_matches(|it: char| it.is_ascii_digit() || ";:".contains(it));
        command.strip_prefix(['m', 'K'])
    } else if let Some(rest) = sequence.strip_prefix("]8;") {
        let end = &rest[rest.find(['\x07', '\x1b'])?..];
        end.strip_prefix('\x07').or(end.strip_prefix("\x1b\\"))
    } else {
        // `tput sgr0` also selects the character set.
        sequence.strip_prefix("(B")
    }
}
