//! Escapes text for Markdown.

use super::printable;

/// Escapes `text` for Markdown and HTML, on one line.
pub(crate) fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '\\' | '|' | '`' | '*' | '_' | '[' | ']' | '~' | '#' | '$' => {
                escaped.push('\\');
                escaped.push(letter);
            }
            control if printable::is_unprintable(control) => escaped.push(' '),
            plain => escaped.push(plain),
        }
    }
    escaped
}
