//! Opens a data directory for a node: checks its identity, and determines which data may be
//! missing.

use std::sync::Arc;
use std::time::Duration;

use crate::bug::Bug;
use crate::cluster::identity::{Identity, IdentityError, IdentityFile, State};
use crate::cluster::placement::Placement;
use crate::cluster::ring::NodeId;
use crate::cluster::roster::{Checkpoint, push_latest};
use crate::cluster::topology::Topology;
use crate::config::{Config, Limits, Sync};
use crate::migration;
use crate::replication::catch_up::{CatchUp, Gap};
use crate::replication::coordinator::Coordinator;
use crate::replication::layout;
use crate::replication::merkle::Bucket;
use crate::replication::replica::ReplicaError;
use crate::storage::engine::{Engine, EngineError};
use crate::storage::lsm::Lsm;

use super::incarnation::Incarnation;
use super::settings::{Settings, own_entry};
use super::{claim, gate, seal};

/// Refuses the identity of another node.
pub(super) fn check_owner(identity: &Identity, config: &Config) -> Result<(), ReplicaError> {
    if Bug::AnyDirectory.is_planted() {
        return Ok(());
    }
    let node = NodeId::new(&config.node).expect("the names were validated");
    Ok(identity.check(&config.cluster, &node)?)
}

/// Distrusts an identity that vouches for other files than those of `engine`: they were deleted, or
/// replaced by older ones.
pub(super) fn check_files(
    identity: &mut Identity,
    engine: &Lsm,
    sync: Sync,
) -> Result<(), ReplicaError> {
    let is_other_directory = claim::load(engine, layout::BORN)? != Some(identity.born);
    if is_other_directory {
        check_origin_of_files(identity, engine)?;
    }
    // With another mode, a power loss may take the record of the last start.
    let is_older = sync == Sync::Always && claim::load(engine, layout::BOOT)? < Some(identity.boot);
    let generation = claim::load(engine, layout::GENERATION)?;
    let expected = std::mem::replace(&mut identity.generation, generation);
    if is_older || generation < expected || is_other_directory {
        tracing::warn!(
            "the data files are not those that identity.yaml was written for: the node catches up with the other replicas"
        );
        identity.distrust();
        // Only data that is gone cannot bring deleted keys back.
        let checkpoint = identity.checkpoint.map(|it| Checkpoint::new(it.directory));
        identity.checkpoint = if is_empty(engine)? { None } else { checkpoint };
        identity.copied_at = identity.checkpoint;
        identity.restored = !is_empty(engine)?;
    }
    Ok(())
}

/// Refuses data files that were copied from another cluster, without their `identity.yaml`.
fn check_origin_of_files(identity: &Identity, engine: &Lsm) -> Result<(), ReplicaError> {
    let own = identity.origin.clone();
    let files = migration::read_spare_identity(engine)?.map_or_default(|it| it.origin);
    if own.has_id() && files.has_id() && own.id != files.id {
        return Err(IdentityError::ForeignFiles { files: files.id, identity: own.id }.into());
    }
    Ok(())
}

/// Records in the directory's identity that it is used with the topology `now`, and these settings.
///
/// # Errors
///
/// If members were removed that may hold the only copies of acknowledged writes.
pub(super) async fn enter(
    config: &Config,
    engine: &Arc<Lsm>,
    now: Topology,
    Settings { found, map, keyspaces, origin, .. }: Settings,
    Incarnation { epoch, boot }: Incarnation,
) -> Result<(IdentityFile, Identity), ReplicaError> {
    let is_first = found.is_none();
    let mut identity = if let Some(identity) = found {
        identity
    } else {
        let me = NodeId::new(&config.node).expect("the names were validated");
        let first = Identity::first(&config.cluster, me, State::New, now.clone());
        let provisional = is_empty(&**engine)?;
        migration::first_identity(Identity { origin, provisional, ..first }, &**engine)?
    };
    if config.join && map.is_some() && identity.is_unproven() {
        // It ran with the members of its file before it joined. Those that are not in the map never were
        // members, and must not count as departed: their directories would be refused when they join.
        identity.topologies = vec![now.clone()];
    }
    let used = identity.roster.used.clone();
    identity
        .enter(now, boot, |keyspace| used.contains(keyspace) || holds_any(&**engine, keyspace))?;
    identity.keyspaces = Some(keyspaces);
    if is_first && is_empty(&**engine)? {
        identity.checkpoint = Some(Checkpoint::of_empty_directory(epoch ^ boot));
    }
    identity.checkpoint.get_or_insert(Checkpoint::new(epoch ^ boot));
    identity.lock_ctime = seal::lock_ctime(&config.data);
    push_latest(&mut identity.addresses, own_entry(config).peer);
    if let Some(map) = map.filter(|map| identity.map.as_ref() != Some(map)) {
        identity.use_map(map);
    }
    if gate::possible_members(config, &identity).is_empty() {
        // The only member needs no other to admit its directory, or to agree on an ID.
        identity.admit_without_witness();
        if !identity.origin.has_id() {
            identity.origin =
                identity.origin.founded(epoch.wrapping_add(boot), 1, config.is_new_cluster);
        }
    }
    // The engine stores this too, for a directory whose identity file is lost.
    let known = claim::load(&**engine, layout::BORN)?;
    if is_first {
        identity.born = match known {
            Some(born) => born,
            None if is_empty(&**engine)? => boot,
            None => identity.born,
        };
    }
    if known != Some(identity.born) {
        claim::remember(&**engine, &[(layout::BORN, identity.born)]).await?;
    }
    let file = IdentityFile::create(engine.clone(), identity.clone())?;
    seal::maintain(engine, &config.data, boot);
    if let Some(removal) = migration::obsolete_entries(&**engine)? {
        claim::write(&**engine, removal).await?;
    }
    Ok((file, identity))
}

/// Whether there are neither records nor hints.
fn is_empty(engine: &dyn Engine) -> Result<bool, EngineError> {
    let first = engine.scan(&layout::data_start(), 1)?;
    Ok(first.first().is_none_or(|(stored, _)| *stored >= layout::hints_end()))
}

/// Whether there is a record of `keyspace`. A damaged block counts, because it may have held the
/// only ones.
pub(super) fn holds_any(engine: &dyn Engine, keyspace: &str) -> bool {
    let first = engine.scan(&layout::bucket_start(keyspace, Bucket(0)), 1);
    let is_of_keyspace = |(stored, _): &(bytes::Bytes, _)| *stored < layout::keyspace_end(keyspace);
    first.map_or(true, |first| first.first().is_some_and(is_of_keyspace))
}

/// What the node must receive before it answers all reads, and before it has caught up.
pub(super) fn catch_up(identity: &Identity, limits: Limits, placement: &Placement) -> CatchUp {
    catch_up_since(identity, limits, placement, Duration::ZERO)
}

/// Makes a running node catch up from now on.
pub(super) fn restart_catch_up(identity: &Identity, coordinator: &Coordinator) {
    let Coordinator { replica, placement, limits, .. } = coordinator;
    replica.catch_up_anew(catch_up_since(identity, *limits, &placement.get(), replica.age()));
}

/// [`catch_up`] for a node that uses its topology `since` this time after its start.
pub(super) fn catch_up_since(
    identity: &Identity,
    limits: Limits,
    placement: &Placement,
    since: Duration,
) -> CatchUp {
    let gap = Gap { since, ..Gap::of(identity, placement) };
    CatchUp::begin(gap, Duration::from_millis(limits.deadline_ms))
}
