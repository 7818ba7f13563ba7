//! Plans the order of a FIFO or unordered queue whose values may repeat.
//!
//! An order is a sequence of *pairs*, each an enqueue with the dequeue that takes its value, and of
//! empty dequeues between them. Placing whole pairs leaves no content of the queue to remember.
//!
//! Call the unplaced enqueue and the unplaced dequeue that must return first *due*. Only they limit
//! which calls may come next, so a pair without one of them enables nothing and can wait. That
//! leaves two moves: a partner for the due enqueue, or one for the due dequeue. Equal calls can be
//! exchanged, so the partner is the available one that must return first. An indeterminate dequeue
//! fits any value and never returns, so it comes last.
//!
//! An empty dequeue needs a moment after all placed calls have begun and before any unplaced one
//! has returned. It is placed as soon as there is one. A partner that begins late can take that
//! moment away, so then the partners that begin earlier are offered too.
//!
//! An unordered queue differs in one limit: an enqueue need not wait for the due one.

use hashbrown::HashSet;

use super::Guided;
use super::best_first::{Moves, Penalties, Planner, Step};
use super::prefix::{Op, Prefix};
use crate::histories::numbering::Numbering;
use crate::ledger::{Datum, Entry};
use crate::model::queue;
use crate::model::unordered_queue::Call;
use crate::search::Interval;

/// The cell with the last invocation of a placed call.
const LATEST: u32 = 0;
/// The second number of the step that places an empty dequeue.
const NO_PARTNER: u32 = u32::MAX;

/// The kinds are the enqueues of each value, the dequeues of each value, the empty dequeues, the
/// indeterminate dequeues and the indeterminate drains.
struct QueuePlanner {
    is_fifo: bool,
    values: u32,
    /// For each certain dequeue, by index: how many copies of its value indeterminate dequeues may
    /// take, so that enough remain for it and the later ones.
    spare_copies: Vec<i64>,
}

impl Guided for queue::Call {
    fn plan(intervals: &[Interval<Self>]) -> Option<(Box<dyn Planner>, Prefix)> {
        Some(plan(intervals, true))
    }

    fn relax(intervals: &[Interval<Self>], suspects: &[u32]) -> Vec<Interval<Self>> {
        project(intervals, suspects)
    }
}

impl Guided for Call {
    fn plan(intervals: &[Interval<Self>]) -> Option<(Box<dyn Planner>, Prefix)> {
        Some(plan(intervals, false))
    }

    fn relax(intervals: &[Interval<Self>], suspects: &[u32]) -> Vec<Interval<Self>> {
        project(intervals, suspects)
    }

    /// The model lets a dequeue without an answer take only values that are never returned.
    fn suit_general_search(intervals: &[Interval<Self>]) -> bool {
        let calls = || intervals.iter().map(|interval| interval.call);
        let mut enqueues = HashSet::new();
        !calls().any(|call| matches!(call, Call::Take | Call::Leak))
            || calls().all(|call| !matches!(call, Call::Enqueue(_)) || enqueues.insert(call))
    }
}

fn value(call: impl Into<Call>) -> Option<Datum> {
    match call.into() {
        Call::Enqueue(value) | Call::Dequeue(value) => Some(value),
        Call::Empty | Call::Take | Call::Leak | Call::Drained => None,
    }
}

/// Removes all values but those of `suspects`. An order stays valid without a value.
fn project<C: Copy + Into<Call>>(intervals: &[Interval<C>], suspects: &[u32]) -> Vec<Interval<C>> {
    let kept: HashSet<Datum> =
        suspects.iter().filter_map(|index| value(intervals[*index as usize].call)).collect();
    let is_kept = |it: &&Interval<C>| value(it.call).is_none_or(|value| kept.contains(&value));
    intervals.iter().filter(is_kept).cloned().collect()
}

fn plan<C: Copy + Into<Call>>(
    intervals: &[Interval<C>],
    is_fifo: bool,
) -> (Box<dyn Planner>, Prefix) {
    let mut numbers = Numbering::of(intervals.iter().filter_map(|interval| value(interval.call)));
    let mut planner =
        QueuePlanner { is_fifo, values: numbers.len() as u32, spare_copies: Vec::new() };
    let kinds = intervals.iter().map(|interval| match interval.call.into() {
        Call::Enqueue(value) => Some(numbers.number(value) as u32),
        Call::Dequeue(value) => Some(planner.values + numbers.number(value) as u32),
        Call::Empty => Some(planner.empty()),
        Call::Take => Some(planner.take()),
        Call::Leak => Some(planner.leak()),
        Call::Drained => None,
    });
    let prefix = Prefix::new(intervals, kinds, planner.leak() + 1, planner.values as usize + 1);
    planner.spare_copies = planner.count_spare_copies(&prefix);
    (Box::new(planner), prefix)
}

/// Returns the cell that counts the copies of `value` that indeterminate dequeues have taken.
fn taken(value: u32) -> u32 {
    value + 1
}

impl QueuePlanner {
    fn empty(&self) -> u32 {
        2 * self.values
    }

    fn take(&self) -> u32 {
        self.empty() + 1
    }

    fn leak(&self) -> u32 {
        self.empty() + 2
    }

    fn count_spare_copies(&self, prefix: &Prefix) -> Vec<i64> {
        let mut spare_copies = vec![0; prefix.ops().len()];
        let dequeues = prefix.due_before(prefix.span(self.values..self.empty()), Entry::NEVER);
        let mut dequeues: Vec<Op> = dequeues.collect();
        for dequeues in dequeues.chunk_by_mut(|one, next| one.kind == next.kind) {
            dequeues.sort_by_key(|op| op.returned);
            let mut least = i64::MAX;
            for (earlier, op) in dequeues.iter().enumerate().rev() {
                let enqueued = prefix.begun(op.kind - self.values, op.returned);
                let removed = earlier as u32 + 1;
                least = least.min(i64::from(enqueued.end - enqueued.start) - i64::from(removed));
                spare_copies[op.index as usize] = least;
            }
        }
        spare_copies
    }

    fn due_dequeue(&self, prefix: &Prefix) -> Option<Op> {
        prefix.due_among(self.values..self.take())
    }

    /// Returns the most urgent dequeue that began before `line` and can take `value`.
    fn taker(&self, prefix: &Prefix, value: u32, line: u32) -> Option<Op> {
        let kind = self.values + value;
        prefix.available(kind, line).or_else(|| {
            let is_spare = prefix.due_among(kind..kind + 1).is_none_or(|dequeue| {
                prefix.cell(taken(value)) < self.spare_copies[dequeue.index as usize]
            });
            let taker =
                prefix.available(self.leak(), line).or_else(|| prefix.available(self.take(), line));
            taker.filter(|_| is_spare)
        })
    }
}

/// The limits on the next move.
struct Limits {
    /// The returns of the due enqueue and of the due dequeue.
    enqueue: u32,
    dequeue: u32,
    /// Placing a call that began by this line cannot hinder an empty dequeue.
    harmless: u32,
}

impl Limits {
    /// Offers `due` with each partner that `find` returns for some limit below `line`, unless a
    /// more urgent one is harmless. Returns true if one move is as good as any, and forces it.
    fn offer_partners(
        &self,
        prefix: &Prefix,
        due: Op,
        mut line: u32,
        find: impl Fn(u32) -> Option<Op>,
        moves: &mut Moves,
    ) -> bool {
        while let Some(partner) = find(line) {
            let step = (due.index.min(partner.index), due.index.max(partner.index));
            let begin = due.invoked.max(partner.invoked);
            // No partner that comes later is more urgent, so waiting for one gains nothing.
            let is_best = prefix.due_among(partner.kind..partner.kind + 1) == Some(partner);
            if is_best && begin <= self.harmless {
                moves.force(step);
                return true;
            }
            let due_line = if partner.index < due.index { self.enqueue } else { self.dequeue };
            let lateness = i64::from(partner.returned.saturating_sub(due_line));
            let delay = i64::from(begin.saturating_sub(self.harmless));
            let is_indeterminate = !partner.is_certain();
            let cost = (i64::from(is_indeterminate) << 62) + (delay << 29) + lateness;
            moves.offer(step, is_indeterminate, cost);
            if partner.invoked <= self.harmless.max(due.invoked) {
                break;
            }
            line = partner.invoked;
        }
        false
    }
}

impl Planner for QueuePlanner {
    fn is_complete(&self, prefix: &Prefix) -> bool {
        self.due_dequeue(prefix).is_none()
    }

    fn list_moves(&self, prefix: &Prefix, moves: &mut Moves) {
        let Some(dequeue) = self.due_dequeue(prefix) else { return };
        let enqueue = prefix.due_among(0..self.values);
        let enqueue_line = enqueue.map_or(Entry::NEVER, |op| op.returned);
        let (latest, line) = (prefix.cell(LATEST) as u32, enqueue_line.min(dequeue.returned));
        let first_empty = prefix.first_invocation(self.empty());
        if first_empty.max(latest) < line {
            let empty = prefix.available(self.empty(), line).expect("an empty dequeue has begun");
            return moves.force((empty.index, NO_PARTNER));
        }
        let harmless = first_empty.max(latest).max(line);
        let limits = Limits { enqueue: enqueue_line, dequeue: dequeue.returned, harmless };
        if dequeue.kind != self.empty() {
            moves.blame(dequeue);
            let before = if self.is_fifo { line } else { dequeue.returned };
            let find = |line| prefix.available(dequeue.kind - self.values, line);
            let is_forced = limits.offer_partners(prefix, dequeue, before, find, moves);
            // In an unordered queue, only an empty dequeue requires values to leave early.
            if is_forced || !self.is_fifo && first_empty > dequeue.returned {
                return;
            }
        }
        if let Some(enqueue) = enqueue.filter(|op| op.invoked < dequeue.returned) {
            moves.blame(enqueue);
            let find = |line| self.taker(prefix, enqueue.kind, line);
            limits.offer_partners(prefix, enqueue, dequeue.returned, find, moves);
        }
    }

    fn penalties(&self) -> Penalties {
        Penalties { rank: 100, cost: 0, indeterminate: 800 }
    }

    fn apply(&self, prefix: &mut Prefix, (first, partner): Step) {
        let first = prefix.op(first);
        let mut latest = first.invoked.max(prefix.cell(LATEST) as u32);
        prefix.place(first.index);
        if partner != NO_PARTNER {
            let dequeue = prefix.op(partner);
            latest = latest.max(dequeue.invoked);
            if dequeue.kind >= self.take() {
                prefix.set_cell(taken(first.kind), prefix.cell(taken(first.kind)) + 1);
            }
            if dequeue.kind != self.leak() {
                prefix.place(dequeue.index);
            }
        }
        prefix.set_cell(LATEST, latest.into());
    }

    fn schedule(&self, prefix: &Prefix) -> Vec<(u32, Op)> {
        // The lines before which no further enqueue, and no further dequeue, can take effect.
        let (mut enqueue_line, mut dequeue_line) = (0, 0);
        let schedule = prefix.placed().chain(prefix.rest()).map(|op| {
            dequeue_line = op.invoked.max(dequeue_line);
            if op.kind == self.empty() {
                enqueue_line = dequeue_line;
            } else if op.kind < self.values {
                let line = op.invoked.max(enqueue_line);
                if self.is_fifo {
                    enqueue_line = line;
                }
                return (line, op);
            }
            (dequeue_line, op)
        });
        schedule.collect()
    }
}
