//! Appends the operations of a mounted disk to a recording.
//!
//! *Invariant*: an operation is recorded before the program sees its result. So whatever the workload has
//! acknowledged at an operation's position depends only on earlier operations.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::PathBuf;
use std::sync::Mutex;
use std::time::{Duration, SystemTime};

use super::stacks::StackCollector;
use super::{BYTES, Call, Caller, Effect, InitialData, OPERATIONS, Operation, StackRequest};
use crate::mutex::locked;

/// Each operation also counts with this size against the limit, because a replay keeps it in memory.
const OPERATION_BYTES: u64 = 1024;
/// How many fsyncs are delayed before the workload makes progress. A first start can have thousands.
const EARLY_DELAYS_MAX: usize = 16;

/// How a disk is recorded.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub struct RecorderOptions {
    /// The directory of the recording.
    pub directory: PathBuf,
    /// The largest size of the recording.
    pub limit_bytes: u64,
    /// How the files that exist already are stored.
    pub initial_data: InitialData,
    /// The delay of each fsync, which lets an acknowledgement that does not wait for it arrive first.
    pub fsync_delay: Duration,
    /// The shape of an fsync that fails, and how many of that shape succeed before it.
    pub failing_fsync: Option<(String, usize)>,
    /// The operations whose call stacks are taken.
    pub stacks: Vec<StackRequest>,
    /// Whether to note the files outside the disk that are opened for writing. It slows each such call down.
    pub watches_outside: bool,
    /// Whether to intercept the calls that also work on FUSE alone: syncs of files, `mmap` and plain `open`.
    pub intercepts_file_calls: bool,
    /// Whether syncs and callers are left out, because the reader needs only the final contents.
    pub only_contents: bool,
}

impl RecorderOptions {
    /// Records up to 1 GiB into `directory`, without faults.
    pub fn new(directory: PathBuf) -> RecorderOptions {
        RecorderOptions {
            directory,
            limit_bytes: 1 << 30,
            initial_data: InitialData::Writes,
            fsync_delay: Duration::ZERO,
            failing_fsync: None,
            stacks: Vec::new(),
            watches_outside: false,
            intercepts_file_calls: true,
            only_contents: false,
        }
    }
}

/// Writes one recording.
pub struct Recorder {
    pub(in crate::disk) options: RecorderOptions,
    position: Box<dyn Fn() -> u64 + Send + Sync>,
    log: Mutex<Log>,
}

struct Log {
    operations: BufWriter<File>,
    bytes: BufWriter<File>,
    /// The last operation, which is not in `operations` yet because its call may go on.
    unfinished: Option<Operation>,
    count: usize,
    data_bytes: u64,
    matching_fsyncs: usize,
    fsyncs: usize,
    stacks: StackCollector,
    /// Why the recording is incomplete.
    error: Option<io::Error>,
}

impl std::fmt::Debug for Recorder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.options.fmt(f)
    }
}

impl Recorder {
    /// Starts a recording. `position` returns the progress of the workload.
    pub fn create(
        options: RecorderOptions,
        position: Box<dyn Fn() -> u64 + Send + Sync>,
    ) -> io::Result<Recorder> {
        fs::create_dir_all(&options.directory)?;
        let create = |name| File::create(options.directory.join(name)).map(BufWriter::new);
        let (operations, bytes) = (create(OPERATIONS)?, create(BYTES)?);
        let log = Log {
            operations,
            bytes,
            unfinished: None,
            count: 0,
            data_bytes: 0,
            matching_fsyncs: 0,
            fsyncs: 0,
            stacks: StackCollector::new(&options),
            error: None,
        };
        Ok(Recorder { options, position, log: Mutex::new(log) })
    }

    /// Appends an operation, and returns its index. [`Recorder::mark`] reports any error.
    pub(in crate::disk) fn record(
        &self,
        number: u64,
        call: Option<Call>,
        mut effect: Effect,
        data: &[u8],
    ) -> usize {
        let mut log = locked(&self.log);
        if let Effect::Write { source, .. } = &mut effect {
            *source = log.data_bytes;
        }
        log.data_bytes += data.len() as u64;
        log.count += 1;
        if log.error.is_none() {
            let (position, time) = ((self.position)(), SystemTime::now());
            let caller = call.as_ref().and_then(|_| Caller::current());
            let operation = Operation { position, caller, number, time, call, effect };
            log.error = log.append(operation, data, self.options.limit_bytes).err();
        }
        log.count - 1
    }

    pub(in crate::disk) fn next_fsync_delay(&self) -> Duration {
        let is_early = locked(&self.log).fsyncs < EARLY_DELAYS_MAX;
        if is_early || (self.position)() > 0 { self.options.fsync_delay } else { Duration::ZERO }
    }

    /// Counts an fsync, and returns whether it must fail.
    pub(in crate::disk) fn begin_fsync(&self, call: &Call) -> bool {
        locked(&self.log).fsyncs += 1;
        let Some((shape, earlier)) = &self.options.failing_fsync else { return false };
        let (mut log, is_match) = (locked(&self.log), call.shape() == *shape);
        log.matching_fsyncs += usize::from(is_match);
        is_match && log.matching_fsyncs == earlier + 1
    }

    /// *Errors*: the recording is incomplete; `FileTooLarge` if it has exceeded its limit.
    pub(in crate::disk) fn require_complete(&self) -> io::Result<()> {
        locked(&self.log)
            .error
            .as_ref()
            .map_or(Ok(()), |it| Err(io::Error::new(it.kind(), it.to_string())))
    }

    /// Writes out everything so far, and returns the current crash point.
    pub(in crate::disk) fn mark(&self) -> io::Result<usize> {
        let point = self.record(0, None, Effect::Mark, &[]);
        self.require_complete()?;
        let mut log = locked(&self.log);
        log.operations.flush()?;
        log.bytes.flush().map(|()| point)
    }
}

impl Log {
    fn append(
        &mut self,
        mut operation: Operation,
        data: &[u8],
        limit_bytes: u64,
    ) -> io::Result<()> {
        if self.data_bytes + self.count as u64 * OPERATION_BYTES > limit_bytes {
            let text = format!("the recording exceeds its limit of {} MiB", limit_bytes >> 20);
            return Err(io::Error::new(io::ErrorKind::FileTooLarge, text));
        }
        let mut is_joined = false;
        if let Some(mut last) = self.unfinished.take() {
            is_joined = last.join(&operation);
            if is_joined {
                self.count -= 1;
                operation = last;
            } else {
                self.write(&last)?;
            }
        }
        if !is_joined {
            self.stacks.observe(&operation);
        }
        if operation.may_continue() {
            self.unfinished = Some(operation);
        } else {
            self.write(&operation)?;
        }
        self.bytes.write_all(data)
    }

    fn write(&mut self, operation: &Operation) -> io::Result<()> {
        self.operations.write_all((serde_json::to_string(operation)? + "\n").as_bytes())
    }
}
