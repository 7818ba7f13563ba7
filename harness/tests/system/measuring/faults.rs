//! Tests benchmarks with faults and with a spike, and what Passed needs.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use results::bench::{Bench, Period};

use super::{Scratch, browser, echo};
use crate::require;
use crate::workspace::assert_has;

const OK: Option<&str> = Some("+OK\r\n");

const SUITE: &str = "suite: stall
cluster: { nodes: 1, sync: 1s, timeout: 20s, keyspaces: { k: { policy: lww, n: 1, r: 1, w: 1 } } }
workloads: [{ workload: { register: { keyspace: k, checkers: [convergence] } }, clients: 1 }]
phases: { warm-up: 500ms, faults: 1s, recovery: 500ms, quiesce: 10s }
faults: [pause: { at: 0s, lasting: 800ms }]
";
const LOAD: &str = "--rates 100 --records 1 --connections 2 --warm-up 0s --timeout 1m --seed 1";

fn result(scratch: &Scratch, suite: &str) -> Bench {
    serde_json::from_str(&scratch.read(&format!("runs/bench/{suite}/latest/bench.json"))).unwrap()
}

#[test]
fn a_threshold_needs_a_decision_on_the_faults_of_a_suite() {
    let scratch = Scratch::new();
    scratch.write("s.yaml", SUITE);
    for verdict in ["--thresholds errors=0", "--rounds 3", "--spike 1000"] {
        assert_has(&scratch.schism(&format!("bench s.yaml {LOAD} {verdict}"), 254), "--no-faults");
    }
    scratch.schism(
        &format!("bench s.yaml {LOAD} --duration 200ms --thresholds errors=0 --no-faults"),
        0,
    );
    for file in ["bench.json", "report.md", "report.html", "junit.xml"] {
        assert_has(&scratch.read(&format!("runs/bench/stall/latest/{file}")), "faults, without");
    }
    let output =
        scratch.schism(&format!("bench s.yaml {LOAD} --faults --thresholds during.max=100ms"), 1);
    assert_has(&output, "At 100/s, during: max is");
    let step = result(&scratch, "stall").steps.remove(0);
    assert_eq!(step.periods.iter().map(|it| it.due).sum::<u64>(), 200);
    assert_eq!(step.disturbances[0].name, "pause n1");
    assert_has(&scratch.read("runs/bench/stall/latest/report.html"), "<title>pause n1</title>");
}

#[test]
fn settings_that_faults_or_a_spike_cannot_have_are_refused() {
    let scratch = Scratch::new();
    scratch.write("s.yaml", SUITE);
    scratch.write("counted.yaml", &SUITE.replace("at: 0s", "after-operations: 5"));
    for (line, error) in [
        ("s.yaml --faults", "need exactly one rate"),
        ("s.yaml --faults --rates 10 --duration 1s", "--duration: must be at least 1.5s"),
        ("s.yaml --faults --rates 10 --address 127.0.0.1:1", "faults need a cluster"),
        ("counted.yaml --faults --rates 10", "needs the clients of `schism run`"),
        ("--faults --rates 10", "the file has no faults"),
        ("--rates 10 --thresholds during.p99=1s", "need faults or a spike"),
        ("--rates 10 --spike 10", "must be above the step's 10/s"),
        ("--rates 10 --spike 99,at=1s,lasting=1s --duration 3s", "leaves no time to recover"),
    ] {
        assert_has(&scratch.schism(&format!("bench {line}"), 254), error);
    }
}

#[test]
fn a_server_without_data_fails_and_a_node_without_answers_is_named() {
    let scratch = Scratch::new();
    let load = "--mix c --skip-load --rates 200 --warm-up 100ms --duration 300ms --connections 4 --timeout 1m --thresholds errors=5%";
    let empty = echo::serve(|_| Some("$-1\r\n")).unwrap();
    assert_has(
        &scratch.schism(&format!("bench --address {empty} {load}"), 1),
        "60 of 60 operations failed",
    );
    let healthy = echo::serve(|_| OK).unwrap();
    let requests = AtomicU64::new(0);
    let stalled = echo::serve(move |_| {
        let is_first = requests.fetch_add(1, Relaxed) < 2;
        std::thread::sleep(std::time::Duration::from_secs(is_first.into()));
        OK
    });
    let stalled = stalled.unwrap();
    let output = scratch.schism(&format!("bench --address {healthy},{stalled} {load}"), 2);
    assert_has(&output, &format!("{stalled} answered"));
    assert_has(&output, &format!("--waive 'underused-node@{stalled}=WHY'"));
}

#[test]
fn every_report_shows_a_gap_with_its_remedy_and_its_waiver() {
    let scratch = Scratch::new();
    let server = echo::serve(|_| OK).unwrap();
    let line = format!(
        "bench --address {server} --records 1 --connections 1 --rates 20 --warm-up 0s --duration 100ms --thresholds max=1m"
    );
    let refusal = scratch.schism(&format!("{line},p50=1m"), 254);
    assert_has(&refusal, "p50 needs 20 operations, and the step at 20/s has about 2");
    assert_has(&refusal, "Or accept the gap with: --waive 'too-few-operations=WHY'");
    let reports = |output: String| {
        let files = ["bench.json", "batch.json", "report.md", "report.html", "junit.xml"];
        files
            .map(|it| scratch.read(&format!("runs/bench/bench/latest/{it}")))
            .into_iter()
            .chain([output])
    };
    for report in reports(
        scratch.schism(&format!("{line},p50=1m --waive too-few-operations=ShortOnPurpose"), 0),
    ) {
        assert_has(&report, "ShortOnPurpose");
    }
    let refusing = echo::serve(|_| Some("-ERR no\r\n")).unwrap();
    let line = line
        .replace(&server.to_string(), &refusing.to_string())
        .replace("max=1m", "errors=100% --skip-load");
    for report in reports(scratch.schism(&line, 2)).skip(1) {
        let (_, rest) = report.split_once("Fix the quoted error").expect(&report);
        assert_has(rest, "=WHY");
    }
    scratch.schism(&format!("{line} --waive nothing-succeeded=expected"), 0);
    scratch.schism(&format!("{line} --waive nothing-succeeded=expected --thresholds max=1m"), 1);
}

#[test]
#[ignore = "slow tier"]
fn connections_follow_the_primary_of_redis_through_a_failover_and_survive_its_idle_timeout() {
    require::target(&["redis-server", "redis-cli"]);
    let scratch = Scratch::new();
    let file = "suite: failover
cluster: { nodes: 3, target: redis }
bench: { mix: update=1, rates: [100], records: 10, connections: 4, duration: 20s, timeout: 30s }
faults: [scenario: { at: 2s, lasting: 18s, steps: [start: { kill: { nodes: leader } }, sleep: 17s] }]
";
    scratch.write("b.yaml", file);
    scratch.schism("bench b.yaml", 0);
    let step = result(&scratch, "failover").steps.remove(0);
    let during = &step.periods[Period::During as usize];
    assert!(
        during.latency_us.max > Some(900_000) && during.latency_us.max < Some(16_000_000),
        "{step:?}"
    );
    browser::look_at(&scratch.path("runs/bench/failover/latest/report.html"), 4);

    let bench = "bench redis --address $SCHISM_NODES --rates 10 --records 10 --duration 5s --thresholds errors=0";
    let script =
        format!("redis-cli -h n1 config set timeout 1 && {} {bench}", crate::workspace::SCHISM);
    scratch.write("idle.sh", &script);
    scratch.schism("up redis --without clock,disk -- sh idle.sh", 0);
}

#[test]
#[ignore = "slow tier"]
fn a_spike_finds_the_planted_metastable_failure_and_the_store_recovers_from_it() {
    require::namespaces();
    let scratch = Scratch::new();
    let suite = scratch.schism("suites unbounded-peer-queue", 0);
    let load = "--mix update=1 --value-bytes 4000 --records 100 --rates 60 --spike 1000";
    let output = scratch.schism(&format!("bench unbounded-peer-queue {load} --duration 25s"), 1);
    assert_has(&output, "back to normal");
    let healthy =
        suite.lines().filter(|it| !it.starts_with("bug:") && !it.starts_with("found-by:"));
    scratch.write("healthy.yaml", &healthy.collect::<Vec<_>>().join("\n"));
    // Other tests share the machine, so only what the links decide is compared.
    scratch.command(&format!("bench healthy.yaml {load}")).output().unwrap();
    let after = result(&scratch, "unbounded-peer-queue")
        .steps
        .remove(0)
        .periods
        .remove(Period::After as usize);
    assert!(after.duration_ms == 20_000 && after.unsuccessful * 10 < after.due, "{after:?}");
}

#[test]
#[ignore = "slow tier"]
fn a_server_that_crashes_at_shutdown_fails_its_benchmark() {
    require::target(&["python3"]);
    let scratch = Scratch::new();
    scratch.write("b.yaml", include_str!("../../../benches/gate/bench.yaml"));
    let server = include_str!("../../../benches/gate/known_delay.py");
    for (handler, code) in [("os._exit(0)", 0), ("os.abort()", 1)] {
        let head =
            format!("import os, signal\nsignal.signal(signal.SIGTERM, lambda *_: {handler})\n");
        scratch.write("known_delay.py", &(head + server));
        let output = scratch.schism("bench b.yaml --rates 20 --duration 200ms --timeout 1m", code);
        assert_eq!(output.contains("Node n1 exited unexpectedly"), code == 1, "{output}");
    }
}
