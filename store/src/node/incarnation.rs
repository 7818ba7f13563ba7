//! Identifiers of one life of a node: its epoch and its boot number.
//!
//! The *epoch* is drawn at random when a data directory is created, and stored there. So a node
//! that lost its data is a new actor, and assigns no dot twice. Unless every write is synced, a
//! power loss may undo the last dots after other nodes have seen them, and counting on would assign
//! them again to other values. With such a sync mode every start draws a new epoch and stores none.
//! The cost is an entry in the siblings' histories for every start that wrote to them.
//!
//! A start with another topology draws a new epoch too. The node may have handed over keys, removed
//! them, and now be their replica again. Dots of one actor have no gaps, so its first new sibling
//! would claim that this node knows its earlier ones; and as it holds none of them, that they are
//! overwritten.
//!
//! The *boot number* rises with every start, so that heartbeats and nonces of this start differ
//! from all before. It is the wall-clock time if that is higher than the last number, so that it
//! rises even if the directory was lost. If the clock was set back too, the other nodes tell this
//! node how far it had counted, see [`Membership::hear`](crate::cluster::membership::Membership::hear).

use rand::Rng;
use rand::rngs::ChaCha8Rng;

use super::claim::{load, remember};
use crate::bug::Bug;
use crate::clock::Clock;
use crate::config::Sync;
use crate::replication::layout;
use crate::storage::engine::{Engine, EngineError};

/// Identifiers of one life of a node.
pub(super) struct Incarnation {
    /// Identifies the data directory, or only this start if a power loss may undo dots.
    pub(super) epoch: u64,
    /// Identifies this start.
    pub(super) boot: u64,
}

/// Begins a new life on `engine`. `last_boot` is the last boot number from the directory's
/// identity: if writes are not always synced, the engine may have lost its own record of it in a
/// power loss. `is_moved`: the node was last started with another topology.
pub(super) async fn begin(
    engine: &dyn Engine,
    clock: &dyn Clock,
    sync: Sync,
    random: &mut ChaCha8Rng,
    last_boot: u64,
    is_moved: bool,
) -> Result<Incarnation, EngineError> {
    let keeps_dots =
        sync == Sync::Always || (Bug::IntervalKeepsEpoch.is_planted() && sync != Sync::Never);
    let kept = if keeps_dots && !is_moved { load(engine, layout::EPOCH)? } else { None };
    let fresh = || if Bug::ActorReused.is_planted() { 1 } else { random.next_u64() };
    let epoch = kept.unwrap_or_else(fresh);
    let last = load(engine, layout::BOOT)?.unwrap_or(0).max(last_boot);
    let boot = clock.micros().max(last + 1);
    let mut life = vec![(layout::BOOT, boot)];
    life.extend(keeps_dots.then_some((layout::EPOCH, epoch)));
    remember(engine, &life).await?;
    Ok(Incarnation { epoch, boot })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use rand::SeedableRng;

    use super::*;
    use crate::storage::lsm::{Lsm, Options};

    struct Stopped(u64);

    impl Clock for Stopped {
        fn micros(&self) -> u64 {
            self.0
        }
    }

    /// Starts and stops a node on `directory`.
    async fn live(
        directory: &Path,
        micros: u64,
        sync: Sync,
        random: &mut ChaCha8Rng,
    ) -> Incarnation {
        let engine = Lsm::open(directory, Options { sync, ..Options::default() }).unwrap();
        let life = begin(&engine, &Stopped(micros), sync, random, 0, false).await.unwrap();
        engine.close().unwrap();
        life
    }

    #[tokio::test]
    async fn the_epoch_stays_with_the_directory_and_the_boot_always_rises() {
        let directory = tempfile::tempdir().unwrap();
        let mut random = ChaCha8Rng::seed_from_u64(1);
        let mut lives = Vec::new();
        for micros in [100, 100, 50] {
            lives.push(live(directory.path(), micros, Sync::Always, &mut random).await);
        }
        assert_eq!(lives.iter().map(|life| life.boot).collect::<Vec<_>>(), [100, 101, 102]);
        assert!(lives.iter().all(|life| life.epoch == lives[0].epoch));
        let wiped = tempfile::tempdir().unwrap();
        let life = live(wiped.path(), 200, Sync::Always, &mut random).await;
        assert_ne!(life.epoch, lives[0].epoch);
        assert_eq!(life.boot, 200);
    }

    #[tokio::test]
    async fn a_start_with_another_topology_is_another_actor_from_then_on() {
        let directory = tempfile::tempdir().unwrap();
        let engine = Lsm::open(directory.path(), Options::default()).unwrap();
        let mut random = ChaCha8Rng::seed_from_u64(1);
        let mut epochs = Vec::new();
        for is_moved in [false, true, false] {
            let life = begin(&engine, &Stopped(50), Sync::Always, &mut random, 0, is_moved).await;
            epochs.push(life.unwrap().epoch);
        }
        assert!(epochs[0] != epochs[1] && epochs[1] == epochs[2], "{epochs:?}");
        engine.close().unwrap();
    }

    #[tokio::test]
    async fn a_boot_is_never_repeated_though_a_power_loss_took_the_note_of_it_and_the_clock_went_back()
     {
        let directory = tempfile::tempdir().unwrap();
        let engine = Lsm::open(directory.path(), Options::default()).unwrap();
        let mut random = ChaCha8Rng::seed_from_u64(1);
        let life =
            begin(&engine, &Stopped(50), Sync::Never, &mut random, 100, false).await.unwrap();
        assert_eq!(life.boot, 101);
        engine.close().unwrap();
    }

    #[tokio::test]
    async fn where_dots_may_be_lost_with_the_power_every_start_is_another_actor() {
        let directory = tempfile::tempdir().unwrap();
        let mut random = ChaCha8Rng::seed_from_u64(1);
        let mut epochs = Vec::new();
        let every = Sync::Every(100);
        for sync in [Sync::Always, every, every, Sync::Always] {
            epochs.push(live(directory.path(), 100, sync, &mut random).await.epoch);
        }
        assert_eq!(epochs[0], epochs[3], "all its dots were synced");
        assert!(epochs[0] != epochs[1] && epochs[1] != epochs[2] && epochs[0] != epochs[2]);
    }
}
