//! Converts the writes that a node has taken with other keyspaces than its cluster has now. Handover and
//! anti-entropy then take them to their replicas.
//!
//! A record gets the keyspace and the policy that its key has in the cluster. Its writer could not read the
//! cluster's versions, so the new version is derived from the time of the write. A conversion can be
//! repeated after a crash.
//!
//! Replicas may differ, and each converts only its own copy. So conversion keeps the order of versions,
//! tombstones included. A single-value policy also orders siblings that were concurrent, and a node cannot see
//! whether another replica has one: it first copies such values to a file.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::claim;
use crate::backup::set_aside::write_commands;
use crate::backup::version::{restored, writer};
use crate::cluster::identity::Identity;
use crate::cluster::map::ClusterMap;
use crate::cluster::placement::Placement;
use crate::cluster::topology::name;
use crate::config::Config;
use crate::operation::Item;
use crate::replication::handoff::hint_parts;
use crate::replication::layout;
use crate::replication::replica::ReplicaError;
use crate::replication::version::{Acceptor, Kind, Lifetime, Nonce, Record, Stamp, Tag};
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
    conversion: &mut Conversion<'_>,
    boot: u64,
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
        from = layout::key_after(last);
        for (place, value) in page {
            bytes += place.len() + value.len();
            let Some(entry) = Entry::decode(place, value)? else { continue };
            if !conversion.has_copied && conversion.needs_copy(&entry) {
                conversion.copy_originals(engine, boot)?;
            }
            conversion.convert_entry(engine, entry, &mut changes)?;
        }
    }
    if is_changed {
        tracing::warn!("records were converted to the keyspaces of the cluster");
        engine.tree().sync_log()?;
    }
    Ok(())
}

type Changes = BTreeMap<Bytes, Option<Bytes>>;

/// A stored record or hint.
struct Entry {
    place: Bytes,
    key: Bytes,
    record: Record,
    is_hint: bool,
}

impl Entry {
    /// Returns `None` for the node's metadata.
    fn decode(place: Bytes, value: Bytes) -> Result<Option<Entry>, ReplicaError> {
        let is_hint = layout::hint_place(&place).is_some();
        let data_key = || Some(layout::data_key(layout::keyspace_of(&place)?, &place)?.1);
        let parts = if is_hint { hint_parts(value) } else { data_key().zip(Some(value)) };
        let Some((key, encoded)) = parts else { return Ok(None) };
        Ok(Some(Entry { place, key, record: Record::decode_shared(&encoded)?, is_hint }))
    }
}

pub(super) struct Conversion<'a> {
    placement: &'a Placement,
    /// The time since which the directory has known all members of its file.
    start_micros: u64,
    /// Whether an operator has asked for it. Only then may records enter a `consensus` keyspace, where a stray
    /// write could otherwise replace a chosen value.
    is_requested: bool,
    has_other_members: bool,
    /// Whether this start has written the file of original values.
    has_copied: bool,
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
        Conversion {
            placement,
            start_micros: others.fold(identity.born, u64::max),
            is_requested,
            has_other_members: file.members.len() > 1,
            has_copied: false,
        }
    }

    fn target_kind(&self, key: &[u8]) -> Kind {
        Kind::of(&self.placement.home(key).settings)
    }

    /// Whether `record` keeps its values and its expiry time in the keyspace of `key`.
    pub(super) fn is_lossless(&self, key: &[u8], record: &Record) -> bool {
        has_same_content(record, self.convert(record, self.target_kind(key)).as_ref())
    }

    /// Whether a concurrent sibling on another replica could replace the converted value of `record`.
    pub(super) fn may_lose_to_sibling(&self, key: &[u8], record: &Record) -> bool {
        self.has_other_members
            && record.kind().has_siblings()
            && !self.target_kind(key).has_siblings()
            && record.values().len() == 1
    }

    /// Whether `record` changes between dots and server vectors, so that replicas cannot order their versions.
    pub(super) fn loses_causality(&self, key: &[u8], record: &Record) -> bool {
        let (from, to) = (record.kind(), self.target_kind(key));
        self.has_other_members && from != to && from.has_siblings() && to.has_siblings()
    }

    /// Whether `record` becomes siblings or stops being siblings, while other members may have copies of it.
    pub(super) fn changes_ordering(&self, key: &[u8], record: &Record) -> bool {
        self.has_other_members
            && record.kind().has_siblings() != self.target_kind(key).has_siblings()
    }

    /// Returns the tombstone that replaces a set-aside `record`, so that older values on other replicas stay
    /// hidden. A stray write gets none, because it must not delete the cluster's value.
    pub(super) fn tombstone(&self, key: &[u8], record: &Record) -> Option<Record> {
        let kind = self.target_kind(key);
        (self.is_requested && record.kind() != kind).then(|| self.with_value(record, kind, None))
    }

    /// Hints that cannot be converted are discarded, and may be the only copies of sloppy writes.
    fn needs_copy(&self, Entry { key, record, is_hint, .. }: &Entry) -> bool {
        self.may_lose_to_sibling(key, record) || (*is_hint && !self.is_lossless(key, record))
    }

    /// Writes the values of all entries that need a copy to a file.
    fn copy_originals(&mut self, engine: &Lsm, boot: u64) -> Result<(), ReplicaError> {
        let what = "copies of values that the conversion may lose";
        write_commands(engine, &format!("{boot}-originals"), what, |visit| {
            let mut from = layout::data_start();
            loop {
                let page = engine.scan(&from, PAGE)?;
                let Some((last, _)) = page.last() else { return Ok(()) };
                from = layout::key_after(last);
                for (place, value) in page {
                    if let Some(entry) = Entry::decode(place, value)?
                        && self.needs_copy(&entry)
                    {
                        visit(&entry.key, entry.record)?;
                    }
                }
            }
        })?;
        self.has_copied = true;
        Ok(())
    }

    fn convert_entry(
        &self,
        engine: &Lsm,
        Entry { place, key, record, is_hint }: Entry,
        changes: &mut Changes,
    ) -> Result<(), ReplicaError> {
        let home = self.placement.home(&key);
        let (kind, target) = (Kind::of(&home.settings), layout::data(&home.keyspace, &key));
        if record.kind() == kind && (is_hint || place == target) {
            return Ok(());
        }
        let converted = self.convert(&record, kind);
        if !has_same_content(&record, converted.as_ref()) {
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
        match record {
            _ if record.kind() == kind => Some(record.clone()),
            _ if kind == Kind::Consensus && !self.is_requested => None,
            Record::Consensus(state) if state.accepted.is_none() => None,
            // Replicas with the same record create the same siblings.
            Record::Siblings(_) | Record::Branches(_) if kind.has_siblings() => {
                restored(record.digest(), kind, &record.values(), None)
            }
            _ => Some(self.with_value(record, kind, record.greatest())),
        }
    }

    /// Returns a record of `kind` with `value` and the version of `record`.
    fn with_value(&self, record: &Record, kind: Kind, value: Option<Bytes>) -> Record {
        let (stamp, lifetime) = (self.stamp(record), record.lifetime());
        let tag = Tag {
            // Restored values have the time 0, which is no valid counter.
            counter: Tag::counter_at(stamp.wall_micros).max(1),
            node: stamp.node.clone(),
            nonce: stamp.nonce,
        };
        match kind {
            Kind::Lww => Record::Lww { stamp, value }.with_lifetime(lifetime),
            Kind::Register => Record::Register { tag, value }.with_lifetime(lifetime),
            Kind::Consensus => accepted(tag, value, lifetime).into(),
            Kind::Siblings | Kind::Branches => {
                Record::converted_sibling(kind, &stamp, lifetime, value)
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
                let nonce = Nonce { epoch: writes, sequence: record.digest() };
                if let Some(micros) = record.converted_micros() {
                    // A microsecond later, it also supersedes a copy that was never converted.
                    return Stamp { wall_micros: micros.saturating_add(1), node: writer(), nonce };
                }
                let counter = record.counter().filter(|_| !self.is_requested).unwrap_or(0);
                Tag { counter, node: writer(), nonce }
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

fn has_same_content(original: &Record, converted: Option<&Record>) -> bool {
    let content = |record: &Record| (record.values(), record.lifetime().expires_ms);
    converted.map_or_default(content) == content(original)
}

/// The state of an acceptor that has voted for `value` in `ballot`.
fn accepted(mut ballot: Tag, value: Option<Bytes>, lifetime: Lifetime) -> Acceptor {
    // `EXPIRE` keeps the version of a write, and must still win over it.
    let revision = lifetime.revision.min((1 << REVISION_BITS) - 1);
    ballot.nonce.sequence = (ballot.nonce.sequence << REVISION_BITS) | revision;
    let ballot = Some(ballot);
    Acceptor {
        promised: ballot.clone(),
        accepted: ballot,
        item: value.map(|value| Item::new(value, lifetime.expires_ms)),
        writers: Vec::new(),
    }
}
