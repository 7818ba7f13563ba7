//! One trial of `schism selftest`, which checks that the harness finds bugs planted on purpose in the bundled store. A
//! trial runs a bug's suite with new seeds until the expected checker finds the bug or time is up. A *control* trial
//! instead runs that suite once without the bug, and expects it to be valid.

use std::fmt;
use std::time::Duration;

use anyhow::Result;
use batch::RunOutcome;
use batch::seed_search::{NextRun, SearchProgress, SeedSearch};
use checker::Verdict;
use plan::suite::{EmbeddedSuite, Suite};
use store::Bug;

/// A trial's runs use `seed`, `seed + SEED_STRIDE` and so on, so that trials with nearby seeds share no run.
const SEED_STRIDE: u64 = 1_000_000;

#[derive(Clone, Copy, Debug)]
pub(super) struct SelftestTrial {
    pub(super) bug: Bug,
    pub(super) seed: u64,
    pub(super) is_control: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum TrialReport {
    Found(DetectionCost),
    /// The checker did not find the bug in this number of runs.
    Missed {
        runs: u64,
    },
    Control(Verdict),
}

/// The number of runs, the time and the client operations that it took to find a bug.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct DetectionCost {
    pub(super) runs: u64,
    pub(super) took: Duration,
    pub(super) operations: u64,
    /// Number of operations in the smallest counterexample.
    pub(super) counterexample_ops: usize,
}

impl TrialReport {
    pub(super) fn is_as_expected(&self) -> bool {
        matches!(self, TrialReport::Found(_) | TrialReport::Control(Verdict::Valid))
    }
}

impl SelftestTrial {
    /// Executes the trial. The directories of its runs are deleted if the result is as expected.
    pub(super) fn execute(&self, search: &SeedSearch) -> Result<TrialReport> {
        let output_dir = search.runs_dir.join(format!("{}-{}", self.name(), self.seed));
        let suite = if self.is_control {
            suite_of(self.bug).without_planted_bug()
        } else {
            suite_of(self.bug)
        };
        let report = TrialReport::Missed { runs: 0 };
        let progress = TrialProgress { trial: *self, report, took: Duration::ZERO, operations: 0 };
        Ok(search.run_until_done(&suite, &output_dir, progress)?.report)
    }

    /// Returns a suffix for the trial's progress line, with the command that reproduces it.
    pub(super) fn repro_hint(&self) -> String {
        let control = if self.is_control { " --control" } else { "" };
        format!("; repeat: schism run {} --seed {}{control}", self.bug, self.seed)
    }

    fn name(&self) -> String {
        format!("{}{}", self.bug, if self.is_control { "-control" } else { "" })
    }
}

/// A trial in progress. `report` is `Missed` until a run decides it; `took` and `operations` are sums over its runs.
struct TrialProgress {
    trial: SelftestTrial,
    report: TrialReport,
    took: Duration,
    operations: u64,
}

impl SearchProgress for TrialProgress {
    fn next_run(&self, search: &SeedSearch) -> Option<NextRun> {
        let TrialReport::Missed { runs } = self.report else { return None };
        let seed = self.trial.seed.wrapping_add(runs * SEED_STRIDE);
        (runs == 0 || self.took < search.timeout)
            .then(|| NextRun { seed, directory_name: runs.to_string() })
    }

    fn record(&mut self, _seed: u64, outcome: &RunOutcome) {
        let TrialReport::Missed { runs } = self.report else { return };
        self.took += outcome.took;
        self.operations += outcome.operations;
        let (runs, took, operations) = (runs + 1, self.took, self.operations);
        let checker = expected_checker(self.trial.bug);
        // An anomaly's `witness` is its counterexample: the operations that show it.
        let sizes = outcome.anomalies_of(&checker).iter().map(|anomaly| anomaly.witness.len());
        self.report = match sizes.min() {
            _ if self.trial.is_control => TrialReport::Control(outcome.verdict),
            Some(counterexample_ops) => {
                TrialReport::Found(DetectionCost { runs, took, operations, counterexample_ops })
            }
            None => TrialReport::Missed { runs },
        };
    }

    fn is_as_expected(&self) -> bool {
        self.report.is_as_expected()
    }
}

/// Returns the checker that should detect `bug`. The bug's suite names it in its key `found-by`.
pub(super) fn expected_checker(bug: Bug) -> String {
    suite_of(bug).found_by.expect("the embedded suite of a bug has `found-by`")
}

fn suite_of(bug: Bug) -> Suite {
    let suite = EmbeddedSuite::named(bug.name()).expect("every bug has a suite");
    Suite::parse(suite.name, suite.text).expect("embedded suites are valid")
}

impl fmt::Display for SelftestTrial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, seed {}", self.name(), self.seed)
    }
}

impl fmt::Display for TrialReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TrialReport::Found(DetectionCost { runs: 1, took, .. }) => {
                write!(f, "found in {took:.1?}")
            }
            TrialReport::Found(DetectionCost { runs, took, .. }) => {
                write!(f, "found in {took:.1?}, in run {runs}")
            }
            TrialReport::Missed { runs: 1 } => f.write_str("NOT FOUND in a run"),
            TrialReport::Missed { runs } => write!(f, "NOT FOUND in {runs} runs"),
            TrialReport::Control(Verdict::Valid) => f.write_str("valid"),
            TrialReport::Control(verdict) => {
                write!(f, "{}, although no bug is planted", verdict.to_string().to_uppercase())
            }
        }
    }
}
