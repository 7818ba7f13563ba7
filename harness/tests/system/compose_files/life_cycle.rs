//! Tests mounts, start order and exits of services.

use super::{IDLE, Project};
use crate::workspace::assert_has;

fn project(services: &str) -> Project {
    let project = Project::new();
    project.0.script("tests/main/parallel_driver_idle", "true");
    project.services(IDLE, services);
    project
}

#[test]
#[ignore = "slow tier"]
fn an_init_container_and_a_wipe_leave_the_source_of_a_bind_mount_intact() {
    let project = project("
  init: { <<: *shell, volumes: [./data:/data, ./link:/link, ./file:/file], command: ['cat /data/old; rm -rf /data/* /link/*; echo new >/data/new; : >/file'] }
  db:
    <<: *shell
    volumes: [./data:/var/db]
    depends_on: { init: { condition: service_completed_successfully } }
    command: ['echo /var/db/*; while echo 1 >>/var/db/table; do sleep 0.1; done']
  peer: *shell");
    for file in ["data/old", "elsewhere/old", "file"] {
        project.0.write(file, "precious\n");
    }
    std::os::unix::fs::symlink(project.0.path("elsewhere"), project.0.path("link")).unwrap();
    project.edit_suite("kill", "wipe");
    project.run(0);
    assert_eq!(project.log("init"), "precious\n");
    assert_eq!(project.log("db"), "/var/db/new\n/var/db/old\n");
    assert_eq!(project.0.list("data"), ["old"]);
    assert_eq!(
        ["data/old", "elsewhere/old", "file"].map(|it| project.0.read(it)),
        ["precious\n"; 3]
    );
}

#[test]
#[ignore = "slow tier"]
fn a_health_check_may_need_a_peer_and_a_dependent_service_waits_for_it() {
    let project = project("
  db: { <<: *shell, volumes: [shared:/s], post_start: [{ command: sh -c ':>/hook' }], healthcheck: { test: 'cat /hook /s/peer', interval: 100ms } }
  peer: { <<: *shell, volumes: [shared:/s], command: ['sleep 1; : >/s/peer; exec sleep 600'] }
  app: { <<: *shell, volumes: [shared:/s], command: ['echo /s/*; exec sleep 600'], depends_on: { db: { condition: service_healthy } } }");
    project.run(0);
    assert_eq!(project.log("app"), "/s/peer\n");
}

/// Passes its health check for two seconds on loopback alone, as the temporary server of an entrypoint does.
const TWO_STAGES: &str = r#"
sub listen_at { socket($_[0], 2, 1, 0); bind($_[0], pack("SnC4x8", 2, 7000, $_[1], 0, 0, $_[2])) or die; listen($_[0], 1) }
listen_at(*EARLY, 127, 1); open(FILE, ">/up"); sleep 2; close(EARLY);
open(FILE, ">/s/initialized"); listen_at(*LATE, 0, 0); sleep 600;
"#;

#[test]
#[ignore = "slow tier"]
fn a_dependent_service_starts_before_the_first_interval_only_once_a_port_is_open_to_it() {
    let project = project("
  db: { <<: *shell, volumes: [shared:/s, ./db.pl:/db.pl:ro], command: [exec perl /db.pl], healthcheck: { test: cat /up, interval: 1h } }
  app: { <<: *shell, volumes: [shared:/s], command: ['echo /s/*; exec sleep 600'], depends_on: { db: { condition: service_healthy } } }");
    project.0.write("db.pl", TWO_STAGES);
    project.run(0);
    assert_eq!(project.log("app"), "/s/initialized\n");
}

#[test]
#[ignore = "slow tier"]
fn a_health_check_has_its_own_timeout() {
    let project = project(
        "
  db: { <<: *shell, healthcheck: { test: 'test -e /up || { sleep 7; : >/up; }', timeout: 1m } }",
    );
    project.edit_suite("faults: [", "timeouts: { startup: 30s, command: 1s }\nfaults: [");
    project.edit_suite("kill", "pause");
    project.run(0);
}

#[test]
#[ignore = "slow tier"]
fn a_restart_policy_restarts_a_service_and_hides_no_crash() {
    let flaky = |condition: &str| {
        format!("
  db: *shell
  app:
    <<: *shell
    restart: on-failure
    volumes: [shared:/s]
    healthcheck: {{ test: 'test -e /up' }}
    command: ['echo start; test -e /crashed || {{ {condition}; : >/crashed; exit 3; }}; : >/up; exec sleep 600']")
    };
    let project = project(&flaky("true"));
    assert_has(&project.run(0), "why app exited during start-up");
    project.services(IDLE, &flaky("true").replace("exit 3", "exit 139"));
    assert_has(&project.run(2), "[reason: crash-at-start]");
    project.0.script("tests/main/parallel_driver_idle", ": >/shared/load");
    project.services(IDLE, &flaky(": >/up; until test -e /s/load; do sleep 0.1; done"));
    assert_has(&project.run(1), "crash");
    assert_eq!(project.log("app"), "start\nstart\n");
    project.edit_suite("[client]", "[client], may-exit: [app]");
    assert_has(&project.run(0), "why app exited and was restarted");
}

#[test]
#[ignore = "slow tier"]
fn a_periodic_task_is_not_accused_of_a_crash_loop() {
    let project = project("
  db: *shell
  task: { <<: *shell, restart: always, volumes: [shared:/s], command: ['until test -e /s/load; do sleep 0.1; done; echo >>/s/rounds'] }");
    project.0.script(
        "tests/main/parallel_driver_idle",
        ": >/shared/load; until test -e /shared/rounds; do sleep 0.1; done",
    );
    project.edit_suite("[client]", "[client], may-exit: [task]");
    project.edit_suite("quiesce: 30s", "quiesce: 1s");
    project.run(2);
    assert_has(&project.0.read("runs/test/latest/history.jsonl"), "If it is a periodic task");
}

#[test]
#[ignore = "slow tier"]
fn a_periodic_task_hides_no_crash_loop_of_another_service() {
    let project = project("
  db: *shell
  task: { <<: *shell, restart: always, volumes: [shared:/s], command: ['until test -e /s/restarted; do sleep 0.1; done'] }
  worker: { <<: *shell, restart: always, volumes: [shared:/s], command: ['test -e /s/exited && : >/s/restarted; until test -e /s/load; do sleep 0.1; done; sleep 4; : >/s/exited; exit 3'] }");
    project.0.script(
        "tests/main/parallel_driver_idle",
        ": >/shared/load; until test -e /shared/restarted; do sleep 0.1; done",
    );
    project.edit_suite("[client]", "[client], may-exit: [task, worker]");
    project.edit_suite("quiesce: 30s", "quiesce: 1s");
    project.run(1);
    assert_has(&project.0.read("runs/test/latest/history.jsonl"), "in a crash loop");
}

#[test]
#[ignore = "slow tier"]
fn a_service_that_just_ends_is_no_violation_and_a_failed_job_stops_the_run() {
    let services = |code| {
        format!("db: *shell\n  once: {{ <<: *shell, command: ['echo last words; exit {code}'] }}")
    };
    let project = project(&services(0));
    assert_has(&project.run(255), "list it in `compose.jobs`");
    project.edit_suite("workload: [client]", "workload: [client], jobs: [once]");
    project.run(0);
    project.services(IDLE, &services(1));
    assert_has(&project.run(255), "last words");
}

#[test]
#[ignore = "slow tier"]
fn containers_start_and_stop_in_the_forms_that_docker_accepts() {
    let project = project(
        "
  db: { <<: *shell, entrypoint: [''], command: [sleep, '600'], stop_signal: SIGKILL }
  root: { <<: *shell, command: ['chown db /etc >/dev/null; id -u; exec sleep 600'] }
  hooked: { <<: *shell, user: db, post_start: [{ user: root, command: [sh, -c, '[ $$(id -u) = 0 ]'] }] }",
    );
    project.edit_suite("kill", "restart");
    project.run(0);
    assert_eq!(project.log("root"), "0\n");
}

#[test]
#[ignore = "slow tier"]
fn a_disk_fault_that_misses_a_nested_mount_names_the_outer_one() {
    let project = project("
  db: { <<: *shell, volumes: [./app/data:/data], healthcheck: { test: cat /dev/shm/up }, command: ['cat /data/table || :; : >/dev/shm/up; while echo 1 >>/data/table; do sleep 0.1; done'] }
  app: { <<: *shell, volumes: [./app:/src] }");
    project.edit_suite("kill", "wipe");
    assert_has(&project.run(2), "inside the outer mount /src of app");
}

#[test]
#[ignore = "slow tier"]
fn a_disk_fault_that_misses_data_on_a_shared_volume_is_no_evidence() {
    let project = project("
  db: &db { <<: *shell, volumes: [shared:/s, /own], healthcheck: { test: cat /dev/shm/up }, command: ['cat /s/$$HOSTNAME || :; : >/dev/shm/up; while echo 1 >>/s/$$HOSTNAME; do echo 1 >>/own/table; sleep 0.1; done'] }
  peer: *db");
    project.edit_suite("kill", "wipe");
    assert_has(&project.run(2), "volumes/shared/db");
}

#[test]
#[ignore = "slow tier"]
fn data_outside_the_disk_is_noticed_if_it_is_read_after_the_fault_has_ended() {
    for (recovery, code) in [("cat /table", 2), ("echo 1 >/table", 0)] {
        let project = project(&format!("
  db: {{ <<: *shell, volumes: [./db:/db:ro, shared:/s, /own], command: ['/db; {recovery}; : >/s/loaded; exec sleep 600'] }}
  peer: {{ <<: *shell, volumes: [shared:/s] }}"));
        let wait = |file: &str| format!("until test -e {file}; do sleep 0.05; done");
        let serve = "while echo 1 >>/table; do echo 1 >>/own/table; : >/s/written; sleep 0.1; done";
        project.0.script("db", &format!("test -e /table || {serve}; {}", wait("/s/load")));
        // The first write that it sees may have begun before the test.
        let written = format!("rm -f /shared/written; {}\n", wait("/shared/written"));
        project.0.script("tests/main/first_write", &written.repeat(2));
        project.0.script(
            "tests/main/eventually_load",
            &format!(": >/shared/load; {}", wait("/shared/loaded")),
        );
        project.edit_suite("kill", "wipe");
        assert_eq!(project.run(code).contains("db recovered from /table"), code == 2);
    }
}
