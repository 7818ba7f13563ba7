//! Tests `bisect` and `compare` with builds of the server under test.

use crate::require;
use crate::workspace::{SCHISM, Workspace, assert_has, project};

const SUITE: &str = r#"
suite: own
cluster:
  nodes: 1
  target: { start: [python3, "{{program}}", "{{ip}}:{{port}}", --fixed], client: { command: [python3, client.py] } }
workloads: [{ workload: { register: { keys: 1 } }, clients: 1, rate: 100, timeout: 30s }]
phases: { warm-up: 2s, faults: 0s, recovery: 0s, quiesce: 30s }
"#;

/// Returns a workspace with builds of the example server: `v1` works, `v2` exits at once, and `v3` drops writes.
fn own_server() -> Workspace {
    let here = Workspace::new();
    let read =
        |file| std::fs::read_to_string(project("ci/examples/own-server").join(file)).unwrap();
    here.write("client.py", &read("client.py"));
    here.write("v1", &read("server.py"));
    here.write("v2", "raise SystemExit(1)");
    here.write("v3", &read("server.py").replace("values[key] = value", "pass"));
    here.write("own.yaml", SUITE);
    here
}

#[test]
#[ignore = "slow tier"]
fn bisect_finds_the_first_bad_build_of_a_server_and_skips_one_that_does_not_start() {
    require::target(&["python3"]);
    let here = own_server();
    here.write("v4", &here.read("v3"));
    let printed = here.schism("bisect own.yaml --times 1 --good v1 --bad v4 v2 v3", 2);
    assert!(printed.out.ends_with("one of:\n  v2\n  v3\n"), "{}", printed.out);
}

#[test]
#[ignore = "slow tier"]
fn compare_runs_a_suite_or_a_benchmark_with_two_builds() {
    require::target(&["python3"]);
    let here = own_server();
    let output =
        here.command("compare v1 v3 --suite own.yaml --seeds 3 --jobs 3").output().unwrap();
    assert_has(&String::from_utf8_lossy(&output.stdout), "0 of 3  3 of 3");
    let load = "bench: { records: 1, connections: 1, rates: [20], warm-up: 0s, duration: 200ms, timeout: 30s }";
    here.write("bench.yaml", &(SUITE.split_once("workloads").unwrap().0.to_owned() + load));
    assert_has(&here.schism("compare v1 v2 --suite bench.yaml", 255).err, "/after/0001/");
}

#[test]
fn a_target_that_ignores_its_program_takes_no_builds() {
    let here = own_server();
    here.write("own.yaml", &SUITE.replace("{{program}}", "v1"));
    for line in ["bisect own.yaml --good v1 --bad v3", "compare v1 v3 --suite own.yaml"] {
        assert_has(&here.schism(line, 254).err, "the same server for every build");
    }
}

#[test]
fn a_build_of_the_bundled_store_is_a_schism_binary_and_needs_a_verdict_to_be_good() {
    let here = Workspace::new();
    here.suite("by-build", "200ms", "test \"$(cat build)\" = ./v1");
    for build in ["v1", "v2", "v3"] {
        here.script(build, &format!("echo $0 >build; exec '{SCHISM}' \"$@\""));
    }
    let bisect =
        |builds: &str, code| here.schism(&format!("bisect by-build.yaml --times 1 {builds}"), code);
    assert_eq!(bisect("--good ./v1 --bad ./v3 ./v2", 0).out, "./v2 is the first bad build\n");
    for build in ["true", "false", "./absent"] {
        assert_has(
            &bisect(&format!("--good {build} --bad ./v3"), 255).err,
            &format!("{build} cannot be run"),
        );
    }
}
