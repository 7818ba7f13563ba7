//! Sets aside records that do not match the keyspaces of the cluster, so that they cannot prevent a start.
//!
//! Earlier releases stored such records if the files of the nodes differed. Others cannot be
//! [converted](super::conversion).

use std::collections::BTreeSet;

use bytes::Bytes;

use super::conversion::Conversion;
use super::{claim, leftovers};
use crate::cluster::placement::Placement;
use crate::replication::layout;
use crate::replication::replica::ReplicaError;
use crate::replication::version::{Kind, Record};
use crate::storage::engine::{Batch, Engine};
use crate::storage::lsm::Lsm;

/// The number of records that are read at once.
const PAGE: usize = 256;

/// How certain it is that a mismatch is the fault of the records, and not a mistake in the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Certainty {
    /// The keyspaces come from a new or edited file.
    Unconfirmed,
    /// An earlier release recorded the same names, and no policies.
    Names,
    /// These are the keyspaces of the cluster.
    Confirmed,
}

/// A stored record.
struct Stored {
    place: Bytes,
    keyspace: String,
    key: Bytes,
    record: Record,
    is_in_its_keyspace: bool,
    matches: bool,
}

/// Moves all mismatched records to a file. Returns `false`, with nothing changed, if the configuration
/// may be what is wrong.
pub(super) async fn set_aside(
    engine: &Lsm,
    placement: &Placement,
    certainty: Certainty,
    conversion: Option<&Conversion<'_>>,
    boot: u64,
) -> Result<bool, ReplicaError> {
    match certainty {
        Certainty::Confirmed => {}
        Certainty::Names if has_records_of_each_policy(engine, placement)? => {}
        _ => return Ok(false),
    }
    let what = "records that do not match the keyspaces";
    leftovers::write_commands(engine, &format!("{boot}-keyspaces"), what, |visit| {
        pages(engine, placement).try_for_each(|page| {
            page?.into_iter().filter(|it| !it.matches).try_for_each(|it| visit(&it.key, it.record))
        })
    })?;
    for page in pages(engine, placement) {
        let mut entries = Vec::new();
        for Stored { place, key, record, .. } in page?.into_iter().filter(|it| !it.matches) {
            let target = layout::data(&placement.home(&key).keyspace, &key);
            let is_vacant = target == place || engine.get(&target)?.is_none();
            entries.push((place, None));
            if is_vacant
                && let Some(tombstone) = conversion.and_then(|it| it.tombstone(&key, &record))
            {
                entries.push((target, Some(tombstone.encode())));
            }
        }
        if !entries.is_empty() {
            claim::write(engine, Batch { entries }).await?;
        }
    }
    Ok(true)
}

/// Calls `visit` with each mismatched record and its key.
pub(super) fn for_each(
    engine: &Lsm,
    placement: &Placement,
    mut visit: impl FnMut(&[u8], &Record),
) -> Result<(), ReplicaError> {
    for page in pages(engine, placement) {
        page?.iter().filter(|it| !it.matches).for_each(|it| visit(&it.key, &it.record));
    }
    Ok(())
}

/// Whether each keyspace with records has some of its configured policy.
fn has_records_of_each_policy(engine: &Lsm, placement: &Placement) -> Result<bool, ReplicaError> {
    let (mut matching, mut others) = (BTreeSet::new(), BTreeSet::new());
    for page in pages(engine, placement) {
        for stored in page?.into_iter().filter(|it| it.is_in_its_keyspace) {
            let keyspaces = if stored.matches { &mut matching } else { &mut others };
            keyspaces.insert(stored.keyspace);
        }
    }
    Ok(others.is_subset(&matching))
}

fn pages(
    engine: &Lsm,
    placement: &Placement,
) -> impl Iterator<Item = Result<Vec<Stored>, ReplicaError>> {
    let mut from = layout::data_start();
    let mut next_page = move || {
        let mut pairs = engine.scan(&from, PAGE)?;
        pairs.retain(|(place, _)| *place < layout::data_end());
        let Some((last, _)) = pairs.last() else { return Ok(None) };
        from = layout::after(last);
        pairs.into_iter().map(|pair| decode(placement, pair)).collect::<Result<_, _>>().map(Some)
    };
    std::iter::from_fn(move || next_page().transpose())
}

fn decode(placement: &Placement, (place, value): (Bytes, Bytes)) -> Result<Stored, ReplicaError> {
    let invalid = || ReplicaError::Misplaced { place: place.escape_ascii().to_string() };
    let keyspace = layout::keyspace_of(&place).ok_or_else(invalid)?.to_owned();
    let (_, key) = layout::data_key(&keyspace, &place).ok_or_else(invalid)?;
    let (home, record) = (placement.home(&key), Record::decode_shared(&value)?);
    let is_in_its_keyspace = *home.keyspace == *keyspace;
    let matches = is_in_its_keyspace && record.kind() == Kind::of(&home.settings);
    Ok(Stored { place, keyspace, key, record, is_in_its_keyspace, matches })
}
