//! The interface of a program under test.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Result;
use checker::{Gap, Reason};
use itertools::Itertools as _;
use sandbox::disk::recording::RecorderOptions;
use sandbox::disk::{Lost, MountedDisk};
use serde::{Deserialize, Serialize};

use crate::Commands;

/// The file with the workload's output or history, beside a recording or a saved state.
pub const ACKNOWLEDGED_FILE: &str = "acknowledged";
/// Where a subject finds the state to check, within its own directory.
pub const STATE_DIR: &str = "state";

/// A program under test. Its directory has the same path in every worker.
pub trait Subject {
    /// Runs the workload on a recorded disk, restarts the program, and checks it. It is the worker's only request.
    fn record(&mut self, options: RecorderOptions) -> Result<Recorded>;
    /// Starts the program on the files in [`STATE_DIR`], which it moves, and checks it.
    fn check(&mut self, check: &Check) -> Result<Outcome>;
    /// Saves the logs of the last check in `directory`, and as [`ACKNOWLEDGED_FILE`] what it was checked against.
    fn save_evidence(&mut self, directory: &Path, repeat: &str) -> Result<()>;
}

/// Describes a subject to a worker.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(clippy::large_enum_variant, reason = "a search has one for each seed")]
pub enum SubjectSpec {
    /// Commands, with the seed for their environment.
    Commands(Commands, u64),
    /// The plan of a server, as YAML.
    Server(String),
}

impl SubjectSpec {
    pub(crate) fn commands(&self) -> Option<&Commands> {
        if let SubjectSpec::Commands(commands, _) = self { Some(commands) } else { None }
    }
}

/// A mistake in the user's test, as opposed to a failure of schism.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct UsageError(pub String);

/// A server passes after a restart, but not on a copy of its files.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct NeedsLiveRuns(pub(crate) String);

/// What a subject knows about its recording.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Recorded {
    /// The first crash point to check.
    pub first: usize,
    /// The point from which an fsync may fail.
    pub ready: usize,
    /// The point after the workload, at which the program was restarted.
    pub restart: usize,
    /// The last crash point to check.
    pub last: usize,
    /// The lowest position at which something was acknowledged.
    pub first_acknowledgement: u64,
    /// The result of the check after the restart.
    pub after_restart: Outcome,
    /// Whether the recovery of a state may be crashed too.
    pub can_crash_recovery: bool,
    /// Whether a whole check passes again on the files that it has left.
    pub is_repeatable: bool,
    /// Whether the check is known to notice lost updates, and not only inconsistencies.
    pub checks_durability: bool,
    /// Whether sync(2) and syncfs(2) were observable.
    pub sees_syncs: bool,
    /// Whether the program wrote through a memory map.
    pub has_mapped_writes: bool,
    /// Why no state of this recording can show anything.
    pub unknown: Option<checker::Undecided>,
    /// What the states of this recording leave open.
    pub gaps: Vec<Gap>,
}

impl Recorded {
    /// Completes the recording of `disk`, and returns its last point.
    pub fn finish(&mut self, disk: &MountedDisk) -> io::Result<usize> {
        (self.sees_syncs, self.has_mapped_writes) = (disk.sees_syncs, disk.has_mapped_writes());
        self.gaps.extend(disk.limits(Lost::default()).into_iter().map(Gap::scope));
        disk.current_crash_point()
    }
}

/// The request to check one state.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Check {
    /// The workload's output or history.
    pub acknowledged: PathBuf,
    /// How much of that file precedes the crash.
    pub position: u64,
    /// What to do.
    pub steps: Steps,
    /// Shortens the subject's own timeouts.
    pub timeout: Option<Duration>,
    /// Records the check. [`ACKNOWLEDGED_FILE`] beside that recording continues the workload's.
    pub recorder: Option<RecorderOptions>,
}

/// What a check consists of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Steps {
    /// Start, read, write, restart and read.
    All,
    /// Start and read. The program may report an error instead.
    ReadCorrupted,
    /// Start and read.
    Recover,
    /// Start, read, mark the recording, and write. *Requires* a recorder.
    RecoverAndWrite,
    /// Mark the recording, and write without a check before. *Requires* commands and a recorder.
    Write,
}

/// The result of a check: `None` if the program has passed.
pub type Outcome = Option<Symptom>;

/// How a program has failed a check.
#[derive(Clone, Debug, Serialize, Deserialize, thiserror::Error)]
#[error("{summary}")]
pub struct Symptom {
    /// What it means for the verdict.
    pub kind: SymptomKind,
    /// One line, in which `; also ` separates several results.
    pub summary: String,
    /// The program's last output, or the checker's explanation.
    pub detail: String,
    /// Whether the program is known to have returned wrong or incomplete data without an error.
    pub is_wrong_data: bool,
}

/// What a symptom means for the verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SymptomKind {
    /// The program failed, or returned wrong data.
    Violation,
    /// The program did not serve in time. This is a violation once it has had its full timeout.
    Timeout,
    /// The program reported corrupted data, which is correct.
    Detected,
    /// A checker could not decide.
    Undecided(Reason),
}

impl Symptom {
    /// Returns the words of the summary's first result that are the same for each occurrence.
    pub(crate) fn signature(&self) -> String {
        let is_constant = |word: &&str| {
            !word.contains(char::is_numeric) && !word.chars().all(|it| it.is_ascii_hexdigit())
        };
        let first = self.summary.split(Symptom::SEPARATOR).next().unwrap_or_default();
        first.split(|it: char| !it.is_alphanumeric()).filter(is_constant).dedup().take(24).join(" ")
    }

    /// Returns what two states have in common if they fail in the same way.
    pub(crate) fn class(&self) -> String {
        format!("{} {}", self.is_wrong_data, self.signature())
    }
}
