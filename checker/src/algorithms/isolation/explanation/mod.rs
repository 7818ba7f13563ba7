//! Puts anomalies of transactions into words.
//!
//! A witness has every transaction that its explanation relies on, so it shows the anomaly by itself.

mod cases;
mod edges;
mod misreads;

use self::edges::Reason;
use super::cycle::{Class, Cycle, Shape};
use super::graph::Link;
use super::table::{Key, Table, Txn};
use super::versions::VersionCache;
use super::violation::Violation;
use crate::AnomalyKind;
use crate::finding::{Anomaly, Dependency};
use crate::histories::prose::LabelledOperations;
use crate::histories::prose::steps::{self, shown};
use crate::ledger::Datum;
use crate::operation::Operation;

/// The transactions of a witness, with their labels.
struct Witness<'a> {
    table: &'a Table<'a>,
    labelled: LabelledOperations<'a>,
}

impl Witness<'_> {
    /// Calls `tell` with the witness of `txns`, and returns the anomaly that it describes. Its explanation
    /// gets the introduction of the transactions in front.
    fn tell(
        table: &Table<'_>,
        txns: impl IntoIterator<Item = Txn>,
        kind: AnomalyKind,
        tell: impl FnOnce(&Witness<'_>) -> (String, Vec<Dependency>),
    ) -> Anomaly {
        let operations: Vec<Operation> = txns.into_iter().map(|txn| table.operation(txn)).collect();
        Witness::tell_of(table, &operations, kind, tell)
    }

    /// Calls `tell` with the witness of `operations`, and returns the anomaly that it describes.
    fn tell_of(
        table: &Table<'_>,
        operations: &[Operation],
        kind: AnomalyKind,
        tell: impl FnOnce(&Witness<'_>) -> (String, Vec<Dependency>),
    ) -> Anomaly {
        let witness = Witness { table, labelled: LabelledOperations::new(operations) };
        let (reason, cycle) = tell(&witness);
        let because = format!("{} {reason}", witness.labelled.introduction());
        Anomaly { cycle, ..Anomaly::new(kind, None, witness.labelled.witness(), because) }
    }

    fn label(&self, txn: Txn) -> &str {
        self.labelled.label_at(self.line(txn))
    }

    /// Returns the line of the invocation, from zero.
    fn line(&self, txn: Txn) -> usize {
        self.table.entry(txn).invoked as usize
    }

    fn show(&self, value: Datum) -> String {
        shown(&self.table.ledger.value(value))
    }

    /// Formats the result of a read so that `element` is visible in it.
    fn show_read(&self, result: Datum, element: Datum) -> String {
        let [result, element] = [result, element].map(|datum| self.table.ledger.value(datum));
        steps::shown_around(&result, &element)
    }

    /// `T1 read [1 2] from key 7`, with `element` visible, or `T1's select missed key 7`.
    fn tell_read(&self, txn: Txn, key: &Key, result: Datum, element: Datum) -> String {
        let (reader, name) = (self.label(txn), key_name(self.table, key));
        if !self.table.only_selects(txn, key) {
            format!("{reader} read {} from {name}", self.show_read(result, element))
        } else if result == self.table.ledger.initial(None) {
            format!("{reader}'s select missed {name}")
        } else {
            format!("{reader}'s select returned {name}")
        }
    }

    /// `T1 was acknowledged at 2.000 ms, before T2 began at 3.000 ms`.
    fn before(&self, first: Txn, second: Txn) -> String {
        let operation = |txn| self.table.ledger.operation(self.table.number(txn));
        self.labelled.acknowledged_before(&operation(first), &operation(second))
    }
}

/// Returns the name of `key` in sentences: `key 7`.
pub(super) fn key_name(table: &Table<'_>, key: &Key) -> String {
    format!("key {}", bare_name(table, key))
}

fn bare_name(table: &Table<'_>, key: &Key) -> String {
    steps::key(&table.ledger.value(key.name))
}

/// Returns the transactions that show why `link` exists, besides its ends.
pub(super) fn supporters(table: &Table<'_>, cache: &mut VersionCache, link: Link) -> Vec<Txn> {
    Reason::of(table, cache, &[], link).supporters()
}

/// Explains `violation`, which is one of `table`.
pub(super) fn explain(
    table: &Table<'_>,
    cache: &mut VersionCache,
    violation: &Violation,
) -> Anomaly {
    let kind = violation.kind();
    let anomaly = match violation {
        Violation::Misread(key, misread) => {
            let key = &table.keys[*key];
            let txns = misread.others.iter().copied().chain([misread.reader]);
            let tell = |witness: &Witness<'_>| (misreads::tell(witness, key, misread), Vec::new());
            let database = key.database.map(|database| table.ledger.words().str(database));
            let prefix = database.map_or_default(|database| format!("{database}:"));
            let key = Some(prefix + &bare_name(table, key));
            Anomaly { key, ..Witness::tell(table, txns, kind, tell) }
        }
        Violation::Cycle(cycle) => {
            let mut members: Vec<Txn> = cycle.transactions().collect();
            members.sort_unstable();
            let reasons = Reason::of_all(table, cache, &members, cycle.links());
            let sources = reasons.iter().map(Reason::source);
            let txns = sources.chain(reasons.iter().flat_map(Reason::supporters));
            Witness::tell(table, txns, kind, |witness| {
                let edges = reasons.iter().map(|reason| reason.tell(witness)).collect();
                tell_cycle(witness, edges, &meaning(cycle))
            })
        }
        Violation::NoOrder(refutation) => cases::explain(table, refutation),
    };
    Anomaly { name: violation.name(), ..anomaly }
}

fn tell_cycle(
    witness: &Witness<'_>,
    edges: Vec<Dependency>,
    meaning: &str,
) -> (String, Vec<Dependency>) {
    let sentence = |(at, edge): (usize, &Dependency)| {
        let (from, to) = (witness.labelled.label_at(edge.from), witness.labelled.label_at(edge.to));
        let (begin, end) = match at {
            0 => ("Then ", ""),
            _ if at + 1 == edges.len() => ("However, ", ": a contradiction"),
            _ => ("", ""),
        };
        format!("{begin}{from} < {to}, because {}{end}.", edge.because)
    };
    let sentences: Vec<String> = edges.iter().enumerate().map(sentence).collect();
    (format!("{} {meaning}", sentences.join(" ")), edges)
}

fn meaning(cycle: &Cycle) -> String {
    let meaning = match (cycle.shape(), cycle.class()) {
        (Some(Shape::LongFork), _) => "Two readers saw two commits in opposite orders",
        (Some(Shape::WriteSkew), _) => "Each of two transactions missed a write of the other",
        (_, Class::G0) => "The writes took effect in no single order",
        (_, Class::G1c) => "Information flowed in a cycle",
        (_, Class::Single) => "A transaction missed a write that came before it",
        (_, Class::Nonadjacent) => {
            "The transactions read snapshots that match no single commit order"
        }
        (_, Class::G2) => "The transactions missed each other's writes",
    };
    format!("{meaning}, which {} and all stronger levels forbid.", cycle.forbidden_by())
}
