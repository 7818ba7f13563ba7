//! Each defect of the server in `ci/calibration` must be found, and its control run must be valid.

use std::fs;

use checker::{Finding, Verdict};

use crate::require;
use crate::workspace::{Workspace, project};

/// Whether a power loss exposes a defect is random, so a defect gets several runs.
const SEEDS: u32 = 3;

/// Returns a workspace with the server and its client.
pub(super) fn workspace() -> Workspace {
    require::target(&["python3"]);
    let workspace = Workspace::new();
    for file in ["server.py", "objects.py", "client.py"] {
        fs::copy(project("ci/calibration").join(file), workspace.path(file)).unwrap();
    }
    workspace
}

fn calibrate(defect: &str) {
    let workspace = workspace();
    let suite = fs::read_to_string(project(&format!("ci/calibration/{defect}.yaml"))).unwrap();
    let run = |suite: &str, seed: u32| {
        workspace.write("suite.yaml", suite);
        let output = workspace.command(&format!("run suite.yaml --seed {seed}")).output().unwrap();
        eprintln!("{}", String::from_utf8_lossy(&[output.stderr, output.stdout].concat()));
        let findings = workspace.read(&format!("runs/{defect}/latest/findings.json"));
        (output.status.code(), serde_json::from_str::<Vec<Finding>>(&findings).unwrap())
    };
    let is_expected = |it: &Finding| {
        it.verdict == Verdict::Invalid && suite.contains(&format!("found-by: {}\n", it.checker))
    };
    assert!(
        (1..=SEEDS).any(|seed| run(&suite, seed).1.iter().any(is_expected)),
        "{defect} was not found"
    );
    // On a busy machine faults can miss the server, which leaves a run unknown.
    let control = suite.replace(&format!(", --defect={defect}"), "");
    let code = (1..=SEEDS).map(|seed| run(&control, seed).0).find(|code| *code != Some(2));
    assert_eq!(code, Some(Some(0)), "the control run of {defect}");
}

#[test]
#[ignore = "slow tier"]
fn an_acknowledgement_before_the_fsync_is_found() {
    require::fuse();
    calibrate("ack-before-fsync");
}

#[test]
#[ignore = "slow tier"]
fn a_missing_directory_fsync_is_found() {
    require::fuse();
    calibrate("no-directory-fsync");
}

#[test]
#[ignore = "slow tier"]
fn the_loss_of_idle_keys_is_found() {
    calibrate("forgets-idle-keys");
}

#[test]
#[ignore = "slow tier"]
fn a_stale_replica_is_found() {
    calibrate("stale-replica");
}

#[test]
#[ignore = "slow tier"]
fn a_refused_write_that_took_effect_is_found() {
    calibrate("applies-refused-write");
}

#[test]
#[ignore = "slow tier"]
fn trust_in_the_wall_clock_is_found() {
    calibrate("trusts-wall-clock");
}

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
