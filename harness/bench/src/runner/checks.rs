//! Collects a benchmark's passed and failed checks and its *gaps* (what could not be checked), and derives the verdict.

use checker::{Gap, Ruling, Undecided, Waiver};
use results::bench::Check;

/// The checks and gaps of a benchmark, or of its comparison with a baseline.
#[derive(Default)]
pub struct BenchChecks {
    /// The checks that were decided, met or not.
    pub checks: Vec<Check>,
    /// What could not be decided, or was not checked.
    pub gaps: Vec<Gap>,
}

impl BenchChecks {
    /// Returns invalid if a check failed, else unknown if an undecided gap is not accepted by `waivers`, else valid.
    pub fn ruling(&self, waivers: &[Waiver]) -> Ruling {
        let has_failed = self.checks.iter().any(|check| !check.is_met);
        Ruling::of(has_failed, self.gaps.iter().cloned(), waivers)
    }
}

impl Extend<Result<Check, Undecided>> for BenchChecks {
    fn extend<I: IntoIterator<Item = Result<Check, Undecided>>>(&mut self, checks: I) {
        for check in checks {
            match check {
                Ok(check) => self.checks.push(check),
                Err(gap) => self.gaps.push(gap.into()),
            }
        }
    }
}
