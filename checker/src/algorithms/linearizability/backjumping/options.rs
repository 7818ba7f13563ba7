//! Lists the insertions that give a place to an operation that returns now.
//!
//! The list is built backwards from the operation, breadth-first. A *goal* is a state from which a
//! known chain of updates leads to the operation. A goal is reached at the end of a segment that
//! holds its state, or by an open write of it; an open swap or append leads to a further goal.

use hashbrown::HashMap;
use smallvec::SmallVec;

use super::access::{Access, Label, State, UNSEEN};
use super::problem::ANCESTORS_MAX;
use super::schedule::{Insertion, Place, Schedule};

/// How many insertions are listed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Breadth {
    /// Enough to find one without a cost, if it is near.
    First,
    /// The alternatives too.
    All,
}

impl Breadth {
    /// Returns how many insertions end the listing, and how often a state may be a goal.
    fn limits(self) -> (usize, u32) {
        match self {
            Breadth::First => (8, 1),
            Breadth::All => (64, 6),
        }
    }
}

/// The most targets of an append, or of a failed compare-and-set, that are considered.
const TARGETS_MAX: usize = 32;

/// The most ends of segments that are tried for one goal.
const ENDS_MAX: usize = 4;

/// Replies that share a prefix of so many pieces are assumed to come from one segment.
const DISTINCTIVE_PIECES: usize = 3;

/// A label is plentiful if so many of its appends are open.
const PLENTY: usize = 4;

/// The cost of an append that no read needs. An update that may never happen costs one.
const WASTE: u32 = 32;

/// The cost of ending a segment early, so that it must be built again for a later read.
const REBUILD: u32 = 40;

#[derive(Clone, Copy)]
struct Goal {
    state: State,
    /// The insertion must take effect after this line.
    after: u32,
    chain: Chain,
    /// Whether reads of the same segment are still to be invoked.
    is_early: bool,
}

/// The updates that follow a goal.
#[derive(Clone, Copy)]
enum Chain {
    Empty,
    /// The update that returns now, with the state that it leaves.
    Due(State),
    /// An update of the kind that begins at this slot leads to the goal with this index.
    Link {
        slot: u32,
        goal: u32,
    },
}

/// The insertions for one operation. Reused, to keep its buffers.
#[derive(Default)]
pub(super) struct Options {
    /// The insertions with their costs, the cheapest first.
    pub(super) insertions: Vec<(u32, Insertion)>,
    goals: Vec<Goal>,
    visits: HashMap<State, u32>,
}

impl Options {
    /// Lists the insertions for operation `due`.
    pub(super) fn list(&mut self, schedule: &Schedule<'_>, due: u32, breadth: Breadth) {
        self.insertions.clear();
        self.goals.clear();
        self.visits.clear();
        let now = schedule.problem.operation(due).returned;
        let ending_cost = ending_cost(schedule, now);
        Listing { options: self, schedule, due, now, breadth, ending_cost, is_early: false }.run();
        self.insertions.sort_by_key(|(cost, _)| *cost);
    }

    /// Returns the goals of the last listing, each with the line after which it had to be reached.
    pub(super) fn goals(&self) -> impl ExactSizeIterator<Item = (State, u32)> {
        self.goals.iter().map(|goal| (goal.state, goal.after))
    }

    /// Returns the slots of the swaps and appends that the last listing considered.
    pub(super) fn links(&self) -> impl Iterator<Item = u32> {
        self.goals.iter().filter_map(|goal| match goal.chain {
            Chain::Link { slot, .. } => Some(slot),
            Chain::Empty | Chain::Due(_) => None,
        })
    }
}

/// Returns the cost of ending the current state.
fn ending_cost(schedule: &Schedule<'_>, now: u32) -> u32 {
    let (problem, current) = (schedule.problem, schedule.current());
    if !problem.is_read_later(current, now) {
        is_current_needed(schedule, now).into()
    } else if problem.ancestors(current).nth(DISTINCTIVE_PIECES).is_some() {
        REBUILD
    } else {
        1
    }
}

/// Whether an operation that is invoked soon requires the current state, and no acknowledged update
/// can bring it back in time.
fn is_current_needed(schedule: &Schedule<'_>, now: u32) -> bool {
    let Schedule { problem, supply, .. } = schedule;
    let Some(demand) = problem.next_demand(schedule.current(), now) else { return false };
    let demand = problem.operation(demand);
    let mut kinds =
        supply.kinds(supply.slots_of(problem.label(schedule.current())), demand.returned);
    demand.invoked < problem.changed_by(now)
        && !kinds.any(|slot| problem.operation(supply.update(slot)).is_certain())
}

struct Listing<'a, 'p> {
    options: &'a mut Options,
    schedule: &'a Schedule<'p>,
    due: u32,
    now: u32,
    breadth: Breadth,
    ending_cost: u32,
    /// [`Goal::is_early`] of the goal at hand.
    is_early: bool,
}

impl Listing<'_, '_> {
    fn run(&mut self) {
        let operation = self.schedule.problem.operation(self.due);
        let after = operation.invoked;
        match operation.access {
            Access::Read(state) => self.add_goal(state, after, Chain::Empty),
            Access::Swap(from, to) => self.add_goal(from, after, Chain::Due(to)),
            Access::Write(state) => self.add_segments(after, Chain::Due(state), 0),
            Access::Differs(state) => self.add_goals_other_than(state, after),
            Access::Append(label) => self.add_targets(label, after),
        }
        let mut next = 0;
        while next < self.options.goals.len() && !self.has_enough() {
            self.expand(next as u32);
            next += 1;
        }
        if let Access::Append(_) = operation.access {
            self.is_early = false;
            self.add_segments(after, Chain::Due(UNSEEN), WASTE);
        }
    }

    fn has_enough(&self) -> bool {
        let insertions = &self.options.insertions;
        let cheap = insertions.iter().filter(|(cost, _)| *cost < WASTE);
        cheap.count() >= self.breadth.limits().0
            || insertions.len() >= Breadth::All.limits().0
            || self.breadth == Breadth::First && insertions.iter().any(|(cost, _)| *cost == 0)
    }

    fn add_goal(&mut self, state: State, after: u32, chain: Chain) {
        let visits = self.options.visits.entry(state).or_default();
        if *visits < self.breadth.limits().1 {
            *visits += 1;
            self.options.goals.push(Goal { state, after, chain, is_early: self.is_early });
        }
    }

    /// Adds the states that open updates lead to: first those of the updates that return next.
    fn add_goals_other_than(&mut self, held: State, after: u32) {
        let Schedule { problem, supply, .. } = self.schedule;
        let now = self.now;
        let layer = problem.layers.partition_point(|it| problem.operation(*it).returned < now);
        let next = problem.layers[layer..].iter().copied().take(8 * TARGETS_MAX);
        let any = supply.kinds(supply.all_slots(), now).map(|slot| supply.update(slot));
        for number in next.chain(any.take(TARGETS_MAX)) {
            let operation = problem.operation(number);
            if let Access::Write(state) | Access::Swap(_, state) = operation.access
                && state != held
                && operation.invoked < now
                && supply.has(number)
                && !self.options.visits.contains_key(&state)
            {
                self.add_goal(state, after, Chain::Empty);
            }
        }
    }

    /// Adds the states that the append may extend, for the reads that return next.
    fn add_targets(&mut self, label: Label, after: u32) {
        let (schedule, problem) = (self.schedule, self.schedule.problem);
        let (current, overwritten) = (schedule.current(), problem.overwritten_by(self.now));
        for target in problem.targets(label, self.now).take(TARGETS_MAX) {
            let read = problem.operation(target.read);
            let (Some(shown), Some(parent)) = (read.required(), problem.parent(target.state))
            else {
                continue;
            };
            let is_served = |state| state == current || schedule.held_until(state) > read.invoked;
            let mut extensions = problem.ancestors(shown).take_while(|it| *it >= target.state);
            if read.invoked < overwritten
                && !self.options.visits.contains_key(&parent)
                && !extensions.any(is_served)
            {
                let prefixes: SmallVec<State, 32> =
                    problem.ancestors(shown).take(ANCESTORS_MAX).collect();
                let stem = prefixes.iter().rev().nth(DISTINCTIVE_PIECES);
                self.is_early = stem.is_some_and(|stem| problem.is_read_later(*stem, self.now));
                self.add_goal(parent, after.max(read.invoked), Chain::Due(target.state));
            }
        }
    }

    fn expand(&mut self, index: u32) {
        let (schedule, now) = (self.schedule, self.now);
        let Schedule { problem, supply, .. } = schedule;
        let Goal { state, after, chain, is_early } = self.options.goals[index as usize];
        self.is_early = is_early;
        if !matches!(chain, Chain::Empty) {
            if state == schedule.current() {
                self.add(Place::Current, after, chain, 0);
            }
            for end in schedule.ends(state, after).take(ENDS_MAX) {
                if !self.has_enough() {
                    self.add(Place::After(end), after, chain, 0);
                }
            }
        }
        for slot in supply.kinds(supply.slots_of(problem.label(state)), now) {
            if self.has_enough() {
                break;
            }
            let chain = Chain::Link { slot, goal: index };
            match problem.operation(supply.update(slot)).access {
                Access::Write(to) if to == state => self.add_segments(after, chain, 0),
                Access::Swap(from, to) if to == state && supply.update(slot) != self.due => {
                    self.add_goal(from, after, chain);
                }
                Access::Swap(from, to) if to == state => {
                    if let Some(slot) = supply.first(slot + 1..supply.kind_end(slot), now) {
                        self.add_goal(from, after, Chain::Link { slot, goal: index });
                    }
                }
                Access::Append(_) if let Some(parent) = problem.parent(state) => {
                    self.add_goal(parent, after, chain);
                }
                _ => {}
            }
        }
    }

    /// Adds the insertions of `chain` as a segment of its own.
    fn add_segments(&mut self, after: u32, chain: Chain, cost: u32) {
        self.add(Place::New, after, chain, cost);
        if !self.has_enough() {
            self.add(Place::Hidden, after, chain, cost);
        }
    }

    /// Adds the insertion of `chain` at `place`, if enough updates were invoked by then. Each update
    /// that may never happen adds to its cost, and so does ending a state that is needed.
    fn add(&mut self, place: Place, after: u32, chain: Chain, cost: u32) {
        let line = self.schedule.line(place, self.now);
        let is_in_time = line > after || matches!(place, Place::Current | Place::New);
        let Some(updates) = is_in_time.then(|| self.select(chain, line)).flatten() else { return };
        let problem = self.schedule.problem;
        let optional = updates.iter().filter(|it| !problem.operation(it.0).is_certain()).count();
        let insertion = Insertion { place, updates };
        let ends_current = match place {
            Place::New => {
                insertion.updates.last().is_some_and(|it| it.1 != self.schedule.current())
            }
            Place::Current => problem.parent(insertion.updates[0].1).is_none(),
            Place::Hidden | Place::After(_) => false,
        };
        let is_premature =
            self.is_early && place != Place::Current && (place != Place::New || self.has_plenty());
        let cost = cost
            + optional as u32
            + u32::from(ends_current) * self.ending_cost
            + u32::from(is_premature) * REBUILD;
        self.options.insertions.push((cost, insertion));
    }

    /// Whether enough updates that are equal to the returning one are open to replace it.
    fn has_plenty(&self) -> bool {
        let supply = &self.schedule.supply;
        let due = supply.slot(self.due);
        let next = |slot: &u32| supply.first(slot + 1..supply.kind_end(due), self.now);
        std::iter::successors(Some(due), next).nth(PLENTY).is_some()
    }

    /// Selects a different update for each link of `chain`, all invoked before `line`.
    fn select(&self, mut chain: Chain, line: u32) -> Option<SmallVec<(u32, State), 2>> {
        let supply = &self.schedule.supply;
        let mut updates = SmallVec::<(u32, State), 2>::new();
        while let Chain::Link { slot, goal } = chain {
            let (goal, end) = (self.options.goals[goal as usize], supply.kind_end(slot));
            let mut taken = updates.iter().rev().map(|(update, _)| supply.slot(*update));
            let start = taken.find(|it| (slot..end).contains(it)).map_or(slot, |it| it + 1);
            let mut slot = supply.first(start..end, line)?;
            if supply.update(slot) == self.due {
                slot = supply.first(slot + 1..end, line)?;
            }
            updates.push((supply.update(slot), goal.state));
            chain = goal.chain;
        }
        if let Chain::Due(state) = chain {
            updates.push((self.due, state));
        }
        Some(updates)
    }
}
