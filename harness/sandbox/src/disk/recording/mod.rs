//! Records the operations of a mounted disk, and rebuilds the states that a crash could have left.
//!
//! ```text
//! MountedDisk -Recorder-> Recording -replay-> CrashPoint -apply(losses)-> CrashState -> a directory
//! ```
//!
//! A recording is a temporary directory with two files: `operations` has one line of JSON for each
//! [`Operation`], and `bytes` has the data of all writes. Large files that existed before may lie in `bases/`.
//! Point *n* is the moment just before operation *n* completes. `docs/reference/disks.md` specifies the models.
//!
//! Source: Pillai et al., "All File Systems Are Not Created Equal", OSDI 2014, §3.

mod base;
mod caller;
mod content;
mod crash_point;
mod crash_state;
mod file_systems;
mod loss;
mod recorder;
mod restart;
mod snapshot;
mod stacks;
mod working_copy;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

use serde::{Deserialize, Serialize};

use self::base::Base;
pub use self::base::InitialData;
pub use self::caller::Caller;
pub use self::content::Corruption;
pub use self::crash_point::{CrashPoint, Model};
pub use self::crash_state::CrashState;
pub use self::file_systems::FileSystems;
pub use self::loss::{Loss, LossKind};
pub use self::recorder::{Recorder, RecorderOptions};
use self::restart::Restart;
pub use self::snapshot::{Block, Snapshot};
pub use self::stacks::{CallStack, Frame, StackRequest};
pub use self::working_copy::WorkingCopy;
use super::FilePattern;
use super::mounted::{Call, Change, Counter, Id};
use super::survival::{PAGE_BYTES, SECTOR_BYTES};

const OPERATIONS: &str = "operations";
const BYTES: &str = "bytes";

/// One completed operation on a disk.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Operation {
    /// The progress of the workload when the operation completed, in the caller's unit.
    pub position: u64,
    /// Its thread and system call, where they were observed.
    pub caller: Option<Caller>,
    /// Its place in the disk's journal.
    number: u64,
    time: SystemTime,
    /// `None` if it is no crash point.
    call: Option<Call>,
    effect: Effect,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Effect {
    /// Creates an inode without a name, or changes its attributes. No crash undoes this.
    Inode(Id, Attributes),
    Names(Change),
    /// The data is at `source` in the file `bytes`.
    Write {
        file: Id,
        range: Range<u64>,
        source: u64,
    },
    Resize {
        file: Id,
        length: u64,
    },
    /// Covers the inode's changes with numbers below `end`, and on ext4 the journal below `journal_end`.
    Sync {
        inode: Id,
        end: u64,
        journal_end: u64,
        has_failed: bool,
        /// The pages that it covers. `None`: the whole file.
        range: Option<Range<u64>>,
    },
    SyncAll,
    /// Only notes the position.
    Mark,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Attributes {
    /// The file type and permissions, as in `st_mode`.
    pub(super) mode: u32,
    pub(super) owner: (u32, u32),
    pub(super) modified: SystemTime,
    pub(super) link_target: OsString,
    pub(super) xattrs: Vec<(OsString, Vec<u8>)>,
}

impl Operation {
    /// Returns the operation and its paths, without numbers and random names. `None`: it is no crash point.
    pub fn shape(&self) -> Option<String> {
        self.call.as_ref().map(Call::shape)
    }

    /// Returns the path of its file.
    pub fn path(&self) -> &str {
        self.call.as_ref().and_then(|it| it.paths.first()).map_or("", String::as_str)
    }

    /// Returns the path that its file has afterwards.
    pub fn new_path(&self) -> &str {
        self.call.as_ref().and_then(|it| it.paths.last()).map_or("", String::as_str)
    }

    /// Whether it only notes the position.
    pub fn is_mark(&self) -> bool {
        matches!(self.effect, Effect::Mark)
    }

    /// Whether it syncs one file or all.
    pub fn is_sync(&self) -> bool {
        matches!(self.effect, Effect::Sync { .. } | Effect::SyncAll)
    }

    /// Returns the bytes of the file that it wrote, if it is a write.
    pub fn written(&self) -> Option<Range<u64>> {
        if let Effect::Write { range, .. } = &self.effect { Some(range.clone()) } else { None }
    }

    /// Whether it is a write from within a page to the end of a page.
    pub fn completes_page(&self) -> bool {
        self.written().is_some_and(|it| it.start % PAGE_BYTES != 0 && it.end % PAGE_BYTES == 0)
    }

    /// Whether it creates, renames or removes a name.
    pub fn changes_names(&self) -> bool {
        matches!(self.effect, Effect::Names(_))
    }

    /// Whether it is a rename or a removal.
    pub fn removes_name(&self) -> bool {
        matches!(&self.effect, Effect::Names(change) if change.iter().any(|(_, id)| id.is_none()))
    }

    /// Whether it is an fsync of one file or directory.
    pub fn is_fsync(&self) -> bool {
        matches!(self.effect, Effect::Sync { .. })
    }

    /// Whether it is an fsync that returned an error.
    pub fn has_failed(&self) -> bool {
        matches!(self.effect, Effect::Sync { has_failed: true, .. })
    }
}

/// Shows the operation as in `write db (offset 4096, 512 bytes)`.
impl std::fmt::Display for Operation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Some(call) = &self.call else { return f.write_str("the end") };
        match &self.effect {
            Effect::Write { range, .. } => {
                write!(f, "{call} (offset {}, {} bytes)", range.start, range.end - range.start)
            }
            Effect::Resize { length, .. } => write!(f, "{call} to {length} bytes"),
            Effect::Sync { has_failed: true, .. } => write!(f, "{call} (EIO)"),
            _ => write!(f, "{call}"),
        }
    }
}

/// A finished recording. The data of its writes stays on disk.
pub struct Recording {
    /// In the order of their completion.
    pub operations: Vec<Operation>,
    bytes: Arc<File>,
    bases: BTreeMap<Id, Arc<Base>>,
    restart: Option<Restart>,
}

impl Recording {
    /// Opens what a [`Recorder`] has written to `directory` up to its last mark.
    pub fn open(directory: &Path) -> io::Result<Recording> {
        let mut operations = Vec::new();
        for line in BufReader::new(File::open(directory.join(OPERATIONS))?).lines() {
            operations.push(serde_json::from_str(&line?)?);
        }
        let bytes = Arc::new(File::open(directory.join(BYTES))?);
        Ok(Recording { operations, bytes, bases: Base::list(directory)?, restart: None })
    }

    /// Returns the size of the large files that existed at its start.
    pub fn base_bytes(&self) -> u64 {
        self.bases.values().map(|it| it.length).sum()
    }

    /// Returns the first operation after the crash if it is the result of [`CrashPoint::join`], and otherwise 0.
    pub fn restart_index(&self) -> usize {
        self.restart.as_ref().map_or(0, |it| it.index)
    }

    /// Returns for each operation whether it is a crash point that matches `pattern`.
    pub fn matching(&self, pattern: FilePattern) -> io::Result<Vec<bool>> {
        let mut counter = Counter::new(pattern)?;
        let matches = |it: &Operation| it.call.as_ref().is_some_and(|call| counter.add(call));
        Ok(self.operations.iter().map(matches).collect())
    }

    /// Returns a number for each operation, which it shares with those of the same shape and a similar size.
    /// All operations before a restart share one.
    pub fn classes(&self) -> Vec<usize> {
        let mut first = BTreeMap::new();
        let class = |(index, operation): (usize, &Operation)| {
            if index < self.restart_index() {
                return 0;
            }
            // The start of a file is usually a header.
            let size = operation.written().map(|it| {
                ((it.end - it.start).div_ceil(SECTOR_BYTES).ilog2().div_ceil(3), it.start == 0)
            });
            let is_overtaken = self.is_overtaken_sync(index);
            *first
                .entry(format!("{:?} {size:?} {is_overtaken}", operation.shape()))
                .or_insert(index)
        };
        self.operations.iter().enumerate().map(class).collect()
    }

    /// Whether an operation is a sync during which its file was written. That may be rare, and breaks a wrong group commit.
    fn is_overtaken_sync(&self, index: usize) -> bool {
        let Effect::Sync { inode, end, .. } = self.operations[index].effect else { return false };
        let writes = self.operations[self.restart_index()..index]
            .iter()
            .rev()
            .filter(|it| it.written().is_some());
        writes
            .take_while(|it| it.number >= end)
            .any(|it| matches!(it.effect, Effect::Write { file, .. } if file == inode))
    }

    /// Returns what a write has put into `part` of its file.
    fn data(&self, operation: usize, part: &Range<u64>) -> io::Result<Vec<u8>> {
        let Effect::Write { range, source, .. } = &self.operations[operation].effect else {
            unreachable!("operation {operation} must be a write")
        };
        let mut data = vec![0; (part.end - part.start) as usize];
        let restart = self.restart.as_ref().filter(|it| operation >= it.index);
        let bytes = restart.map_or(&self.bytes, |it| &it.bytes);
        bytes.read_exact_at(&mut data, source + part.start - range.start)?;
        Ok(data)
    }
}

/// Splits `range` at the multiples of `unit`.
fn split(range: &Range<u64>, unit: u64) -> impl Iterator<Item = Range<u64>> + use<> {
    let Range { start, end } = *range;
    let part = move |index: u64| start.max(index * unit)..end.min((index + 1) * unit);
    (start / unit..end.div_ceil(unit)).map(part).filter(|it| !it.is_empty())
}
