//! Infers what registers may have held before the history began.
//!
//! A value that is read and never written is the initial one, or else garbage. A value that is also written
//! may still be the initial one. There are three signs of that, and it takes two, because each alone is
//! also part of ordinary anomalies:
//!
//! - a read of it began before any write of the key was acknowledged;
//! - that read ended before any write of the value began;
//! - the value is 0, some key evidently began with a value, or an unknown operation came first.
//!
//! A failed or intermediate write installs no version, so it counts only if no other write has the value.
//! A read of such a *discarded* value is G1a or G1b unless the value is the initial one, and the first sign
//! suffices to doubt that anomaly. It says nothing about other keys, and only one value of a key gets this
//! doubt. Later reads get none, because every aborted read would then be unknown unless its key is also
//! read as empty.

use hashbrown::HashMap;
use rayon::prelude::*;
use smallvec::SmallVec;

use super::{Access, Key, Table, Txn, Unwritten};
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
        key.maybe_initial.extend(values.filter(|value| is_preloaded || *value == Datum::Int(0)));
        key.maybe_initial.sort_unstable();
        key.maybe_initial.dedup();
    }
    table.keys = keys;
}

/// Sets the initial value of `key` if a read shows it. Otherwise records a discarded value that may be the
/// initial one, and returns the values with any of the first two signs, each with their number.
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
    let installed = writers_by_value(key.installed_writes(table));
    let discarded =
        writers_by_value(updates.clone().filter(|it| !installed.contains_key(&it.value)));
    let writers = |value: &Datum| installed.get(value).or_else(|| discarded.get(value));
    let reads =
        || key.by_transaction().flat_map(|steps| steps.iter().take_while(|it| !it.is_write()));
    let unwritten = reads().map(|read| read.value).find(|value| writers(value).is_none());
    if let Some(value) = unwritten {
        let text = shown(&table.ledger.value(value));
        key.initial = value;
        key.doubt.get_or_insert(Reason::InitialValue.because(format!(
            "it held {text}, which no transaction wrote; pass --initial {text} if all keys started with that value"
        )));
        return Vec::new();
    }
    let settled = updates.clone().filter_map(|write| table.entry(write.txn).returned()).min();
    let signs = |read: &Access| {
        let (reader, is_timed) = (table.entry(read.txn), table.has_real_time());
        let is_early = !is_timed || settled.is_none_or(|line| reader.invoked < line);
        let writer = writers(&read.value).into_iter().flatten().find(|txn| **txn != read.txn);
        let is_premature = writer.is_none_or(|txn| is_timed && reader.precedes(table.entry(*txn)));
        // Without real time, a late read may see the initial state too.
        let is_unexplained_zero =
            read.value == Datum::Int(0) && discarded.contains_key(&read.value);
        (read.value, (u8::from(is_early) + u8::from(is_premature)).max(is_unexplained_zero.into()))
    };
    let others = || reads().filter(|read| read.value != key.initial);
    let candidates = others().map(signs).filter(|(_, signs)| *signs > 0).collect();
    let doubted = others()
        .find(|read| discarded.contains_key(&read.value))
        .filter(|read| updates.clone().all(|it| table.client_order(it.txn, read.txn).is_none()))
        .map(|read| read.value);
    key.maybe_initial.extend(doubted);
    candidates
}

fn writers_by_value<'a>(
    writes: impl Iterator<Item = &'a Access>,
) -> HashMap<Datum, SmallVec<Txn, 2>> {
    let mut by_value = HashMap::<_, SmallVec<_, 2>>::new();
    for write in writes {
        by_value.entry(write.value).or_default().push(write.txn);
    }
    by_value
}
