//! The order that the search has built so far, as far as later operations can be inserted into it.
//!
//! An order is a sequence of *segments*: a write, then the swaps and appends that continue it, each
//! with its reads. Whatever a segment leaves, the write of the next one replaces. So open updates
//! can still be inserted into the past, without disturbing any operation that is already placed:
//!
//! ```text
//!  write 1, swap 1 2   ·   write 5   ·   write 3, swap 3 4   ·
//!                      ↑             ↑                       ↑
//!                  after the     a new segment, hidden     now: a new segment,
//!                  end of 2      before the last one       or after the end of 4
//! ```
//!
//! Each of these places has a line, and takes the operations that were invoked before it. Reads
//! take no part in choices: a read is satisfied if its state was held after its invocation.

use std::collections::BTreeSet;

use smallvec::SmallVec;

use super::access::{Access, State};
use super::problem::Problem;
use super::supply::Supply;

/// In place of an update: the initial state.
const START: u32 = u32::MAX;

/// A state that `update` left, and that was held until `line`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Held {
    pub(super) state: State,
    pub(super) line: u32,
    update: u32,
}

/// Where updates are inserted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    /// At the end of the last segment.
    Current,
    /// In a new last segment.
    New,
    /// In a new segment just before the last one.
    Hidden,
    /// At the end of an earlier segment.
    After(Held),
}

/// Updates that take effect one after another, each with the state that it leaves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Insertion {
    pub(super) place: Place,
    pub(super) updates: SmallVec<(u32, State), 2>,
}

impl Insertion {
    /// Whether the insertion ends the current state.
    pub(super) fn is_last(&self) -> bool {
        matches!(self.place, Place::Current | Place::New)
    }
}

#[derive(Clone, Copy)]
struct Front {
    /// The current state; its line is that of the write that began the last segment.
    current: Held,
    /// The two different states that were held last, the later one first.
    recent: [Held; 2],
}

/// What an insertion has overwritten.
pub(super) struct Undo {
    front: Front,
    held: SmallVec<Held, 2>,
    added_ends: SmallVec<Held, 1>,
}

/// Sorts updates into their order: the line of the segment, whether it was the last one when it
/// began, its write, and the distance from that.
type Position = (u32, bool, u32, u32);

/// The order so far.
pub(super) struct Schedule<'p> {
    pub(super) problem: &'p Problem,
    pub(super) supply: Supply,
    front: Front,
    /// For each state, when it was last held before the current one; line zero if never.
    held: Vec<Held>,
    /// The ends of earlier segments that a swap or an append can continue.
    ends: BTreeSet<Held>,
    /// For each update that took effect, its position; for each read, that of its source.
    positions: Vec<Position>,
}

impl<'p> Schedule<'p> {
    pub(super) fn new(problem: &'p Problem) -> Schedule<'p> {
        let current = Held { state: problem.initial, line: 0, update: START };
        let never = |state| Held { state, line: 0, update: START };
        Schedule {
            problem,
            supply: Supply::of(problem),
            front: Front { current, recent: [Held::default(); 2] },
            held: (0..problem.labels.len() as State).map(never).collect(),
            ends: BTreeSet::new(),
            positions: vec![Position::default(); problem.operations.len()],
        }
    }

    pub(super) fn current(&self) -> State {
        self.front.current.state
    }

    /// Returns the line until which `state` was last held, unless it is the current one.
    pub(super) fn held_until(&self, state: State) -> u32 {
        self.held[state as usize].line
    }

    /// Returns the line at which updates take effect at `place`.
    pub(super) fn line(&self, place: Place, now: u32) -> u32 {
        match place {
            Place::Current | Place::New => now,
            Place::Hidden => self.front.current.line,
            Place::After(end) => end.line,
        }
    }

    /// Returns the ends of earlier segments that hold `state` after `line`, the latest first.
    pub(super) fn ends(&self, state: State, line: u32) -> impl Iterator<Item = Held> {
        let last = Held { state, line: u32::MAX, update: u32::MAX };
        let is_in_time = move |end: &Held| end.state == state && end.line > line;
        self.ends.range(..=last).rev().copied().take_while(is_in_time)
    }

    /// Whether operation `number`, which returns now, has a place in the order. A read gets one if
    /// a state that it accepts was held after its invocation.
    pub(super) fn settle(&mut self, number: u32) -> bool {
        let operation = self.problem.operation(number);
        let Front { current, recent } = self.front;
        let current = Held { line: u32::MAX, ..current };
        let source = match operation.access {
            Access::Read(state) if state == current.state => current,
            Access::Read(state) => self.held[state as usize],
            Access::Differs(state) if state != current.state => current,
            Access::Differs(state) => recent[usize::from(recent[0].state == state)],
            _ => return !self.supply.has(number),
        };
        self.positions[number as usize] = self.position(source.update);
        source.line > operation.invoked
    }

    fn position(&self, update: u32) -> Position {
        if update == START { Position::default() } else { self.positions[update as usize] }
    }

    /// Lets the updates of `insertion` take effect; `now` is the line of the current return.
    pub(super) fn insert(&mut self, insertion: &Insertion, now: u32) -> Undo {
        let mut undo =
            Undo { front: self.front, held: SmallVec::new(), added_ends: SmallVec::new() };
        let (line, first) = (self.line(insertion.place, now), insertion.updates[0].0);
        let mut last = Held { line, ..self.front.current };
        if insertion.is_last() {
            self.record(last, &mut undo);
        }
        let mut position = match insertion.place {
            Place::Current => self.position(last.update),
            Place::New => {
                self.add_end(last, &mut undo);
                self.front.current.line = line;
                (line, true, first, 0)
            }
            Place::Hidden => (line, false, first, 0),
            Place::After(end) => {
                self.ends.remove(&end);
                self.position(end.update)
            }
        };
        for (at, &(update, state)) in insertion.updates.iter().enumerate() {
            if at > 0 {
                self.record(last, &mut undo);
            }
            self.supply.take(update);
            position.3 += 1;
            self.positions[update as usize] = position;
            last = Held { state, line, update };
        }
        if insertion.is_last() {
            self.front.current = Held { line: self.front.current.line, ..last };
        } else {
            self.record(last, &mut undo);
            self.add_end(last, &mut undo);
        }
        undo
    }

    fn record(&mut self, held: Held, undo: &mut Undo) {
        let known = &mut self.held[held.state as usize];
        if held.line > known.line {
            undo.held.push(std::mem::replace(known, held));
            let [first, second] = self.front.recent;
            if held.line > first.line {
                self.front.recent = [held, if first.state == held.state { second } else { first }];
            } else if held.line > second.line {
                self.front.recent[1] = held;
            }
        }
    }

    fn add_end(&mut self, end: Held, undo: &mut Undo) {
        if self.problem.is_extensible(end.state) {
            self.ends.insert(end);
            undo.added_ends.push(end);
        }
    }

    /// Takes back `insertion`. *Requires* that it is the last one in effect.
    pub(super) fn remove(&mut self, insertion: &Insertion, undo: &Undo) {
        self.front = undo.front;
        for held in undo.held.iter().rev() {
            self.held[held.state as usize] = *held;
        }
        for end in &undo.added_ends {
            self.ends.remove(end);
        }
        if let Place::After(end) = insertion.place {
            self.ends.insert(end);
        }
        for &(update, _) in &insertion.updates {
            self.supply.put_back(update, self.problem.operation(update).invoked);
        }
    }

    /// Returns the numbers of the operations in their order. *Requires* that all have settled.
    pub(super) fn order(&self) -> Vec<u32> {
        let key = |number: u32| {
            let operation = self.problem.operation(number);
            let is_read = !operation.is_update();
            let took_effect = operation.is_certain() || !is_read && !self.supply.has(number);
            took_effect.then(|| (self.position(number), is_read, number))
        };
        let mut keys: Vec<_> = (0..self.positions.len() as u32).filter_map(key).collect();
        keys.sort_unstable();
        keys.into_iter().map(|(.., number)| number).collect()
    }
}
