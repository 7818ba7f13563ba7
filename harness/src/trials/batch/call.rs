//! One invocation of a command, as the record holds it.

use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use jiff::Timestamp;
use results::batch::{Run, Status};
use serde::{Deserialize, Serialize};

use super::selection::{Selection, Shard};

/// One invocation of a command with a verdict.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Call {
    pub(super) started: Timestamp,
    /// The command line without the program. Earlier releases did not record it.
    #[serde(default)]
    pub(super) arguments: String,
    /// Where it ran. On GitHub, this starts at the root of the repository.
    #[serde(default)]
    pub(super) working_directory: String,
    /// The planned runs, if it is a batch.
    #[serde(flatten)]
    pub(super) selection: Option<Selection>,
    /// Where the record was written, unless it is a batch. The paths of its runs begin with this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) directory: Option<PathBuf>,
    pub(crate) ending: Ending,
    /// The error that ended the command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) error: Option<String>,
    /// The runs that were started. One that is under way stands here as cut short, which is true if the call is killed.
    pub(crate) runs: Vec<Run>,
}

/// How a call has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Ending {
    /// It is under way, or it was killed.
    Unfinished,
    /// It has started every run, and waited for it.
    Complete,
    TimeLimit,
    FailFast,
    /// SIGINT or SIGTERM arrived.
    Interrupted,
    /// The harness failed.
    Failed,
    WrongUsage,
}

impl Call {
    pub(super) fn start(arguments: String) -> Call {
        let here = std::env::current_dir().unwrap_or_default();
        let in_repository =
            std::env::var_os("GITHUB_WORKSPACE").and_then(|it| here.strip_prefix(it).ok());
        Call {
            started: Timestamp::now(),
            arguments,
            working_directory: in_repository.unwrap_or(&here).display().to_string(),
            selection: None,
            directory: None,
            ending: Ending::Unfinished,
            error: None,
            runs: Vec::new(),
        }
    }

    pub(crate) fn is_batch(&self) -> bool {
        self.selection.is_some()
    }

    pub(super) fn shard(&self) -> Shard {
        self.selection.as_ref().map_or(Shard::WHOLE, |it| it.shard)
    }

    /// Returns the lowest format of a record that can hold this call.
    pub(super) fn format(&self) -> u64 {
        let has_known = self.runs.iter().any(|it| it.scope.known.is_some());
        if self.runs.iter().any(|it| it.status == Status::Passed) {
            3
        } else if !self.is_batch() || self.error.is_some() || has_known {
            2
        } else {
            1
        }
    }

    /// Checks a call that was read. Serde reads a corrupted selection as none, which would hide missing shards.
    pub(super) fn validate(&self) -> Result<()> {
        ensure!(
            self.is_batch() || self.directory.is_some(),
            "it is corrupted: a batch needs `suites`, `seeds` and `shard`"
        );
        self.selection.as_ref().map_or(Ok(()), Selection::validate)
    }

    /// Marks the runs of an earlier release, whose empty lists must not pass `--fail-on-not-checked`.
    pub(super) fn migrate(&mut self) {
        if self.is_batch() && self.arguments.is_empty() {
            for run in &mut self.runs {
                run.scope.not_checked =
                    vec!["unknown, because an earlier release wrote this result".to_owned()];
            }
        }
    }

    /// Looks for the files of the runs in the `directory` in which their record is now.
    pub(super) fn locate_runs(&mut self, directory: Option<&Path>) {
        for run in &mut self.runs {
            let moved = directory.and_then(|now| match &self.directory {
                None => Some(super::run_directory(now, &run.suite, run.seed)),
                Some(then) => Some(now.join(run.directory.as_ref()?.strip_prefix(then).ok()?)),
            });
            run.directory = moved.filter(|it| it.is_dir());
        }
    }

    /// Returns why results of this call are lacking, unless its runs show that, or a retry among `all` supplies them.
    pub(super) fn problem(&self, all: &[Call]) -> Option<String> {
        let is_retry = |it: &Call| {
            it.arguments == self.arguments
                && it.working_directory == self.working_directory
                && it.started > self.started
        };
        let predicate = match self.ending {
            Ending::Complete | Ending::TimeLimit | Ending::FailFast => return None,
            Ending::Unfinished | Ending::Interrupted if self.is_batch() => return None,
            // It may have found a violation that it could not record, and a retry must not clear that.
            Ending::Unfinished => {
                "has no result: it is still running, or it was killed.".to_owned()
            }
            _ if all.iter().any(is_retry) => return None,
            Ending::Interrupted => "was interrupted.".to_owned(),
            Ending::Failed | Ending::WrongUsage => {
                format!("failed: {}", self.error.as_deref().unwrap_or_default())
            }
        };
        Some(format!("`schism {}` {predicate}", self.arguments))
    }

    pub(super) fn is_copy_of(&self, other: &Call) -> bool {
        let results = |call: &Call| call.runs.iter().map(|run| run.status).collect::<Vec<_>>();
        (self.started, &self.arguments, &self.selection, self.ending)
            == (other.started, &other.arguments, &other.selection, other.ending)
            && results(self) == results(other)
    }

    /// Returns the number of runs whose directories are at hand.
    pub(super) fn kept(&self) -> usize {
        self.runs.iter().filter(|run| run.directory.is_some()).count()
    }
}
