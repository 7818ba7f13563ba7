//! One invocation of a command, as the record holds it.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use jiff::Timestamp;
use results::batch::{Run, Status};
use serde::{Deserialize, Serialize};

use super::directory::{attempt_directory, run_directory};
use super::exploration::{ExplorationShard, MergedExploration};
use super::selection::{Selection, Shard};

/// One invocation of a command with a verdict.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Invocation {
    pub(super) started: Timestamp,
    /// The command line without the program.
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
    /// Which part of an exploration it was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) exploration: Option<ExplorationShard>,
    /// Why the command ended.
    pub ending: InvocationEnd,
    /// The error that ended the command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The runs that were started. An active one is listed as cut short, which stays true if the process is killed.
    pub runs: Vec<Run>,
}

/// How an invocation has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum InvocationEnd {
    /// It is under way, or it was killed.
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
        let in_repository =
            std::env::var_os("GITHUB_WORKSPACE").and_then(|it| current_dir.strip_prefix(it).ok());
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
        let of_exploration = self.exploration.as_ref().map(|it| it.shard);
        self.selection.as_ref().map(|it| it.shard).or(of_exploration).unwrap_or(Shard::WHOLE)
    }

    /// Returns its test cases, except those that the `merged` explorations replace. An unknown case of a complete
    /// invocation stays, so that the runs of other shards cannot hide it.
    pub(super) fn own_cases(&self, merged: &[MergedExploration]) -> impl Iterator<Item = &Run> {
        let is_merged = self.is_merged_into(merged);
        let is_undecided =
            |run: &Run| self.ending == InvocationEnd::Complete && run.status == Status::Unknown;
        self.runs.iter().filter(move |run| !self.is_batch() && (!is_merged || is_undecided(run)))
    }

    /// Whether it was interrupted, and a later one of `all` completed the same command line, apart from `--results`.
    pub(super) fn is_repeated_by(&self, all: &[Invocation]) -> bool {
        let words = |it: &Invocation| shlex::split(&it.arguments).map(without_results);
        let is_repetition = |it: &Invocation| {
            it.ending == InvocationEnd::Complete
                && it.started > self.started
                && it.working_directory == self.working_directory
                && words(it).is_some_and(|it| Some(it) == words(self))
        };
        self.ending == InvocationEnd::Interrupted && all.iter().any(is_repetition)
    }

    /// Returns a problem if this is a shard that has ended, and its state is in none of the `merged` explorations.
    pub(super) fn missing_state(&self, merged: &[MergedExploration]) -> Option<String> {
        let is_shard = self.exploration.as_ref().is_some_and(|it| it.shard != Shard::WHOLE);
        let has_state = is_shard && self.ending == InvocationEnd::Complete;
        (has_state && !self.is_merged_into(merged))
            .then(|| format!("`schism {}` lacks its explore/explore.json.", self.arguments))
    }

    /// Checks an invocation that was read. Serde reads a corrupted selection as none, which would hide missing shards.
    pub(super) fn validate(&self) -> Result<()> {
        ensure!(
            self.is_batch() || self.directory.is_some(),
            "it is corrupted: a batch needs `suites`, `seeds` and `shard`"
        );
        self.selection.as_ref().map_or(Ok(()), Selection::validate)
    }

    /// Looks for the files of the runs in the `directory` in which their record is now.
    pub(super) fn locate_runs(&mut self, directory: Option<&Path>) {
        for run in &mut self.runs {
            let moved = directory.and_then(|current| match &self.directory {
                None => Some(run_directory(current, &run.suite, run.seed)),
                Some(original) => {
                    Some(current.join(run.directory.as_ref()?.strip_prefix(original).ok()?))
                }
            });
            for (number, attempt) in (1..).zip(&mut run.retried) {
                let moved = moved.as_ref().map(|it| attempt_directory(it, number));
                attempt.directory = moved.filter(|it| it.is_dir());
            }
            run.directory = moved.filter(|it| it.is_dir());
        }
    }

    /// Whether its runs are part of one of the `merged` explorations.
    pub(super) fn is_merged_into(&self, merged: &[MergedExploration]) -> bool {
        let shard = self.exploration.as_ref();
        shard.is_some_and(|own| merged.iter().any(|it| it.calls.contains(&own.id)))
    }

    /// Returns why results of this invocation are lacking, unless its runs show that, or a retry among `all` supplies them.
    pub(super) fn problem(
        &self,
        all: &[Invocation],
        merged: &[MergedExploration],
    ) -> Option<String> {
        use InvocationEnd::{
            Complete, FailFast, Failed, Interrupted, TimeLimit, Unfinished, WrongUsage,
        };

        let completes_shard = |it: &Invocation| {
            let both = it.exploration.as_ref().zip(self.exploration.as_ref());
            it.ending == Complete && both.is_some_and(|(other, own)| own.is_same_shard(other))
        };
        let is_retry = |it: &Invocation| {
            it.arguments == self.arguments
                && it.working_directory == self.working_directory
                && it.started > self.started
        };
        let reason = match self.ending {
            Complete | TimeLimit | FailFast => return None,
            Unfinished | Interrupted if self.is_batch() => return None,
            // An exploration saves its bugs after each run.
            _ if self.is_merged_into(merged) && all.iter().any(completes_shard) => {
                return None;
            }
            // It may have found a violation that it could not record, and a retry must not clear that.
            Unfinished => "has no result: it is still running, or it was killed.".to_owned(),
            _ if all.iter().any(is_retry) || self.is_repeated_by(all) => return None,
            Interrupted => "was interrupted.".to_owned(),
            Failed | WrongUsage => format!("failed: {}", self.error.as_deref().unwrap_or_default()),
        };
        Some(format!("`schism {}` {reason}", self.arguments))
    }

    pub(super) fn is_copy_of(&self, other: &Invocation) -> bool {
        (self.started, &self.arguments, &self.selection, &self.exploration, self.ending)
            == (other.started, &other.arguments, &other.selection, &other.exploration, other.ending)
            && self.runs.iter().map(|it| it.status).eq(other.runs.iter().map(|it| it.status))
    }

    /// Returns the number of runs whose directories exist.
    pub(super) fn kept_runs(&self) -> usize {
        self.runs.iter().filter(|run| run.directory.is_some()).count()
    }
}

/// Removes `--results` from the arguments of an invocation.
pub fn without_results<W: AsRef<OsStr>>(mut words: Vec<W>) -> Vec<W> {
    let mut options = words.iter().map(AsRef::as_ref).take_while(|it| *it != "--");
    if let Some(at) = options.position(|it| it.as_encoded_bytes().starts_with(b"--results")) {
        let length = if words[at].as_ref() == "--results" { 2 } else { 1 };
        words.drain(at..words.len().min(at + length));
    }
    words
}
