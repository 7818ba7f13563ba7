//! Derives a benchmark's verdict from its *checks* (limits that it met or missed) and *gaps* (what went unchecked).

use checker::{Gap, Ruling, Undecided, Waiver};
use results::bench::Check;

/// The checks and gaps of a benchmark, or of its comparison with a baseline.
#[derive(Default)]
pub struct BenchChecks {
    /// The checks that passed or failed.
    pub checks: Vec<Check>,
    /// The checks that could not be decided, and the subjects that were not checked at all.
    pub gaps: Vec<Gap>,
}

impl BenchChecks {
    /// Returns invalid if a check failed, unknown if one is undecided and not in `waivers`, or else valid.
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
                Err(undecided) => self.gaps.push(undecided.into()),
            }
        }
    }
}
