//! Runs each node in a container of its own, through the `docker:` transport.

use std::process::Stdio;

use itertools::Itertools as _;
use plan::suite::EmbeddedSuite;

use super::engine::{BUNDLED_STORE, Containers, ETCD, docker, suite};
use crate::hosts::lab::eventually;
use crate::workspace::{Workspace, assert_has, expect};

const RUN: &str = "run suite.yaml --seed 1";

/// Returns a workspace whose `suite.yaml` is `suite` on these containers.
fn on(containers: &Containers, suite: &str) -> Workspace {
    let hosts = (1..)
        .zip(&containers.names)
        .map(|(number, name)| format!("n{number}: 'docker:{name}'"))
        .join(", ");
    let here = Workspace::new();
    here.write(
        "suite.yaml",
        &suite.replace("\ncluster:\n", &format!("\ncluster:\n  hosts: {{ {hosts} }}\n")),
    );
    here
}

/// Waits until no container has a process or a data directory of a run.
fn await_nothing_left(containers: &Containers) {
    for name in &containers.names {
        eventually(|| {
            let processes = expect(docker("top").arg(name), 0).out;
            let files = expect(&mut docker(&format!("exec {name} ls /root/.cache/schism")), 0).out;
            let is_clean = !processes.contains("schism") && !files.contains("node.");
            is_clean.then_some(()).ok_or(processes + &files)
        });
    }
}

#[test]
#[ignore = "slow tier"]
fn a_partition_of_three_containers_causes_stale_reads_only_with_weak_quorums() {
    let containers = Containers::start(3, "the bundled store, with partitions");
    let weak = on(&containers, EmbeddedSuite::named("stale-reads").unwrap().text);
    assert_has(&weak.schism(RUN, 1).out, "stale read");
    let strong = on(&containers, &suite(BUNDLED_STORE, "power-loss"));
    assert_has(&strong.schism(RUN, 0).out, "3 faults, 3 with evidence");
    await_nothing_left(&containers);
}

#[test]
#[ignore = "slow tier"]
fn etcd_is_valid_on_three_containers() {
    let containers = Containers::start(3, "an external target, with every fault");
    containers.install("etcd");
    let printed = on(&containers, &suite(ETCD, "power-loss")).schism(RUN, 0);
    assert_has(&printed.out, "3 faults, 3 with evidence");
    await_nothing_left(&containers);
}

#[test]
#[ignore = "slow tier"]
fn a_missing_capability_or_container_is_named() {
    let containers = Containers::start(3, "the bundled store, without partitions");
    let text = suite(BUNDLED_STORE, "kill");
    assert_has(&on(&containers, &text).schism(RUN, 255).err, "NET_ADMIN");
    let here = on(&containers, &text.replace("  - partition", "# "));
    here.schism(RUN, 0);
    expect(docker("rm --force").arg(&containers.names[2]), 0);
    assert_has(&here.schism(RUN, 255).err, "No such container");
}

/// `docker exec` passes no signal on, so the agents must notice the end of the harness themselves.
#[test]
#[ignore = "slow tier"]
fn a_harness_killed_during_a_partition_leaves_usable_containers() {
    let containers = Containers::start(3, "the bundled store, with partitions");
    let text = suite(BUNDLED_STORE, "kill");
    let here = on(&containers, &text.replace("faults: 5s", "faults: 10m").replace("1500ms", "9m"));
    let mut run = here.command(RUN).stdout(Stdio::null()).spawn().unwrap();
    eventually(|| {
        let history = std::fs::read_to_string(here.path("runs/contained/latest/history.jsonl"));
        history.is_ok_and(|it| it.contains("\"pause\"")).then_some(()).ok_or("no pause".to_owned())
    });
    run.kill().unwrap();
    run.wait().unwrap();
    await_nothing_left(&containers);
    on(&containers, &text).schism(RUN, 0);
}

#[test]
#[ignore = "slow tier"]
fn a_scenario_deposes_the_leader_of_etcd_on_three_containers() {
    let containers = Containers::start(3, "an external target, with every fault");
    containers.install("etcd");
    let suite = "
suite: contained
cluster:
  nodes: 3
  target: etcd
workloads: [{ workload: { register: {} }, clients: 3, rate: 30, timeout: 5s }]
phases: { warm-up: 1s, faults: 25s, recovery: 1s, quiesce: 1m }
faults:
  - scenario:
      at: 0s
      lasting: 25s
      steps:
        - start: { reset: { nodes: follower } }
        - stop: reset
        - start: { port-partition: { port: 2380, nodes: leader } }
        - await: new-leader
        - stop: port-partition
        - start: { kill: { nodes: new-leader } }
";
    assert_has(&on(&containers, suite).schism(RUN, 0).out, "4 faults, 4 with evidence");
    await_nothing_left(&containers);
}
