//! Tracks how far the log is durable and which segments still need an fsync.
//!
//! ```text
//! writer   append .......... append .... append .. rotate .... append      (into the page cache)
//! syncer        begin: files, claim | fsync, fsync, ... | end: claim holds
//! ```
//!
//! The range that a sync covers is fixed when it begins, under one lock: the last sequence appended
//! ([`SyncProgress`]) and the files that hold the records, oldest first. These are the current segment and all
//! segments that ended since the last sync. The lock is then released, so that writers do not wait for the
//! disk. The files are synced in the order in which they were written, and the claim holds once all of them
//! are.
//!
//! A segment may end during a sync. It stays in the list although it was just synced, because records
//! appended after the sync began may not be covered. A finished sync therefore drops only files that had
//! ended when it began. Truncating such a file to its length meanwhile removes allocated space but no
//! records. A segment may also be forgotten and removed during a sync because a table now holds its data: the
//! sync still has its handle, and its result for that file is not needed any more.
//!
//! Files are kept open because only the handle through which a file was written is sure to report an earlier
//! write-back error. Source: Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020.

use std::mem;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use super::reach::{Claim, SyncAction, SyncProgress};
use super::segment::SegmentFile;
use crate::interface::EngineError;

/// Tracks how far the log is durable.
#[derive(Debug)]
pub(crate) struct SyncTracker {
    /// A separate lock that is never held during disk I/O. Leaders, syncs and flushes all take it, and a
    /// stopped leader may hold the writer while it waits for a flush.
    state: Mutex<State>,
    /// Signals that a sync ended or became due, or that the engine is closing.
    changed: Condvar,
}

#[derive(Debug)]
struct State {
    reach: SyncProgress,
    /// Files with records that may not be durable yet, oldest first. The last one is the current segment.
    files: Vec<Arc<SegmentFile>>,
    /// The error of a failed sync, which all later calls return.
    failure: Option<EngineError>,
}

impl SyncTracker {
    /// Starts with a log that is durable up to sequence `synced` and continues in `file`.
    pub(crate) fn new(synced: u64, file: Arc<SegmentFile>) -> SyncTracker {
        let state = State { reach: SyncProgress::of(synced), files: vec![file], failure: None };
        SyncTracker { state: Mutex::new(state), changed: Condvar::new() }
    }

    /// Returns the last durable sequence, to be stored in records and headers. Fails after a failed sync.
    pub(crate) fn synced(&self) -> Result<u64, EngineError> {
        self.lock().sound().map(|state| state.reach.synced())
    }

    /// Records that everything up to `last` was handed to the system, and by when a sync of it must begin.
    /// Fails if a sync has failed meanwhile; the records must then not be acknowledged.
    pub(crate) fn append(&self, last: u64, due: Option<Instant>) -> Result<(), EngineError> {
        let mut state = self.lock();
        if state.sound()?.reach.append(last, due) {
            self.changed.notify_all();
        }
        Ok(())
    }

    /// Switches to `file` as the current segment.
    pub(crate) fn switch_to(&self, file: Arc<SegmentFile>) {
        let mut state = self.lock();
        let is_synced = state.reach.is_synced();
        let ended = if is_synced { mem::take(&mut state.files) } else { Vec::new() };
        state.files.push(file);
        drop(state);
        drop(ended);
    }

    /// Stops tracking segments below `number`, because tables hold their data or they are synced.
    pub(crate) fn forget_below(&self, number: u64) {
        let mut state = self.lock();
        let kept = state.files.partition_point(|file| file.number() < number);
        let gone: Vec<_> = state.files.drain(..kept).collect();
        drop(state);
        // Dropped outside the lock: this may close the last handle of a file, which can take a while.
        drop(gone);
    }

    /// Syncs everything that was appended before this call. Returns whether there was anything to sync. Waits
    /// for a sync in progress first, because that may have begun too early.
    pub(crate) fn sync(&self) -> Result<bool, EngineError> {
        let begun = self.begin()?;
        let was_needed = begun.is_some();
        begun.map_or(Ok(()), UnderWay::run)?;
        Ok(was_needed)
    }

    fn begin(&self) -> Result<Option<UnderWay<'_>>, EngineError> {
        let mut state = self.lock();
        loop {
            match state.reach.begin() {
                SyncAction::Done => return Ok(None),
                SyncAction::Failed => return state.sound().map(|_| None),
                SyncAction::Sync(claim) => {
                    let (claim, files) = (Some(claim), state.files.clone());
                    return Ok(Some(UnderWay { sync_tracker: self, claim, files }));
                }
                SyncAction::Wait => {
                    state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
                }
            }
        }
    }

    fn end(&self, claim: Claim, synced: Result<(), EngineError>) {
        let mut state = self.lock();
        state.reach.end(claim, synced.is_ok());
        state.failure = synced.err();
        self.changed.notify_all();
    }

    /// Waits until a sync is due and returns `true`, or `false` once `is_over` holds. Call
    /// [`SyncTracker::nudge`] when `is_over` changes.
    pub(crate) fn wait_until_due(&self, is_over: impl Fn() -> bool) -> bool {
        let mut state = self.lock();
        while !is_over() {
            let now = Instant::now();
            let left = state.reach.due().map(|due| due.saturating_duration_since(now));
            state = match left {
                Some(left) if left.is_zero() => return true,
                Some(left) => {
                    let waited = self.changed.wait_timeout(state, left);
                    waited.unwrap_or_else(PoisonError::into_inner).0
                }
                None => self.changed.wait(state).unwrap_or_else(PoisonError::into_inner),
            };
        }
        false
    }

    /// Wakes waiting threads so that they check their condition again.
    pub(crate) fn nudge(&self) {
        // Taking the lock ensures that a thread is not between checking its condition and waiting.
        drop(self.lock());
        self.changed.notify_all();
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Returns the state, or the error of an earlier sync.
    fn sound(&mut self) -> Result<&mut State, EngineError> {
        self.failure.clone().map_or(Ok(self), Err)
    }
}

/// A sync in progress. It counts as failed if it is dropped before it finished, for example by a panic.
struct UnderWay<'a> {
    sync_tracker: &'a SyncTracker,
    /// `None` only after the sync ended.
    claim: Option<Claim>,
    /// Files that hold all records of the claim which are not in tables. There is at least one.
    files: Vec<Arc<SegmentFile>>,
}

impl UnderWay<'_> {
    fn run(mut self) -> Result<(), EngineError> {
        let synced = self.files.iter().try_for_each(|file| file.sync());
        let claim = self.claim.take().expect("a sync ends only once");
        self.sync_tracker.end(claim, synced.clone());
        synced?;
        let last = self.files.last().expect("the current segment is always tracked");
        self.sync_tracker.forget_below(last.number());
        Ok(())
    }
}

impl Drop for UnderWay<'_> {
    fn drop(&mut self) {
        if let Some(claim) = self.claim.take() {
            let lost = EngineError::Closed("a sync of the log was interrupted".to_owned());
            self.sync_tracker.end(claim, Err(lost));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;
    use std::path::Path;
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::sync::mpsc;
    use std::time::Duration;

    use super::super::super::directory::Directory;
    use super::super::super::format::put_record;
    use super::super::Segment;
    use super::*;
    use vfs::{ModelDisk, Vfs};

    /// Longer than any wake-up takes; a test reaches it only if the wake-up is missing.
    const DEADLINE: Duration = Duration::from_secs(20);

    /// A log without a `Tree` around it.
    struct Log {
        disk: ModelDisk,
        directory: Directory,
        segment: Segment,
        sync_tracker: Arc<SyncTracker>,
        last: u64,
    }

    impl Log {
        fn new() -> Log {
            let disk = ModelDisk::new();
            let vfs: Arc<dyn Vfs> = Arc::new(disk.clone());
            let directory = Directory::open(vfs, Path::new("d")).unwrap();
            let segment = Segment::create(&directory, 1, 1, 0).unwrap();
            let sync_tracker = Arc::new(SyncTracker::new(0, segment.file().clone()));
            Log { disk, directory, segment, sync_tracker, last: 0 }
        }

        fn append(&mut self) {
            let mut record = Vec::new();
            let entry = std::iter::once((&b"key"[..], Some(&b"value"[..])));
            put_record(&mut record, self.segment.salt(), self.last + 1, 0, entry);
            self.segment.append(&record).unwrap();
            self.last += 1;
            self.sync_tracker.append(self.last, None).unwrap();
        }

        fn rotate(&mut self) {
            self.segment.trim().unwrap();
            let (number, synced) = (self.segment.number() + 1, self.sync_tracker.synced().unwrap());
            let first = self.last + 1;
            self.segment = Segment::create(&self.directory, number, first, synced).unwrap();
            self.sync_tracker.switch_to(self.segment.file().clone());
        }

        /// Syncs the log and returns how many files were synced.
        fn synced_files(&self) -> u64 {
            let before = self.disk.operations();
            self.sync_tracker.sync().unwrap();
            self.disk.operations() - before
        }

        fn files(&self) -> Vec<u64> {
            self.sync_tracker.lock().files.iter().map(|file| file.number()).collect()
        }
    }

    #[test]
    fn a_segment_that_ended_is_synced_once_unless_it_was_flushed_before() {
        let mut log = Log::new();
        for _ in 0..3 {
            log.append();
            log.rotate();
        }
        assert_eq!(log.files(), [1, 2, 3, 4]);
        log.sync_tracker.forget_below(2);
        assert_eq!((log.synced_files(), log.sync_tracker.synced().unwrap()), (3, 3));
        assert_eq!((log.synced_files(), log.files()), (0, vec![4]));
    }

    #[test]
    fn a_segment_that_ended_while_it_was_synced_is_synced_again() {
        let mut log = Log::new();
        log.append();
        let sync_tracker = log.sync_tracker.clone();
        let sync = sync_tracker.begin().unwrap().expect("something was appended");
        log.append();
        log.rotate();
        log.append();
        sync.run().unwrap();
        assert_eq!((log.sync_tracker.synced().unwrap(), log.files()), (1, vec![1, 2]));
        assert_eq!((log.synced_files(), log.sync_tracker.synced().unwrap()), (2, 3));
        assert_eq!(log.files(), [2]);
    }

    #[test]
    fn a_segment_that_ended_synced_is_not_synced_again() {
        let mut log = Log::new();
        log.append();
        assert_eq!(log.synced_files(), 1);
        log.rotate();
        assert_eq!(log.files(), [2]);
    }

    #[test]
    fn whichever_file_cannot_be_synced_nothing_is_called_synced_from_then_on() {
        for failing in 0..3 {
            let mut log = Log::new();
            for _ in 0..2 {
                log.append();
                log.rotate();
            }
            log.append();
            log.disk.fail_operation(log.disk.operations() + failing, ErrorKind::Other);
            let failed = log.sync_tracker.sync().unwrap_err();
            assert!(matches!(failed, EngineError::Io { action: "sync", .. }), "{failed}");
            let operations = log.disk.operations();
            for again in [
                log.sync_tracker.sync().map(drop),
                log.sync_tracker.synced().map(drop),
                log.sync_tracker.append(4, Some(Instant::now())),
            ] {
                let why = again.unwrap_err().to_string();
                assert_eq!(why, failed.to_string());
            }
            assert_eq!(log.disk.operations(), operations, "a failed sync must not be retried");
        }
    }

    #[test]
    fn a_sync_that_does_not_come_back_has_failed() {
        let mut log = Log::new();
        log.append();
        drop(log.sync_tracker.begin().unwrap());
        assert!(matches!(log.sync_tracker.synced(), Err(EngineError::Closed(_))));
    }

    /// Starts a thread that waits for a due sync, runs `act` once it sleeps, and returns the result of the
    /// wait.
    fn told(sync_tracker: &Arc<SyncTracker>, act: impl FnOnce(&AtomicBool)) -> bool {
        let is_over = Arc::new(AtomicBool::new(false));
        let ((look, looks), (tell, told)) = (mpsc::channel(), mpsc::channel());
        let (waiter, over) = (sync_tracker.clone(), is_over.clone());
        std::thread::spawn(move || {
            let is_over = || {
                let _ = look.send(());
                over.load(Ordering::SeqCst)
            };
            tell.send(waiter.wait_until_due(is_over))
        });
        looks.recv_timeout(DEADLINE).expect("the waiting thread checks is_over");
        // The thread checked its condition under this lock and releases it only by waiting.
        drop(sync_tracker.lock());
        act(&is_over);
        told.recv_timeout(DEADLINE).expect("the waiting thread is woken")
    }

    #[test]
    fn waiting_for_a_due_sync_ends_with_a_write_or_a_close() {
        let sync_tracker = Log::new().sync_tracker;
        assert!(told(&sync_tracker, |_| sync_tracker.append(1, Some(Instant::now())).unwrap()));
        sync_tracker.sync().unwrap();
        assert!(!told(&sync_tracker, |is_over| {
            is_over.store(true, Ordering::SeqCst);
            sync_tracker.nudge();
        }));
    }
}
