//! Turns what is readable in a damaged data directory into entries, and reports the rest.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;

use super::snapshot::split;
use super::{BackupError, Entry, Result, quoted};
use crate::replication::handoff::hint_parts;
use crate::replication::layout;
use crate::replication::merkle::Bucket;
use crate::replication::version::Encoded;
use crate::storage::lsm::salvage::{Recovered, Salvage};
use crate::storage::lsm::vfs::SystemDisk;

/// One result of [`salvage`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Salvaged {
    /// A key with its newest readable values.
    Entry(Entry),
    /// A key whose newest write or deletion may be lost, so that an older state reappears.
    Outdated(Bytes),
    /// A description of damage, and of what is lost with it.
    Damage(String),
}

/// Reads a data directory without changing it, and passes all results to `each`, with the fraction
/// of the work that is done. *Requires* that no node uses the directory.
pub fn salvage(path: &Path, each: &mut dyn FnMut(Salvaged, f64) -> Result<()>) -> Result<()> {
    let salvage = Salvage::open(Arc::new(SystemDisk), path).map_err(io::Error::other)?;
    // A hint may be the only copy of a write that a sloppy quorum acknowledged.
    let mut hints = BTreeMap::new();
    salvage.scan(&layout::hints_start(), |found, _| {
        if layout::hint_place(&found.key).is_none() {
            return Ok(());
        }
        for (key, record) in found.values.iter().cloned().filter_map(hint_parts) {
            match Encoded::read(record) {
                Ok(hint) => {
                    let joined = hints.remove(&key).into_iter().fold(hint, Encoded::join);
                    hints.insert(key, joined);
                }
                Err(_) => each(invalid(&found.key), 0.0)?,
            }
        }
        Ok::<_, BackupError>(())
    })?;
    let damage = salvage.scan(&[], |found, done| {
        if !found.key.starts_with(&layout::data_start()) {
            return Ok(());
        }
        let Some((keyspace, key, record)) = decode(&found) else {
            return each(invalid(&found.key), done);
        };
        if found.may_be_outdated {
            each(Salvaged::Outdated(key.clone()), done)?;
        }
        let record = hints.remove(&key).into_iter().fold(record, Encoded::join);
        Entry::of(keyspace, key, &record).map_or(Ok(()), |it| each(Salvaged::Entry(it), done))
    })?;
    let hints = hints.into_iter().filter_map(|(key, record)| Entry::of("", key, &record));
    let mut rest = hints.map(Salvaged::Entry).chain(damage.into_iter().map(Salvaged::Damage));
    rest.try_for_each(|result| each(result, 1.0))
}

/// The keyspace, the client's key, and the join of all versions found.
fn decode(found: &Recovered) -> Option<(&str, Bytes, Encoded)> {
    let (keyspace, key) = split(&found.key).ok()?;
    layout::data_key(keyspace, &found.key).filter(|(bucket, _)| *bucket == Bucket::of(&key))?;
    let records = found.values.iter().map(|value| Encoded::read(value.clone()).ok());
    let record = records.collect::<Option<Vec<_>>>()?.into_iter().reduce(Encoded::join)?;
    Some((keyspace, key, record))
}

fn invalid(place: &[u8]) -> Salvaged {
    Salvaged::Damage(format!("lost: the entry at {}, which is not a valid record", quoted(place)))
}
