//! Matches one secret in text, also where JSON, HTML, Markdown or a URL has escaped it.
//!
//! These formats leave ASCII letters and digits alone. So those must be equal, and any escape can stand for any other
//! character. A trivial value matches only where the text calls it a password.

use std::ops::Range;

/// How much of the text before a trivial value decides whether it is a password there.
const CONTEXT_BYTES: usize = 128;
/// The longest form of one character, such as a space at which an indented line was wrapped.
const ESCAPE_BYTES_MAX: usize = 24;
const PASSWORD_LABELS: [&str; 6] = ["pass", "password", "passwd", "passphrase", "pwd", "secret"];

#[derive(Clone)]
pub(crate) struct Needle {
    /// The variable or file that it comes from.
    pub(crate) name: String,
    pub(crate) value: String,
    pub(crate) is_trivial: bool,
}

impl Needle {
    /// Returns the bytes with which a match can begin.
    pub(crate) fn first_bytes(&self) -> Vec<u8> {
        let first = self.value.as_bytes()[0];
        if first.is_ascii_alphanumeric() { vec![first] } else { vec![first, b'\\', b'&', b'%'] }
    }

    /// Returns how many bytes a match and its context can span.
    pub(crate) fn reach_bytes(&self) -> usize {
        let escapable = self.value.bytes().filter(|it| !it.is_ascii_alphanumeric()).count();
        CONTEXT_BYTES + self.value.len() + escapable * ESCAPE_BYTES_MAX
    }

    /// Returns the match that begins at `start`.
    pub(crate) fn match_at(&self, text: &[u8], start: usize) -> Option<Range<usize>> {
        let rest = &text[start..];
        // A value without letters would otherwise match any row of escapes.
        let escaped = escaped_length(&self.value, rest)
            .filter(|_| self.value.bytes().any(|it| it.is_ascii_alphanumeric()));
        let literal = || rest.starts_with(self.value.as_bytes()).then_some(self.value.len());
        let range = start..start + escaped.or_else(literal)?;
        let is_secret = !self.is_trivial || is_labelled(text, &range, &self.name);
        (is_secret && !is_field_name(text, &range)).then_some(range)
    }
}

/// Whether the match is a JSON key in snake case, such as the value of `SORT_KEY`. Results must stay readable.
fn is_field_name(text: &[u8], range: &Range<usize>) -> bool {
    text[range.clone()].iter().all(|it| it.is_ascii_lowercase() || *it == b'_')
        && text[range.end..].starts_with(b"\":")
}

fn escaped_length(value: &str, text: &[u8]) -> Option<usize> {
    let mut length = 0;
    // Each layer of escaping adds backslashes, so their number means nothing.
    let mut follows_backslash = false;
    for letter in value.chars() {
        if letter == '\\' {
            follows_backslash = true;
            continue;
        }
        let mut slashes = 0;
        if std::mem::take(&mut follows_backslash) || !letter.is_ascii_alphanumeric() {
            slashes = text[length..].iter().take(8).take_while(|it| **it == b'\\').count();
        }
        length += slashes + letter_length(letter, &text[length + slashes..], slashes > 0)?;
    }
    Some(length)
}

/// Returns the length of the form of `letter` with which `text` begins.
fn letter_length(letter: char, text: &[u8], is_escaped: bool) -> Option<usize> {
    if letter.is_ascii_alphanumeric() {
        return (*text.first()? == letter as u8).then_some(1);
    }
    let text = &text[..text.len().min(ESCAPE_BYTES_MAX)];
    let escape = match text {
        [b'&', name @ ..] => {
            let end = name.iter().position(|it| !it.is_ascii_alphanumeric() && *it != b'#');
            end.filter(|end| name[*end] == b';').map(|end| end + 2)
        }
        [b'%', ..] if letter != '%' || text.starts_with(b"%25") => Some(3 * letter.len_utf8()),
        [b'u', ..] if is_escaped => Some(6 * letter.len_utf16() - 1),
        [b'n' | b'r' | b't', ..] if is_escaped && letter.is_control() => Some(1),
        [b'+', ..] if letter == ' ' => Some(1),
        [b'\n', ..] if letter == ' ' => Some(text.len() - text.trim_ascii_start().len()),
        _ => None,
    };
    let is_literal = text.starts_with(letter.encode_utf8(&mut [0; 4]).as_bytes());
    escape.filter(|it| *it <= text.len()).or(is_literal.then_some(letter.len_utf8()))
}

/// Whether `range` is the whole value in `NAME=…`, `"password": "…"`, `--password …` or `user:…@host`.
pub(crate) fn is_labelled(text: &[u8], range: &Range<usize>, name: &str) -> bool {
    let next = text.get(range.end).copied().unwrap_or(b' ');
    if next.is_ascii_alphanumeric() || b"_-".contains(&next) {
        return false;
    }
    let before = &text[range.start.saturating_sub(CONTEXT_BYTES)..range.start];
    let before = String::from_utf8_lossy(before);
    let label = before.trim_end_matches([' ', '=', ':', '"', '\'', '\\']);
    let separator = &before[label.len()..];
    let mut words = label.rsplit(|it: char| !it.is_ascii_alphanumeric() && !"_-".contains(it));
    let label = words.next().unwrap_or_default();
    let is_assigned =
        separator.contains(['=', ':']) || label.starts_with("--") && !separator.is_empty();
    let is_password = |ending: &&str| label.to_ascii_lowercase().ends_with(ending);
    separator == ":" && next == b'@'
        || is_assigned && (label == name || PASSWORD_LABELS.iter().any(is_password))
}
