//! What measurements show: the checks that they decide, and their gaps.

use checker::{Gap, Ruling, Undecided, Waiver};
use results::bench::Check;

/// The checks and gaps of a benchmark or a gate, before waivers are applied.
#[derive(Default)]
pub struct BenchChecks {
    pub checks: Vec<Check>,
    pub gaps: Vec<Gap>,
}

impl BenchChecks {
    pub fn ruling(&self, waivers: &[Waiver]) -> Ruling {
        Ruling::of(self.checks.iter().any(|it| !it.is_met), self.gaps.iter().cloned(), waivers)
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
