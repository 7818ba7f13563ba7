//! `schism explore` generates random suites, each with a few main faults. This module adds *background conditions*:
//! clock skew, slow links or a slow disk during the whole faults phase. They widen race windows but stop no node. If
//! they were drawn like main faults, only one run in hundreds would combine a given condition with a given fault.

use std::time::Duration;

use plan::fault::FaultSpec;
use plan::suite::Suite;
use search::explore::space::{Choices, faults, parse_entry};
use serde_json::{Value, json};

/// The weight of leaving a condition out. Each variant of the condition has a weight of 1.
const NO_CONDITION_WEIGHT: usize = 5;

/// Randomly adds conditions to `suite`, but no kind of fault that it already has. `victim` is the node whose clock may
/// be skewed. `choices` makes the random choices, and records the name and the chosen label of each for the report.
pub(super) fn add_background_conditions(
    suite: &mut Suite,
    victim: &str,
    is_allowed: impl Fn(&FaultSpec) -> bool,
    choices: &mut Choices,
) {
    let clock = |by| json!({ "nodes": [victim], "skews": [{ "offset": { "by": by } }] });
    let links =
        |shape, delay| json!({ "links": [shape], "how": { "delay": delay, "jitter": delay } });
    // The main faults may want to kill the victim, but a node with a slow disk is never killed. So slow another member.
    let members = suite.node_names().into_iter().take(suite.cluster.nodes - suite.cluster.spares);
    let bystander = members.rev().find(|node| node != victim).unwrap_or_else(|| victim.to_owned());
    let disk = |delay| json!({ "nodes": [bystander], "error": { "slow-syncs": delay } });
    // Listing a variant twice doubles its odds.
    let hour_late = ("an hour late", clock("-1h"));
    let clocks = vec![hour_late.clone(), hour_late, ("an hour early", clock("1h"))];
    let slow_links = vec![
        ("some take 3 ms", links("random", "3ms")),
        ("those of a node take 20 ms", links("isolate", "20ms")),
    ];
    let slow_disks = vec![("take 5 ms", disk("5ms")), ("take 40 ms", disk("40ms"))];
    let conditions = [
        ("clock of the victim", "clock", clocks),
        ("links", "impair", slow_links),
        ("fsyncs of a node", "disk", slow_disks),
    ];
    for (name, kind, variants) in conditions {
        let is_absent = suite.faults.iter().all(|fault| fault.kind() != kind);
        let possible = variants
            .into_iter()
            .map(|(label, options)| (label, whole_phase_fault(kind, options, suite.phases.faults)))
            .filter(|(_, fault)| is_absent && is_allowed(fault))
            .map(|(label, fault)| (label, with_fault_first(suite, fault)))
            .filter(|(_, suite)| faults::is_schedulable(suite));
        let unchanged = std::iter::repeat_n(("as usual", suite.clone()), NO_CONDITION_WEIGHT);
        *suite = choices.choose(name, unchanged.chain(possible));
    }
}

/// Returns `suite` with `condition` before all its faults, so that they are scheduled around it.
fn with_fault_first(suite: &Suite, condition: FaultSpec) -> Suite {
    let mut suite = suite.clone();
    suite.faults.insert(0, condition);
    suite
}

fn whole_phase_fault(kind: &str, mut options: Value, phase: Duration) -> FaultSpec {
    options["at"] = json!("0s");
    options["lasting"] = json!(format!("{}us", phase.as_micros()));
    parse_entry(json!({ kind: options }))
}
