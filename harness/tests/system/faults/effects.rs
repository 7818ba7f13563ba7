//! Tests every fault on a real cluster: each leaves evidence of its effect, and causes the
//! violations it should cause.

use checker::{Checker, Faults, History, Operation};

use crate::workspace::Workspace;

/// Runs the suite called `name`, which must be valid, and returns its history.
fn valid_run(name: &str, text: &str) -> History {
    let workspace = Workspace::empty();
    workspace.run_suite(text, "--seed 1", 0);
    workspace.history(name)
}

/// One fault of each kind in sequence. A store that keeps its promises survives them. The gaps let
/// nodes start and catch up on a busy machine, because a fault that finds its node down has no effect.
const ONE_OF_EACH: &str = "
suite: one-of-each
cluster:
  nodes: 3
  sync: always
  memtable-bytes: 4000
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register, keys: 20 } }
    clients: 6
    rate: 300
phases: { warm-up: 500ms, faults: 95s, recovery: 500ms, quiesce: 60s }
faults:
  - partition: { shapes: [isolate], after-operations: 200, lasting: 700ms }
  - impair: { like: slow, at: 1500ms, lasting: 700ms }
  - clock: { nodes: [n1], skews: [{ offset: { by: -2h } }], at: 2s, lasting: 1s }
  - kill: { at-once: majority, at: 4s, lasting: 300ms }
  - pause: { nodes: [n3], at: 7s, lasting: 500ms }
  - crash-loop: { nodes: [n1], at: 9s, lasting: 1s }
  - slow-start: { nodes: [n2], at: 12s, lasting: 500ms }
  - power-loss: { at-once: all, at: 16s, lasting: 200ms }
  - disk: { nodes: [n2], error: { slow-syncs: 10ms }, at: 20s, lasting: 700ms }
  - disk: { nodes: [n1], error: full, at: 22s, lasting: 700ms }
  - corruption: { nodes: [n3], files: table, mode: truncation, at: 26s, lasting: 300ms }
  - wipe: { nodes: [n2], at: 32s, lasting: 1s }
  - out-of-files: { nodes: [n1], at: 38s, lasting: 500ms }
  - crash-at: { nodes: [n3], points: [table-synced], at: 41s, lasting: 2s }
  - reconfigure: { weights: { n1: 2 }, at: 46s, lasting: 1s }
  # Each of three disks holds every key, so that a store which does not notice loses nothing either.
  - swap-disks: { nodes: [n1, n2], at: 53s, lasting: 500ms }
  - command: { run: [echo, '{{node}}'], at: 0s, lasting: 100ms }
  - client-partition: { nodes: [n2], at: 3s, lasting: 700ms }
  - hold: { nodes: [n1], at: 2300ms, lasting: 600ms }
  - scenario: { steps: [start: { pause: { lasting: 100ms } }], at: 0s, lasting: 2s }
  - reset: { nodes: [n1], at: 49s, lasting: 2s }
  - port-partition: { port: 7001, nodes: [n3], at: 57s, lasting: 1s }
  - restart: { at: 59s, lasting: 10s }
  - rollback: { nodes: [n3], at: 72s, lasting: 2s }
  - foreign-disk: { nodes: [n1], at: 80s, lasting: 2s }
  # It starts another cluster and the node, which takes seconds on a busy machine.
  - leftover-node: { nodes: [n2], at: 88s, lasting: 6s }
";

/// The fault that cannot share a suite with lost disks.
const ONE_CORRUPTED_FILE: &str = "
suite: one-corrupted-file
cluster: { nodes: 3, keyspaces: { register: { policy: register, n: 3, r: 2, w: 3 } } }
workloads: [{ workload: { register: {} }, clients: 3, rate: 60 }]
phases: { warm-up: 2s, faults: 1s, recovery: 2s, quiesce: 60s }
faults: [{ file-corruption: { files: 'log*', at: 0s, lasting: 300ms } }]
";

/// One change of each kind to the members of a working cluster.
const ONE_CHANGE_OF_EACH: &str = "
suite: one-change-of-each
cluster:
  nodes: 5
  spares: 1
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register, keys: 20 } }
    clients: 6
    rate: 300
phases: { warm-up: 500ms, faults: 75s, recovery: 500ms, quiesce: 60s }
faults:
  - replace: { nodes: [n2], at: 0s, lasting: 15s }
  - remove: { at: 15s, lasting: 15s }
  - join: { at: 30s, lasting: 15s }
  - reweigh: { weight: 3, at: 45s, lasting: 15s }
  - leave: { at: 60s, lasting: 15s }
";

/// A data centre that is lost for good and rebuilt from two others, which are cut off at other times.
const ONE_DATACENTRE: &str = "
suite: one-datacentre
cluster:
  nodes: 3
  datacentres: { east: [n1], west: [n2], north: [n3] }
  wan: { delay: 2ms }
  keyspaces:
    register: { policy: register, n: 1, r: QUORUM, w: QUORUM }
workloads:
  - workload: { register: { keyspace: register, keys: 20 } }
    clients: 6
    rate: 100
phases: { warm-up: 500ms, faults: 40s, recovery: 500ms, quiesce: 60s }
faults:
  - partition: { shapes: [datacentre], at: 0s, lasting: 2s }
  - lose-datacentre: { datacentres: [east], at: 5s, lasting: 30s }
";

#[test]
#[ignore = "slow tier"]
fn every_fault_leaves_evidence_and_a_sound_store_survives_it() {
    let suites = [
        ("one-of-each", ONE_OF_EACH),
        ("one-change-of-each", ONE_CHANGE_OF_EACH),
        ("one-datacentre", ONE_DATACENTRE),
        ("one-corrupted-file", ONE_CORRUPTED_FILE),
    ];
    let runs =
        suites.map(|(name, text)| std::thread::spawn(move || valid_run(name, text).faults()));
    let faults = runs.map(std::thread::JoinHandle::join).map(Result::unwrap).concat();
    let kinds: Vec<&str> = faults.iter().map(|fault| fault.kind.as_str()).collect();
    // The bundled store has no `crash-point`.
    for entry in plan::fault::catalogue().iter().filter(|it| it.kind != "crash-point") {
        assert!(kinds.contains(&entry.kind), "no {} among {kinds:?}", entry.kind);
    }
    for fault in &faults {
        assert!(fault.took_effect, "{} left no evidence: {:?}", fault.kind, fault.evidence);
    }
}

/// Runs one fault alone, so that no other can get in its way on a busy machine. The fault must take
/// effect, and the store must survive it.
fn assert_survives(fault: &str) {
    let suite = format!(
        "
suite: single
cluster:
  nodes: 4
  spares: 1
  sync: always
  keyspaces:
    register: {{ policy: register, n: 3, r: 2, w: 2 }}
workloads:
  - workload: {{ register: {{ keyspace: register }} }}
    clients: 3
    rate: 60
phases: {{ warm-up: 1s, faults: 3s, recovery: 1s, quiesce: 120s }}
faults:
  - {fault}
"
    );
    let faults = valid_run("single", &suite).faults();
    assert!(matches!(&faults[..], [fault] if fault.took_effect), "{faults:#?}");
}

#[test]
fn the_store_survives_a_membership_change() {
    assert_survives("join: { at: 0s, lasting: 3s }");
}

#[test]
fn the_store_survives_a_full_disk() {
    assert_survives("disk: { nodes: [n1], error: full, at: 0s, lasting: 2s }");
}

#[test]
fn the_store_survives_a_restore_from_an_old_copy() {
    assert_survives("rollback: { nodes: [n1], at: 0s, lasting: 2s }");
}

#[test]
fn the_store_survives_a_corrupted_file() {
    assert_survives(
        "corruption: { nodes: [n1], files: log, mode: truncation, at: 2s, lasting: 300ms }",
    );
}

/// Short faults, so that one ends while its node is about to end, or begins while another node
/// starts.
const BRIEF: &str = "
suite: brief
cluster:
  nodes: 3
  sync: always
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register, keys: 20 } }
    clients: 6
    rate: 300
phases: { warm-up: 500ms, faults: 6s, recovery: 500ms, quiesce: 30s }
faults:
  - crash-at: { points: [log-torn, log-written, log-synced], every: 50ms, lasting: 20ms }
  - crash-at: { points: [log-torn, log-written, log-synced], every: 50ms, lasting: 20ms }
  - kill: { every: 200ms, lasting: 20ms }
  - out-of-files: { every: 100ms, lasting: 50ms }
";

#[test]
fn no_end_that_a_fault_brought_about_passes_for_a_crash() {
    // Many of these faults are too short to have an effect, so the run may be unknown. But it must
    // not report a crash.
    let workspace = Workspace::empty();
    workspace.write("suite.yaml", BRIEF);
    let (code, output) = workspace.try_schism("run suite.yaml --seed 1");
    assert!(matches!(code, Some(0 | 2)) && !output.contains("node crash"), "{output}");
    assert!(workspace.history("brief").faults().iter().any(|it| it.took_effect), "{output}");
    assert_eq!(
        checker::Crashes.check(&workspace.history("brief")).verdict(),
        checker::Verdict::Valid
    );
}

/// Writes are acknowledged before they are synced, and then all nodes lose their power.
const UNSYNCED: &str = "
suite: unsynced
cluster:
  nodes: 3
  sync: never
  keyspaces:
    set: { policy: siblings, n: 3, r: 2, w: 2 }
workloads:
  - workload: { set: { keyspace: set, checkers: [lost-writes] } }
    clients: 6
    rate: 300
phases: { warm-up: 500ms, faults: 3s, recovery: 500ms, quiesce: 60s }
faults:
  - power-loss: { at-once: all, at: 1500ms, lasting: 200ms }
";

#[test]
fn without_power_what_was_acknowledged_and_not_synced_is_lost_and_found_out() {
    let output = Workspace::empty().run_suite(UNSYNCED, "--seed 1", 1);
    assert!(output.contains("lost acknowledged"), "{output}");
    let synced = UNSYNCED.replace("sync: never", "sync: always");
    valid_run("unsynced", &synced);
}

/// The later wall clock wins, and the clock of one node is behind.
const BY_THE_CLOCK: &str = "
suite: by-the-clock
cluster:
  nodes: 3
  sync: 50ms
  keyspaces:
    register: { policy: lww, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register, checkers: [stale-reads] } }
    clients: 6
    placement: per-node
    rate: 300
phases: { warm-up: 500ms, faults: 3s, recovery: 500ms, quiesce: 60s }
faults:
  - clock: { nodes: [n1], skews: [{ offset: { by: -1m } }], at: 500ms, lasting: 2s }
";

#[test]
fn a_clock_that_is_behind_costs_updates_where_clocks_decide_and_nowhere_else() {
    Workspace::empty().run_suite(BY_THE_CLOCK, "--seed 1", 1);
    let by_tags = BY_THE_CLOCK.replace("policy: lww", "policy: register");
    valid_run("by-the-clock", &by_tags);
}

/// Each fault affects one node, which has clients that use only that node.
const ONE_NODE_EACH: &str = "
suite: one-node-each
cluster:
  nodes: 3
  sync: always
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register, keys: 20 } }
    clients: 6
    placement: per-node
    rate: 300
phases: { warm-up: 500ms, faults: 10s, recovery: 500ms, quiesce: 60s }
faults:
  - crash-loop: { nodes: [n1], at: 0s, lasting: 1s }
  - slow-start: { nodes: [n2], at: 2s, lasting: 1500ms }
  - out-of-files: { nodes: [n3], at: 4500ms, lasting: 1s }
  - pause: { nodes: [n1], at: 6500ms, lasting: 1s }
  - kill: { nodes: [n2], at: 8500ms, lasting: 1s }
";

/// The effect of a fault on a process must be visible to its clients, not only to the harness.
#[test]
fn clients_see_what_a_fault_does_to_their_node() {
    let history = valid_run("one-node-each", ONE_NODE_EACH);
    let faults = history.faults();
    // Returns the operations on the node affected by `kind` that were running during the fault.
    let under = |kind: &str| -> Vec<&Operation> {
        let fault =
            faults.iter().find(|fault| fault.kind == kind).expect("the suite has this fault");
        let (asked, recalled) = (
            fault.asked.expect("the fault was injected"),
            fault.recalled.expect("the fault was healed"),
        );
        let is_under = |it: &&Operation| {
            let is_meanwhile = it.began < recalled && it.ended.is_some_and(|ended| ended >= asked);
            it.node.as_ref() == fault.nodes.first() && is_meanwhile
        };
        history.operations().iter().filter(is_under).collect()
    };
    let is_lost =
        |it: &&Operation| it.error.as_deref().is_some_and(|e| e.contains("connection lost"));

    assert!(
        under("crash-loop").into_iter().any(|it| is_lost(&it)),
        "a storm must break a connection"
    );

    assert!(
        under("kill").into_iter().any(|it| !it.is_ok()),
        "a killed node must not answer every operation"
    );

    // Operations on a stopped node wait until it runs. During a slow start it is stopped for 50 ms
    // at a time.
    let has_waited = |it: &&Operation| it.ended.is_some_and(|ended| ended - it.began >= 20_000_000);
    for kind in ["slow-start", "pause"] {
        assert!(
            under(kind).into_iter().any(|it| has_waited(&it)),
            "{kind}: an operation must have waited"
        );
    }

    // The harness has checked that no new client is served. Existing clients still are.
    let short = under("out-of-files");
    assert!(!short.iter().any(is_lost) && short.iter().any(|it| it.is_ok()), "{short:#?}");
}

const NOBODY_HOME: &str = "
suite: nobody-home
cluster:
  nodes: 3
  sync: always
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register } }
    clients: 3
    rate: 100
phases: { warm-up: 500ms, faults: 4s, recovery: 500ms, quiesce: 60s }
faults:
  - kill: { at-once: majority, at: 0s, lasting: 3900ms }
";

/// One fault of each kind, on nodes that are dead the whole time.
const ON_THE_DEAD: [&str; 29] = [
    "command: { nodes: [n1], run: [echo] }",
    "file-corruption: { node: n1 }",
    "kill: [n1]",
    "restart: { nodes: [n1, n2] }",
    "pause: [n1]",
    "crash-loop: n1",
    "slow-start: n2",
    "out-of-files: n1",
    "power-loss: [n2]",
    "crash-at: { node: n1, point: log-synced }",
    "disk: { node: n2, error: full }",
    "clock: { node: n1, skew: { offset: { by: -2h } } }",
    "partition: { n1: [n2], n2: [n1] }",
    "impair: { links: { n1: [n2], n2: [n1] }, how: { delay: 50ms } }",
    "corruption: { node: n2, files: log, mode: bit-flip }",
    "hold: { node: n1, peers: [n2], direction: both }",
    "scenario: { name: idle, reserved: [], nodes: [n1], seed: 1, steps: [start: { kill: {} }] }",
    "wipe: n1",
    "rollback: n2",
    "foreign-disk: n1",
    "leftover-node: n1",
    "reconfigure: { nodes: [n1, n2, n3], weights: { n1: 2 } }",
    "swap-disks: [n1, n2]",
    "lose-datacentre: { datacentre: east, nodes: [n1, n2] }",
    "join: [n1]",
    "leave: [n1]",
    "remove: [n1]",
    "replace: { lost: [n1], by: [n3] }",
    "reweigh: { nodes: [n1], weight: 2 }",
];

#[test]
fn a_fault_of_any_kind_that_finds_nothing_to_break_makes_the_run_unknown() {
    let workspace = Workspace::empty();
    workspace.write("suite.yaml", NOBODY_HOME);
    let drawn = workspace.schism("run suite.yaml --seed 1 --plan-only", 0).out;
    let (above, _) = drawn.split_once("\nfaults:\n").expect("a plan lists its faults");
    let fault = |number: usize, at: usize, lasting: usize, act: &str| {
        format!(
            "- {{ fault: {number}, spec: 0, at: {at}ms, lasting: {lasting}ms, act: {{ {act} }} }}\n"
        )
    };
    let idle = ON_THE_DEAD.iter().enumerate();
    let idle = idle.map(|(at, act)| fault(at + 2, 1000 + at * 100, 300, act));
    let plan = [format!("{above}\nfaults:\n"), fault(1, 500, 3900, "kill: [n1, n2]")];
    let plan: String = plan.into_iter().chain(idle).collect();
    workspace.write("plan.yaml", &plan);

    workspace.schism("replay plan.yaml", 2);
    let history = workspace.history("nobody-home");
    let told = Faults::new().check(&history).summary;
    let unnamed = (2..=27).find(|number| !told.contains(&format!("fault {number} (")));
    assert_eq!(unnamed, None, "{told}");
    let faults = history.faults();
    // Clients send packets to dead nodes too, and the bundled store has no `crash-point`.
    // `a_network_fault_without_matching_traffic_is_unknown` covers the last two, which need namespaces.
    let exempt = ["client-partition", "crash-point", "reset", "port-partition"];
    for entry in plan::fault::catalogue().iter().filter(|it| !exempt.contains(&it.kind)) {
        let idle = faults.iter().rfind(|fault| fault.kind == entry.kind);
        assert!(idle.is_some_and(|fault| !fault.took_effect), "{}: {idle:#?}", entry.kind);
    }
}
