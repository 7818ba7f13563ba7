//! Chooses the operations that a timeline draws: all of them, or windows around the moments that matter.
//!
//! A window is a stretch of the history with every operation that begins in it, and those that are in flight when it
//! begins. Operations are never thinned out, because a read would then seem to follow a write that it did not follow.

use std::ops::Range;

use checker::OperationRef;

/// Largest number of operations that begin in the windows of a page. As many again may be in flight when these begin.
pub(super) const BUDGET: usize = 2_000;

/// Smallest number of operations on each side of an anchor.
const RADIUS_MIN: usize = 5;

/// A stretch of the history.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Window {
    /// The operations that begin in it, by index.
    pub(super) begun: Range<usize>,
    /// Operations that began earlier and had not ended, by index.
    pub(super) in_flight: Vec<usize>,
    /// The number of further such operations, for which the page has no room.
    pub(super) more_in_flight: usize,
}

/// Returns the widest ranges around `anchors` that together have at most `budget` of `count` operations, in order.
/// If there are too many anchors, the last ones are left out.
pub(super) fn around(anchors: &[usize], count: usize, budget: usize) -> Vec<Range<usize>> {
    if count <= budget {
        return Vec::from_iter((count > 0).then_some(0..count));
    }
    let fits = |anchors: &[usize], radius: usize| {
        merged(anchors, radius, count).iter().map(Range::len).sum::<usize>() <= budget
    };
    let anchors = &anchors[..largest(anchors.len(), |kept| fits(&anchors[..kept], RADIUS_MIN))];
    merged(anchors, largest(budget, |radius| fits(anchors, radius)), count)
}

/// Returns the largest number up to `most` that `fits`. *Requires* that all smaller ones fit too.
fn largest(most: usize, fits: impl Fn(usize) -> bool) -> usize {
    (1..=most).collect::<Vec<_>>().partition_point(|number| fits(*number))
}

/// Returns the ranges within `radius` of `anchors`, in order. Those that touch each other are joined.
fn merged(anchors: &[usize], radius: usize, count: usize) -> Vec<Range<usize>> {
    let mut anchors = anchors.to_vec();
    anchors.sort_unstable();
    let mut ranges: Vec<Range<usize>> = Vec::new();
    for anchor in anchors {
        let range = anchor.saturating_sub(radius)..count.min(anchor + radius);
        match ranges.last_mut() {
            Some(last) if last.end >= range.start => last.end = range.end,
            _ => ranges.push(range),
        }
    }
    ranges
}

/// Returns the window of each range. *Requires* ranges that are not empty, in order, and apart.
pub(super) fn windows(operations: &[OperationRef<'_>], ranges: Vec<Range<usize>>) -> Vec<Window> {
    let room = BUDGET / ranges.len().max(1);
    let (mut open, mut seen) = (Vec::new(), 0);
    let window = |begun: Range<usize>| {
        let line = operations[begun.start].invoked();
        let is_open = |at: &usize| operations[*at].completed().is_none_or(|end| end > line);
        open.retain(is_open);
        open.extend((seen..begun.start).filter(is_open));
        seen = begun.start;
        let more_in_flight = open.len().saturating_sub(room);
        Window { begun, in_flight: open[more_in_flight..].to_vec(), more_in_flight }
    };
    ranges.into_iter().map(window).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn windows_grow_until_the_budget_is_spent() {
        assert_eq!(around(&[0, 1000, 500], 1000, 100), [0..25, 475..525, 975..1000]);
        assert_eq!(around(&[0, 1000, 10], 1000, 100), [0..55, 955..1000]);
    }

    #[test]
    fn a_short_history_is_one_window_and_an_empty_one_none() {
        assert_eq!(around(&[3], 100, 100), vec![0..100; 1]);
        assert_eq!(around(&[0], 0, 100), []);
    }

    #[test]
    fn of_too_many_anchors_the_first_are_kept() {
        assert_eq!(around(&[900, 100, 500], 1000, 20), [95..105, 895..905]);
    }
}
