//! The data directory of a simulated node: the store's engine on a modelled disk, so small that a few writes make
//! tables of several levels.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use store::Sync;
use store::node::remove_corruption;
use store::replication::layout;
use store::replication::merkle::Bucket;
use store::replication::replica::ReplicaError;
use store::storage::engine::{Batch, EngineError};
use store::storage::lsm::vfs::{ModelDisk, Vfs};
use store::storage::lsm::{Bounds, Compression, KeyRanges, Options, Shape, TableShape, Tree};

use crate::disk::Change;
use crate::letter::Key;
use crate::plan::{KEYS, name};

const DIRECTORY: &str = "/data";

/// A data directory.
#[derive(Default)]
pub(super) struct Files {
    pub(super) disk: ModelDisk,
    /// `None` while the node is down.
    tree: Option<Tree>,
}

fn options() -> Options {
    Options {
        sync: Sync::Always,
        memtable_bytes: 900,
        cache_bytes: 0,
        guide_bytes: 0,
        bottom_compression: Compression::Lz4,
        table: TableShape { block_bytes: 48, partition_bytes: 300, compression: Compression::Lz4 },
        shape: Shape { level0_trigger: 3, level1_bytes: 1_000, fanout: 2, table_bytes: 500 },
        bounds: Bounds::NONE,
        ..Options::default()
    }
}

/// The storage key of a record.
pub(super) fn record_place(key: Key) -> Bytes {
    layout::data(KEYS[key].name, name(key).as_bytes())
}

/// The part of `ranges` in the buckets of the simulated keys. The rest is empty, and would only take time.
pub(super) fn near_keys(ranges: &KeyRanges) -> KeyRanges {
    let around = |key: Key| {
        let bucket = Bucket::of(name(key).as_bytes());
        layout::bucket_range(KEYS[key].name, &(bucket..=bucket))
    };
    ranges & &(0..KEYS.len()).map(around).collect()
}

/// The storage key of the hint with this number.
pub(super) fn hint_place(number: u64) -> Bytes {
    layout::hint("any", number)
}

fn metadata(name: &str, number: u64) -> (Bytes, Option<Bytes>) {
    (layout::meta(name), Some(Bytes::copy_from_slice(&number.to_be_bytes())))
}

impl Files {
    /// The engine. *Requires* that the node is up.
    pub(super) fn tree(&self) -> &Tree {
        self.tree.as_ref().expect("the node is up")
    }

    /// Opens the engine for the start `boot`, as a node does. Returns the stored floor, or `None` if the
    /// engine is new.
    pub(super) fn open(&mut self, boot: u64) -> Option<u64> {
        let (disk, aside) = (Arc::new(self.disk.clone()), format!("corrupt-{boot}"));
        let floor = self.try_open().or_else(|found| {
            remove_corruption(disk, (Path::new(DIRECTORY), options()), Some(&aside), found)?;
            self.try_open()
        });
        let floor = floor.expect("one repair lets the node start");
        let born = floor.is_none().then(|| metadata(layout::BORN, boot));
        self.commit(born.into_iter().chain([metadata(layout::BOOT, boot)]).collect());
        floor
    }

    fn try_open(&mut self) -> Result<Option<u64>, ReplicaError> {
        let tree = Tree::open(Arc::new(self.disk.clone()), Path::new(DIRECTORY), options())?;
        let load = |name| -> Result<_, EngineError> {
            let stored = tree.get(&layout::meta(name))?;
            Ok(stored.map(|it| u64::from_be_bytes(it[..].try_into().expect("eight bytes"))))
        };
        layout::IRREPLACEABLE.into_iter().try_for_each(|name| load(name).map(drop))?;
        let floor = load(layout::BORN)?.and(Some(load(layout::FLOOR)?.unwrap_or(0)));
        self.tree = Some(tree);
        Ok(floor)
    }

    /// Ends the engine, which marks the end of its log only if the stop `is_orderly`.
    pub(super) fn close(&mut self, is_orderly: bool) {
        if let Some(tree) = self.tree.take().filter(|_| is_orderly) {
            tree.finish().expect("the disk does not fail");
        }
    }

    /// Stores a change, after which the node has this `floor`.
    pub(super) fn store(&self, change: &Change, floor: u64) {
        self.commit(match change {
            Change::Copy(key, record, _) => vec![(record_place(*key), Some(record.encode()))],
            Change::Forgotten(key, _) | Change::Removed(key, _) => {
                vec![(record_place(*key), None), metadata(layout::FLOOR, floor)]
            }
            Change::Hint(number, hint) => vec![(hint_place(*number), Some(hint.record.encode()))],
            Change::NoHint(number) => vec![(hint_place(*number), None)],
        });
    }

    fn commit(&self, entries: Vec<(Bytes, Option<Bytes>)>) {
        let tree = self.tree();
        tree.commit(Batch { entries }).expect("the disk does not fail");
        while tree.flush_one().expect("a flush reads no file") {
            while tree.compact_one().expect("a compaction carries on after corruption") {}
        }
    }

    /// The files whose names begin with `prefix`, each with its length without the zeros at its end.
    pub(super) fn named(&self, prefix: &str) -> Vec<(PathBuf, u64)> {
        let names = self.disk.list(Path::new(DIRECTORY)).expect("the directory exists");
        let measure = |name: String| {
            let path = Path::new(DIRECTORY).join(name);
            let file = self.disk.open(&path).ok()?;
            let mut bytes = vec![0; file.len().ok()?.min(8 << 10) as usize];
            file.read_at(&mut bytes, 0).ok()?;
            Some((path, bytes.iter().rposition(|byte| *byte != 0)? as u64 + 1))
        };
        names.into_iter().filter(|name| name.starts_with(prefix)).filter_map(measure).collect()
    }
}
