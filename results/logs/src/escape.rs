//! Keeps text from users and servers from acting as a command to a terminal, a CI runner or an XML parser.
//!
//! Escapes have the form `\u001b`, so JSON keeps its meaning when it passes through.

use std::fmt::Write as _;

/// What begins a command anywhere in a line of a log: for GitHub, Azure Pipelines and TeamCity.
const COMMANDS: [&str; 3] = ["##[", "##vso[", "##teamcity["];

/// Whether `letter` controls a terminal, breaks or reorders a line, or is forbidden in XML.
pub fn is_unprintable(letter: char) -> bool {
    letter.is_control()
        || matches!(letter, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{fffe}' | '\u{ffff}')
}

/// Escapes the unprintable characters of `text`, except for those in `kept`.
pub fn escape_except(text: &str, kept: &[char]) -> String {
    let mut escaped = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            _ if !is_unprintable(letter) || kept.contains(&letter) => escaped.push(letter),
            '\n' => escaped.push_str("\\n"),
            _ => write!(escaped, "\\u{:04x}", u32::from(letter))
                .expect("writing to a string cannot fail"),
        }
    }
    escaped
}

/// Escapes the unprintable characters of `text`, but keeps its line feeds and tabs.
pub fn lines(text: &str) -> String {
    escape_except(text, &['\n', '\t'])
}

/// Returns `text` as it may be written to a terminal or to the log of a CI job. With `keeps_colours`, the
/// escape sequences of schism's own output stay. Known secrets are masked.
pub fn for_log(text: &str, keeps_colours: bool) -> String {
    let is_colour = |rest: &str| {
        ["[0m", "[1m", "[2m", "[31m", "[32m", "[33m"].iter().any(|it| rest.starts_with(it))
    };
    let masked = secrets::mask(text);
    let mut pieces = masked.split('\x1b');
    let mut text = lines(pieces.next().unwrap_or_default());
    for piece in pieces {
        text += if keeps_colours && is_colour(piece) { "\x1b" } else { "\\u001b" };
        text += &lines(piece);
    }
    for command in COMMANDS {
        text = text.replace(command, &command.replace('[', "\\u005b"));
    }
    // GitHub ignores indentation before a command, and wrapping can move any word to the start of a line.
    let line = |line: &str| {
        if line.trim_start().starts_with("::") {
            line.replacen("::", "\\::", 1)
        } else {
            line.to_owned()
        }
    };
    text.split_inclusive('\n').map(line).collect()
}
