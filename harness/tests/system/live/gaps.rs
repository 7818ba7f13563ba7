//! Sessions in which the command succeeds, and something else goes wrong: in a node, or around schism itself.

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::json;

use super::{Running, program, schism, up, workspace};
use crate::require;
use crate::workspace::{SCHISM, Workspace, assert_has, expect};

/// Writes `one.yaml`, whose server runs `on_stop` for SIGTERM, and `on_request` once the file `request` exists.
fn with_server(on_stop: &str, on_request: &str) -> Workspace {
    require::namespaces();
    let script = format!(
        "trap '{on_stop}' TERM; : >ready
         while sleep 0.02; do if rm request 2>/dev/null; then {on_request}; fi; done"
    );
    let target =
        json!({ "start": ["sh", "-c", script], "ready": { "command": ["test", "-e", "ready"] } });
    let suite = format!(
        "suite: one\ncluster: {{ nodes: 1, target: {target} }}\ntimeouts: {{ recovery: 1s }}\n"
    );
    let workspace = workspace();
    workspace.write("one.yaml", &suite);
    workspace
}

/// Runs `script`, and asserts that the exit code, the headline, the record and both JUnit files agree.
#[track_caller]
fn session(workspace: &Workspace, options: &str, script: &str, code: i32) -> String {
    for file in ["ready", "request"] {
        let _ = std::fs::remove_file(workspace.path(file));
    }
    let _ = std::fs::remove_dir_all(workspace.path("out"));
    let output = up(
        workspace,
        &format!("one.yaml --without clock,disk --results out {options}"),
        script,
        code,
    );
    let word = ["Passed", "Invalid", "Unknown"][code as usize];
    assert_has(&output, &format!("\n{word}."));
    assert_eq!(workspace.record("out")["verdict"], word.to_lowercase());
    for file in ["out/junit.xml", "out/up/junit.xml"] {
        let junit = workspace.read(file);
        assert_eq!(
            [junit.contains("<failure"), junit.contains("<error")],
            [code == 1, code == 2],
            "{junit}"
        );
    }
    workspace.schism("check out/up", code);
    output
}

#[test]
#[ignore = "slow tier"]
fn a_crash_fails_the_session_unless_it_is_known() {
    let workspace = with_server("exit 0", "kill -SEGV $$");
    session(&workspace, "", "true", 0);
    let script = ": >request; ctl await exit n1";
    let output = session(&workspace, "", script, 1);
    assert_has(&output, "SIGSEGV");
    workspace.list_suggested_failures("one.yaml", &output);
    assert_has(&up(&workspace, "one.yaml", script, 0), "Known failure");
    assert_has(&up(&workspace, "one.yaml", "true", 1), "did not occur");
}

#[test]
#[ignore = "slow tier"]
fn a_crash_at_the_last_shutdown_is_a_violation_and_the_usual_error_code_is_not() {
    for (on_stop, code) in
        [("echo panicked at wal.rs:1; exit 2", 1), ("kill -ABRT $$", 1), ("exit 1", 0)]
    {
        let output = session(&with_server(on_stop, ":"), "", "true", code);
        assert_eq!(output.contains("during its shutdown"), code == 1, "{output}");
    }
}

#[test]
#[ignore = "slow tier"]
fn a_gap_has_its_remedy_and_waiver_and_each_report_shows_that_waiver() {
    let workspace = with_server("exit 3", ":");
    let output = session(&workspace, "", "true", 2);
    let (remedy, _) = output.split_once("--waive 'unclean-shutdown@n1=WHY'").expect(&output);
    assert_has(remedy, "`stop-exit-code`");
    assert_has(&session(&workspace, "--waive unclean-shutdown@n1=harmless", "true", 0), "harmless");
    for file in ["junit.xml", "report.md", "up/junit.xml", "up/report.md", "up/report.html"] {
        assert_has(&workspace.read(&format!("out/{file}")), "(harmless)");
    }
    up(&workspace, "one.yaml --waive unclean-shutdown=harmless", "exit 7", 7);
}

#[test]
#[ignore = "slow tier"]
fn a_node_that_is_not_ready_at_the_end_makes_the_session_unknown() {
    let workspace = with_server("exit 0", "rm ready");
    let output = session(&workspace, "", ": >request; eventually test ! -e ready", 2);
    assert_has(&output, "n1 was not ready at the end");
}

#[test]
fn a_result_needs_a_command_or_a_workload() {
    let refusal = expect(&mut schism(&workspace(), "up small.yaml --results out"), 254).err;
    assert_has(&refusal, "--results needs a test");
}

#[test]
#[ignore = "slow tier"]
fn a_cancelled_session_has_no_verdict_and_its_repetition_replaces_it() {
    let workspace = with_server("exit 0", ":");
    let start = |name| {
        Running::start(
            &mut schism(&workspace, &format!("up one.yaml --results parts/{name}")),
            "true",
        )
    };
    let mut first = start("first");
    kill(Pid::from_raw(first.0.id().cast_signed()), Signal::SIGTERM).unwrap();
    assert_eq!(first.exit_code(), Some(255));
    assert_eq!(workspace.totals("parts/first"), "1 cut-short");
    up(&workspace, "one.yaml --results parts/other", "true", 0);
    workspace.schism("merge parts --results incomplete", 255);
    start("second").finish();
    workspace.schism("merge parts --results merged", 0);
}

#[test]
#[ignore = "slow tier"]
fn a_full_results_disk_is_not_blamed_on_the_server() {
    // Only a node whose disk has little space is believed.
    for (size, on_request, code) in [
        ("64m", "cat /dev/zero >{{data}}/file 2>/dev/null; exit 1", 255),
        ("64m", "fallocate -l 100M {{data}}/file; exit 1", 255),
        ("64m", "exit 1", 1),
        ("4g", "echo No space left on device; exit 1", 1),
    ] {
        let workspace = with_server("exit 0", on_request);
        let script = format!(
            "mkdir disk; mount -t tmpfs -o size={size} none disk
             exec {SCHISM} up one.yaml --runs disk --without disk -- sh -c ': >request; schism ctl await exit n1'"
        );
        let output =
            expect(program(&workspace, "unshare").args(["-rm", "sh", "-ec", &script]), code).both();
        assert_eq!(output.contains("[reason: results-disk-full]"), code == 255, "{output}");
    }
}
