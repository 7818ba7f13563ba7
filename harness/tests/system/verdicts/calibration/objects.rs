//! Calibrates the checkers of counters, queues, locks and other objects with `objects.py`.

use checker::Finding;

use super::workspace;
use crate::workspace::Workspace;

const SEEDS: usize = 3;
/// Each defect with its anomaly.
const DEFECTS: &[(&str, &str)] = &[
    ("retries-add", "counter above its adds"),
    ("reuses-id", "duplicate id"),
    ("drops-message", "lost element"),
    ("redelivers", "double dequeue"),
    ("jumps-queue", "reordered dequeue"),
    ("expires-early", "overlapping leases"),
    ("reuses-token", "duplicate fencing token"),
    ("retries-send", "duplicate record"),
    ("hides-tail", "lost record"),
    ("omits-delete", "missed event"),
    ("ignores-context", "false sibling"),
    ("skips-delete", "delete missed a value"),
    ("stale-index", "phantom"),
];

/// Runs the defective server once, and returns for each defect whether it was found.
pub(super) fn attempt(workspace: &Workspace, seed: usize) -> Vec<(&'static str, bool)> {
    workspace.schism(&format!("run objects.yaml --seed {seed}"), 1);
    let findings = workspace.read("runs/objects/latest/findings.json");
    let findings: Vec<Finding> = serde_json::from_str(&findings).unwrap();
    let is_found = |defect: &str, anomaly: &str| {
        let mut anomalies = findings.iter().flat_map(|it| &it.anomalies);
        anomalies.any(|it| {
            it.name == anomaly && it.key.as_ref().is_some_and(|key| key.starts_with(defect))
        })
    };
    DEFECTS.iter().map(|&(defect, anomaly)| (defect, is_found(defect, anomaly))).collect()
}

#[test]
#[ignore = "slow tier"]
fn every_defect_of_the_object_server_is_found() {
    let workspace = workspace();
    let mut missing = DEFECTS.to_vec();
    let all_found = (1..=SEEDS).any(|seed| {
        let results = attempt(&workspace, seed);
        missing.retain(|it| results.contains(&(it.0, false)));
        missing.is_empty()
    });
    assert!(all_found, "not found: {missing:?}");
    workspace.write("suite.yaml", &workspace.read("objects.yaml").replace(", --defective", ""));
    let run = |seed| workspace.command(&format!("run suite.yaml --seed {seed}")).output().unwrap();
    let control = (1..=SEEDS).map(run).find(|it| it.status.code() != Some(2));
    assert!(control.as_ref().is_some_and(|it| it.status.success()), "{control:?}");
}
