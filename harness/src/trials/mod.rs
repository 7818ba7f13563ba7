//! Executes runs in separate processes, and reads their results. All commands that repeat runs use
//! this.
//!
//! Each run needs a process of its own, because it must enter its namespaces before it has threads.
//! Also, a failed run cannot affect the next one. The process is killed when the thread that waits
//! for it ends.

pub(crate) mod batch;
pub(crate) mod bisect;
mod capacity;
mod children;
pub(crate) mod compare;
pub(crate) mod explore;
pub(crate) mod matrix;
mod queue;
pub(crate) mod selftest;
pub(crate) mod shrink;
pub(crate) mod sweep;

use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use checker::{Anomaly, Finding, Verdict};
use results::{RunDirectory, Summary};
use serde::de::DeserializeOwned;

use crate::cluster::sandbox::fork_setup;
use crate::plan::suite::Suite;
use crate::run::signals::Interrupted;
use crate::trials::queue::work_off;

/// The result of a run.
#[derive(Clone, Debug)]
pub(crate) struct Outcome {
    /// Verdict of the run.
    pub(crate) verdict: Verdict,
    /// The findings of each checker.
    pub(crate) findings: Vec<Finding>,
    /// Number of operations of all clients.
    pub(crate) operations: u64,
    /// Time from the start of the process to its end.
    pub(crate) took: Duration,
    /// The directory of the run.
    pub(crate) directory: PathBuf,
}

/// Name of the file that [`write_suite`] writes.
const SUITE_FILE: &str = "suite.yaml";

/// Creates `directory` and writes `suite` to it. Returns the file.
fn write_suite(directory: &Path, suite: &Suite) -> Result<PathBuf> {
    let file = directory.join(SUITE_FILE);
    let text = serde_yaml::to_string(suite).context("failed to write a suite")?;
    let written = fs::create_dir_all(directory).and_then(|()| fs::write(&file, text));
    written.with_context(|| format!("failed to write {}", file.display()))?;
    Ok(file)
}

/// Returns a new directory below `runs` for the runs of this process.
pub(crate) fn home(runs: &Path) -> PathBuf {
    let now = jiff::Timestamp::now().strftime("%Y%m%dT%H%M%SZ");
    runs.join(format!("{now}-{}", std::process::id()))
}

/// The kind of an anomaly, by which it is recognised in other runs: its name, and the checker that
/// found it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Kind {
    pub(crate) checker: String,
    pub(crate) anomaly: String,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.anomaly, self.checker)
    }
}

/// Returns the kinds of anomalies in `findings`, each once, in their order.
pub(crate) fn kinds(findings: &[Finding]) -> Vec<Kind> {
    let mut kinds = Vec::new();
    for finding in findings.iter().filter(|finding| finding.verdict == Verdict::Invalid) {
        for anomaly in &finding.anomalies {
            let kind = Kind { checker: finding.checker.clone(), anomaly: anomaly.name.clone() };
            if !kinds.contains(&kind) {
                kinds.push(kind);
            }
        }
    }
    kinds
}

impl Outcome {
    /// Returns whether an anomaly of this kind was found.
    pub(crate) fn shows(&self, kind: &Kind) -> bool {
        kinds(&self.findings).contains(kind)
    }

    /// Returns the anomalies found by the checker `name`.
    pub(crate) fn anomalies_of(&self, name: &str) -> &[Anomaly] {
        let objects = |it: &&Finding| it.checker == name && it.verdict == Verdict::Invalid;
        self.findings.iter().find(objects).map_or(&[], |finding| &finding.anomalies)
    }
}

/// Runs `program` with the arguments `words` (`run smoke --seed 7`). The run directory is created
/// below `runs`, which must not contain other runs.
pub(crate) fn carry_out(program: &Path, words: &[String], runs: &Path) -> Result<Outcome> {
    let begun = Instant::now();
    let directory = execute(program, words, runs)?;
    let took = begun.elapsed();
    let run = RunDirectory::open(&directory)?;
    let findings: Vec<Finding> = read(&run.findings())?;
    let summary: Summary = read(&run.summary())?;
    let (verdict, counts) = (summary.verdict, summary.operations);
    let operations = counts.ok + counts.fail + counts.info;
    Ok(Outcome { verdict, findings, operations, took, directory })
}

/// Runs `program` to its verdict, and returns the directory that it has created below `runs`.
fn execute(program: &Path, words: &[String], runs: &Path) -> Result<PathBuf> {
    let told = || format!("{} {}", program.display(), words.join(" "));
    let mut command = child_command(program);
    command.args(words).arg("--runs").arg(runs);
    let (status, said) = children::finished(&mut command).map_err(|error| {
        if !error.is::<Interrupted>() {
            return error.context(told());
        }
        // An unfinished run shows nothing. Directories above it stay if they hold others.
        let _ = fs::remove_dir_all(runs);
        let _ = runs.parent().map(fs::remove_dir);
        error
    })?;
    let judged = matches!(status.code(), Some(0..=2));
    let Some(directory) = latest(runs).filter(|_| judged) else {
        let last = last_error(&said);
        bail!("`{}` returned no verdict ({status}); its last error: {last}", told());
    };
    Ok(directory)
}

/// Environment variable of the processes that [`child_command`] starts.
const CHILD_VARIABLE: &str = "SCHISM_CHILD";

/// Returns a command for a run in a process of its own, which is killed when this thread ends.
fn child_command(program: &Path) -> Command {
    let mut command = Command::new(program);
    command.stdin(Stdio::null()).env(CHILD_VARIABLE, "1");
    fork_setup::prepare(&mut command, None);
    command
}

/// Whether another `schism` has started this process, and so reports its result and ends it if it takes too long.
pub(crate) fn is_child() -> bool {
    std::env::var_os(CHILD_VARIABLE).is_some()
}

/// Returns the last error in the output of a run, or all of it if it has none.
fn last_error(output: &str) -> &str {
    let start = output.rfind("\nerror: ").or_else(|| output.rfind("error: "));
    output[start.unwrap_or(0)..].trim()
}

/// Does the same run `times` times, up to `jobs` at once, each in a directory of its own below
/// `runs`. Calls `hear` with each outcome.
pub(crate) fn repeat(
    program: &Path,
    words: &[String],
    runs: &Path,
    (times, jobs): (usize, usize),
    mut hear: impl FnMut(Outcome),
) -> Result<()> {
    let run = |number: &usize| carry_out(program, words, &runs.join(number.to_string()));
    work_off(1..=times, jobs.min(times), run, |_, outcome| hear(outcome))
}

/// Returns the directory of the run below `runs`, if there is one.
fn latest(runs: &Path) -> Option<PathBuf> {
    let suites = fs::read_dir(runs).ok()?;
    suites.flatten().find_map(|suite| suite.path().join("latest").canonicalize().ok())
}

/// Reads a JSON file of a run.
pub(crate) fn read<T: DeserializeOwned>(path: &Path) -> Result<T> {
    let text = fs::read(path).with_context(|| format!("failed to read {}", path.display()))?;
    serde_json::from_slice(&text).with_context(|| format!("{} is damaged", path.display()))
}
