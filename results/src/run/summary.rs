//! The summary of a run: verdict, counts, throughput, latencies and faults. It is the content of
//! `summary.json` and the input of every report.
//!
//! A pure function computes it from the history, the findings and [`RunInfo`], so that the same run directory always
//! gives the same summary. The verdict is the worst one of the findings, by the rule of the checker crate.

use std::collections::BTreeMap;

use checker::{
    Ended, FaultWindow, Finding, Function, History, OperationRef, Starvation, Verdict, WaiverSyntax,
};
use serde::{Deserialize, Serialize};

use crate::counterexample::context::{KeyContext, Losses};
use crate::faults::windows;
use crate::known::KnownOutcome;
use crate::latency::quantiles::Quantiles;
use crate::marks::{self, Marks};
use crate::run::command::CommandResult;
use crate::run::exercised::Exercised;
use crate::run::load::LoadSummary;
use crate::run::measured::{Measured, due, latency};
use crate::run::phrases;
use crate::run::run_info::RunInfo;
use crate::run::symptom::Symptom;
use crate::run::under_faults::under_faults;
use crate::run::{estimates, load, not_checked};
use crate::text::wording;

/// The summary of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Summary {
    /// Suite, seed and other facts that only the harness knows.
    pub run: RunInfo,
    /// The worst verdict of the findings.
    pub verdict: Verdict,
    /// Time from the beginning of the run to its last event, in milliseconds.
    pub duration_ms: u64,
    /// Operations of the whole run, by outcome.
    pub operations: Counts,
    /// Operations that ended `ok` per second, over the whole run.
    pub ok_per_second: f64,
    /// Each phase, in order.
    pub phases: Vec<PhaseSummary>,
    /// Each workload and each of its functions, by name.
    pub workloads: BTreeMap<String, WorkloadSummary>,
    /// Latencies of all operations that ended `ok`, except the final reads.
    pub latency_us: Option<Quantiles>,
    /// Each fault with its evidence.
    pub faults: Vec<FaultWindow>,
    /// How often the nodes reached each coverage mark.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub marks: Marks,
    /// What the verdict does not cover.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_checked: Vec<String>,
    /// What the run has exercised.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exercised: Option<Exercised>,
    /// Which of the suite's known failures occurred. `None` if it lists none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known: Option<KnownOutcome>,
    /// What led to the counterexamples that reports show.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub contexts: Vec<KeyContext>,
    /// The updates that the final reads miss, by the nodes that accepted and lack them.
    #[serde(default, skip_serializing_if = "Losses::is_empty")]
    pub losses: Losses,
    /// How the user's command under `schism up` has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<CommandResult>,
    /// The distinct failures.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub anomalies: Vec<Symptom>,
    /// Whether nodes waited long for a CPU or for their disk.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub starved: bool,
}

/// Numbers of operations by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    /// Operations that happened.
    pub ok: u64,
    /// Operations that did not happen, and never will.
    pub fail: u64,
    /// Operations that may have happened, or may still happen.
    pub info: u64,
}

/// The summary of a phase. An operation belongs to the phase in which it was due, or invoked if it was due at no
/// particular time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PhaseSummary {
    /// Name of the phase.
    pub name: String,
    /// Begin of the phase, in milliseconds since the run began.
    pub begin_ms: u64,
    /// End of the phase, in milliseconds since the run began.
    pub end_ms: u64,
    /// Operations by outcome.
    pub operations: Counts,
    /// Operations that ended `ok` per second.
    pub ok_per_second: f64,
}

/// The summary of a workload.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct WorkloadSummary {
    /// Operations by outcome.
    pub operations: Counts,
    /// Each function that its clients called, by name.
    pub functions: BTreeMap<String, FunctionSummary>,
    /// What its clients called while a fault of this kind was in force, by kind, and under `none` while there
    /// was none. Empty if the run had no faults.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub under_faults: BTreeMap<String, FunctionSummary>,
    /// How many operations were due and sent, if they were due at given times (an open loop).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load: Option<LoadSummary>,
}

/// The summary of one function of a workload, or of all operations under one kind of fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FunctionSummary {
    /// Operations by outcome.
    pub operations: Counts,
    /// Latencies of the operations that ended `ok`. In an open loop they count from when an operation was due.
    pub latency_us: Option<Quantiles>,
    /// In an open loop, the latencies without the time that operations waited for a free client.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service_us: Option<Quantiles>,
    /// Operations that were due under this kind of fault and never sent, because no client was free within their
    /// timeout.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub shed: u64,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
pub(super) fn is_zero(number: &u64) -> bool {
    *number == 0
}

impl Counts {
    /// Adds an operation with this outcome.
    pub(crate) fn add(&mut self, outcome: Ended) {
        match outcome {
            Ended::Ok => self.ok += 1,
            Ended::Fail => self.fail += 1,
            Ended::Info => self.info += 1,
        }
    }

    /// Returns the number of all operations.
    pub fn total(&self) -> u64 {
        self.ok + self.fail + self.info
    }
}

impl std::ops::AddAssign for Counts {
    fn add_assign(&mut self, other: Counts) {
        self.ok += other.ok;
        self.fail += other.fail;
        self.info += other.info;
    }
}

impl Summary {
    /// Computes the summary of a run.
    pub fn new(info: &RunInfo, history: &History, findings: &[Finding]) -> Summary {
        let last = windows::last_moment(history);
        let operations = counts(history.operation_refs());
        let mut latencies: Vec<u64> = estimates::of_load(history).filter_map(latency).collect();
        Summary {
            run: info.clone(),
            verdict: Verdict::worst(findings.iter().map(Finding::verdict)),
            duration_ms: last / 1_000_000,
            operations,
            ok_per_second: per_second(operations.ok, last),
            phases: phases(history),
            workloads: workloads(history),
            latency_us: Quantiles::of(&mut latencies),
            faults: history.faults(),
            marks: marks::recorded(history),
            not_checked: not_checked::list(history),
            exercised: Some(Exercised::of(&info.nodes, history)),
            known: None,
            contexts: KeyContext::all(findings, &history.faults(), history),
            losses: Losses::of(findings, history),
            command: CommandResult::of(history, findings),
            anomalies: Symptom::all(findings, Some(history), None),
            starved: Starvation::cause(history).is_some(),
        }
    }

    /// Returns the user's command if it is the only result of the run: no workload ran, the run is complete, and
    /// the harness found nothing.
    pub fn sole_command(&self) -> Option<&CommandResult> {
        let has_other_result = self.verdict == Verdict::Invalid || self.run.interrupted;
        self.command.as_ref().filter(|it| it.is_alone && !it.has_other_result && !has_other_result)
    }

    /// Returns where the user can write a waiver. The source of a session need not be a suite.
    pub(crate) fn waiver_syntax(&self) -> WaiverSyntax {
        if self.command.is_some() { WaiverSyntax::Option } else { WaiverSyntax::Key }
    }

    /// Returns the user's command if reports open with its result instead of the verdict.
    pub(crate) fn leading_command(&self) -> Option<&CommandResult> {
        let failed = self.command.as_ref().filter(|it| !it.has_passed());
        self.sole_command().or(failed.filter(|_| self.verdict != Verdict::Invalid))
    }

    /// Returns the verdict on everything but the known failures.
    pub fn conclusion(&self) -> Verdict {
        self.known.as_ref().map_or(self.verdict, |it| it.conclusion)
    }

    /// Returns the run's `findings` without its known failures.
    pub fn unlisted(&self, findings: &[Finding]) -> Vec<Finding> {
        self.known.as_ref().map_or_else(|| findings.to_vec(), |it| it.unexpected_findings(findings))
    }

    /// Returns a line for each known failure, and what remains beside those that occurred.
    pub(crate) fn known_lines(&self, findings: &[Finding]) -> Vec<String> {
        let Some(known) = &self.known else { return Vec::new() };
        let mut lines = known.lines();
        if known.occurred().next().is_some() {
            lines.push(match known.conclusion {
                Verdict::Valid => "Nothing else failed.".to_owned(),
                Verdict::Unknown => "Apart from known failures, the verdict is unknown.".to_owned(),
                Verdict::Invalid => format!(
                    "Not a known failure: {}",
                    phrases::meaning_of_run(self, &known.unexpected_findings(findings))
                ),
            });
        }
        lines
    }
}

fn counts<'a>(operations: impl IntoIterator<Item = OperationRef<'a>>) -> Counts {
    let mut counts = Counts::default();
    operations.into_iter().for_each(|operation| counts.add(operation.outcome()));
    counts
}

/// Returns a rate rounded to one decimal, because the measurement is not more accurate.
fn per_second(count: u64, nanoseconds: u64) -> f64 {
    match nanoseconds {
        0 => 0.0,
        _ => (count as f64 * 1e10 / nanoseconds as f64).round() / 10.0,
    }
}

fn phases(history: &History) -> Vec<PhaseSummary> {
    let summary = |phase: windows::Phase| {
        let within =
            |operation: &OperationRef<'_>| (phase.begin..phase.end).contains(&due(*operation));
        let operations = counts(history.operation_refs().filter(within));
        PhaseSummary {
            begin_ms: phase.begin / 1_000_000,
            end_ms: phase.end / 1_000_000,
            operations,
            ok_per_second: per_second(operations.ok, phase.end - phase.begin),
            name: phase.name,
        }
    };
    windows::phases(history).into_iter().map(summary).collect()
}

fn workloads(history: &History) -> BTreeMap<String, WorkloadSummary> {
    let mut measured = BTreeMap::<(&str, &Function), Measured>::new();
    for operation in history.operation_refs() {
        let of = (wording::workload_of_key(operation.key()), operation.f());
        measured.entry(of).or_default().add(operation);
    }
    let mut workloads = BTreeMap::<String, WorkloadSummary>::new();
    for ((workload, function), measured) in measured {
        let summary = workloads.entry(workload.to_owned()).or_default();
        summary.operations += measured.counts;
        summary.functions.insert(function.to_string(), measured.summary());
    }
    let arrivals = load::arrivals(history);
    for (workload, under_faults) in under_faults(history, &arrivals) {
        workloads.entry(workload).or_default().under_faults = under_faults;
    }
    for (workload, load) in load::loads(&arrivals) {
        workloads.entry(workload).or_default().load = Some(load);
    }
    workloads
}
