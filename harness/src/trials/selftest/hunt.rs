//! One trial of the selftest: a bug with one seed, repeated until it is found, or its healthy twin,
//! run once.

use std::fmt;
use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use checker::Verdict;
use store::Bug;

use super::Selftest;
use crate::plan::suite::{Embedded, Suite};
use crate::trials;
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
    /// Executes the trial with `program`. Runs are kept only if the result is not as expected.
    pub(super) fn carry_out(&self, program: &Path, how: &Selftest) -> Result<Report> {
        let home = how.runs.join(format!("{}-{}", self.name(), self.seed));
        let run = |number: u64| {
            let seed = self.seed.wrapping_add(number * SEEDS_APART);
            let mut words = vec!["run".to_owned(), self.bug.name().to_owned()];
            words.extend(["--seed".to_owned(), seed.to_string()]);
            words.extend(self.is_healthy.then(|| "--healthy".to_owned()));
            words.extend(how.words.iter().cloned());
            trials::carry_out(program, &words, &home.join(number.to_string()))
        };
        let report = if self.is_healthy {
            Report::Twin(run(0)?.verdict)
        } else {
            self.until_found(how.patience, run)?
        };
        if report.is_as_it_should() {
            // If the directory cannot be removed, it does no harm.
            let _ = fs::remove_dir_all(&home);
        }
        Ok(report)
    }

    fn until_found(
        &self,
        patience: Duration,
        run: impl Fn(u64) -> Result<Outcome>,
    ) -> Result<Report> {
        let detector = detector(self.bug);
        let (mut took, mut operations, mut runs) = (Duration::ZERO, 0, 0);
        while runs == 0 || took < patience {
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
        let healthy = if self.is_healthy { " --healthy" } else { "" };
        format!("; repeat: schism run {} --seed {}{healthy}", self.bug, self.seed)
    }

    fn name(&self) -> String {
        format!("{}{}", self.bug, if self.is_healthy { "-healthy" } else { "" })
    }
}

/// Returns the checker that must find `bug`.
pub(super) fn detector(bug: Bug) -> String {
    let suite = Embedded::named(bug.name()).expect("every bug has a suite");
    let suite = Suite::parse(suite.name, suite.text).expect("embedded suites are valid");
    suite.found_by.expect("the embedded suite of a bug has `found-by`")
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
                write!(f, "{}, and nothing is wrong", verdict.to_string().to_uppercase())
            }
        }
    }
}
