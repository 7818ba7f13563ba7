//! Formats errors in a suite or plan file as a compiler does: with the source line, a caret and a hint.

use std::fmt;

use annotate_snippets::{AnnotationKind, Level, Renderer, Snippet};
use results::UPGRADE_HELP;

use super::locate::{PathSegment, locate};
use super::{ValidationError, parser_error, store_options};

/// A source line that is longer than this is not quoted. The error then gives only its position.
const QUOTED_BYTES_MAX: usize = 2_000;

/// Why a suite or a plan was refused.
#[derive(Debug)]
pub struct SuiteError {
    file: String,
    text: String,
    line: usize,
    column: usize,
    message: String,
    help: Option<String>,
}

impl std::error::Error for SuiteError {}

impl SuiteError {
    /// Returns the error for invalid YAML, or for a value of the wrong type.
    pub fn syntax(file: &str, text: &str, error: &serde_yaml::Error) -> SuiteError {
        let (message, position) = parser_error::message_and_position(error);
        let (line, column) = position.unwrap_or((1, 1));
        let help = if indented_by_tab(text, line) {
            Some("indent with spaces: YAML does not allow tabs")
        } else {
            // An unknown key or value may come from a newer release of schism.
            message.contains("unknown ").then_some(UPGRADE_HELP)
        };
        let (message, help) = (simplify_message(&message), help.map(str::to_owned));
        SuiteError { file: file.to_owned(), text: text.to_owned(), line, column, message, help }
    }

    /// Returns a semantic error: the YAML is well-formed, but `error` rejects one of its values.
    pub fn semantic(file: &str, text: &str, mut error: ValidationError) -> SuiteError {
        // Options of the bundled store can be written in two places. Point to the one that this file uses.
        error.path = store_options::path_as_written(text, &error.path).unwrap_or(error.path);
        let (line, column) = nearest_position(text, &error.path);
        let (message, help) = (error.to_string(), error.help);
        SuiteError { file: file.to_owned(), text: text.to_owned(), line, column, message, help }
    }

    /// Returns the error with `context` before its message.
    #[must_use]
    pub fn with_context(self, context: &str) -> SuiteError {
        SuiteError { message: format!("{context}: {}", self.message), ..self }
    }

    /// Returns the name of the file, as it was given.
    pub fn file(&self) -> &str {
        &self.file
    }

    /// Returns the line of the error, counted from 1.
    pub fn line(&self) -> usize {
        self.line
    }
}

fn indented_by_tab(text: &str, line: usize) -> bool {
    let line = text.lines().nth(line.saturating_sub(1)).unwrap_or_default();
    line[..line.len() - line.trim_start().len()].contains('\t')
}

/// Rewrites a message of serde for users: YAML terms replace Rust types, and errors in durations get shorter.
fn simplify_message(message: &str) -> String {
    const REPLACEMENTS: [(&str, &str); 7] = [
        ("expected usize", "expected a whole number"),
        ("expected u32", "expected a whole number"),
        ("expected u64", "expected a whole number"),
        ("expected f64", "expected a number"),
        ("invalid type: unit value", "invalid type: nothing"),
        ("expected struct", "expected a map, the"),
        (
            "invalid type: unit variant, expected newtype variant",
            "needs a map of options, even if empty: {}",
        ),
    ];
    let duration_error = "failed to parse input in the \"friendly\" duration";
    if let Some((place, _)) = message.split_once(duration_error) {
        return format!("{place}a duration is a number with a unit, such as 500ms, 30s or 2m");
    }
    REPLACEMENTS.iter().fold(message.to_owned(), |text, (rust, plain)| text.replace(rust, plain))
}

/// Returns the position of the longest prefix of `path` that exists in the text.
fn nearest_position(text: &str, path: &[PathSegment]) -> (usize, usize) {
    (0..=path.len()).rev().find_map(|length| locate(text, &path[..length])).unwrap_or((1, 1))
}

fn byte_offset(text: &str, line: usize, column: usize) -> usize {
    let start: usize = text.split_inclusive('\n').take(line - 1).map(str::len).sum();
    let rest = text.get(start..).unwrap_or_default();
    let line_text = rest.lines().next().unwrap_or_default();
    start + line_text.chars().take(column - 1).map(char::len_utf8).sum::<usize>()
}

impl fmt::Display for SuiteError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let SuiteError { file, text, line, column, message, .. } = self;
        let line_bytes = text.lines().nth(line.saturating_sub(1)).map_or(0, str::len);
        if text.len() > yaml::BYTES_MAX || line_bytes > QUOTED_BYTES_MAX {
            write!(f, "error: {message:.QUOTED_BYTES_MAX$}\n --> {file}:{line}:{column}")?;
            return self.help.iter().try_for_each(|help| write!(f, "\n  = help: {help}"));
        }
        let start = byte_offset(&self.text, self.line.max(1), self.column.max(1));
        let token_length =
            self.text[start..].find([' ', ',', '\n', '}', ']', ':']).unwrap_or(1).max(1);
        let end = self.text.ceil_char_boundary(start + token_length);
        let snippet = Snippet::source(&self.text)
            .path(&self.file)
            .annotation(AnnotationKind::Primary.span(start..end));
        let mut group = Level::ERROR.primary_title(&self.message).element(snippet);
        if let Some(help) = &self.help {
            group = group.element(Level::HELP.message(help));
        }
        f.write_str(&Renderer::plain().render(&[group]))
    }
}
