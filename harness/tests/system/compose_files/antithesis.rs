//! Tests instrumented containers, and test commands in containers that get faults.

use super::{IDLE, Project};
use crate::workspace::{assert_has, expect};

const LIBRARY: &str = "./tools/placeholder.so:/usr/lib/libvoidstar.so:ro";
const TEMPLATE: &str = "./db:/opt/antithesis/test/v1/main:ro";

/// Returns a project with the program `/tools/sdk`, and a library that discards events.
fn project() -> Project {
    let project = Project::new();
    project.0.write("sdk.c", include_str!("sdk.c"));
    project.0.write("placeholder.c", "void fuzz_json_data(void) {}\n");
    let build =
        "cc sdk.c -o tools/sdk -ldl; cc -shared -fPIC placeholder.c -o tools/placeholder.so";
    expect(project.0.program("sh").args(["-ec", build]), 0);
    project.0.script("tests/main/anytime_idle", "true");
    project
}

/// Returns a service that is healthy once `setup` has run.
fn service(name: &str, mounts: &str, setup: &str) -> String {
    format!(
        "{name}: {{ <<: *shell, volumes: [./tools:/tools:ro, {mounts}], command: ['{setup}; : >/up; exec sleep 600'], \
         healthcheck: {{ test: test -e /up }} }}"
    )
}

#[test]
#[ignore = "slow tier"]
fn assertions_arrive_through_the_library_without_variables_or_free_descriptors() {
    let project = project();
    let read_placeholder = || std::fs::read(project.0.path("tools/placeholder.so")).unwrap();
    let placeholder = read_placeholder();
    let run = |condition: bool, code| {
        let setup = format!("(exec -c /tools/sdk {condition} limit)");
        project.services(IDLE, &service("db", &format!("{LIBRARY}, {TEMPLATE}"), &setup));
        project.0.script("db/eventually_sum", &format!("/tools/sdk {condition}"));
        project.run(code)
    };
    run(true, 0);
    assert_has(&project.0.read("runs/test/latest/nodes/db/sdk.0.jsonl"), "sumlimit");
    let report = run(false, 1);
    assert_has(&report, "sumlimit");
    assert_has(&report, "eventually_sum@db");
    assert!(read_placeholder() == placeholder, "the source of the mount has changed");
}

#[test]
#[ignore = "slow tier"]
fn lost_assertions_and_skipped_commands_leave_the_run_unknown() {
    let project = project();
    project.0.script("db/finally_check", "false");
    let services = [
        service("db", "/usr/lib/empty", "cat /tools/placeholder.so >/usr/lib/libvoidstar.so"),
        service("cleared", "", "(exec -c /tools/sdk false stay) & :"),
        service("redirected", "", "export ANTITHESIS_SDK_LOCAL_OUTPUT=/tmp/sdk.jsonl"),
        service("reused", LIBRARY, "/tools/sdk false reuse"),
        format!("job: {{ <<: *shell, volumes: [{TEMPLATE}], command: [':'] }}"),
    ];
    project.services(IDLE, &services.join("\n  "));
    project.edit_suite("[client]", "[client], jobs: [job]");
    let report = project.run(2);
    for reason in [
        "db may be lost: it installs",
        "cleared may be lost: sdk has an SDK",
        "redirected may be lost",
        "reused may be lost: a process failed to write",
        "main/finally_check of job (its container has exited)",
    ] {
        assert_has(&report, reason);
    }
    assert!(
        !project.log("reused").contains("sumreuse"),
        "the event went to the program's own file"
    );
}

/// Returns a project without a workload. In its server, one driver runs from before the fault until it gets SIGCONT.
fn project_with_blocked_driver() -> Project {
    let project = project();
    project.services(IDLE, &service("db", &format!("{LIBRARY}, {TEMPLATE}"), ":"));
    project.edit_suite("workload: [client]", "without: [client]");
    project.edit_suite("clients: 1", "clients: 2");
    project.0.script(
        "db/parallel_driver_block",
        "if (set -C; : >/elected); then
            trap ': >/continued; exit 0' CONT
            : >/blocked
            while :; do sleep 0.05; done
        fi
        until test -e /blocked; do sleep 0.05; done",
    );
    project
}

#[test]
#[ignore = "slow tier"]
fn a_kill_ends_the_commands_of_its_container_without_failing_them() {
    let project = project_with_blocked_driver();
    project.0.script("db/finally_sum", "/tools/sdk true");
    project.run(0);
    assert_has(
        &project.0.read("runs/test/latest/history.jsonl"),
        "its container ended while it ran",
    );
    project.0.script("db/finally_sum", "/tools/sdk false");
    assert_has(&project.run(2), "an earlier command was stopped halfway");
}

#[test]
#[ignore = "slow tier"]
fn a_pause_stops_the_commands_of_its_container() {
    let project = project_with_blocked_driver();
    project.edit_suite("kill:", "pause:");
    project.0.script("db/eventually_continued", "test -e /continued && $ANTITHESIS_STOP_FAULTS 0");
    project.run(0);
}
