//! Tests the options that all commands with many runs share.

use crate::workspace::{Workspace, assert_has};

#[test]
fn every_command_takes_seeds_and_jobs_and_is_unknown_at_its_time_limit() {
    let here = Workspace::new();
    here.suite("long", "1h", "true");
    here.write("plan.yaml", &here.schism("run long.yaml --plan-only", 0).out);
    here.script("hangs", "exec sleep 600");
    for command in [
        "run long.yaml",
        "replay plan.yaml",
        "explore long.yaml",
        "compare long.yaml long.yaml",
        "bisect long.yaml --good ./hangs --bad ./hangs",
        "sweep --nodes 3 --fault none",
        "matrix --row abd --timeout 60",
        "selftest --timeout 1m",
    ] {
        let (name, _) = command.split_once(' ').unwrap();
        let limits = "--seeds 5..9 --jobs auto --time-limit 100ms";
        let printed = here.schism(&format!("{command} {limits} --results {name} --output json"), 2);
        assert_eq!(printed.out, here.read(&format!("{name}/batch.json")));
        assert_has(&here.read(&format!("{name}/junit.xml")), "<error ");
        here.schism(&format!("merge {name}"), 2);
    }
}

#[test]
fn a_replay_runs_its_plan_with_each_seed() {
    let here = Workspace::new();
    here.write("plan.yaml", &here.schism("run bad.yaml --plan-only", 0).out);
    assert_has(&here.schism("replay plan.yaml --seeds 7..8", 1).out, "2 runs: 2 invalid");
    let run = format!("runs/replays/{}/2", here.list("runs/replays")[0]);
    assert!(here.read(&format!("{run}/plan.yaml")).starts_with("format: 2\nseed: 8\n"));
    assert_has(&here.schism(&format!("replay {run} --repeat 3"), 254).err, "use --times");
}

#[test]
#[ignore = "slow tier"]
fn an_exploration_ends_after_its_seeds() {
    let here = Workspace::new();
    here.schism("explore good.yaml --seeds 4..5 --jobs 2", 0);
    let state: serde_json::Value =
        serde_json::from_str(&here.read("runs/explore/latest/explore.json")).unwrap();
    assert_eq!((&state["drawn"], &state["results"]["valid"]), (&5.into(), &2.into()));
}

#[test]
fn every_command_that_takes_a_suite_sets_the_variables_of_its_target() {
    let here = Workspace::empty();
    let target = r#"{ start: ["{{program}}"], program: sleep, port: "{{listen}}", client: redis }"#;
    here.write(
        "server.yaml",
        &format!("variables: {{ listen: 7000 }}\ncluster: {{ target: {target} }}"),
    );
    let head = "suite: s\ncluster: { nodes: 3, target: ./server.yaml }";
    let rest = "workloads: [{ workload: { register: {} }, clients: 3 }]
phases: { warm-up: 1s, faults: 1s, recovery: 1s, quiesce: 1s }";
    here.write("suite.yaml", &format!("{head}\n{rest}"));
    here.write("bench.yaml", &format!("{head}\nbench: {{ rates: [10] }}"));
    assert_has(&here.schism("run suite.yaml --set listen=7123 --plan-only", 0).out, "port: 7123");
    for command in [
        "up suite.yaml",
        "explore suite.yaml",
        "crash-points suite.yaml",
        "sweep suite.yaml",
        "sweep dynamo suite.yaml",
        "bench suite.yaml",
        "bench bench.yaml",
        "compare suite.yaml suite.yaml",
        "compare ./old ./new --suite bench.yaml",
        "bisect suite.yaml --good ./old --bad ./new",
    ] {
        let error = here.schism(&format!("{command} --set listen=high"), 254).err;
        assert!(error.contains("server.yaml:2:") && error.contains("high"), "{command}: {error}");
    }
}

#[test]
#[ignore = "slow tier"]
fn the_runs_of_a_comparison_get_its_variables() {
    let here = Workspace::new();
    let suite = here.read("good.yaml").replace("good.template", "'{{kind}}.template'");
    here.write("suite.yaml", &format!("variables: {{ kind: missing }}\n{suite}"));
    // Chance may make one side slower, so the exit code can also be 1 or 2.
    let (code, output) = here.try_schism("compare suite.yaml suite.yaml --set kind=good --seeds 3");
    assert!(code.is_some_and(|it| it <= 2) && output.contains("round 3 of 3 done"), "{output}");
}
