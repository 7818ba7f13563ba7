//! The opening of a report: the verdict, what was checked, and what was not.

use checker::{Finding, Function, Reason, Verdict, WaiverSyntax};

use super::verdict_text::{MEASUREMENTS, warns_of_load};
use crate::run::command::CommandResult;
use crate::run::phrases;
use crate::run::summary::{Counts, Summary};
use crate::snapshot::normalized::is_passed_self_check;
use crate::text::quantity::{count, counted};
use crate::text::{gaps, printable, wording};

/// Checkers that accept a stale read.
#[rustfmt::skip]
const ACCEPT_STALE_READS: [&str; 11] = [
    "activity", "convergence", "eventual", "evidence", "false-siblings", "liveness", "lost-writes",
    "reaping", "resurrection", "service", "uninterrupted",
];

/// What the verdict of a run covers.
pub(super) struct Scope<'a> {
    pub(super) verdict: &'static str,
    /// The verdict whose colour the heading has.
    pub(super) colour: Verdict,
    pub(super) meaning: String,
    pub(super) has_failed_command: bool,
    /// Properties, and self-checks that did not pass. The worst come first.
    pub(super) properties: Vec<&'a Finding>,
    /// Measurements, and self-checks that passed.
    pub(super) supporting: Vec<&'a Finding>,
    /// What the run was meant to check, and did not.
    pub(super) gaps: Vec<String>,
    /// What the run was not meant to check.
    pub(super) not_attempted: Vec<String>,
    /// Says that the machine was too busy.
    pub(super) warning: Option<String>,
    /// The total of operations, with its parts.
    pub(super) operations: String,
}

impl<'a> Scope<'a> {
    pub(super) fn of(summary: &Summary, findings: &'a [Finding]) -> Scope<'a> {
        let mut scope = Scope {
            verdict: wording::verdict(summary.verdict),
            colour: summary.verdict,
            meaning: phrases::meaning_of_run(summary, findings),
            has_failed_command: summary.command.as_ref().is_some_and(|it| !it.has_passed()),
            properties: Vec::new(),
            supporting: Vec::new(),
            gaps: summary.not_checked.clone(),
            not_attempted: unchecked_reads(summary, findings),
            warning: findings.iter().find(|it| warns_of_load(summary, it)).map(wording::summary),
            operations: operations(summary) + &unsent(summary),
        };
        scope.not_attempted.push(other_faults(summary));
        for verdict in [Verdict::Invalid, Verdict::Unknown, Verdict::Valid] {
            for finding in findings.iter().filter(|it| it.verdict() == verdict) {
                scope.add(finding, summary.waiver_syntax());
            }
        }
        let idle = findings.iter().find(|it| it.reasons().contains(&Reason::NoWorkload));
        if idle.is_some() || summary.command.as_ref().is_some_and(|it| it.is_alone) {
            scope.not_attempted = vec![CommandResult::NOT_CHECKED.to_owned()];
        }
        let mut reasons = findings.iter().flat_map(Finding::reasons);
        let is_only_idle =
            summary.verdict == Verdict::Unknown && reasons.all(|it| it == Reason::NoWorkload);
        if summary.sole_command().is_some() || idle.is_some() && is_only_idle {
            scope.verdict = "Not checked";
            "No workload ran, so no property was checked.".clone_into(&mut scope.meaning);
            scope.properties.clear();
            scope.supporting.clear();
            scope.gaps.clone_from(&summary.not_checked);
            scope.gaps.extend(findings.iter().flat_map(|it| gaps::waived(&it.waived)));
            let idle = idle.filter(|_| summary.command.is_none());
            scope.gaps.extend(idle.map(|it| remedies(it, summary.waiver_syntax())));
        }
        if let Some(command) = summary.leading_command() {
            scope.verdict = command.word();
            scope.colour = Verdict::of(!command.has_passed(), &[]);
            scope.meaning = format!("{} {}", command.sentence(), scope.meaning);
        } else if let Some(command) = &summary.command {
            scope.meaning = format!("{} {}", scope.meaning, command.sentence());
        }
        scope
    }

    fn add(&mut self, finding: &'a Finding, syntax: WaiverSyntax) {
        let is_measurement =
            finding.verdict() == Verdict::Valid && MEASUREMENTS.contains(&&*finding.checker);
        if is_measurement || is_passed_self_check(finding) {
            self.supporting.push(finding);
        } else {
            self.properties.push(finding);
        }
        self.gaps.extend(gaps::waived(&finding.waived));
        if finding.verdict() == Verdict::Unknown {
            self.gaps.push(format!(
                "{} could not be decided: {}. {}",
                wording::checker(finding),
                wording::summary(finding),
                remedies(finding, syntax)
            ));
        }
    }
}

fn remedies(finding: &Finding, syntax: WaiverSyntax) -> String {
    gaps::remedies(&finding.undecided, syntax).join(" ")
}

fn unchecked_reads(summary: &Summary, findings: &[Finding]) -> Vec<String> {
    let mut entries = Vec::new();
    for (name, workload) in &summary.workloads {
        let mut own = findings.iter().filter(|it| it.keyspace.as_ref() == Some(name)).peekable();
        if workload.functions.contains_key(Function::Read.name())
            && own.peek().is_some()
            && own.all(|it| ACCEPT_STALE_READS.contains(&&*it.checker))
        {
            let name = printable::name(name);
            entries.push(format!("whether clients' reads of {name} were up to date"));
        }
    }
    entries
}

fn other_faults(summary: &Summary) -> String {
    // A scenario only encloses the faults that it starts.
    let faults = summary.faults.iter().filter(|it| it.begin.is_some() && it.kind != "scenario");
    let mut kinds: Vec<String> = faults.map(|it| it.kind.clone()).collect();
    kinds.sort();
    kinds.dedup();
    if kinds.is_empty() {
        return "behaviour under injected faults".to_owned();
    }
    format!("faults other than {}", wording::enumerate(&kinds))
}

/// Replica reads stand apart, because nodes that are no replica of a key refuse them, which is no failure.
fn operations(summary: &Summary) -> String {
    let mut clients = Counts::default();
    for (name, function) in summary.workloads.values().flat_map(|it| &it.functions) {
        if name != Function::ReadReplica.name() {
            clients += function.operations;
        }
    }
    let total = summary.operations.total();
    let head = format!("{} in {}", counted(total, "operation"), phrases::lasted(summary));
    let outcomes = phrases::counts(clients);
    match total.saturating_sub(clients.total()) {
        _ if total == 0 => head,
        0 => format!("{head}: {outcomes}"),
        reads => format!(
            "{head}: {} by clients ({outcomes}) and {}",
            count(clients.total()),
            counted(reads, "final replica read")
        ),
    }
}

/// Accounts for the operations of open loops that were due, and are not in the history.
fn unsent(summary: &Summary) -> String {
    let mut shed = 0;
    let mut waiting = 0;
    for load in summary.workloads.values().filter_map(|it| it.load) {
        shed += load.shed;
        waiting += load.due.saturating_sub(load.sent + load.shed);
    }
    let mut parts = Vec::new();
    for (number, reason) in
        [(shed, "never sent for lack of a free client"), (waiting, "still waiting at the end")]
    {
        parts.extend((number > 0).then(|| format!("{} {reason}", count(number))));
    }
    if parts.is_empty() { String::new() } else { format!(". Also due: {}", parts.join(", and ")) }
}
