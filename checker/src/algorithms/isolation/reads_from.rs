//! The reads-from relation: the version that each read returned, by key and by transaction.

use rayon::prelude::*;

use super::table::{Access, Key, Table, Txn};
use super::versions::Versions;

/// Keeps the few keys of a counterexample on one thread, because waking another would take longer.
const MIN_KEYS_PER_THREAD: usize = 32;

/// A read that shows the initial version of a key, or one of another transaction.
#[derive(Clone, Copy)]
pub(super) struct Read {
    pub(super) txn: Txn,
    pub(super) step: u16,
    pub(super) key: u32,
    /// Whether `source` is the writer itself, which saves a cache miss, or the number of writers shown.
    pub(super) is_direct: bool,
    source: u32,
}

impl Read {
    /// Returns a read of the register with index `key` that shows `writer`, or else the initial version.
    pub(super) fn of_register(key: usize, read: &Access, writer: Option<Txn>) -> Read {
        let (is_direct, source) = (writer.is_some(), writer.unwrap_or(0));
        Read { txn: read.txn, step: read.step, key: key as u32, is_direct, source }
    }

    /// Returns a read of the list with index `key` that shows `length` elements of others.
    pub(super) fn of_list(key: usize, read: &Access, length: usize) -> Read {
        Read { source: length as u32, ..Read::of_register(key, read, None) }
    }
}

/// The versions of one key, and its reads.
#[derive(Clone)]
pub(super) struct KeyReads {
    /// The writer of each version after the initial one.
    pub(super) writers: Vec<Txn>,
    pub(super) reads: Vec<Read>,
}

impl KeyReads {
    /// Collects the reads of `key`, which has `index` in its table.
    pub(super) fn of(index: usize, key: &Key, versions: &Versions) -> KeyReads {
        let reads = versions.reads.iter().map(|(read, version)| {
            if key.is_list {
                Read::of_list(index, read, *version)
            } else {
                Read::of_register(index, read, versions.all[*version].writer)
            }
        });
        let writers = versions.all.iter().filter_map(|version| version.writer).collect();
        KeyReads { writers, reads: reads.collect() }
    }
}

/// Items grouped by transaction.
pub(super) struct Grouped<T> {
    /// The index at which each transaction starts.
    starts: Vec<u32>,
    items: Vec<T>,
}

impl<T: Copy> Grouped<T> {
    fn of(all: impl Iterator<Item = (Txn, T)> + Clone, transactions: u32) -> Grouped<T> {
        // A counting sort. Filling each range from its end leaves its start behind.
        let mut starts = vec![0; transactions as usize + 1];
        all.clone().for_each(|(txn, _)| starts[txn as usize] += 1);
        for txn in 1..starts.len() {
            starts[txn] += starts[txn - 1];
        }
        let count = starts[transactions as usize] as usize;
        let mut items = all.clone().next().map_or_default(|(_, first)| vec![first; count]);
        all.for_each(|(txn, item)| {
            starts[txn as usize] -= 1;
            items[starts[txn as usize] as usize] = item;
        });
        Grouped { starts, items }
    }

    /// Returns the items of `txn` in any order; none for a node that is no transaction.
    pub(super) fn get(&self, txn: Txn) -> &[T] {
        let range = self.starts.get(txn as usize..txn as usize + 2);
        range.map_or(&[], |range| &self.items[range[0] as usize..range[1] as usize])
    }
}

/// The reads of a table.
pub(super) struct ReadsFrom {
    pub(super) keys: Vec<KeyReads>,
    /// The reads of each transaction.
    pub(super) reads: Grouped<Read>,
    /// The indexes of the keys that each transaction writes.
    pub(super) writes: Grouped<u32>,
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
        ReadsFrom::of_keys(table, keys)
    }

    pub(super) fn of_keys(table: &Table<'_>, keys: Vec<KeyReads>) -> ReadsFrom {
        let reads = keys.iter().flat_map(|key| &key.reads).map(|read| (read.txn, *read));
        let writes =
            (0..).zip(&keys).flat_map(|(at, key)| key.writers.iter().map(move |it| (*it, at)));
        let (reads, writes) = (Grouped::of(reads, table.len()), Grouped::of(writes, table.len()));
        ReadsFrom { keys, reads, writes }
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
