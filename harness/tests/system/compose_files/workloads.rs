//! Tests workloads in containers: templates, commands and assertions.

use super::{IDLE, Project};
use crate::workspace::{assert_has, expect};

/// Echoes a line on port 7000, after a slow start. With `/broken`, a restarted server never answers.
const SERVER: &str = r#"db:
    <<: *shell
    expose: ["7000"]
    entrypoint: [perl, -e, '$$mute = !mkdir("/started") && -e "/broken"; sleep 2; socket S, 2, 1, 0; setsockopt S, 1, 2, 1; bind S, pack "Snx12", 2, 7000; listen S, 9; while (accept C, S) { $$_ = <C>; $$mute or print C; close C }']"#;

#[test]
#[ignore = "slow tier"]
fn templates_run_in_their_container_once_the_setup_is_complete() {
    let project = Project::new();
    project.services(&format!("sleep 1; echo $$$$ >/dev/shm/pid; {IDLE}"), SERVER);
    project.0.script(
        "tests/main/first_check",
        "kill -0 $(cat /dev/shm/pid) && $ANTITHESIS_STOP_FAULTS 0",
    );
    project.0.script("tests/main/parallel_driver_test", "/tools/always true");
    project.0.script("tests/main/eventually_up", "bash -c 'echo >/dev/tcp/db/7000'");
    project.run(0);
    project.0.write("tests/main/eventually_up", "#!/bin/missing\n");
    assert_has(&project.run(255), "failed to start /opt/antithesis/test/v1/main/eventually_up");
    project.services("exec sleep 600", SERVER);
    project.edit_suite("phases", "timeouts: { startup: 3s }\nphases");
    assert_has(&project.run(255), "no container has reported `setup_complete`");
}

#[test]
#[ignore = "slow tier"]
fn a_file_runs_without_a_suite_and_its_bundle_replays_without_the_file() {
    let project = Project::new();
    project.services(IDLE, "db: { <<: *shell, volumes: [shared:/s], secrets: [key], command: ['echo start >>/s/starts; exec sleep 600'] }\nsecrets: { key: { file: tools/key.txt } }");
    project.0.write("tools/key.txt", "hunter2hunter2");
    project.0.script(
        "tests/main/serial_driver_test",
        r#"[ "$(cat /shared/starts)" = start ] || /tools/always false"#,
    );
    assert_has(&expect(&mut project.command("run compose.yaml --seed 1"), 1).out, "it holds");
    let bundle = expect(&mut project.command("bundle runs/compose/latest --out bug.tar.gz"), 0);
    assert_has(&bundle.err, "holds the variables of the Compose services");
    assert_has(&bundle.out, "nodes/client/node.log");
    let unpack = "tar xf bug.tar.gz; ! grep -r hunter2 compose-1 runs && mv tools/key.txt compose-1/tools && mv shell.tar compose-1 && rm -r compose.yaml tests tools";
    expect(project.0.program("sh").args(["-ec", unpack]), 0);
    assert_has(
        &expect(project.command("replay replay.yaml").current_dir(project.0.path("compose-1")), 1)
            .out,
        "it holds",
    );
}

#[test]
#[ignore = "slow tier"]
fn a_command_is_valid_only_if_it_checks_something_and_outlasts_the_faults() {
    let project = Project::new();
    project.edit_suite("seconds: 30", "seconds: 3");
    project.edit_suite("phases", "timeouts: { warm-up: 4s, recovery: 4s }\nphases");
    project.edit_suite("300ms", "1s");
    project.0.script("tools/ask", "bash -ec 'exec 3<>/dev/tcp/db/7000; echo hello >&3; read <&3'");
    let requests = "while sleep 0.05; do /tools/ask || :; done";
    for (command, code, message) in [
        (format!("/tools/always true; {requests}"), 0, "still running"),
        (format!("/tools/always false; {requests}"), 1, "it holds"),
        (requests.to_owned(), 2, "nothing was checked"),
        ("/tools/always true; exec sleep 600".to_owned(), 2, "before the first fault"),
        (
            "until /tools/ask; do sleep 0.1; done; while /tools/ask; do sleep 0.05; done"
                .to_owned(),
            2,
            "after the last fault",
        ),
        (
            "until /tools/ask; do sleep 0.1; done; while /tools/ask; do sleep 0.05; done; exit 1"
                .to_owned(),
            1,
            "client",
        ),
    ] {
        project.services(&format!("/tools/ready; {command}"), SERVER);
        assert_has(&project.run(code), message);
    }
    let mute = format!("{SERVER}\n    volumes: [/dev/null:/broken]");
    project.services(&format!("/tools/ready; /tools/always true; {requests}"), &mute);
    assert_has(&project.run(2), "after the last fault");
}

#[test]
#[ignore = "slow tier"]
fn no_test_is_dropped_silently_and_none_is_blamed_for_the_end_of_its_container() {
    let project = Project::new();
    project.0.script("tests/main/parallel_driver_test", ": >/shared/driven; sleep 30");
    project
        .services("/tools/ready; until test -e /shared/driven; do sleep 0.1; done", "db: *shell");
    assert_has(&project.run(255), "its container ended while it ran");

    project.0.script("tests/main/parallel_driver_test", "true");
    project.edit_suite("[client]", "[client, late]");
    project.services(IDLE, "db: *shell\n  late: { <<: *shell, command: ['sleep 12; exit 1'] }");
    assert_has(&project.run(1), "crash");

    project.0.script("tests/finally_check", "false");
    assert_has(&project.run(255), "would never run");
}
