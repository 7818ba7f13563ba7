//! Decides whether a run has enough evidence for the verdict Valid, for every workload and target.
//!
//! Checkers look for violations, and find none in a run that tested nothing. So a run must also show:
//!
//! 1. There was something to lose: each workload had an update acknowledged before the first fault.
//! 2. The faults took effect. Each fault measures that itself, and [`checker::Faults`] sums it up.
//! 3. The cluster was available afterwards: each workload completed a read and an update after the last fault. Each
//!    function (such as `cas`) and each node that worked before the first fault also worked after the last.
//!
//! Missing evidence (a *gap*) makes a run Unknown. This module only reads the plan and the history, including its
//! *notes* (events of the harness itself). Other modules keep the run going until the evidence is there.

pub mod crash_state;
pub(crate) mod draws;
pub mod service_log;
pub(crate) mod silence;
pub(crate) mod workload_history;

use std::collections::BTreeSet;

use checker::notes::{CommandExit, CrashState, Limits};
use checker::{Checker, Finding, History, OperationRef, Reason, Undecided};
use itertools::Itertools as _;
use plan::Plan;
use plan::fault::{Act, FaultTag};
use sandbox::network::fabric::CLIENTS;
use workloads::{OperationKind, Protocol, RunHooks, WorkloadSpec};

use self::workload_history::{Attempt, WorkloadHistory, is_test_command, required_before_faults};
use crate::clients::local_reads;

/// Returns the findings on whether the run was a meaningful test. None of them is a violation.
pub(crate) fn check_evidence(plan: &Plan, history: &History) -> Vec<Finding> {
    // This note marks a history from `schism crash-points`, which only restarts a server and reads its data.
    if history.has_note::<CrashState>() {
        return crash_state::missing_reads(history).into_iter().collect();
    }
    let recorded_gaps = findings_for_recorded_gaps(history);
    if plan.suite.workloads.is_empty() {
        return assess_without_workload(history).into_iter().chain(recorded_gaps).collect();
    }
    let mut findings = checker::check_all(history, &checkers(plan));
    for config in &plan.suite.workloads {
        let workload = WorkloadHistory::new(&*config.workload.build(), history);
        findings.push(assess_workload(plan, &workload));
    }
    findings.extend(recorded_gaps);
    findings.extend(local_reads::unchecked_convergence(plan, history));
    let gaps = [
        find_key_outside_keyspaces(plan, history).map(|detail| Reason::StrayKey.because(detail)),
        find_unreached_node(plan, history).map(|detail| Reason::UnreachedNode.because(detail)),
        find_fault_that_missed_clients(plan, history)
            .map(|detail| Reason::FaultWithoutEffect.because(detail)),
    ];
    findings.extend(gaps.iter().flatten().map(|gap| Finding::unknown("activity", gap)));
    findings
}

/// A run without a workload is Unknown, unless the user's own command used the cluster (a `CommandExit` note). Then it
/// is Unknown only if a fault did not complete. Its faults need not have affected any request.
fn assess_without_workload(history: &History) -> Option<Finding> {
    if !history.has_note::<CommandExit>() {
        let idle = Reason::NoWorkload.because("no workload ran, so there is no history to check");
        return Some(Finding::unknown("activity", &idle));
    }
    let faults = checker::Faults::new().check(history);
    let incomplete = faults.undecided.iter().find(|gap| gap.reason == Reason::FaultIncomplete)?;
    Some(Finding::unknown(&faults.checker, incomplete))
}

/// Returns the checker that requires each fault of `plan` to take effect.
pub fn fault_checker(plan: &Plan) -> checker::Faults {
    checker::Faults::new().at_least(plan.faults.len()).left_out(plan.unscheduled_faults())
}

fn checkers(plan: &Plan) -> Vec<Box<dyn Checker>> {
    let mut faults = fault_checker(plan);
    // Some workloads report by themselves when a partition hit no request. If all do, do not report it twice.
    let mut workloads = plan.suite.workloads.iter().map(|config| config.workload.build());
    if workloads.all(|workload| workload.hooks().and_then(RunHooks::recovery_tracker).is_some()) {
        faults = faults.allowing_idle_partitions();
    }
    let mut checkers: Vec<Box<dyn Checker>> = vec![Box::new(faults)];
    if plan.suite.expects_recovery() {
        checkers.push(Box::new(checker::Quiescence));
    }
    checkers.push(Box::new(checker::Starvation));
    if plan.suite.cluster.must_reap_tombstones() {
        checkers.push(Box::new(checker::Reaping));
    }
    if plan.suite.cluster.scale.is_some() {
        checkers.push(Box::new(checker::Scaling));
    }
    checkers
}

/// Returns one Unknown finding for each distinct reason among the gaps that were recorded during the run.
fn findings_for_recorded_gaps(history: &History) -> Vec<Finding> {
    let gaps = history.notes_of::<Limits>().flat_map(|note| note.undecided);
    // `local_reads::unchecked_convergence` reports `NoLocalReads` (no way to read one node's own copy) separately.
    let gaps = gaps.filter(|it| it.reason != Reason::NoLocalReads).sorted_by_key(|gap| gap.reason);
    let finding = |gaps: Vec<Undecided>| {
        let finding = Finding::new("activity", "").with_undecided(gaps);
        Finding { summary: finding.undecided.iter().map(|gap| &gap.detail).join("; "), ..finding }
    };
    gaps.chunk_by(|gap| gap.reason).into_iter().map(|(_, gaps)| finding(gaps.collect())).collect()
}

fn assess_workload(plan: &Plan, workload: &WorkloadHistory<'_>) -> Finding {
    let parts = [
        check_updates_before_faults(plan, workload).map_err(|it| Reason::NothingToLose.because(it)),
        check_availability_after_faults(plan, workload)
            .map_err(|detail| Reason::NotRecovered.because(detail)),
    ];
    let (present, missing): (Vec<_>, Vec<_>) = parts.into_iter().partition_result();
    let summary = if missing.is_empty() {
        present.join("; ")
    } else {
        missing.iter().map(|gap| &gap.detail).join("; ")
    };
    Finding::new("evidence", summary)
        .in_keyspace(&workload.keyspace.as_str().into())
        .with_undecided(missing)
}

/// Describes the evidence from before the first fault, or what is missing.
fn check_updates_before_faults(
    plan: &Plan,
    workload: &WorkloadHistory<'_>,
) -> Result<String, String> {
    let required = required_before_faults(&workload.kinds());
    if !plan.faults_await_first_writes() || !workload.has_faults() || required.is_empty() {
        return Ok("needs no update before the faults".to_owned());
    }
    let (acknowledged, missing): (Vec<_>, Vec<_>) = required
        .iter()
        .partition(|kind| workload.attempts_before_faults(kind).any(Attempt::succeeded));
    // If the workload does not say which functions are updates, `required` lists all. We ignore a function that was
    // never tried, provided that another one succeeded.
    let was_tried = |kind: &OperationKind| workload.attempts_before_faults(kind).next().is_some();
    let Some(kind) = missing.into_iter().find(|kind| acknowledged.is_empty() || was_tried(kind))
    else {
        return Ok(format!("{} succeeded before the faults", acknowledged.iter().join(" and ")));
    };
    let cause = workload.attempts_before_faults(kind).next_back().map(Attempt::describe_failure);
    Err(format!(
        "no {kind} succeeded before the first fault, so there was nothing to lose ({}). Give the \
         target a `ready` check, or raise `timeouts.warm-up` or the workload's `timeout`; to test \
         faults during start-up, set `phases.warm-up: 0s`",
        cause.as_deref().unwrap_or("none was completed")
    ))
}

/// Describes the evidence from after the last fault, or what is missing.
fn check_availability_after_faults(
    plan: &Plan,
    workload: &WorkloadHistory<'_>,
) -> Result<String, String> {
    if !plan.suite.expects_recovery() && workload.reached_final_reads() {
        return Ok("the suite expects no recovery".to_owned());
    }
    let when = if workload.has_faults() { "after the last fault" } else { "at the end" };
    let missing = |operation: &str, cause: &str, remedy: &str| {
        format!(
            "no {operation} succeeded {when} ({cause}). {remedy}, or set `expect-recovery: false` if \
             the cluster need not recover"
        )
    };
    let wait_longer = "Raise `timeouts.recovery` for a slow server";
    for probe in &workload.probes {
        let Some(error) = &probe.error else { continue };
        let remedy = match &probe.served_by {
            Some(node) => &format!("Add {node} to `placement`, because it does serve"),
            None => wait_longer,
        };
        return Err(missing(&probe.operation, error, remedy));
    }
    let required = workload.required_after_faults();
    let Some(kind) = required.iter().find(|kind| !workload.succeeded_after_faults(kind)) else {
        return Ok(match required.iter().join(" and ").as_str() {
            "" => "has no reads or updates".to_owned(),
            kinds => format!("{kinds} succeeded {when}"),
        });
    };
    let cause = workload.attempts_after_faults(kind).next_back().map(Attempt::describe_failure);
    let remedy = match cause {
        None if is_test_command(kind) => "Add an `eventually_` command",
        Some(_) => wait_longer,
        None => "Lengthen `phases.recovery`",
    };
    Err(missing(&kind.to_string(), cause.as_deref().unwrap_or("none was sent"), remedy))
}

/// Reports a key that no checker has seen, because a third-party workload generated it outside its keyspace.
fn find_key_outside_keyspaces(plan: &Plan, history: &History) -> Option<String> {
    let specs = || plan.suite.workloads.iter().map(|it| &it.workload);
    specs().find(|it| matches!(it.without_check_command(), WorkloadSpec::Registered(_)))?;
    let mut keys = history.operation_refs().filter_map(OperationRef::key);
    let key = keys.find(|key| specs().all(|it| key.split(':').next() != Some(it.keyspace())))?;
    Some(format!(
        "the key `{key}` was not checked: keys must be named KEYSPACE:NAME, after their workload's keyspace"
    ))
}

/// Reports a node that has clients pinned to it, but to which the user's client program never connected.
fn find_unreached_node(plan: &Plan, history: &History) -> Option<String> {
    let is_subprocess =
        matches!(plan.suite.cluster.target().info.protocol, Some(Protocol::Command(_)));
    // In a short run, a client may have had no turn.
    if !is_subprocess || history.operation_refs().len() < 10 * plan.clients.len() {
        return None;
    }
    let reached = history.operation_refs().filter(|it| it.is_coordinated() || it.is_ok());
    let node = plan.suite.member_names().into_iter().find(|node| {
        plan.clients.iter().any(|it| it.nodes == [node.as_str()])
            && reached.clone().all(|it| it.node() != Some(node.as_str()))
    })?;
    Some(format!(
        "{node} was not tested: the `init` of its clients never succeeded. If it serves no clients, \
         leave it out of `placement`"
    ))
}

/// Reports a fault of client connections that hit only nodes without clients, and so only the harness's health checks.
fn find_fault_that_missed_clients(plan: &Plan, history: &History) -> Option<String> {
    // Such clients may send to other nodes than the history names.
    let may_route = matches!(
        plan.suite.cluster.target().info.protocol,
        None | Some(Protocol::Command(_) | Protocol::RedisCluster)
    );
    let coordinated = history.operation_refs().filter(|it| it.is_coordinated());
    let mut used = BTreeSet::new();
    used.extend(coordinated.filter_map(OperationRef::node));
    if may_route || used.is_empty() {
        return None;
    }
    let windows = history.faults();
    let blocks_clients =
        |act: &Act| act.has_tag(FaultTag::BlocksClients) && act.scenario().is_none();
    let client_faults = plan.faults.iter().filter(|it| blocks_clients(&it.act));
    client_faults.map(|it| it.spec as u64).unique().find_map(|entry| {
        let faults = || windows.iter().filter(move |it| it.entry == Some(entry) && it.took_effect);
        let nodes = || faults().flat_map(|it| &it.nodes).filter(|it| *it != CLIENTS).unique();
        let kind = &faults().next()?.kind;
        nodes().all(|it| !used.contains(it.as_str())).then(|| {
            format!(
                "{kind} acted on the clients of {}, but no workload has any there",
                nodes().join(", ")
            )
        })
    })
}

#[cfg(test)]
pub(crate) mod tests;
