//! Findings on transactions, built by hand in the form that checkers give them.

use checker::DependencyKind::{Process, ReadWrite, RealTime, WriteRead, WriteWrite};
use checker::{
    Anomaly, ClientOrder, Dependency, DependencyKind, Finding, Function, Isolation, Level,
    LevelVerdict, Operation, Outcome, Value, Verdict,
};
use serde_json::json;

use crate::sample;

/// Returns a transaction that committed. Each line of the history takes a millisecond.
fn txn(process: u32, [invoked, completed]: [usize; 2], steps: serde_json::Value) -> Operation {
    let steps: Value = serde_json::from_value(steps).unwrap();
    Operation {
        process,
        f: Function::Txn,
        key: None,
        argument: steps.clone(),
        outcome: Outcome::Ok(steps),
        invoked,
        completed: Some(completed),
        began: invoked as u64 * 1_000_000,
        ended: Some(completed as u64 * 1_000_000),
        node: Some(format!("n{}", process % 3 + 1)),
        version: None,
        error: None,
        untimed: false,
        waited: 0,
    }
}

/// An edge: the numbers in the names of its transactions, its kind, its key or an empty text, and its reason.
type Edge<'a> = (usize, usize, DependencyKind, &'a str, &'a str);

fn anomaly(name: &str, witness: Vec<Operation>, edges: &[Edge<'_>], end: &str) -> Anomaly {
    let dependency = |&(from, to, kind, key, because): &Edge<'_>| Dependency {
        from: witness[from - 1].invoked,
        to: witness[to - 1].invoked,
        kind,
        key: (!key.is_empty()).then(|| key.to_owned()),
        because: because.to_owned(),
    };
    let introduce = |(it, number): (&Operation, usize)| {
        format!("T{number} = process {} runs a transaction", it.process)
    };
    let argue = |(from, to, .., because): &Edge<'_>| format!("T{from} < T{to}, because {because}");
    let names = witness.iter().zip(1..).map(introduce).collect::<Vec<_>>().join(", ");
    let argument = edges.iter().map(argue).collect::<Vec<_>>().join("; ");
    let because = match edges {
        [] => format!("Let {names}. {end}"),
        _ => format!("Let {names}. Then {argument}: a contradiction. {end}"),
    };
    let cycle = edges.iter().map(dependency).collect();
    Anomaly { cycle, ..Anomaly::named(name, None, witness, because) }
}

/// Returns a finding whose anomaly rules out `weakest` and every level that implies it.
fn finding(keyspace: &str, anomaly: Anomaly, weakest: impl Into<Level>) -> Finding {
    let (weakest, name) = (weakest.into(), anomaly.name.clone());
    let judge = |level: Level| {
        let anomaly = level.implies(weakest).then(|| name.clone());
        let verdict = if anomaly.is_some() { Verdict::Invalid } else { Verdict::Valid };
        LevelVerdict { level, verdict, anomaly }
    };
    let summary = "90 transactions: 1 anomaly";
    let found =
        sample::finding("isolation", Some(keyspace), Verdict::Invalid, summary, vec![anomaly]);
    let levels = Level::all().filter(|level| Isolation::ALL.contains(&level.isolation));
    Finding { levels: levels.map(judge).collect(), ..found }
}

/// Four transactions, as Jepsen's long-fork test records them.
pub(crate) fn long_fork() -> Finding {
    let of = |f, operation| Operation { f, ..operation };
    let witness = vec![
        of(Function::Write, txn(0, [1, 6], json!([[":w", 1, 1]]))),
        of(Function::Write, txn(1, [2, 8], json!([[":w", 2, 1]]))),
        of(Function::Read, txn(2, [3, 5], json!([[":r", 1, 1], [":r", 2, null]]))),
        of(Function::Read, txn(3, [4, 7], json!([[":r", 1, null], [":r", 2, 1]]))),
    ];
    let edges = [
        (1, 3, WriteRead, "1", "T3 read 1 = 1, which T1 wrote"),
        (3, 2, ReadWrite, "2", "T3 read 2 = nil, which T2 replaced with 1"),
        (2, 4, WriteRead, "2", "T4 read 2 = 1, which T2 wrote"),
        (4, 1, ReadWrite, "1", "T4 read 1 = nil, which T1 replaced with 1"),
    ];
    let end = "Two readers saw two writes in opposite orders.";
    finding("fork", anomaly("G-nonadjacent (long fork)", witness, &edges, end), Isolation::Snapshot)
}

/// Two transactions with versions. One level is undecided.
pub(crate) fn write_skew() -> Finding {
    let witness = vec![
        txn(4, [1, 3], json!([["r", "x", 10, 7], ["r", "y", 20, 8], ["w", "x", 11, 9]])),
        txn(5, [2, 4], json!([["r", "x", 10, 7], ["r", "y", 20, 8], ["w", "y", 21, 10]])),
    ];
    let edges = [
        (1, 2, ReadWrite, "y", "T1 read y = 20, which T2 replaced with 21"),
        (2, 1, ReadWrite, "x", "T2 read x = 10, which T1 replaced with 11"),
    ];
    let end = "Each transaction missed the write of the other.";
    let skew = anomaly("G2-item (write skew)", witness, &edges, end);
    let mut finding = finding("skew", skew, Isolation::Serializable);
    finding.levels[8].verdict = Verdict::Unknown;
    finding
}

/// A cycle of three with a real-time edge and a long transaction, and a fourth that shows the order of two appends.
pub(crate) fn stale_snapshot() -> Finding {
    let list = |last: i64| (1..=last).collect::<Vec<_>>();
    let mut long: Vec<_> = (10..30).map(|key| json!(["append", key, 1])).collect();
    long.insert(17, json!(["append", 4, 7]));
    let witness = vec![
        txn(0, [1, 4], json!([["append", 3, 41], ["append", 4, 6]])),
        txn(1, [2, 3], json!(long)),
        txn(2, [5, 6], json!([["r", 3, list(40)], ["r", 9, []]])),
        txn(7, [7, 8], json!([["r", 4, [6, 7]]])),
    ];
    let missed = "T3 read 3 = [… 39 40], which lacks the 41 that T1 appended next, as the only \
                  append to that key that no read returned";
    let edges = [
        (1, 2, WriteWrite, "4", "T2 appended 7 to 4 after the 6 of T1, as T4 read"),
        (2, 3, RealTime, "", "T2 was acknowledged at 3.000 ms, before T3 began at 5.000 ms"),
        (3, 1, ReadWrite, "3", missed),
    ];
    let end = "A transaction missed one that had committed before it began.";
    let weakest = Level { isolation: Isolation::Snapshot, order: ClientOrder::RealTime };
    finding("append", anomaly("G-single-realtime", witness, &edges, end), weakest)
}

/// An anomaly of transactions that is no cycle.
pub(crate) fn aborted_read() -> Finding {
    let failed = txn(0, [1, 2], json!([["r", 5, null], ["append", 3, 2]]));
    let reader = txn(1, [3, 4], json!([["r", 3, [1, 2]]]));
    let witness = vec![Operation { outcome: Outcome::Fail, ..failed }, reader];
    let end = "T2 read the 2 that T1 appended. However T1 failed: a contradiction.";
    finding("aborted", anomaly("G1a (aborted read)", witness, &[], end), Isolation::ReadCommitted)
}

/// A read of a bank that saw half of a transfer. It has no table of levels.
pub(crate) fn wrong_total() -> Finding {
    let transfer = txn(0, [1, 4], json!([[":to", 1], [":amount", 5], [":from", 7]]));
    let balances: Vec<_> = (0..8).map(|it| [it, if it == 7 { -5 } else { 100 + it }]).collect();
    let witness = vec![
        Operation { f: Function::Transfer, ..transfer },
        Operation { f: Function::Read, argument: Value::Nil, ..txn(1, [2, 3], json!(balances)) },
    ];
    let wrong = anomaly("wrong total", witness, &[], "The accounts of T2 sum to 716, not to 721.");
    sample::finding("bank", Some("bank"), Verdict::Invalid, "40 reads: 1 wrong total", vec![wrong])
}

/// A cycle of `length` transactions with edges of every kind, whose keys begin with `prefix`.
pub(crate) fn ring(length: usize, prefix: &str) -> Finding {
    let keys: Vec<_> = (0..length).map(|at| format!("{prefix}{at}")).collect();
    let member = |at: usize| {
        let steps = json!([["r", keys[at], [1, 2]], ["append", keys[(at + 1) % length], 3]]);
        let member = txn(at as u32, [at, length + at], steps);
        if at == 2 { Operation { outcome: Outcome::Info, ..member } } else { member }
    };
    let edge = |at: usize| {
        let kind = [ReadWrite, WriteRead, WriteWrite, Process][at % 4];
        let key = if kind == Process { "" } else { keys[at].as_str() };
        (at + 1, (at + 1) % length + 1, kind, key, keys[at].as_str())
    };
    let edges: Vec<_> = (0..length).map(edge).collect();
    let name = "G-nonadjacent-realtime (long fork)";
    let cycle = anomaly(name, (0..length).map(member).collect(), &edges, "");
    finding(&format!("ring{length}"), cycle, Isolation::ReadUncommitted)
}
