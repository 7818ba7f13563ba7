//! One execution of a `schism` command, as recorded in `batch.json`: its command line, its runs, and how it ended.
//!
//! A *batch* runs every combination of given suites and seeds. Other commands, such as `explore` (an *exploration*),
//! report *test cases*: named results, such as one for each bug found. Both are stored as `Run`s. A *shard* is one CI
//! job's part of the work; `schism merge` combines the shards.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use jiff::Timestamp;
use results::batch::{Run, Status};
use serde::{Deserialize, Serialize};

use super::directory::{attempt_directory, run_directory};
use super::exploration::{ExplorationShard, MergedExploration};
use super::selection::{Selection, Shard};

/// One invocation of a command that reports a verdict, such as `schism run`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Invocation {
    pub(super) started: Timestamp,
    /// The command line without the program.
    #[serde(default)]
    pub(super) arguments: String,
    /// The directory in which it ran. On GitHub Actions, this is relative to the repository's root.
    #[serde(default)]
    pub(super) working_directory: String,
    /// The planned runs, if it is a batch.
    #[serde(flatten)]
    pub(super) selection: Option<Selection>,
    /// Where `batch.json` was first written, to fix run paths after a move. A batch derives them from suite and seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) directory: Option<PathBuf>,
    /// Which exploration and shard this is, if the command is `schism explore`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) exploration: Option<ExplorationShard>,
    /// Why the command ended.
    pub ending: InvocationEnd,
    /// The error that ended the command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The runs that were started. Each has `Status::CutShort` until it ends, in case this process is killed.
    pub runs: Vec<Run>,
}

/// Why a command ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum InvocationEnd {
    /// It is still running, or it was killed.
    Unfinished,
    /// It has started every run, and waited for it.
    Complete,
    /// The time limit stopped it.
    TimeLimit,
    /// `--fail-fast` stopped it.
    FailFast,
    /// SIGINT or SIGTERM arrived.
    Interrupted,
    /// The harness failed.
    Failed,
    /// Its arguments or input files were invalid.
    WrongUsage,
}

impl Invocation {
    pub(super) fn start(arguments: String) -> Invocation {
        let current_dir = std::env::current_dir().unwrap_or_default();
        let in_repository = std::env::var_os("GITHUB_WORKSPACE")
            .and_then(|root| current_dir.strip_prefix(root).ok());
        Invocation {
            started: Timestamp::now(),
            arguments,
            working_directory: in_repository.unwrap_or(&current_dir).display().to_string(),
            selection: None,
            directory: None,
            exploration: None,
            ending: InvocationEnd::Unfinished,
            error: None,
            runs: Vec::new(),
        }
    }

    /// Whether it runs a selection of suites and seeds, instead of reporting test cases.
    pub fn is_batch(&self) -> bool {
        self.selection.is_some()
    }

    pub(super) fn shard(&self) -> Shard {
        let exploration_shard = self.exploration.as_ref().map(|part| part.shard);
        let batch_shard = self.selection.as_ref().map(|selection| selection.shard);
        batch_shard.or(exploration_shard).unwrap_or(Shard::UNSHARDED)
    }

    /// Returns the test cases to report; a batch has none. If this is a shard of a `merged` exploration, that
    /// exploration reports the cases instead. Only the Unknown cases of a completed shard are still returned, because
    /// the merged result could otherwise pass although this shard was inconclusive.
    pub(super) fn unmerged_cases(
        &self,
        merged: &[MergedExploration],
    ) -> impl Iterator<Item = &Run> {
        let is_merged = self.is_merged_into(merged);
        let is_unknown =
            |run: &Run| self.ending == InvocationEnd::Complete && run.status == Status::Unknown;
        self.runs.iter().filter(move |run| !self.is_batch() && (!is_merged || is_unknown(run)))
    }

    /// Whether it was interrupted and later run to completion with the same arguments (ignoring `--results`).
    pub(super) fn was_rerun_in(&self, all: &[Invocation]) -> bool {
        let arguments_of =
            |other: &Invocation| shlex::split(&other.arguments).map(without_results_option);
        let is_rerun = |later: &Invocation| {
            later.ending == InvocationEnd::Complete
                && later.started > self.started
                && later.working_directory == self.working_directory
                && arguments_of(later).is_some_and(|words| Some(words) == arguments_of(self))
        };
        self.ending == InvocationEnd::Interrupted && all.iter().any(is_rerun)
    }

    /// Returns an error message if this is a complete shard of an exploration whose `explore.json` was not `merged`.
    pub(super) fn missing_state_error(&self, merged: &[MergedExploration]) -> Option<String> {
        let is_shard = self.exploration.as_ref().is_some_and(|part| part.shard != Shard::UNSHARDED);
        let must_have_state = is_shard && self.ending == InvocationEnd::Complete;
        (must_have_state && !self.is_merged_into(merged))
            .then(|| format!("`schism {}` lacks its explore/explore.json.", self.arguments))
    }

    /// Validates a parsed invocation. Serde reads a corrupted `selection` as `None`, which would hide missing shards.
    pub(super) fn validate(&self) -> Result<()> {
        ensure!(
            self.is_batch() || self.directory.is_some(),
            "it is corrupted: a batch needs `suites`, `seeds` and `shard`"
        );
        self.selection.as_ref().map_or(Ok(()), Selection::validate)
    }

    /// Updates the runs' paths for a `batch.json` that is now in `directory`. Paths that do not exist become `None`.
    pub(super) fn locate_runs(&mut self, directory: Option<&Path>) {
        for run in &mut self.runs {
            let moved = directory.and_then(|current| match &self.directory {
                None => Some(run_directory(current, &run.suite, run.seed)),
                Some(old) => Some(current.join(run.directory.as_ref()?.strip_prefix(old).ok()?)),
            });
            for (number, attempt) in (1..).zip(&mut run.retried) {
                let attempt_path = moved.as_ref().map(|path| attempt_directory(path, number));
                attempt.directory = attempt_path.filter(|path| path.is_dir());
            }
            run.directory = moved.filter(|path| path.is_dir());
        }
    }

    pub(super) fn is_merged_into(&self, merged: &[MergedExploration]) -> bool {
        let Some(shard) = &self.exploration else { return false };
        merged.iter().any(|exploration| exploration.calls.contains(&shard.id))
    }

    /// Returns why its results are incomplete. `None` if its runs already show that, or a retry in `all` replaces it.
    pub(super) fn why_incomplete(
        &self,
        all: &[Invocation],
        merged: &[MergedExploration],
    ) -> Option<String> {
        use InvocationEnd::{
            Complete, FailFast, Failed, Interrupted, TimeLimit, Unfinished, WrongUsage,
        };

        let completes_shard = |retry: &Invocation| {
            let both = retry.exploration.as_ref().zip(self.exploration.as_ref());
            retry.ending == Complete && both.is_some_and(|(other, own)| own.is_same_shard(other))
        };
        let is_retry = |later: &Invocation| {
            later.arguments == self.arguments
                && later.working_directory == self.working_directory
                && later.started > self.started
        };
        let reason = match self.ending {
            Complete | TimeLimit | FailFast => return None,
            Unfinished | Interrupted if self.is_batch() => return None,
            // An exploration saves its bugs after each run.
            _ if self.is_merged_into(merged) && all.iter().any(completes_shard) => return None,
            // It may have found a violation that it could not record, and a retry must not clear that.
            Unfinished => "has no result: it is still running, or it was killed.".to_owned(),
            _ if all.iter().any(is_retry) || self.was_rerun_in(all) => return None,
            Interrupted => "was interrupted.".to_owned(),
            Failed | WrongUsage => format!("failed: {}", self.error.as_deref().unwrap_or_default()),
        };
        Some(format!("`schism {}` {reason}", self.arguments))
    }

    pub(super) fn is_copy_of(&self, other: &Invocation) -> bool {
        (self.started, &self.arguments, &self.selection, &self.exploration, self.ending)
            == (other.started, &other.arguments, &other.selection, &other.exploration, other.ending)
            && self.runs.iter().map(|run| run.status).eq(other.runs.iter().map(|run| run.status))
    }

    pub(super) fn kept_run_count(&self) -> usize {
        self.runs.iter().filter(|run| run.directory.is_some()).count()
    }
}

/// Removes `--results` from the arguments of an invocation.
pub fn without_results_option<W: AsRef<OsStr>>(mut arguments: Vec<W>) -> Vec<W> {
    let mut options = arguments.iter().map(AsRef::as_ref).take_while(|arg| *arg != "--");
    if let Some(index) = options.position(|arg| arg.as_encoded_bytes().starts_with(b"--results")) {
        let length = if arguments[index].as_ref() == "--results" { 2 } else { 1 };
        arguments.drain(index..arguments.len().min(index + length));
    }
    arguments
}
