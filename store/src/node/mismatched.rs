//! Sets aside records that do not match the keyspaces of the cluster, so that they cannot prevent a start.
//!
//! These are the records that cannot be [converted](super::conversion).

use super::claim;
use super::conversion::Conversion;
use crate::backup::set_aside::write_commands;
use crate::cluster::placement::Placement;
use crate::replication::keyspace_scan::{Stored, pages};
use crate::replication::layout;
use crate::replication::replica::ReplicaError;
use crate::replication::version::Record;
use crate::storage::engine::{Batch, Engine};
use crate::storage::lsm::Lsm;

/// How certain it is that a mismatch is the fault of the records, and not a mistake in the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Certainty {
    /// The keyspaces come from a new or edited file.
    Unconfirmed,
    /// These are the keyspaces of the cluster.
    Confirmed,
}

/// Moves all mismatched records to a file. *Requires* that `placement` has the keyspaces of the cluster.
pub(super) async fn set_aside(
    engine: &Lsm,
    placement: &Placement,
    conversion: Option<&Conversion<'_>>,
    boot: u64,
) -> Result<(), ReplicaError> {
    let what = "records that do not match the keyspaces";
    write_commands(engine, &format!("{boot}-keyspaces"), what, |visit| {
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
    Ok(())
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
