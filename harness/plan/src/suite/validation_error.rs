//! The error for a suite (a YAML test definition) or plan that parses, but has an invalid value.

use super::locate::{PathSegment, format_path};

/// The result of validating a part of a suite or plan.
pub type ValidationResult<T = ()> = Result<T, ValidationError>;

/// An invalid value in a suite or plan, with its YAML path.
#[derive(Debug, thiserror::Error)]
#[error("{}: {message}", format_path(.path))]
pub struct ValidationError {
    /// The location of the value in its document.
    pub path: Vec<PathSegment>,
    /// The reason why the value is invalid.
    pub message: String,
    /// How to fix it.
    pub help: Option<String>,
}

impl ValidationError {
    /// Returns an error at the suite's key `path`, such as `cluster.nodes`.
    pub fn new(path: &str, message: impl Into<String>) -> ValidationError {
        ValidationError::at(&path.split('.').map(PathSegment::from).collect::<Vec<_>>(), message)
    }

    /// Returns an error for the value at `path`.
    pub fn at(path: &[PathSegment], message: impl Into<String>) -> ValidationError {
        ValidationError { path: path.to_vec(), message: message.into(), help: None }
    }

    /// Prepends `key` to the error's path.
    #[must_use]
    pub fn prefixed_with(self, key: &str) -> ValidationError {
        self.within(&[key.into()])
    }

    pub(crate) fn within(self, parent: &[PathSegment]) -> ValidationError {
        ValidationError { path: [parent, &self.path].concat(), ..self }
    }

    /// Truncates the error's path to the length of `path`, so that it points at an enclosing value.
    #[must_use]
    pub fn truncated_to(mut self, path: &[PathSegment]) -> ValidationError {
        self.path.truncate(path.len());
        self
    }

    /// Adds advice on how to fix the error.
    #[must_use]
    pub fn help(mut self, help: impl Into<String>) -> ValidationError {
        self.help = Some(help.into());
        self
    }
}

/// Builds a path into a document from keys and indices: `yaml_path!["faults", 0, "kill"]`.
#[macro_export]
macro_rules! yaml_path {
    ($($step:expr),*) => { &[$($crate::suite::PathSegment::from($step)),*] };
}

/// Returns early with a [`ValidationError`] at `path`, like `anyhow::bail!`. The other arguments are those of `format!`.
macro_rules! bail_at {
    ($path:expr, $($message:tt)+) => {
        return Err($crate::suite::ValidationError::at($path, format!($($message)+)))
    };
}
pub(crate) use bail_at;
