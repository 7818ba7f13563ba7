//! Sorts the reads of a register or set into good and bad ones.
//!
//! A register's read is bad if every update that wrote its value was certainly overwritten before the
//! read began. That is weaker than linearizability, but judges each read on its own. A set's read is bad
//! if it lacks the element of the counterexample.

use std::collections::{BTreeMap, BTreeSet};

use checker::{Function, Operation, Value};
use itertools::Itertools as _;

/// The successful reads of a key, by invocation. One that returned an unwritten value is in neither list.
#[derive(Default)]
pub(super) struct Reads<'h> {
    pub(super) good: Vec<&'h Operation>,
    pub(super) bad: Vec<&'h Operation>,
}

pub(super) fn is_read(operation: &Operation) -> bool {
    matches!(operation.f, Function::Read | Function::ReadReplica)
}

/// Returns the value that `operation` may have left in a register.
pub(super) fn stored(operation: &Operation) -> Option<Value> {
    match (&operation.f, operation.argument.elements()) {
        _ if !operation.may_have_happened() => None,
        (Function::Cas, _) if operation.reply() == Some(&Value::Bool(false)) => None,
        (Function::Cas, Some(&[_, to])) => Some(Value::Int(to)),
        _ => operation.written().cloned(),
    }
}

fn is_of_register(operation: &Operation) -> bool {
    let is_scalar = |it: &Value| matches!(it, Value::Nil | Value::Int(_));
    match operation.f {
        Function::Read | Function::ReadReplica => operation.reply().is_none_or(is_scalar),
        Function::Write | Function::Delete => is_scalar(&operation.argument),
        Function::Cas => matches!(operation.argument.elements(), Some([_, _])),
        _ => false,
    }
}

impl<'h> Reads<'h> {
    /// Returns `None` unless `operations` are those of a register of integers.
    pub(super) fn of_register(operations: &[&'h Operation]) -> Option<Reads<'h>> {
        if !operations.iter().copied().all(is_of_register) {
            return None;
        }
        let invocations = operations.iter().map(|it| (it.invoked, *it));
        let replies = operations.iter().filter_map(|it| Some((it.acknowledged()?, *it)));
        // For each value, the last line at which it may have been written. `None` is the initial value.
        let mut written_until = BTreeMap::from([(None, None)]);
        // The latest invocation of an acknowledged update: now, and when each open read began.
        let mut newest: Option<usize> = None;
        let mut newest_at_begin = BTreeMap::new();
        let mut reads = Reads::default();
        for (line, operation) in invocations.chain(replies).sorted_by_key(|(line, _)| *line) {
            match (stored(operation), line == operation.invoked) {
                (Some(value), true) => {
                    let until: &mut Option<usize> =
                        written_until.entry(value.number()).or_default();
                    *until = (*until).max(operation.acknowledged().or(Some(usize::MAX)));
                }
                (Some(_), false) => newest = newest.max(Some(operation.invoked)),
                (None, _) if !is_read(operation) => {}
                (None, true) => {
                    newest_at_begin.insert(line, newest);
                }
                (None, false) => {
                    let required = newest_at_begin.remove(&operation.invoked)?;
                    match written_until.get(&operation.reply()?.number()) {
                        Some(until) if *until < required => reads.bad.push(operation),
                        Some(_) => reads.good.push(operation),
                        None => {}
                    }
                }
            }
        }
        reads.good.sort_by_key(|it| it.invoked);
        reads.bad.sort_by_key(|it| it.invoked);
        Some(reads)
    }

    /// Returns `None` unless `operations` are those of a set or of siblings, to which `update` added a value.
    pub(super) fn of_element(
        operations: &[&'h Operation],
        update: &Operation,
    ) -> Option<Reads<'h>> {
        let element = update.argument.number()?;
        let may_remove = |it: &&Operation| {
            it.f == Function::Remove || it.replaced().is_some_and(|it| it.contains(&element))
        };
        if operations.iter().any(may_remove) {
            return None;
        }
        let mut reads = Reads::default();
        for &read in operations.iter().filter(|it| is_read(it) && it.is_ok()) {
            let reply = read.reply()?;
            if !reply.is_nil() && reply.elements()?.contains(&element) {
                reads.good.push(read);
            } else if update.precedes(read) {
                reads.bad.push(read);
            }
        }
        Some(reads)
    }
}

/// Returns the nodes that got `operations`, each once.
pub(super) fn nodes<'h>(operations: impl Iterator<Item = &'h &'h Operation>) -> BTreeSet<String> {
    operations.filter_map(|it| it.node.clone()).collect()
}
