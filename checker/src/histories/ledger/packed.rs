//! Transactions on integer registers, stored in a third of the space of nested lists.
//!
//! Each transaction and each step still has a [`List`] number. The lists are built on first use, a chunk
//! at a time, so only code that visits all transactions needs to know the packed form.

use std::sync::OnceLock;

use super::datum::{Datum, List, Text};

/// The number of the first packed list. The transactions come first, then their steps.
pub(super) const FIRST: u32 = 3 << 30;

/// How many lists are built at a time.
const CHUNK: usize = 256;

/// A read or a write.
#[derive(Clone, Copy)]
pub(crate) struct PackedStep {
    pub(crate) key: i64,
    pub(crate) value: i64,
    /// The index of its transaction.
    pub(crate) txn: u32,
    pub(crate) is_write: bool,
}

/// The packed transactions of a history.
#[derive(Clone)]
pub(super) struct Packed {
    /// The names of a read and of a write.
    names: [Text; 2],
    steps: Vec<PackedStep>,
    /// The steps of a transaction are `steps[starts[txn]..starts[txn + 1]]`.
    starts: Vec<u32>,
    chunks: Vec<OnceLock<Vec<Vec<Datum>>>>,
}

impl Packed {
    /// *Requires* fewer than 2^29 steps, and at least one for each transaction.
    pub(super) fn new(names: [Text; 2], mut steps: Vec<PackedStep>) -> Packed {
        if !steps.is_sorted_by_key(|step| step.txn) {
            steps.sort_by_key(|step| step.txn);
        }
        let mut starts = vec![0];
        for own in steps.chunk_by(|a, b| a.txn == b.txn) {
            starts.push(starts[starts.len() - 1] + own.len() as u32);
        }
        let chunks = vec![OnceLock::new(); (starts.len() + steps.len()).div_ceil(CHUNK)];
        Packed { names, steps, starts, chunks }
    }

    /// Returns the steps of `list`, if it is a packed transaction.
    pub(super) fn steps(&self, list: List) -> Option<&[PackedStep]> {
        let txn = list.0.checked_sub(FIRST)? as usize;
        let range = self.starts.get(txn..txn + 2)?;
        Some(&self.steps[range[0] as usize..range[1] as usize])
    }

    /// Returns the members of a packed list.
    #[cold]
    pub(super) fn items(&self, list: List) -> &[Datum] {
        let index = (list.0 - FIRST) as usize;
        let build =
            || (index - index % CHUNK..).take(CHUNK).map_while(|it| self.unpack(it)).collect();
        &self.chunks[index / CHUNK].get_or_init(build)[index % CHUNK]
    }

    fn unpack(&self, index: usize) -> Option<Vec<Datum>> {
        let transactions = self.starts.len() - 1;
        if index < transactions {
            let steps = self.starts[index]..self.starts[index + 1];
            return Some(
                steps.map(|step| Datum::List(List(FIRST + transactions as u32 + step))).collect(),
            );
        }
        let PackedStep { key, value, is_write, .. } = *self.steps.get(index - transactions)?;
        Some(vec![
            Datum::Text(self.names[usize::from(is_write)]),
            Datum::Int(key),
            Datum::Int(value),
        ])
    }
}
