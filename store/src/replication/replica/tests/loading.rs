//! Tests of loading many records while some of their keys are written.

use std::path::Path;

use super::*;
use crate::storage::engine::Load;

/// What happens after the records were added to a load, and before it is finished.
type Meanwhile = Mutex<Option<Box<dyn FnOnce() + Send>>>;

struct Interrupted {
    engine: Lsm,
    meanwhile: Meanwhile,
}

struct InterruptedLoad<'a> {
    load: Box<dyn Load + 'a>,
    meanwhile: &'a Meanwhile,
}

impl Engine for Interrupted {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, EngineError> {
        self.engine.get(key)
    }

    fn leave(&self, batch: Batch, done: Done) -> Result<(), Refused> {
        self.engine.leave(batch, done)
    }

    fn lead(&self) {
        self.engine.lead();
    }

    fn wake(&self) {
        self.engine.wake();
    }

    fn scan(&self, from: &[u8], limit: usize) -> Result<Vec<(Bytes, Bytes)>, EngineError> {
        self.engine.scan(from, limit)
    }

    fn begin_load(&self, bytes: u64) -> Result<Option<Box<dyn Load + '_>>, EngineError> {
        let load = self.engine.begin_load(bytes)?.expect("it has a faster way than to write");
        Ok(Some(Box::new(InterruptedLoad { load, meanwhile: &self.meanwhile })))
    }

    fn close(&self) -> Result<(), EngineError> {
        self.engine.close()
    }
}

impl Load for InterruptedLoad<'_> {
    fn is_new(&self, key: &[u8]) -> Result<bool, EngineError> {
        self.load.is_new(key)
    }

    fn add(&mut self, key: &[u8], value: &[u8]) -> Result<(), EngineError> {
        self.load.add(key, value)
    }

    fn finish(self: Box<Self>) -> Result<(), EngineError> {
        let meanwhile = self.meanwhile.lock().unwrap().take();
        if let Some(meanwhile) = meanwhile {
            meanwhile();
        }
        self.load.finish()
    }
}

/// A replica with the data in `directory`.
fn open_at(directory: &Path) -> (Arc<Interrupted>, Arc<Replica>) {
    let options = Options { sync: crate::Sync::Never, ..Options::default() };
    let engine = Lsm::open(directory, options).unwrap();
    let engine = Arc::new(Interrupted { engine, meanwhile: Mutex::default() });
    let placement = placed("policy: lww");
    let actor = Actor::new(placement.me().clone(), 1);
    let replica = Replica::open(engine.clone(), placement, actor, 1 << 20).unwrap();
    (engine, Arc::new(replica))
}

fn root(replica: &Replica) -> Option<u64> {
    let placement = replica.placement.now();
    replica.trees().root(placement.home(b"k").tree)
}

fn key(number: u64) -> Bytes {
    format!("k{number}").into()
}

fn record(time: u64, writer: &str) -> Record {
    lww(time, writer, 1, Some(writer))
}

/// Joins a record with each of these keys, and waits until they are durable.
fn write(replica: &Replica, keys: impl Iterator<Item = u64>, time: u64) {
    let (tell, told) = std::sync::mpsc::channel();
    for number in keys {
        let (home, tell) = (replica.placement.home(&key(number)), tell.clone());
        let written = Encoded::of(record(time, "n1"));
        replica.begin_join(&home, &key(number), written, move |it| tell.send(it).unwrap());
    }
    drop(tell);
    replica.wake();
    told.into_iter().for_each(Result::unwrap);
}

#[test]
fn records_are_joined_with_those_written_before_and_during_the_load() {
    let directory = tempfile::tempdir().unwrap();
    let (engine, replica) = open_at(directory.path());
    write(&replica, 0..10, 50);
    write(&replica, 10..20, 150);
    let writer = replica.clone();
    *engine.meanwhile.lock().unwrap() = Some(Box::new(move || {
        write(&writer, 20..30, 50);
        write(&writer, 30..40, 150);
        write(&writer, 100..110, 150);
    }));
    replica
        .load((0..100).map(|number| (key(number), record(100, "n2").encode())).collect())
        .unwrap();

    let home = replica.placement.home(b"k");
    for number in 0..110 {
        let is_newer = matches!(number, 10..20 | 30..40 | 100..110);
        let expected = if is_newer { record(150, "n1") } else { record(100, "n2") };
        assert_eq!(replica.get(&home, &key(number)).unwrap(), Some(expected), "k{number}");
    }
    assert_eq!(replica.live_keys(), 110);
    assert_eq!(engine.engine.statistics().tables.last(), Some(&1), "most were loaded");
    let counted = root(&replica);
    // A callback on a thread of the engine may still hold it, and with it the lock.
    engine.close().unwrap();
    drop((replica, engine));
    assert_eq!(root(&open_at(directory.path()).1), counted, "the tree has each record once");
}

#[test]
fn an_engine_that_cannot_load_gets_writes() {
    let engine = Arc::new(Slow::default());
    let replica = Arc::new(open_with(&engine, "policy: lww").unwrap());
    let loading = replica.clone();
    let records = vec![(key(2), record(100, "n2").encode()), (key(1), record(100, "n2").encode())];
    let loaded = std::thread::spawn(move || loading.load(records));
    while engine.waiting.lock().unwrap().len() < 2 {
        std::thread::yield_now();
    }
    assert!(!loaded.is_finished(), "nothing is durable yet");
    engine.sync();
    loaded.join().unwrap().unwrap();
    assert_eq!(replica.live_keys(), 2);
}
