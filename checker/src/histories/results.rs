//! Finds the updates that return more than an acknowledgement.
//!
//! Checkers either interpret the result of a read or report it as unsupported. They need no result
//! from an update, so one that is there could go unnoticed.

use std::cell::LazyCell;

use hashbrown::{HashMap, HashSet};

use crate::event::Function;
use crate::ledger::{Datum, Entry, Ledger};

const ACKNOWLEDGEMENTS: [&str; 7] = ["", "ok", "done", "success", "acquired", "released", "stored"];

/// Whether `word`, as the result of an update, only says that it succeeded.
pub(crate) fn is_acknowledgement(word: &str) -> bool {
    ACKNOWLEDGEMENTS.iter().any(|known| word.eq_ignore_ascii_case(known))
}

/// Whether `entry` returned something other than an acknowledgement or its argument.
pub(crate) fn has_result(ledger: &Ledger, entry: &Entry) -> bool {
    match entry.replied().filter(|reply| *reply != entry.argument) {
        None | Some(Datum::Nil | Datum::Bool(true)) => false,
        Some(Datum::Text(text) | Datum::Literal(text)) => {
            !is_acknowledgement(ledger.words().str(text).trim_start_matches(':'))
        }
        Some(_) => true,
    }
}

/// Whether `entry` is an `f` that returned a number other than its argument.
pub(crate) fn returns_number(ledger: &Ledger, entry: &Entry, f: &Function) -> bool {
    has_result(ledger, entry) && ledger.function(entry) == f && ledger.is_number(entry.reply)
}

/// Returns the numbers of the updates with a result that their datatype does not need.
pub(crate) fn optional_results(ledger: &Ledger) -> Vec<u32> {
    let keyspace = |entry| ledger.key(entry).split_once(':').map(|(name, _)| name);
    let mut watched = HashSet::new();
    if ledger.functions().iter().any(|f| f.name() == "watch") {
        let requests = ledger.entries().iter().filter(|it| ledger.function(it).name() == "watch");
        watched.extend(requests.map(keyspace));
    }
    let registers = LazyCell::new(|| {
        let reads =
            ledger.entries().iter().filter(|it| returns_number(ledger, it, &Function::Read));
        reads.map(|read| read.key).collect::<HashSet<_>>()
    });
    let cas_echoes = LazyCell::new(|| keys_with_cas_echoes(ledger));
    let optional = (0..).zip(ledger.entries()).filter(|(_, entry)| {
        // The updates of watched keys return revisions.
        has_result(ledger, entry)
            && is_optional(ledger, entry, || registers.contains(&entry.key))
            && !(*ledger.function(entry) == Function::Cas && cas_echoes.contains(ledger.key(entry)))
            && !watched.contains(&keyspace(entry))
    });
    optional.map(|(number, _)| number).collect()
}

/// Returns the keys on which all results of `cas` repeat the old value, or all the new one.
fn keys_with_cas_echoes(ledger: &Ledger) -> HashSet<&str> {
    let mut repeated = HashMap::new();
    for entry in ledger.entries() {
        if *ledger.function(entry) == Function::Cas
            && has_result(ledger, entry)
            && !ledger.was_declined(entry)
        {
            let operands = ledger.words().members(entry.argument).unwrap_or_default();
            let [old, new] = repeated.entry(ledger.key(entry)).or_insert([true; 2]);
            *old &= operands.first() == Some(&entry.reply);
            *new &= operands.last() == Some(&entry.reply);
        }
    }
    repeated.into_iter().filter_map(|(key, [old, new])| (old || new).then_some(key)).collect()
}

/// The match is exhaustive, so that a new operation must be classified.
fn is_optional(ledger: &Ledger, entry: &Entry, is_register: impl Fn() -> bool) -> bool {
    match ledger.function(entry) {
        // A list holds the replaced siblings, or the steps of a transaction.
        Function::Write | Function::Delete => {
            !matches!(entry.reply, Datum::List(_))
                || ledger.field_names(entry.reply).next().is_some()
                || is_register()
        }
        Function::Cas | Function::Acquire | Function::Release => !ledger.was_declined(entry),
        Function::Add | Function::Remove | Function::Append | Function::Enqueue => true,
        // A client may choose the transfer itself, and record it only in the completion.
        Function::Transfer => !entry.argument.is_nil(),
        Function::Read
        | Function::ReadReplica
        | Function::Dequeue
        | Function::Drain
        | Function::Generate
        | Function::Txn
        | Function::Other(_) => false,
    }
}

/// Replaces each optional result by the operation's argument.
pub(super) fn erase(ledger: &mut Ledger) {
    for number in optional_results(ledger) {
        let entry = ledger.entry_mut(number);
        entry.reply = entry.argument;
    }
}
