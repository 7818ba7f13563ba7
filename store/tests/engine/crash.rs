//! Cuts the power before every disk operation of a workload, with every modelled outcome. Acknowledged writes
//! must survive, batches must be complete or absent, and no unused file may remain.
//!
//! The tests run the steps of a tree on a modelled disk, so that the workload performs the same operations
//! each time. The power is cut before each of them, and the disk then keeps each combination of unsynced
//! changes that the model offers. The tree is opened on the result and compared with a map. The start itself
//! is interrupted at each of its operations too. There are four workloads: one syncs every write, one syncs
//! occasionally, one never syncs but flushes immediately, and one leaves several log segments unsynced, any
//! of which may be lost. Source: Pillai et al., OSDI 2014 (ALICE); Zheng et al., OSDI 2014.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use store::storage::lsm::vfs::{ModelDisk, Remains, Vfs};
use store::storage::lsm::{SegmentSummary, Start, Tree, inspect};
use test_size::{quick_or_full, sample, scaled};

use super::by_hand::*;
use super::*;

/// The contents that a client knows to be possible.
#[derive(Clone, Default)]
pub(super) struct Known {
    /// The contents that are known to be durable.
    pub(super) acknowledged: Map,
    /// The contents after each write since the last sync, oldest first. The last write may be unanswered.
    pub(super) unsynced: Vec<Map>,
}

impl Known {
    /// Marks the first `writes` unsynced writes as durable, because a sync or a table covers them.
    pub(super) fn outlive(&mut self, writes: usize) {
        if let Some(latest) = self.unsynced.drain(..writes).next_back() {
            self.acknowledged = latest;
        }
    }

    /// Whether `found` is a state that may remain after a crash.
    fn allows(&self, found: &Map) -> bool {
        *found == self.acknowledged || self.unsynced.contains(found)
    }
}

fn open_on(disk: &ModelDisk, sync: Sync) -> Result<Tree, EngineError> {
    open_by_hand(disk, by_hand(sync))
}

/// Writes, flushes, merges and reopens until the power fails or the workload ends. Updates `known` and
/// returns the number of merges.
fn work(
    disk: &ModelDisk,
    sync: Sync,
    writes: usize,
    known: &mut Known,
) -> Result<usize, EngineError> {
    let mut merged = 0;
    let mut rng = ChaCha8Rng::seed_from_u64(7);
    let mut tree = open_on(disk, sync)?;
    for write in 1..=writes {
        let batch = random_batch(&mut rng, 24);
        let latest = known.unsynced.last().unwrap_or(&known.acknowledged);
        known.unsynced.push(with(latest, &batch));
        let syncs = tree.statistics().syncs;
        tree.commit(batch)?;
        if write % 5 == 0 && matches!(sync, Sync::Every(_)) {
            tree.sync_log()?;
        }
        let is_synced = tree.statistics().syncs > syncs;
        assert!(is_synced || sync != Sync::Always, "answered before its fsync");
        if is_synced {
            known.outlive(known.unsynced.len());
        }
        while tree.flush_one()? {}
        if write % 3 == 0 {
            merged += usize::from(tree.compact_one()?);
        }
        if write % 17 == 0 {
            tree.finish()?;
            known.acknowledged = known.unsynced.pop().unwrap_or(known.acknowledged.clone());
            known.unsynced.clear();
            drop(tree);
            tree = open_on(disk, sync)?;
        }
    }
    while tree.compact_one()? {
        merged += 1;
    }
    tree.finish()?;
    Ok(merged)
}

/// Opens a tree whose memtable never fills up, so that only the test freezes it.
fn open_large(disk: &ModelDisk, sync: Sync) -> Result<Tree, EngineError> {
    open_by_hand(disk, Options { memtable_bytes: 1 << 20, ..by_hand(sync) })
}

/// How a process ends in the workload.
#[derive(Clone, Copy)]
enum Restart {
    /// Killed; the next process does not sync writes either.
    Killed,
    /// Closed properly.
    Finished,
    /// Marks the log as synced and continues.
    Stays,
    /// Killed; the next process syncs every write, on top of what the first one left unsynced.
    KilledThenAlways,
}

/// Writes without fsyncs and flushes so late that several log segments are only in the page cache. Updates
/// `known` and returns the number of merges.
fn work_unsynced(disk: &ModelDisk, writes: usize, known: &mut Known) -> Result<usize, EngineError> {
    let ends = [Restart::Killed, Restart::Finished, Restart::Stays, Restart::KilledThenAlways];
    let mut ends = ends.into_iter().cycle();
    let (mut sync, mut merged) = (Sync::Never, 0);
    let mut rng = ChaCha8Rng::seed_from_u64(11);
    let mut tree = open_large(disk, sync)?;
    // For each frozen memtable, oldest first: the number of unsynced writes when it was frozen.
    let mut frozen = VecDeque::new();
    for write in 1..=writes {
        let batch = random_batch(&mut rng, 24);
        let latest = known.unsynced.last().unwrap_or(&known.acknowledged);
        known.unsynced.push(with(latest, &batch));
        tree.commit(batch)?;
        if sync == Sync::Always {
            known.outlive(known.unsynced.len());
        }
        if write % 2 == 0 {
            tree.freeze()?;
            frozen.push_back(known.unsynced.len());
        }
        if frozen.len() > 3 {
            assert!(tree.flush_one()?, "four memtables are frozen");
            let flushed = frozen.pop_front().expect("four memtables are frozen");
            known.outlive(flushed);
            for writes in &mut frozen {
                *writes -= flushed;
            }
            merged += usize::from(tree.compact_one()?);
        }
        if write % 16 == 0 {
            let end = ends.next().expect("the iterator is endless");
            match end {
                Restart::Finished | Restart::Stays => tree.finish()?,
                Restart::Killed | Restart::KilledThenAlways => {}
            }
            if !matches!(end, Restart::Stays) {
                let is_always = matches!(end, Restart::KilledThenAlways);
                sync = if is_always { Sync::Always } else { Sync::Never };
                drop(tree);
                tree = open_large(disk, sync)?;
                frozen.clear();
            }
            let written = known.unsynced.len();
            known.outlive(written);
            for writes in &mut frozen {
                *writes = writes.saturating_sub(written);
            }
        }
    }
    Ok(merged)
}

/// Returns how many segments a start on `disk` would remove. Asserts that it is predicted to succeed.
fn foretold(disk: &ModelDisk, at: &str) -> usize {
    let Ok(seen) = inspect(Arc::new(disk.clone()), Path::new(DIRECTORY)) else { return 0 };
    assert!(matches!(seen.start, Start::Fresh | Start::Succeeds), "{at}: {seen}");
    seen.segments.iter().filter(|segment| segment.is_dropped).count()
}

/// Opens `disk` and asserts that nothing is left to clean up and that a second start finds the same contents.
fn check_start(disk: &ModelDisk, at: &str) -> usize {
    let dropped = foretold(disk, at);
    let opened = open_large(disk, Sync::Never);
    let found = contents(&opened.unwrap_or_else(|error| panic!("{at}: failed to {error}")));
    let seen = inspect(Arc::new(disk.clone()), Path::new(DIRECTORY)).unwrap();
    let is_clean = |it: &SegmentSummary| {
        !it.is_dropped && it.damage.is_none() && it.facts.is_some_and(|facts| facts.torn_bytes == 0)
    };
    let is_clean = seen.leftovers.is_empty() && seen.segments.iter().all(is_clean);
    assert!(is_clean, "{at}: after a start\n{seen}");
    assert_eq!(contents(&open_large(disk, Sync::Never).unwrap()), found, "{at}: opened again");
    dropped
}

fn contents(tree: &Tree) -> Map {
    tree.scan(b"", usize::MAX).unwrap().into_iter().collect()
}

/// Opens a disk after a crash and checks everything that the engine guarantees.
fn check(disk: &ModelDisk, sync: Sync, known: &Known, at: &str) {
    let tree = open_on(disk, sync).unwrap_or_else(|error| panic!("{at}: failed to {error}"));
    let found = contents(&tree);
    assert!(known.allows(&found), "{at}: found {found:?}\nknown {:?}", known.acknowledged);
    for (key, value) in &found {
        assert_eq!(tree.get(key).unwrap().as_ref(), Some(value), "{at}");
    }
    let tables: usize = tree.statistics().tables.iter().sum();
    let names: Vec<String> = disk.list(Path::new(DIRECTORY)).unwrap();
    let kinds: BTreeSet<&str> = names.iter().map(|name| name.split('-').next().unwrap()).collect();
    assert!(
        kinds.is_subset(&BTreeSet::from(["LOCK", "MANIFEST", "log", "table"])),
        "{at}: {names:?}"
    );
    let files = names.iter().filter(|name| name.starts_with("table-")).count();
    assert_eq!(files, tables, "{at}: unused table in {names:?}");
    // The tree must accept writes after the crash.
    tree.commit(batch(&[("after", Some("the crash"))])).unwrap();
    let then = contents(&tree);
    drop(tree);
    assert_eq!(contents(&open_on(disk, sync).unwrap()), then, "{at}: reopened");
}

/// Returns random outcomes, different ones for each cut. They cover combinations that the fixed cases do not,
/// such as keeping one file and losing the next.
fn drawn(cut: u64) -> impl Iterator<Item = Remains> {
    (0..20).map(move |number| Remains::drawn(cut * 20 + number))
}

/// Cuts the power before every operation of the workload. Returns the number of crashes tested.
pub(super) fn every_cut(
    sync: Sync,
    work: impl Fn(&ModelDisk, &mut Known) -> Result<usize, EngineError>,
) -> usize {
    let whole = ModelDisk::new();
    let merged = work(&whole, &mut Known::default()).unwrap();
    assert!(merged > 3, "the workload must merge, but did so only {merged} times");
    let mut tried = 0;
    for cut in sample(0..whole.operations()) {
        let disk = ModelDisk::new();
        disk.cut_after(cut);
        let mut known = Known::default();
        let _power_is_off = work(&disk, &mut known);
        for remains in Remains::all().chain(drawn(cut)) {
            let left = disk.after_power_loss(remains);
            let at = format!("cut before operation {cut}, {remains}");
            check(&left, sync, &known, &at);
            tried += 1;
        }
        // Interrupts the start after this crash too.
        let remains = Remains::all().nth(cut as usize % Remains::all().count()).expect("in range");
        tried += cut_starts(&disk.after_power_loss(remains), sync, &known, cut);
    }
    tried
}

/// Cuts the power before each operation of a start on `left`.
fn cut_starts(left: &ModelDisk, sync: Sync, known: &Known, cut: u64) -> usize {
    let mut tried = 0;
    for second in 0.. {
        let disk = ModelDisk::from_files(left.files());
        disk.cut_after(second);
        let opened = open_on(&disk, sync).map(drop);
        // The quick outcomes are a subset of the full ones, so a full run covers every sample.
        for remains in Remains::all().step_by(quick_or_full(28, 7)) {
            let at =
                format!("cut before operation {cut}, then before {second} of the start, {remains}");
            check(&disk.after_power_loss(remains), sync, known, &at);
            tried += 1;
        }
        if opened.is_ok() {
            break;
        }
    }
    tried
}

/// Kills the workload before every operation, which loses no data; then restarts, writes, and only then loses
/// the power. Returns the number of cases tested.
fn every_kill(writes: usize) -> usize {
    let whole = ModelDisk::new();
    work(&whole, Sync::Always, writes, &mut Known::default()).unwrap();
    let mut tried = 0;
    for kill in sample(0..whole.operations()) {
        let disk = ModelDisk::new();
        disk.cut_after(kill);
        let mut known = Known::default();
        let _is_killed = work(&disk, Sync::Always, writes, &mut known);
        disk.cut_after(u64::MAX);
        let tree = open_on(&disk, Sync::Always).unwrap();
        let found = contents(&tree);
        assert!(known.allows(&found), "killed before operation {kill}: found {found:?}");
        let last = batch(&[("written", Some("by the next process"))]);
        let known = Known { acknowledged: with(&found, &last), unsynced: Vec::new() };
        tree.commit(last).unwrap();
        for remains in Remains::all().chain(drawn(kill)) {
            let at = format!("killed before operation {kill}, then {remains}");
            check(&disk.after_power_loss(remains), Sync::Always, &known, &at);
            tried += 1;
        }
    }
    tried
}

#[test]
fn what_is_built_on_what_a_killed_process_left_outlives_a_power_loss() {
    let tried = every_kill(60);
    assert!(tried > scaled(5_000), "only {tried} ends were tried");
}

#[test]
fn no_power_loss_takes_what_was_acknowledged() {
    let tried = every_cut(Sync::Always, |disk, known| work(disk, Sync::Always, 120, known));
    assert!(tried > scaled(20_000), "only {tried} crashes were tried");
}

#[test]
fn between_syncs_a_power_loss_leaves_the_past_and_all_that_was_synced() {
    let sync = Sync::Every(0);
    let tried = every_cut(sync, |disk, known| work(disk, sync, 80, known));
    assert!(tried > scaled(10_000), "only {tried} crashes were tried");
}

#[test]
fn without_sync_a_power_loss_leaves_the_past_and_never_a_mixture() {
    let tried = every_cut(Sync::Never, |disk, known| work(disk, Sync::Never, 80, known));
    assert!(tried > scaled(10_000), "only {tried} crashes were tried");
}

#[test]
fn of_segments_never_synced_a_power_loss_leaves_the_first_records_and_what_tables_hold() {
    let tried = every_cut(Sync::Never, |disk, known| work_unsynced(disk, 68, known));
    assert!(tried > scaled(5_000), "only {tried} crashes were tried");
}

#[test]
fn a_start_after_any_tear_is_foretold_and_leaves_nothing_to_do() {
    let whole = ModelDisk::new();
    work_unsynced(&whole, 68, &mut Known::default()).unwrap();
    let mut dropped = [0; 5];
    for cut in sample(0..whole.operations()) {
        let disk = ModelDisk::new();
        disk.cut_after(cut);
        let _power_is_off = work_unsynced(&disk, 68, &mut Known::default());
        for remains in Remains::all().chain(drawn(cut)) {
            let left = disk.after_power_loss(remains);
            dropped[check_start(&left, &format!("cut before operation {cut}, {remains}"))] += 1;
        }
    }
    let [none, one, two, three, _] = dropped;
    assert!(
        none > scaled(500) && one > scaled(500) && two > scaled(500) && three > scaled(500),
        "{dropped:?} segments dropped"
    );
}

#[test]
fn a_start_frees_the_space_of_leftovers_before_it_writes() {
    let disk = ModelDisk::new();
    drop(open_by_hand(&disk, by_hand(Sync::Always)).unwrap());
    let orphan = (Path::new(DIRECTORY).join("table-00000000000000009999"), b"half".to_vec());
    let files = [disk.files(), vec![orphan]].concat();
    let is_copying = |operations: &u64| {
        let disk = ModelDisk::from_files(files.clone());
        disk.cut_after(*operations);
        drop(open_by_hand(&disk, by_hand(Sync::Always)));
        let has = |part| disk.files().iter().any(|(path, _)| path.to_string_lossy().contains(part));
        assert!(!(has(".tmp") && has("table-")), "cut after {operations}");
        has(".tmp")
    };
    assert!((0..20).filter(is_copying).count() > 0, "no cut met the copy of the log");
}
