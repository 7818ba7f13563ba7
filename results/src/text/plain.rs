//! Formats text for terminals: wraps paragraphs and adds colours.

use anstyle::AnsiColor;
use checker::Verdict;
use unicode_width::UnicodeWidthChar as _;

use crate::text::columns::width;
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
        self.with(anstyle::Style::new().bold(), text)
    }

    /// Formats `text` in a dim colour.
    pub(crate) fn dim(self, text: &str) -> String {
        self.with(anstyle::Style::new().dimmed(), text)
    }

    /// Formats `text` in bold and in the colour of `verdict`.
    pub(crate) fn verdict(self, verdict: Verdict, text: &str) -> String {
        let colour = match verdict {
            Verdict::Valid => AnsiColor::Green,
            Verdict::Unknown => AnsiColor::Yellow,
            Verdict::Invalid => AnsiColor::Red,
        };
        self.with(colour.on_default().bold(), text)
    }

    fn with(self, style: anstyle::Style, text: &str) -> String {
        if self.is_coloured { format!("{style}{text}{style:#}") } else { text.to_owned() }
    }

    /// Wraps `text` to the width. The first line begins with `first`, the others with as many spaces. A word longer
    /// than a line gets a line of its own. Lines break only at ASCII spaces, so no-break spaces keep numbers together.
    pub fn wrap(self, first: &str, text: &str) -> String {
        let indent = width(first);
        let lines = fill(text.split_ascii_whitespace(), self.columns.saturating_sub(indent));
        format!("{first}{}\n", lines.join(&format!("\n{:indent$}", "")))
    }
}

/// Joins `words` to lines of at most `columns`. A longer word gets a line of its own.
pub(crate) fn fill(
    words: impl IntoIterator<Item = impl AsRef<str>>,
    columns: usize,
) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in words {
        let word = word.as_ref();
        match lines.last_mut() {
            Some(line) if width(line) + 1 + width(word) <= columns => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

/// Replaces the middle of `text` with `…` if it occupies more than `most` columns. *Requires* `most > 0`.
pub(crate) fn shorten(text: &str, most: usize) -> String {
    if fitting(text.chars(), most) == text.len() {
        return text.to_owned();
    }
    // A secret that was cut would not be recognized later.
    let text = secrets::mask(text);
    let (head, rest) = text.split_at(fitting(text.chars(), (most - 1) / 2));
    let tail = &rest[rest.len() - fitting(rest.chars().rev(), most / 2)..];
    format!("{head}…{}", tail.trim_start_matches(|it: char| it.width() == Some(0)))
}

/// Returns how many bytes of `characters` fit into `columns`.
fn fitting(characters: impl Iterator<Item = char>, columns: usize) -> usize {
    /// Also limits a text that consists of combining characters.
    const CHARACTERS_PER_COLUMN: usize = 4;
    let mut used = 0;
    let fits = |character: &char| {
        used += character.width().filter(|_| !is_unprintable(*character)).unwrap_or(1);
        used <= columns
    };
    characters
        .take(columns.saturating_mul(CHARACTERS_PER_COLUMN))
        .take_while(fits)
        .map(char::len_utf8)
        .sum()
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
    fn wide_and_combining_characters_are_wrapped_and_shortened_by_columns() {
        assert_eq!(fill(["発送", "完了", "a"], 8), ["発送", "完了 a"]);
        assert_eq!(
            Style::PLAIN.within(40).wrap("発 ", &"完了 ".repeat(8)).lines().nth(1),
            Some("   完了")
        );
        assert_eq!(shorten("発送が完了した", 9), "発送…した");
        let accents = |count| "e\u{301}".repeat(count);
        assert_eq!(shorten(&accents(5), 5), accents(5));
        assert_eq!(shorten(&accents(6), 5), format!("{0}…{0}", accents(2)));
        assert!(shorten(&"\u{301}".repeat(1000), 5).len() < 100);
    }

    #[test]
    fn colours_are_only_where_they_are_wanted() {
        assert_eq!(Style::PLAIN.verdict(Verdict::Invalid, "no"), "no");
        assert_eq!(
            Style::PLAIN.coloured().verdict(Verdict::Invalid, "no"),
            "\u{1b}[1m\u{1b}[31mno\u{1b}[0m"
        );
        assert_eq!(replace_control_characters("a\u{1b}[2Jb"), "a\u{fffd}[2Jb");
    }
}
