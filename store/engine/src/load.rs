//! Loads many new keys as one finished table, without the log, a memtable or merges.
//!
//! ```text
//! begin_load -> (is_new, add)* -> finish        log, memtable: only keys that are written meanwhile
//! ```
//!
//! The table gets a place below all writes that were made since the load began, and it must not matter where
//! exactly. Two rules ensure that:
//! - The keys are [new](crate::interface::Load::is_new): the tree has no entry for them when they are
//!   added, not even a tombstone.
//! - Tables that are written after the load began are not merged before it has ended. So every later write of
//!   these keys is in a memtable or on level 0, which are read first.
//!
//! Source: the ingestion of external files in RocksDB (`ExternalSstFileIngestionJob`), which gives such a table
//! a sequence number instead.
//!
//! The table goes to the deepest level on which it overlaps no other. If there is none, or a compaction is
//! running, it becomes the last table of level 0. It is compressed with LZ4, because zstd would take longer
//! than the rest of the load.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, MutexGuard, PoisonError, TryLockError};

use super::levels::{LAST, Levels, Place};
use super::table::{Pieces, Table, TableFacts, TableWriter};
use super::tree::Tree;
use crate::interface::{EngineError, Load};

/// A table of new keys that is being written.
pub(super) struct Loading<'a> {
    tree: &'a Tree,
    number: u64,
    /// Bytes of the keys and values.
    user_bytes: u64,
    /// `None` after the end.
    writer: Option<TableWriter>,
}

impl Tree {
    /// Begins to load keys that the tree does not have, about this many bytes.
    pub fn begin_load(&self, bytes: u64) -> Result<Box<dyn Load + '_>, EngineError> {
        let (number, writer) = self.create_table(self.options.compression, bytes, Pieces::SMALL)?;
        self.loads().insert(number);
        Ok(Box::new(Loading { tree: self, number, user_bytes: 0, writer: Some(writer) }))
    }

    /// The numbers of the tables that are being loaded.
    fn loads(&self) -> MutexGuard<'_, BTreeSet<u64>> {
        self.loads.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The current levels, and the tables that may not be merged yet, because they were written after a load
    /// began that has not ended.
    pub(super) fn levels_to_merge(&self) -> (Arc<Levels<Arc<Table>>>, Vec<u64>) {
        // Locked until the levels are known: the table of a load that ends later would be missing there, and
        // later writes of its keys could move below it.
        let loads = self.loads();
        let levels = self.view.current().levels.clone();
        let Some(first) = loads.first().copied() else { return (levels, Vec::new()) };
        let numbers = levels.iter().map(|(_, table)| table.facts().number);
        let since = numbers.filter(|number| *number > first).collect();
        (levels, since)
    }
}

impl Load for Loading<'_> {
    fn is_new(&self, key: &[u8]) -> Result<bool, EngineError> {
        Ok(!self.tree.view.current().has_entry(key)?)
    }

    fn add(&mut self, key: &[u8], value: &[u8]) -> Result<(), EngineError> {
        if self.tree.is_ending() {
            return Err(EngineError::Closed("it was asked to close".to_owned()));
        }
        self.user_bytes += (key.len() + value.len()) as u64;
        self.writer.as_mut().expect("it has not ended").add(key, Some(value))
    }

    fn finish(mut self: Box<Self>) -> Result<(), EngineError> {
        let Some(writer) = self.writer.take_if(|writer| !writer.is_empty()) else { return Ok(()) };
        // Otherwise each attempt on a full disk would leave a file behind.
        let remove = |_: &EngineError| self.tree.discard(&self.tree.directory.table(self.number));
        let table = self.tree.finish_table(writer).inspect_err(remove)?;
        let bytes = table.facts().bytes;
        // A merge that is under way may write tables to any place below level 0.
        let idle = match self.tree.merging.try_lock() {
            Ok(idle) => Some(idle),
            Err(TryLockError::Poisoned(poisoned)) => Some(poisoned.into_inner()),
            Err(TryLockError::WouldBlock) => None,
        };
        self.tree.publish_load(table, idle.is_some())?;
        self.tree.counters.loaded_bytes.fetch_add(bytes, Relaxed);
        self.tree.counters.user_bytes.fetch_add(self.user_bytes, Relaxed);
        Ok(())
    }
}

impl Drop for Loading<'_> {
    fn drop(&mut self) {
        if self.writer.take().is_some() {
            self.tree.discard(&self.tree.directory.table(self.number));
        }
        self.tree.loads().remove(&self.number);
        self.tree.view.nudge();
    }
}

/// The place of a table of new keys: the deepest level on which it overlaps no other table, or the end of
/// level 0.
pub(super) fn place(levels: &Levels<TableFacts>, facts: &TableFacts, is_idle: bool) -> Place {
    let is_free = |level: &usize| {
        levels.overlapping(*level, &facts.smallest, &facts.largest).next().is_none()
    };
    let free = (1..=LAST).rev().find(is_free).filter(|_| is_idle);
    free.map_or(Place::Oldest, Place::Level)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::path::Path;
    use std::sync::Arc;

    use bytes::Bytes;
    use proptest::prelude::*;
    use test_size::quick_or_full;

    use super::super::options::Options;
    use super::super::picker::Shape;
    use super::*;
    use crate::interface::Batch;
    use vfs::ModelDisk;

    fn open(disk: &ModelDisk) -> Tree {
        // Merges begin with the second table, and make several.
        let shape = Shape { level0_trigger: 2, level1_bytes: 400, fanout: 2, table_bytes: 200 };
        let options = Options { shape, ..Options::default() };
        Tree::open(Arc::new(disk.clone()), Path::new("data"), options).unwrap()
    }

    fn key(number: u8) -> Bytes {
        format!("key {number:03}").into()
    }

    fn put(tree: &Tree, number: u8, value: Option<&str>) {
        let value = value.map(|value| Bytes::copy_from_slice(value.as_bytes()));
        tree.commit(Batch { entries: vec![(key(number), value)] }).unwrap();
    }

    fn flush(tree: &Tree) {
        tree.freeze().unwrap();
        while tree.flush_one().unwrap() {}
    }

    #[derive(Clone, Debug)]
    enum Step {
        Put(u8, bool),
        Flush,
        Merge,
        /// Adds the keys of this range that are new to a load, which begins with the first.
        Add(u8, u8),
        /// Ends the load, perhaps while a merge is under way.
        Finish(bool),
        Abandon,
    }

    fn step() -> impl Strategy<Value = Step> {
        prop_oneof![
            5 => (0..40_u8, any::<bool>()).prop_map(|(key, is_kept)| Step::Put(key, is_kept)),
            2 => Just(Step::Flush),
            2 => Just(Step::Merge),
            3 => (0..40_u8, 1..10_u8).prop_map(|(from, count)| Step::Add(from, count)),
            2 => any::<bool>().prop_map(Step::Finish),
            1 => Just(Step::Abandon),
        ]
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(quick_or_full(24, 256)))]

        #[test]
        fn a_later_write_wins_and_all_else_that_was_loaded_is_there(
            steps in prop::collection::vec(step(), 1..80),
        ) {
            let disk = ModelDisk::new();
            let tree = open(&disk);
            let mut expected = BTreeMap::<u8, String>::new();
            let mut load: Option<Box<dyn Load + '_>> = None;
            let (mut loading, mut next) = (BTreeMap::<u8, String>::new(), 0);
            for (nth, step) in steps.into_iter().enumerate() {
                let value = format!("value {nth}");
                match step {
                    Step::Put(number, is_kept) => {
                        put(&tree, number, is_kept.then_some(&value));
                        loading.remove(&number);
                        expected.remove(&number);
                        if is_kept {
                            expected.insert(number, value);
                        }
                    }
                    Step::Flush => flush(&tree),
                    Step::Merge => drop(tree.compact_one().unwrap()),
                    Step::Add(from, count) => {
                        if load.is_none() {
                            next = 0;
                        }
                        let load = load.get_or_insert_with(|| tree.begin_load(1000).unwrap());
                        let from = next.max(from);
                        next = from + count;
                        for number in from..next {
                            if load.is_new(&key(number)).unwrap() {
                                prop_assert!(!expected.contains_key(&number));
                                load.add(&key(number), value.as_bytes()).unwrap();
                                loading.insert(number, value.clone());
                            }
                        }
                    }
                    Step::Finish(is_merging) => {
                        let _merge = is_merging.then(|| tree.merging.lock().unwrap());
                        if let Some(load) = load.take() {
                            load.finish().unwrap();
                        }
                        expected.append(&mut loading);
                    }
                    Step::Abandon => {
                        load = None;
                        loading.clear();
                    }
                }
            }
            drop(load);
            while tree.compact_one().unwrap() {}
            tree.finish().unwrap();
            drop(tree);
            let pairs = open(&disk).scan(b"", 1000).unwrap();
            let expected = expected.into_iter().map(|(number, value)| (key(number), Bytes::from(value)));
            prop_assert_eq!(pairs, expected.collect::<Vec<_>>());
        }
    }

    #[test]
    fn new_keys_go_to_the_deepest_level_and_are_not_merged() {
        let tree = open(&ModelDisk::new());
        for first in [0, 20, 10] {
            let mut load = tree.begin_load(1000).unwrap();
            for number in first..first + 10 {
                load.add(&key(number), b"loaded").unwrap();
            }
            load.finish().unwrap();
        }
        assert!(!tree.compact_one().unwrap());
        assert_eq!(tree.statistics().tables, [0, 0, 0, 0, 0, 0, 3]);
    }

    #[test]
    fn an_abandoned_load_leaves_no_file() {
        let disk = ModelDisk::new();
        let tree = open(&disk);
        let mut load = tree.begin_load(1000).unwrap();
        load.add(&key(1), b"loaded").unwrap();
        let files = || tree.directory.list().unwrap().tables.len();
        assert_eq!(files(), 1);
        drop(load);
        assert_eq!(files(), 0);
        assert!(tree.is_settled());
    }
}
