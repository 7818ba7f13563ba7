//! Restores an archive in two passes: the first checks the archive and the cluster, the second writes.

use std::collections::BTreeSet;
use std::io::Read;

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::loader::Loader;
use super::protocol::{BATCH_KEYS, KeyValues, Load, PAGE_BYTES};
use super::snapshot::split;
use super::version::is_restored;
use super::{ArchiveReader, BackupError, Cluster, ClusterSnapshot, Entry, Result, quoted, size};
use crate::replication::version::Kind;

/// What a restore accepts.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RestoreOptions {
    /// The cluster may have keys, which keep their values.
    pub merge: bool,
    /// Keys may get another keyspace or policy than they had.
    pub convert: bool,
    /// The keyspaces to restore; all if empty.
    pub keyspaces: Vec<String>,
}

/// A restore that has passed all checks, and has not written anything.
#[derive(Debug)]
pub struct Restore {
    cluster: Cluster,
    options: RestoreOptions,
    archive: u64,
    keys: u64,
    reads_first: bool,
    /// Hashes of the pairs under `consensus`, whose versions do not tell who wrote them.
    proposed: BTreeSet<u64>,
}

impl Restore {
    /// Reads the whole archive, and checks that it is intact and that the cluster can take it.
    pub fn check(
        cluster: Cluster,
        archive: ArchiveReader<impl Read>,
        options: RestoreOptions,
    ) -> Result<Restore> {
        let mut restore = Restore {
            cluster,
            options,
            archive: 0,
            keys: 0,
            reads_first: false,
            proposed: BTreeSet::new(),
        };
        let keyspaces = restore.check_archive(archive)?;
        restore.check_cluster(&keyspaces)?;
        Ok(restore)
    }

    /// The number of keys to restore.
    pub fn keys(&self) -> u64 {
        self.keys
    }

    /// Writes the keys of the archive that was checked to all their replicas. Returns how many
    /// kept another value instead. After an error, check and run it again.
    pub fn run(&self, mut archive: ArchiveReader<impl Read>) -> Result<u64> {
        let template =
            Load { archive: self.archive, reads_first: self.reads_first, ..Load::default() };
        let mut loader = Loader::new(&self.cluster, template);
        while let Some(batch) = self.next_batch(&mut archive)? {
            loader.write(&batch)?;
        }
        if archive.id() != self.archive {
            return Err(BackupError::Archive("the archive changed during the restore".to_owned()));
        }
        loader.finish()
    }

    fn next_batch(&self, archive: &mut ArchiveReader<impl Read>) -> Result<Option<Vec<KeyValues>>> {
        let (mut keys, mut bytes) = (Vec::new(), 0);
        while keys.len() < BATCH_KEYS
            && bytes < PAGE_BYTES
            && let Some(Entry { key, values, expires_ms, .. }) = self.next_selected(archive)?
        {
            bytes += size(&key, &values);
            keys.push(KeyValues { key, values, expires_ms });
        }
        Ok((!keys.is_empty()).then_some(keys))
    }

    fn next_selected(&self, archive: &mut ArchiveReader<impl Read>) -> Result<Option<Entry>> {
        let selected = &self.options.keyspaces;
        while let Some(mut entry) = archive.next_entry()? {
            if entry.keyspace.is_empty() {
                entry.keyspace = self.cluster.keyspace(&entry.key)?.0.name.as_str().into();
            }
            if selected.is_empty() || selected.iter().any(|name| *name == entry.keyspace) {
                return Ok(Some(entry));
            }
        }
        Ok(None)
    }

    /// Returns the keyspaces of the cluster that will get keys.
    fn check_archive(&mut self, mut archive: ArchiveReader<impl Read>) -> Result<BTreeSet<String>> {
        let mut moves = BTreeSet::new();
        while let Some(Entry { key, values, expires_ms, keyspace, kind }) =
            self.next_selected(&mut archive)?
        {
            let (target, target_kind) = self.cluster.keyspace(&key)?;
            let is_allowed =
                self.options.convert || (target.name == keyspace && target_kind == kind);
            if is_allowed {
                self.cluster.check_fits(&key, &values, expires_ms)?;
            }
            if target_kind == Kind::Consensus && !self.options.merge {
                self.proposed.extend(values.iter().map(|value| hash_pair(&key, value)));
            }
            moves.insert((is_allowed, (keyspace, kind), (&target.name, target_kind)));
            self.keys += 1;
        }
        self.archive = archive.id();
        let is_absent = |name: &&String| moves.iter().all(|(_, (from, _), _)| from != *name);
        if let Some(name) = self.options.keyspaces.iter().find(is_absent) {
            return Err(BackupError::Refused(format!(
                "the archive has no key of keyspace `{name}`"
            )));
        }
        let refused = moves.iter().filter(|(is_allowed, ..)| !is_allowed).map(|(_, from, to)| {
            format!("keys of `{}` ({}) would belong to `{}` ({})", from.0, from.1, to.0, to.1)
        });
        let refused = refused.collect::<Vec<_>>().join("; ");
        if !refused.is_empty() {
            let advice = "Give the cluster the keyspaces of the archive, or add --convert";
            return Err(BackupError::Refused(format!("{refused}. {advice}")));
        }
        Ok(moves.into_iter().map(|(_, _, (to, _))| to.clone()).collect())
    }

    /// Fails if a member is down, or if there are values that no restore of this archive wrote.
    fn check_cluster(&mut self, targets: &BTreeSet<String>) -> Result<()> {
        let mut snapshot = ClusterSnapshot::take(&self.cluster, &[])?;
        if self.options.merge {
            self.reads_first = true;
            return Ok(());
        }
        while let Some((place, record)) = snapshot.next_record()? {
            let (keyspace, key) = split(&place)?;
            if !self.options.keyspaces.is_empty() && !targets.contains(keyspace) {
                continue;
            }
            self.reads_first = true;
            let now_ms = self.cluster.description.now_ms.unwrap_or(0);
            if let Some(item) = record.record().item().filter(|item| item.is_live(now_ms))
                && !self.proposed.contains(&hash_pair(&key, &item.value))
                && !is_restored(self.archive, &record.record())
            {
                return Err(BackupError::Refused(format!(
                    "the cluster is not empty: it has key {}. Add --merge to restore only the keys \
                     that have no value",
                    quoted(&key)
                )));
            }
        }
        Ok(())
    }
}

fn hash_pair(key: &[u8], value: &[u8]) -> u64 {
    xxh3_64_with_seed(value, xxh3_64(key))
}
