//! Opens a data directory, and creates the coordinator of its node.

use std::sync::Arc;

use rand::rngs::ChaCha8Rng;
use tokio::sync::mpsc::error::SendError;
use tokio::sync::{Semaphore, mpsc};
use tokio_util::task::TaskTracker;

use super::machine::Machine;
use super::{claim, directory, incarnation, leftovers, maps};
use crate::bug::Bug;
use crate::cluster::current::CurrentPlacement;
use crate::cluster::identity::{Identity, IdentityFile, State};
use crate::cluster::map::ClusterMap;
use crate::cluster::placement::Placement;
use crate::cluster::ring::NodeId;
use crate::cluster::topology::Topology;
use crate::config::{Config, Member, Sync};
use crate::metrics::stats::Stats;
use crate::peer::gossip::View;
use crate::peer::{Peers, Timing};
use crate::replication::coordinator::{Coordinator, Nonces, PLACES};
use crate::replication::handoff::Hints;
use crate::replication::layout;
use crate::replication::replica::{Replica, ReplicaError};
use crate::replication::version::{Actor, RECORD_BYTES};
use crate::storage::engine::{Engine, EngineError};
use crate::storage::lsm::{Completions, Lsm, Options};

/// Opens the data directory, whose identity was `found`, and creates the coordinator of a node that
/// starts with this `map` of the cluster.
pub(super) async fn open(
    config: &Config,
    map: Option<ClusterMap>,
    found: Option<Identity>,
    Machine { clock, disk }: Machine,
    random: &mut ChaCha8Rng,
) -> Result<(Arc<Lsm>, Arc<Coordinator>, Arc<IdentityFile>), ReplicaError> {
    let mut topology = Topology::of(config);
    if let Some(map) = &map {
        topology = map.topology(&topology);
    }
    let placement = Placement::with(config, &topology).expect("the names were validated");
    let placement = CurrentPlacement::from(Arc::new(placement));
    let me = placement.me().clone();
    // This planted bug acknowledges writes before they are synced, once a second.
    let sync = if Bug::AckBeforeSync.is_planted() { Sync::Every(1000) } else { config.sync };
    let (memtable_bytes, guests_sync) = (config.limits.memtable_bytes, config.members.len() == 1);
    let options = Options { sync, guests_sync, ..Options::for_memtable(memtable_bytes) };
    let path = config.data.clone();
    let opened = tokio::task::spawn_blocking(move || Lsm::open_on(disk, &path, options)).await;
    let engine = Arc::new(opened.map_err(|_| EngineError::Closed("opening it panicked".into()))??);
    if config.sync == Sync::Always {
        complete_on_this_runtime(&engine);
    }
    claim::claim(&*engine).await?;
    let last_boot = found.as_ref().map_or(0, |identity| identity.boot);
    let is_moved = found.as_ref().is_some_and(|it| it.topologies.last() != Some(&topology));
    let life =
        incarnation::begin(&*engine, &*clock, config.sync, random, last_boot, is_moved).await?;
    let kept: Arc<dyn Engine> = engine.clone();
    let actor = Actor::new(me.clone(), life.epoch);
    // Must come before the directory records a topology that its records do not match.
    let mut replica = Replica::open(kept.clone(), placement.clone(), actor, RECORD_BYTES)?;
    if found.is_none() && claim::load(&*engine, layout::BORN)?.is_none() {
        // Waits for writes that are completed on this thread.
        let (engine, boot) = (engine.clone(), life.boot);
        let set_aside = move || leftovers::set_aside(&replica, &engine, boot).map(|()| replica);
        let set_aside = tokio::task::spawn_blocking(set_aside).await;
        replica = set_aside.map_err(|_| EngineError::Closed("setting aside panicked".into()))??;
    }
    let (file, identity) =
        directory::enter(config, &engine, topology, map.clone(), found, life.boot).await?;
    let stats = Arc::new(Stats::default());
    let file = Arc::new(file);
    // Links end some time after their node, so they must not keep its directory open.
    let known = Arc::downgrade(&file);
    let is_outdated = move |node: &str, born| match (NodeId::new(node), known.upgrade()) {
        (Ok(node), Some(known)) => known.is_outdated(&node, born),
        _ => false,
    };
    let mut config = config.clone();
    if let Some(map) = &map {
        config.members = maps::known_by(&config, map);
        let is_alive =
            |it: &Member| !placement.get().is_dead(&NodeId::new(&it.node).expect("valid"));
        config.members.retain(is_alive);
    }
    let known = (identity.born, map.as_ref().map_or(0, |map| map.epoch));
    let peers = Peers::dial_from(&config, Timing::default(), known, Arc::new(is_outdated));
    let peers = peers.expect("the names were validated");
    let peers = Arc::new(peers);
    let others: Vec<NodeId> = peers.nodes();
    let catch_up = directory::catch_up(&identity, config.limits, &placement.get());
    let replica = replica.with_clock(clock.clone()).catching_up(catch_up);
    let is_settled = identity.state == State::Settled;
    let hints = Hints::open(kept, stats.clone(), placement.clone(), &config.limits, is_settled)?;
    let coordinator = Coordinator {
        view: Arc::new(View::new(me, life.boot, others)),
        nonces: Nonces::new(life.boot),
        limits: config.limits,
        replica: Arc::new(replica),
        hints: Arc::new(hints),
        late: TaskTracker::new(),
        grace: Arc::default(),
        places: Arc::new(Semaphore::new(PLACES)),
        placement,
        peers,
        stats,
        clock,
    };
    Ok((engine, Arc::new(coordinator), file))
}

/// Delivers completions of synced writes on this runtime, which one message wakes for each group.
/// Writes that need not wait for an fsync are committed and completed by the node's own thread.
fn complete_on_this_runtime(engine: &Lsm) {
    let (hand_over, mut landed) = mpsc::unbounded_channel::<Completions>();
    engine.set_completion_handler(Box::new(move |landed| {
        if let Err(SendError(landed)) = hand_over.send(landed) {
            landed.tell();
        }
    }));
    tokio::spawn(async move {
        while let Some(landed) = landed.recv().await {
            landed.tell();
        }
    });
}
