//! Converts the writes that a node has taken with other keyspaces than its cluster has now. Handover and
//! anti-entropy then take them to their replicas.
//!
//! A record gets the keyspace and the policy that its key has in the cluster. Its writer could not read the
//! cluster's versions, so the new version is derived from the time of the write. A conversion can be
//! repeated after a crash.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::claim;
use crate::backup::version::{restored, writer};
use crate::cluster::identity::Identity;
use crate::cluster::map::ClusterMap;
use crate::cluster::placement::Placement;
use crate::cluster::topology::name;
use crate::config::Config;
use crate::replication::handoff::hint_parts;
use crate::replication::layout;
use crate::replication::replica::ReplicaError;
use crate::replication::version::{Acceptor, Kind, Nonce, Record, Stamp, Tag};
use crate::storage::engine::{Batch, Engine};
use crate::storage::lsm::Lsm;

/// The number of records that are read at once; each may have a megabyte.
const PAGE: usize = 32;
/// Changes are committed together until they have this many bytes.
const BATCH_BYTES: usize = 256 << 10;
/// Writes alone never count this far, so a higher counter was derived from the time.
const COUNTED_MAX: u64 = 1 << 40;
/// The bits of a converted ballot's nonce that hold the revision of its expiry time.
const REVISION_BITS: u32 = 24;

/// Converts the records and hints `from` a storage key on. Records that would lose a value or an expiry time
/// stay as they are, and are then [set aside](super::mismatched).
pub(super) async fn convert_from(
    mut from: Bytes,
    engine: &Lsm,
    conversion: &Conversion<'_>,
) -> Result<(), ReplicaError> {
    let (mut changes, mut bytes, mut is_changed) = (Changes::new(), 0, false);
    loop {
        let page = engine.scan(&from, PAGE)?;
        if !changes.is_empty() && (page.is_empty() || bytes >= BATCH_BYTES) {
            let entries = std::mem::take(&mut changes).into_iter().collect();
            claim::write(engine, Batch { entries }).await?;
            (bytes, is_changed) = (0, true);
        }
        let Some((last, _)) = page.last() else { break };
        from = layout::after(last);
        for (place, value) in page {
            bytes += place.len() + value.len();
            conversion.convert_entry(engine, place, value, &mut changes)?;
        }
    }
    if is_changed {
        tracing::warn!("records were converted to the keyspaces of the cluster");
        engine.tree().sync_log()?;
    }
    Ok(())
}

type Changes = BTreeMap<Bytes, Option<Bytes>>;

pub(super) struct Conversion<'a> {
    placement: &'a Placement,
    /// The time since which the directory has known all members of its file.
    start_micros: u64,
    /// Whether an operator has asked for it. Only then may records enter a `consensus` keyspace, where a stray
    /// write could otherwise replace a chosen value.
    is_requested: bool,
}

impl Conversion<'_> {
    pub(super) fn new<'a>(
        placement: &'a Placement,
        identity: &Identity,
        file: &Config,
    ) -> Conversion<'a> {
        let first_boot = |node| identity.roster.members.get(&node)?.boots.first().copied();
        let others = file.members.iter().map(name).filter_map(first_boot);
        let is_requested =
            identity.accept_loss || identity.map.as_ref().is_some_and(ClusterMap::converts_records);
        Conversion { placement, start_micros: others.fold(identity.born, u64::max), is_requested }
    }

    /// Whether `record` keeps its values and its expiry time in the keyspace of `key`.
    pub(super) fn is_lossless(&self, key: &[u8], record: &Record) -> bool {
        let converted = self.convert(record, Kind::of(&self.placement.home(key).settings));
        let content = |it: &Record| (it.values(), it.lifetime().expires_ms);
        converted.as_ref().map(content).unwrap_or_default() == content(record)
    }

    fn convert_entry(
        &self,
        engine: &Lsm,
        place: Bytes,
        value: Bytes,
        changes: &mut Changes,
    ) -> Result<(), ReplicaError> {
        let is_hint = layout::hint_place(&place).is_some();
        let data_key = || Some(layout::data_key(layout::keyspace_of(&place)?, &place)?.1);
        let parts = if is_hint { hint_parts(value) } else { data_key().zip(Some(value)) };
        let Some((key, encoded)) = parts else { return Ok(()) };
        let (record, home) = (Record::decode_shared(&encoded)?, self.placement.home(&key));
        let (kind, target) = (Kind::of(&home.settings), layout::data(&home.keyspace, &key));
        let converted = self.convert(&record, kind);
        let is_unchanged = converted.as_ref() == Some(&record) && (is_hint || place == target);
        if is_unchanged || !self.is_lossless(&key, &record) {
            return Ok(());
        }
        let held = changes.get(&target).cloned().map_or_else(|| engine.get(&target), Ok)?;
        let held =
            held.filter(|_| place != target).map(|it| Record::decode_shared(&it)).transpose()?;
        if held.as_ref().is_some_and(|it| it.kind() != kind) {
            return Ok(());
        }
        let encoded = Record::join_held(held, converted).map(|it| it.encode());
        // The original must not be replaced by a record that no start can read.
        encoded.as_ref().map(Record::decode_shared).transpose()?;
        changes.insert(place, None);
        changes.insert(target, encoded);
        Ok(())
    }

    /// Returns `None` for a tombstone that would supersede nothing, or if no conversion is safe.
    fn convert(&self, record: &Record, kind: Kind) -> Option<Record> {
        if record.kind() == kind {
            return Some(record.clone());
        }
        let (stamp, value) = (self.stamp(record), record.greatest());
        let tag = Tag {
            // Restored values have the time 0, which is no valid counter.
            counter: Tag::counter_at(stamp.wall_micros).max(1),
            node: stamp.node.clone(),
            nonce: stamp.nonce,
        };
        match kind {
            Kind::Lww => Some(Record::Lww { stamp, value }.with_lifetime(record.lifetime())),
            Kind::Register => {
                Some(Record::Register { tag, value }.with_lifetime(record.lifetime()))
            }
            Kind::Consensus => self.is_requested.then(|| accepted(record, tag).into()),
            // Replicas with the same record create the same siblings.
            Kind::Siblings | Kind::Branches => {
                restored(record.digest(), kind, &record.values(), None)
            }
        }
    }

    /// The time of a write, or else an earlier time that keeps the order of its versions.
    fn stamp(&self, record: &Record) -> Stamp {
        let Tag { counter: count, node, nonce } = match record.without_lifetime() {
            Record::Lww { stamp, .. } => return stamp.clone(),
            Record::Register { tag, .. } => tag.clone(),
            Record::Consensus(state) if let Some(ballot) = &state.accepted => ballot.clone(),
            _ => {
                // The sum of a version vector grows with every write that the record includes.
                let writes = record
                    .context()
                    .vector()
                    .iter()
                    .fold(0, |sum, (_, count)| count.saturating_add(sum));
                let counter = record.counter().filter(|_| !self.is_requested).unwrap_or(0);
                Tag {
                    counter,
                    node: writer(),
                    nonce: Nonce { epoch: writes, sequence: record.digest() },
                }
            }
        };
        // If all replicas convert, each must derive the same version.
        let start = if count < COUNTED_MAX && !self.is_requested { self.start_micros } else { 0 };
        Stamp {
            wall_micros: start.saturating_add(count.saturating_mul(Tag::MICROS_PER_COUNT)),
            node,
            nonce,
        }
    }
}

/// The state of an acceptor that has voted for `record` in `ballot`.
fn accepted(record: &Record, mut ballot: Tag) -> Acceptor {
    // `EXPIRE` keeps the version of a write, and must still win over it.
    let revision = record.lifetime().revision.min((1 << REVISION_BITS) - 1);
    ballot.nonce.sequence = (ballot.nonce.sequence << REVISION_BITS) | revision;
    let ballot = Some(ballot);
    Acceptor {
        promised: ballot.clone(),
        accepted: ballot,
        item: record.item(),
        writers: Vec::new(),
    }
}
