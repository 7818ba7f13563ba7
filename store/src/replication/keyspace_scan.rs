//! Reads all stored records, and compares each with the keyspace to which its key now belongs.

use bytes::Bytes;

use super::layout;
use super::replica::ReplicaError;
use super::version::{Kind, Record};
use crate::cluster::placement::Placement;
use crate::storage::engine::Engine;
use crate::storage::lsm::Lsm;

/// The number of records that are read at once.
const PAGE: usize = 256;

/// A stored record.
pub(crate) struct Stored {
    pub(crate) place: Bytes,
    pub(crate) keyspace: String,
    pub(crate) key: Bytes,
    pub(crate) record: Record,
    pub(crate) is_in_its_keyspace: bool,
    /// Whether it is in its keyspace, and has that keyspace's policy.
    pub(crate) matches: bool,
}

/// Returns all records of `engine` in the order of their storage keys, a page at a time.
pub(crate) fn pages(
    engine: &Lsm,
    placement: &Placement,
) -> impl Iterator<Item = Result<Vec<Stored>, ReplicaError>> {
    let mut from = layout::data_start();
    let mut next_page = move || {
        let mut pairs = engine.scan(&from, PAGE)?;
        pairs.retain(|(place, _)| *place < layout::data_end());
        let Some((last, _)) = pairs.last() else { return Ok(None) };
        from = layout::key_after(last);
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
