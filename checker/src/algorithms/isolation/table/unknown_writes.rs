//! Leaves out the reads that a write with an unknown effect could explain.
//!
//! Such a write is an operation that is no list of steps, an overwrite of a list, or a write whose value
//! the client computes and never recorded. If it was acknowledged before the first step on a key, it only
//! makes the initial value unknown. Otherwise all reads that ended after it began are left out.

use hashbrown::{HashMap, HashSet};

use super::{Access, Key, KeyId, Table, Unwritten};
use crate::algorithms::isolation::step::Action;
use crate::event::Function;
use crate::gaps::reason::Reason;
use crate::ledger::{Datum, Ended, Entry, Ledger, Text};

/// What acknowledged transactions show about the invocations of unanswered ones.
#[derive(Default)]
struct Habits {
    /// Values of writes that stand for one which the client computes later.
    placeholders: HashSet<Datum>,
    /// Whether replies have writes beyond the steps of their invocations.
    adds_writes: bool,
    /// Whether a write of nil can be a delete, as well as a placeholder.
    deletes: bool,
}

impl Habits {
    fn of(table: &Table<'_>) -> Habits {
        let mut habits = Habits::default();
        let entries = (0..table.len()).map(|txn| table.entry(txn));
        if entries.clone().all(|entry| entry.ended != Ended::Info) {
            return habits;
        }
        let members = |datum| table.ledger.words().members(datum).unwrap_or_default();
        for entry in entries.filter(|entry| entry.is_ok()) {
            for (at, done) in members(entry.reply).iter().enumerate() {
                let Some(done) = table.parser.step(*done).filter(|it| it.action != Action::Read)
                else {
                    continue;
                };
                habits.deletes |= done.value.is_nil();
                let asked = members(entry.argument).get(at).and_then(|it| table.parser.step(*it));
                habits.adds_writes |= asked.is_none();
                habits.placeholders.extend(asked.map(|it| it.value).filter(|it| *it != done.value));
            }
        }
        habits.placeholders.extend((!habits.deletes).then_some(Datum::Nil));
        habits
    }
}

/// Applies all unknown writes to the keys of `table`. `unparsed` are its operations without steps, and
/// `suspects` operations outside it, each with a key that it may have changed.
pub(super) fn apply(table: &mut Table<'_>, unparsed: &[u32], suspects: &[(u32, KeyId)]) {
    let (ledger, habits) = (table.ledger, Habits::of(table));
    let may_write =
        |entry: &Entry| entry.may_have_happened() && *ledger.function(entry) != Function::Read;
    let length = |datum| ledger.words().members(datum).map_or(0, <[Datum]>::len);
    let is_incomplete = |entry: &&Entry| {
        entry.ended == Ended::Info && length(entry.reply) <= length(entry.argument)
    };
    let incomplete = (0..table.len())
        .take_while(|_| habits.adds_writes)
        .map(|txn| table.entry(txn))
        .filter(is_incomplete);
    // By database, and by key unless they may concern all. Never iterated in a way that shows its order.
    let mut writes = HashMap::<(Option<Text>, Option<Datum>), Vec<&Entry>>::new();
    for entry in
        unparsed.iter().map(|it| ledger.entry(*it)).chain(incomplete).filter(|it| may_write(it))
    {
        writes
            .entry((table.parser.database(entry), table.parser.plain_key(entry)))
            .or_default()
            .push(entry);
    }
    for (number, (database, name)) in suspects.iter().filter(|it| may_write(ledger.entry(it.0))) {
        writes.entry((*database, Some(*name))).or_default().push(ledger.entry(*number));
    }
    // A write within an earlier one adds nothing. The others are then also sorted by their ends.
    for writes in writes.values_mut() {
        writes.sort_by_key(|entry| entry.invoked);
        writes.dedup_by(|later, earlier| {
            !earlier.is_ok() || later.is_ok() && later.completed < earlier.completed
        });
    }
    let mut keys = std::mem::take(&mut table.keys);
    for key in &mut keys {
        let is_list = key.is_list;
        let is_nil_computed = habits.deletes && has_unexplained_read(table, key);
        let is_unknown = |access: &mut Access| {
            let is_placeholder = || {
                let entry = table.entry(access.txn);
                entry.ended == Ended::Info && *ledger.function(entry) != Function::Delete
            };
            is_list && access.action == Action::Write
                || access.is_write()
                    && (habits.placeholders.contains(&access.value)
                        || is_nil_computed && access.value.is_nil())
                    && is_placeholder()
        };
        let end = if is_list || is_nil_computed || !habits.placeholders.is_empty() {
            key.accesses.len()
        } else {
            0
        };
        let own: Vec<&Entry> =
            key.accesses.extract_if(..end, is_unknown).map(|it| table.entry(it.txn)).collect();
        let Some(first) = key.accesses.first().map(|access| table.entry(access.txn)) else {
            continue;
        };
        let others = [(None, None), (key.database, None), (key.database, Some(key.name))];
        let others = others.iter().filter_map(|scope| writes.get(scope));
        let others =
            others.map(|all| all[all.partition_point(|it| it.precedes(first)).min(all.len() - 1)]);
        let all = own.into_iter().filter(|entry| entry.may_have_happened()).chain(others);
        if let Some(write) = all.min_by_key(|write| (write.precedes(first), write.invoked)) {
            doubt(ledger, key, write);
            if !write.precedes(first) || is_list && may_have_had_appended_element(table, key) {
                let is_earlier = |txn| table.has_real_time() && table.entry(txn).precedes(write);
                key.accesses.retain(|access| access.is_write() || is_earlier(access.txn));
            }
        }
    }
    table.keys = keys;
}

/// Whether a transaction found a value in a register that none is known to have left there.
fn has_unexplained_read(table: &Table<'_>, key: &Key) -> bool {
    let installed: HashSet<Datum> = key.installed_writes(table).map(|it| it.value).collect();
    let mut reads =
        key.by_transaction().flat_map(|steps| steps.iter().take_while(|it| !it.is_write()));
    reads.any(|read| read.value != key.initial && !installed.contains(&read.value))
}

/// Whether the unknown initial contents of a list may include an element that is also appended: no read
/// is empty, and one shows such an element more often than appends explain.
fn may_have_had_appended_element(table: &Table<'_>, key: &Key) -> bool {
    let (appends, reads): (Vec<&Access>, Vec<&Access>) =
        key.accesses.iter().partition(|it| it.is_write());
    let writers: HashMap<_, _> = appends.iter().map(|it| (it.value, it.txn)).collect();
    let elements = |read: &Access| table.ledger.words().members(read.value).unwrap_or_default();
    let has_surplus = |read: &&Access| {
        let mut seen = HashSet::new();
        elements(read).iter().any(|element| {
            writers.get(element).is_some_and(|&writer| {
                !seen.insert(element)
                    || table.has_failed(writer)
                    || table.entry(read.txn).precedes(table.entry(writer))
            })
        })
    };
    reads.iter().all(|read| !elements(read).is_empty()) && reads.iter().any(has_surplus)
}

fn doubt(ledger: &Ledger, key: &mut Key, write: &Entry) {
    let (function, line) = (ledger.function(write), write.invoked + 1);
    key.unwritten = Unwritten::Elsewhere;
    key.doubt = Some(if key.is_list && write.is_ok() {
        Reason::UnsupportedOperation.because(format!(
            "it is both appended to and overwritten, by the {function} of line {line}"
        ))
    } else {
        Reason::UnsupportedOperation.because(format!(
            "the history does not say what the {function} of line {line} wrote to it"
        ))
    });
}
