//! Finds a minimal set of conflicting operations, without any knowledge of the model.
//!
//! Deleting operations is unsound: without its write, any correct read is a violation. So an
//! operation is *relaxed* instead: it takes effect within its interval with any result, or not at
//! all. Relaxing only adds legal orders. If there is still none, the operations that are not relaxed
//! conflict in the whole history, and also on their own.
//!
//! Each relaxed update can double the number of states. So only a window that ends at the violation
//! is relaxed, and earlier operations are *assumed* as recorded. The window doubles until it covers
//! the history, the budget is spent, or the conflict gets too long to read.
//!
//! Successful operations are identified by the position of their return.

use super::model::{Call, ModelAutomaton, SequentialModel};
use crate::ledger::Entry;
use crate::search::{Budget, Effort, Found, Interval, Meter, metered};
use crate::shrink::{gallop, minimal};

/// The most operations in a counterexample. Reports show no more.
const OPERATIONS_MAX: usize = 24;

/// Minimizing may visit this many configurations, plus [`SEARCHES_MAX`] times those of the check.
const BASE_CONFIGURATIONS: usize = 200_000;
const SEARCHES_MAX: usize = 50;

/// Operations that have no legal order even if all others are relaxed.
pub(super) struct Conflict {
    /// The operations to show, ascending.
    pub(super) returns: Vec<u32>,
    /// This many operations, the first to return, are not relaxed either.
    pub(super) assumed: usize,
}

/// Returns a conflict in `intervals`, whose search got stuck at the return `stuck` after `effort`.
pub(super) fn minimize<'h, M: SequentialModel>(
    model: &'h M,
    intervals: &[Interval<Call<'h, M>>],
    stuck: u32,
    budget: &Budget,
    effort: Effort,
) -> Conflict {
    let limit = BASE_CONFIGURATIONS + SEARCHES_MAX * effort.configurations;
    let budget = Budget { configurations: budget.configurations.min(limit), ..budget.clone() };
    let mut minimizer = Minimizer { model, intervals, budget, meter: Meter::default() };
    let mut returns: Vec<u32> =
        intervals.iter().filter(|it| it.is_certain()).map(|it| it.returned).collect();
    returns.sort_unstable();
    let Some(last) = minimizer.first_illegal_return(&returns, stuck) else {
        return Conflict { returns: vec![stuck], assumed: returns.len() };
    };
    let mut conflict = Conflict { returns: vec![returns[last]], assumed: last };
    while conflict.assumed > 0
        && let Some(wider) = minimizer.double_window(&returns[..=last], &conflict)
    {
        conflict = wider;
    }
    conflict
}

/// Searches that share one budget. Methods return `None` when it is spent.
struct Minimizer<'i, 'h, M: SequentialModel> {
    model: &'h M,
    intervals: &'i [Interval<Call<'h, M>>],
    budget: Budget,
    meter: Meter,
}

impl<M: SequentialModel> Minimizer<'_, '_, M> {
    /// Returns the index of the return that ends the shortest illegal prefix. It can be after
    /// `stuck`, because the search already used the results of operations that were pending there.
    fn first_illegal_return(&mut self, returns: &[u32], stuck: u32) -> Option<usize> {
        let start = returns.partition_point(|it| *it < stuck);
        let mut is_decided = true;
        let offset = gallop(&returns[start..], |end| {
            let is_illegal = self.is_illegal(*end, |_| true);
            is_decided &= is_illegal.is_some();
            is_illegal == Some(false)
        });
        is_decided.then_some(start + offset)
    }

    /// Returns a minimal conflict in a window twice as long as that of `known`, unless it is too long.
    /// `returns` are those of the shortest illegal prefix, so every conflict has the last one.
    fn double_window(&mut self, returns: &[u32], known: &Conflict) -> Option<Conflict> {
        let assumed = known.assumed.saturating_sub(returns.len() - known.assumed);
        let (start, end) = (returns[assumed], *returns.last()?);
        let mut conflicts = |kept: &[u32]| {
            let is_kept = |it: u32| it < start || kept.binary_search(&it).is_ok();
            Some(is_kept(end) && self.is_illegal(end, is_kept)?)
        };
        if conflicts(&known.returns)? {
            return Some(Conflict { returns: known.returns.clone(), assumed });
        }
        let mut is_decided = true;
        let returns = minimal(&returns[assumed..], |kept| {
            let result = conflicts(kept);
            is_decided &= result.is_some();
            result
        });
        (is_decided && returns.len() <= OPERATIONS_MAX).then_some(Conflict { returns, assumed })
    }

    /// Whether the history up to the return `end` has no legal order, if all operations are relaxed
    /// except those that `is_kept` selects.
    fn is_illegal(&mut self, end: u32, is_kept: impl Fn(u32) -> bool) -> Option<bool> {
        let mut prefix: Vec<_> =
            self.intervals.iter().take_while(|it| it.invoked < end).cloned().collect();
        for interval in &mut prefix {
            if interval.returned > end {
                (interval.returned, interval.call.output) = (Entry::NEVER, None);
            } else if !is_kept(interval.returned) {
                interval.call.output = None;
            }
        }
        match metered(&ModelAutomaton(self.model), &prefix, &self.budget, &mut self.meter) {
            Found::None(_) => Some(true),
            Found::Order => Some(false),
            Found::Spent(..) => None,
        }
    }
}
