//! Plans the order of a counter.
//!
//! Adds of the same amount can be exchanged, so a move takes the available one that must return
//! first, and an indeterminate one only if no other is available. A read changes nothing, so it is
//! placed as soon as the sum fits.
//!
//! The sum is the *rise*, the total of the placed increments, minus the *fall*, that of the
//! decrements. Both only grow. A result can be reached only while the rise exceeds it by no more
//! than all decrements that begin before it ends, and likewise for the fall. So each result has two
//! *ceilings*, and no add may pass those of an unplaced result.
//!
//! If all amounts have the same sign, the ceilings are the results, which thus reveal their own
//! order. The only choice is then which amounts fill the gap up to the next result, and there is
//! none if all are equal.

use std::ops::Range;

use super::Guided;
use super::best_first::{Moves, Penalties, Planner, Step};
use super::prefix::{Op, Prefix};
use crate::model::counter;
use crate::search::Interval;

/// The directions of adds.
const RISE: usize = 0;
const FALL: usize = 1;
/// The first of the two cells for the total in each direction.
const TOTALS: [u32; 2] = [0, 2];
/// The first of the two cells for the total of the indeterminate adds.
const INDETERMINATE_TOTAL: u32 = 4;
/// For each direction, the cell with the position of the lowest ceiling of an unplaced result.
const LOWEST: [u32; 2] = [6, 7];
const CELLS: usize = 8;

/// An operation that reads a counter, adds to it, or does both at once.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FetchAndAdd {
    /// The lowest and the highest sum that it can have found; `None` if it has no result.
    pub(crate) found: Option<(i128, i128)>,
    pub(crate) amount: i128,
}

impl From<counter::Call> for FetchAndAdd {
    fn from(call: counter::Call) -> FetchAndAdd {
        match call {
            counter::Call::Add(amount) => FetchAndAdd { found: None, amount: amount.into() },
            counter::Call::Read(sum) => FetchAndAdd { found: Some((sum, sum)), amount: 0 },
        }
    }
}

impl Guided for FetchAndAdd {
    fn plan(intervals: &[Interval<Self>]) -> Option<(Box<dyn Planner>, Prefix)> {
        Some(plan(intervals))
    }

    fn relax(intervals: &[Interval<Self>], suspects: &[u32]) -> Vec<Interval<Self>> {
        keep_results(intervals, suspects, |call| {
            (call.amount != 0).then_some(FetchAndAdd { found: None, ..call })
        })
    }
}

impl Guided for counter::Call {
    fn plan(intervals: &[Interval<Self>]) -> Option<(Box<dyn Planner>, Prefix)> {
        Some(plan(intervals))
    }

    fn relax(intervals: &[Interval<Self>], suspects: &[u32]) -> Vec<Interval<Self>> {
        keep_results(intervals, suspects, |call| {
            matches!(call, counter::Call::Add(_)).then_some(call)
        })
    }
}

/// Keeps the calls of `suspects`, and the `update` of each other call that began before they ended.
fn keep_results<C: Copy>(
    intervals: &[Interval<C>],
    suspects: &[u32],
    update: impl Fn(C) -> Option<C>,
) -> Vec<Interval<C>> {
    let last = suspects.iter().map(|index| intervals[*index as usize].returned).max();
    let begun = (0..).zip(intervals).filter(|(_, it)| Some(it.invoked) < last);
    let kept = begun.filter_map(|(index, it)| {
        let call = if suspects.binary_search(&index).is_ok() { it.call } else { update(it.call)? };
        Some(Interval { call, ..*it })
    });
    kept.collect()
}

struct CounterPlanner {
    /// The call of each kind, ascending: first the plain adds, then the calls with a result.
    calls: Vec<FetchAndAdd>,
    first_result: u32,
    /// The most by which the highest sum of a result exceeds its lowest.
    tolerance: i128,
    /// The cost of using an indeterminate add. The fewer there are, the harder it is to make up for
    /// a wrong one.
    scarcity: i64,
    /// For each direction, the ceiling and the index of each result, ascending.
    ceilings: [Vec<(i128, u32)>; 2],
    /// If the counter never falls and each result means at most one sum: for each ceiling, the
    /// least and the most that indeterminate adds can have contributed to it.
    indeterminate_totals: Option<Vec<(i128, i128)>>,
}

fn plan<C: Copy + Into<FetchAndAdd>>(intervals: &[Interval<C>]) -> (Box<dyn Planner>, Prefix) {
    let only_falls = intervals.iter().all(|it| it.call.into().amount <= 0);
    // Mirrors a counter that only falls, so that it only grows.
    let call = |interval: &Interval<C>| match interval.call.into() {
        FetchAndAdd { found: None, amount: 0 } => None,
        FetchAndAdd { found, amount } if only_falls => {
            Some(FetchAndAdd { found: found.map(|(low, high)| (-high, -low)), amount: -amount })
        }
        call => Some(call),
    };
    let mut calls: Vec<FetchAndAdd> = intervals.iter().filter_map(call).collect();
    calls.sort_unstable();
    calls.dedup();
    let kinds = intervals.iter().map(|it| Some(calls.binary_search(&call(it)?).ok()? as u32));
    let prefix = Prefix::new(intervals, kinds, calls.len() as u32, CELLS);
    let widths = calls.iter().filter_map(|call| call.found).map(|(low, high)| high - low);
    let indeterminate = prefix.ops().iter().filter(|op| !op.is_certain()).count();
    let mut planner = CounterPlanner {
        scarcity: (4 * intervals.len() as u64 / indeterminate.max(1) as u64).min(500).cast_signed(),
        first_result: calls.partition_point(|call| call.found.is_none()) as u32,
        tolerance: widths.fold(0, i128::max),
        calls,
        ceilings: Default::default(),
        indeterminate_totals: None,
    };
    planner.ceilings = [RISE, FALL].map(|direction| planner.find_ceilings(&prefix, direction));
    if planner.tolerance == 0 && planner.calls.iter().all(|call| call.amount >= 0) {
        planner.indeterminate_totals = Some(planner.bound_indeterminate_totals(&prefix));
    }
    (Box::new(planner), prefix)
}

/// Returns a function from a line to the total of the `amounts` whose lines are before it.
fn total_before(amounts: impl Iterator<Item = (u32, i128)>) -> impl Fn(u32) -> i128 {
    let mut totals: Vec<(u32, i128)> = amounts.filter(|(_, amount)| *amount > 0).collect();
    totals.sort_unstable();
    (1..totals.len()).for_each(|at| totals[at].1 += totals[at - 1].1);
    move |line| totals[..totals.partition_point(|it| it.0 < line)].last().map_or(0, |it| it.1)
}

/// Reads the number in this cell and the next.
fn total(prefix: &Prefix, cell: u32) -> i128 {
    i128::from(prefix.cell(cell)) << 64 | i128::from(prefix.cell(cell + 1).cast_unsigned())
}

fn increase_total(prefix: &mut Prefix, cell: u32, amount: i128) {
    let total = total(prefix, cell) + amount;
    prefix.set_cell(cell, (total >> 64) as i64);
    prefix.set_cell(cell + 1, total as i64);
}

/// Returns the most urgent call of each of `kinds` that began before `line`.
fn candidates(prefix: &Prefix, kinds: Range<u32>, line: u32) -> impl Iterator<Item = Op> {
    prefix.open_kinds(kinds, line).filter_map(move |op| prefix.available(op.kind, line))
}

impl CounterPlanner {
    fn results(&self) -> Range<u32> {
        self.first_result..self.calls.len() as u32
    }

    fn amount(&self, op: Op) -> i128 {
        self.calls[op.kind as usize].amount
    }

    /// Returns the lowest and the highest sum that the result of `op` can mean.
    fn found(&self, op: Op) -> (i128, i128) {
        self.calls[op.kind as usize].found.expect("the call has a result")
    }

    fn find_ceilings(&self, prefix: &Prefix, direction: usize) -> Vec<(i128, u32)> {
        let sign = if direction == RISE { 1 } else { -1 };
        let opposite =
            total_before(prefix.ops().iter().map(|op| (op.invoked, -sign * self.amount(*op))));
        let ceilings = prefix.span(self.results()).map(|index| {
            let (low, high) = self.found(prefix.op(index));
            ((sign * low).max(sign * high) + opposite(prefix.op(index).returned), index)
        });
        let mut ceilings: Vec<_> = ceilings.collect();
        ceilings.sort_unstable();
        ceilings
    }

    fn bound_indeterminate_totals(&self, prefix: &Prefix) -> Vec<(i128, i128)> {
        let certain = || prefix.ops().iter().filter(|op| op.is_certain());
        let begun = total_before(certain().map(|op| (op.invoked, self.amount(*op))));
        let ended = total_before(certain().map(|op| (op.returned, self.amount(*op))));
        let mut least = 0;
        let bounds = self.ceilings[RISE].iter().map(|&(sum, index)| {
            least = least.max(sum - begun(prefix.op(index).returned));
            (least, sum - ended(prefix.op(index).invoked))
        });
        let mut bounds: Vec<_> = bounds.collect();
        (1..bounds.len())
            .rev()
            .for_each(|at| bounds[at - 1].1 = bounds[at - 1].1.min(bounds[at].1));
        bounds
    }

    /// Returns the unplaced result with the lowest ceiling, and how far away that is.
    fn lowest_ceiling(&self, prefix: &Prefix, direction: usize) -> (Op, i128) {
        let (ceiling, index) = self.ceilings[direction][prefix.cell(LOWEST[direction]) as usize];
        (prefix.op(index), ceiling - total(prefix, TOTALS[direction]))
    }

    /// Lists the moves of a counter that never falls, towards its lowest unplaced result.
    fn fill_gap(&self, prefix: &Prefix, due: Op, (least, most): (i128, i128), moves: &mut Moves) {
        let (next, gap) = self.lowest_ceiling(prefix, RISE);
        moves.blame(next);
        let (low, high) = self.found(next);
        let due_result = prefix.due_among(self.results()).unwrap_or(next);
        if due_result.returned < next.invoked {
            return moves.blame(due_result);
        } else if gap < 0 || low > high {
            return;
        } else if due.returned < next.invoked {
            return moves.force((due.index, 0));
        } else if gap == 0 {
            return moves.force((next.index, 0));
        }
        let used = total(prefix, INDETERMINATE_TOTAL);
        let adds = &self.calls[..self.first_result as usize];
        let fitting = adds.partition_point(|call| call.amount <= gap) as u32;
        for add in candidates(prefix, 0..fitting, due.returned) {
            let amount = self.amount(add);
            let urgency = if add.is_certain() {
                7 * prefix.delay(due.returned, add.returned)
            } else if used + amount <= most {
                self.scarcity
                    + (500 * (used + amount - least).max(0) / (most - least).max(1)) as i64
            } else {
                continue;
            };
            // Small amounts fit everywhere, so they are saved for the gaps that need them.
            let size = (150 * amount / adds[adds.len() - 1].amount) as i64;
            let fit = match gap - amount {
                0 => 450,
                rest if rest == adds[0].amount || amount == adds[0].amount => -100,
                _ => 0,
            };
            moves.offer((add.index, 0), !add.is_certain(), urgency - size - fit);
        }
    }

    /// Returns the available results that `sum` explains.
    fn fitting(&self, prefix: &Prefix, sum: i128, line: u32) -> impl Iterator<Item = Op> {
        let below = |limit: i128| {
            self.calls.partition_point(|call| call.found.is_none_or(|(low, _)| low < limit)) as u32
        };
        candidates(prefix, below(sum - self.tolerance)..below(sum + 1), line)
            .filter(move |op| sum <= self.found(*op).1)
    }

    /// Lists every call that can come next. Prefers the adds that lead to an open result.
    ///
    /// Indeterminate adds in both directions can make up for a wrong order until they run out, long
    /// after the mistake. So a scarce one comes last even if it leads to a result.
    fn list_all(&self, prefix: &Prefix, due: Op, moves: &mut Moves) {
        let (sum, line) = (total(prefix, TOTALS[RISE]) - total(prefix, TOTALS[FALL]), due.returned);
        let [(low, rise), (high, fall)] = [RISE, FALL].map(|it| self.lowest_ceiling(prefix, it));
        let tightest = if rise < fall { low } else { high };
        moves.blame(tightest);
        if rise < 0 || fall < 0 {
            return;
        }
        let due_result = prefix.due_among(self.results()).unwrap_or(tightest);
        moves.blame(due_result);
        for op in self.fitting(prefix, sum, line) {
            if self.amount(op) == 0 {
                return moves.force((op.index, 0));
            }
            moves.offer((op.index, 0), false, prefix.delay(line, op.returned) - 500);
        }
        // Adds commute, so the others can wait until a result is open.
        if prefix.open_kinds(self.results(), line).next().is_none() {
            return moves.force((due.index, 0));
        }
        let distance = |sum: i128| (self.found(due_result).0 - sum).abs();
        for add in candidates(prefix, 0..self.first_result, line) {
            let amount = self.amount(add);
            if !(-fall..=rise).contains(&amount) {
                continue;
            }
            let urgency = if add.is_certain() {
                8 * prefix.delay(line, add.returned)
            } else {
                1_500 + 8 * self.scarcity
            };
            let misses = self.fitting(prefix, sum + amount, line).next().is_none();
            let recedes = distance(sum + amount) >= distance(sum);
            let cost = urgency + 2_000 * i64::from(misses) + 400 * i64::from(recedes);
            moves.offer((add.index, 0), !add.is_certain(), cost);
        }
    }
}

impl Planner for CounterPlanner {
    fn is_complete(&self, prefix: &Prefix) -> bool {
        prefix.cell(LOWEST[RISE]) as usize == self.ceilings[RISE].len()
    }

    fn list_moves(&self, prefix: &Prefix, moves: &mut Moves) {
        let Some(due) = prefix.due().filter(|_| !self.is_complete(prefix)) else { return };
        match &self.indeterminate_totals {
            Some(bounds) => {
                self.fill_gap(prefix, due, bounds[prefix.cell(LOWEST[RISE]) as usize], moves);
            }
            None => self.list_all(prefix, due, moves),
        }
    }

    fn penalties(&self) -> Penalties {
        match self.indeterminate_totals {
            Some(_) => Penalties { rank: 600, cost: 6, indeterminate: 0 },
            None => Penalties { rank: 600, cost: 1, indeterminate: 2 * self.scarcity },
        }
    }

    fn apply(&self, prefix: &mut Prefix, (index, _): Step) {
        let op = prefix.op(index);
        let amount = self.amount(op);
        prefix.place(index);
        increase_total(prefix, TOTALS[if amount > 0 { RISE } else { FALL }], amount.abs());
        if !op.is_certain() {
            increase_total(prefix, INDETERMINATE_TOTAL, amount);
        }
        for (ceilings, cell) in self.ceilings.iter().zip(LOWEST) {
            let rest = &ceilings[prefix.cell(cell) as usize..];
            let placed = rest.iter().take_while(|(_, index)| prefix.is_placed(*index)).count();
            prefix.set_cell(cell, prefix.cell(cell) + (placed as u64).cast_signed());
        }
    }
}
