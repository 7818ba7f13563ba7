//! Derives further faults that `schism explore` may inject into a user's suite (`original`).
//!
//! Fault A *implies* fault B if a server that tolerates A must also tolerate B. A violation under B is then a real bug.
//! For example, a partition implies delayed packets and paused peers, and a kill implies a kill at a file operation. A
//! fault implies others only if it may hit any node. That includes a fault on the leader, because any node may lead.

use std::cmp::Reverse;

use ::faults::crash_point::{CrashKind, CrashPoint};
use ::faults::disk::{Disk, DiskError};
use itertools::Itertools as _;
use plan::fault::{AtOnce, CommonOptions, FaultSpec};
use plan::scenario::{BUILT_IN_SCENARIOS, Scenario, ScenarioStep};
use plan::suite::Suite;
use serde_json::json;

use super::faults::{self, FaultCandidate};
use super::{Choices, SearchSpace, clients, parse_entry};

/// Returns the faults that `suite`, a generated variant of `original`, may use: those of `original`, and the target's
/// admin commands. A random draw from `choices`, which records each draw under a name, may replace a fault by one that
/// it implies. The implied fault is never added next to it, because both together could take down too many nodes.
pub(super) fn draw_candidates(
    space: &SearchSpace,
    original: &Suite,
    suite: &Suite,
    choices: &mut Choices,
) -> Vec<FaultCandidate> {
    let mut candidates = faults::from_suite(original);
    let is_leaderless = clients::is_leaderless(suite);
    for FaultCandidate { spec, .. } in candidates.iter_mut().filter(|_| is_leaderless) {
        // A one-time fault that starts after the variant's fault phase would leave the run idle, so move it to a fifth
        // of that phase. This applies only to targets that report neither a leader nor the placement of keys.
        let timing = spec.timing();
        if timing.every.is_none() && timing.at > Some(suite.phases.faults) {
            spec.set_timing(faults::once(suite.phases.faults / 5, timing.lasting));
        }
    }
    let numbered = candidates.iter_mut().enumerate();
    for (index, candidate) in numbered.filter(|(_, it)| it.spec.targets_random_nodes()) {
        let suite_with_only_this =
            Suite { faults: vec![candidate.spec.clone()], ..original.clone() };
        let mut implied = faults::all_presets(); // Starts as every fault with each of its predefined settings.
        implied.retain(|other| {
            other.spec.kind() != candidate.spec.kind()
                && other.spec.timing().every.is_some()
                && !space.lacks_fuse_for(suite, &other.spec) // Disk faults may need a FUSE file system.
                && is_implied(&other.spec, &suite_with_only_this)
                && faults::can_add(suite, &other.spec)
        });
        if !implied.is_empty() && choices.one_in(&format!("a fault is replaced#{index}"), 3) {
            let labelled = implied.into_iter().map(|other| (other.label, other.spec));
            candidate.spec = choices.choose(&format!("implied fault#{index}"), labelled);
        }
    }
    let spec =
        parse_entry(json!({ "command": { "action": "any", "every": "2s", "lasting": "500ms" } }));
    if is_implied(&spec, original) {
        candidates.push(FaultCandidate { label: "admin command".to_owned(), weight: 1, spec });
    }
    candidates
}

pub(super) fn is_implied(fault: &FaultSpec, original: &Suite) -> bool {
    missing_faults(fault, original).is_empty()
}

/// Returns the faults that `original` would also need in order to imply `fault`, as text such as "`wipe`".
pub(super) fn missing_faults(fault: &FaultSpec, original: &Suite) -> Vec<String> {
    let components = original.faults.iter().flat_map(component_faults);
    let tolerated = components.filter(|spec| may_hit_any_node(spec, original)).collect_vec();
    // Of each kind, keep the fault that hits the most nodes, because it implies the others.
    let needed =
        component_faults(fault).into_iter().sorted_by_key(|part| Reverse(blast_radius(part) as u8));
    let lacking = needed.unique_by(|part| implying_kinds(part)).filter_map(|part| {
        // The target declares its admin commands safe, so any suite with faults implies them.
        if part.kind() == "command" {
            return original.faults.is_empty().then(|| "any fault".to_owned());
        }
        let kinds = implying_kinds(part);
        let at_once = blast_radius(part);
        let implies_part = |existing: &&FaultSpec| {
            // The existing fault must hit as many nodes or more (`as u8` ranks that), as larger crashes lose more data.
            kinds.contains(&existing.kind())
                && (fills_disk(existing) || !fills_disk(part))
                && (existing.kind() == "partition" || blast_radius(existing) as u8 >= at_once as u8)
        };
        let kind = kinds[0];
        (!tolerated.iter().any(implies_part)).then(|| match json!(at_once).as_str() {
            Some(amount) if !at_once.is_one() => format!("`{kind}` with `at-once: {amount}`"),
            _ => format!("`{kind}`"),
        })
    });
    lacking.unique().collect()
}

/// A server that survives other disk errors may still be meant to refuse updates after a full disk.
fn fills_disk(fault: &FaultSpec) -> bool {
    fault.options::<Disk>().is_some_and(|disk| matches!(disk.error, DiskError::Full))
}

/// Returns the kinds of faults that each imply `fault`. Error messages suggest the first.
fn implying_kinds(fault: &FaultSpec) -> Vec<&'static str> {
    let (crash, disk) = (fault.options::<CrashPoint>(), fault.options::<Disk>());
    if crash.is_some_and(|crash| crash.by == Some(CrashKind::PowerLoss))
        || disk.is_some_and(|disk| disk.power_loss && matches!(disk.error, DiskError::SlowSyncs(_)))
    {
        return vec!["power-loss"];
    }
    match fault.kind() {
        "hold" | "impair" => vec!["partition"], // These delay packets, or lose and corrupt some of them.
        "pause" => vec!["partition", "pause"],
        "kill" | "crash-point" => vec!["kill", "power-loss"],
        "restart" => vec!["kill", "power-loss", "restart"],
        kind => vec![kind], // For example, a fault that destroys data is implied only by its own kind.
    }
}

/// Returns the faults in the steps of a built-in scenario, or else `fault` itself. A user's own scenario is not split,
/// because its faults may be safe only in that order.
fn component_faults(fault: &FaultSpec) -> Vec<&FaultSpec> {
    match fault.options::<Scenario>() {
        Some(scenario)
            if fault.common().nodes.is_empty()
                && BUILT_IN_SCENARIOS.values().any(|steps| steps == scenario.steps()) =>
        {
            let faults = scenario.steps().iter().filter_map(ScenarioStep::fault);
            faults.map(|step| &*step.spec).collect()
        }
        _ => vec![fault],
    }
}

fn may_hit_any_node(fault: &FaultSpec, original: &Suite) -> bool {
    let selectors = fault.all_selectors();
    fault.targets_random_nodes()
        || fault.changes_members() && selectors.is_empty()
        || selectors.iter().any(|selector| selector == "first" || selector == "all")
        // With several node groups, `leader` says nothing about a group without a leader, such as a cache.
        || selectors.iter().any(|selector| selector == "leader") && original.tested_groups().len() == 1
}

/// Returns how much of the whole cluster `fault` hits at once. `at-once: all` with `nodes: followers` is a majority.
fn blast_radius(fault: &FaultSpec) -> AtOnce {
    let CommonOptions { nodes, at_once, .. } = fault.common();
    let selects = |selector: &str| nodes.iter().any(|word| word == selector);
    if nodes.is_empty() || selects("all") || fault.targets_leader_and_others() {
        at_once
    } else if at_once == AtOnce::All && (selects("followers") || selects("others")) {
        AtOnce::Majority
    } else {
        AtOnce::One
    }
}
