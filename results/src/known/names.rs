//! The names of the anomalies that the built-in checkers report, by which a misspelt entry is recognized.

use checker::display_name;
use itertools::{Itertools as _, iproduct};

/// Anomalies whose name says nothing about the bug.
const GENERIC: [&str; 4] =
    ["node crash", "failed assertion", "failed test command", "failed recovery"];

#[rustfmt::skip]
const SPECIFIC: &[&str] = &[
    "CyclicCF", "CyclicCO", "ThinAirRead", "WriteCOInitRead", "WriteCORead", "G1a (aborted read)",
    "G1b (intermediate read)", "aborted read", "answer without a majority",
    "availability violation", "cas of a value never written", "conflicting offsets",
    "conflicting revisions", "convergence timeout", "corrupt value", "counter above its adds",
    "counter below its adds", "cycle", "cyclic version order", "delete missed a value",
    "delete of an absent value", "dirty update", "divergent replicas", "double dequeue",
    "duplicate account", "duplicate elements", "duplicate fencing token", "duplicate id",
    "duplicate record", "duplicated append", "duplicated element", "early progress notification",
    "event before the start", "event of another key", "false sibling", "future read",
    "garbage read", "impossible sum", "incomparable reads", "incompatible order", "internal read",
    "lock held twice", "lost acknowledged write", "lost element", "lost record", "lost update",
    "missed event", "monotonic reads", "monotonic writes", "negative balance", "new-old inversion",
    "nil balance", "no leader elected",
    "no progress after healing", "no sequential order", "no version order",
    "non-repeatable read", "nonmonotonic fencing token", "nonmonotonic poll",
    "nonmonotonic revision", "nonmonotonic watch", "not linearizable", "outage",
    "overlapping leases", "phantom", "post-recovery outage", "precommitted read",
    "read from the future", "read of a value never written", "read your writes",
    "release of an unheld lock", "reordered adds", "reordered appends", "reordered dequeue",
    "reordered pipeline", "reordered sends", "resurrection", "revoked lease", "skipped record",
    "split revision", "stale read", "two leaders", "unexpected account", "unexplained revision",
    "value never written", "writes follow reads", "wrong compaction", "wrong count",
    "wrong create flag", "wrong future revision", "wrong guard result", "wrong historical read",
    "wrong list", "wrong pipelined reply", "wrong previous value", "wrong read", "wrong total",
];

/// The classes of dependency cycles, each with a shape that follows the client order.
const CYCLES: [(&str, &str); 9] = [
    ("G0", ""),
    ("G1c", ""),
    ("G-single", ""),
    ("G-nonadjacent", ""),
    ("G-nonadjacent", " (long fork)"),
    ("G2-item", ""),
    ("G2-item", " (write skew)"),
    ("G2", ""),
    ("G2", " (predicate write skew)"),
];

fn all() -> impl Iterator<Item = String> {
    let cycles = iproduct!(CYCLES, ["", "-process", "-realtime"])
        .map(|((class, shape), order)| format!("{class}{order}{shape}"));
    GENERIC.iter().chain(SPECIFIC).map(|it| (*it).to_owned()).chain(cycles)
}

/// Whether a built-in checker reports `name`. Session guarantees can be violated in combination.
pub(crate) fn is_built_in(name: &str) -> bool {
    display_name::anomaly(name).split(" + ").all(|part| all().any(|it| it == part))
}

/// Whether only its message identifies an anomaly of this name.
pub(crate) fn needs_message(name: &str) -> bool {
    GENERIC.contains(&name)
}

/// Lists the three names that are most like `name`.
pub(super) fn nearest(name: &str) -> String {
    let names = all().collect_vec();
    let names = names.iter().map(String::as_str).collect_vec();
    similar::get_close_matches(name, &names, 3, 0.0).iter().map(|it| format!("`{it}`")).join(", ")
}

#[cfg(test)]
mod tests {
    use crate::counterexample::meanings::meaning;

    #[test]
    fn every_built_in_anomaly_has_a_plain_sentence() {
        for name in super::all().chain(["read your writes + monotonic reads".to_owned()]) {
            assert!(meaning(&name).is_some(), "add `{name}` to counterexample/meanings.rs");
        }
    }
}
