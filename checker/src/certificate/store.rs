//! Verifies certificates about causal consistency and session guarantees.
//!
//! A claim names operations. This module sorts them with causes first and finds the write that each
//! read returned; `pasts` then verifies the property.
//!
//! A history is valid if it is so for some choice of these writes. So in a valid order, a read
//! returns the latest write of its value before it. A counterexample must hold for every choice, so
//! there a read counts only if its value has one origin in the whole history.

use hashbrown::{HashMap, HashSet};

use super::pasts::{self, Step};
use crate::event::{Function, Value};
use crate::ledger::{Datum, Entry, Ledger, Text};
use crate::properties::Property;

/// Some registers of a history.
pub(super) struct Store<'h> {
    ledger: &'h Ledger,
    /// All their operations, sorted by invocation.
    all: &'h [&'h Entry],
    /// The initial value of each register.
    initial: &'h Value,
}

/// A value in a key.
type Content = (Option<Text>, Datum);

/// Where the value that a read returned comes from.
#[derive(Clone, Copy)]
enum Source {
    /// The value is the initial one.
    Beginning,
    /// The operation that was invoked on this line wrote it.
    Write(u32),
    /// The read says nothing.
    Unclear,
}

impl<'h> Store<'h> {
    pub(super) fn of(ledger: &'h Ledger, all: &'h [&'h Entry], initial: &'h Value) -> Store<'h> {
        Store { ledger, all, initial }
    }

    /// Returns `Ok` if `order` has every operation after its causes and satisfies `property`.
    pub(super) fn keeps(&self, property: Property, order: &[&'h Entry]) -> Result<(), String> {
        self.is_known(|_| true)?;
        let happened = self.all.iter().filter(|it| self.has_happened(it));
        if happened.clone().next().is_none() {
            return Err("nothing happened".to_owned());
        }
        let (mut latest, mut writers) = (HashMap::new(), HashMap::new());
        let mut sourced = Vec::with_capacity(order.len());
        for entry in order.iter().copied() {
            let is_late = latest.insert(entry.process, entry.invoked) > Some(entry.invoked);
            let (found, left) = self.deed(entry);
            let source = match found.map(|found| (found, writers.get(&found))) {
                None => Some(Source::Unclear),
                Some((_, Some(write))) => Some(Source::Write(*write)),
                Some((found, None)) => self.is_initial(found).then_some(Source::Beginning),
            };
            let source = source.filter(|_| !is_late).ok_or_else(|| {
                format!("line {} is ordered before one of its causes", entry.invoked + 1)
            })?;
            sourced.push((entry, source));
            writers.extend(left.map(|left| (left, entry.invoked)));
        }
        let mut lines: Vec<u32> = order.iter().map(|entry| entry.invoked).collect();
        lines.sort_unstable();
        match happened.clone().find(|entry| lines.binary_search(&entry.invoked).is_err()) {
            Some(entry) => Err(format!("the order leaves out line {}", entry.invoked + 1)),
            None => self.verify(property, &sourced),
        }
    }

    /// Returns `Ok` if `few` alone already break `property`. Their pasts in the whole history
    /// contain at least these operations, so the whole breaks it too.
    pub(super) fn breaks(&self, property: Property, few: &[&'h Entry]) -> Result<(), String> {
        let keys: HashSet<Option<Text>> = few.iter().map(|entry| entry.key).collect();
        self.is_known(|entry| keys.contains(&entry.key))?;
        let Some(sourced) = self.with_sources(few) else { return Ok(()) };
        let Some(sourced) = causes_first(sourced) else { return Ok(()) };
        match self.verify(property, &sourced) {
            Ok(()) => Err(format!("the counterexample is {property}")),
            Err(_) => Ok(()),
        }
    }

    /// Returns `Ok` if all operations for which `counts` holds are operations on registers.
    fn is_known(&self, counts: impl Fn(&Entry) -> bool) -> Result<(), String> {
        let is_list = |datum| matches!(datum, Datum::List(_));
        let is_known = |entry: &Entry| match self.ledger.function(entry) {
            _ if !entry.may_have_happened() => true,
            Function::ReadReplica => true,
            Function::Read => !is_list(entry.argument) && !entry.replied().is_some_and(is_list),
            Function::Write | Function::Delete => !is_list(entry.argument),
            Function::Cas => self.ledger.was_declined(entry) || self.deed(entry).0.is_some(),
            _ => self.ledger.was_declined(entry),
        };
        match self.all.iter().find(|entry| !is_known(entry) && counts(entry)) {
            Some(strange) => {
                Err(format!("line {} is not a register operation", strange.invoked + 1))
            }
            None => Ok(()),
        }
    }

    /// Returns what `entry` read from its register and what it left there, if it happened.
    fn deed(&self, entry: &Entry) -> (Option<Content>, Option<Content>) {
        let (found, left) = match self.ledger.function(entry) {
            _ if self.ledger.was_declined(entry) => (None, None),
            Function::Read => (entry.replied(), None),
            Function::Write => (None, Some(entry.argument)),
            Function::Delete => (None, Some(Datum::Nil)),
            Function::Cas => match self.ledger.words().members(entry.argument) {
                Some([from, to]) => (Some(*from), Some(*to)),
                _ => (None, None),
            },
            _ => (None, None),
        };
        (found.map(|value| (entry.key, value)), left.map(|value| (entry.key, value)))
    }

    fn has_happened(&self, entry: &Entry) -> bool {
        entry.is_ok() && self.deed(entry) != (None, None)
    }

    fn is_initial(&self, (_, value): Content) -> bool {
        self.ledger.value(value) == *self.initial
    }

    /// Returns those of `few` that were answered and the writes that they read from, each with its
    /// source among them. `None` if one of them read a value that was never written.
    fn with_sources(&self, few: &[&'h Entry]) -> Option<Vec<(&'h Entry, Source)>> {
        let found = few.iter().filter_map(|entry| self.deed(entry).0);
        let mut writers: HashMap<Content, Vec<&Entry>> = found.map(|it| (it, Vec::new())).collect();
        for entry in self.all {
            if let Some(writers) = self.deed(entry).1.and_then(|left| writers.get_mut(&left)) {
                writers.push(entry);
            }
        }
        let named: HashSet<u32> = few.iter().map(|entry| entry.invoked).collect();
        let (mut pending, mut sourced) = (few.to_vec(), Vec::new());
        pending.retain(|entry| self.has_happened(entry));
        let mut were_read = HashSet::new();
        while let Some(entry) = pending.pop() {
            let origins = self.deed(entry).0.map(|it| (self.is_initial(it), &writers[&it][..]));
            let source = match origins {
                Some((false, [])) => return None,
                Some((true, [])) => Source::Beginning,
                Some((false, [write])) if named.contains(&write.invoked) => {
                    if !write.is_ok() && were_read.insert(write.invoked) {
                        pending.push(write);
                    }
                    Source::Write(write.invoked)
                }
                _ => Source::Unclear,
            };
            sourced.push((entry, source));
        }
        Some(sourced)
    }

    /// Verifies `property` for operations with their sources, which are sorted with causes first.
    fn verify(&self, property: Property, sourced: &[(&Entry, Source)]) -> Result<(), String> {
        let (mut keys, mut sessions, mut writes) = (HashMap::new(), HashMap::new(), HashMap::new());
        let mut steps = Vec::with_capacity(sourced.len());
        for (at, (entry, source)) in sourced.iter().enumerate() {
            let new_key = keys.len();
            steps.push(Step {
                line: entry.invoked as usize + 1,
                key: *keys.entry(entry.key).or_insert(new_key),
                previous: sessions.insert(entry.process, at),
                found: match source {
                    Source::Beginning => Some(None),
                    Source::Write(line) => Some(Some(writes[line])),
                    Source::Unclear => None,
                },
                writes: self.deed(entry).1.is_some(),
            });
            writes.extend(steps[at].writes.then_some((entry.invoked, at)));
        }
        if property == Property::Sessions {
            pasts::keep_sessions(&steps)
        } else {
            pasts::are_causal(&steps)
        }
    }
}

/// Sorts operations with causes first. Returns `None` if the causes form a cycle.
///
/// Source: Kahn, "Topological sorting of large networks", 1962.
fn causes_first(mut sourced: Vec<(&Entry, Source)>) -> Option<Vec<(&Entry, Source)>> {
    sourced.sort_by_key(|(entry, _)| entry.invoked);
    let (mut effects, mut waits) = (vec![Vec::new(); sourced.len()], vec![0; sourced.len()]);
    let mut latest = HashMap::new();
    for (at, (entry, source)) in sourced.iter().enumerate() {
        let source = match source {
            Source::Write(line) => sourced.binary_search_by_key(line, |(it, _)| it.invoked).ok(),
            Source::Beginning | Source::Unclear => None,
        };
        for cause in latest.insert(entry.process, at).into_iter().chain(source) {
            effects[cause].push(at);
            waits[at] += 1;
        }
    }
    let mut free: Vec<usize> = (0..sourced.len()).rev().filter(|at| waits[*at] == 0).collect();
    let mut order = Vec::new();
    while let Some(at) = free.pop() {
        order.push(sourced[at]);
        for effect in effects[at].iter().copied() {
            waits[effect] -= 1;
            free.extend((waits[effect] == 0).then_some(effect));
        }
    }
    (order.len() == sourced.len()).then_some(order)
}
