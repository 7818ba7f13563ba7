//! Renders annotations for GitHub Actions: lines of a job's log that GitHub shows on the run's page and beside a file.
//!
//! ```text
//! ::error file=suite.yaml,line=1,title=smoke%2C seed 7%3A invalid::A promise was broken.%0ARepeat  schism run …
//! ```
//!
//! An annotation is one line, so that no text of a server under test can begin a command of its own.

use std::fmt;

use crate::report::markdown::fenced_as;
use crate::text::plain::shorten;

/// Largest number of characters of a message.
const MESSAGE_CHARS: usize = 4_000;

/// How an annotation is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Severity {
    /// Red.
    Error,
    /// Yellow.
    Warning,
    /// Grey.
    Notice,
}

/// An annotation. Its [`Display`](fmt::Display) is the line for the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Annotation {
    /// How it is shown.
    pub severity: Severity,
    /// The heading.
    pub title: String,
    /// The text, of any number of lines.
    pub message: String,
    /// The file that it is about, from the root of the repository.
    pub file: Option<String>,
    /// The line of that file, counted from 1.
    pub line: usize,
}

impl Annotation {
    /// Returns an annotation that is about no file.
    pub fn new(severity: Severity, title: &str, message: &str) -> Annotation {
        let (title, message) = (title.to_owned(), shorten(message, MESSAGE_CHARS));
        Annotation { severity, title, message, file: None, line: 1 }
    }

    /// Renders the message as a block of Markdown, for a job summary.
    pub fn markdown(&self) -> String {
        fenced_as("text", &self.message) + "\n"
    }
}

impl fmt::Display for Annotation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.severity {
            Severity::Error => "::error ",
            Severity::Warning => "::warning ",
            Severity::Notice => "::notice ",
        })?;
        if let Some(file) = &self.file {
            write!(f, "file={},line={},", escape_property(file), self.line)?;
        }
        write!(f, "title={}::{}", escape_property(&self.title), escape_message(&self.message))
    }
}

fn escape_message(text: &str) -> String {
    crate::text::printable::lines(
        &text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A"),
    )
}

fn escape_property(text: &str) -> String {
    escape_message(text).replace(':', "%3A").replace(',', "%2C")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_text_ends_a_property_or_begins_a_command() {
        let annotation = Annotation::new(Severity::Error, "a: b, c", "100%0A\r\n::notice::x, y");
        let annotation =
            Annotation { file: Some("x,y::\n.yaml".to_owned()), line: 3, ..annotation };
        assert_eq!(
            annotation.to_string(),
            "::error file=x%2Cy%3A%3A%0A.yaml,line=3,title=a%3A b%2C c::100%250A%0D%0A::notice::x, y"
        );
    }
}
