//! Calibrates the checkers of counters, queues, locks and other objects with `objects.py`.

use std::fs;

use checker::Finding;

use super::workspace;
use crate::workspace::project;

const SEEDS: u32 = 3;

#[test]
#[ignore = "slow tier"]
fn every_defect_of_the_object_server_is_found() {
    let workspace = workspace();
    let suite = fs::read_to_string(project("ci/calibration/objects.yaml")).unwrap();
    workspace.write("suite.yaml", &suite);
    let mut missing = vec![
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
    let all_found = (1..=SEEDS).any(|seed| {
        workspace.schism(&format!("run suite.yaml --seed {seed}"), 1);
        let findings = workspace.read("runs/objects/latest/findings.json");
        let findings: Vec<Finding> = serde_json::from_str(&findings).unwrap();
        for anomaly in findings.iter().flat_map(|it| &it.anomalies) {
            missing.retain(|it| {
                !anomaly.key.as_ref().is_some_and(|key| key.starts_with(it.0))
                    || anomaly.name != it.1
            });
        }
        missing.is_empty()
    });
    assert!(all_found, "not found: {missing:?}");
    workspace.write("suite.yaml", &suite.replace(", --defective", ""));
    let run = |seed| workspace.command(&format!("run suite.yaml --seed {seed}")).output().unwrap();
    let control = (1..=SEEDS).map(run).find(|it| it.status.code() != Some(2));
    assert!(control.as_ref().is_some_and(|it| it.status.success()), "{control:?}");
}
