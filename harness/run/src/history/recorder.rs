//! Records the history of a run: one line of JSON for each event, in real-time order.
//!
//! The clock is read under the file's lock, so times never decrease within the file. The checkers rely on two rules for
//! callers: record an invocation *before* sending its first byte, and a completion *before* the client continues. So if
//! the file shows that an operation ended before another began, it really did. An overlap in the file may not be real.
//!
//! Lines are buffered. The buffer is written when it is full or 250 ms old, after each fault event, and at the end. An
//! I/O error is a harness failure, not a verdict on the server: it stops the run, and later calls return it again.
//!
//! *Limitation*: nothing is synced before [`Recorder::finish`], so a power loss of this machine loses the history.

use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};

use anyhow::Context as _;
use checker::format::GrowingHistory;
use checker::notes::{FaultBegin, RunNote as _};
use checker::{Event, History, Kind, Process};

use crate::history::clock::RunClock;
use crate::lock;

const BUFFER_BYTES: usize = 64 * 1024;
/// The age at which the buffer is written, which bounds the events that are lost if the run is killed.
const BUFFER_AGE_NANOS: u64 = 250_000_000;

/// Appends events to a history file. Clones append to the same file.
#[derive(Clone)]
pub struct Recorder {
    shared: Arc<Shared>,
}

/// Sees each event when it is recorded. It runs under the recorder's lock, and must be quick.
pub trait Observer: Send {
    /// Takes the next event of the history.
    fn observe(&mut self, event: &Event);
}

struct Shared {
    clock: RunClock,
    path: PathBuf,
    /// A blocking mutex, because it is held for less than a microsecond, and never across an await.
    writer: Mutex<HistoryWriter>,
    /// Outside the lock, so that the progress display never blocks a worker.
    counters: EventCounts<AtomicU64>,
    /// The part of the file that has been read back, and its length in bytes.
    parsed: Mutex<Option<(GrowingHistory, u64)>>,
}

/// The state under the lock, which decides the order of lines.
struct HistoryWriter {
    file: File,
    /// Complete lines that are not yet written.
    buffer: Vec<u8>,
    written_bytes: u64,
    oldest_event_time: Option<u64>,
    /// The next unused process number. As in Jepsen, a *process* is a logical client with one operation at a time.
    next_process: u32,
    closed: Option<CloseReason>,
    observers: Vec<Weak<Mutex<dyn Observer>>>,
}

#[derive(Clone, Copy)]
enum CloseReason {
    Finished,
    WriteFailed(std::io::ErrorKind),
}

/// How many events of each kind were recorded so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EventCounts<Count = u64> {
    /// Invocations of clients.
    pub invoked: Count,
    /// Completions of operations that happened.
    pub ok: Count,
    /// Completions of operations that did not happen.
    pub fail: Count,
    /// Completions of operations whose outcome is unknown, which Jepsen calls `info`.
    pub info: Count,
    /// Faults that became active.
    pub faults: Count,
}

/// Why an event could not be recorded. The run cannot continue.
#[derive(Debug, thiserror::Error)]
pub enum RecorderError {
    /// The file could not be created, written or synced.
    #[error("{operation} the history {}: {source}", path.display())]
    File {
        /// The operation: `create`, `write` or `sync`.
        operation: &'static str,
        /// Path of the file.
        path: PathBuf,
        /// Error of the system.
        source: std::io::Error,
    },
    /// The history is already finished.
    #[error("record an event: the history {} is finished", path.display())]
    Finished {
        /// Path of the file.
        path: PathBuf,
    },
}

impl Recorder {
    /// Creates the file at `path`, which must not exist yet.
    pub fn create(path: &Path, clock: RunClock) -> Result<Recorder, RecorderError> {
        let error = |source| RecorderError::File { operation: "create", path: path.into(), source };
        let file = File::create_new(path).map_err(error)?;
        Ok(Recorder::from_file(file, path, clock))
    }

    /// Records to the open `file`. `path` is only used in errors.
    pub(crate) fn from_file(file: File, path: &Path, clock: RunClock) -> Recorder {
        let buffer = Vec::with_capacity(BUFFER_BYTES + 4096); // Leaves room for the line that crosses the limit.
        let writer = Mutex::new(HistoryWriter {
            file,
            buffer,
            written_bytes: 0,
            oldest_event_time: None,
            next_process: 0,
            closed: None,
            observers: Vec::new(),
        });
        let (path, counters) = (path.to_owned(), EventCounts::default());
        Recorder {
            shared: Arc::new(Shared { clock, path, writer, counters, parsed: Mutex::default() }),
        }
    }

    /// Appends `event`, and sets its time to the current one, which is read under the lock that orders the lines.
    pub fn record(&self, event: &mut Event) -> Result<(), RecorderError> {
        let mut writer = lock(&self.shared.writer);
        event.time = self.shared.clock.now();
        writer.append(event).map_err(|closed| self.write_error(closed))?;
        drop(writer);
        self.shared.counters.count(event);
        Ok(())
    }

    /// Shows all further events to `observer`, until it is dropped.
    pub fn add_observer(&self, observer: Weak<Mutex<dyn Observer>>) {
        let mut writer = lock(&self.shared.writer);
        writer.observers.retain(|observer| observer.strong_count() > 0);
        writer.observers.push(observer);
    }

    /// Returns the history so far. Only the lines since the last call are parsed, and the earlier operations are copied
    /// only if the history from that call is still in use.
    pub fn read_history(&self) -> anyhow::Result<Arc<History>> {
        let mut parsed = lock(&self.shared.parsed);
        let (earlier, start) = parsed.take().unwrap_or_default();
        let end = self.flush()?;
        let extend = || {
            let mut file = File::open(self.path())?;
            file.seek(SeekFrom::Start(start))?;
            anyhow::Ok(earlier.extended(file.take(end - start))?)
        };
        let path = self.path().display();
        let extended = extend().with_context(|| format!("failed to read {path} as a history"))?;
        Ok(Arc::clone(parsed.insert((extended, end)).0.history()))
    }

    /// Writes everything recorded to the file, so that it can be read. Returns how many bytes it has.
    pub(crate) fn flush(&self) -> Result<u64, RecorderError> {
        let mut writer = lock(&self.shared.writer);
        writer.flush().map_err(|closed| self.write_error(closed))?;
        Ok(writer.written_bytes)
    }

    /// Writes and syncs everything recorded. No event may follow.
    pub fn finish(&self) -> Result<EventCounts, RecorderError> {
        *lock(&self.shared.parsed) = None;
        let mut writer = lock(&self.shared.writer);
        writer.flush().map_err(|closed| self.write_error(closed))?;
        let path = self.shared.path.clone();
        let error = |source| RecorderError::File { operation: "sync", path, source };
        writer.file.sync_all().map_err(error)?;
        writer.closed = Some(CloseReason::Finished);
        Ok(self.counts())
    }

    /// Returns the counts so far. The counters are read one by one, so they are not an atomic snapshot.
    pub fn counts(&self) -> EventCounts {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let EventCounts { invoked, ok, fail, info, faults } = &self.shared.counters;
        EventCounts {
            invoked: read(invoked),
            ok: read(ok),
            fail: read(fail),
            info: read(info),
            faults: read(faults),
        }
    }

    /// Returns a process number above all recorded so far.
    pub(crate) fn next_process_id(&self) -> u32 {
        lock(&self.shared.writer).next_process
    }

    /// Returns the time base of the run.
    pub fn clock(&self) -> RunClock {
        self.shared.clock
    }

    pub(crate) fn path(&self) -> &Path {
        &self.shared.path
    }

    fn write_error(&self, closed: CloseReason) -> RecorderError {
        let path = self.shared.path.clone();
        match closed {
            CloseReason::Finished => RecorderError::Finished { path },
            CloseReason::WriteFailed(kind) => {
                RecorderError::File { operation: "write", path, source: kind.into() }
            }
        }
    }
}

impl HistoryWriter {
    fn append(&mut self, event: &Event) -> Result<(), CloseReason> {
        self.closed.map_or(Ok(()), Err)?;
        for observer in self.observers.iter().filter_map(Weak::upgrade) {
            lock(&observer).observe(event);
        }
        vm::guest::mark_history_line();
        serde_json::to_writer(&mut self.buffer, event)
            .expect("events have only string keys, and writing to memory cannot fail");
        self.buffer.push(b'\n');
        match event.process {
            Process::Client(process) => self.next_process = self.next_process.max(process + 1),
            // Events of the nemesis are rare, and important for understanding a run that was interrupted.
            Process::Nemesis => return self.flush(),
        }
        let is_old =
            event.time >= *self.oldest_event_time.get_or_insert(event.time) + BUFFER_AGE_NANOS;
        if is_old || self.buffer.len() >= BUFFER_BYTES { self.flush() } else { Ok(()) }
    }

    fn flush(&mut self) -> Result<(), CloseReason> {
        self.closed.map_or(Ok(()), Err)?;
        let written = self.file.write_all(&self.buffer);
        written.map_err(|error| *self.closed.insert(CloseReason::WriteFailed(error.kind())))?;
        self.written_bytes += self.buffer.len() as u64;
        self.buffer.clear();
        self.oldest_event_time = None;
        Ok(())
    }
}

impl EventCounts<AtomicU64> {
    fn count(&self, event: &Event) {
        let counter = match (event.process, event.kind) {
            (Process::Client(_), Kind::Invoke) => &self.invoked,
            (Process::Client(_), Kind::Ok) => &self.ok,
            (Process::Client(_), Kind::Fail) => &self.fail,
            (Process::Client(_), Kind::Info) => &self.info,
            (Process::Nemesis, Kind::Info) if event.f.name() == FaultBegin::NAME => &self.faults,
            (Process::Nemesis, _) => return,
        };
        counter.fetch_add(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use std::io::BufReader;

    use checker::{Function, Value};

    use super::*;

    fn event(process: u32, kind: Kind) -> Event {
        Event {
            time: 0,
            process: Process::Client(process),
            kind,
            f: Function::Write,
            key: Some("register:0".into()),
            value: Value::Int(1),
            node: Some("n1".into()),
            version: None,
            error: None,
            waited: 0,
        }
    }

    #[test]
    fn a_history_that_is_read_in_steps_equals_its_file_and_earlier_copies_do_not_change() {
        let dir = tempfile::tempdir().unwrap();
        let recorder = Recorder::create(&dir.path().join("h"), RunClock::start()).unwrap();
        let (mut events, mut kept) = (Vec::new(), Vec::new());
        let clients = [(0, Kind::Invoke), (1, Kind::Invoke), (0, Kind::Ok), (1, Kind::Info)];
        let clients = clients.map(|(process, kind)| event(process, kind));
        for mut event in [act(Kind::Invoke, "begin")].into_iter().chain(clients) {
            recorder.record(&mut event).unwrap();
            events.push(event);
            let history = recorder.read_history().unwrap();
            assert_eq!(history.events(), events);
            kept.extend((events.len() % 2 == 0).then_some((events.len(), history)));
        }
        for (count, history) in kept {
            assert_eq!(history.stream().collect::<Vec<_>>(), events[..count]);
        }
    }

    fn act(kind: Kind, f: &str) -> Event {
        let note = [("fault".to_owned(), 1.into()), ("kind".to_owned(), "kill".into())];
        Event {
            process: Process::Nemesis,
            f: Function::Other(f.into()),
            key: None,
            value: Value::Note(note.into()),
            node: None,
            ..event(0, kind)
        }
    }

    fn fresh() -> (tempfile::TempDir, PathBuf, Recorder) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("history.jsonl");
        let recorder = Recorder::create(&path, RunClock::start()).unwrap();
        (dir, path, recorder)
    }

    fn read(path: &Path) -> Vec<Event> {
        let history = History::parse(BufReader::new(File::open(path).unwrap())).unwrap();
        history.events().to_vec()
    }

    #[test]
    fn what_was_recorded_by_many_threads_reads_back_in_order_of_time() {
        let (_dir, path, recorder) = fresh();
        std::thread::scope(|scope| {
            for process in 0..4 {
                let recorder = recorder.clone();
                scope.spawn(move || {
                    for _ in 0..1000 {
                        for kind in [Kind::Invoke, Kind::Ok] {
                            recorder.record(&mut event(process, kind)).unwrap();
                        }
                    }
                });
            }
        });
        let tally = recorder.finish().unwrap();
        assert_eq!(tally, EventCounts { invoked: 4000, ok: 4000, ..EventCounts::default() });
        let events = read(&path);
        assert_eq!(events.len(), 8000);
        assert!(events.is_sorted_by_key(|event| event.time));
    }

    #[test]
    fn a_recorded_event_carries_the_time_written_in_the_file() {
        let (_dir, path, recorder) = fresh();
        let mut first = event(0, Kind::Invoke);
        recorder.record(&mut first).unwrap();
        recorder.finish().unwrap();
        assert_eq!(read(&path), [first]);
    }

    #[test]
    fn an_act_of_the_nemesis_is_in_the_file_at_once_and_counts_when_it_took_effect() {
        let (_dir, path, recorder) = fresh();
        for (kind, f) in [
            (Kind::Invoke, "begin"),
            (Kind::Info, "begin"),
            (Kind::Invoke, "end"),
            (Kind::Info, "end"),
        ] {
            recorder.record(&mut act(kind, f)).unwrap();
        }
        assert_eq!(read(&path).len(), 4);
        assert_eq!(recorder.counts(), EventCounts { faults: 1, ..EventCounts::default() });
    }

    #[test]
    fn a_fresh_process_is_above_every_recorded_one() {
        let (_dir, _path, recorder) = fresh();
        assert_eq!(recorder.next_process_id(), 0);
        recorder.record(&mut event(41, Kind::Invoke)).unwrap();
        recorder.record(&mut event(3, Kind::Invoke)).unwrap();
        assert_eq!(recorder.next_process_id(), 42);
    }

    #[test]
    fn a_history_is_never_overwritten_and_takes_no_event_after_its_end() {
        let (_dir, path, recorder) = fresh();
        let again = Recorder::create(&path, RunClock::start()).err().unwrap();
        assert!(again.to_string().starts_with("create the history"), "{again}");
        recorder.finish().unwrap();
        let late = recorder.record(&mut event(0, Kind::Invoke));
        assert!(matches!(late, Err(RecorderError::Finished { .. })));
    }

    #[test]
    fn a_full_disk_stops_the_run_and_stays_an_error() {
        let path = Path::new("/dev/full");
        let file = File::options().write(true).open(path).unwrap();
        let recorder = Recorder::from_file(file, path, RunClock::start());
        let first = recorder.record(&mut act(Kind::Info, "begin")).unwrap_err();
        assert!(first.to_string().starts_with("write the history /dev/full"), "{first}");
        assert!(recorder.record(&mut event(0, Kind::Invoke)).is_err());
        assert!(recorder.finish().is_err());
        assert_eq!(recorder.counts(), EventCounts::default());
    }
}
