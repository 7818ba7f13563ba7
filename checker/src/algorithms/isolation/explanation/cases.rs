//! Explains a refutation: the cycle that each order of the writes leads to.

use std::collections::BTreeSet;

use super::edges::in_order;
use super::{Witness, bare_name, key_name, tell_cycle};
use crate::algorithms::isolation::ambiguity::has_fresh_reads;
use crate::algorithms::isolation::proof::{Fact, OrderReason, assumptions};
use crate::algorithms::isolation::refutation::Refutation;
use crate::algorithms::isolation::table::Table;
use crate::algorithms::isolation::versions::Basis;
use crate::event::Value;
use crate::finding::{Anomaly, Dependency, DependencyKind};
use crate::histories::prose::{count, enumerate, steps};
use crate::level::{Isolation, Level};
use crate::operation::{Operation, Outcome};

/// How many cases are put into words.
const CASES_SHOWN: usize = 12;

/// Explains `refutation`, which is about transactions of `table`.
pub(super) fn explain(table: &Table<'_>, refutation: &Refutation) -> Anomaly {
    let Refutation { level, txns, ambiguous, cases, kind, .. } = refutation;
    let part = table.part(txns, ambiguous);
    let keys = cases.iter().flatten().flat_map(|fact| match &fact.ground {
        Some(OrderReason::Implied(cause)) => [fact.key, cause.key],
        _ => [fact.key, None],
    });
    let keys: Vec<Value> =
        keys.flatten().map(|key| part.ledger.value(part.keys[key].name)).collect();
    let whole: Vec<Operation> = (0..part.len()).map(|txn| part.operation(txn)).collect();
    let operations: Vec<Operation> = whole.iter().map(|it| only_on(&keys, it.clone())).collect();
    let note = if operations == whole { "" } else { " Steps on other keys are not shown." };
    let others = if !ambiguous.is_empty() && has_fresh_reads(*level) {
        " No other transaction can have written what they read from keys with repeated values."
    } else {
        ""
    };
    Witness::tell_of(&part, &operations, *kind, |witness| {
        let (text, edges) = match &cases[..] {
            [] if !ambiguous.is_empty() => (
                format!(
                    "Some of their reads returned values that were written several times. Every choice \
                     of the writes that they saw, in every order, leads to a cycle of dependencies that \
                     {level} forbids."
                ),
                Vec::new(),
            ),
            [] => (
                format!(
                    "Every order of their writes was tried, and each leads to a cycle of dependencies that {level} forbids."
                ),
                Vec::new(),
            ),
            [cycle] => tell_cycle(
                witness,
                cycle.iter().map(|it| dependency(witness, it)).collect(),
                &meaning(*level),
            ),
            _ => (format!("{} {}", tell_cases(witness, cases), meaning(*level)), Vec::new()),
        };
        (text + others + note, edges)
    })
}

/// Returns `operation` with only its predicate reads and steps on `keys`, if it has any.
fn only_on(keys: &[Value], mut operation: Operation) -> Operation {
    let is_select = |parts: &[Value]| parts.first().is_some_and(|it| steps::key(it) == "select");
    let matters = |step: &Value| matches!(step, Value::List(parts) if is_select(parts) || parts.get(1).is_some_and(|key| keys.contains(key)));
    let reply = if let Outcome::Ok(reply) = &mut operation.outcome { Some(reply) } else { None };
    for value in reply.into_iter().chain([&mut operation.argument]) {
        if let Value::List(steps) = value
            && steps.iter().any(matters)
        {
            steps.retain(matters);
        }
    }
    operation
}

fn tell_cases(witness: &Witness<'_>, cases: &[Vec<Fact>]) -> String {
    let open =
        cases.iter().flatten().filter(|fact| matches!(fact.ground, Some(OrderReason::Assumed(_))));
    let keys: BTreeSet<usize> = open.filter_map(|fact| fact.key).collect();
    let keys: Vec<String> =
        keys.iter().map(|key| key_name(witness.table, &witness.table.keys[*key])).collect();
    let mut sentences = vec![format!(
        "No read shows in which order they wrote {}, but each order leads to a cycle.",
        enumerate(&keys)
    )];
    for cycle in cases.iter().take(CASES_SHOWN) {
        let order = |(first, second)| {
            format!("{} committed before {}", witness.label(first), witness.label(second))
        };
        let orders: Vec<String> = assumptions(cycle).into_iter().map(order).collect();
        let arrow = |fact: &Fact| {
            format!("-{}-> {}", fact.link.edge.kind.name(), witness.label(fact.link.to))
        };
        let arrows = cycle.iter().map(arrow).collect::<Vec<_>>().join(" ");
        let reasons = cycle.iter().map(|fact| reason(witness, fact)).collect::<Vec<_>>().join("; ");
        let start = witness.label(cycle[0].link.edge.from);
        sentences.push(format!("If {}, then {start} {arrows}: {reasons}.", enumerate(&orders)));
    }
    if cases.len() > CASES_SHOWN {
        sentences.push(format!("Not shown: {}.", count(cases.len() - CASES_SHOWN, "more case")));
    }
    sentences.join(" ")
}

fn dependency(witness: &Witness<'_>, fact: &Fact) -> Dependency {
    let (from, to) = (witness.line(fact.link.edge.from), witness.line(fact.link.to));
    let key = fact.key.map(|key| bare_name(witness.table, &witness.table.keys[key]));
    Dependency { from, to, kind: fact.link.edge.kind, key, because: reason(witness, fact) }
}

fn reason(witness: &Witness<'_>, fact: &Fact) -> String {
    let edge = fact.link.edge;
    let Some(key) = fact.key.map(|key| &witness.table.keys[key]) else {
        return in_order(witness, edge.order, edge.from, fact.link.to);
    };
    let (from, to, name) =
        (witness.label(edge.from), witness.label(fact.link.to), key_name(witness.table, key));
    let [old, new] = fact.values.map(|value| witness.show(value));
    let read = fact
        .read
        .map_or_default(|read| witness.tell_read(read.txn, key, read.value, fact.values[0]));
    let claim = match (edge.kind, key.is_list) {
        (DependencyKind::WriteRead, true) => {
            format!("{read}, and {from} appended {old}")
        }
        (DependencyKind::WriteRead, false) => {
            format!("{read}, and {from} wrote it")
        }
        (DependencyKind::ReadWrite, true) => {
            format!("{read}, without the {new} that {to} appended")
        }
        (DependencyKind::ReadWrite, false) => {
            format!("{read}, which {to} overwrote with {new}")
        }
        (_, true) => format!("{from} appended {old} to {name} before {to} appended {new}"),
        (_, false) => format!("{from} wrote {old} to {name}, which {to} overwrote with {new}"),
    };
    match &fact.ground {
        Some(OrderReason::Known(Basis::Given(low, high))) => {
            format!("{claim} (versions {low} and {high})")
        }
        Some(OrderReason::Implied(cause)) => {
            format!("{claim} ({new} is newer because {})", reason(witness, cause))
        }
        _ => claim,
    }
}

fn meaning(level: Level) -> String {
    let meaning = match level.isolation {
        Isolation::CursorStability => {
            "A write took effect between a transaction's read and its write of that key"
        }
        Isolation::MonotonicAtomicView => {
            "A transaction saw one write of another and then missed one"
        }
        Isolation::ReadAtomic => {
            "A transaction missed a write of another that it read from or followed"
        }
        Isolation::Causal | Isolation::ParallelSnapshot => {
            "A transaction missed a write that it depends on"
        }
        Isolation::Prefix | Isolation::Snapshot => {
            "The transactions read snapshots that match no single commit order"
        }
        _ => "The transactions have no serial order",
    };
    format!("{meaning}, which {level} and all stronger levels forbid.")
}
