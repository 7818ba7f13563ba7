//! Tracks how far a growing quantity, such as a log's last offset, had come at each point of a
//! history.

use crate::ledger::Entry;

/// Evidence that `position` was reached before `entry` completed.
#[derive(Clone, Copy)]
pub(super) struct Mark<'h, P> {
    pub(super) entry: &'h Entry,
    pub(super) position: P,
}

/// The marks that were the highest so far. Both their completions and their positions ascend.
pub(super) struct Frontier<'h, P>(Vec<Mark<'h, P>>);

impl<'h, P: Copy + Ord> Frontier<'h, P> {
    pub(super) fn new(mut marks: Vec<Mark<'h, P>>) -> Frontier<'h, P> {
        marks.sort_by_key(|mark| mark.entry.completed);
        marks.dedup_by(|later, highest| later.position <= highest.position);
        Frontier(marks)
    }

    /// Returns the highest mark of an operation that completed before `entry` began.
    pub(super) fn reached_before(&self, entry: &Entry) -> Option<Mark<'h, P>> {
        let earlier = self.0.partition_point(|mark| mark.entry.completed < entry.invoked);
        self.0[..earlier].last().copied()
    }

    /// Returns the earliest mark at `position` or beyond.
    pub(super) fn first_to_reach(&self, position: P) -> Option<Mark<'h, P>> {
        self.0.get(self.0.partition_point(|mark| mark.position < position)).copied()
    }
}
