//! The error for a well-formed suite or plan that asks for something invalid.

use std::fmt;

use super::locate::{Step, display};

/// A value that a suite may not have, with its path.
#[derive(Debug)]
#[non_exhaustive]
pub struct ValidationError {
    pub(crate) path: Vec<Step>,
    pub(crate) message: String,
    pub(crate) help: Option<String>,
}

impl fmt::Display for ValidationError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", display(&self.path), self.message)
    }
}

impl std::error::Error for ValidationError {}

impl ValidationError {
    /// Returns an error at the suite's key `path`, such as `cluster.nodes`.
    pub fn new(path: &str, message: impl Into<String>) -> ValidationError {
        ValidationError::at(&path.split('.').map(Step::from).collect::<Vec<_>>(), message)
    }

    pub(crate) fn at(path: &[Step], message: impl Into<String>) -> ValidationError {
        ValidationError { path: path.to_vec(), message: message.into(), help: None }
    }

    /// Returns the error for a document that has this one under `key`.
    pub(crate) fn below(mut self, key: &str) -> ValidationError {
        self.path.insert(0, key.into());
        self
    }

    /// Returns the error with a path no longer than `path`.
    pub(crate) fn up_to(mut self, path: &[Step]) -> ValidationError {
        self.path.truncate(path.len());
        self
    }

    pub(crate) fn help(mut self, help: impl Into<String>) -> ValidationError {
        self.help = Some(help.into());
        self
    }
}

macro_rules! steps {
    ($($step:expr),*) => { &[$($crate::plan::suite::Step::from($step)),*] };
}
pub(crate) use steps;
