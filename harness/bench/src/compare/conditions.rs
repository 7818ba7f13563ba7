//! Checks that the runs of a baseline and a candidate (the two *sides*) are comparable. They must have the same load
//! and kind of machine, no run may have an unknown verdict, and the baseline must have passed. An unmet condition is a
//! *gap* ([`Undecided`]). It makes the comparison's verdict unknown, unless the user *waives* (accepts) it.

use std::collections::{BTreeMap, BTreeSet};

use checker::{Finding, Reason, Ruling, Undecided, Verdict, Waived};
use itertools::Itertools as _;
use plan::suite::Suite;
use results::bench::{Bench, Check, Step};
use results::{RunInfo, Summary};
use serde::Serialize;
use serde_json::Value;

use crate::definition::Benchmark;

/// A comparison is unknown if the candidate's mean error rate exceeds the baseline's highest by more than this.
const ERROR_RISE_UNKNOWN: f64 = 0.001;
/// A comparison fails if the error rate of every candidate run exceeds the baseline's highest by more than this.
const ERROR_RISE_INVALID: f64 = 0.01;

/// The circumstances and the result of one run. A benchmark runs in *steps*, each at one request rate.
#[derive(Clone, Debug, Default)]
pub struct RunConditions {
    /// The settings that define the load, as text by name.
    pub(crate) load: BTreeMap<String, String>,
    /// A description of the machine. `None` for a run of a suite, which does not record it.
    pub(crate) machine: Option<String>,
    /// How the nodes were isolated. `None` for a run that is only planned.
    network_mode: Option<String>,
    /// Why the run failed, as a clause for a message. `None` if it did not fail.
    pub(crate) failure: Option<String>,
    is_generator_saturated: bool, // Whether the load generator ran out of CPU time in some step.
    /// Each step's name, and the fraction of its operations that failed or were *shed* (left unsent under overload).
    error_rates: Vec<(String, f64)>,
    undecided: Vec<Undecided>, // The run's own gaps, from its `Ruling` (its verdict with reasons).
    waived: Vec<Waived>,       // The gaps that the user accepted.
}

impl RunConditions {
    /// Describes a benchmark by its `configuration`, before it runs.
    pub fn planned(
        configuration: &BTreeMap<String, String>,
        machine: Option<String>,
    ) -> RunConditions {
        let mut load = configuration.clone();
        load.retain(|key, _| Benchmark::LOAD_KEYS.contains(&key.as_str()));
        RunConditions { load, machine, ..RunConditions::default() }
    }

    /// Describes a suite before it runs. The cluster is left out, because that is what a comparison varies.
    pub fn from_suite(suite: &Suite) -> RunConditions {
        let mut load = BTreeMap::new();
        let phases = (suite.phases.warm_up, suite.phases.faults, suite.phases.recovery);
        load.insert("phases".to_owned(), format!("{phases:?}"));
        flatten("workloads", &to_value(&suite.workloads), &mut load);
        flatten("faults", &to_value(&suite.faults), &mut load);
        RunConditions { load, ..RunConditions::default() }
    }

    pub(super) fn from_bench(bench: &Bench) -> RunConditions {
        let machine = bench.machine.as_deref().unwrap_or("a machine that it did not record");
        let failed_check = bench.checks.iter().find(|check| !check.is_met);
        let failed = failed_check.map_or("", |check| check.summary.trim_end_matches('.'));
        let error_rates = |step: &Step| {
            let (errors, scheduled) = (step.troubles.failed + step.troubles.shed, step.due);
            (step.name(), errors as f64 / scheduled.max(1) as f64)
        };
        RunConditions {
            network_mode: Some(network_mode(&bench.run)),
            failure: bench.ruling.is_violated.then(|| format!("a benchmark failed ({failed})")),
            is_generator_saturated: bench.steps.iter().any(Step::is_generator_busy),
            error_rates: bench.steps.iter().map(error_rates).collect(),
            undecided: bench.ruling.undecided.clone(),
            waived: bench.ruling.waived.clone(),
            ..RunConditions::planned(&bench.run.configuration, Some(machine.to_owned()))
        }
    }

    /// Describes a finished run. `suite` is `None` if its plan cannot be read. Failures listed as known are ignored.
    pub(super) fn from_run(
        suite: Option<&Suite>,
        summary: &Summary,
        findings: &[Finding],
    ) -> RunConditions {
        let unexpected = summary.unlisted(findings); // Those not listed as known failures.
        let violated = unexpected.iter().find(|finding| finding.verdict() == Verdict::Invalid);
        let Ruling { mut undecided, waived, .. } = Ruling::of_findings(&unexpected);
        // Keep the run's own gaps only if its verdict is unknown. If it is invalid, `failure` already says why.
        undecided.retain(|_| summary.conclusion() == Verdict::Unknown);
        undecided.extend(late_workload_gap(summary));
        undecided.extend(suite.is_none().then(|| {
            Reason::OtherLoad.because("its plan cannot be read, so its load is not known")
        }));
        RunConditions {
            network_mode: Some(network_mode(&summary.run)),
            failure: violated.map(|finding| format!("a run violated {}", finding.checker)),
            undecided,
            waived,
            ..suite.map_or_default(RunConditions::from_suite)
        }
    }

    /// Adds the `names` of a benchmark's steps to the load, so that sides with different rates are not comparable.
    #[must_use]
    pub fn with_rates(mut self, mut names: impl Iterator<Item = String>) -> RunConditions {
        self.load.insert("rates".to_owned(), names.join(", "));
        self
    }
}

/// Returns the gaps between baseline (`before`) and candidate (`after`). `are_paired` means that the two sides took
/// turns on one machine, so their machines need not be compared.
pub fn gaps(before: &[RunConditions], after: &[RunConditions], are_paired: bool) -> Vec<Undecided> {
    let failure = before.iter().find_map(|run| run.failure.as_ref());
    let between_sides = [
        load_mismatch(before, after),
        machine_mismatch(before, after).filter(|_| !are_paired),
        failure.map(|why| Reason::FailedBaseline.because(format!("in the baseline, {why}"))),
    ];
    let within_sides = [gaps_of_side(before, "baseline"), gaps_of_side(after, "new")];
    between_sides.into_iter().flatten().chain(within_sides.into_iter().flatten()).collect()
}

/// Compares each step's error rate. Percentiles omit failures, so a server could otherwise pass by refusing requests.
pub(super) fn check_error_rates(
    before: &[RunConditions],
    after: &[RunConditions],
) -> Vec<Result<Check, Undecided>> {
    let compare = |name: &String| {
        let [old, new] = [before, after].map(|side| {
            let steps = side.iter().flat_map(|run| &run.error_rates);
            steps.filter(|(step, _)| step == name).map(|(_, rate)| *rate).collect_vec()
        });
        let highest_old = old.iter().copied().reduce(f64::max)?;
        let [mean_old, mean_new] =
            [&old, &new].map(|rates| rates.iter().sum::<f64>() / rates.len() as f64);
        let [old_percent, new_percent] = [mean_old, mean_new].map(|mean| mean * 100.0);
        let detail = format!(
            "{name}: {new_percent:.2}% of the operations failed or were shed, and {old_percent:.2}% in the baseline"
        );
        if new.iter().all(|rate| *rate > highest_old + ERROR_RISE_INVALID) {
            return Some(Ok(Check::failed(format!("At {detail}."))));
        }
        (mean_new > highest_old + ERROR_RISE_UNKNOWN)
            .then(|| Reason::FailedOperations.unknown(format!("at {detail}")))
    };
    let step_names = after.iter().flat_map(|run| &run.error_rates).map(|(name, _)| name);
    step_names.unique().filter_map(compare).collect()
}

pub(super) fn waived(before: &[RunConditions], after: &[RunConditions]) -> Vec<Waived> {
    let all = before.iter().chain(after).flat_map(|run| &run.waived);
    all.unique_by(|waived| (waived.gap.reason, &waived.gap.node, &waived.waiver)).cloned().collect()
}

/// Whether a difference in speed may have another cause than the server, given these unwaived gaps.
pub(super) fn are_incomparable(undecided: &[Undecided]) -> bool {
    use Reason::{FailedBaseline, LateGenerator, OtherLoad, OtherMachine};
    let other_causes = [FailedBaseline, LateGenerator, OtherLoad, OtherMachine];
    undecided.iter().any(|gap| other_causes.contains(&gap.reason))
}

/// Returns a gap that names the first load setting that differs. The sides must have the same set of loads.
pub(super) fn load_mismatch(
    before: &[RunConditions],
    after: &[RunConditions],
) -> Option<Undecided> {
    let [old, new] =
        [before, after].map(|side| side.iter().map(|it| &it.load).collect::<BTreeSet<_>>());
    let only_old = old.difference(&new).next().zip(new.first());
    let (old, new) = only_old.or_else(|| old.first().zip(new.difference(&old).next()))?;
    let key = old.keys().chain(new.keys()).find(|key| old.get(*key) != new.get(*key))?;
    let [old, new] = [old, new].map(|it| it.get(key).map_or("none", String::as_str));
    let detail = format!("the baseline had another load: `{key}` was {old}, and is now {new}");
    Some(Reason::OtherLoad.because(detail))
}

fn machine_mismatch(before: &[RunConditions], after: &[RunConditions]) -> Option<Undecided> {
    let (old, new) = before.iter().cartesian_product(after).find_map(|(old, new)| {
        let pairs = [(&old.machine, &new.machine), (&old.network_mode, &new.network_mode)];
        let mut known = pairs.into_iter().filter_map(|(old, new)| old.as_ref().zip(new.as_ref()));
        known.find(|(old, new)| old != new)
    })?;
    let detail = format!("the baseline ran on {old}, and the new side on {new}");
    Some(Reason::OtherMachine.because(detail))
}

/// Returns a gap for each reason and node, and one if the load generator was short of CPU time in most runs.
fn gaps_of_side(side: &[RunConditions], name: &str) -> Vec<Undecided> {
    let distinct = side.iter().flat_map(|it| &it.undecided).unique_by(|it| (it.reason, &it.node));
    let counted = distinct.map(|gap| {
        let has_gap = |run: &&RunConditions| {
            run.undecided.iter().any(|it| (it.reason, &it.node) == (gap.reason, &gap.node))
        };
        let (affected, all) = (side.iter().filter(has_gap).count(), side.len());
        gap.clone().preceded_by(&format!("in {affected} of {all} {name} runs, "))
    });
    let is_limited = side.iter().filter(|it| it.is_generator_saturated).count() * 2 > side.len();
    let detail = format!(
        "the generator was short of CPU time, so the {name} runs do not measure the server"
    );
    counted.chain(is_limited.then(|| Reason::LateGenerator.because(detail))).collect()
}

/// Returns a gap if a workload with a fixed rate sent over a third of its operations behind schedule.
fn late_workload_gap(summary: &Summary) -> Option<Undecided> {
    summary.workloads.iter().find_map(|(name, workload)| {
        let load = workload.load.filter(|it| it.late * 3 > it.due)?;
        let detail = format!("{name} sent {} of {} operations late", load.late, load.due);
        Some(Reason::LateGenerator.because(detail))
    })
}

/// Returns the mode without its remark on privileges, as in `namespaces (root)`.
fn network_mode(run: &RunInfo) -> String {
    run.network_mode.split(" (").next().unwrap_or_default().to_owned()
}

fn to_value(settings: &impl Serialize) -> Value {
    serde_json::to_value(settings).expect("a suite can be serialized")
}

/// Adds each setting in `value` under its path, such as `workloads[0].rate`.
pub fn flatten(path: &str, value: &Value, values: &mut BTreeMap<String, String>) {
    match value {
        Value::Object(members) => {
            for (key, inner) in members {
                flatten(&format!("{path}.{key}"), inner, values);
            }
        }
        Value::Array(items) if items.iter().any(Value::is_object) => {
            for (index, inner) in items.iter().enumerate() {
                flatten(&format!("{path}[{index}]"), inner, values);
            }
        }
        _ => {
            values.insert(path.to_owned(), value.to_string().replace('"', "").replace(',', ", "));
        }
    }
}
