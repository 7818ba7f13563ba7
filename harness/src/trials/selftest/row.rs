//! The results of all seeds of one bug.

use std::time::Duration;

use checker::Verdict;
use store::Bug;

use super::hunt::{Found, Report};

/// The results of one bug: how often it was found, what that took, and the verdicts on its healthy
/// twin.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(super) bug: Bug,
    pub(super) found: Vec<Found>,
    pub(super) missed: usize,
    pub(super) twins: Vec<Verdict>,
}

impl Row {
    pub(super) fn new(bug: Bug) -> Row {
        Row { bug, found: Vec::new(), missed: 0, twins: Vec::new() }
    }

    pub(super) fn add(&mut self, report: &Report) {
        match report {
            Report::Found(found) => self.found.push(*found),
            Report::Missed { .. } => self.missed += 1,
            Report::Twin(verdict) => self.twins.push(*verdict),
        }
    }

    /// Returns whether the harness passed: invalid if it missed the bug or reported a violation of
    /// the healthy twin, unknown if a run was inconclusive.
    pub(crate) fn verdict(&self) -> Verdict {
        let hunted = if self.missed == 0 { Verdict::Valid } else { Verdict::Invalid };
        Verdict::worst(self.twins.iter().copied().chain([hunted]))
    }

    /// Returns the time in which the bug was found for this share of the seeds.
    pub(super) fn took(&self, share: f64) -> Option<Duration> {
        quantile(self.found.iter().map(|found| found.took).collect(), share)
    }

    pub(super) fn operations(&self) -> Option<u64> {
        quantile(self.found.iter().map(|found| found.operations).collect(), 0.5)
    }

    pub(super) fn witness(&self) -> Option<usize> {
        quantile(self.found.iter().map(|found| found.witness).collect(), 0.5)
    }

    pub(super) fn twins_that_were(&self, verdict: Verdict) -> usize {
        self.twins.iter().filter(|it| **it == verdict).count()
    }
}

/// Returns the smallest value that is at least as large as this share of all values.
fn quantile<T: Ord + Copy>(mut values: Vec<T>, share: f64) -> Option<T> {
    values.sort_unstable();
    let rank = (values.len() as f64 * share).ceil() as usize;
    values.get(rank.saturating_sub(1)).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quantile_is_a_value_that_was_seen() {
        assert_eq!(quantile(vec![3, 1, 2], 0.5), Some(2));
        assert_eq!(quantile((1..=20).collect(), 0.95), Some(19));
        assert_eq!(quantile(vec![7], 0.95), Some(7));
        assert_eq!(quantile(Vec::<u8>::new(), 0.5), None);
    }

    #[test]
    fn a_bug_that_was_missed_once_and_a_twin_that_was_accused_are_failures_of_the_harness() {
        let found = Found { runs: 1, took: Duration::ZERO, operations: 1, witness: 1 };
        let row = |reports: &[Report]| {
            let mut row = Row::new(Bug::ALL[0]);
            for report in reports {
                row.add(report);
            }
            row.verdict()
        };
        let (found, missed) = (Report::Found(found), Report::Missed { runs: 2 });
        let twin = Report::Twin;
        assert_eq!(row(&[found.clone(), twin(Verdict::Valid)]), Verdict::Valid);
        assert_eq!(row(&[found.clone(), missed, twin(Verdict::Valid)]), Verdict::Invalid);
        assert_eq!(row(&[found.clone(), twin(Verdict::Unknown)]), Verdict::Unknown);
        assert_eq!(row(&[found, twin(Verdict::Invalid)]), Verdict::Invalid);
    }
}
