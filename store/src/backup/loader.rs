//! Writes batches of keys to all their replicas, and leaves out those whose keyspace changes meanwhile.

use bytes::Bytes;

use super::connection::{Connection, retry};
use super::protocol::{KeyValues, Load, Operation};
use super::{BackupError, Cluster, Result, quoted};

pub(super) struct Loader<'a> {
    /// The cluster as it was when the keys were checked.
    checked: &'a Cluster,
    /// Its description after the last failure.
    latest: Cluster,
    connection: Connection,
    /// A request without keys.
    template: Load,
    /// The number of keys that kept another value.
    kept: u64,
    /// The first key that was left out, and the number of all.
    left_out: Option<(Bytes, u64)>,
}

impl Loader<'_> {
    pub(super) fn new(checked: &Cluster, template: Load) -> Loader<'_> {
        let connection = Connection::to(&checked.endpoint);
        Loader { checked, latest: checked.clone(), connection, template, kept: 0, left_out: None }
    }

    /// Halves the batch after each failure, because a slow replica may not store it within a deadline.
    pub(super) fn write(&mut self, mut batch: &[KeyValues]) -> Result<()> {
        let mut count = batch.len();
        while !batch.is_empty() {
            count = count.min(batch.len());
            retry(|| {
                let Err(error) = self.send(&batch[..count]) else { return Ok(()) };
                count = count.div_ceil(2);
                self.latest = Cluster::connect_to(&self.checked.endpoint)?;
                Err(error)
            })?;
            batch = &batch[count..];
        }
        Ok(())
    }

    fn send(&mut self, batch: &[KeyValues]) -> Result<()> {
        let is_unchanged = |it: &KeyValues| self.checked.has_same_keyspace(&self.latest, &it.key);
        let (keys, changed): (Vec<_>, Vec<_>) = batch.iter().cloned().partition(is_unchanged);
        let keyspaces_digest = self.latest.description.keyspaces_digest;
        let load = Load { keys, keyspaces_digest, ..self.template };
        self.kept += self.connection.call::<u64>(Operation::Load(load))?;
        for KeyValues { key, .. } in changed {
            self.left_out.get_or_insert((key, 0)).1 += 1;
        }
        Ok(())
    }

    /// Returns the number of keys that kept another value. Fails if keys were left out.
    pub(super) fn finish(self) -> Result<u64> {
        let Some((key, count)) = self.left_out else { return Ok(self.kept) };
        Err(BackupError::Refused(format!(
            "keys whose keyspace was dropped or changed meanwhile were left out: {count}, such as {}",
            quoted(&key)
        )))
    }
}
