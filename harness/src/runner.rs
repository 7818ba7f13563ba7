//! Lets another crate's tests run suites and check histories. It wraps the crate `schism-test`, which starts the
//! `schism` program, and parses that program's JSON into typed *findings*: one result for each checker.

use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::Result;
use checker::{Finding, Verdict};
use results::known::KnownOutcome;
use results::{RunDirectory, Snapshot, Summary};
use serde::Deserialize;

/// Runs suites from `cargo test`. Tests may use runners concurrently.
///
/// Each run needs a process of its own, because it creates Linux namespaces. The runner starts either `schism`, or a
/// binary of your crate that registers its targets, workloads and faults, and calls [`run_cli`](crate::api::run_cli).
///
/// ```no_run
/// let runner = harness::api::Runner::new("schism", "target/runs");
/// runner.run("tests/partitions.yaml", 1)?.assert_valid();
/// # anyhow::Ok(())
/// ```
#[derive(Clone, Debug)]
pub struct Runner {
    program: PathBuf,
    runs: PathBuf,
}

impl Runner {
    /// Returns a runner that starts `program`, and keeps run directories below `runs`.
    pub fn new(program: impl Into<PathBuf>, runs: impl Into<PathBuf>) -> Runner {
        Runner { program: program.into(), runs: runs.into() }
    }

    /// Checks a history file or a run directory, as `schism check` does with these `options`.
    ///
    /// # Errors
    ///
    /// If the history cannot be read, or an option is wrong.
    pub fn check(&self, history: impl AsRef<Path>, options: &[&str]) -> Result<Vec<Finding>> {
        let history = schism_test::History::new(history).options(options).program(&self.program);
        Ok(Deserialize::deserialize(history.try_check()?.findings())?)
    }

    /// Runs a suite file, or the suite of that name that is built into the program.
    ///
    /// # Errors
    ///
    /// If there is no verdict: the suite is invalid, a node does not start, or the harness fails.
    pub fn run(&self, suite: impl AsRef<Path>, seed: u64) -> Result<RunResult> {
        let suite = schism_test::Suite::new(suite).program(&self.program).runs(&self.runs);
        let mut report = suite.try_run(seed)?;
        let directory = report.keep().to_owned();
        let Summary { verdict, known, .. } =
            batch::read_json(&RunDirectory::open(&directory)?.summary())?;
        Ok(RunResult {
            verdict,
            findings: Deserialize::deserialize(report.findings())?,
            directory,
            known,
            passes: report.passes(),
            report: report.to_string(),
        })
    }
}

/// The result of a run. It is displayed as the report that the run has printed.
#[derive(Clone, Debug)]
#[must_use = "a violation is a verdict, not an error: call `assert_valid`"]
#[non_exhaustive]
pub struct RunResult {
    /// The worst verdict of all checkers.
    pub verdict: Verdict,
    /// The finding of each checker.
    pub findings: Vec<Finding>,
    /// The run directory, for `replay` and `shrink`.
    pub directory: PathBuf,
    known: Option<KnownOutcome>,
    passes: bool,
    report: String,
}

impl RunResult {
    /// Returns the findings without messages, counts and times, as a *snapshot* (version 1) to compare later runs with.
    pub fn normalized(&self) -> results::NormalizedFindings {
        results::NormalizedFindings::v1(&self.findings)
    }

    /// Returns a snapshot (version 2) of each anomaly with its counterexample. It varies between runs of one suite.
    pub fn snapshot(&self) -> Snapshot {
        Snapshot::full(&self.findings)
    }

    /// Returns a snapshot (version 2) of only the verdict and the kinds of anomalies, which vary less between runs.
    pub fn outline(&self) -> Snapshot {
        Snapshot::outline_with_known(&self.findings, self.known.as_ref())
    }

    /// Panics with the report unless the run is valid apart from the suite's `known-failures`, and every known failure
    /// that the suite marks as required has occurred.
    #[track_caller]
    pub fn assert_passes(&self) {
        assert!(self.passes, "the run does not pass:\n{self}");
    }

    /// Panics with the report if the verdict is `Invalid` or `Unknown`.
    #[track_caller]
    pub fn assert_valid(&self) {
        assert!(self.verdict == Verdict::Valid, "the run is {}:\n{self}", self.verdict);
    }
}

impl fmt::Display for RunResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.report)
    }
}
