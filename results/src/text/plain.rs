//! Formats text for terminals: wraps paragraphs and adds colours.

use checker::Verdict;

use crate::text::printable::is_unprintable;

/// Default width if the output is no terminal, and largest width of a wrapped line.
const COLUMNS_MOST: usize = 100;
/// Smallest width of a wrapped line, also in terminals that are narrower.
const COLUMNS_LEAST: usize = 40;

/// Whether text has colours, and at which width its lines are wrapped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Style {
    is_coloured: bool,
    columns: usize,
}

impl Style {
    /// No colours and the default width: for files, pipes and `NO_COLOR`.
    pub const PLAIN: Style = Style { is_coloured: false, columns: COLUMNS_MOST };

    /// Returns this style with colours, as ANSI escape sequences.
    #[must_use]
    pub const fn coloured(self) -> Style {
        Style { is_coloured: true, ..self }
    }

    /// Returns this style for a terminal of this width.
    #[must_use]
    pub fn within(self, columns: usize) -> Style {
        Style { columns: columns.clamp(COLUMNS_LEAST, COLUMNS_MOST), ..self }
    }

    /// Returns the width at which lines are wrapped.
    pub(crate) fn columns(self) -> usize {
        self.columns
    }

    /// Formats `text` in bold.
    pub(crate) fn bold(self, text: &str) -> String {
        self.with("1", text)
    }

    /// Formats `text` in a dim colour.
    pub(crate) fn dim(self, text: &str) -> String {
        self.with("2", text)
    }

    /// Formats `text` in bold and in the colour of `verdict`.
    pub(crate) fn verdict(self, verdict: Verdict, text: &str) -> String {
        let code = match verdict {
            Verdict::Valid => "1;32",
            Verdict::Unknown => "1;33",
            Verdict::Invalid => "1;31",
        };
        self.with(code, text)
    }

    fn with(self, code: &str, text: &str) -> String {
        if self.is_coloured { format!("\u{1b}[{code}m{text}\u{1b}[0m") } else { text.to_owned() }
    }

    /// Wraps `text` to the width. The first line begins with `first`, the others with as many spaces. A word longer
    /// than a line gets a line of its own. Lines break only at ASCII spaces, so no-break spaces keep numbers together.
    pub fn wrap(self, first: &str, text: &str) -> String {
        let indent = first.chars().count();
        let mut lines = first.to_owned();
        let mut column = indent;
        for word in text.split_ascii_whitespace() {
            let width = word.chars().count();
            if column > indent && column + 1 + width > self.columns {
                lines.push('\n');
                lines.push_str(&" ".repeat(indent));
                column = indent;
            }
            if column > indent {
                lines.push(' ');
                column += 1;
            }
            lines.push_str(word);
            column += width;
        }
        lines.push('\n');
        lines
    }
}

/// Joins `words` to lines of at most `width` characters. A longer word gets a line of its own.
pub(crate) fn fill(words: impl IntoIterator<Item = impl AsRef<str>>, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in words {
        let word = word.as_ref();
        match lines.last_mut() {
            Some(line) if line.chars().count() + 1 + word.chars().count() <= width => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

/// Replaces the middle of `text` with `…` if it has more than `most` characters. *Requires* `most > 0`.
pub(crate) fn shorten(text: &str, most: usize) -> String {
    if text.chars().count() <= most {
        return text.to_owned();
    }
    // A secret that was cut would not be recognized later.
    let text = secrets::mask(text);
    let length = text.chars().count();
    let (head, tail) = ((most - 1) / 2, most / 2);
    text.chars().take(head).chain(['…']).chain(text.chars().skip(length - tail)).collect()
}

/// Replaces control characters except line feeds, because replies of the store must not control the terminal.
pub(crate) fn replace_control_characters(text: &str) -> String {
    text.chars().map(|c| if is_unprintable(c) && c != '\n' { '\u{fffd}' } else { c }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_end_before_the_last_column_and_keep_their_indent() {
        let text = "word ".repeat(60) + &"x".repeat(120);
        let wrapped = Style::PLAIN.wrap("  because ", &text);
        let lines: Vec<_> = wrapped.lines().collect();
        assert!(lines[0].starts_with("  because word"), "{wrapped}");
        assert!(lines[1].starts_with("          word"), "{wrapped}");
        let long: Vec<_> = lines.iter().filter(|line| line.len() > COLUMNS_MOST).collect();
        assert_eq!(long.len(), 1, "only the word of 120 letters may exceed the width: {wrapped}");
        assert_eq!(wrapped.split_whitespace().count(), 62);
        let narrow = Style::PLAIN.within(60).wrap("", &"word ".repeat(60));
        assert!(narrow.lines().all(|line| line.len() <= 60), "{narrow}");
    }

    #[test]
    fn colours_are_only_where_they_are_wanted() {
        assert_eq!(Style::PLAIN.verdict(Verdict::Invalid, "no"), "no");
        assert_eq!(
            Style::PLAIN.coloured().verdict(Verdict::Invalid, "no"),
            "\u{1b}[1;31mno\u{1b}[0m"
        );
        assert_eq!(replace_control_characters("a\u{1b}[2Jb"), "a\u{fffd}[2Jb");
    }
}
