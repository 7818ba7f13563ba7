//! Glob patterns as in Redis: `*`, `?`, classes such as `[a-z]` or `[^0]`, and `\` to escape.

/// Whether `text` matches `pattern`. Backtracks only to the last star, which avoids exponential time.
pub(crate) fn matches(mut pattern: &[u8], mut text: &[u8]) -> bool {
    let mut last_star = None;
    while let [byte, rest @ ..] = text {
        if let [b'*', after @ ..] = pattern {
            (pattern, last_star) = (after, Some((pattern, rest)));
        } else if let Some(after) = match_byte(pattern, *byte) {
            (pattern, text) = (after, rest);
        } else if let Some(retry) = last_star {
            (pattern, text) = retry;
        } else {
            return false;
        }
    }
    pattern.iter().all(|&byte| byte == b'*')
}

/// The bytes with which every match begins.
pub(crate) fn literal_prefix(pattern: &[u8]) -> &[u8] {
    pattern.split(|byte| b"*?[\\".contains(byte)).next().unwrap_or_default()
}

/// Returns the rest of `pattern` if its first element matches `byte`.
fn match_byte(pattern: &[u8], byte: u8) -> Option<&[u8]> {
    match pattern {
        [b'?', rest @ ..] => Some(rest),
        [b'[', b'^', class @ ..] => match_class(class, byte, false),
        [b'[', class @ ..] => match_class(class, byte, true),
        [b'\\', literal, rest @ ..] | [literal, rest @ ..] => (*literal == byte).then_some(rest),
        [] => None,
    }
}

fn match_class(mut class: &[u8], byte: u8, must_contain: bool) -> Option<&[u8]> {
    let mut contains = false;
    loop {
        let (one, other, rest) = match class {
            [b']', rest @ ..] | rest @ [] => return (contains == must_contain).then_some(rest),
            [one, b'-', other, rest @ ..] if *one != b'\\' => (one, other, rest),
            [b'\\', one, rest @ ..] | [one, rest @ ..] => (one, one, rest),
        };
        contains |= (*one.min(other)..=*one.max(other)).contains(&byte);
        class = rest;
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn globs_match_as_in_redis() {
        for (pattern, matching, other) in [
            ("", "", "save"),
            ("save", "save", "sav"),
            ("app*o*y", "appendonly", "apply"),
            ("s?ve**", "save", "sve"),
            ("*a?", "java!", "save"),
            ("[c-ax]1", "b1", "d1"),
            ("[^0-9]", "a", "5"),
            (r"\*[\]]", "*]", "a]"),
            ("[ab", "b", "["),
        ] {
            assert!(super::matches(pattern.as_bytes(), matching.as_bytes()), "{pattern}");
            assert!(!super::matches(pattern.as_bytes(), other.as_bytes()), "{pattern}");
        }
    }
}
