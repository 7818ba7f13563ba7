//! The catalogue of faults shown to users: effect, parameters, evidence and an example of each.
//!
//! `schism faults` prints it, and `docs/faults.md` is generated from it. Tests parse each example
//! and draw faults from it, so that everything listed is accepted in a suite.

/// The description of one fault.
#[derive(Debug)]
pub struct Entry {
    /// Name used in suites, histories and reports.
    pub kind: &'static str,
    /// What the fault does, and how it is healed.
    pub what: &'static str,
    /// Parameters besides those for time and duration.
    pub parameters: &'static [Parameter],
    /// What is measured to prove that the fault took effect.
    pub evidence: &'static str,
    /// An example entry of a suite.
    pub example: &'static str,
}

/// A parameter of a fault.
#[derive(Debug)]
pub struct Parameter {
    /// Key in the suite.
    pub name: &'static str,
    /// Type of the value, with its unit.
    pub takes: &'static str,
    /// Meaning, and the default if the key is absent.
    pub means: &'static str,
}

/// Returns every fault, the most common ones first.
pub fn catalogue() -> &'static [Entry] {
    CATALOGUE
}

const NODES: Parameter = Parameter {
    name: "nodes",
    takes: "list of nodes, or `leader`",
    means: "affects only these, or whoever leads then; absent: any, drawn from the seed",
};
/// For faults that do not know who leads.
const NAMED: Parameter = Parameter {
    name: "nodes",
    takes: "list of nodes",
    means: "affects only these; absent: any, drawn from the seed",
};
const AT_ONCE: Parameter = Parameter {
    name: "at-once",
    takes: "one, minority, majority, all",
    means: "how many nodes at once; absent: one",
};

/// For changes of members.
const CANDIDATES: Parameter = Parameter {
    name: "nodes",
    takes: "list of nodes",
    means: "changes only one of these; absent: any. One is chosen for which it is possible when the \
        fault begins",
};
const CHANGED: &str = "epoch of the cluster's map and share of each member before and after, bytes \
    exchanged to compare and repair copies, and time until the change was complete";

const CATALOGUE: &[Entry] = &[
    Entry {
        kind: "partition",
        what: "Packets between some nodes are dropped. Established connections stall, as in a real \
            partition; they are not reset. Clients always reach their node.",
        parameters: &[
            Parameter {
                name: "shapes",
                takes: "list of halves, isolate, shatter, one-way, bridge, majority-ring, random, swizzle, datacentre",
                means: "one is drawn each time, and the nodes on each side, or the data centre that is cut off",
            },
            Parameter {
                name: "groups",
                takes: "list of lists of nodes",
                means: "or always this split: groups that cannot reach each other",
            },
            Parameter {
                name: "primaries-of",
                takes: "a key",
                means: "or always this: each replica of the key is isolated, by the members at the start",
            },
            Parameter {
                name: "nodes",
                takes: "`leader`",
                means: "with `shapes`: whoever leads then is cut off, or on the smaller side",
            },
        ],
        evidence: "packets dropped, by directed link",
        example: "partition: { shapes: [halves, one-way, swizzle], every: 2s, lasting: 1s }",
    },
    Entry {
        kind: "impair",
        what: "Packets on some links are delayed, lost, duplicated, reordered, corrupted or slow. \
            The kernel needs no netem. All other links keep their speed. Packets are duplicated, reordered and \
            corrupted only in network namespaces; where a machine refuses these, such a run ends with exit code 255.",
        parameters: &[
            Parameter {
                name: "links",
                takes: "list of shapes, as of a partition",
                means: "impairs the links that such a partition would cut; absent: every link",
            },
            Parameter {
                name: "like",
                takes: "slow or flaky",
                means: "a delay of 50 ± 10 ms, or one packet in five lost",
            },
            Parameter {
                name: "how",
                takes: "delay and jitter (durations), loss, duplicate, reorder and corrupt (shares of packets, \
                        0 to 1), rate (bits a second)",
                means: "or these impairments; absent ones have no effect",
            },
        ],
        evidence: "packets lost, duplicated, reordered and corrupted, and their mean delay",
        example: "impair: { links: [isolate], how: { delay: 20ms, jitter: 5ms, loss: 0.01 }, every: 2s, lasting: 2s }",
    },
    Entry {
        kind: "clock",
        what: "The wall clock of a node is wrong: offset, jumping, drifting, or alternating \
            between two times. The clocks of other nodes and of the machine stay right, and so \
            does monotonic time.",
        parameters: &[
            NAMED,
            Parameter {
                name: "skews",
                takes: "list of offset: { by }, jump: { by, after }, drift: { ppm }, strobe: { by, back-to, every }",
                means: "how it is wrong, in durations with a sign; one is drawn each time",
            },
        ],
        evidence: "the time that the node reports, at the beginning and at the end",
        example: "clock: { skews: [{ offset: { by: -2s } }, { drift: { ppm: 100000 } }], every: 2s, lasting: 1s }",
    },
    Entry {
        kind: "kill",
        what: "Nodes are killed (SIGKILL), and started again on their data. Writes without an \
            fsync survive, because the page cache outlives the process.",
        parameters: &[NODES, AT_ONCE],
        evidence: "the wait status of each process",
        example: "kill: { at-once: all, every: 3s, lasting: 500ms }",
    },
    Entry {
        kind: "restart",
        what: "Nodes are shut down (SIGTERM) and started again one after the other, as in an upgrade. \
            The next one follows when the cluster is healthy: all members answer, have caught up, are \
            connected, and keep no hints. Nodes whose turn has not come at the end are left out.",
        parameters: &[
            Parameter {
                name: "nodes",
                takes: "list of nodes",
                means: "affects only these; absent: all. The seed chooses the order",
            },
            Parameter {
                name: "program",
                takes: "path",
                means: "the `schism` of another release, which these nodes run from then on; absent: \
                    the one that runs the suite",
            },
        ],
        evidence: "how each process ended, and time until the cluster was healthy again",
        example: "restart: { at: 1s, lasting: 10s }",
    },
    Entry {
        kind: "pause",
        what: "Nodes are stopped (SIGSTOP), and continued (SIGCONT) as if no time had passed.",
        parameters: &[NODES, AT_ONCE],
        evidence: "the state of every thread, as the kernel reports it",
        example: "pause: { nodes: [n1, n2], after-operations: 500, lasting: 1s }",
    },
    Entry {
        kind: "storm",
        what: "A node is killed about twenty times a second, each time before it has finished its \
            start.",
        parameters: &[NODES],
        evidence: "how often it was killed",
        example: "storm: { every: 4s, lasting: 500ms }",
    },
    Entry {
        kind: "slow-start",
        what: "A node is killed, and its next start is slow: it is stopped and continued in turns, \
            so that it listens long before it answers.",
        parameters: &[NODES],
        evidence: "how often it was seen stopped",
        example: "slow-start: { every: 4s, lasting: 1s }",
    },
    Entry {
        kind: "out-of-files",
        what: "A node cannot open further files or connections. Existing connections keep working, \
            and new clients wait.",
        parameters: &[NODES],
        evidence: "open files, their limit, and whether a new client was served",
        example: "out-of-files: { every: 4s, lasting: 1s }",
    },
    Entry {
        kind: "power-loss",
        what: "Nodes lose their power: they are killed, and writes without an fsync are lost, some \
            of them only in part.",
        parameters: &[NODES, AT_ONCE],
        evidence: "the wait status of each process, and the bytes, files and names discarded",
        example: "power-loss: { at-once: all, every: 3s, lasting: 500ms }",
    },
    Entry {
        kind: "crash-at",
        what: "A node kills itself at a given point of its work, such as before an fsync, and is \
            started again on its data at the end.",
        parameters: &[
            NAMED,
            Parameter {
                name: "points",
                takes: "list of log-torn, log-written, log-synced; with `memtable-bytes` also table-synced, \
                        manifest-synced, manifest-renamed, log-removed",
                means: "half of a log record is written; all of it, but not synced; synced, but \
                    not acknowledged; or this step of writing a table is done. One is drawn each \
                    time",
            },
            Parameter {
                name: "power-loss",
                takes: "true or false",
                means: "whether writes without an fsync are lost too; absent: false",
            },
        ],
        evidence: "the wait status, and how often the node reached the point",
        example: "crash-at: { points: [log-written, log-synced], every: 3s, lasting: 500ms }",
    },
    Entry {
        kind: "disk",
        what: "The disk of a node fails, is full or slow while the node runs. A node that was \
            refused a write or an fsync is killed at the end, and started on what was really \
            synced.",
        parameters: &[
            NODES,
            Parameter {
                name: "trouble",
                takes: "failing-writes or failing-syncs (a share, above 0 and up to 1), full, or slow-syncs (a duration)",
                means: "EIO, ENOSPC, or a delay of each fsync",
            },
            Parameter {
                name: "power-loss",
                takes: "true or false",
                means: "whether the node loses its power at the end, while fsyncs are still slow; absent: false",
            },
        ],
        evidence: "how many operations failed, and how many were slow",
        example: "disk: { trouble: { slow-syncs: 50ms }, every: 3s, lasting: 1s }",
    },
    Entry {
        kind: "damage",
        what: "A file of a node is damaged while the node is down: a bit flips, or the end is \
            missing. The node is started on it, and may refuse to start. At the end its disk is \
            replaced, as after a wipe.",
        parameters: &[
            NODES,
            Parameter {
                name: "files",
                takes: "beginning of a file name",
                means: "affects only files whose names begin with this, of the bundled store MANIFEST, log or table; absent: any",
            },
            Parameter {
                name: "decay",
                takes: "bit-flip or truncation",
                means: "how the file is damaged; absent: bit-flip. A truncated log looks like one \
                    whose last write was torn, so acknowledged writes may be lost",
            },
        ],
        evidence: "changed files and offsets, and whether the node started on them",
        example: "damage: { every: 4s, lasting: 500ms }",
    },
    Entry {
        kind: "wipe",
        what: "A node is killed, loses its data for good, and is started again with an empty \
            directory. No second node is wiped before the first has caught up with the other \
            replicas.",
        parameters: &[NODES],
        evidence: "wait status, files and bytes removed, files found at the restart, time to catch \
            up",
        example: "wipe: { every: 4s, lasting: 500ms }",
    },
    Entry {
        kind: "reconfigure",
        what: "All nodes are shut down, and started again on their data with other quorums or \
            weights. Changes add up, and the last configuration stays. No change begins before \
            nodes have caught up with the one before it.",
        parameters: &[
            Parameter {
                name: "keyspaces",
                takes: "map from a keyspace to n, r and w",
                means: "its new quorums; an absent field stays as it is",
            },
            Parameter {
                name: "weights",
                takes: "map from a node to a whole number",
                means: "its new share of the ring; a node of weight 0 holds no keys. `weights` of \
                    `cluster` has the initial weights, 1 for absent nodes",
            },
        ],
        evidence: "how each process ended, whether each node has since shown the replica sets of the \
                   new configuration, and time to catch up. Replica sets do not show r and w",
        example: "reconfigure: { keyspaces: { register: { n: 5, r: 3, w: 3 } }, weights: { n5: 2 }, at: 4s, lasting: 500ms }",
    },
    Entry {
        kind: "swap-disks",
        what: "Two nodes are shut down, and started on each other's data. If one refuses to start, \
            both get their own data back at the end. If both start, the data stays swapped. \
            Nothing is swapped if one of them does not run, or does not answer within 3 s.",
        parameters: &[Parameter {
            name: "nodes",
            takes: "list of two nodes",
            means: "affects these; absent: any two, drawn from the seed",
        }],
        evidence: "whether each node started on the other's data, or the error with which it \
            refused",
        example: "swap-disks: { nodes: [n1, n4], at: 5s, lasting: 2s }",
    },
    Entry {
        kind: "lose-datacentre",
        what: "All nodes of a data centre are killed and lose their data for good. The other members \
            take them out, one after the other. Then the same nodes join again with empty directories. \
            More than half of all members must be left, and a copy of each write.",
        parameters: &[Parameter {
            name: "datacentres",
            takes: "list of data centres of `cluster`",
            means: "loses only one of these; absent: any without which no write is lost",
        }],
        evidence: "wait status of each process, epoch of the cluster's map before, without and with the \
            data centre, time until it was taken out, and until it was rebuilt",
        example: "lose-datacentre: { datacentres: [east], at: 2s, lasting: 15s }",
    },
    Entry {
        kind: "join",
        what: "A spare node joins the working cluster with an empty directory. `spares` of \
            `cluster` says how many nodes are no members at first.",
        parameters: &[CANDIDATES],
        evidence: CHANGED,
        example: "join: { at: 2s, lasting: 10s }",
    },
    Entry {
        kind: "leave",
        what: "A member hands over its keys, leaves the working cluster, and ends by itself. Then \
            it is a spare node, which can join again. No member leaves that a keyspace needs for \
            its `n` replicas.",
        parameters: &[CANDIDATES],
        evidence: CHANGED,
        example: "leave: { nodes: [n1, n2], at: 2s, lasting: 10s }",
    },
    Entry {
        kind: "remove",
        what: "A member is cut off from the others, which believe it dead, and an operator has it taken \
            out. Clients still reach it. Once the others have gone on without it, it is connected again, \
            first to one of them, and must end by itself. Then it is a spare node. Every keyspace needs \
            `w: 2` or more, because a member that is cut off goes on to acknowledge writes with `w: 1`.",
        parameters: &[CANDIDATES],
        evidence: CHANGED,
        example: "remove: { at: 2s, lasting: 15s }",
    },
    Entry {
        kind: "replace",
        what: "A member is killed and loses its data for good, and a spare node takes its place. The \
            lost member is a spare node then. Every keyspace needs `w: 2` or more, because a lost \
            disk may have the only copy of a write otherwise.",
        parameters: &[CANDIDATES],
        evidence: CHANGED,
        example: "replace: { every: 5s, lasting: 5s }",
    },
    Entry {
        kind: "reweigh",
        what: "A member of the working cluster gets another share of the ring.",
        parameters: &[
            CANDIDATES,
            Parameter {
                name: "weight",
                takes: "whole number",
                means: "its new weight; absent: 1 to 3, drawn from the seed",
            },
        ],
        evidence: CHANGED,
        example: "reweigh: { nodes: [n2], weight: 3, at: 2s, lasting: 10s }",
    },
    Entry {
        kind: "rollback",
        what: "A node is restored from an old copy of its data. The copy is made at the beginning, \
            during a short pause. At the end the node is killed and started on the copy. If it \
            exits before it has caught up, it gets an empty directory. This counts as a lost disk: \
            a write needs a second replica to survive, and no other disk is lost meanwhile.",
        parameters: &[NODES],
        evidence: "files and bytes copied, wait status, files that had changed since the copy, \
            whether the node kept running, time to catch up",
        example: "rollback: { every: 4s, lasting: 2s }",
    },
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Plan;
    use crate::plan::suite::{EMBEDDED, Suite};

    /// Returns the smoke suite with this fault instead of its own.
    fn suite_with(example: &str) -> Suite {
        let smoke = EMBEDDED[0].text;
        let (above, _) = smoke.split_once("faults:\n").expect("it has faults");
        let needs_spare = example.starts_with("join") || example.starts_with("replace");
        let spares = if needs_spare { "cluster:\n  spares: 1" } else { "cluster:" };
        let mut above = above.replace("cluster:", spares);
        if example.starts_with("lose-datacentre") {
            let centres =
                "cluster:\n  datacentres: { east: [n1, n2], west: [n3, n4], north: [n5] }";
            above = above.replace("cluster:", centres);
            above = above.replace("n: 3, r: 2, w: 2", "n: 1, r: QUORUM, w: QUORUM");
        }
        let text = format!("{above}faults:\n  - {example}\n");
        Suite::parse("example.yaml", &text).unwrap_or_else(|error| panic!("{example}:\n{error}"))
    }

    #[test]
    fn every_example_is_read_as_what_it_stands_for_and_drawn() {
        for entry in catalogue() {
            let suite = suite_with(entry.example);
            assert_eq!(suite.faults[0].kind(), entry.kind);
            let plan = Plan::resolve(suite, 1);
            assert!(!plan.faults.is_empty(), "{}", entry.example);
            assert!(plan.faults.iter().all(|fault| fault.act.kind() == entry.kind));
            let text = serde_yaml::to_string(&plan).expect("a plan is plain data");
            assert_eq!(Plan::parse("plan.yaml", &text).expect("no mistake"), plan);
        }
    }

    #[test]
    fn every_fault_a_suite_may_ask_for_is_listed() {
        let refused = Suite::parse("x", &EMBEDDED[0].text.replace("- kill:", "- murder:"));
        let told = refused.expect_err("there is no such fault").to_string();
        let known = told.split_once("expected one of ").expect("it lists them").1;
        let known = known.lines().next().unwrap_or_default();
        let listed: Vec<String> =
            catalogue().iter().map(|entry| format!("`{}`", entry.kind)).collect();
        assert_eq!(known, listed.join(", "));
    }
}
