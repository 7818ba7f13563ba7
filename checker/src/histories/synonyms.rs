//! Translates other tools' names for the operations on counters and locks.
//!
//! Parsers keep these names, because custom models use them too. Some tests also pass a key as the
//! argument of `inc` or `lock`, so a key is translated only if all its operations fit.

use hashbrown::HashMap;

use crate::event::Function;
use crate::histories::results::has_result;
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Entry, Ledger};

const INCREMENTS: [&str; 3] = ["increment", "incr", "inc"];
const DECREMENTS: [&str; 3] = ["decrement", "decr", "dec"];

/// Returns the operation for which `name` is a synonym.
pub(crate) fn standard_function(name: &str) -> Option<Function> {
    match name {
        "lock" => Some(Function::Acquire),
        "unlock" => Some(Function::Release),
        _ => (INCREMENTS.contains(&name) || DECREMENTS.contains(&name)).then_some(Function::Add),
    }
}

pub(super) fn translate(ledger: &mut Ledger) {
    if ledger.functions().iter().all(|f| standard_function(f.name()).is_none()) {
        return;
    }
    for key in ledger.by_key(&Keyspace::all()) {
        let entries = || key.entries.iter().map(|number| ledger.entry(*number));
        let first_argument = entries().map(|entry| entry.argument).find(|value| !value.is_nil());
        if entries().all(|entry| fits_counter(ledger, entry))
            && !counts_per_argument(ledger, &key.entries)
            || entries().all(|entry| fits_lock(ledger, entry, first_argument))
        {
            let only_echoes = entries()
                .all(|it| *ledger.function(it) == Function::Read || !has_result(ledger, it));
            for &number in &key.entries {
                translate_entry(ledger, number, only_echoes);
            }
        }
    }
}

fn fits_counter(ledger: &Ledger, entry: &Entry) -> bool {
    let f = ledger.function(entry);
    let has_clear_amount = match entry.argument {
        Datum::Nil | Datum::Int(0..) => true,
        Datum::Int(_) | Datum::Literal(_) => !DECREMENTS.contains(&f.name()),
        _ => false,
    };
    let is_add = *f == Function::Add || standard_function(f.name()) == Some(Function::Add);
    (is_add && has_clear_amount || *f == Function::Read && entry.argument.is_nil())
        && !matches!(entry.replied(), Some(Datum::List(_)))
}

/// Whether the arguments seem to be keys: no result exceeds the number of calls with its argument.
fn counts_per_argument(ledger: &Ledger, numbers: &[u32]) -> bool {
    let entries = || numbers.iter().map(|number| ledger.entry(*number));
    let mut calls = HashMap::<_, i64>::new();
    for entry in entries().filter(|entry| entry.may_have_happened()) {
        if !INCREMENTS.contains(&ledger.function(entry).name())
            || !matches!(entry.argument, Datum::Int(0..))
        {
            return false;
        }
        *calls.entry(entry.argument).or_default() += 1;
    }
    let acked = || entries().filter(|entry| entry.is_ok());
    let is_count = |entry: &Entry| {
        entry.reply.number().is_some_and(|count| (1..=calls[&entry.argument]).contains(&count))
    };
    acked().zip(acked().skip(1)).any(|(one, next)| one.argument != next.argument)
        && acked().all(is_count)
}

/// Arguments that vary could name different locks, unless they name an owner.
fn fits_lock(ledger: &Ledger, entry: &Entry, first_argument: Option<Datum>) -> bool {
    matches!(ledger.function(entry).name(), "lock" | "unlock" | "acquire" | "release" | "renew")
        && ([Datum::Nil, Datum::Int(entry.process.into())].contains(&entry.argument)
            || Some(entry.argument) == first_argument
            || ledger.field_names(entry.argument).any(|name| name == "owner"))
}

fn translate_entry(ledger: &mut Ledger, number: u32, only_echoes: bool) {
    let old = *ledger.entry(number);
    let name = ledger.function(&old).name();
    let Some(function) = standard_function(name) else { return };
    let sign = if DECREMENTS.contains(&name) { -1 } else { 1 };
    let argument = match old.argument {
        Datum::Nil if function == Function::Add => Datum::Int(sign),
        Datum::Int(amount) => Datum::Int(sign * amount),
        other => other,
    };
    let reply = match old.reply {
        Datum::Int(_) if only_echoes && old.reply == old.argument => argument,
        // As an `Int`, this total would look like an echo of the translated argument.
        Datum::Int(1) if old.reply == argument && old.argument.is_nil() => {
            Datum::Literal(ledger.words_mut().text("1"))
        }
        other => other,
    };
    if let Some(f) = ledger.number_of(&function, ledger.is_final(&old)) {
        *ledger.entry_mut(number) = Entry { f, argument, reply, ..old };
    }
}
