//! Decides whether any read could have shown the effect of an update.
//!
//! That takes an answered read which ended after an update of the same object began. Where the object of an operation
//! is not certain, all operations count as those of one object.

use hashbrown::HashMap;

use crate::event::Function;
use crate::histories::objects::{Effect, object_effect};
use crate::ledger::{Datum, Entry, Ledger, Text};

/// The key of an operation, and that of its step if it is a transaction.
type Object = (Option<Text>, Datum);

/// What has been done to one object, in the order of invocations.
#[derive(Default)]
struct Accesses {
    has_update: bool,
    last_read_end: u32,
}

/// Whether one of `entries`, which are in the order of their invocations, could have shown an update among them.
pub(super) fn may_show_update<'l>(
    ledger: &Ledger,
    entries: impl Iterator<Item = &'l Entry>,
) -> bool {
    let functions = || ledger.functions().iter();
    let has_objects = functions().all(|it| *it == Function::Txn) || functions().all(is_on_one_key);
    let mut objects = HashMap::<Object, Accesses>::new();
    let mut completes_pair = |entry: &Entry, step_key: Datum, is_read: bool| {
        let object = if has_objects { (entry.key, step_key) } else { (None, Datum::Nil) };
        let accesses = objects.entry(object).or_default();
        if is_read && entry.is_ok() {
            accesses.last_read_end = accesses.last_read_end.max(entry.completed);
        }
        accesses.has_update |= !is_read;
        accesses.has_update && accesses.last_read_end > entry.invoked
    };
    entries.into_iter().any(|entry| match ledger.function(entry) {
        Function::Txn => steps(ledger, entry)
            .any(|step| step.is_none_or(|(key, is_read)| completes_pair(entry, key, is_read))),
        function => completes_pair(entry, Datum::Nil, is_read(function)),
    })
}

pub(super) fn is_read(function: &Function) -> bool {
    match function {
        Function::Read | Function::ReadReplica | Function::Dequeue | Function::Drain => true,
        Function::Other(name) => object_effect(name) == Some(Effect::Read),
        _ => false,
    }
}

fn is_on_one_key(function: &Function) -> bool {
    !matches!(function, Function::Txn | Function::Transfer | Function::Other(_))
}

/// Returns the key of each step and whether it reads, or `None` for a step that may touch any key.
fn steps<'l>(
    ledger: &'l Ledger,
    entry: &Entry,
) -> impl Iterator<Item = Option<(Datum, bool)>> + use<'l> {
    let words = ledger.words();
    let lists = [entry.argument, entry.reply].map(|it| words.members(it).unwrap_or_default());
    lists.into_iter().flatten().map(|step| {
        let [Datum::Text(name) | Datum::Literal(name), key, ..] = words.members(*step)? else {
            return None;
        };
        match (words.str(*name).trim_start_matches(':'), key) {
            (_, Datum::List(_)) => None,
            ("r" | "read", _) => Some((*key, true)),
            ("w" | "write" | "append", _) => Some((*key, false)),
            _ => None,
        }
    })
}
