//! Converts the writes that a node has taken with other keyspaces than those of its cluster. Handover and
//! anti-entropy then take them to their replicas.
//!
//! A record gets the keyspace and the policy that its key has in the cluster. Its writer could not read the
//! cluster's versions, so the new version is derived from the time of the write. A conversion can be
//! repeated after a crash.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::claim;
use crate::backup::version::restored;
use crate::cluster::identity::Identity;
use crate::cluster::placement::Placement;
use crate::cluster::topology::name;
use crate::config::Config;
use crate::replication::handoff::hint_parts;
use crate::replication::layout;
use crate::replication::replica::ReplicaError;
use crate::replication::version::{Kind, Nonce, Record, Stamp, Tag};
use crate::storage::engine::{Batch, Engine};
use crate::storage::lsm::Lsm;

/// The number of records that are converted in one batch; each may have a megabyte.
const PAGE: usize = 32;
/// Writes alone never count this far, so a higher counter was derived from the time.
const COUNTED_MAX: u64 = 1 << 40;

/// Converts the records and hints `from` a storage key on. Records that would lose a value or an expiry time
/// stay as they are, and are then [set aside](super::mismatched).
pub(super) async fn convert_from(
    mut from: Bytes,
    engine: &Lsm,
    conversion: &Conversion<'_>,
) -> Result<(), ReplicaError> {
    let mut is_changed = false;
    loop {
        let (page, mut changes) = (engine.scan(&from, PAGE)?, Changes::new());
        let Some((last, _)) = page.last() else { break };
        from = layout::after(last);
        for (place, value) in page {
            conversion.convert_entry(engine, place, value, &mut changes)?;
        }
        if !changes.is_empty() {
            claim::write(engine, Batch { entries: changes.into_iter().collect() }).await?;
            is_changed = true;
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
}

impl Conversion<'_> {
    pub(super) fn new<'a>(
        placement: &'a Placement,
        identity: &Identity,
        file: &Config,
    ) -> Conversion<'a> {
        let first_boot = |node| identity.roster.members.get(&node)?.boots.first().copied();
        let others = file.members.iter().map(name).filter_map(first_boot);
        Conversion { placement, start_micros: others.fold(identity.born, u64::max) }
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
        let converted = self.convert(&record, kind).map(|it| it.with_lifetime(record.lifetime()));
        let content = |it: &Record| (it.values(), it.lifetime().expires_ms);
        let loses_values = converted.as_ref().map(content).unwrap_or_default() != content(&record);
        let is_unchanged = converted.as_ref() == Some(&record) && (is_hint || place == target);
        if is_unchanged || loses_values {
            return Ok(());
        }
        let held = changes.get(&target).cloned().map_or_else(|| engine.get(&target), Ok)?;
        let held =
            held.filter(|_| place != target).map(|it| Record::decode_shared(&it)).transpose()?;
        if held.as_ref().is_some_and(|it| it.kind() != kind) {
            return Ok(());
        }
        changes.insert(place, None);
        changes.insert(target, Record::join_held(held, converted).map(|it| it.encode()));
        Ok(())
    }

    /// Returns `None` for a tombstone that would supersede nothing, or if no conversion is safe.
    fn convert(&self, record: &Record, kind: Kind) -> Option<Record> {
        if record.kind() == kind {
            return Some(record.clone());
        }
        let (stamp, value) = (self.stamp(record), record.greatest());
        match kind {
            Kind::Lww => Some(Record::Lww { stamp, value }),
            Kind::Register => {
                let Stamp { wall_micros, node, nonce } = stamp;
                let tag = Tag { counter: Tag::counter_at(wall_micros), node, nonce };
                Some(Record::Register { tag, value })
            }
            // Only a proposal may write there.
            Kind::Consensus => None,
            // Replicas with the same record create the same siblings.
            Kind::Siblings | Kind::Branches => {
                restored(record.digest(), kind, &record.values(), None)
            }
        }
    }

    /// The time of a write, or else an earlier time that keeps the order of its versions.
    fn stamp(&self, record: &Record) -> Stamp {
        let (node, nonce) = match record.without_lifetime() {
            Record::Lww { stamp, .. } => return stamp.clone(),
            Record::Register { tag, .. } => (tag.node.clone(), tag.nonce),
            _ => (self.placement.me().clone(), Nonce { epoch: 0, sequence: record.digest() }),
        };
        let count = record.counter().unwrap_or(0);
        let start = if count < COUNTED_MAX { self.start_micros } else { 0 };
        Stamp {
            wall_micros: start.saturating_add(count.saturating_mul(Tag::MICROS_PER_COUNT)),
            node,
            nonce,
        }
    }
}
