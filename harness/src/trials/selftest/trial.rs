//! One trial of the selftest: a bug with one seed, repeated until it is found, or its healthy twin,
//! run once.

use std::fmt;
use std::fs;
use std::time::Duration;

use anyhow::Result;
use checker::Verdict;
use store::Bug;

use super::Selftest;
use crate::plan::Plan;
use crate::plan::suite::{Embedded, Suite};
use crate::trials::Outcome;

/// Distance between the seeds of repeated runs, so that they do not overlap with those of other
/// trials.
const SEEDS_APART: u64 = 1_000_000;

/// One trial.
#[derive(Clone, Copy, Debug)]
pub(super) struct Hunt {
    pub(super) bug: Bug,
    pub(super) seed: u64,
    /// Whether the bug is left out.
    pub(super) is_healthy: bool,
}

/// The result of a trial.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Report {
    /// The expected checker found the bug.
    Found(Found),
    /// The checker did not find the bug in this number of runs.
    Missed { runs: u64 },
    /// The verdict on the healthy twin.
    Twin(Verdict),
}

/// How much it took to find a bug.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Found {
    pub(super) runs: u64,
    pub(super) took: Duration,
    pub(super) operations: u64,
    /// Number of operations in the smallest witness.
    pub(super) witness: usize,
}

impl Report {
    /// Returns whether the result is as expected.
    pub(super) fn is_as_it_should(&self) -> bool {
        matches!(self, Report::Found(_) | Report::Twin(Verdict::Valid))
    }
}

impl Hunt {
    /// Executes the trial. Runs are kept only if the result is not as expected.
    pub(super) fn execute(&self, how: &Selftest) -> Result<Report> {
        let home = how.runs.join(format!("{}-{}", self.name(), self.seed));
        let suite = if self.is_healthy { suite_of(self.bug).healthy() } else { suite_of(self.bug) };
        let run = |number: u64| {
            let seed = self.seed.wrapping_add(number * SEEDS_APART);
            how.executor
                .run_plan(&Plan::resolve(suite.clone(), seed), &home.join(number.to_string()))
                // A stopped run may have been the only one.
                .inspect_err(|_| drop(fs::remove_dir(&home)))
        };
        let report = if self.is_healthy {
            Report::Twin(run(0)?.verdict)
        } else {
            self.until_found(how.timeout, run)?
        };
        if report.is_as_it_should() {
            // If the directory cannot be removed, it does no harm.
            let _ = fs::remove_dir_all(&home);
        }
        Ok(report)
    }

    fn until_found(
        &self,
        timeout: Duration,
        run: impl Fn(u64) -> Result<Outcome>,
    ) -> Result<Report> {
        let detector = detector(self.bug);
        let (mut took, mut operations, mut runs) = (Duration::ZERO, 0, 0);
        while runs == 0 || took < timeout {
            let outcome = run(runs)?;
            runs += 1;
            took += outcome.took;
            operations += outcome.operations;
            let anomalies = outcome.anomalies_of(&detector).iter();
            if let Some(witness) = anomalies.map(|anomaly| anomaly.witness.len()).min() {
                return Ok(Report::Found(Found { runs, took, operations, witness }));
            }
        }
        Ok(Report::Missed { runs })
    }

    /// Returns the command that repeats the trial.
    pub(super) fn repeat(&self) -> String {
        let healthy = if self.is_healthy { " --control" } else { "" };
        format!("; repeat: schism run {} --seed {}{healthy}", self.bug, self.seed)
    }

    fn name(&self) -> String {
        format!("{}{}", self.bug, if self.is_healthy { "-control" } else { "" })
    }
}

/// Returns the checker that must find `bug`.
pub(super) fn detector(bug: Bug) -> String {
    suite_of(bug).found_by.expect("the embedded suite of a bug has `found-by`")
}

fn suite_of(bug: Bug) -> Suite {
    let suite = Embedded::named(bug.name()).expect("every bug has a suite");
    Suite::parse(suite.name, suite.text).expect("embedded suites are valid")
}

impl fmt::Display for Hunt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, seed {}", self.name(), self.seed)
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Report::Found(Found { runs: 1, took, .. }) => write!(f, "found in {took:.1?}"),
            Report::Found(Found { runs, took, .. }) => {
                write!(f, "found in {took:.1?}, in run {runs}")
            }
            Report::Missed { runs: 1 } => f.write_str("NOT FOUND in a run"),
            Report::Missed { runs } => write!(f, "NOT FOUND in {runs} runs"),
            Report::Twin(Verdict::Valid) => f.write_str("valid"),
            Report::Twin(verdict) => {
                write!(f, "{}, although no bug is planted", verdict.to_string().to_uppercase())
            }
        }
    }
}
