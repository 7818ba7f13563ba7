//! Imports keys by ordinary writes, which replace the values that the keys have.
//!
//! Under server vectors, each write through a node replaces the one before. So such siblings are loaded
//! as one record, as in a restore.

use std::collections::BTreeMap;

use bytes::Bytes;
use resp::Reply;

use super::cluster::refuse;
use super::connection::{Connection, retry};
use super::loader::Loader;
use super::protocol::{BATCH_KEYS, KeyValues, Load, PAGE_BYTES};
use super::{BackupError, Cluster, Result, size};
use crate::operation::has_expired;
use crate::replication::version::{Kind, RECORD_BYTES};

/// The number of keys whose siblings are read at once; each may have a megabyte of them.
const READ_WINDOW: usize = 16;

/// Writes keys to a cluster in batches. Call [`Import::flush`] after the last.
pub struct Import {
    cluster: Cluster,
    connection: Connection,
    batch: BTreeMap<Bytes, (Vec<Bytes>, Option<u64>)>,
    batch_bytes: usize,
    expired: u64,
}

impl Import {
    /// Begins an import.
    pub fn new(cluster: Cluster) -> Import {
        let connection = Connection::to(&cluster.endpoint);
        Import { cluster, connection, batch: BTreeMap::new(), batch_bytes: 0, expired: 0 }
    }

    /// The number of values that were skipped, because they had expired before the import began.
    pub fn expired(&self) -> u64 {
        self.expired
    }

    /// Fails if the cluster would refuse these values, or keep only some of them. The expiry time is
    /// in milliseconds since 1970.
    pub fn check(&self, key: &[u8], values: &[Bytes], expires_ms: Option<u64>) -> Result<()> {
        self.cluster.check_fits(key, values, expires_ms)?;
        let (keyspace, kind) = self.cluster.keyspace(key)?;
        let problem = match kind {
            _ if values.is_empty() => "has no value",
            _ if expires_ms.is_some_and(|ms| ms.cast_signed() <= 0) => {
                "has an expiry time that is out of range"
            }
            Kind::Register | Kind::Lww | Kind::Consensus => return Ok(()),
            _ if values.len() as u64 > keyspace.max_siblings => {
                "has more values than `max-siblings`"
            }
            _ if size(&[], values) >= RECORD_BYTES => "has siblings of 1 MiB or more",
            _ => return Ok(()),
        };
        Err(refuse(key, problem))
    }

    /// Gives `key` exactly these values, at the latest with the next flush.
    pub fn add(&mut self, key: Bytes, values: Vec<Bytes>) -> Result<()> {
        self.add_expiring(key, values, None)
    }

    /// [`Import::add`] with an expiry time, in milliseconds since 1970.
    pub fn add_expiring(
        &mut self,
        key: Bytes,
        values: Vec<Bytes>,
        expires_ms: Option<u64>,
    ) -> Result<()> {
        self.check(&key, &values, expires_ms)?;
        // Writing it would delete the key's current value.
        if has_expired(expires_ms, self.cluster.description.now_ms.unwrap_or(0)) {
            self.expired += 1;
            return Ok(());
        }
        self.batch_bytes += size(&key, &values);
        self.batch.insert(key, (values, expires_ms));
        if self.batch.len() >= BATCH_KEYS || self.batch_bytes >= PAGE_BYTES {
            self.flush()?;
        }
        Ok(())
    }

    /// Returns when all keys added so far are acknowledged.
    pub fn flush(&mut self) -> Result<()> {
        self.load_branches()?;
        retry(|| self.write_batch())?;
        self.batch.clear();
        self.batch_bytes = 0;
        Ok(())
    }

    /// Loads the siblings with server vectors, and takes them out of the batch.
    fn load_branches(&mut self) -> Result<()> {
        let mut keys = Vec::new();
        for (key, (values, expires_ms)) in &self.batch {
            if values.len() > 1 && self.cluster.keyspace(key)?.1 == Kind::Branches {
                keys.push(KeyValues {
                    key: key.clone(),
                    values: values.clone(),
                    expires_ms: *expires_ms,
                });
            }
        }
        let template = Load { reads_first: true, replaces: true, ..Load::default() };
        let mut loader = Loader::new(&self.cluster, template);
        loader.write(&keys)?;
        loader.finish()?;
        for KeyValues { key, .. } in keys {
            self.batch.remove(&key);
        }
        Ok(())
    }

    fn write_batch(&mut self) -> Result<()> {
        // Round `n` writes sibling `n` of each key, because a node runs only distinct keys concurrently.
        let mut rounds =
            vec![Vec::new(); self.batch.values().map(|it| it.0.len()).max().unwrap_or(0)];
        let mut siblings = Vec::new();
        for (key, (values, expires_ms)) in &self.batch {
            match self.cluster.keyspace(key)?.1 {
                Kind::Siblings | Kind::Branches => siblings.push((key, values)),
                _ => {
                    let mut request = vec!["SET".into(), key.clone(), values[0].clone()];
                    request.extend(
                        expires_ms.iter().flat_map(|ms| ["PXAT".into(), ms.to_string().into()]),
                    );
                    rounds[0].push(request);
                }
            }
        }
        for window in siblings.chunks(READ_WINDOW) {
            let reads = window.iter().map(|&(key, _)| vec!["KV.GET".into(), key.clone()]);
            let replies = self.connection.pipeline(&reads.collect::<Vec<_>>())?;
            for (&(key, values), reply) in window.iter().zip(&replies) {
                // Writes with the same context replace what was read, but not each other.
                let context = context(reply)?;
                for (round, value) in rounds.iter_mut().zip(values.iter().cloned()) {
                    let (key, context) = (key.clone(), context.clone());
                    round.push(vec!["KV.PUT".into(), key, value, "CONTEXT".into(), context]);
                }
            }
        }
        rounds.iter().try_for_each(|writes| self.connection.pipeline(writes).map(drop))
    }
}

/// Copies the context out of a reply to `KV.GET`, so that its values can be freed.
fn context(reply: &Reply) -> Result<Bytes> {
    if let Reply::Array(parts) = reply
        && let Some(Reply::Bulk(context)) = parts.first()
    {
        return Ok(Bytes::copy_from_slice(context));
    }
    Err(BackupError::Cluster("KV.GET returned no context".to_owned()))
}
