//! Random operations on a disk with occasional failures and power losses, compared with a map.
//!
//! A client writes while its tree flushes, merges, closes and reopens in random order. After an error, the
//! tree may refuse writes, but its reads must stay correct. After a restart, everything that was promised to
//! be durable must be there. The rest may be lost, but only from the end: never a part of a batch, and never
//! a batch without the ones before it.

use std::io::ErrorKind;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use store::storage::lsm::vfs::{ModelDisk, Remains};
use store::storage::lsm::{Snapshot, Tree};
use test_size::{sample, scaled};

use super::by_hand::*;
use super::*;

const KEYS: usize = 20;
const STEPS: usize = 120;

/// A client with the tree it uses and the contents it expects.
struct Run {
    sync: Sync,
    rng: ChaCha8Rng,
    disk: ModelDisk,
    tree: Option<Tree>,
    /// The last state known to be durable, followed by all later ones. Reads must match the last.
    states: Vec<Map>,
    /// The state including a batch whose commit failed. It may be found after a restart.
    in_doubt: Option<Map>,
    snapshots: Vec<(Snapshot, Map)>,
    /// Numbers of the disk operations that are set to fail.
    faults: Vec<u64>,
    /// Number of errors, of restarts on the same disk after an error, and of power losses.
    errors: usize,
    restarts_after_errors: usize,
    losses: usize,
}

impl Run {
    fn new(seed: u64) -> Run {
        let sync = [Sync::Always, Sync::Never, Sync::Every(0)][seed as usize % 3];
        let mut run = Run {
            sync,
            rng: ChaCha8Rng::seed_from_u64(seed),
            disk: ModelDisk::new(),
            tree: None,
            states: vec![Map::new()],
            in_doubt: None,
            snapshots: Vec::new(),
            faults: Vec::new(),
            errors: 0,
            restarts_after_errors: 0,
            losses: 0,
        };
        run.start();
        run
    }

    fn latest(&self) -> &Map {
        self.states.last().expect("there is always a state")
    }

    fn tree(&self) -> &Tree {
        self.tree.as_ref().expect("the tree is open")
    }

    fn all_durable(&mut self) {
        self.states.drain(..self.states.len() - 1);
    }

    fn step(&mut self) {
        if self.rng.random_bool(0.04) {
            let kind = [ErrorKind::Other, ErrorKind::StorageFull][self.rng.random_range(0..2)];
            let operation = self.disk.operations() + self.rng.random_range(0..12);
            self.disk.fail_operation(operation, kind);
            self.faults.push(operation);
        }
        match self.rng.random_range(0..100) {
            0..50 => self.commit(),
            50..62 => self.tolerate(|tree| tree.flush_one().map(drop)),
            62..65 => self.sync(),
            65..85 => self.tolerate(|tree| tree.compact_one().map(drop)),
            85..90 => self.snapshots.push((self.tree().snapshot(), self.latest().clone())),
            90..93 => self.read_snapshots(),
            93..96 => self.restart(),
            96..98 => self.lose_power(),
            _ => self.read(),
        }
    }

    fn commit(&mut self) {
        let batch = random_batch(&mut self.rng, KEYS);
        let next = with(self.latest(), &batch);
        let syncs = self.tree().statistics().syncs;
        let committed = self.tree().commit(batch);
        match committed {
            Ok(()) => {
                assert!(self.in_doubt.is_none(), "the tree must refuse writes after an error");
                self.states.push(next);
                let synced = self.tree().statistics().syncs > syncs;
                assert!(synced || self.sync != Sync::Always, "answered before its fsync");
                if synced {
                    self.all_durable();
                }
            }
            Err(EngineError::Closed(_)) => {}
            Err(error) => {
                self.require_io(&error);
                self.in_doubt = Some(next);
            }
        }
        self.read();
    }

    /// Syncs the log. Everything written before is then durable, whatever the sync mode.
    fn sync(&mut self) {
        match self.tree().sync_log() {
            Ok(()) => self.all_durable(),
            Err(error) => {
                self.require_io(&error);
                self.require_refusal();
            }
        }
        self.read();
    }

    /// Asserts that no write is accepted after a failed sync, until the tree is reopened.
    fn require_refusal(&self) {
        let refuse = || self.tree().commit(batch(&[("refused", Some("at once"))])).unwrap_err();
        self.require_expected(&refuse());
        let again = refuse();
        assert!(matches!(again, EngineError::Closed(_)), "{again:?}");
    }

    fn tolerate(&mut self, step: impl Fn(&Tree) -> Result<(), EngineError>) {
        if let Err(error) = step(self.tree()) {
            self.require_io(&error);
        }
        self.read();
    }

    fn require_io(&mut self, error: &EngineError) {
        self.require_expected(error);
        self.errors += 1;
    }

    fn require_expected(&self, error: &EngineError) {
        let expected = matches!(error, EngineError::Io { .. } | EngineError::Closed(_));
        assert!(expected, "{:?}: unexpected error: failed to {error}", self.sync);
    }

    /// Asserts that all reads return the newest values.
    fn read(&self) {
        assert_eq!(self.scan(), *self.latest(), "scan");
        for key in (0..KEYS).map(key) {
            assert_eq!(self.tree().get(&key).unwrap().as_ref(), self.latest().get(&key), "{key:?}");
        }
    }

    fn scan(&self) -> Map {
        self.tree().scan(b"", usize::MAX).unwrap().into_iter().collect()
    }

    fn read_snapshots(&mut self) {
        for (snapshot, map) in self.snapshots.drain(..) {
            let (mut range, mut found) = (snapshot.range(b"").unwrap(), Map::new());
            while let Some((key, value)) = range.pair() {
                found.insert(Bytes::copy_from_slice(key), Bytes::copy_from_slice(value));
                range.advance().unwrap();
            }
            assert_eq!(found, map, "a snapshot must not change");
            for key in (0..KEYS).map(key) {
                assert_eq!(snapshot.get(&key).unwrap().as_ref(), map.get(&key), "{key:?}");
            }
        }
    }

    /// Restarts the process, after a proper close or a kill. The power is lost too where the manual asks for
    /// a remount: after a failed sync of the directory, or of a file if the disk may be full at the start.
    fn restart(&mut self) {
        self.read_snapshots();
        let may_be_full = self.faults.iter().any(|&operation| operation >= self.disk.operations());
        if self.disk.has_lost_names() || self.disk.failed_syncs() > 0 && may_be_full {
            return self.lose_power();
        }
        let has_failed = self.faults.iter().any(|&operation| operation < self.disk.operations());
        self.restarts_after_errors += usize::from(has_failed);
        if !has_failed && self.rng.random_bool(0.5) {
            if let Err(error) = self.tree().finish() {
                self.require_io(&error);
                return self.lose_power();
            }
            self.all_durable();
        }
        self.tree = None;
        let (latest, losses) = (self.latest().clone(), self.losses);
        let in_doubt = self.in_doubt.clone();
        self.start();
        let is_whole = *self.latest() == latest || Some(self.latest()) == in_doubt.as_ref();
        assert!(self.losses > losses || is_whole, "a restart must lose nothing");
    }

    fn lose_power(&mut self) {
        self.read_snapshots();
        self.tree = None;
        self.cut_power();
        self.start();
    }

    fn cut_power(&mut self) {
        self.disk = self.disk.after_power_loss(Remains::drawn(self.rng.random()));
        self.faults.clear();
        self.losses += 1;
    }

    /// Opens the tree, again after each failure, and checks its contents.
    fn start(&mut self) {
        let mut opened = open_by_hand(&self.disk, by_hand(self.sync));
        while let Err(error) = opened {
            // A planned fault happened during the start. A power loss follows, as in `restart`.
            self.require_io(&error);
            self.cut_power();
            opened = open_by_hand(&self.disk, by_hand(self.sync));
        }
        self.tree = opened.ok();
        let found = self.scan();
        let is_allowed = self.states.contains(&found) || self.in_doubt.as_ref() == Some(&found);
        assert!(is_allowed, "{:?}: found {found:?}\nof {:?}", self.sync, self.states);
        (self.states, self.in_doubt) = (vec![found], None);
        self.read();
        self.require_no_leftover();
    }

    fn require_no_leftover(&self) {
        let tables: usize = self.tree().statistics().tables.iter().sum();
        assert_eq!(names(&self.disk, "table-").len(), tables, "{:?}", names(&self.disk, ""));
        let logs: Vec<u64> =
            names(&self.disk, "log-").iter().map(|it| it[4..].parse().unwrap()).collect();
        assert!(logs.windows(2).all(|pair| pair[0] + 1 == pair[1]), "{logs:?}");
        let others = names(&self.disk, "").len() - tables - logs.len();
        assert_eq!(others, 2, "only LOCK and MANIFEST: {:?}", names(&self.disk, ""));
    }
}

/// Runs one random test. If it panics, the seed is printed.
fn run(seed: u64) -> Run {
    let guard = SeedPrinter(seed);
    let mut run = Run::new(seed);
    for _ in 0..STEPS {
        run.step();
    }
    run.lose_power();
    std::mem::forget(guard);
    run
}

struct SeedPrinter(u64);

impl Drop for SeedPrinter {
    #[expect(clippy::print_stderr, reason = "a test that fails says how to repeat it")]
    fn drop(&mut self) {
        eprintln!("the seed was {}", self.0);
    }
}

#[test]
fn whatever_fails_reads_stay_right_and_promises_are_kept() {
    let (mut errors, mut restarts, mut losses) = (0, 0, 0);
    for seed in sample(0..600) {
        let run = run(seed);
        errors += run.errors;
        restarts += run.restarts_after_errors;
        losses += run.losses;
    }
    assert!(
        errors > scaled(500) && losses > scaled(1_500),
        "{errors} errors, {losses} losses of power"
    );
    assert!(restarts > scaled(100), "{restarts} restarts after errors");
}

#[test]
fn a_key_written_over_and_over_does_not_grow_the_log_without_bound() {
    let disk = ModelDisk::new();
    let tree = open_by_hand(&disk, by_hand(Sync::Never)).unwrap();
    for number in 0..500 {
        tree.commit(batch(&[("key", Some(&format!("{number:0100}")))])).unwrap();
        while tree.flush_one().unwrap() {}
    }
    assert!(tree.statistics().flushes > 3, "{:?}", tree.statistics());
    assert_eq!(names(&disk, "log-").len(), 1);
}
