//! Generates random test suites with which `schism explore` tests the bundled store, schism's Dynamo-style database. A
//! suite gets only faults and checks that a correct store passes, so that every violation is a bug.

mod conditions;
#[cfg(test)]
mod tests;
mod workload_kinds;

use std::time::Duration;

use itertools::Itertools as _;
use plan::fault::{FaultSpec, FaultTag};
use plan::suite::Suite;
use search::explore::space::faults::{self, FaultCandidate};
use search::explore::space::{Choices, SearchSpace, chain, clients, parse_entry, scenarios};
use serde_json::{Value, json};
use store::{Level, Policy, Sync};
use workloads::KeyProperty::{Convergence, LostWrites};

use self::workload_kinds::add_workloads;

/// The cluster sizes to choose from. Most are small: they are cheaper, and have fewer replicas to mask a faulty one.
const NODE_COUNTS: [usize; 13] = [1, 1, 2, 2, 3, 3, 3, 3, 4, 4, 5, 6, 7];
/// How long a cluster may take to converge after the faults. Nearly all clusters need less than a tenth of this time.
const QUIESCE_TIMEOUT: Duration = Duration::from_secs(30);

/// The replication factor `n`, and the read and write quorums `r` and `w`, which all keyspaces of a run share. With
/// sloppy quorums, a fallback node stands in for an unreachable replica, and keeps its writes as *hints* for it.
#[derive(Clone, Copy)]
struct Quorums {
    n: usize,
    r: Level,
    w: Level,
    is_sloppy: bool,
    /// Whether every read quorum intersects every write quorum.
    overlap: bool,
}

/// Generates a suite. `space` holds the user's limits; its empty lists allow anything. `choices` is the random source,
/// and records each choice under a name. `one_of` and `choose` pick an item; `one_in(name, n)` has probability 1/n.
pub fn draw_suite(space: &SearchSpace, choices: &mut Choices) -> Suite {
    let counts = if space.nodes.is_empty() { &NODE_COUNTS } else { &space.nodes[..] };
    let members = *choices.one_of("nodes", counts);
    let mut suite = Suite { bug: space.bug, ..empty_suite(members, choices) };
    let quorums = if members >= 4 && choices.one_in("two data centres", 6) {
        if space.faults.is_empty() && choices.one_in("a third data centre, and one is lost", 2) {
            return with_lost_datacentre(suite, choices);
        }
        two_datacentres(&mut suite, choices)
    } else {
        Quorums::draw(members, choices)
    };
    let may_change_members = members >= 3 && suite.cluster.datacentres.is_empty();
    if may_change_members && choices.one_in("members may change", 6) {
        (suite.cluster.nodes, suite.cluster.spares) = (members + 1, 1);
        suite.phases.quiesce *= 2;
    }
    limit_hints(&mut suite, quorums, choices);
    let writes_two_replicas =
        suite.cluster.spares == 0 && !quorums.is_sloppy && quorums.w != Level::from(1);
    if suite.cluster.sync != Sync::Always
        && writes_two_replicas
        && space.faults.is_empty()
        && choices.one_in("unsynced writes are lost", 2)
    {
        add_unsynced_power_loss(&mut suite, quorums, choices);
    } else {
        add_workloads(&mut suite, quorums, choices);
        add_faults(&mut suite, space, quorums, choices);
    }
    clients::vary(&mut suite, choices);
    suite
}

/// Puts one replica in each of three data centres, and destroys `west` or `north`. The largest, `east`, must survive,
/// because removing the lost members takes a majority of all members.
fn with_lost_datacentre(mut suite: Suite, choices: &mut Choices) -> Suite {
    let names = suite.node_names();
    let [east, west, north] =
        [0, 1, 2].map(|first| names.iter().skip(first).step_by(3).collect_vec());
    suite.cluster.datacentres = parse_entry(json!({ "east": east, "west": west, "north": north }));
    suite.phases.quiesce *= 2;
    let quorums =
        Quorums { n: 1, r: Level::Quorum, w: Level::Quorum, is_sloppy: false, overlap: true };
    add_workloads(&mut suite, quorums, choices);
    clients::vary(&mut suite, choices);
    let loss = json!({ "datacentres": ["west", "north"], "at": "500ms", "lasting": "6s" });
    faults::with_fault(&suite, parse_entry(json!({ "lose-datacentre": loss })))
}

/// Adds a power loss in which one node loses acknowledged writes, while another replica keeps them. Reads may then be
/// stale even in a correct store. So the only workload is a set, checked just for lost writes and convergence.
fn add_unsynced_power_loss(suite: &mut Suite, quorums: Quorums, choices: &mut Choices) {
    let Quorums { n, r, w, .. } = quorums;
    let keyspace = json!({ "policy": "siblings", "n": n, "r": r, "w": w });
    suite.cluster.keyspaces.insert("set".to_owned(), parse_entry(keyspace));
    let workload = json!({ "set": { "checkers": [LostWrites, Convergence] } });
    suite.workloads.push(parse_entry(json!({ "workload": workload, "clients": 1 })));
    let mut candidates =
        scenarios::applicable_scenarios(suite, &[choices.one_of("victim", suite.node_names())]);
    candidates.retain(|scenario| scenario.spec.has_tag(FaultTag::InterceptsDisk));
    scenarios::add(suite, &candidates, choices);
}

/// Limits the size or age of hints in some runs, because hinted handoff masks bugs in anti-entropy.
fn limit_hints(suite: &mut Suite, quorums: Quorums, choices: &mut Choices) {
    let mut limits = vec![("none", (None, None)); 3];
    if suite.cluster.nodes > 1 {
        limits.push(("1 kB", (Some(1000), None)));
    }
    // With sloppy quorums, a size limit is safe, but an age limit is not: a hint may be a write's only copy.
    if quorums.n > 1 && !quorums.is_sloppy {
        limits.push(("100 ms", (None, Some(Duration::from_millis(100)))));
    }
    (suite.cluster.hint_bytes, suite.cluster.hint_age) = choices.choose("limit of hints", limits);
}

/// Adds faults in one of three ways: as a *scenario* (a scripted sequence), as a *chain* (overlapping faults around one
/// victim node), or independently. Unless it is a scenario, it may add *conditions* such as clock skew or slow links.
fn add_faults(suite: &mut Suite, space: &SearchSpace, quorums: Quorums, choices: &mut Choices) {
    let without_faults = suite.clone();
    let is_allowed =
        |fault: &FaultSpec| space.allows(fault) && store_tolerates(&without_faults, quorums, fault);
    let catalogue = faults::all_presets().into_iter().chain(replication_change(suite, quorums));
    let mut candidates = catalogue.collect_vec();
    candidates.retain(|fault| is_allowed(&fault.spec) && faults::can_add(suite, &fault.spec));
    for fault in candidates.iter_mut().filter(|fault| fault.spec.has_tag(FaultTag::CausesTimeouts))
    {
        // Only timeouts make a sloppy quorum use fallback nodes, so such faults are drawn more often.
        fault.weight *= if quorums.is_sloppy { 3 } else { 1 };
    }
    let members = suite.cluster.nodes - suite.cluster.spares;
    let victim = choices.one_of("victim", suite.node_names().into_iter().take(members));
    let scenarios =
        if space.faults.is_empty() { survivable_scenarios(suite, quorums) } else { Vec::new() };
    if !scenarios.is_empty() && choices.one_in("faults follow a scenario", 3) {
        return scenarios::add(suite, &scenarios, choices);
    }
    if chain::is_possible(suite, &candidates) && choices.one_in("faults form a chain", 2) {
        chain::add(suite, &candidates, &victim, choices);
    } else {
        let seconds = choices.choose("faults phase", [("3s", 3), ("3s", 3), ("6s", 6)]);
        suite.phases.faults = Duration::from_secs(seconds);
        faults::add(suite, candidates, choices);
    }
    conditions::add_background_conditions(suite, &victim, is_allowed, choices);
}

/// Returns the built-in scenarios that a correct store survives, provided that the run has no other faults.
fn survivable_scenarios(suite: &Suite, quorums: Quorums) -> Vec<FaultCandidate> {
    let cluster = &suite.cluster;
    if cluster.spares > 0 || quorums.is_sloppy || quorums.w == Level::from(1) {
        return Vec::new();
    }
    let mut candidates = scenarios::applicable_scenarios(suite, &[]);
    candidates.retain(|scenario| {
        !scenario.spec.has_tag(FaultTag::InterceptsDisk)
            && store_tolerates(suite, quorums, &scenario.spec)
    });
    candidates
}

/// Draws a suite without keyspaces, workloads and faults.
fn empty_suite(nodes: usize, choices: &mut Choices) -> Suite {
    let memtables =
        [("2 kB", Some(2_000)), ("8 kB", Some(8_000)), ("64 kB", Some(64_000)), ("64 MiB", None)];
    plan::through_yaml::convert(&json!({
        // Not `explore`: replays go to `runs/SUITE`, and would replace the link to the latest exploration.
        "suite": "drawn",
        "cluster": {
            "nodes": nodes,
            "sync": choices.one_of("sync", ["always"; 6].into_iter().chain(["100ms", "1m", "never"])),
            "timeout": choices.one_of("timeout", ["200ms", "500ms"]),
            "memtable-bytes": choices.choose("memtable", memtables),
        },
        "workloads": [],
        "phases": {
            "warm-up": "500ms",
            "faults": "0s",
            "recovery": choices.one_of("recovery phase", ["0s", "1s"]),
            "quiesce": format!("{QUIESCE_TIMEOUT:?}"),
        },
        "must-recover": true,
    })).expect("tests draw every option")
}

impl Quorums {
    fn draw(members: usize, choices: &mut Choices) -> Quorums {
        let n = choices.one_of("N", (1..=members).chain([members.min(3); 3]));
        // Prefer R + W = N + 1, where a single wrong replica causes a visible anomaly.
        let weight = |r, w| match (r + w == n + 1, r > n / 2 && w > n / 2) {
            (true, true) => 5 * n,
            (true, false) => n,
            (false, _) => 1,
        };
        let pairs = (1..=n).cartesian_product(1..=n);
        let weighted =
            pairs.flat_map(|(r, w)| vec![(format!("{n}/{r}/{w}"), (r, w)); weight(r, w)]);
        let (r, w) = choices.choose("N/R/W", weighted);
        let is_sloppy = n < members && choices.one_in("sloppy quorums", 2);
        Quorums { n, r: r.into(), w: w.into(), is_sloppy, overlap: r + w > n && !is_sloppy }
    }
}

fn two_datacentres(suite: &mut Suite, choices: &mut Choices) -> Quorums {
    let names = suite.node_names();
    let (east, west) = names.split_at(names.len() / 2);
    suite.cluster.datacentres = parse_entry(json!({ "east": east, "west": west }));
    let level = choices.one_of("level", [Level::Quorum, Level::EachQuorum, Level::LocalQuorum]);
    Quorums { n: 2, r: level, w: level, is_sloppy: false, overlap: level != Level::LocalQuorum }
}

/// Returns a fault that restarts the cluster with N changed by one, if quorums are majorities, which still overlap.
fn replication_change(suite: &Suite, Quorums { n, r, w, .. }: Quorums) -> Option<FaultCandidate> {
    let (majority, cluster) = (|n: usize| Level::from(n / 2 + 1), &suite.cluster);
    let next = if n < cluster.nodes { n + 1 } else { n - 1 };
    let change = json!({ "n": next, "r": majority(next), "w": majority(next) });
    let keyspaces: Value = cluster.keyspaces.keys().map(|name| (name, change.clone())).collect();
    let spec = json!({ "reconfigure": { "keyspaces": keyspaces, "at": "1s", "lasting": "100ms" } });
    let is_safe = next >= 2 && cluster.spares == 0 && [r, w] == [majority(n); 2];
    is_safe.then(|| FaultCandidate {
        label: "restart with another N".to_owned(),
        weight: 3,
        spec: parse_entry(spec),
    })
}

/// Whether `fault` can take effect, and a correct store satisfies the properties of `suite` under it.
fn store_tolerates(suite: &Suite, quorums: Quorums, fault: &FaultSpec) -> bool {
    let cluster = &suite.cluster;
    let (is_synced, has_two_copies) = (cluster.sync == Sync::Always, quorums.w != Level::from(1));
    // An isolated member answers reads with R=1 from a copy that gets no more writes.
    let reads_stale_copy =
        fault.has_tag(FaultTag::CutsLinks) && quorums.overlap && quorums.r == Level::from(1);
    let uses_lww = cluster.keyspaces.values().any(|keyspace| keyspace.policy == Policy::Lww);
    let uses_clocks = uses_lww || cluster.keyspaces.contains_key("lock");
    // A fault with one of these tags needs the condition beside it.
    let conditions = [
        (FaultTag::SkewsClock, !uses_clocks),
        (FaultTag::InterceptsDisk, is_synced),
        (FaultTag::LosesDisk, has_two_copies),
        (FaultTag::CorruptsFiles, cluster.memtable_bytes.is_some()),
        (FaultTag::AssumesFixedMembers, cluster.spares == 0),
        (FaultTag::ChangesMembers, cluster.spares > 0 && !reads_stale_copy),
        (FaultTag::ShrinksCluster, quorums.n < cluster.nodes - cluster.spares),
    ];
    conditions.into_iter().all(|(tag, is_met)| is_met || !fault.has_tag(tag))
}
