//! Chooses the workloads of one run of `schism explore`, which tests random configurations of the bundled store.
//! Each workload gets its own keyspace, with a *policy* that resolves conflicting writes, such as last-write-wins
//! (`lww`). `register` makes a key a linearizable register, and `siblings` keeps all concurrently written values.
//! We check only what the quorums guarantee. Quorums *overlap* if every read quorum intersects every write quorum.

use std::time::Duration;

use plan::suite::Suite;
use search::explore::space::{Choices, parse_entry};
use serde_json::{Value, json};
use store::Level;
use workloads::KeyProperty::{
    self, Convergence, FalseSiblings, Linearizability, LostWrites, Resurrection, StaleReads,
};

use super::Quorums;

/// The intervals at which the store *reaps* (removes) the markers of deleted keys, each with a label for reports.
/// At 10 ms, reaping races with writes. 100 ms is listed twice, so that it is chosen twice as often.
const REAP_INTERVALS: [(&str, Option<Duration>); 4] = [
    ("10ms", Some(Duration::from_millis(10))),
    ("100ms", Some(Duration::from_millis(100))),
    ("100ms", Some(Duration::from_millis(100))),
    ("none", None),
];

/// A workload, the conflict policies that its keyspace may have, and the properties to check.
#[derive(Clone, Copy)]
struct WorkloadKind {
    workload: &'static str,
    policies: &'static [&'static str],
    deletes: bool,
    /// The properties that hold with any quorums.
    properties: &'static [KeyProperty],
    /// The properties that also hold if quorums overlap.
    overlap_properties: &'static [KeyProperty],
}

const REGISTER: WorkloadKind = WorkloadKind {
    workload: "register",
    policies: &["register"],
    deletes: false,
    properties: &[Convergence],
    overlap_properties: &[Linearizability, StaleReads, LostWrites],
};

/// All kinds of workloads, by the name of their keyspace. `mv` means multi-value. `Resurrection` checks that deleted
/// values do not return, and `FalseSiblings` that values are kept side by side only if their writes were concurrent.
const WORKLOAD_KINDS: [(&str, WorkloadKind); 6] = [
    ("register", REGISTER),
    (
        "register-with-deletes",
        WorkloadKind {
            deletes: true,
            overlap_properties: &[Linearizability, StaleReads, LostWrites, Resurrection],
            ..REGISTER
        },
    ),
    (
        "lww",
        WorkloadKind {
            policies: &["lww"],
            properties: &[LostWrites, Convergence],
            overlap_properties: &[StaleReads],
            ..REGISTER
        },
    ),
    (
        "set",
        WorkloadKind {
            workload: "set",
            policies: &["siblings"],
            deletes: false,
            properties: &[LostWrites, Convergence],
            overlap_properties: &[StaleReads],
        },
    ),
    (
        "mv-register",
        WorkloadKind {
            workload: "mv-register",
            policies: &["siblings"],
            deletes: true,
            properties: &[FalseSiblings, Convergence],
            overlap_properties: &[LostWrites, StaleReads, Resurrection],
        },
    ),
    // One client pipelines a key's commands through one node, so they must stay in order even under last-write-wins.
    (
        "pipeline",
        WorkloadKind {
            workload: "pipeline",
            policies: &["register", "lww"],
            deletes: true,
            ..REGISTER
        },
    ),
];

/// Adds one to three workloads, and perhaps one that needs atomic updates. `choices` makes each random decision and
/// records it under a name. Its method `one_in(name, 2)` is true in one of two runs.
pub(super) fn add_workloads(suite: &mut Suite, quorums: Quorums, choices: &mut Choices) {
    // Of a key's `n` replicas, reads wait for `r` and writes for `w`. In a *sloppy* quorum, other nodes may stand in.
    let Quorums { n, r, w, is_sloppy, overlap } = quorums;
    let quorum = if is_sloppy { "sloppy" } else { "strict" };
    let mut has_deletes = false;
    for index in 0..choices.one_of("number of workloads", [1, 2, 3]) {
        let is_eligible = |(name, kind): &(&str, WorkloadKind)| match (overlap, index) {
            _ if suite.cluster.keyspaces.contains_key(*name) => false,
            (true, _) => true,
            // Without overlapping quorums, the first workload must still detect lost writes.
            (false, 0) => kind.properties.contains(&LostWrites),
            (false, _) => kind.workload != "pipeline", // Its checks are fixed, and assume overlapping quorums.
        };
        let candidates =
            WORKLOAD_KINDS.into_iter().filter(is_eligible).map(|entry @ (label, _)| (label, entry));
        let (name, kind) = choices.choose(&format!("workload#{index}"), candidates);
        has_deletes |= kind.deletes;
        let policy = match kind.policies {
            [only] => only,
            several => choices.one_of(&format!("policy of {name}"), several),
        };
        let keyspace = json!({ "policy": policy, "n": n, "r": r, "w": w, "quorum": quorum });
        suite.cluster.keyspaces.insert(name.to_owned(), parse_entry(keyspace));
        let mut options = kind.options(name, overlap);
        if name == "register-with-deletes" && overlap && choices.one_in("deletes are expiries", 2) {
            options["expiry"] = json!(true);
        }
        if name == "lww" && choices.one_in("deletes under lww", 2) {
            (options["delete-ratio"], has_deletes) = (json!(0.1), true);
        }
        if name == "pipeline" && *policy == "register" {
            options["observe-ratio"] = json!(0.5); // Clients also read each other's keys.
        }
        let workload = json!({ kind.workload: options });
        suite.workloads.push(parse_entry(json!({ "workload": workload, "clients": 1 })));
    }
    let are_majorities =
        [r, w].iter().all(|level| [Level::Quorum, Level::from(n / 2 + 1)].contains(level));
    if are_majorities && !is_sloppy && choices.one_in("conditional writes", 2) {
        has_deletes |= add_atomic_workload(suite, quorums, choices);
    }
    if has_deletes {
        suite.cluster.reap_every = choices.choose("reaping", REAP_INTERVALS);
    }
}

/// Adds a workload whose updates need consensus or a single replica to be atomic. Returns whether it deletes keys.
fn add_atomic_workload(suite: &mut Suite, quorums: Quorums, choices: &mut Choices) -> bool {
    let Quorums { n, r, w, .. } = quorums;
    let name = choices.one_of("atomic workload", ["cas-register", "counter", "lock", "expiry"]);
    let workload = match name {
        "expiry" => {
            json!({ "register": { "keyspace": name, "delete-ratio": 0.1, "expiry": true } })
        }
        "lock" => json!({ name: { "lease-ms": 200, "abandon-ratio": 0.1 } }),
        _ => json!({ name: {} }),
    };
    let policy = match suite.cluster.nodes {
        1 => choices.one_of("policy on a single node", ["consensus", "register", "lww"]),
        _ => "consensus",
    };
    let keyspace = json!({ "policy": policy, "n": n, "r": r, "w": w });
    suite.cluster.keyspaces.insert(name.to_owned(), parse_entry(keyspace));
    suite.workloads.push(parse_entry(json!({ "workload": workload, "clients": 1 })));
    name == "expiry"
}

impl WorkloadKind {
    fn options(self, keyspace: &str, overlap: bool) -> Value {
        let mut options = json!({ "keyspace": keyspace });
        if self.workload == "pipeline" {
            return options;
        }
        options["checkers"] =
            json!([if overlap { self.overlap_properties } else { &[] }, self.properties].concat());
        if self.deletes {
            options["delete-ratio"] = json!(0.1);
        }
        options
    }
}
