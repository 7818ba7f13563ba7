//! Opens a data directory, and creates the coordinator of its node.

use std::sync::Arc;
use std::time::Duration;

use rand::rngs::ChaCha8Rng;
use tokio::sync::mpsc::error::SendError;
use tokio::sync::{Semaphore, mpsc};
use tokio_util::task::TaskTracker;

use super::conversion::{Conversion, convert_from};
use super::gate::Gate;
use super::incarnation::Incarnation;
use super::mismatched::Certainty;
use super::settings::{Settings, own_entry};
use super::{claim, corruption, directory, incarnation, maps, mismatched};
use crate::bug::Bug;
use crate::clock::Clock;
use crate::cluster::current::CurrentPlacement;
use crate::cluster::identity::{
    Identity, IdentityError, IdentityFile, ReadError, State, is_corrupt, read_text,
};
use crate::cluster::placement::Placement;
use crate::cluster::ring::NodeId;
use crate::config::{Config, Sync};
use crate::metrics::stats::Stats;
use crate::migration;
use crate::peer::frame::Hello;
use crate::peer::gossip::View;
use crate::peer::message::Introduction;
use crate::peer::{Peers, Timing, Transport};
use crate::replication::coordinator::{Coordinator, Nonces, PLACES};
use crate::replication::handoff::Hints;
use crate::replication::layout;
use crate::replication::replica::{Replica, ReplicaError, StoredSummary, Summarizer};
use crate::replication::version::{Actor, Kind, RECORD_BYTES, Tag};
use crate::storage::engine::{Engine, EngineError};
use crate::storage::lsm::vfs::Vfs;
use crate::storage::lsm::{Completions, Lsm, Options};

/// The name under which a corrupt `identity.yaml` is kept.
const CORRUPT_IDENTITY: &str = "corrupt-identity.yaml";

/// Reads the identity of the directory; `None` if it has none. Touches nothing unless
/// there are data files without an intact `identity.yaml`.
///
/// # Errors
///
/// If it belongs to another node.
pub(super) async fn identity(
    config: &Config,
    disk: Arc<dyn Vfs>,
) -> Result<Option<Identity>, ReplicaError> {
    let text = read_text(disk.clone(), &config.data)?;
    let stored = match migration::read_identity(disk.clone(), &config.data) {
        Err(ReadError::Identity(IdentityError::Unreadable(_))) => None,
        stored => stored?,
    };
    let mut found =
        stored.filter(|_| text.as_ref().is_some_and(|it| !is_corrupt(it, &config.cluster)));
    if found.is_none() && disk.open(&config.data.join("MANIFEST")).is_ok() {
        let engine = engine(config, disk).await?;
        found = migration::read_spare_identity(&*engine)?;
        found.iter().try_for_each(|identity| directory::check_owner(identity, config))?;
        if let Some(text) = &text {
            engine
                .tree()
                .with_directory(|it| it.publish(&it.path().join(CORRUPT_IDENTITY), text))?;
        }
        if text.is_some() && found.is_none() && claim::load(&*engine, layout::BORN)?.is_some() {
            return Err(ReplicaError::CorruptDirectory("identity.yaml"));
        }
        engine.close()?;
        if let Some(identity) = &mut found {
            identity.restored = true;
            let problem = if text.is_some() { "corrupt" } else { "missing" };
            tracing::warn!(
                "identity.yaml is {problem}: the node uses its spare copy, and catches up with the other replicas"
            );
        }
    }
    found.iter().try_for_each(|identity| directory::check_owner(identity, config))?;
    Ok(found)
}

/// The options of the storage engine.
pub(super) fn options(config: &Config) -> Options {
    let period_ms = config.limits.scrub_period_ms;
    Options {
        sync: sync_mode(config),
        guests_sync: config.members.len() == 1,
        scrub_period: (period_ms > 0).then(|| Duration::from_millis(period_ms)),
        ..Options::for_memtable(config.limits.memtable_bytes)
    }
}

/// Opens the storage engine, which creates and locks the data directory.
pub(super) async fn engine(config: &Config, disk: Arc<dyn Vfs>) -> Result<Arc<Lsm>, ReplicaError> {
    let (path, options) = (config.data.clone(), options(config));
    let opened = tokio::task::spawn_blocking(move || Lsm::open_on(disk, &path, options)).await;
    let engine = Arc::new(opened.map_err(|_| EngineError::Closed("opening it panicked".into()))??);
    if config.sync == Sync::Always {
        complete_on_this_runtime(&engine);
    }
    claim::claim(&*engine).await?;
    Ok(engine)
}

fn sync_mode(config: &Config) -> Sync {
    // This planted bug acknowledges writes before they are synced, once a second.
    if Bug::AckBeforeSync.is_planted() { Sync::Every(1000) } else { config.sync }
}

/// The parts of a node whose directory is open.
pub(super) struct Opened {
    pub(super) coordinator: Arc<Coordinator>,
    pub(super) identity: Arc<IdentityFile>,
    pub(super) gate: Arc<Gate>,
    pub(super) summarizer: Arc<Summarizer>,
}

/// Reads the records of `engine`, and creates the coordinator of a node that starts with these `settings`.
pub(super) async fn coordinator(
    file: &Config,
    mut settings: Settings,
    transport: Transport,
    engine: &Arc<Lsm>,
    clock: Arc<dyn Clock>,
    random: &mut ChaCha8Rng,
) -> Result<Opened, ReplicaError> {
    let (config, is_default_configured) = (&settings.config(file), file.default.is_some());
    let topology = settings.topology(config);
    let placement = Placement::with(config, &topology).expect("the names were validated");
    let placement = CurrentPlacement::from(Arc::new(placement));
    let me = placement.me().clone();
    let stored_boot = claim::load(&**engine, layout::BOOT)?;
    if let Some(identity) = &mut settings.found {
        corruption::check_losses(file, identity, engine)?;
        directory::check_files(identity, engine, sync_mode(config))?;
    }
    let last_boot = settings.found.as_ref().map_or(0, |identity| identity.boot);
    // The files of a copy may be from different times.
    let is_intact =
        settings.found.as_ref().is_some_and(|it| it.state != State::New && !it.restored);
    let mut summary =
        StoredSummary::read(engine, &placement.get(), stored_boot.filter(|_| is_intact));
    let life = incarnation::begin(&**engine, &*clock, random, last_boot).await?;
    // Must come before the directory records a topology that its records do not match.
    let replica = open_replica(config, engine, &placement, &settings, life, &mut summary).await?;
    let is_confirmed = settings.map.is_some()
        || (settings.found.is_none() && settings.certainty == Certainty::Confirmed);
    let (file, identity) = directory::enter(config, engine, topology, settings, life).await?;
    let lost = corruption::lost_ranges(engine.tree(), &placement.get())?;
    let stats = Arc::new(Stats::default());
    let file = Arc::new(file);
    let gate = Arc::new(Gate::new(config, &file, clock.clone()));
    let peers = Arc::new(dial(config, &identity, &file, gate.clone(), transport));
    let others: Vec<NodeId> = peers.nodes();
    let has_met_members = identity.state != State::New || !identity.roster.members.is_empty();
    placement.set_confirmed(is_confirmed || has_met_members || others.is_empty());
    placement.set_restored(identity.restored);
    let catch_up = directory::catch_up(&identity, config.limits, &placement.get());
    let replica = replica.with_clock(clock.clone()).catching_up(catch_up);
    replica.set_deadline(Duration::from_millis(config.limits.deadline_ms));
    replica.start_with_losses(&lost);
    let is_settled = identity.state == State::Settled;
    let hints =
        Hints::open(engine.clone(), stats.clone(), placement.clone(), &config.limits, is_settled)?;
    hints.report_loss(|_| lost.overlaps(&(layout::hints_start()..layout::hints_end())));
    // No replica would take these.
    hints.discard(|hint| hint.record.kind() != Kind::of(&placement.home(&hint.key).settings));
    let view = Arc::new(View::new(me, life.boot, others));
    view.advance_tag_clock(replica.floor().max(Tag::counter_at(life.boot)));
    let coordinator = Coordinator {
        view,
        nonces: Nonces::new(life.boot),
        limits: config.limits,
        is_default_configured,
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
    let summarizer =
        Summarizer::start(coordinator.replica.clone(), engine.clone(), &summary, life.boot);
    Ok(Opened { coordinator: Arc::new(coordinator), identity: file, gate, summarizer })
}

/// Opens the records, and converts or sets aside those that do not match the keyspaces.
async fn open_replica(
    config: &Config,
    engine: &Arc<Lsm>,
    placement: &CurrentPlacement,
    settings: &Settings,
    Incarnation { epoch, boot }: Incarnation,
    summary: &mut StoredSummary,
) -> Result<Replica, ReplicaError> {
    let actor = Actor::new(placement.me().clone(), epoch);
    let mut open = || {
        Replica::open_with(engine.clone(), placement.clone(), actor.clone(), RECORD_BYTES, summary)
    };
    let is_mismatch = |opened: &Result<_, _>| {
        matches!(opened, Err(ReplicaError::Moved { .. } | ReplicaError::Kind { .. }))
    };
    let now = placement.now();
    let confirmed = settings.found.as_ref().filter(|_| settings.certainty == Certainty::Confirmed);
    let mut conversion = confirmed.map(|identity| Conversion::new(&now, identity, config));
    if let Some(conversion) = &mut conversion
        && let Err(error) = convert_from(layout::hints_start(), engine, conversion, boot).await
    {
        tracing::warn!("failed to convert hints to the keyspaces of the cluster: {error}");
    }
    let mut opened = open();
    if let Some(conversion) = conversion.as_mut().filter(|_| is_mismatch(&opened)) {
        convert_from(layout::data_start(), engine, conversion, boot).await?;
        opened = open();
    }
    let are_keyspaces_confirmed = || match &settings.found {
        _ if settings.certainty == Certainty::Confirmed => Ok(true),
        Some(found) => {
            migration::confirms_keyspaces(found, &settings.keyspaces.current, engine, &now)
        }
        None => Ok(false),
    };
    if is_mismatch(&opened) && are_keyspaces_confirmed()? {
        mismatched::set_aside(engine, &now, conversion.as_ref(), boot).await?;
        // Hints could not be joined with the records that are now set aside.
        if let Some(conversion) = &mut conversion {
            convert_from(layout::hints_start(), engine, conversion, boot).await?;
        }
        opened = open();
    }
    let replica = opened?;
    if settings.found.is_some() || claim::load(&**engine, layout::BORN)?.is_some() {
        return Ok(replica);
    }
    // Waits for writes that are completed on this thread.
    let engine = engine.clone();
    let set_aside =
        move || migration::set_aside_leftovers(&replica, &engine, boot).map(|()| replica);
    let set_aside = tokio::task::spawn_blocking(set_aside).await;
    set_aside.map_err(|_| EngineError::Closed("setting aside panicked".into()))?
}

/// Begins to dial the other members.
fn dial(
    config: &Config,
    identity: &Identity,
    file: &Arc<IdentityFile>,
    gate: Arc<Gate>,
    transport: Transport,
) -> Peers {
    // Links end some time after their node, so they must not keep its directory open.
    let weak = Arc::downgrade(file);
    let is_outdated = move |node: &str, born| match (NodeId::new(node), weak.upgrade()) {
        (Ok(node), Some(file)) => file.is_outdated(&node, born),
        _ => false,
    };
    let weak = Arc::downgrade(file);
    let own = own_entry(config).peer_address();
    let anonymous_rights = Some(maps::anonymous_rights(config));
    let dialler_gate = gate.clone();
    let introduce = move |hello: &mut Hello, listed| {
        if own.host.is_some() {
            hello.named_address = own.to_string();
        }
        let Some(file) = weak.upgrade() else { return vec![listed] };
        let credentials = gate.credentials(&hello.to).map(Box::new);
        file.read(|identity| {
            hello.introduction = Some(Introduction {
                anonymous_rights,
                credentials,
                ..maps::introduction(identity, &hello.to)
            });
            identity.roster.addresses_of(&hello.to, listed)
        })
    };
    let config = Config { members: maps::dialled_members(config, identity), ..config.clone() };
    let known = (identity.born, identity.epoch());
    Peers::dial_introduced(
        &config,
        Timing::default(),
        known,
        Arc::new(is_outdated),
        Arc::new(introduce),
        Arc::new(move |node, welcome| dialler_gate.check_welcome(node, welcome)),
        transport,
    )
    .expect("the names were validated")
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
