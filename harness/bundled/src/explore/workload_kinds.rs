//! Draws the workloads of a run on the bundled store, each with its keyspace and its properties.

use std::time::Duration;

use plan::suite::Suite;
use search::explore::space::{Choices, parsed};
use serde_json::{Value, json};
use store::Level;
use workloads::KeyProperty::{
    self, Convergence, FalseSiblings, Linearizability, LostWrites, Resurrection, StaleReads,
};

use super::Quorums;

/// How often tombstones are reaped. At 10 ms, rounds of reaping meet the next writes of their keys.
const REAPING: [(&str, Option<Duration>); 4] = [
    ("10ms", Some(Duration::from_millis(10))),
    ("100ms", Some(Duration::from_millis(100))),
    ("100ms", Some(Duration::from_millis(100))),
    ("none", None),
];

/// A workload on a keyspace of its own.
#[derive(Clone, Copy)]
struct Usage {
    workload: &'static str,
    policies: &'static [&'static str],
    deletes: bool,
    /// What it promises with any quorums.
    always: &'static [KeyProperty],
    /// What it promises besides, if quorums overlap.
    with_overlap: &'static [KeyProperty],
}

const REGISTER: Usage = Usage {
    workload: "register",
    policies: &["register"],
    deletes: false,
    always: &[Convergence],
    with_overlap: &[Linearizability, StaleReads, LostWrites],
};

/// All usages, by the name of their keyspace.
const USAGES: [(&str, Usage); 6] = [
    ("register", REGISTER),
    (
        "register-with-deletes",
        Usage {
            deletes: true,
            with_overlap: &[Linearizability, StaleReads, LostWrites, Resurrection],
            ..REGISTER
        },
    ),
    (
        "lww",
        Usage {
            policies: &["lww"],
            always: &[LostWrites, Convergence],
            with_overlap: &[StaleReads],
            ..REGISTER
        },
    ),
    (
        "set",
        Usage {
            workload: "set",
            policies: &["siblings"],
            deletes: false,
            always: &[LostWrites, Convergence],
            with_overlap: &[StaleReads],
        },
    ),
    (
        "mv-register",
        Usage {
            workload: "mv-register",
            policies: &["siblings"],
            deletes: true,
            always: &[FalseSiblings, Convergence],
            with_overlap: &[LostWrites, StaleReads, Resurrection],
        },
    ),
    // A key of a pipeline has one client and one coordinator, so `lww` must keep the order of its commands too.
    (
        "pipeline",
        Usage { workload: "pipeline", policies: &["register", "lww"], deletes: true, ..REGISTER },
    ),
];

pub(super) fn add_workloads(suite: &mut Suite, quorums: Quorums, choices: &mut Choices) {
    let Quorums { n, r, w, is_sloppy, overlap } = quorums;
    let quorum = if is_sloppy { "sloppy" } else { "strict" };
    let mut deletes = false;
    for slot in 0..choices.one_of("number of workloads", [1, 2, 3]) {
        let fits = |(name, usage): &(&str, Usage)| match (overlap, slot) {
            _ if suite.cluster.keyspaces.contains_key(*name) => false,
            (true, _) => true,
            // The others would promise little more than convergence.
            (false, 0) => usage.always.contains(&LostWrites),
            (false, _) => usage.workload != "pipeline",
        };
        let offered = USAGES.into_iter().filter(fits).map(|it| (it.0, it));
        let (name, usage) = choices.labelled(&format!("workload#{slot}"), offered);
        deletes |= usage.deletes;
        let policy = match usage.policies {
            [only] => only,
            several => choices.one_of(&format!("policy of {name}"), several),
        };
        let keyspace = json!({ "policy": policy, "n": n, "r": r, "w": w, "quorum": quorum });
        suite.cluster.keyspaces.insert(name.to_owned(), parsed(keyspace));
        let mut options = usage.options(name, overlap);
        if name == "register-with-deletes" && overlap && choices.one_in("deletes are expiries", 2) {
            options["expiry"] = json!(true);
        }
        if name == "lww" && choices.one_in("deletes under lww", 2) {
            (options["delete-ratio"], deletes) = (json!(0.1), true);
        }
        if name == "pipeline" && *policy == "register" {
            options["observe-ratio"] = json!(0.5);
        }
        let workload = json!({ usage.workload: options });
        suite.workloads.push(parsed(json!({ "workload": workload, "clients": 1 })));
    }
    let are_majorities =
        [r, w].iter().all(|it| [Level::Quorum, Level::from(n / 2 + 1)].contains(it));
    if are_majorities && !is_sloppy && choices.one_in("conditional writes", 2) {
        deletes |= add_atomic_workload(suite, quorums, choices);
    }
    if deletes {
        suite.cluster.reap_every = choices.labelled("reaping", REAPING);
    }
}

/// Adds a workload under consensus, or on a single node. Returns whether it deletes keys.
fn add_atomic_workload(
    suite: &mut Suite,
    Quorums { n, r, w, .. }: Quorums,
    choices: &mut Choices,
) -> bool {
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
    suite.cluster.keyspaces.insert(name.to_owned(), parsed(keyspace));
    suite.workloads.push(parsed(json!({ "workload": workload, "clients": 1 })));
    name == "expiry"
}

impl Usage {
    fn options(self, keyspace: &str, overlap: bool) -> Value {
        let mut options = json!({ "keyspace": keyspace });
        if self.workload == "pipeline" {
            return options;
        }
        options["checkers"] =
            json!([if overlap { self.with_overlap } else { &[] }, self.always].concat());
        if self.deletes {
            options["delete-ratio"] = json!(0.1);
        }
        options
    }
}
