//! Verifies certificates about liveness by counting again the operations answered after the last
//! heal.
//!
//! From five seconds after the last fault has healed, some operation must be answered, and for each
//! node and each key at least one of five. An operation counts once it has completed, or has been
//! pending for the deadline.

use std::collections::BTreeMap;

use crate::event::Function;
use crate::history::History;
use crate::operation::{Operation, Outcome};
use crate::properties::PROGRESS_WITHIN;

/// Returns `Ok` if operations are answered for every node and key.
pub(super) fn is_made(history: &History) -> Result<(), String> {
    let progress = Progress::of(history)?;
    let asked = || history.operations().iter().filter(|one| progress.counts(one));
    if asked().next().is_none() {
        return Err("no operation was invoked after the deadline".to_owned());
    }
    match asked().find(|one| progress.is_stuck(one)) {
        Some(stuck) => Err(format!("no operation from line {} on got a reply", stuck.line())),
        None => Ok(()),
    }
}

/// Returns `Ok` if one of `few` was never answered, and no other operation on its node or key
/// either.
pub(super) fn is_missing(history: &History, few: &[&Operation]) -> Result<(), String> {
    let progress = Progress::of(history)?;
    let is_stuck = few.iter().any(|one| progress.counts(one) && progress.is_stuck(one));
    is_stuck.then_some(()).ok_or_else(|| "the counterexample's operations got replies".to_owned())
}

/// A group of operations that must have answers: all of them, those of one node, or those of one
/// key.
type Group<'h> = (&'static str, Option<&'h str>);

struct Progress<'h> {
    bound: u64,
    deadline: u64,
    last: u64,
    /// For each group, how many operations were invoked after the bound, and how many of them were
    /// answered.
    groups: BTreeMap<Group<'h>, (usize, usize)>,
}

impl<'h> Progress<'h> {
    fn of(history: &'h History) -> Result<Progress<'h>, String> {
        let faults = history.faults();
        let begun = faults.iter().filter(|fault| fault.begin.is_some());
        let ends: Option<Vec<u64>> = begun.map(|fault| fault.end).collect();
        let heal = ends.and_then(|ends| ends.into_iter().max());
        let heal = heal.ok_or("no fault has healed")?;
        let deadline = PROGRESS_WITHIN.as_nanos() as u64;
        let (bound, last) = (heal.saturating_add(deadline), history.ended_at());
        let mut progress = Progress { bound, deadline, last, groups: BTreeMap::new() };
        for operation in history.operations().iter().filter(|one| one.is_coordinated()) {
            let asked = usize::from(progress.counts(operation));
            let since = operation.ended.is_some_and(|ended| ended >= bound);
            let answered = usize::from(since && is_answered(operation));
            for group in groups(operation) {
                let counts = progress.groups.entry(group).or_default();
                *counts = (counts.0 + asked, counts.1 + answered);
            }
        }
        Ok(progress)
    }

    /// Whether the operation was invoked after the bound and has completed, or timed out.
    fn counts(&self, operation: &Operation) -> bool {
        let is_over =
            operation.ended.is_some() || operation.began.saturating_add(self.deadline) < self.last;
        operation.is_coordinated() && operation.began >= self.bound && is_over
    }

    fn is_stuck(&self, operation: &'h Operation) -> bool {
        groups(operation).into_iter().any(|group| {
            let (asked, answered) = self.groups.get(&group).copied().unwrap_or_default();
            answered == 0 && asked >= if group.0 == "all" { 1 } else { 5 }
        })
    }
}

fn groups(operation: &Operation) -> [Group<'_>; 3] {
    [("all", None), ("node", operation.node.as_deref()), ("key", operation.key.as_deref())]
}

/// Whether the store replied, even if only that a precondition did not hold.
fn is_answered(operation: &Operation) -> bool {
    let depends = matches!(
        operation.f,
        Function::Cas | Function::Dequeue | Function::Acquire | Function::Release
    );
    operation.is_ok() || operation.outcome == Outcome::Fail && depends
}
