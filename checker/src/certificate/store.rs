//! Verifies certificates about causal consistency and session guarantees.
//!
//! Operation A is in the *past* of operation B if A came earlier in B's session, or B read what A
//! wrote, or transitively through other operations. Causal consistency: a read must return a write
//! that no other write in the read's past has replaced, where a write replaces those of its key
//! that are in its own past. The four session guarantees together also require one order of the
//! writes of each key, in which each write is newer than those in its past, and in which a read
//! returns the newest write of its past.
//!
//! Verifying takes one pass over operations that are sorted with causes first. Each write stores
//! how many operations of every session are in its past, so a long certificate takes memory for
//! writes × sessions.
//!
//! Source: Bouajjani, Enea, Guerraoui and Hamza, "On Verifying Causal Consistency", 2017, §4; Terry
//! et al., "Session Guarantees for Weakly Consistent Replicated Data", 1994, §3.

use std::collections::{BTreeMap, BTreeSet};

use super::exhaust::FEW_MOST;
use super::object::{Duty, Kind, pair};
use crate::event::{Function, Value};
use crate::operation::Operation;
use crate::properties::Property;

/// All registers of a history, with the writes that may have left each value in each key.
pub(super) struct Store<'h> {
    all: &'h [Operation],
    writers: BTreeMap<(Option<&'h str>, String), Vec<&'h Operation>>,
    /// The initial value of each register.
    initial: &'h Value,
}

/// Where the value that a read returned comes from.
enum Source<'h> {
    /// No operation wrote the value.
    Nowhere,
    /// The value is the initial one.
    Beginning,
    Write(&'h Operation),
    /// Several operations may have written the value.
    Unclear,
}

impl<'h> Store<'h> {
    /// Groups the writes among `all` by key and value.
    pub(super) fn of(all: &'h [Operation], initial: &'h Value) -> Store<'h> {
        let mut writers = BTreeMap::<(Option<&str>, String), Vec<&Operation>>::new();
        for operation in all {
            if let (_, Some(left)) = deed(operation) {
                writers.entry((key(operation), left.to_string())).or_default().push(operation);
            }
        }
        Store { all, writers, initial }
    }

    /// Returns `Ok` if `order` has every operation after its causes and satisfies `property`.
    pub(super) fn keeps(&self, property: Property, order: &[&'h Operation]) -> Result<(), String> {
        self.is_known(|_| true)?;
        let mut taken = BTreeSet::new();
        let mut latest = BTreeMap::new();
        for step in order {
            let line = step.line();
            let is_late = latest.insert(step.process, step.invoked) > Some(step.invoked);
            let has_source = match self.source(step) {
                Some(Source::Unclear) => {
                    return Err(format!("it is unknown which write line {line} read from"));
                }
                Some(Source::Write(write)) => taken.contains(&write.invoked),
                _ => true,
            };
            if is_late || !has_source {
                return Err(format!("line {line} is ordered before one of its causes"));
            }
            taken.insert(step.invoked);
        }
        let has_happened = |step: &&Operation| {
            Kind::Register.duty(step) == Duty::Must && deed(step) != (None, None)
        };
        let mut happened = self.all.iter().filter(has_happened).peekable();
        if happened.peek().is_none() {
            return Err("nothing happened".to_owned());
        }
        match happened.find(|step| !taken.contains(&step.invoked)) {
            Some(step) => Err(format!("the order leaves out line {}", step.line())),
            None => self.walk(property, order),
        }
    }

    /// Returns `Ok` if `few` alone already break `property`. Their pasts in the whole history
    /// contain at least these operations, so the whole breaks it too.
    pub(super) fn breaks(&self, property: Property, few: &[&'h Operation]) -> Result<(), String> {
        if few.len() > FEW_MOST {
            return Err(format!(
                "the counterexample of {} operations is too large to verify",
                few.len()
            ));
        }
        self.is_known(|operation| few.iter().any(|one| one.key == operation.key))?;
        let Some(order) = self.causes_first(self.happened(few)) else { return Ok(()) };
        match self.walk(property, &order) {
            Ok(()) => Err(format!("the counterexample is {property}")),
            Err(_) => Ok(()),
        }
    }

    /// Returns `Ok` if all operations for which `counts` holds are operations on registers.
    fn is_known(&self, counts: impl Fn(&Operation) -> bool) -> Result<(), String> {
        let is_strange = |operation: &&Operation| {
            let is_list = matches!(operation.reply(), Some(Value::Set(_) | Value::List(_)));
            let is_read = operation.f == Function::Read;
            Kind::Register.duty(operation) != Duty::None
                && (!Kind::Register.knows(operation) || is_read && is_list)
        };
        match self.all.iter().filter(|operation| counts(operation)).find(is_strange) {
            Some(strange) => Err(format!("line {} is not a register operation", strange.line())),
            None => Ok(()),
        }
    }

    /// Returns the origin of the value that `step` read, or `None` if `step` read nothing.
    fn source(&self, step: &'h Operation) -> Option<Source<'h>> {
        let found = deed(step).0?;
        let writers =
            self.writers.get(&(key(step), found.to_string())).map_or(&[][..], Vec::as_slice);
        Some(match writers {
            [] if found == *self.initial => Source::Beginning,
            [] => Source::Nowhere,
            [write] if found != *self.initial => Source::Write(write),
            _ => Source::Unclear,
        })
    }

    /// Returns those of `few` that were answered, and the writes that they read from.
    fn happened(&self, few: &[&'h Operation]) -> Vec<&'h Operation> {
        let is_answered = |step: &&&Operation| Kind::Register.duty(step) == Duty::Must;
        let mut happened: Vec<&Operation> = few.iter().filter(is_answered).copied().collect();
        let mut at = 0;
        while at < happened.len() {
            let is_new =
                |write: &Operation| !happened.iter().any(|one| one.invoked == write.invoked);
            if let Some(Source::Write(write)) = self.source(happened[at])
                && is_new(write)
                && few.iter().any(|one| one.invoked == write.invoked)
            {
                happened.push(write);
            }
            at += 1;
        }
        happened
    }

    /// Sorts `steps` with causes first. Returns `None` if the causes form a cycle.
    fn causes_first(&self, mut steps: Vec<&'h Operation>) -> Option<Vec<&'h Operation>> {
        let mut order = Vec::new();
        while !steps.is_empty() {
            let is_free = |step: &&Operation| {
                let source = match self.source(step) {
                    Some(Source::Write(write)) => Some(write.invoked),
                    _ => None,
                };
                let is_cause = |other: &&Operation| {
                    let is_earlier = other.process == step.process && other.invoked < step.invoked;
                    is_earlier || Some(other.invoked) == source
                };
                !steps.iter().any(is_cause)
            };
            let next = steps.iter().position(is_free)?;
            order.push(steps.remove(next));
        }
        Some(order)
    }

    /// Adds `steps` one by one to the pasts, up to the first that breaks `property`.
    fn walk(&self, property: Property, steps: &[&'h Operation]) -> Result<(), String> {
        let mut pasts = Pasts::default();
        // Pairs of writes of one key: the older and the newer.
        let (ranks, mut newer) = (property == Property::Sessions, BTreeSet::new());
        for step in steps {
            let (line, key) = (step.line(), key(step));
            let mut past = pasts.before(step.process);
            match self.source(step) {
                Some(Source::Nowhere) => {
                    return Err(format!("line {line} read a value that was never written"));
                }
                Some(Source::Beginning) if !pasts.last_writes(key, &past).is_empty() => {
                    return Err(format!("line {line} read nil after a write of its key"));
                }
                Some(Source::Write(write)) if pasts.of_write.contains_key(&write.invoked) => {
                    past.join(&pasts.of_write[&write.invoked].1);
                    for other in pasts.last_writes(key, &past) {
                        if other != write.invoked && pasts.holds(other, write.invoked) {
                            return Err(format!(
                                "line {line} read a value that line {} had overwritten",
                                other + 1
                            ));
                        }
                        // Writes in this write's own past were already recorded as older when the
                        // write was added.
                        if ranks && !pasts.holds(write.invoked, other) {
                            newer.insert((other, write.invoked));
                        }
                    }
                }
                _ => {}
            }
            if deed(step).1.is_some() && ranks {
                let older = pasts.last_writes(key, &past).into_iter();
                newer.extend(older.map(|write| (write, step.invoked)));
            }
            pasts.take(step, past);
        }
        if !has_order(&newer) {
            return Err("the dependencies between the writes of a key form a cycle".to_owned());
        }
        Ok(())
    }
}

/// For each session, how many of its operations are in a past. Sessions are numbered by first
/// appearance.
#[derive(Clone, Default)]
struct Past(Vec<usize>);

impl Past {
    fn of(&self, session: usize) -> usize {
        self.0.get(session).copied().unwrap_or(0)
    }

    fn join(&mut self, other: &Past) {
        self.0.resize(self.0.len().max(other.0.len()), 0);
        for (own, other) in self.0.iter_mut().zip(&other.0) {
            *own = (*own).max(*other);
        }
    }
}

/// A write: its position in its session, and the line of its invocation.
type Placed = (usize, usize);

/// The pasts of all operations added so far.
#[derive(Default)]
struct Pasts<'h> {
    /// For each process, the number of its session and the past of its next operation.
    sessions: BTreeMap<u32, (usize, Past)>,
    /// For each write, by line, its session and its past, which includes the write itself.
    of_write: BTreeMap<usize, (usize, Past)>,
    /// The writes of each session to each key.
    writes: BTreeMap<(Option<&'h str>, usize), Vec<Placed>>,
}

impl<'h> Pasts<'h> {
    fn before(&mut self, process: u32) -> Past {
        let number = self.sessions.len();
        self.sessions.entry(process).or_insert_with(|| (number, Past::default())).1.clone()
    }

    fn take(&mut self, step: &'h Operation, mut past: Past) {
        let (session, own) = self.sessions.get_mut(&step.process).expect("`before` was called");
        let (session, place) = (*session, own.of(*session) + 1);
        past.0.resize(past.0.len().max(session + 1), 0);
        past.0[session] = place;
        *own = past.clone();
        if deed(step).1.is_some() {
            let writes = self.writes.entry((key(step), session)).or_default();
            writes.push((place, step.invoked));
            self.of_write.insert(step.invoked, (session, past));
        }
    }

    /// For each session, returns its last write of `key` in `past`, except writes that are in the
    /// past of the latest one: whatever comes after that write also comes after them.
    fn last_writes(&self, key: Option<&str>, past: &Past) -> Vec<usize> {
        let own = self.writes.range((key, 0)..=(key, usize::MAX));
        let last = own.filter_map(|((_, session), writes)| {
            let held = writes.partition_point(|(place, _)| *place <= past.of(*session));
            Some(writes[held.checked_sub(1)?].1)
        });
        let mut last: Vec<usize> = last.collect();
        if let Some(latest) = last.iter().max().copied() {
            last.retain(|write| *write == latest || !self.holds(latest, *write));
        }
        last
    }

    /// Whether the write `earlier` is in the past of the write `later`.
    fn holds(&self, later: usize, earlier: usize) -> bool {
        let (session, past) = &self.of_write[&earlier];
        past.of(*session) <= self.of_write[&later].1.of(*session)
    }
}

/// Whether the pairs (older, newer) are free of cycles.
///
/// Source: Kahn, "Topological sorting of large networks", 1962.
fn has_order(pairs: &BTreeSet<(usize, usize)>) -> bool {
    let mut older = BTreeMap::<usize, usize>::new();
    for (old, new) in pairs {
        older.entry(*old).or_default();
        *older.entry(*new).or_default() += 1;
    }
    let first = older.iter().filter(|(_, count)| **count == 0);
    let mut free: Vec<usize> = first.map(|(line, _)| *line).collect();
    let mut placed = 0;
    while let Some(line) = free.pop() {
        placed += 1;
        for (_, new) in pairs.range((line, 0)..=(line, usize::MAX)) {
            let count = older.get_mut(new).expect("every write of a pair has a count");
            *count -= 1;
            if *count == 0 {
                free.push(*new);
            }
        }
    }
    placed == older.len()
}

fn key(operation: &Operation) -> Option<&str> {
    operation.key.as_deref()
}

/// Returns the value that `operation` read from its register, and the value that it left there, if
/// it happened.
fn deed(operation: &Operation) -> (Option<Value>, Option<Value>) {
    let argument = &operation.argument;
    match operation.f {
        _ if Kind::Register.duty(operation) == Duty::None => (None, None),
        Function::Read => (operation.reply().cloned(), None),
        Function::Write => (None, Some(argument.clone())),
        Function::Delete => (None, Some(Value::Nil)),
        Function::Cas => pair(argument).map_or((None, None), |(from, to)| (Some(from), Some(to))),
        _ => (None, None),
    }
}
