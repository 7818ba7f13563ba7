//! Applies the [rule for unknown initial values](crate::algorithms::initial_value) to strings and lists.
//!
//! An append does not replace the initial value. So an early read shows it as a prefix, which is followed by
//! all appends that were acknowledged before the read, and perhaps by concurrent ones.

use std::collections::BTreeSet;
use std::hash::Hash;
use std::slice;

use hashbrown::HashSet;

use super::initial_value::{CANDIDATES_MAX, Candidate, Evidence};
use crate::algorithms::initial_value::Overwrites;
use crate::event::{Function, Value};
use crate::ledger::{Datum, Entry, Ledger, OfKey};

/// Returns the values that the key `of` may have begun with, most likely first.
pub(super) fn candidates(ledger: &Ledger, of: &OfKey) -> Vec<Candidate> {
    let all = |functions: &'static [Function]| {
        let entries = of.entries.iter().map(|number| ledger.entry(*number));
        entries.filter(|it| it.may_have_happened() && functions.contains(ledger.function(it)))
    };
    let writes = || all(&[Function::Write, Function::Delete]);
    let overwrites = Overwrites::of(ledger, writes().map(|it| (it.argument, it)));
    let reads = || all(&[Function::Read]).filter(|it| it.is_ok());
    let Some(first) = reads().min_by_key(|it| it.completed) else { return Vec::new() };
    // If any read shows the initial value, then so does the first in the order.
    let is_certain = writes().all(|it| first.precedes(it));
    let may_be_first = |read: &&Entry| {
        if is_certain { read.invoked == first.invoked } else { !first.precedes(read) }
    };
    let mut ranked = Vec::new();
    for read in reads().filter(may_be_first).filter(|it| overwrites.is_early(it)) {
        let appends = all(&[Function::Append]).take_while(|it| !read.precedes(it));
        let prefixes = prefixes(ledger, read, &appends.collect::<Vec<_>>());
        let is_written = |prefix: &Value| {
            let is_equal = |write: &Entry| match (ledger.value(write.argument), prefix) {
                (value, Value::List(members)) => *members == [value],
                (value, _) => value == *prefix,
            };
            prefix.is_nil() || writes().take_while(|it| !read.precedes(it)).any(is_equal)
        };
        let is_explained = prefixes.iter().any(is_written);
        for (rank, value) in prefixes.into_iter().filter(|it| !it.is_nil()).enumerate() {
            let (reader, is_unwritten) = (*read, !is_explained);
            ranked.push((
                rank,
                Candidate { value, reader, evidence: Evidence::Prefix, is_unwritten },
            ));
        }
    }
    ranked.sort_by_key(|(rank, it)| (!it.is_unwritten, *rank));
    let mut distinct: Vec<Candidate> = Vec::new();
    for (_, candidate) in ranked {
        if distinct.len() < CANDIDATES_MAX && distinct.iter().all(|it| it.value != candidate.value)
        {
            distinct.push(candidate);
        }
    }
    distinct
}

/// Returns the shortest prefixes that `appends` may have extended to the reply of `read`. The empty one is nil.
fn prefixes(ledger: &Ledger, read: &Entry, appends: &[&Entry]) -> Vec<Value> {
    let words = ledger.words();
    if let Datum::Text(reply) = read.reply {
        let piece = |append: &&Entry| match append.argument {
            Datum::Text(text) => Some((words.str(text).as_bytes(), append.precedes(read))),
            _ => None,
        };
        let reply = words.str(reply);
        let ends = prefix_lengths(reply.as_bytes(), appends.iter().filter_map(piece).collect());
        let prefix = |end| if end == 0 { Value::Nil } else { Value::Text(reply[..end].to_owned()) };
        return ends.into_iter().map(prefix).collect();
    }
    let reply = words.members(read.reply).unwrap_or(slice::from_ref(&read.reply));
    let pieces = appends.iter().map(|it| (slice::from_ref(&it.argument), it.precedes(read)));
    let prefix = |end: usize| match &reply[..end] {
        [] => Some(Value::Nil),
        // No list of the model contains nil.
        members if members.contains(&Datum::Nil) => None,
        members => Some(Value::List(members.iter().map(|it| ledger.value(*it)).collect())),
    };
    prefix_lengths(reply, pieces.collect()).into_iter().filter_map(prefix).collect()
}

/// Returns the first positions from which on `reply` consists of `pieces`, each with whether it must be there.
/// Of that requirement, only the total length is checked.
fn prefix_lengths<T: Eq + Hash>(reply: &[T], pieces: Vec<(&[T], bool)>) -> Vec<usize> {
    let least: usize = pieces.iter().filter(|(_, must)| *must).map(|(it, _)| it.len()).sum();
    let most: usize = pieces.iter().map(|(it, _)| it.len()).sum();
    let lengths: BTreeSet<usize> = pieces.iter().map(|(it, _)| it.len()).collect();
    let pieces: HashSet<&[T]> = pieces.into_iter().map(|(it, _)| it).collect();
    let mut is_start = vec![false; reply.len() + 1];
    is_start[reply.len()] = true;
    for end in (0..=reply.len()).rev() {
        for start in lengths.iter().filter_map(|length| end.checked_sub(*length)) {
            is_start[start] |= is_start[end] && pieces.contains(&reply[start..end]);
        }
    }
    let fits = |start: &usize| is_start[*start] && (least..=most).contains(&(reply.len() - start));
    (0..=reply.len()).filter(fits).take(CANDIDATES_MAX).collect()
}
