//! Verifies certificates about sets by counting the elements again.
//!
//! No operation removes elements here. So every element that was known when the last read began
//! (its add was acknowledged, or a read that shows it had ended) must be in that read's reply, or
//! is lost. No read may list an element twice, or show one that no operation can have added by the
//! time the read ended.
//!
//! Source: Jepsen's `set-full` checker.

use std::collections::BTreeMap;

use hashbrown::{HashMap, HashSet};

use crate::event::Function;
use crate::ledger::{Datum, Entry, Ledger, Text};

/// Returns `Ok` if no set has an element that is lost, made up or listed twice, and if each set has
/// an element that was read and stayed.
pub(super) fn keep(ledger: &Ledger) -> Result<(), String> {
    let sets = sets(ledger);
    if sets.is_empty() {
        return Err("the history has no set operations".to_owned());
    }
    for set in sets {
        set.is_known()?;
        set.judge(&set.all)?;
        if set.last.is_empty() {
            return Err("no read showed a stable element".to_owned());
        }
    }
    Ok(())
}

/// Returns `Ok` if `few` show an element that is lost, made up or listed twice.
pub(super) fn are_broken(ledger: &Ledger, few: &[&Entry]) -> Result<(), String> {
    for set in sets(ledger) {
        let own: Vec<&Entry> = few.iter().copied().filter(|it| it.key == set.all[0].key).collect();
        if set.judge(&own).is_err() {
            return set.is_known();
        }
    }
    Err("the counterexample shows no violation of the set model".to_owned())
}

/// A set, with the operations on it that went through a coordinator.
struct Set<'h> {
    ledger: &'h Ledger,
    all: Vec<&'h Entry>,
    /// For each element, the line on which its first add was invoked.
    adds: HashMap<Datum, u32>,
    /// The line on which the last read was invoked, and the elements it returned.
    last_begin: u32,
    last: HashSet<Datum>,
}

/// Groups the operations by key and returns the keys that were used as sets.
fn sets(ledger: &Ledger) -> Vec<Set<'_>> {
    let mut keys = BTreeMap::<Option<Text>, Vec<&Entry>>::new();
    for entry in ledger.entries().iter().filter(|it| *ledger.function(it) != Function::ReadReplica)
    {
        keys.entry(entry.key).or_default().push(entry);
    }
    let is_set = |all: &Vec<&Entry>| all.iter().any(|one| !elements(ledger, one).is_empty());
    keys.into_values().filter(is_set).map(|all| Set::of(ledger, all)).collect()
}

impl<'h> Set<'h> {
    fn of(ledger: &'h Ledger, all: Vec<&'h Entry>) -> Set<'h> {
        let calls = |f: Function| all.iter().filter(move |one| *ledger.function(one) == f);
        let mut adds = HashMap::new();
        for add in calls(Function::Add).filter(|add| add.may_have_happened()) {
            adds.entry(add.argument).or_insert(add.invoked);
        }
        let last = calls(Function::Read).rfind(|read| read.is_ok());
        let (last_begin, last) = last.map_or_default(|read| (read.invoked, elements(ledger, read)));
        Set { ledger, all, adds, last_begin, last: last.iter().copied().collect() }
    }

    fn is_known(&self) -> Result<(), String> {
        let is_known = |one: &Entry| match self.ledger.function(one) {
            Function::Read => {
                one.replied().is_none_or(|it| self.ledger.words().members(it).is_some())
            }
            f => *f == Function::Add && !one.argument.is_nil(),
        };
        match self.all.iter().find(|one| one.may_have_happened() && !is_known(one)) {
            Some(strange) => {
                Err(format!("line {} is not an operation of a grow-only set", strange.invoked + 1))
            }
            None => Ok(()),
        }
    }

    /// Returns `Ok` if none of `operations` knew of an element that is lost, or shows one that is
    /// impossible.
    fn judge(&self, operations: &[&Entry]) -> Result<(), String> {
        let (mut listed, text) = (HashSet::new(), |element: &Datum| self.ledger.value(*element));
        for operation in operations {
            let (Some(end), line) = (operation.returned(), operation.invoked + 1) else { continue };
            let is_read = *self.ledger.function(operation) == Function::Read;
            if is_read {
                listed.clear();
            }
            for element in elements(self.ledger, operation) {
                if is_read && self.adds.get(element).is_none_or(|begin| end < *begin) {
                    return Err(format!(
                        "line {line} shows {}, which no add can explain",
                        text(element)
                    ));
                }
                if is_read && !listed.insert(*element) {
                    return Err(format!("line {line} lists {} twice", text(element)));
                }
                if end < self.last_begin && !self.last.contains(element) {
                    return Err(format!("{}, which line {line} observed, is lost", text(element)));
                }
            }
        }
        Ok(())
    }
}

/// Returns the element that `entry` added or may have added, or the elements that it read.
fn elements<'h>(ledger: &'h Ledger, entry: &'h Entry) -> &'h [Datum] {
    match ledger.function(entry) {
        Function::Add if entry.may_have_happened() => std::slice::from_ref(&entry.argument),
        Function::Read => {
            entry.replied().and_then(|it| ledger.words().members(it)).unwrap_or_default()
        }
        _ => &[],
    }
}
