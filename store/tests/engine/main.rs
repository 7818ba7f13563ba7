//! Integration tests of the storage engine: correctness, damage, crashes and killed processes.
//!
//! They have their own binary, so that CI can optimize it and try every crash point.

#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;

use bytes::Bytes;
use store::Sync;
use store::storage::engine::{Batch, Engine, EngineError};
use store::storage::lsm::{Bound, Bounds, Compression, Lsm, Options, Shape, TableShape};

mod beside;
mod by_hand;
mod crash;
mod damage;
mod faults;
mod hostile;
mod kill;
mod laws;
mod repair;
mod steps;
mod tombstones;

/// Longer than any write takes; a test reaches it only if a write is never answered.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Options so small that a few writes cause flushes and merges.
fn tiny(sync: Sync) -> Options {
    Options {
        sync,
        memtable_bytes: 1_500,
        table: TableShape { block_bytes: 128, partition_bytes: 512, compression: Compression::Lz4 },
        shape: Shape { level0_trigger: 2, level1_bytes: 1_500, fanout: 2, table_bytes: 600 },
        ..Options::default()
    }
}

fn open(path: &Path, options: Options) -> Lsm {
    Lsm::open(path, options).unwrap()
}

fn batch(entries: &[(&str, Option<&str>)]) -> Batch {
    let bytes = |text: &str| Bytes::copy_from_slice(text.as_bytes());
    Batch { entries: entries.iter().map(|(key, value)| (bytes(key), value.map(bytes))).collect() }
}

/// Writes `batch` and waits for the result.
fn write(engine: &Lsm, batch: Batch) -> Result<(), EngineError> {
    let (told, answer) = mpsc::channel();
    engine.write(batch, Box::new(move |result| told.send(result).unwrap()));
    answer.recv_timeout(TIMEOUT).expect("the write is answered within the deadline")
}

fn put(engine: &Lsm, key: &str, value: &str) {
    write(engine, batch(&[(key, Some(value))])).unwrap();
}

/// Returns all pairs in the engine.
fn all(engine: &Lsm) -> Result<Vec<(Bytes, Bytes)>, EngineError> {
    engine.scan(b"", usize::MAX)
}
