//! Verifies certificates about sets by counting the elements again.
//!
//! No operation removes elements here. So every element that was known when the last read began
//! (its add was acknowledged, or a read that shows it had ended) must be in that read's reply, or
//! is lost. No read may list an element twice, or show one that no operation can have added by the
//! time the read ended.
//!
//! Source: Jepsen's `set-full` checker.

use std::collections::{BTreeMap, BTreeSet};

use super::object::members;
use crate::event::{Function, Value};
use crate::operation::Operation;

/// Returns `Ok` if no set has an element that is lost, made up or listed twice, and if each set has
/// an element that was read and stayed.
pub(super) fn keep(all: &[Operation]) -> Result<(), String> {
    let sets = sets(all);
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
pub(super) fn are_broken(all: &[Operation], few: &[&Operation]) -> Result<(), String> {
    for set in sets(all) {
        let own: Vec<&Operation> =
            few.iter().copied().filter(|operation| operation.key == set.all[0].key).collect();
        if set.judge(&own).is_err() {
            return set.is_known();
        }
    }
    Err("the counterexample shows no violation of the set model".to_owned())
}

/// A set, with the operations on it that went through a coordinator.
struct Set<'h> {
    all: Vec<&'h Operation>,
    /// For each element, the line on which its first add was invoked.
    adds: BTreeMap<String, usize>,
    /// The line on which the last read was invoked, and the elements it returned.
    last_begin: usize,
    last: BTreeSet<String>,
}

/// Groups the operations by key and returns the keys that were used as sets.
fn sets(all: &[Operation]) -> Vec<Set<'_>> {
    let mut keys = BTreeMap::<Option<&str>, Vec<&Operation>>::new();
    for operation in all.iter().filter(|operation| operation.is_coordinated()) {
        keys.entry(operation.key.as_deref()).or_default().push(operation);
    }
    let sets = keys.into_values().map(Set::of);
    sets.filter(|set| set.all.iter().any(|one| !elements(one).is_empty())).collect()
}

impl<'h> Set<'h> {
    fn of(all: Vec<&'h Operation>) -> Set<'h> {
        let mut adds = BTreeMap::new();
        for add in all.iter().filter(|one| one.f == Function::Add && one.may_have_happened()) {
            adds.entry(add.argument.to_string()).or_insert(add.invoked);
        }
        let last = all.iter().rfind(|one| one.f == Function::Read && one.is_ok());
        let (last_begin, last) =
            last.map_or((0, Vec::new()), |read| (read.invoked, elements(read)));
        Set { all, adds, last_begin, last: last.into_iter().collect() }
    }

    fn is_known(&self) -> Result<(), String> {
        let is_strange = |one: &&&Operation| {
            let is_read =
                one.f == Function::Read && one.reply().is_none_or(|it| members(it).is_some());
            one.may_have_happened() && !is_read && (one.f != Function::Add || one.argument.is_nil())
        };
        match self.all.iter().find(is_strange) {
            Some(strange) => {
                Err(format!("line {} is not an operation of a grow-only set", strange.line()))
            }
            None => Ok(()),
        }
    }

    /// Returns `Ok` if none of `operations` knew of an element that is lost, or shows one that is
    /// impossible.
    fn judge(&self, operations: &[&Operation]) -> Result<(), String> {
        for operation in operations {
            let (Some(end), line) = (operation.acknowledged(), operation.line()) else { continue };
            let mut before = None;
            for element in elements(operation) {
                if operation.f == Function::Read {
                    if self.adds.get(&element).is_none_or(|begin| end < *begin) {
                        return Err(format!(
                            "line {line} shows {element}, which no add can explain"
                        ));
                    }
                    if before.replace(element.clone()).as_ref() == Some(&element) {
                        return Err(format!("line {line} lists {element} twice"));
                    }
                }
                if end < self.last_begin && !self.last.contains(&element) {
                    return Err(format!("{element}, which line {line} observed, is lost"));
                }
            }
        }
        Ok(())
    }
}

/// Returns the element that `operation` added or may have added, or the sorted elements that it
/// read.
fn elements(operation: &Operation) -> Vec<String> {
    let found = match operation.f {
        Function::Add if operation.may_have_happened() => vec![operation.argument.clone()],
        Function::Read => operation.reply().and_then(members).unwrap_or_default(),
        _ => Vec::new(),
    };
    found.iter().map(Value::to_string).collect()
}
