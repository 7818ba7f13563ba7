//! Tests single servers: the one for calibration, and `log_server.py`.

use serde_json::{Value, json};

use super::{cause, search};
use crate::require;
use crate::workspace::{Workspace, assert_has, project};

const OPTIONS: &str = "suite.yaml --depth 1 --window 500ms";

pub(super) fn prepare(start: &str, workload: &Value, fault: &Value) -> Workspace {
    require::target(&["python3"]);
    let here = Workspace::empty();
    for file in ["server.py", "client.py"] {
        std::fs::copy(project("ci/calibration").join(file), here.path(file)).unwrap();
    }
    here.write("log_server.py", include_str!("log_server.py"));
    let start: Vec<_> = ["python3", "-S"].into_iter().chain(start.split_whitespace()).collect();
    let suite = json!({
        "suite": "test",
        "cluster": {"nodes": 1, "target": {"start": start, "client": {"command": ["python3", "-S", "client.py"]}}},
        "workloads": [{"workload": workload, "clients": 1, "rate": 30, "timeout": "10s"}],
        "phases": {"warm-up": "500ms", "faults": "1s", "recovery": "1s", "quiesce": "10s"},
        "faults": [fault],
    });
    here.write("suite.yaml", &suite.to_string());
    here
}

pub(super) fn log_server(habit: &str, fault: &str) -> Workspace {
    let (workload, fault) = (
        // The server has one set, so the key must outlast the backlog after a power loss.
        json!({"set": {"keys": 1, "ops-per-key": 1000, "read-ratio": 0.2}}),
        json!({fault: {"at": "0s", "lasting": "100ms"}}),
    );
    prepare(&format!("log_server.py {{{{ip}}}} {{{{data}}}} {habit}"), &workload, &fault)
}

/// Asserts that the plan and the history of the first cause give the findings of the search.
fn assert_same_findings_from_files(here: &Workspace) {
    let found = here.read("result/cause-1/findings.json");
    here.schism("check result/cause-1", 1);
    here.schism("check result/cause-1/history.jsonl", 1);
    here.schism("report result/cause-1", 1);
    assert_eq!(here.read("result/cause-1/findings.json"), found);
}

#[test]
#[ignore = "slow tier"]
fn a_server_is_checked_against_the_history_up_to_each_crash() {
    let fault = json!({"crash-point": {"at": "0s", "lasting": "1s", "hold": "50ms"}});
    for (workload, defect, title) in [
        ("append", "ack-before-fsync", "lost `write log`"),
        ("register", "no-directory-fsync", "lost `rename registers.new"),
    ] {
        let (start, workload) = ("server.py {{ip}} {{ip}} {{data}}", json!({workload: {}}));
        search(&prepare(start, &workload, &fault), OPTIONS, 0);
        let here = prepare(&format!("{start} --defect={defect}"), &workload, &fault);
        cause(&search(&here, OPTIONS, 1), title);
        assert_same_findings_from_files(&here);
        here.schism("replay result/cause-1", 1);
    }
}

#[test]
#[ignore = "slow tier"]
fn a_server_is_restarted_again_after_further_writes() {
    search(&log_server("syncfs", "power-loss"), OPTIONS, 0);
    let here = log_server("keeps-torn-tail", "power-loss");
    let report = search(&here, OPTIONS, 1);
    assert_same_findings_from_files(&here);
    assert_has(&report["causes"][0]["symptom"].to_string(), "after a further write and a restart");
}

#[test]
#[ignore = "slow tier"]
fn the_updates_of_a_server_after_a_repair_lose_power() {
    let here = log_server("no-sync-after-repair", "power-loss");
    assert!(cause(&search(&here, OPTIONS, 1), "lost `write log`")["first_crash"].is_string());
    assert_same_findings_from_files(&here);
    here.schism("replay result/cause-1", 1);
}

#[test]
#[ignore = "slow tier"]
fn a_server_may_refuse_to_work_on_a_bad_disk_but_not_lose_data() {
    for (by, habit, title) in [
        ("corruption", "no-checksum", "undetected flipped bit"),
        ("fsync-error", "ignores-errors", "failed `fsync log`"),
    ] {
        search(&log_server("", "power-loss"), &format!("{OPTIONS} --by {by}"), 0);
        cause(&search(&log_server(habit, "power-loss"), &format!("{OPTIONS} --by {by}"), 1), title);
    }
}

#[test]
#[ignore = "slow tier"]
fn live_runs_see_syncfs_and_corrupt_a_single_node() {
    require::fuse();
    log_server("syncfs", "power-loss").schism("run suite.yaml --seed 1", 0);
    let here = log_server("", "file-corruption");
    here.schism("run suite.yaml --seed 1", 0);
    assert_has(&here.read("runs/test/latest/history.jsonl"), "restarted with its intact files");
    log_server("no-checksum", "file-corruption").schism("run suite.yaml --seed 1", 1);
}

#[test]
#[ignore = "slow tier"]
fn a_live_power_loss_leaves_zeros() {
    require::fuse();
    let here = log_server("rejects-zeros", "power-loss");
    here.write(
        "suite.yaml",
        &here.read("suite.yaml").replace(r#""nodes":1"#, r#""nodes":1,"settle":false"#),
    );
    // Half of all seeds lose everything that was unsynced.
    let fails = |seed| here.try_schism(&format!("run suite.yaml --seed {seed}")).0 == Some(1);
    assert!((1..=8).any(fails));
    assert_has(&here.read("runs/test/latest/nodes/n1/node.log"), "a file has zeros");
}
