//! Chooses and runs the checkers for `schism check`. A *finding* is the result of one checker.
//! A run is checked as its plan says, and `--property` only filters the findings, so they cannot contradict the run.
//! For a bare history file, `--property` names the checkers. By default they are inferred from its operations.

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use checker::selection::implied_checker;
use checker::{CheckSettings, Finding, History, Level, Property, Verdict};
use itertools::Itertools as _;
use results::printable::one_line;
use store_cli::{Failure, bail_usage};

use super::arguments::{BANK_OPTIONS_ERROR, CheckArguments};
use crate::options::RecordedRun;

/// The checkers which confirm that a keyspace (one workload's keys) was really tested, so that "valid" means something.
const EVIDENCE_CHECKERS: [&str; 2] = ["activity", "evidence"];

/// The findings to report, and a note for each thing that was left unchecked.
#[derive(Default)]
pub(super) struct SelectedFindings {
    pub(super) findings: Vec<Finding>,
    pub(super) not_checked: Vec<String>,
}

pub(super) fn check(
    run: Option<&RecordedRun>,
    history: &History,
    arguments: &CheckArguments,
    settings: &CheckSettings,
) -> Result<SelectedFindings, Failure> {
    let wants_repeatable_read =
        arguments.named_properties.iter().any(|named| named.is_repeatable_read);
    if wants_repeatable_read && checker::Transactions::has_predicate_reads(history) {
        bail_usage!(
            "repeatable-read is not checked for predicate reads; use read-committed, snapshot-isolation or serializable"
        );
    }
    let mut properties = arguments.properties();
    let Some(run) = run else {
        let findings = match &properties[..] {
            [] => check_inferred(history, settings).map_err(Failure::usage)?,
            _ => check_named(history, properties, settings),
        };
        return Ok(SelectedFindings { findings, ..SelectedFindings::default() });
    };
    let plan = run.load_plan_for_check()?;
    // The flag `--run-checkers` permits executing the external checker commands that the plan names.
    let mut findings = run.recheck(&plan, history, arguments.run_checkers, &settings.budget)?;
    // A measurement, such as staleness, has no verdict, so the user may add one that the plan lacks. Quorum sizes from
    // the command line change the expected staleness, so with them we measure again in any case.
    properties.dedup();
    for &measurement in properties.iter().filter(|property| property.is_measurement()) {
        let is_measured = |finding: &Finding| checks_property(finding, measurement);
        if settings.quorum.is_some() || !findings.iter().any(is_measured) {
            findings.retain(|finding| !is_measured(finding));
            findings.push(measurement.checker(settings).check(history));
        }
    }
    select_properties(findings, &properties).map_err(Failure::usage)
}

fn check_inferred(history: &History, settings: &CheckSettings) -> Result<Vec<Finding>> {
    let checkers = checker::for_history(history, settings);
    let checks_bank = checkers.iter().any(|checker| checker.name() == Property::Bank.name());
    if !settings.bank.is_unknown() && !checks_bank {
        bail!(BANK_OPTIONS_ERROR); // The user gave the bank's total or accounts, but the history is not of a bank.
    }
    Ok(checker::check_all(history, &checkers))
}

fn check_named(
    history: &History,
    mut properties: Vec<Property>,
    settings: &CheckSettings,
) -> Vec<Finding> {
    // These two checkers search for a valid order of operations and may use up the time limit, so they run last.
    properties.sort_by_key(|it| matches!(it, Property::Linearizability | Property::Sequential));
    // A property may imply an extra checker: linearizability of an etcd history also needs a model of etcd.
    // `applied_to` picks the meaning that fits the history: for transactions, `causal` is an isolation level.
    let implied = properties.iter().filter_map(|&named| implied_checker(history, named, settings));
    let named = properties.iter().map(|property| property.applied_to(history).checker(settings));
    let checkers: Vec<_> = implied.chain(named).collect();
    let mut findings = checker::check_all(history, &checkers);
    // Also report keyspaces without successful operations, corrupt values, and results that no checker has read.
    findings.extend(checker::selection::inactivity(history, &properties, settings.failed_cas));
    findings.extend(checker::CorruptValues::violation(history));
    findings.extend(checker::selection::unchecked_results(history, &properties));
    findings
}

/// Keeps the findings about `properties`, or all findings if no property is given. Also keeps the findings of the
/// `EVIDENCE_CHECKERS` for the same keyspaces, and findings about the whole run, such as crashes.
pub(super) fn select_properties(
    findings: Vec<Finding>,
    properties: &[Property],
) -> Result<SelectedFindings> {
    if properties.is_empty() {
        return Ok(SelectedFindings { findings, ..SelectedFindings::default() });
    }
    let is_checked =
        |property: &Property| findings.iter().any(|finding| checks_property(finding, *property));
    if let Some(missing) = properties.iter().find(|property| !is_checked(property)) {
        let checked = Property::all().filter(is_checked).join(", ");
        bail!(
            "this run does not check {missing}, and -p selects among its properties ({}); name its \
             history.jsonl to check that without the plan",
            if checked.is_empty() { "none" } else { &checked }
        );
    }
    let is_named =
        |finding: &Finding| properties.iter().any(|&named| checks_property(finding, named));
    let named = findings.iter().filter(|finding| is_named(finding));
    let keyspaces: BTreeSet<_> = named.filter_map(|finding| finding.keyspace.clone()).collect();
    let (findings, others): (Vec<_>, Vec<_>) = findings.into_iter().partition(|finding| {
        is_named(finding)
            || match &finding.keyspace {
                Some(keyspace) => {
                    keyspaces.contains(keyspace) && EVIDENCE_CHECKERS.contains(&&*finding.checker)
                }
                None => !Property::all().any(|property| checks_property(finding, property)),
            }
    });
    let failed = others.iter().filter(|finding| finding.verdict() != Verdict::Valid);
    Ok(SelectedFindings { findings, not_checked: failed.map(describe_omission).collect() })
}

fn describe_omission(finding: &Finding) -> String {
    let keyspace = finding.keyspace.as_ref().map_or_default(|name| format!(" ({name})"));
    let name = one_line(&format!("{}{keyspace}", finding.checker), 200);
    format!("{name}, which -p leaves out, and which is {} in this run", finding.verdict())
}

pub(super) fn checks_property(finding: &Finding, property: Property) -> bool {
    property.checker(&CheckSettings::default()).name() == finding.checker
        // For transactions, `causal` means the isolation level of that name.
        || property == Property::Causal && Level::CAUSAL.name() == finding.checker
}
