//! A failure of each producer, for the matrix. That of a recording is in `recording::nightly`.

use serde_json::json;

use super::matrix::Found;
use super::shell;
use crate::workspace::{Workspace, expect, project};
use crate::{compose_files, require};

macro_rules! cross_with_every_consumer {
    ($($producer:ident),*) => {
        mod every_consumer_keeps_the_verdict_of {
            $(
                #[test]
                #[ignore = "slow tier"]
                fn $producer() {
                    super::$producer().assert_every_consumer_keeps_the_verdict();
                }
            )*
        }
    };
}

cross_with_every_consumer!(
    a_run,
    a_compose_file,
    an_exploration,
    a_power_loss_of_commands,
    a_failed_fsync,
    a_corruption,
    a_crashed_server,
    a_live_crash
);

const CAUSE: &str = "runs/crash-points/2*/cause-1";
const WRONG_BALANCE: &str = "the balance is wrong";

/// Returns a workspace with `bad.yaml`, whose scripts do not depend on the directory.
fn failing_suite() -> Workspace {
    let here = Workspace::new();
    shell(&here, "sed -i /^cd/d bad.template/*");
    here
}

pub(crate) fn a_run_with(options: &str) -> Found {
    let here = failing_suite();
    here.schism(&format!("run bad.yaml --seed 1 {options}"), 1);
    Found::new(here, "runs/bad/latest", WRONG_BALANCE)
}

fn a_run() -> Found {
    a_run_with("")
}

fn an_exploration() -> Found {
    let here = failing_suite();
    here.schism("explore bad.yaml --seed 1 --seeds 1 --fault pause --fail-fast", 1);
    Found::new(here, "runs/explore/latest/bugs/*", WRONG_BALANCE)
}

fn a_compose_file() -> Found {
    require::target(&["bash", "perl"]);
    require::compose();
    let here = Workspace::empty();
    shell(&here, compose_files::ASSEMBLE);
    here.script("tests/main/parallel_driver_test", &format!("echo {WRONG_BALANCE}; false"));
    let client = json!({"image": "shell.tar", "volumes": ["./tests:/opt/antithesis/test/v1:ro"]});
    let services = json!({"services": {"db": {"image": "shell.tar"}, "client": client}});
    here.write("compose.yaml", &services.to_string());
    here.write(
        "suite.yaml",
        "suite: test
cluster: { target: { compose: { file: compose.yaml, workload: [client], await-setup: false } } }
workloads: [{ workload: { test-template: {} }, clients: 1, rate: 10 }]
phases: { warm-up: 200ms, faults: 0s, recovery: 0s, quiesce: 30s }",
    );
    expect(here.command("run suite.yaml --seed 1").env("XDG_CACHE_HOME", here.path("cache")), 1);
    Found {
        bundle_options: "--include shell.tar",
        ..Found::new(here, "runs/test/latest", WRONG_BALANCE)
    }
}

fn commands(fault: &str, sync: &str) -> Found {
    require::namespaces();
    require::fuse();
    let here = Workspace::empty();
    here.script("append", &format!("cd \"$DATA\"; echo 1 >>log; {sync}; echo 1"));
    here.script(
        "verify",
        "[ ! -s \"$OUTPUT\" ] || grep -qax 1 \"$DATA/log\" || ! echo a line is lost",
    );
    here.write("test.yaml", "{ workload: ./append, check: [./verify], corruption-exit-code: 3 }");
    here.schism(
        &format!("crash-points test.yaml --depth 1 --no-call-stacks --jobs 1 --by {fault}"),
        1,
    );
    Found::new(here, CAUSE, "a line is lost")
}

fn a_power_loss_of_commands() -> Found {
    commands("power-loss", ":")
}

fn a_failed_fsync() -> Found {
    commands("fsync-error", "sync log")
}

fn a_corruption() -> Found {
    commands("corruption", "sync log")
}

/// Crashes a server that cannot start after a power loss, because it never syncs the file `version`.
fn server(options: &str, directory: &'static str) -> Found {
    require::target(&["python3"]);
    require::fuse();
    let here = Workspace::empty();
    std::fs::copy(project("ci/calibration/client.py"), here.path("client.py")).unwrap();
    here.write("log_server.py", include_str!("../faults/crash_states/log_server.py"));
    here.script(
        "start",
        r#"[ -e "$2/log" ] || echo 1 >"$2/version"
grep -qs 1 "$2/version" || { echo the version is lost; exit 1; }
exec python3 -S log_server.py "$@""#,
    );
    here.write(
        "suite.yaml",
        "suite: test
cluster:
  nodes: 1
  target: { start: [./start, '{{ip}}', '{{data}}'], client: { command: [python3, -S, client.py] } }
workloads: [{ workload: { set: { keys: 1 } }, clients: 1, rate: 10, timeout: 10s }]
timeouts: { final-reads: 200ms }
expect-recovery: true
phases: { warm-up: 200ms, faults: 1s, recovery: 100ms, quiesce: 500ms }
faults: [{ crash-point: { at: 0s, lasting: 200ms, operations: [fsync], files: log } }]",
    );
    if options == "--live" {
        // Each run would wait for the dead node.
        shell(&here, "sed -i /^expect/s/true/false/ suite.yaml");
    }
    here.schism(
        &format!("crash-points suite.yaml --depth 1 --no-call-stacks --jobs 1 {options}"),
        1,
    );
    Found::new(here, directory, "the version is lost")
}

fn a_crashed_server() -> Found {
    server("", CAUSE)
}

fn a_live_crash() -> Found {
    Found { needs_fuse: true, ..server("--live", "runs/crash-points/2*/1-*") }
}
