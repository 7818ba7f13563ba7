//! Reads one side (before or after) of `schism compare` from run directories: each run's violations and metrics.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use batch::read_json;
use checker::{Finding, Verdict};
use itertools::Itertools as _;
use plan::Plan;
use results::bench::{Bench, Gate, Step};
use results::{RunDirectory, RunInfo, Summary};
use serde::de::DeserializeOwned;
use walkdir::{DirEntry, WalkDir};

use super::AlternatingRuns;
use super::conditions::RunConditions;
use super::figure::{ComparedMetric, GeneratorDelay, bench_metrics, is_open_loop, run_metrics};

/// How many directory levels are searched for runs. The deepest layout is `runs/compare/TIME/before/0001/SUITE/RUN`.
const SEARCH_DEPTH_MAX: usize = 6;

#[derive(Clone, Debug, Default)]
pub(crate) struct ComparedRun {
    pub(crate) directory: PathBuf,
    /// The violated properties, each as a checker's name and its keyspace, if any: `linearizability (register)`.
    pub(crate) violated: BTreeSet<String>,
    /// Whether the verdict on its history is unknown.
    pub(crate) is_unknown: bool,
    pub(crate) metrics: BTreeMap<ComparedMetric, f64>,
    /// The metrics after subtracting the time for which the load generator itself was behind its schedule.
    pub(crate) undelayed_metrics: BTreeMap<ComparedMetric, f64>,
    pub(crate) conditions: RunConditions,
    /// The name of each workload, and whether it sent operations on a schedule (an open loop).
    pub(crate) workloads: BTreeMap<String, bool>,
}

/// The runs of one side, in the order of their names. All have the same workloads.
#[derive(Clone, Debug, Default)]
pub(crate) struct ComparisonSide {
    pub(crate) runs: Vec<ComparedRun>,
}

/// A *round*: one finished repetition of a benchmark.
pub struct BenchRound {
    /// The run directory of this round.
    pub directory: PathBuf,
    /// The results that were read from it.
    pub bench: Bench,
    /// Why this round did not pass a *regression gate* (a comparison with a baseline), if it was part of one.
    pub(crate) failed_gate: Option<String>,
}

impl BenchRound {
    fn read(directory: PathBuf) -> Result<BenchRound> {
        let bench = read_versioned(&directory.join(Bench::FILE), Bench::FORMAT)?;
        let gate_file = AlternatingRuns::comparison_directory(&directory)
            .map(|parent| parent.join(Gate::FILE))
            .filter(|path| path.is_file());
        let gate: Option<Gate> =
            gate_file.map(|path| read_versioned(&path, Gate::FORMAT)).transpose()?;
        let failed_gate = gate.and_then(|gate| {
            let outcome = match gate.ruling.verdict() {
                Verdict::Valid => return None,
                Verdict::Invalid => "failed",
                Verdict::Unknown if gate.run.interrupted => "did not finish",
                Verdict::Unknown => "was unknown",
            };
            Some(format!("the gate against {} {outcome}", gate.baseline?))
        });
        Ok(BenchRound { directory, bench, failed_gate })
    }

    fn conditions(&self) -> RunConditions {
        let mut conditions = RunConditions::from_bench(&self.bench);
        conditions.failure = conditions.failure.or_else(|| self.failed_gate.clone());
        conditions
    }

    /// Returns each round's conditions (load, machine, failure). A gate compares only rounds whose conditions match.
    pub fn gate_conditions(rounds: &[BenchRound]) -> Vec<RunConditions> {
        let conditions = |round: &BenchRound| {
            round.conditions().with_rates(round.bench.steps.iter().map(Step::name))
        };
        rounds.iter().map(conditions).collect()
    }
}

impl ComparisonSide {
    /// Reads all finished runs at `path`: a run directory, or a directory with runs of one suite.
    pub(crate) fn read(path: &Path) -> Result<ComparisonSide> {
        let (mut runs, mut suites) = (Vec::<ComparedRun>::new(), BTreeSet::new());
        for directory in run_directories(path)? {
            let is_bench = directory.join(Bench::FILE).is_file();
            let (info, run) = if is_bench { read_bench(directory) } else { read_run(directory) }?;
            if !info.interrupted {
                runs.push(run);
                suites.insert(info.suite);
            }
        }
        ensure!(!runs.is_empty(), "{} has no finished run", path.display());
        ensure!(
            suites.len() <= 1,
            "{} has runs of several suites ({}): name the directory of one",
            path.display(),
            suites.iter().join(", ")
        );
        Ok(ComparisonSide { runs })
    }

    pub(super) fn conditions(&self) -> Vec<RunConditions> {
        self.runs.iter().map(|run| run.conditions.clone()).collect()
    }

    pub(super) fn without_generator_delay(&self) -> ComparisonSide {
        let undelayed = |run: &ComparedRun| ComparedRun {
            metrics: run.undelayed_metrics.clone(),
            ..run.clone()
        };
        ComparisonSide { runs: self.runs.iter().map(undelayed).collect() }
    }

    pub(super) fn workloads(&self) -> BTreeSet<&str> {
        self.runs.iter().flat_map(|run| run.workloads.keys().map(String::as_str)).collect()
    }

    pub(super) fn violation_count(&self, property: &str) -> usize {
        self.runs.iter().filter(|run| run.violated.contains(property)).count()
    }

    /// Returns each run's value of `metric`, or `None` if a run lacks it.
    pub(super) fn values(&self, metric: &ComparedMetric) -> Option<Vec<f64>> {
        self.runs.iter().map(|run| run.metrics.get(metric).copied()).collect()
    }
}

/// Reads the finished benchmarks at `path` and below it, in the order of their directories.
pub fn read_rounds(path: &Path) -> Result<Vec<BenchRound>> {
    let directories =
        run_directories(path)?.into_iter().filter(|run| run.join(Bench::FILE).is_file());
    let mut rounds = directories.map(BenchRound::read).collect::<Result<Vec<_>>>()?;
    rounds.retain(|round| !round.bench.run.interrupted);
    Ok(rounds)
}

/// Returns the run directories at and below `path`, except the baseline runs of earlier comparisons stored there.
fn run_directories(path: &Path) -> Result<Vec<PathBuf>> {
    let root = path.canonicalize().with_context(|| format!("failed to open {}", path.display()))?;
    // Links such as `latest` are not followed.
    let walk = WalkDir::new(&root).max_depth(SEARCH_DEPTH_MAX).sort_by_file_name();
    let mut walk = walk.into_iter().filter_entry(|entry| entry.file_type().is_dir());
    let mut directories = Vec::new();
    while let Some(entry) = walk.next() {
        if let Ok(path) = entry.map(DirEntry::into_path)
            && ["summary.json", Bench::FILE].iter().any(|file| path.join(file).is_file())
        {
            directories.push(path);
            walk.skip_current_dir();
        }
    }
    directories.retain(|it| !AlternatingRuns::is_baseline_below(it, &root));
    Ok(directories)
}

fn read_run(directory: PathBuf) -> Result<(RunInfo, ComparedRun)> {
    let files = RunDirectory::open(&directory)?;
    let summary: Summary = read_json(&files.summary())?;
    let findings: Vec<Finding> = read_json(&files.findings())?;
    let workloads =
        summary.workloads.iter().map(|(name, it)| (name.clone(), is_open_loop(it))).collect();

    let plan = decoding::read_text(files.plan()).ok().and_then(|it| Plan::parse("plan", &it).ok());
    let run = ComparedRun {
        directory,
        is_unknown: summary.verdict == Verdict::Unknown,
        violated: violated_properties(&findings),
        metrics: run_metrics(&summary, GeneratorDelay::Included),
        undelayed_metrics: run_metrics(&summary, GeneratorDelay::Removed),
        conditions: RunConditions::from_run(plan.as_ref().map(|it| &it.suite), &summary, &findings),
        workloads,
    };
    Ok((summary.run, run))
}

fn read_bench(directory: PathBuf) -> Result<(RunInfo, ComparedRun)> {
    let round = BenchRound::read(directory)?;
    let conditions = round.conditions();
    let BenchRound { directory, bench, .. } = round;
    let run = ComparedRun {
        directory,
        violated: bench.ruling.is_violated.then(|| "thresholds".to_owned()).into_iter().collect(),
        is_unknown: bench.ruling.verdict() == Verdict::Unknown,
        metrics: bench_metrics(&bench.steps, GeneratorDelay::Included),
        undelayed_metrics: bench_metrics(&bench.steps, GeneratorDelay::Removed),
        conditions,
        workloads: [("a benchmark".to_owned(), true)].into(),
    };
    Ok((bench.run, run))
}

/// Reads a JSON file whose field `format` is at most `format_max`.
pub(super) fn read_versioned<T: DeserializeOwned>(path: &Path, format_max: u32) -> Result<T> {
    let format = read_json::<serde_json::Value>(path)?["format"].as_u64();
    ensure!(
        format <= Some(format_max.into()),
        "{} was written by a later release of schism",
        path.display()
    );
    read_json(path)
}

fn violated_properties(findings: &[Finding]) -> BTreeSet<String> {
    let violated = findings.iter().filter(|finding| finding.verdict() == Verdict::Invalid);
    let named = violated.map(|finding| match &finding.keyspace {
        Some(keyspace) => format!("{} ({keyspace})", finding.checker),
        None => finding.checker.clone(),
    });
    named.collect()
}
