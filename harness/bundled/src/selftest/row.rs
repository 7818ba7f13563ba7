//! One row of the table of `schism selftest`, which plants known bugs to check that the harness finds them.

use checker::Verdict;
use store::Bug;

use super::trial::{DetectionCost, TrialReport};

/// The results for one bug. `found` has the search effort (runs, time, operations) of each seed that found it. `missed`
/// counts the other seeds. `controls` has the verdicts of the *control runs*, which are runs without the bug.
#[derive(Clone, Debug)]
pub struct SelftestRow {
    /// The planted bug.
    pub bug: Bug,
    pub(super) found: Vec<DetectionCost>,
    pub(super) missed: usize,
    pub(super) controls: Vec<Verdict>,
}

impl SelftestRow {
    pub(super) fn new(bug: Bug) -> SelftestRow {
        SelftestRow { bug, found: Vec::new(), missed: 0, controls: Vec::new() }
    }

    pub(super) fn add(&mut self, report: &TrialReport) {
        match report {
            TrialReport::Found(found) => self.found.push(*found),
            TrialReport::Missed { .. } => self.missed += 1,
            TrialReport::Control(verdict) => self.controls.push(*verdict),
        }
    }

    /// Returns invalid if any seed missed the bug. Otherwise, returns the worst verdict of the control runs, if any.
    pub fn verdict(&self) -> Verdict {
        let detection = Verdict::of(/* is_violated */ self.missed > 0, &[]);
        Verdict::worst(self.controls.iter().copied().chain([detection]))
    }

    /// Returns the results in a sentence.
    pub fn summary(&self) -> String {
        let (bug, found, controls) = (self.bug, self.found.len(), self.controls.len());
        let (seeds, valid) = (found + self.missed, self.count_controls(Verdict::Valid));
        format!(
            "{bug} was found with {found} of {seeds} seeds, and {valid} of {controls} control runs were valid."
        )
    }

    /// Returns a quantile of `metric` over the seeds with which the bug was found. A `per_mille` of 500 is the median.
    pub(super) fn quantile<T: Ord + Copy>(
        &self,
        metric: fn(&DetectionCost) -> T,
        per_mille: usize,
    ) -> Option<T> {
        results::quantile(itertools::sorted(self.found.iter().map(metric)).as_slice(), per_mille)
    }

    pub(super) fn count_controls(&self, verdict: Verdict) -> usize {
        self.controls.iter().filter(|control| **control == verdict).count()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_missed_bug_and_an_invalid_control_run_are_failures_of_the_harness() {
        let found =
            DetectionCost { runs: 1, took: Duration::ZERO, operations: 1, counterexample_ops: 1 };
        let row = |reports: &[TrialReport]| {
            let mut row = SelftestRow::new(Bug::ALL[0]);
            for report in reports {
                row.add(report);
            }
            row.verdict()
        };
        let (found, missed) = (TrialReport::Found(found), TrialReport::Missed { runs: 2 });
        let control = TrialReport::Control;
        assert_eq!(row(&[found.clone(), control(Verdict::Valid)]), Verdict::Valid);
        assert_eq!(row(&[found.clone(), missed, control(Verdict::Valid)]), Verdict::Invalid);
        assert_eq!(row(&[found.clone(), control(Verdict::Unknown)]), Verdict::Unknown);
        assert_eq!(row(&[found, control(Verdict::Invalid)]), Verdict::Invalid);
    }
}
