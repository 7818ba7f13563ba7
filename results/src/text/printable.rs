//! Makes text from users and servers printable, and short enough for one line.

use logs::escape::escape_except;
pub use logs::escape::for_log;
pub(crate) use logs::escape::{is_unprintable, lines};

use crate::text::plain::shorten;

/// Largest number of characters of a key, a name or a value in a report.
const NAME_CHARS: usize = 120;

/// Returns `text` as one printable line, without its middle if it has more than `chars_max` characters.
pub fn one_line(text: &str, chars_max: usize) -> String {
    escape_except(&shorten(text, chars_max.max(1)), &[])
}

/// Returns a key, a name or a value as one short line.
pub(crate) fn name(text: &str) -> String {
    one_line(text, NAME_CHARS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_colours_of_a_style_reach_a_terminal() {
        let bold = crate::Style::PLAIN.coloured().bold("a");
        assert_eq!(for_log(&format!("{bold}\x1b[2J\r"), true), format!("{bold}\\u001b[2J\\u000d"));
        assert!(!for_log(&bold, false).contains('\x1b'));
    }
}
