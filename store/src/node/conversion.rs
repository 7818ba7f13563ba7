//! Converts the writes that a new directory has taken by an outdated file, once the settings of its
//! cluster are known. Handover and anti-entropy then take them to their replicas.
//!
//! A record gets the keyspace and the policy that its key has in the cluster. Its version must beat those
//! that the cluster had before, which its writer could not read, so it is derived from the wall clock.
//! A conversion can be repeated after a crash.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::claim;
use crate::backup::version::restored;
use crate::cluster::identity::Identity;
use crate::cluster::placement::Placement;
use crate::cluster::ring::NodeId;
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
/// Keeps counters that are derived from the time below 2^50, where contexts become implausible.
const MICROS_PER_COUNT: u64 = 16;
/// Writes alone never count this far, so a higher counter was derived from the time.
const COUNTED_MAX: u64 = 1 << 40;

/// Converts the records and hints of a directory. Siblings whose new policy keeps one value stay as they are,
/// and are then [set aside](super::mismatched).
pub(super) async fn convert_all(
    engine: &Lsm,
    placement: &Placement,
    identity: &Identity,
    file: &Config,
) -> Result<(), ReplicaError> {
    let (conversion, mut from) = (Conversion::new(placement, identity, file), layout::data_start());
    loop {
        let (page, mut changes) = (engine.scan(&from, PAGE)?, Changes::new());
        let Some((last, _)) = page.last() else { return Ok(engine.tree().sync_log()?) };
        from = layout::after(last);
        for (place, value) in page {
            conversion.convert_entry(engine, place, value, &mut changes)?;
        }
        if !changes.is_empty() {
            claim::write(engine, Batch { entries: changes.into_iter().collect() }).await?;
        }
    }
}

type Changes = BTreeMap<Bytes, Option<Bytes>>;

struct Conversion<'a> {
    placement: &'a Placement,
    was_split: bool,
    /// The first start that the directory knows of each member of the file.
    first_boots: BTreeMap<NodeId, u64>,
}

impl Conversion<'_> {
    fn new<'a>(placement: &'a Placement, identity: &Identity, file: &Config) -> Conversion<'a> {
        let first_boot = |node| {
            let boot = *identity.roster.members.get(&node)?.boots.first()?;
            Some((node, boot))
        };
        let others = file.members.iter().map(name).filter_map(first_boot);
        let first_boots = others.chain([(identity.node.clone(), identity.born)]).collect();
        Conversion { placement, was_split: identity.was_split, first_boots }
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
        let loses_values = converted.as_ref().is_some_and(|it| it.values() != record.values());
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

    /// Returns `None` for a tombstone that would supersede nothing.
    fn convert(&self, record: &Record, kind: Kind) -> Option<Record> {
        if record.kind() == kind && !record.tag().is_some_and(|tag| self.is_from_split(tag)) {
            return Some(record.clone());
        }
        let (stamp, value) = (self.stamp(record), record.greatest());
        match kind {
            Kind::Lww => Some(Record::Lww { stamp, value }),
            Kind::Register => {
                let Stamp { wall_micros, node, nonce } = stamp;
                let tag = Tag { counter: wall_micros / MICROS_PER_COUNT, node, nonce };
                Some(Record::Register { tag, value })
            }
            // Replicas with the same record create the same siblings.
            Kind::Siblings | Kind::Branches => {
                restored(record.digest(), kind, &record.values(), None)
            }
        }
    }

    /// Whether the writer of `tag` has counted from zero, because it took the cluster for a new one.
    fn is_from_split(&self, tag: &Tag) -> bool {
        let is_new = self.first_boots.get(&tag.node).is_some_and(|boot| tag.nonce.epoch >= *boot);
        self.was_split && is_new && tag.counter < COUNTED_MAX
    }

    /// The time of a write, or else a time after the disks were lost that keeps the order of its versions.
    fn stamp(&self, record: &Record) -> Stamp {
        let (node, nonce) = match record {
            Record::Lww { stamp, .. } => return stamp.clone(),
            Record::Register { tag, .. } => (tag.node.clone(), tag.nonce),
            _ => (self.placement.me().clone(), Nonce { epoch: 0, sequence: record.digest() }),
        };
        let start = self.first_boots.values().max().expect("the node itself is listed");
        let count = record.counter().unwrap_or(0).min(COUNTED_MAX);
        Stamp { wall_micros: start + count * MICROS_PER_COUNT, node, nonce }
    }
}
