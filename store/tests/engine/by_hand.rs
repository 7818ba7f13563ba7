//! Helpers for tests that run the steps of a tree themselves, on a modelled disk, and compare it with a map.

use std::collections::BTreeMap;
use std::sync::Arc;

use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use store::storage::lsm::Tree;
use store::storage::lsm::vfs::{ModelDisk, Vfs};

use super::*;

/// The expected contents of a tree.
pub(super) type Map = BTreeMap<Bytes, Bytes>;

/// Data directory on the modelled disk.
pub(super) const DIRECTORY: &str = "/data";

/// Options without backpressure: a test that runs flushes itself would otherwise wait for ever.
pub(super) fn by_hand(sync: Sync) -> Options {
    Options { bounds: Bounds::NONE, ..tiny(sync) }
}

pub(super) fn open_by_hand(disk: &ModelDisk, options: Options) -> Result<Tree, EngineError> {
    Tree::open(Arc::new(disk.clone()), Path::new(DIRECTORY), options)
}

/// Returns the key with this number.
pub(super) fn key(number: usize) -> Bytes {
    Bytes::from(format!("key{number:02}"))
}

/// Returns a batch that puts or removes one to three of `keys` keys. The values hardly compress.
pub(super) fn random_batch(rng: &mut ChaCha8Rng, keys: usize) -> Batch {
    let entry = |rng: &mut ChaCha8Rng| {
        let length = rng.random_range(0..60);
        let value: Bytes = (0..length).map(|_| rng.random_range(b'!'..b'~')).collect();
        (key(rng.random_range(0..keys)), rng.random_bool(0.8).then_some(value))
    };
    Batch { entries: (0..rng.random_range(1..4)).map(|_| entry(rng)).collect() }
}

/// Returns `map` after applying `batch`.
pub(super) fn with(map: &Map, batch: &Batch) -> Map {
    let mut map = map.clone();
    for (key, value) in &batch.entries {
        match value {
            Some(value) => map.insert(key.clone(), value.clone()),
            None => map.remove(key),
        };
    }
    map
}

/// Runs merges until none is due. *Panics* if that takes too many.
pub(super) fn merge_all(tree: &Tree) -> Result<(), EngineError> {
    for _ in 0..1_000 {
        if !tree.compact_one()? {
            return Ok(());
        }
    }
    panic!("merging does not end: {:?}", tree.statistics());
}

/// Returns the names of all files that start with `prefix`.
pub(super) fn names(disk: &ModelDisk, prefix: &str) -> Vec<String> {
    let mut names = disk.list(Path::new(DIRECTORY)).unwrap();
    names.retain(|name| name.starts_with(prefix));
    names
}
