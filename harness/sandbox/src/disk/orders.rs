//! Orders for the disk of a running node: which operations are to fail, and how many did.
//!
//! ```text
//! harness  ── Orders ──►  DIR/orders  ── read before each operation ──►       node
//! harness  ◄── Hits ────  DIR/hits    ◄── counted after each that was hit ──  node
//! ```
//!
//! Each fault has a probability from 0 (never) to 1 (always). Orders stay in force until others are
//! given, also for nodes started later. Hits add up over all nodes that were started on `DIR`.
//!
//! When an order applies to an operation, the node holds a lock (flock) on `orders` from reading
//! them until it has counted the hit, and the harness takes the same lock to change orders. So once
//! orders are withdrawn, the counts are final: every node that was hit is known, even if it has yet
//! to fail or end because of it. Operations without an order take no lock.
//!
//! After a failed write the bundled engine accepts no more writes until it is restarted, so healing
//! the disk is not enough. After a failed fsync, the power should be cut before that restart
//! ([`lose_power`]). Otherwise the new process sees what the page cache has and the disk does not.
//! That would hide a write that was acknowledged in spite of the failure.
//!
//! Source: Ganesan et al., "Redundancy Does Not Imply Fault Tolerance", FAST 2017, table 1.
//!
//! [`lose_power`]: super::lose_power

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::sys::signal::{Signal, raise};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::checked_numbers;
use super::power::Power;
use crate::disk::{Point, point::Step};
use crate::mutex::locked;

/// How long a node may hold the lock on its orders. It takes microseconds, unless the process is
/// stopped.
const LOCK_DEADLINE: Duration = Duration::from_secs(10);
const TRY_AGAIN: Duration = Duration::from_micros(100);
const DELAY_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// While this file exists beside the orders, a node stops at its point instead of killing itself.
const STOP_MARKER: &str = "stop-at-point";

/// Which operations are to fail, and how often. By default none do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DiskFaultSettings {
    /// Probability that a change of a file or of names fails with `EIO`.
    pub failing_writes: f64,
    /// Probability that an fsync fails with `EIO`. The data it should have made durable can still
    /// be read, but is lost at the next power loss, even after later successful fsyncs.
    pub failing_syncs: f64,
    /// Probability that creating a file or any write, even of existing bytes, fails with `ENOSPC`,
    /// as on file systems that never write in place.
    pub full: f64,
    /// Additional duration of each fsync.
    pub slow_syncs: Duration,
    /// The point at which the node kills itself (SIGKILL).
    pub crash_at: Option<Point>,
    /// Determines which operations are hit where the probability is between 0 and 1.
    pub seed: u64,
}

/// How many operations were hit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskFaultCounts {
    /// Changes that failed with `EIO`.
    pub failed_writes: u64,
    /// Fsyncs that failed with `EIO`.
    pub failed_syncs: u64,
    /// Writes that failed with `ENOSPC`.
    pub full: u64,
    /// Fsyncs that were slowed down.
    pub slow_syncs: u64,
    /// Nodes that killed themselves at the ordered point.
    pub crashes: u64,
}

impl DiskFaultSettings {
    /// Gives these orders to the nodes on `directory`, which is created if it does not exist. They
    /// apply from the next operation on. When this returns, earlier orders have no further effect,
    /// and all their hits are counted.
    ///
    /// *Panics* if a probability is not between 0 and 1.
    pub fn write_to(&self, directory: &Path) -> io::Result<()> {
        self.give_within(LOCK_DEADLINE, directory)
    }

    /// Sets whether the nodes on `directory` stop at their point (SIGSTOP), for the harness to kill them. A node that
    /// killed itself would close its connections, which a power loss does not.
    pub fn set_stop_at_point(directory: &Path, stops: bool) -> io::Result<()> {
        open(directory, STOP_MARKER)?;
        if stops { Ok(()) } else { fs::remove_file(directory.join(STOP_MARKER)) }
    }

    fn give_within(&self, patience: Duration, directory: &Path) -> io::Result<()> {
        for odds in [self.failing_writes, self.failing_syncs, self.full] {
            assert!(
                (0.0..=1.0).contains(&odds),
                "a probability must be between 0 and 1, not {odds}"
            );
        }
        let nanoseconds = u64::try_from(self.slow_syncs.as_nanos()).unwrap_or(u64::MAX);
        let odds = [self.failing_writes, self.failing_syncs, self.full].map(f64::to_bits);
        let file = open(directory, "orders")?;
        lock(&file, patience)?;
        let numbers = [odds[0], odds[1], odds[2], nanoseconds, number(self.crash_at), self.seed];
        let given = checked_numbers::write(&file, numbers);
        // Unlocked explicitly, not by closing the file: a child process that was just forked may
        // have a copy of the handle.
        file.unlock()?;
        given
    }

    fn read(file: &File) -> io::Result<DiskFaultSettings> {
        let [writes, syncs, full, nanoseconds, point, seed] = checked_numbers::read(file)?;
        Ok(DiskFaultSettings {
            failing_writes: f64::from_bits(writes),
            failing_syncs: f64::from_bits(syncs),
            full: f64::from_bits(full),
            slow_syncs: Duration::from_nanos(nanoseconds),
            crash_at: Point::ALL.into_iter().find(|&it| number(Some(it)) == point),
            seed,
        })
    }

    /// Returns whether these orders can affect operations. A point to crash at affects none.
    fn concern_operations(&self) -> bool {
        *self
            != DiskFaultSettings {
                seed: self.seed,
                crash_at: self.crash_at,
                ..DiskFaultSettings::default()
            }
    }

    /// Returns whether a node is to end after `step` was done to the file at `path`.
    fn end_at(&self, step: Step, path: &Path) -> bool {
        self.crash_at.is_some_and(|point| point.is_at(step, path))
    }
}

impl DiskFaultCounts {
    /// Returns what was counted on `directory` so far. All zero if no node was started on it.
    pub fn read(directory: &Path) -> io::Result<DiskFaultCounts> {
        match File::open(directory.join("hits")) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(DiskFaultCounts::default()),
            file => DiskFaultCounts::of(&file?),
        }
    }

    fn of(file: &File) -> io::Result<DiskFaultCounts> {
        let [failed_writes, failed_syncs, full, slow_syncs, crashes] = checked_numbers::read(file)?;
        Ok(DiskFaultCounts { failed_writes, failed_syncs, full, slow_syncs, crashes })
    }

    /// Writes these counts to `directory`, as a node with so many hits would.
    pub fn save(&self, directory: &Path) -> io::Result<()> {
        self.write(&open(directory, "hits")?)
    }

    fn write(&self, file: &File) -> io::Result<()> {
        let DiskFaultCounts { failed_writes, failed_syncs, full, slow_syncs, crashes } = *self;
        checked_numbers::write(file, [failed_writes, failed_syncs, full, slow_syncs, crashes])
    }

    /// Returns how many operations failed.
    pub fn failures(&self) -> u64 {
        self.failed_writes + self.failed_syncs + self.full
    }
}

fn lock(orders: &File, patience: Duration) -> io::Result<()> {
    let deadline = Instant::now() + patience;
    loop {
        match orders.try_lock() {
            Err(TryLockError::WouldBlock) if Instant::now() < deadline => {
                std::thread::sleep(TRY_AGAIN);
            }
            locked => return Ok(locked?),
        }
    }
}

/// Encodes a point as a number for the file. 0 means none.
fn number(point: Option<Point>) -> u64 {
    point.map_or(0, |point| 1 + point as u64)
}

fn open(directory: &Path, name: &str) -> io::Result<File> {
    fs::create_dir_all(directory)?;
    let mut options = File::options();
    options.read(true).write(true).create(true).truncate(false).open(directory.join(name))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operation {
    /// Needs free space on the disk.
    Write,
    /// Changes names, or frees space.
    Change,
    Sync,
}

#[derive(Debug)]
pub(super) struct Faults {
    orders: File,
    hits: File,
    stop_marker: PathBuf,
    told: Mutex<Told>,
    pub(super) power: Power,
}

#[derive(Debug)]
struct Told {
    hits: DiskFaultCounts,
    draws: u64,
}

impl Faults {
    pub(super) fn open(directory: &Path) -> io::Result<Faults> {
        let (orders, hits) = (open(directory, "orders")?, open(directory, "hits")?);
        // A node that was killed while it wrote its counts has lost them. That is better than a
        // node that fails to start.
        let told = Told { hits: DiskFaultCounts::of(&hits).unwrap_or_default(), draws: 0 };
        Ok(Faults {
            orders,
            hits,
            stop_marker: directory.join(STOP_MARKER),
            told: Mutex::new(told),
            power: Power::default(),
        })
    }

    /// Delays `operation` or lets it fail, if that is ordered. Without an order this costs one
    /// short read.
    pub(super) fn strike(&self, operation: Operation) -> io::Result<()> {
        if !DiskFaultSettings::read(&self.orders)?.concern_operations() {
            return Ok(());
        }
        let (orders, (longer, outcome)) =
            self.obey(|orders, told| (*orders, told.strike(orders, operation)))?;
        self.delay(longer, &orders)?;
        Ok(outcome?)
    }

    /// Sleeps for `duration`, unless the power is cut or `orders` are withdrawn. Otherwise a healed fault would
    /// still block the writes that wait behind this fsync.
    fn delay(&self, duration: Duration, orders: &DiskFaultSettings) -> io::Result<()> {
        let start = Instant::now();
        while let Some(left) = duration.checked_sub(start.elapsed()).filter(|it| !it.is_zero()) {
            let has_power = self.power.sleep(left.min(DELAY_POLL_INTERVAL));
            if !has_power || DiskFaultSettings::read(&self.orders)? != *orders {
                break;
            }
        }
        Ok(())
    }

    /// Returns whether the node is to end after `step` was done to the file at `path`.
    pub(super) fn is_last(&self, step: Step, path: &Path) -> io::Result<bool> {
        Ok(DiskFaultSettings::read(&self.orders)?.end_at(step, path))
    }

    /// Kills this process if it is to end at this point. Nothing is flushed, closed or logged, as
    /// with a kill from outside.
    pub(super) fn reach(&self, step: Step, path: &Path) -> io::Result<()> {
        if !self.is_last(step, path)? {
            return Ok(());
        }
        let stops = self.stop_marker.exists();
        let ends = self.obey(|orders, told| {
            let ends = orders.end_at(step, path);
            told.hits.crashes += u64::from(ends);
            ends
        })?;
        if ends {
            if stops {
                // No other thread may be stopped while it holds the lock on the orders.
                let _told = locked(&self.told);
                raise(Signal::SIGSTOP)?;
            }
            raise(Signal::SIGKILL)?;
        }
        Ok(())
    }

    /// Makes a decision by the orders in force, and counts its hits before the orders can change.
    fn obey<T>(&self, decide: impl FnOnce(&DiskFaultSettings, &mut Told) -> T) -> io::Result<T> {
        // The threads of a node share one lock on the file, so they need a mutex among themselves.
        let mut told = locked(&self.told);
        self.orders.lock()?;
        let decided = DiskFaultSettings::read(&self.orders).and_then(|orders| {
            let before = told.hits;
            let decided = decide(&orders, &mut told);
            if told.hits != before {
                told.hits.write(&self.hits)?;
            }
            Ok(decided)
        });
        self.orders.unlock()?;
        decided
    }
}

impl Told {
    /// Returns by how much `operation` is delayed, and whether it fails.
    fn strike(
        &mut self,
        orders: &DiskFaultSettings,
        operation: Operation,
    ) -> (Duration, Result<(), Errno>) {
        if operation == Operation::Sync {
            self.hits.slow_syncs += u64::from(!orders.slow_syncs.is_zero());
            let fails = self.is_hit(orders.failing_syncs, orders.seed);
            self.hits.failed_syncs += u64::from(fails);
            return (orders.slow_syncs, if fails { Err(Errno::EIO) } else { Ok(()) });
        }
        let outcome = if operation == Operation::Write && self.is_hit(orders.full, orders.seed) {
            self.hits.full += 1;
            Err(Errno::ENOSPC)
        } else if self.is_hit(orders.failing_writes, orders.seed) {
            self.hits.failed_writes += 1;
            Err(Errno::EIO)
        } else {
            Ok(())
        };
        (Duration::ZERO, outcome)
    }

    fn is_hit(&mut self, odds: f64, seed: u64) -> bool {
        odds > 0.0 && self.draw(seed) < odds
    }

    /// Returns a pseudo-random number from 0 to below 1.
    fn draw(&mut self, seed: u64) -> f64 {
        self.draws += 1;
        let drawn = xxh3_64_with_seed(&self.draws.to_le_bytes(), seed);
        (drawn >> 11) as f64 / (1_u64 << 53) as f64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn orders_hold_from_the_next_operation_on_and_hits_outlive_the_node() {
        let scratch = tempfile::tempdir().unwrap();
        let faults = Faults::open(scratch.path()).unwrap();
        faults.strike(Operation::Write).unwrap();
        DiskFaultSettings { full: 1.0, ..DiskFaultSettings::default() }
            .write_to(scratch.path())
            .unwrap();
        let full = faults.strike(Operation::Write).unwrap_err();
        assert_eq!(full.kind(), ErrorKind::StorageFull);
        faults.strike(Operation::Change).unwrap();
        faults.strike(Operation::Sync).unwrap();
        DiskFaultSettings {
            failing_syncs: 1.0,
            failing_writes: 1.0,
            ..DiskFaultSettings::default()
        }
        .write_to(scratch.path())
        .unwrap();
        let faults = Faults::open(scratch.path()).unwrap();
        for operation in [Operation::Write, Operation::Change, Operation::Sync] {
            let failed = faults.strike(operation).unwrap_err();
            assert_eq!(failed.raw_os_error(), Some(Errno::EIO as i32));
        }
        DiskFaultSettings::default().write_to(scratch.path()).unwrap();
        faults.strike(Operation::Sync).unwrap();
        let hits = DiskFaultCounts {
            failed_writes: 2,
            failed_syncs: 1,
            full: 1,
            ..DiskFaultCounts::default()
        };
        assert_eq!(DiskFaultCounts::read(scratch.path()).unwrap(), hits);
    }

    #[test]
    fn orders_are_not_withdrawn_while_a_node_obeys_them() {
        let scratch = tempfile::tempdir().unwrap();
        let withdraw = || DiskFaultSettings::default().give_within(Duration::ZERO, scratch.path());
        DiskFaultSettings { failing_writes: 1.0, ..DiskFaultSettings::default() }
            .write_to(scratch.path())
            .unwrap();
        let faults = Faults::open(scratch.path()).unwrap();
        let refused = faults.obey(|orders, told| {
            // Without the lock, the harness could see no hit here although the node goes on to
            // fail.
            let refused = withdraw().unwrap_err();
            told.strike(orders, Operation::Write).1.unwrap_err();
            refused
        });
        assert_eq!(refused.unwrap().kind(), ErrorKind::WouldBlock);
        withdraw().unwrap();
        assert_eq!(DiskFaultCounts::read(scratch.path()).unwrap().failures(), 1);
    }

    #[test]
    fn a_node_is_to_end_at_its_point_and_at_no_other() {
        let scratch = tempfile::tempdir().unwrap();
        let faults = Faults::open(scratch.path()).unwrap();
        let log = Path::new("log-1");
        assert!(!faults.is_last(Step::Synced, log).unwrap());
        for point in Point::ALL {
            DiskFaultSettings { crash_at: Some(point), ..DiskFaultSettings::default() }
                .write_to(scratch.path())
                .unwrap();
            assert_eq!(DiskFaultSettings::read(&faults.orders).unwrap().crash_at, Some(point));
            assert_eq!(faults.is_last(Step::Synced, log).unwrap(), point == Point::LogSynced);
            faults.strike(Operation::Sync).unwrap();
        }
    }

    #[test]
    fn odds_hit_some_and_the_same_ones_for_the_same_seed() {
        let scratch = tempfile::tempdir().unwrap();
        let hit = |seed| {
            DiskFaultSettings { failing_writes: 0.3, seed, ..DiskFaultSettings::default() }
                .write_to(scratch.path())
                .unwrap();
            let faults = Faults::open(scratch.path()).unwrap();
            (0..1000).map(|_| faults.strike(Operation::Write).is_err()).collect::<Vec<_>>()
        };
        let count = hit(1).iter().filter(|&&hit| hit).count();
        assert!((200..400).contains(&count), "{count} of 1000 at odds of 0.3");
        assert_eq!(hit(1), hit(1));
        assert_ne!(hit(1), hit(2));
    }
}
