//! Infers what registers may have held before the history began.
//!
//! A value that is read and never written is the initial one, or else garbage. A value that is also written
//! may still be the initial one. There are three signs of that, and it takes two, because each alone is
//! also part of ordinary anomalies:
//!
//! - a read of it began before any write of the key was acknowledged;
//! - that read ended before any write of the value began;
//! - the value is 0, some key evidently began with a value, or an unknown operation came first.

use hashbrown::HashMap;
use rayon::prelude::*;

use super::{Access, Key, Table, Unwritten};
use crate::gaps::reason::Reason;
use crate::histories::prose::steps::shown;
use crate::ledger::Datum;

/// Sets the initial values of the registers of `table` that are not known to begin with the given one.
pub(super) fn infer(table: &mut Table<'_>) {
    let mut keys = std::mem::take(&mut table.keys);
    let candidates: Vec<_> = keys.par_iter_mut().map(|key| candidates(table, key)).collect();
    let is_preloaded = keys.iter().any(|key| key.initial != table.ledger.initial(None))
        || candidates.iter().flatten().any(|(_, signs)| *signs == 2);
    for (key, candidates) in keys.iter_mut().zip(candidates) {
        let is_preloaded = is_preloaded || key.unwritten == Unwritten::Elsewhere;
        let values = candidates.into_iter().map(|(value, _)| value);
        key.maybe_initial =
            values.filter(|value| is_preloaded || *value == Datum::Int(0)).collect();
        key.maybe_initial.sort_unstable();
        key.maybe_initial.dedup();
    }
    table.keys = keys;
}

/// Sets the initial value of `key` if a read shows it. Otherwise returns the values with any of the first
/// two signs, each with their number.
fn candidates(table: &Table<'_>, key: &mut Key) -> Vec<(Datum, u8)> {
    let is_given = |access: &&Access| access.value == key.initial;
    let mut given = key.accesses.iter().filter(is_given).filter(|it| !table.has_failed(it.txn));
    if key.is_list
        || key.unwritten == Unwritten::Garbage
        || given.clone().next().is_some() && !given.any(Access::is_write)
    {
        return Vec::new();
    }
    let updates = key.accesses.iter().filter(|access| access.is_write());
    let mut writers = HashMap::<Datum, smallvec::SmallVec<_, 2>>::new();
    for write in updates.clone() {
        writers.entry(write.value).or_default().push(write.txn);
    }
    let reads =
        || key.by_transaction().flat_map(|steps| steps.iter().take_while(|it| !it.is_write()));
    let unwritten = reads().map(|read| read.value).find(|value| !writers.contains_key(value));
    if let Some(value) = unwritten {
        let text = shown(&table.ledger.value(value));
        key.initial = value;
        key.doubt.get_or_insert(Reason::InitialValue.because(format!(
            "it held {text}, which no transaction wrote; pass --initial {text} if all keys started with that value"
        )));
        return Vec::new();
    }
    let settled = updates.filter_map(|write| table.entry(write.txn).returned()).min();
    let is_zero_installed = key.installed_values(table).any(|value| value == Datum::Int(0));
    let signs = |read: &Access| {
        let (reader, is_timed) = (table.entry(read.txn), table.has_real_time());
        let is_early = !is_timed || settled.is_none_or(|line| reader.invoked < line);
        let writer = writers[&read.value].iter().find(|txn| **txn != read.txn);
        let is_premature = writer.is_none_or(|txn| is_timed && reader.precedes(table.entry(*txn)));
        // Without real time, a late read may see the initial state too.
        let is_unexplained_zero = read.value == Datum::Int(0) && !is_zero_installed;
        (read.value, (u8::from(is_early) + u8::from(is_premature)).max(is_unexplained_zero.into()))
    };
    reads().map(signs).filter(|(value, signs)| *signs > 0 && *value != key.initial).collect()
}
