//! Looks for an order of a register, or of a key with appends, whose values repeat.
//!
//! The general [`search`](crate::search) decides before each return which of the open updates have
//! taken effect, so it is exponential in the number of clients. This search postpones that: an
//! update gets a place only when it returns, or when an operation that returns needs its value. It
//! may then be inserted into the past, just before a write that replaces what it leaves. So a return
//! offers few choices, however many operations are open, and the first is nearly always right.
//!
//! ```text
//! access     converts calls to accesses of numbered states
//! problem    indexes the operations
//! supply     finds the open update with the earliest deadline
//! schedule   stores the order so far, and the places in it that take more updates
//! options    lists the insertions for an operation that returns
//! conflict   decides to which choice the search jumps back from a dead end
//! ```
//!
//! The search is a heuristic: it limits the insertions that it lists, and may jump too far. No
//! verdict relies on it. [`decision`](super::decision) replays every order against the model, and
//! takes a dead end only as a hint where to look for a violation.

mod access;
mod conflict;
mod options;
mod problem;
mod schedule;
mod supply;

use std::collections::{BTreeSet, VecDeque};

pub(crate) use access::Accesses;
pub(crate) use problem::Problem;

use crate::search::{Budget, Meter, Spent};
use conflict::{Conflict, Merits};
use options::{Breadth, Options};
use schedule::{Insertion, Schedule, Undo};

/// The most choices that can be taken back. Older ones are final.
const CHOICES_MAX: usize = 1 << 16;

/// The most dead ends of one stall that are told apart from the other suspects.
const DEAD_ENDS_MAX: usize = 6;

/// The steps without progress after which the search first pauses.
const FIRST_ALLOWANCE: usize = 1 << 9;

/// The first allowance doubles after so many pauses, because each may cost the caller a pass over
/// the history.
const PAUSES_PER_DOUBLING: usize = 8;

/// Why the search has paused.
pub(crate) enum Progress {
    /// It found this order, as indexes of intervals.
    Order(Vec<u32>),
    /// It has not got further within its allowance, and can continue.
    Stalled,
    /// It has no choice left to try.
    Exhausted,
}

/// The insertion that is in effect for the operation of a layer.
struct Choice {
    layer: u32,
    insertion: Insertion,
    undo: Undo,
    failed: Option<Box<Failed>>,
}

/// The insertions of a choice that led to dead ends, and what those lacked.
#[derive(Default)]
struct Failed {
    insertions: Vec<Insertion>,
    conflict: Conflict,
}

/// A search that can be paused.
pub(crate) struct Backjumping<'p> {
    schedule: Schedule<'p>,
    options: Options,
    choices: VecDeque<Choice>,
    /// The conflict of the dead end from which the search is jumping back.
    conflict: Option<Conflict>,
    layer: u32,
    furthest: u32,
    /// The steps since the search first reached the furthest layer.
    stalled: usize,
    /// The number of such steps at which the search pauses next.
    allowance: usize,
    pauses: usize,
    /// The operations that were part of conflicts since then.
    suspects: BTreeSet<u32>,
    /// Those at which dead ends occurred, in the order of their first.
    dead_ends: Vec<u32>,
}

impl<'p> Backjumping<'p> {
    pub(crate) fn new(problem: &'p Problem) -> Backjumping<'p> {
        Backjumping {
            schedule: Schedule::new(problem),
            options: Options::default(),
            choices: VecDeque::new(),
            conflict: None,
            layer: 0,
            furthest: 0,
            stalled: 0,
            allowance: FIRST_ALLOWANCE,
            pauses: 0,
            suspects: BTreeSet::new(),
            dead_ends: Vec::new(),
        }
    }

    /// Continues until the search has used up its allowance without getting further, and then
    /// doubles that. Each step is charged as one configuration.
    pub(crate) fn run(&mut self, budget: &Budget, meter: &mut Meter) -> Result<Progress, Spent> {
        while self.stalled < self.allowance {
            let held = self.choices.len();
            if let Some(conflict) = self.conflict.take() {
                let Some(choice) = self.choices.pop_back() else { return Ok(Progress::Exhausted) };
                self.revise(choice, conflict);
            } else {
                let Some(due) = self.next_unsettled() else {
                    return Ok(Progress::Order(self.schedule.order()));
                };
                self.choose(due);
            }
            self.stalled += 1;
            meter.give_back(held * size_of::<Choice>());
            meter.take(budget, self.choices.len() * size_of::<Choice>())?;
        }
        self.allowance *= 2;
        self.pauses += 1;
        Ok(Progress::Stalled)
    }

    /// Returns how many steps the current stall may last until the next pause.
    pub(crate) fn allowance(&self) -> usize {
        self.allowance
    }

    /// Returns the line of the return that the search has not passed.
    pub(crate) fn furthest_line(&self) -> u32 {
        let problem = self.schedule.problem;
        let due = problem.layers.get(self.furthest as usize);
        due.map_or(u32::MAX, |due| problem.operation(*due).returned)
    }

    /// Returns growing sets of the operations that the search has failed to reconcile, as indexes of
    /// intervals, each ascending.
    pub(crate) fn suspects(&self) -> Vec<Vec<u32>> {
        let problem = self.schedule.problem;
        let current = self.conflict.iter().flat_map(|conflict| &conflict.operations);
        let all = self.dead_ends.iter().chain(&self.suspects).chain(current);
        let first = |count: usize| {
            let with_read = |it: &u32| [Some(*it), problem.first_read(*it)];
            let set: BTreeSet<u32> =
                all.clone().take(count).flat_map(with_read).flatten().collect();
            Vec::from_iter(set)
        };
        let mut sets = [1, self.dead_ends.len().max(1), usize::MAX].map(first).to_vec();
        sets.dedup();
        sets
    }

    fn fail(&mut self, operation: u32, conflict: Conflict) {
        if self.dead_ends.len() < DEAD_ENDS_MAX && !self.dead_ends.contains(&operation) {
            self.dead_ends.push(operation);
        }
        self.conflict = Some(conflict);
    }

    /// Passes the layers whose operation has a place, and returns the next operation.
    fn next_unsettled(&mut self) -> Option<u32> {
        loop {
            if self.layer > self.furthest {
                (self.furthest, self.stalled) = (self.layer, 0);
                self.allowance = FIRST_ALLOWANCE << (self.pauses / PAUSES_PER_DOUBLING);
                self.suspects.clear();
                self.dead_ends.clear();
            }
            let due = *self.schedule.problem.layers.get(self.layer as usize)?;
            if !self.schedule.settle(due) {
                return Some(due);
            }
            self.layer += 1;
        }
    }

    fn choose(&mut self, due: u32) {
        self.options.list(&self.schedule, due, Breadth::First);
        if self.options.insertions.is_empty() {
            self.options.list(&self.schedule, due, Breadth::All);
        }
        if self.options.insertions.is_empty() {
            let mut conflict = Conflict::default();
            conflict.join(&self.schedule, due, &self.options);
            self.fail(due, conflict);
        } else {
            let (_, insertion) = self.options.insertions.swap_remove(0);
            self.insert(insertion, None);
        }
    }

    /// Returns the operation of the current layer, and the line of its return.
    fn due(&self) -> (u32, u32) {
        let due = self.schedule.problem.layers[self.layer as usize];
        (due, self.schedule.problem.operation(due).returned)
    }

    fn insert(&mut self, insertion: Insertion, failed: Option<Box<Failed>>) {
        let before = self.schedule.current();
        let undo = self.schedule.insert(&insertion, self.due().1);
        let mut touched = insertion.updates.iter().map(|(_, state)| *state).chain([before]);
        if let Some((demand, state)) = touched.find_map(|it| Some((self.starved(it)?, it))) {
            self.fail(demand, Conflict::of_demand(&self.schedule, demand, state));
        }
        if self.choices.len() == CHOICES_MAX {
            self.choices.pop_front();
        }
        self.choices.push_back(Choice { layer: self.layer, insertion, undo, failed });
    }

    /// Looks ahead: returns the next operation that requires `state`, if no update
    /// is left that can lead there in time.
    fn starved(&self, state: access::State) -> Option<u32> {
        let Schedule { problem, supply, .. } = &self.schedule;
        if state == self.schedule.current() {
            return None;
        }
        let demand = problem.next_demand(state, self.schedule.held_until(state))?;
        let slots = supply.slots_of(problem.label(state));
        let is_starved = supply.first(slots, problem.operation(demand).returned).is_none();
        is_starved.then_some(demand)
    }

    /// Takes back `choice`. Tries an alternative that may resolve `conflict`, or else leaves the
    /// conflict to the choice before.
    fn revise(&mut self, choice: Choice, mut conflict: Conflict) {
        let Choice { layer, insertion, undo, failed } = choice;
        self.schedule.remove(&insertion, &undo);
        self.layer = layer;
        let (due, now) = self.due();
        let mut tried = Vec::new();
        if let Some(failed) = failed {
            conflict.merge(failed.conflict);
            tried = failed.insertions;
        }
        tried.push(insertion);
        self.options.list(&self.schedule, due, Breadth::All);
        let merits = |insertion| conflict.merits(&self.schedule, insertion, now);
        let known: Vec<Merits> = tried.iter().map(merits).collect();
        let is_promising = |insertion: &&Insertion| {
            !tried.contains(insertion) && {
                let own = conflict.merits(&self.schedule, insertion, now);
                known.iter().all(|known| own.exceed(known))
            }
        };
        let mut insertions = self.options.insertions.iter().map(|(_, insertion)| insertion);
        if let Some(alternative) = insertions.find(is_promising).cloned() {
            self.suspects.extend(&conflict.operations);
            self.insert(alternative, Some(Box::new(Failed { insertions: tried, conflict })));
            return;
        }
        if known.iter().any(|known| Merits::default().exceed(known)) {
            conflict.join(&self.schedule, due, &self.options);
        }
        if self.choices.is_empty() {
            self.suspects.extend(&conflict.operations);
        }
        self.conflict = Some(conflict);
    }
}
