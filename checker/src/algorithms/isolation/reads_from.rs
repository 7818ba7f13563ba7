//! The reads-from relation: the version that each read returned, by key and by transaction.

use std::sync::OnceLock;

use rayon::prelude::*;

use super::table::{Key, Table, Txn};
use super::versions::Versions;

/// Keeps the few keys of a counterexample on one thread, because waking another would take longer.
pub(super) const MIN_KEYS_PER_THREAD: usize = 32;

/// A read that shows the initial version of a key, or one of another transaction.
#[derive(Clone, Copy)]
pub(super) struct Read {
    pub(super) txn: Txn,
    pub(super) step: u16,
    pub(super) key: u32,
    /// Whether `source` is the writer itself, which saves a cache miss, or the number of writers shown.
    is_direct: bool,
    source: u32,
}

/// The versions of one key, and its reads.
pub(super) struct KeyReads {
    /// The writer of each version after the initial one.
    pub(super) writers: Vec<Txn>,
    pub(super) reads: Vec<Read>,
}

impl KeyReads {
    /// Collects the reads of `key`, which has `index` in its table.
    pub(super) fn of(index: usize, key: &Key, versions: &Versions) -> KeyReads {
        let reads = versions.reads.iter().map(|(read, version)| {
            let writer = versions.all[*version].writer.filter(|_| !key.is_list);
            let (is_direct, source) = (writer.is_some(), writer.unwrap_or(*version as u32));
            Read { txn: read.txn, step: read.step, key: index as u32, is_direct, source }
        });
        let writers = versions.all.iter().filter_map(|version| version.writer).collect();
        KeyReads { writers, reads: reads.collect() }
    }
}

/// The reads of a table.
pub(super) struct ReadsFrom {
    pub(super) keys: Vec<KeyReads>,
    /// All reads by transaction, after the index at which each transaction starts. Built on first use.
    by_txn: OnceLock<(Vec<u32>, Vec<Read>)>,
}

impl ReadsFrom {
    pub(super) fn of(table: &Table<'_>) -> ReadsFrom {
        let of_key = |(index, key)| KeyReads::of(index, key, &Versions::infer(table, key, false));
        let keys: Vec<KeyReads> = table
            .keys
            .par_iter()
            .with_min_len(MIN_KEYS_PER_THREAD)
            .enumerate()
            .map(of_key)
            .collect();
        ReadsFrom::of_keys(keys)
    }

    pub(super) fn of_keys(keys: Vec<KeyReads>) -> ReadsFrom {
        ReadsFrom { keys, by_txn: OnceLock::new() }
    }

    fn sort_by_txn(&self) -> (Vec<u32>, Vec<Read>) {
        let all = || self.keys.iter().flat_map(|key| &key.reads);
        let mut reads: Vec<Read> = all().copied().collect();
        // A counting sort. Filling each range from its end leaves its start behind.
        let mut starts = vec![0; all().map(|read| read.txn as usize + 2).max().unwrap_or(0)];
        all().for_each(|read| starts[read.txn as usize] += 1);
        for txn in 1..starts.len() {
            starts[txn] += starts[txn - 1];
        }
        for read in all() {
            starts[read.txn as usize] -= 1;
            reads[starts[read.txn as usize] as usize] = *read;
        }
        (starts, reads)
    }

    /// Returns the reads of `txn` in any order; none for a node that is no transaction.
    pub(super) fn of_txn(&self, txn: Txn) -> &[Read] {
        let (starts, reads) = self.by_txn.get_or_init(|| self.sort_by_txn());
        let range = starts.get(txn as usize..txn as usize + 2);
        range.map_or(&[], |range| &reads[range[0] as usize..range[1] as usize])
    }

    /// Returns the transactions whose writes `read` shows, oldest first: one for each element of a list,
    /// and at most one for a register.
    pub(super) fn sources<'a>(&'a self, read: &'a Read) -> &'a [Txn] {
        if read.is_direct {
            return std::slice::from_ref(&read.source);
        }
        &self.keys[read.key as usize].writers[..read.source as usize]
    }
}
