//! Tests known failures in each mode of `crash-points`, with the entries that its report suggests.

use serde_json::json;

use super::commands::prepare;
use super::servers::log_server;
use super::{cause, search};
use crate::require;
use crate::workspace::{Workspace, assert_has};

/// Lists what the search of `file` finds, and requires that it then passes.
#[track_caller]
fn tolerate(here: &Workspace, file: &str, options: &str) {
    require::namespaces();
    require::fuse();
    let command = format!("crash-points {file} {options} --no-call-stacks");
    here.list_suggested_failures(file, &here.schism(&command, 1).out);
    let output = here.schism(&command, 0).out;
    assert_has(&output, "Known failure: ");
    assert_has(&output, "Verdict invalid");
}

fn edit(here: &Workspace, file: &str, from: &str, to: &str) {
    assert_has(&here.read(file), from);
    here.write(file, &here.read(file).replace(from, to));
}

#[test]
#[ignore = "slow tier"]
fn a_known_cause_hides_neither_another_cause_nor_another_result_nor_its_fix() {
    let here = prepare(json!({
        "setup": ": > log; : > index",
        "workload": "for n in 1 2; do echo $n >> index; sync index; echo $n >> log; echo $n; sync log; done",
        "check": "while read n; do grep -qx $n log || exit 1; grep -qx $n index; done",
    }));
    tolerate(&here, "test.yaml", "--time-limit 5s");
    let listed = here.read("test.yaml");
    let search_with = |from, to, code| {
        here.write("test.yaml", &listed);
        edit(&here, "test.yaml", from, to);
        search(&here, "test.yaml --depth 4", code)
    };
    let report = search_with("sync index;", "", 1);
    assert_eq!(cause(&report, "lost `write log`")["status"], "known");
    assert_eq!(cause(&report, "lost `write index`")["status"], "violation");
    here.schism("replay result/cause-1", 1);
    assert_eq!(search_with("exit 1", "exit $n", 1)["known"]["conclusion"], "invalid");
    assert_eq!(search_with("echo $n; sync log", "sync log; echo $n", 1)["verdict"], "valid");
}

#[test]
#[ignore = "slow tier"]
fn a_known_crash_without_a_loss_does_not_hide_one_in_another_file() {
    let here = prepare(json!({
        "setup": "echo 0 | tee one two",
        "workload": "echo 1 > one; sync one; : second; echo done",
        "check": "grep -q [01] one; grep -q [01] two",
        "consistency-only": true,
    }));
    let pinned = "crash-points test.yaml --depth 2 --jobs 1 --snapshot test.snap --no-call-stacks";
    tolerate(&here, "test.yaml", "--time-limit 5s --jobs 4");
    here.schism(&format!("{pinned} --update-snapshot"), 0);
    here.schism(pinned, 0);
    edit(&here, "test.yaml", ": second", "echo 1 > two");
    search(&here, "test.yaml --depth 2 --by kill", 1);
    assert_has(&here.schism(pinned, 1).both(), "+anomaly: crash after `resize two`");
}

#[test]
#[ignore = "slow tier"]
fn the_known_failure_of_a_server_passes_on_recorded_states_and_in_live_runs() {
    for mode in ["", "--live"] {
        let here = log_server("", "power-loss");
        edit(&here, "log_server.py", "else os.fsync)", "else int)");
        let options = format!("--depth 1 --window 200ms {mode}");
        tolerate(&here, "suite.yaml", &options);
        // A second bug: after a restart, the set has an element that was never added.
        edit(
            &here,
            "log_server.py",
            "elements = []",
            "elements = [-5] * os.path.exists('used')\nos.fsync(os.open('used', os.O_CREAT))",
        );
        assert_has(
            &here.schism(&format!("crash-points suite.yaml {options} --no-call-stacks"), 1).out,
            "never written",
        );
    }
}

#[test]
fn a_mistaken_entry_of_a_crash_test_is_shown_at_its_line() {
    let here = Workspace::empty();
    for key in ["cause: lsot", "anomaly: stale read"] {
        let test = format!("workload: a\ncheck: b\nknown-failures:\n  - reason: c\n    {key}\n");
        here.write("test.yaml", &format!("\u{feff}{}", test.replace('\n', "\r\n")));
        assert_has(&here.schism("crash-points test.yaml", 254).both(), "test.yaml:5:");
    }
}
