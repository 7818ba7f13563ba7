//! Limits the work of searches in steps, so that results are the same on every machine.
//!
//! A step is about one visit of a vertex or an edge.

use std::cell::Cell;

/// When a search gives up, besides when the caller stops it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Effort<'a> {
    /// After half of the steps left in this counter, so that one hard search cannot starve the next.
    Shared(&'a Cell<usize>),
    /// After a number of steps that grows with the history.
    Bounded,
    Unbounded,
}

impl Effort<'_> {
    /// Returns the most steps of one search, which are `bound` for a bounded one.
    pub(super) fn limit(self, bound: usize) -> usize {
        match self {
            Effort::Shared(left) => bound.min(left.get() / 2),
            Effort::Bounded => bound,
            Effort::Unbounded => usize::MAX,
        }
    }

    /// Returns this effort, but at most [`Effort::Bounded`].
    pub(super) fn bounded(self) -> Self {
        if self == Effort::Unbounded { Effort::Bounded } else { self }
    }

    /// Deducts `steps` from a shared counter.
    pub(super) fn spend(self, steps: usize) {
        if let Effort::Shared(left) = self {
            left.set(left.get().saturating_sub(steps));
        }
    }

    /// Deducts `steps` in advance; `None` if too few are left.
    pub(super) fn reserve(self, steps: usize) -> Option<()> {
        let is_short = matches!(self, Effort::Shared(left) if left.get() < steps);
        (!is_short).then(|| self.spend(steps))
    }
}
