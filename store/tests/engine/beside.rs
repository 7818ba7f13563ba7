//! Syncs of the log run beside the writers: no write waits for one, and a sync covers only what was written
//! before it began.
//!
//! The tests control how long a sync takes and how it ends. On a modelled disk, every sync of the log calls a
//! hook that can delay it, make it fail, or write, rotate and flush during the sync, both before and after
//! the data is durable.

use std::fmt;
use std::io;
use std::ops::Deref;
use std::path::PathBuf;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, OnceLock, Weak};
use std::time::Instant;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use store::storage::lsm::Tree;
use store::storage::lsm::vfs::{Lock, ModelDisk, Remains, Vfs, VfsFile};
use test_size::scaled;

use super::by_hand::*;
use super::crash::{Known, every_cut};
use super::*;

/// Hook that is called for every sync of the log.
trait SyncHook: Send + std::marker::Sync {
    /// Calls `sync`, which makes the file durable, and returns the result of the sync.
    fn meet(&self, sync: &dyn Fn() -> io::Result<()>) -> io::Result<()>;
}

/// A modelled disk that calls a hook for every sync of the log.
struct HookedDisk {
    disk: ModelDisk,
    meet: Arc<dyn SyncHook>,
}

/// A file of such a disk; `is_log` is set for log segments.
struct HookedFile {
    file: Arc<dyn VfsFile>,
    meet: Arc<dyn SyncHook>,
    is_log: bool,
}

impl fmt::Debug for HookedDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.disk.fmt(f)
    }
}

impl fmt::Debug for HookedFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.file.fmt(f)
    }
}

impl HookedDisk {
    fn met(&self, path: &Path, file: Arc<dyn VfsFile>) -> Arc<dyn VfsFile> {
        let is_log = path.to_string_lossy().contains("log-");
        Arc::new(HookedFile { file, meet: self.meet.clone(), is_log })
    }
}

impl Vfs for HookedDisk {
    fn create(&self, path: &Path) -> io::Result<Arc<dyn VfsFile>> {
        self.disk.create(path).map(|file| self.met(path, file))
    }
    fn open(&self, path: &Path) -> io::Result<Arc<dyn VfsFile>> {
        self.disk.open(path).map(|file| self.met(path, file))
    }
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.disk.rename(from, to)
    }
    fn remove(&self, path: &Path) -> io::Result<()> {
        self.disk.remove(path)
    }
    fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        self.disk.list(directory)
    }
    fn create_directory(&self, path: &Path) -> io::Result<()> {
        self.disk.create_directory(path)
    }
    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        self.disk.sync_directory(path)
    }
    fn lock(&self, path: &Path) -> io::Result<Option<Box<dyn Lock>>> {
        self.disk.lock(path)
    }
}

impl VfsFile for HookedFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.file.read_at(buffer, offset)
    }
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_at(bytes, offset)
    }
    fn allocate(&self, length: u64) -> io::Result<()> {
        self.file.allocate(length)
    }
    fn set_len(&self, length: u64) -> io::Result<()> {
        self.file.set_len(length)
    }
    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }
    /// Does not call the hook for the header of a new segment, because writers have to wait for that sync.
    fn sync(&self) -> io::Result<()> {
        let has_records = self.is_log && self.file.len()? > 40;
        if has_records { self.meet.meet(&|| self.file.sync()) } else { self.file.sync() }
    }
}

/// Blocks syncs until a test decides how they end.
#[derive(Default)]
struct Gate {
    state: Mutex<AtGate>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct AtGate {
    is_closed: bool,
    /// Number of syncs that may pass although the gate is closed.
    passes: usize,
    /// Whether these syncs fail.
    fails: bool,
    /// Number of syncs so far, of syncs in progress, and the maximum of the latter.
    came: usize,
    there: usize,
    most: usize,
}

impl Gate {
    fn state(&self) -> MutexGuard<'_, AtGate> {
        self.state.lock().unwrap()
    }

    fn tell(&self, change: impl Fn(&mut AtGate)) {
        change(&mut self.state());
        self.changed.notify_all();
    }

    /// Waits until `came` syncs have begun.
    fn wait_for(&self, came: usize) {
        let few = |at: &mut AtGate| at.came < came;
        let (at, waited) = self.changed.wait_timeout_while(self.state(), TIMEOUT, few).unwrap();
        assert!(!waited.timed_out(), "fewer than {came} syncs began: {at:?}");
    }
}

impl SyncHook for Gate {
    fn meet(&self, sync: &dyn Fn() -> io::Result<()>) -> io::Result<()> {
        self.tell(|at| {
            (at.came, at.there) = (at.came + 1, at.there + 1);
            at.most = at.most.max(at.there);
        });
        let held = |at: &mut AtGate| at.is_closed && at.passes == 0;
        let mut at = self.changed.wait_while(self.state(), held).unwrap();
        at.passes = at.passes.saturating_sub(1);
        at.there -= 1;
        if at.fails { Err(io::Error::other("the platter is gone")) } else { sync() }
    }
}

/// Opens the gate when dropped, because a closing engine waits for its syncs.
struct Keeper(Arc<Gate>);

impl Deref for Keeper {
    type Target = Gate;

    fn deref(&self) -> &Gate {
        &self.0
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        self.tell(|at| at.is_closed = false);
    }
}

/// Opens an engine and closes the gate. The returned `Keeper` must be dropped before the engine, so it comes
/// last.
fn gated(options: Options) -> (ModelDisk, Arc<Lsm>, Keeper) {
    let (disk, gate) = (ModelDisk::new(), Arc::new(Gate::default()));
    let met = HookedDisk { disk: disk.clone(), meet: gate.clone() };
    let engine = Lsm::open_on(Arc::new(met), Path::new(DIRECTORY), options).unwrap();
    gate.tell(|at| at.is_closed = true);
    (disk, Arc::new(engine), Keeper(gate))
}

/// Waits until `holds` returns true.
fn wait_until(engine: &Lsm, what: &str, holds: impl Fn() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !holds() {
        assert!(Instant::now() < deadline, "{what}: {:?}", engine.statistics());
        std::thread::yield_now();
    }
}

/// A record of the log.
#[derive(Debug)]
struct Record {
    path: PathBuf,
    /// Offset of the record in its file.
    offset: usize,
    sequence: u64,
    /// The last durable sequence that the record states.
    synced: u64,
}

/// Returns the records of all segments, in order. `lsm/format.rs` describes the format.
fn records(disk: &ModelDisk) -> Vec<Record> {
    let mut records = Vec::new();
    let files = disk.files().into_iter();
    for (path, bytes) in files.filter(|(path, _)| path.to_string_lossy().contains("log-")) {
        let u64_at = |at: usize| u64::from_le_bytes(bytes[at..at + 8].try_into().unwrap());
        let mut offset = 40;
        // Zeros are space allocated ahead.
        while bytes.len() > offset + 28 && u64_at(offset + 8) > 0 {
            let (sequence, synced) = (u64_at(offset + 8), u64_at(offset + 16));
            records.push(Record { path: path.clone(), offset, sequence, synced });
            offset += 28 + u64_at(offset + 4) as u32 as usize;
        }
    }
    records
}

/// Returns the number of records. Asserts that no sync had finished when any of them was written.
#[track_caller]
fn count_unsynced(disk: &ModelDisk) -> usize {
    let records = records(disk);
    assert!(records.iter().all(|record| record.synced == 0), "{records:?}");
    records.len()
}

/// Queues a batch and commits it on this thread, as a node does for its connections.
fn lead(engine: &Lsm, one: Batch) -> Result<(), EngineError> {
    let (told, answer) = mpsc::channel();
    let done = Box::new(move |result| told.send(result).unwrap());
    if let Err(refused) = engine.leave(one, done) {
        return Err(refused.why);
    }
    engine.lead();
    answer.recv_timeout(TIMEOUT).expect("the write is answered within the deadline")
}

#[test]
fn writers_are_answered_while_a_sync_is_held_up_and_none_of_them_is_called_synced() {
    let options = Options { sync: Sync::Every(1), ..Options::default() };
    let (disk, engine, gate) = gated(options);
    put(&engine, "before", "the sync");
    gate.wait_for(1);
    for number in 0..100 {
        let one = |kind: &str| batch(&[(&format!("{kind}{number}"), Some("value"))]);
        write(&engine, one("left")).unwrap();
        lead(&engine, one("led")).unwrap();
        engine.commit(one("committed")).unwrap();
        assert_eq!(engine.get(format!("led{number}").as_bytes()).unwrap(), Some("value".into()));
    }
    assert_eq!((engine.statistics().writes, engine.statistics().syncs), (301, 0));
    assert_eq!(count_unsynced(&disk), 301);
    // When the sync is done, it covers the record for which it began, and none written meanwhile.
    gate.tell(|at| at.passes = 1);
    wait_until(&engine, "a sync", || engine.statistics().syncs == 1);
    put(&engine, "after", "the sync");
    let records = records(&disk);
    let last = records.last().unwrap();
    assert_eq!((last.sequence, last.synced), (302, 1));
    // Only one more sync is due for all records written meanwhile, not one per interval.
    gate.wait_for(2);
    gate.tell(|at| at.is_closed = false);
    engine.close().unwrap();
    assert_eq!(gate.state().most, 1, "{:?}", gate.state());
}

#[test]
fn segments_end_and_are_flushed_and_removed_while_one_of_them_is_synced() {
    let (disk, engine, gate) = gated(tiny(Sync::Every(1)));
    put(&engine, "before", "the sync");
    gate.wait_for(1);
    for number in 0..200 {
        put(&engine, &format!("key{:03}", number % 50), &format!("{number:0100}"));
    }
    engine.flush().unwrap();
    assert!(engine.statistics().flushes > 3, "{:?}", engine.statistics());
    assert!(!names(&disk, "log-").contains(&"log-00000000000000000001".to_owned()));
    assert_eq!((engine.statistics().syncs, gate.state().came), (0, 1));
    gate.tell(|at| at.is_closed = false);
    put(&engine, "after", "the sync");
    engine.close().unwrap();
    drop(engine);
    for remains in Remains::all() {
        let tree = open_by_hand(&disk.after_power_loss(remains), by_hand(Sync::Never)).unwrap();
        assert_eq!(tree.scan(b"", usize::MAX).unwrap().len(), 52, "{remains}");
    }
}

#[test]
fn after_a_sync_beside_the_writers_failed_no_write_is_acknowledged() {
    let options = Options { sync: Sync::Every(1), ..Options::default() };
    let (disk, engine, gate) = gated(options);
    put(&engine, "before", "the sync");
    gate.wait_for(1);
    put(&engine, "during", "the sync");
    gate.tell(|at| (at.fails, at.passes) = (true, 1));
    wait_until(&engine, "a refusal", || write(&engine, batch(&[("after", None)])).is_err());
    let refused = [
        write(&engine, batch(&[("after", Some("it"))])),
        lead(&engine, batch(&[("after", Some("it"))])),
        engine.commit(batch(&[("after", Some("it"))])),
    ];
    for refused in refused {
        let why = refused.unwrap_err().to_string();
        assert!(why.contains("the platter is gone"), "{why}");
    }
    assert_eq!(engine.get(b"during").unwrap(), Some("the sync".into()), "reads must still work");
    assert_eq!(engine.get(b"after").unwrap(), None);
    assert!(count_unsynced(&disk) >= 2);
    let came = gate.state().came;
    gate.tell(|at| at.is_closed = false);
    assert!(engine.close().is_err());
    assert_eq!(gate.state().came, came, "a failed sync must not be retried");
}

#[test]
fn an_engine_that_closes_waits_for_the_sync_under_way_and_syncs_what_came_since() {
    let options = Options { sync: Sync::Every(1), ..Options::default() };
    let (disk, engine, gate) = gated(options);
    put(&engine, "before", "the sync");
    gate.wait_for(1);
    put(&engine, "during", "the sync");
    let closing = engine.clone();
    let closed = std::thread::spawn(move || closing.close());
    wait_until(&engine, "an end", || engine.commit(Batch::default()).is_err());
    assert_eq!(engine.statistics().syncs, 0);
    gate.tell(|at| at.is_closed = false);
    closed.join().unwrap().unwrap();
    drop(engine);
    assert_eq!(gate.state().most, 1, "syncs of a file must not overlap");
    for remains in Remains::all() {
        let tree = open_by_hand(&disk.after_power_loss(remains), by_hand(Sync::Never)).unwrap();
        let found = tree.scan(b"", usize::MAX).unwrap();
        assert_eq!(found.len(), 2, "{remains}");
    }
}

/// Makes a client use the tree before and after each sync.
#[derive(Default)]
struct Interrupts {
    client: OnceLock<Weak<Client>>,
}

impl SyncHook for Interrupts {
    fn meet(&self, sync: &dyn Fn() -> io::Result<()>) -> io::Result<()> {
        let client = self.client.get().and_then(Weak::upgrade);
        if let Some(client) = &client {
            client.interrupt();
        }
        let synced = sync();
        if let Some(client) = client.filter(|_| synced.is_ok()) {
            client.interrupt();
        }
        synced
    }
}

/// A client that also writes while the log is synced.
struct Client {
    tree: Tree,
    notes: Mutex<Notes>,
}

/// The state of a client.
struct Notes {
    rng: ChaCha8Rng,
    known: Known,
    /// Set after an error: the tree must not be used any more.
    is_over: bool,
}

impl Client {
    fn open(disk: &ModelDisk, known: Known) -> Result<Arc<Client>, EngineError> {
        let interrupts = Arc::new(Interrupts::default());
        let vfs = HookedDisk { disk: disk.clone(), meet: interrupts.clone() };
        // A memtable that never fills up, so that only the test freezes it.
        let options = Options { memtable_bytes: 1 << 20, ..by_hand(Sync::Every(0)) };
        let tree = Tree::open(Arc::new(vfs), Path::new(DIRECTORY), options)?;
        let notes = Notes { rng: ChaCha8Rng::seed_from_u64(3), known, is_over: false };
        let client = Arc::new(Client { tree, notes: Mutex::new(notes) });
        interrupts.client.set(Arc::downgrade(&client)).expect("each disk has one client");
        Ok(client)
    }

    fn write(&self) -> Result<(), EngineError> {
        let mut notes = self.notes.lock().unwrap();
        let batch = random_batch(&mut notes.rng, 24);
        let latest = notes.known.unsynced.last().unwrap_or(&notes.known.acknowledged);
        let next = with(latest, &batch);
        notes.known.unsynced.push(next);
        self.tree.commit(batch)
    }

    /// Runs a random step while the log is synced.
    fn interrupt(&self) {
        let (choice, is_over) = {
            let mut notes = self.notes.lock().unwrap();
            (notes.rng.random_range(0..8), notes.is_over)
        };
        if is_over {
            return;
        }
        let done = match choice {
            0 => self.tree.freeze().and_then(|()| self.write()),
            1 => self.tree.flush_one().map(drop),
            2 => Ok(()),
            _ => self.write(),
        };
        self.notes.lock().unwrap().is_over |= done.is_err();
    }

    /// Syncs the log. Everything written before the call is then durable.
    fn sync(&self) -> Result<(), EngineError> {
        let before = self.notes.lock().unwrap().known.unsynced.len();
        self.tree.sync_log()?;
        self.notes.lock().unwrap().known.outlive(before);
        Ok(())
    }
}

/// Writes and syncs the log, with more writes during each sync. Returns the number of merges.
fn work(client: &Client) -> Result<usize, EngineError> {
    let mut merged = 0;
    for round in 0..24 {
        for _ in 0..=round % 3 {
            client.write()?;
        }
        if round % 4 == 1 {
            client.tree.freeze()?;
        }
        client.sync()?;
        if round % 4 == 3 {
            while client.tree.flush_one()? {}
            while client.tree.compact_one()? {
                merged += 1;
            }
        }
    }
    Ok(merged)
}

#[test]
fn what_is_written_beside_a_sync_is_not_synced_by_it_wherever_the_power_is_lost() {
    let tried = every_cut(Sync::Every(0), |disk, known| {
        let client = Client::open(disk, std::mem::take(known))?;
        let worked = work(&client);
        *known = client.notes.lock().unwrap().known.clone();
        worked
    });
    assert!(tried > scaled(5_000), "only {tried} crashes were tried");
}

#[test]
fn what_a_sync_proved_is_damage_when_it_is_lost_and_what_came_beside_it_is_a_tear() {
    let disk = ModelDisk::new();
    let client = Client::open(&disk, Known::default()).unwrap();
    for round in 0..6 {
        client.write().unwrap();
        if round % 2 == 1 {
            client.tree.freeze().unwrap();
        }
        client.sync().unwrap();
    }
    client.write().unwrap();
    drop(client);
    let records = records(&disk);
    let Record { sequence: last, synced, .. } = *records.last().unwrap();
    assert!(0 < synced && synced + 1 < last, "no record during the last sync: {records:?}");
    for Record { path, offset, sequence, .. } in records {
        let damaged = ModelDisk::from_files(disk.files());
        damaged.flip_bit(&path, offset as u64 * 8);
        let opened = open_by_hand(&damaged, by_hand(Sync::Never)).map(drop);
        let is_damage = matches!(opened, Err(EngineError::Damaged { .. }));
        assert_eq!(
            is_damage,
            sequence <= synced,
            "{sequence} of {last}; {synced} synced: {opened:?}"
        );
    }
}
