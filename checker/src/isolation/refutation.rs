//! Reduces the proof of a failed search to the fewest transactions that have no execution by themselves.

use std::collections::BTreeSet;

use super::cycle::Cycle;
use super::evidence::Evidence;
use super::explanation::supporters;
use super::graph::{Graph, Link};
use super::proof::{self, Fact};
use super::schedule::{self, Effort, Schedule};
use super::table::{Table, Txn};
use crate::level::{Isolation, Level};
use crate::search::Budget;
use crate::shrink;

/// Transactions that have no execution under a level, whichever order their writes had.
pub(super) struct Refutation {
    pub(super) level: Level,
    /// Ascending.
    pub(super) txns: Vec<Txn>,
    /// A cycle for each order, in the [part](Table::part) of `txns`. Empty if there are too many.
    pub(super) cases: Vec<Vec<Fact>>,
    pub(super) name: String,
}

impl Refutation {
    pub(super) fn of(table: &Table<'_>, level: Level, txns: Vec<Txn>) -> Refutation {
        let part = table.part(&txns);
        let cases = proof::cases(&part, level).unwrap_or_default();
        let name = match &cases[..] {
            [cycle] => Cycle::of(&part, cycle.iter().map(|fact| fact.link).collect()).name(),
            _ => "no version order".to_owned(),
        };
        Refutation { level, txns, cases, name }
    }
}

/// Returns the witness, ascending, for `txns` that have no execution under `level` because of `links`.
pub(super) fn witness(
    table: &Table<'_>,
    graph: &Graph,
    level: Level,
    (mut txns, mut links): (BTreeSet<Txn>, Vec<Link>),
    budget: &Budget,
) -> Vec<Txn> {
    let unanswered = txns.iter().filter(|txn| !table.entry(**txn).is_ok());
    links.extend(unanswered.filter_map(|txn| dependent(graph, *txn)));
    for link in links {
        txns.extend(supporters(table, link).into_iter().chain([link.to]));
    }
    let fails =
        |txns: &[Txn]| (!budget.is_stopped()).then(|| is_impossible(table, txns, level, budget))?;
    shrink::minimal(&Vec::from_iter(txns), fails)
}

/// Returns whether `txns` alone have no execution under `level`; `None` if the search gave up.
pub(super) fn is_impossible(
    table: &Table<'_>,
    txns: &[Txn],
    level: Level,
    budget: &Budget,
) -> Option<bool> {
    let part = table.part(txns);
    let evidence = Evidence::of(&part);
    match schedule::search(&part, &evidence, level, budget, Effort::Bounded) {
        Schedule::Found(_) => Some(false),
        Schedule::Impossible(..) => Some(true),
        Schedule::Undecided => None,
    }
}

/// Returns an edge which shows that `txn` committed.
fn dependent(graph: &Graph, txn: Txn) -> Option<Link> {
    let view = graph.view(Isolation::ReadCommitted.into());
    (0..view.len()).find_map(|to| {
        let (_, edge) = view.predecessors(to).find(|(from, _)| *from == txn)?;
        Some(Link { to, edge: edge? })
    })
}
