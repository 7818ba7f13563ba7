//! What a dead end of the search lacked, and which earlier choices could have provided it.
//!
//! Most choices are about other values or earlier times, and trying their alternatives would only
//! lead to the same dead end again. An alternative is tried only if it is better than the chosen
//! insertion for some need of the conflict. If a choice took away something that the conflict needs,
//! the needs of its own operation join the conflict, because meeting them in another way would have
//! left it there.
//!
//! Source: Prosser, "Hybrid Algorithms for the Constraint Satisfaction Problem", 1993
//! (conflict-directed backjumping).

use std::collections::{BTreeMap, BTreeSet};

use super::access::{Access, Label, State};
use super::options::Options;
use super::problem::ANCESTORS_MAX;
use super::schedule::{Insertion, Place, Schedule};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Need {
    /// That this state is held, or that a segment ends with it.
    State(State),
    /// That this state is held by a segment which is continued to a later read.
    Prefix(State),
    /// An update with this label that has not taken effect.
    Update(Label),
    /// That a segment begins, so that others can be hidden before it.
    Segment,
    /// Any change of state, for a failed compare-and-set.
    Change,
}

/// The needs of the operations that had no place, or that took what those needed.
#[derive(Default)]
pub(super) struct Conflict {
    /// Each need, with the line after which it had to be met.
    needs: BTreeMap<Need, u32>,
    /// The operations, and the swaps that could have led to them.
    pub(super) operations: BTreeSet<u32>,
}

/// How well an insertion meets the needs that it touches. More is better, and zero is the measure of
/// doing nothing.
#[derive(Default)]
pub(super) struct Merits(BTreeMap<(Measure, u32), i64>);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Measure {
    /// Until when a state is held.
    Held,
    /// The lines of the segments that end with a state.
    Ends,
    /// The deadlines of the updates that are left with a label.
    Supply,
    Segment,
    /// Whether an update of the conflict took effect.
    Placed,
}

impl Merits {
    /// Whether `self` is better than `other` by any measure.
    pub(super) fn exceed(&self, other: &Merits) -> bool {
        let of = |merits: &Merits, key| merits.0.get(key).copied().unwrap_or(0);
        self.0.keys().chain(other.0.keys()).any(|key| of(self, key) > of(other, key))
    }

    fn add(&mut self, measure: Measure, subject: u32, amount: i64) {
        *self.0.entry((measure, subject)).or_default() += amount;
    }

    fn raise(&mut self, measure: Measure, subject: u32, to: i64) {
        let merit = self.0.entry((measure, subject)).or_insert(to);
        *merit = to.max(*merit);
    }
}

impl Conflict {
    /// Returns the conflict of an operation whose state can no longer be reached.
    pub(super) fn of_demand(schedule: &Schedule<'_>, demand: u32, state: State) -> Conflict {
        let mut conflict = Conflict::default();
        conflict.operations.insert(demand);
        conflict.add_state(schedule, state, schedule.problem.operation(demand).invoked);
        conflict
    }

    /// Adds the needs of operation `due`, for which `options` were just listed.
    pub(super) fn join(&mut self, schedule: &Schedule<'_>, due: u32, options: &Options) {
        let operation = schedule.problem.operation(due);
        self.operations.insert(due);
        self.operations.extend(options.links().map(|slot| schedule.supply.update(slot)));
        self.add(Need::Segment, operation.invoked);
        if let Access::Differs(_) = operation.access {
            self.add(Need::Change, operation.invoked);
        }
        for (state, _) in options.goals() {
            self.add_state(schedule, state, operation.invoked);
        }
    }

    fn add_state(&mut self, schedule: &Schedule<'_>, state: State, after: u32) {
        let problem = schedule.problem;
        self.add(Need::State(state), after);
        for prefix in problem.ancestors(state).take(ANCESTORS_MAX) {
            self.add(Need::Update(problem.label(prefix)), after);
            if prefix != state {
                self.add(Need::Prefix(prefix), after);
            }
        }
    }

    fn add(&mut self, need: Need, after: u32) {
        let known = self.needs.entry(need).or_insert(after);
        *known = after.min(*known);
    }

    pub(super) fn merge(&mut self, mut other: Conflict) {
        if other.operations.len() > self.operations.len() {
            std::mem::swap(self, &mut other);
        }
        self.operations.extend(other.operations);
        for (need, after) in other.needs {
            self.add(need, after);
        }
    }

    /// Whether `need` can be met before `line`.
    fn has(&self, need: Need, line: u32) -> bool {
        let is_in_time = |need| self.needs.get(&need).is_some_and(|after| *after < line);
        is_in_time(need) || is_in_time(Need::Change)
    }

    /// Measures `insertion`, which is not in effect, at the return on line `now`.
    pub(super) fn merits(
        &self,
        schedule: &Schedule<'_>,
        insertion: &Insertion,
        now: u32,
    ) -> Merits {
        let (problem, current) = (schedule.problem, schedule.current());
        let (line, mut merits) = (schedule.line(insertion.place, now), Merits::default());
        // The current state can be held beyond this line, and continued for even longer.
        let (changed, overwritten) = (problem.changed_by(now), problem.overwritten_by(now));
        let is_needed = |state, until: u32| {
            self.has(Need::State(state), until)
                || self.has(Need::Prefix(state), if until > now { overwritten } else { until })
        };
        let mut count_end = |state, until: u32, sign: i64| {
            if problem.is_extensible(state) && is_needed(state, until) {
                merits.add(Measure::Ends, state, sign * i64::from(until));
            }
        };
        let until = if insertion.is_last() { changed } else { line };
        let last = insertion.updates[insertion.updates.len() - 1].1;
        count_end(last, until, 1);
        match insertion.place {
            Place::Current => count_end(current, changed, -1),
            Place::New => {
                count_end(current, changed, -1);
                count_end(current, now, 1);
            }
            Place::After(end) => count_end(end.state, line, -1),
            Place::Hidden => {}
        }
        if insertion.is_last() && last != current && is_needed(current, changed) {
            merits.add(Measure::Held, current, -1);
        }
        if insertion.place == Place::New && self.has(Need::Segment, now) {
            merits.add(Measure::Segment, 0, 1);
        }
        for &(update, state) in &insertion.updates {
            let until = if state == last { until } else { line };
            if state != current && until > schedule.held_until(state) && is_needed(state, until) {
                merits.raise(Measure::Held, state, until.into());
            }
            self.measure_update(schedule, update, now, &mut merits);
        }
        merits
    }

    fn measure_update(&self, schedule: &Schedule<'_>, update: u32, now: u32, merits: &mut Merits) {
        let problem = schedule.problem;
        let operation = problem.operation(update);
        let Some(label) = problem.label_of(operation.access) else { return };
        let is_due = operation.returned == now;
        if !is_due && operation.is_certain() && self.operations.contains(&update) {
            merits.add(Measure::Placed, update, 1);
        }
        let reach = match operation.access {
            // A write that returns now has no other way to take effect.
            Access::Write(_) if is_due => return,
            Access::Write(state) | Access::Swap(_, state) if problem.parent(state).is_none() => {
                problem.changed_by(operation.returned)
            }
            _ => problem.overwritten_by(operation.returned),
        };
        if self.has(Need::Update(label), reach) {
            merits.add(Measure::Supply, label, -i64::from(operation.returned));
        }
    }
}
