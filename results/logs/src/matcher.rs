//! Searches the lines of one log for a regular expression.
//!
//! An over-long line is searched in windows that overlap. `^`, `$` and `\b` never match at the edge of a window,
//! unless the line begins or ends there.

use std::sync::LazyLock;

use regex_lite::Regex;

use crate::Line;

/// In an over-long line, only a match that spans more than this can be missed.
pub(crate) const OVERLAP_BYTES: usize = 64 << 10;
const QUOTE_CHARS: usize = 400;

/// Finds an escape character or a colour in the text of a pattern.
static NAMES_COLOUR: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\x1b|\\[xuU]\{?0*1[bB]|\\\[[0-9;]+m").expect("the pattern is valid")
});

/// A pattern, with its state within the current line.
pub(crate) struct Matcher {
    pattern: Regex,
    /// Each match has one of these. Looking for them is much faster than the pattern.
    literals: Vec<String>,
    /// Such a pattern is also tried on the line as it was written.
    names_colour: bool,
    window: String,
    has_matched: bool,
}

/// A match in a line.
pub(crate) struct Match<'a> {
    text: &'a str,
    end: usize,
}

impl Matcher {
    /// Returns a matcher for one log.
    pub(crate) fn new(pattern: Regex) -> Matcher {
        Matcher {
            literals: required_literals(pattern.as_str()),
            names_colour: NAMES_COLOUR.is_match(pattern.as_str()),
            pattern,
            window: String::new(),
            has_matched: false,
        }
    }

    /// Returns at most one match for each line. *Requires* all pieces of a line, in order.
    pub(crate) fn find<'a>(&'a mut self, line: &'a Line) -> Option<Match<'a>> {
        if line.is_start {
            self.window.clear();
        } else if self.has_matched {
            return None;
        }
        let text = if line.is_start && line.is_end {
            &line.text
        } else {
            // The overlap has room for a character of context on each side.
            let excess = self.window.len().saturating_sub(OVERLAP_BYTES + 8);
            self.window.drain(..self.window.floor_char_boundary(excess));
            self.window += &line.text;
            &self.window
        };
        let coloured = line.coloured.as_ref().filter(|_| self.names_colour);
        let end = self.search(text, line).or_else(|| self.search(coloured?, line));
        self.has_matched = end.is_some();
        Some(Match { text, end: end? })
    }

    /// Returns the earliest end of a match.
    fn search(&self, text: &str, line: &Line) -> Option<usize> {
        if !self.literals.iter().any(|it| text.contains(it)) {
            return None;
        }
        let start = if line.is_start { 0 } else { text.ceil_char_boundary(1) };
        self.pattern.shortest_match_at(text, start).filter(|end| line.is_end || *end < text.len())
    }
}

impl Match<'_> {
    /// Returns the line without secrets, or of a long line the part around the match.
    pub(crate) fn quote(&self) -> String {
        let text = secrets::mask(self.text);
        if self.end <= QUOTE_CHARS {
            return format!("{text:.QUOTE_CHARS$}");
        }
        format!("… {:.QUOTE_CHARS$}", &text[text.floor_char_boundary(self.end - QUOTE_CHARS / 2)..])
    }
}

/// Returns the literal with which each alternative of `pattern` begins. In doubt it is empty.
fn required_literals(pattern: &str) -> Vec<String> {
    if pattern.contains('|') && pattern.contains(['(', '[', '\\']) {
        return vec![String::new()];
    }
    let prefix = |alternative: &str| {
        let text = alternative.trim_start_matches('^');
        let end = text.find(|it| r"\.+*?()[]{}^$".contains(it)).unwrap_or(text.len());
        let mut literal = text[..end].to_owned();
        // A quantifier may follow the last character.
        if end < text.len() {
            literal.pop();
        }
        literal
    };
    pattern.split('|').map(prefix).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{LINE_BYTES_MAX, LogReader};

    fn quotes(pattern: &str, log: &str) -> Vec<String> {
        let mut matcher = Matcher::new(Regex::new(pattern).unwrap());
        let lines = LogReader::new(log.as_bytes()).map(Result::unwrap);
        lines.filter_map(|line| matcher.find(&line).map(|it| it.quote())).collect()
    }

    #[test]
    fn a_log_pattern_matches_what_its_regular_expression_does() {
        let patterns = r"ab ^ab ab? ab*c ab{0} ab|c a(b|c) a[|]c a\|b (?i)AB a|(?i)C|B b$ a.c ab+";
        for pattern in patterns.split(' ') {
            for line in ["a", "b", "c", "ab", "ac", "cab", "a|c", "a|b"] {
                let expected = Regex::new(pattern).unwrap().is_match(line);
                assert_eq!(quotes(pattern, line).len(), usize::from(expected), "{pattern} {line}");
            }
        }
    }

    #[test]
    fn a_log_pattern_sees_colours_only_if_it_names_one() {
        let log = "\x1b[31mERROR\x1b[0m a";
        assert_eq!(quotes("^ERROR a", log), ["ERROR a"]);
        assert_eq!(quotes(r"\x1b\[31m", log), ["ERROR a"]);
        assert!(quotes("31", log).is_empty());
    }

    #[test]
    fn a_log_pattern_matches_across_pieces_but_their_edges_are_no_anchors() {
        // The colours fill the first piece, and leave little to search.
        let padding = "\x1b[0m".repeat((LINE_BYTES_MAX - OVERLAP_BYTES) / 4 - 101);
        let log = format!("a{padding}{} bad checksum", "x".repeat(OVERLAP_BYTES + 396));
        assert!(LogReader::new(log.as_bytes()).next().unwrap().unwrap().text.ends_with("bad"));
        assert!(quotes("bad checksum$", &log)[0].ends_with("xx bad checksum"));
        assert_eq!(quotes("x.*", &log).len(), 1);
        assert!(quotes("^x|bad$", &log).is_empty());
    }
}
