//! Decides linearizability of queues, counters and sets by a search that knows their structure.
//!
//! The general [search](crate::search) tries every order of concurrent updates. For these objects
//! most such orders are equivalent, so a *planner* offers only the few moves that can matter:
//!
//! | planner | a move places | it needs no backtracking if |
//! |---|---|---|
//! | `queue` | an enqueue together with its dequeue | the values are unique |
//! | `counter` | an add, or a result | all adds have the same amount |
//! | `set` | a read, with the updates that it needs | |
//!
//! In general these problems are NP-hard. A [best-first search](best_first) finds the order of an
//! ordinary valid history in about one step for each operation. Proving that there is none could
//! take it through all earlier alternatives. So whenever it stalls, it checks a *relaxation*: a part
//! of the history that keeps only the few results that caused its dead ends. If that part has no
//! order, the history has none.

mod best_first;
mod counter;
mod counterexample;
mod prefix;
mod queue;
mod set;

pub(crate) use self::counter::FetchAndAdd;
pub(crate) use self::counterexample::counterexample;
pub(crate) use self::set::by_element;

use self::best_first::{Outcome, Planner, Search};
use self::prefix::Prefix;
use crate::search::{Budget, Interval, Meter, Spent};

/// The steps without progress after which the search of a short history has stalled.
const PATIENCE_MIN: usize = 2_000;
/// The search gives up when it has stalled for the budget's steps divided by this.
const PATIENCE_DIVISOR: usize = 16;
/// The ranks of the suspects that each relaxation keeps.
const RELAXATIONS: [(usize, usize); 6] = [(0, 1), (1, 2), (0, 2), (0, 4), (0, 8), (0, 24)];

/// A call of an object that has a planner.
pub(crate) trait Guided: Clone {
    /// Returns the planner and the empty prefix, or `None` if it does not support these calls.
    fn plan(intervals: &[Interval<Self>]) -> Option<(Box<dyn Planner>, Prefix)>;

    /// Returns a part of `intervals` that keeps the results of those at the indexes `suspects`,
    /// which ascend. *Invariant*: if the part has no valid order, `intervals` have none.
    fn relax(intervals: &[Interval<Self>], suspects: &[u32]) -> Vec<Interval<Self>>;

    /// Whether the general search decides `intervals` correctly too.
    fn suit_general_search(_: &[Interval<Self>]) -> bool {
        true
    }
}

/// The result of a guided search.
pub(crate) enum Decision<C> {
    /// A valid order: ledger entries, each with the line after which it takes effect. The lines
    /// ascend.
    Order(Vec<(u32, u32)>),
    /// There is no valid order.
    Refuted(Refutation<C>),
    /// The search gave up at this limit. Its longest order reached this line.
    Spent(Spent, u32),
}

/// The evidence that a history has no valid order.
pub(crate) struct Refutation<C> {
    /// The relaxation that has no order; `None` if the search of the whole history was exhausted.
    part: Option<Vec<Interval<C>>>,
    /// The indexes of the intervals at which the longest orders failed, the likeliest first.
    pub(crate) suspects: Vec<u32>,
    /// The line that the longest order reached.
    line: u32,
}

/// Decides whether `intervals`, which are sorted by invocation, have a valid order. Returns `None`
/// if no planner supports them.
pub(crate) fn decide<C: Guided>(
    intervals: &[Interval<C>],
    budget: &Budget,
    meter: &mut Meter,
) -> Option<Decision<C>> {
    let (planner, prefix) = C::plan(intervals)?;
    let (mut search, held) = (Search::new(planner, prefix), meter.held());
    // Relaxations take time in proportion to the history, so a long one gets more patience.
    let limit = budget.configurations / PATIENCE_DIVISOR;
    let mut patience = (PATIENCE_MIN + intervals.len() / 4).min(limit / PATIENCE_DIVISOR).max(1);
    let decision = loop {
        let part = match search.run(patience, budget, meter) {
            Err(spent) => break Decision::Spent(spent, search.line()),
            Ok(Outcome::Complete) => break Decision::Order(order(intervals, &search)),
            Ok(Outcome::Exhausted) => None,
            Ok(Outcome::Stalled) => {
                match refuted_part(intervals, &search.suspects(), budget, meter) {
                    None if patience >= limit => {
                        let steps = meter.effort().configurations;
                        break Decision::Spent(Spent::Configurations(steps), search.line());
                    }
                    None => {
                        patience = limit.min(4 * patience);
                        continue;
                    }
                    part => part,
                }
            }
        };
        break Decision::Refuted(Refutation {
            part,
            suspects: search.suspects(),
            line: search.line(),
        });
    };
    meter.give_back(meter.held() - held);
    Some(decision)
}

/// Returns a relaxation to the first few `suspects` that has no valid order.
fn refuted_part<C: Guided>(
    intervals: &[Interval<C>],
    suspects: &[u32],
    budget: &Budget,
    meter: &mut Meter,
) -> Option<Vec<Interval<C>>> {
    let mut choices = RELAXATIONS.map(|(first, end)| first..end.min(suspects.len())).to_vec();
    choices.retain(|ranks| !ranks.is_empty());
    choices.dedup();
    choices.into_iter().find_map(|ranks| {
        let mut kept = suspects[ranks].to_vec();
        kept.sort_unstable();
        let part = C::relax(intervals, &kept);
        let (planner, prefix) = C::plan(&part)?;
        let held = meter.held();
        let outcome = Search::new(planner, prefix).run(4 * PATIENCE_MIN, budget, meter);
        meter.give_back(meter.held() - held);
        matches!(outcome, Ok(Outcome::Exhausted)).then_some(part)
    })
}

/// Returns the order that `search` has found, with the certain calls that its planner ignores.
fn order<C>(intervals: &[Interval<C>], search: &Search) -> Vec<(u32, u32)> {
    let mut is_missing: Vec<bool> = intervals.iter().map(Interval::is_certain).collect();
    let mut order = Vec::with_capacity(intervals.len());
    for (line, op) in search.schedule() {
        is_missing[op.interval as usize] = false;
        order.push((line, intervals[op.interval as usize].entry));
    }
    let ignored = intervals.iter().zip(is_missing).filter(|(_, is_missing)| *is_missing);
    order.extend(ignored.map(|(interval, _)| (interval.invoked, interval.entry)));
    // The sort must be stable, because calls share lines.
    order.sort_by_key(|(line, _)| *line);
    order
}
