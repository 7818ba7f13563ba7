//! Ranks the crash points of a recording, so that rare situations come before the repetitions of common ones.
//!
//! Two points are of one kind if the two operations before them and the one after them are alike, and the workload
//! has made similar progress just before them. Of each kind, the last point has rank 0, the first has rank 1, and the others
//! follow in random order.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::atomic::AtomicUsize;

use anyhow::Result;
use rand::seq::SliceRandom;
use sandbox::disk::FilePattern;
use sandbox::disk::recording::Recording;
use sandbox::seed::Seed;

pub(super) struct Point {
    pub(super) index: usize,
    pub(super) rank: usize,
    /// How many systematic states it has, once they are counted.
    pub(super) states: usize,
    /// How many of its systematic states were checked under ext4 and under POSIX.
    pub(super) checked: [AtomicUsize; 2],
}

pub(super) struct Schedule {
    /// In the order of the recording. The end is always among them.
    pub(super) points: Vec<Point>,
    /// The class of each operation.
    pub(super) classes: Vec<usize>,
}

impl Schedule {
    pub(super) fn new(
        recording: &Recording,
        range: RangeInclusive<usize>,
        pattern: &FilePattern,
        seed: u64,
    ) -> Result<Schedule> {
        let (classes, matches, last) =
            (recording.classes(), recording.matching(pattern.clone())?, *range.end());
        let (mut kinds, mut context, mut position) = (BTreeMap::<_, Vec<usize>>::new(), [0; 3], 0);
        for index in range.filter(|it| !recording.operations[*it].path().is_empty() || *it == last)
        {
            context = [context[1], context[2], classes[index]];
            let operation = &recording.operations[index];
            // A whole request within an fsync may have read what is not durable yet.
            let progress =
                (operation.position - position).min(if operation.is_fsync() { 4 } else { 1 });
            position = operation.position;
            if matches[index] || index == last {
                kinds.entry((context, progress, position > 0)).or_default().push(index);
            }
        }
        let (mut ranks, mut rng) = (BTreeMap::new(), Seed(seed).stream("crash-points"));
        for mut points in kinds.into_values() {
            points.rotate_right(1);
            points.get_mut(2..).unwrap_or_default().shuffle(&mut rng);
            ranks.extend(points.into_iter().zip(0..));
        }
        let points = ranks.into_iter().map(|(index, rank)| Point {
            index,
            rank,
            states: 0,
            checked: Default::default(),
        });
        Ok(Schedule { points: points.collect(), classes })
    }
}

/// Returns the depth of each pass up to `last`. They grow fast, because each pass replays the recording.
pub(super) fn depths(first: usize, last: usize) -> impl Iterator<Item = usize> {
    std::iter::successors(Some(first.min(last)), move |depth| {
        (*depth < last).then(|| depth.saturating_mul(4).min(last))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_pass_has_exactly_the_requested_depth() {
        assert_eq!(depths(2, 50).collect::<Vec<_>>(), [2, 8, 32, 50]);
        assert_eq!(depths(8, 3).collect::<Vec<_>>(), [3]);
        assert_eq!(depths(1, usize::MAX).last(), Some(usize::MAX));
    }
}
