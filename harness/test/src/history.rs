//! Checks a recorded history.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::Report;
use crate::program::{CHILD_VARIABLE, Error, Program, or_panic};

/// A history file, or a run directory.
#[derive(Clone, Debug)]
#[must_use]
pub struct History {
    path: PathBuf,
    options: Vec<OsString>,
    program: Program,
}

impl History {
    /// Returns the history at `path`.
    pub fn new(path: impl AsRef<Path>) -> History {
        History { path: path.as_ref().to_owned(), options: Vec::new(), program: Program::default() }
    }

    /// Adds options of `schism check`, such as `["-p", "linearizability"]`.
    pub fn options(mut self, options: &[&str]) -> History {
        self.options.extend(options.iter().map(OsString::from));
        self
    }

    /// Uses this `schism`.
    pub fn program(mut self, path: impl Into<PathBuf>) -> History {
        self.program.path = path.into();
        self
    }

    /// Checks it. *Panics* if there is no verdict.
    #[track_caller]
    pub fn check(&self) -> Report {
        or_panic(self.try_check())
    }

    /// Does what [`History::check`] does. Returns an error if the history cannot be read, or an option is wrong.
    pub fn try_check(&self) -> Result<Report, Error> {
        let call = [vec!["check".into()], self.options.clone()].concat();
        let mut command = self.program.command(&call);
        command.args(["--json", "--"]).arg(&self.path).env(CHILD_VARIABLE, "1");
        let output = command.output().map_err(|it| self.program.not_started(&it))?;
        match (output.status.code(), serde_json::from_slice::<Value>(&output.stdout)) {
            (Some(0..=2), Ok(checked)) if checked[0].is_object() => {
                Ok(Report::of_history(&self.program, call, &self.path, &checked[0]))
            }
            _ => {
                Err(self.program.failure(String::from_utf8_lossy(&output.stderr).trim().to_owned()))
            }
        }
    }
}
