//! Identifiers of one life of a node: its epoch and its boot number.
//!
//! The *epoch* is drawn at random at every start, which makes the node a new actor. So it assigns no
//! dot twice, whatever has happened to its directory: a power loss, a restore, a clone, a new disk.
//! The cost is an entry in the siblings' histories for every start that wrote to them.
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
use crate::replication::layout;
use crate::storage::engine::{Engine, EngineError};

/// Identifiers of one life of a node.
#[derive(Clone, Copy)]
pub(super) struct Incarnation {
    /// Identifies the actor of this start.
    pub(super) epoch: u64,
    /// Identifies this start.
    pub(super) boot: u64,
}

/// Begins a new life on `engine`. `last_boot` is the last boot number from the directory's
/// identity: if writes are not always synced, the engine may have lost its own record of it in a
/// power loss.
pub(super) async fn begin(
    engine: &dyn Engine,
    clock: &dyn Clock,
    random: &mut ChaCha8Rng,
    last_boot: u64,
) -> Result<Incarnation, EngineError> {
    let keeps_dots = Bug::IntervalKeepsEpoch.is_planted();
    let kept = if keeps_dots { load(engine, layout::EPOCH)? } else { None };
    let fresh = || if Bug::ActorReused.is_planted() { 1 } else { random.next_u64() };
    let epoch = kept.unwrap_or_else(fresh);
    let last = load(engine, layout::BOOT)?.unwrap_or(0).max(last_boot);
    let boot = clock.micros().max(last + 1);
    let life = [(layout::BOOT, boot), (layout::EPOCH, epoch)];
    remember(engine, &life).await?;
    Ok(Incarnation { epoch, boot })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rand::SeedableRng;

    use super::*;
    use crate::storage::lsm::{Lsm, Options};

    struct Stopped(u64);

    impl Clock for Stopped {
        fn micros(&self) -> u64 {
            self.0
        }
    }

    #[tokio::test]
    async fn every_start_is_a_new_actor_with_a_higher_boot_whatever_the_clock_says() {
        let directory = tempfile::tempdir().unwrap();
        let mut random = ChaCha8Rng::seed_from_u64(1);
        let (mut boots, mut epochs) = (Vec::new(), BTreeSet::new());
        // In the last start, only the identity knows the boot before it, as after a power loss.
        for (micros, last_boot) in [(100, 0), (100, 0), (50, 0), (200, 0), (50, 300)] {
            let engine = Lsm::open(directory.path(), Options::default()).unwrap();
            let life = begin(&engine, &Stopped(micros), &mut random, last_boot).await.unwrap();
            engine.close().unwrap();
            boots.push(life.boot);
            assert!(epochs.insert(life.epoch));
        }
        assert_eq!(boots, [100, 101, 102, 200, 301]);
    }
}
