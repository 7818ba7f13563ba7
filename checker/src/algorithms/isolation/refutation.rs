//! Reduces the proof of a failed search to the fewest transactions that have no execution by themselves.

use std::collections::BTreeSet;

use super::cycle::Cycle;
use super::effort::Effort;
use super::evidence::Evidence;
use super::explanation::supporters;
use super::graph::{Graph, Link};
use super::proof::{self, Fact};
use super::schedule::{self, Schedule};
use super::table::{Table, Txn};
use crate::AnomalyKind;
use crate::level::{Isolation, Level};
use crate::search::Budget;
use crate::shrink;

/// The steps that it takes to infer versions, for each access of a key.
const STEPS_PER_ACCESS: usize = 10;

/// The steps that it takes to build the table and the graph of a part, for each transaction.
const STEPS_PER_TRANSACTION: usize = 200;

/// Transactions that have no execution under a level, whichever order their writes had.
pub(super) struct Refutation {
    pub(super) level: Level,
    /// Ascending. Empty if the steps for an unrequested level ran out.
    pub(super) txns: Vec<Txn>,
    /// A cycle for each order, in the [part](Table::part) of `txns`. Empty if there are too many.
    pub(super) cases: Vec<Vec<Fact>>,
    pub(super) name: String,
    pub(super) kind: AnomalyKind,
}

impl Refutation {
    /// Reduces `txns`, which have no execution under `level` because of `links`. With a shared
    /// `effort` the result may be incomplete, and must not be shown as a counterexample.
    pub(super) fn of(
        table: &Table<'_>,
        graph: &Graph,
        level: Level,
        (txns, links): (BTreeSet<Txn>, Vec<Link>),
        budget: &Budget,
        effort: Effort<'_>,
    ) -> Refutation {
        let fails = |txns: &[Txn]| {
            (!budget.is_stopped()).then(|| is_impossible(table, txns, level, budget, effort))?
        };
        let txns = with_supporters(table, graph, txns, links, effort).unwrap_or_default();
        let txns = shrink::minimal(&txns, fails);
        let part = table.part(&txns);
        let cases = proof::cases(&part, level, effort).unwrap_or_default();
        let (kind, name) = if let [cycle] = &cases[..] {
            let cycle = Cycle::of(&part, cycle.iter().map(|fact| fact.link).collect());
            (cycle.kind(), cycle.name())
        } else {
            (AnomalyKind::NoVersionOrder, AnomalyKind::NoVersionOrder.name().to_owned())
        };
        Refutation { level, txns, cases, name, kind }
    }
}

/// Returns `txns` and the transactions that show their `links`, ascending; `None` if `effort` is spent.
fn with_supporters(
    table: &Table<'_>,
    graph: &Graph,
    mut txns: BTreeSet<Txn>,
    mut links: Vec<Link>,
    effort: Effort<'_>,
) -> Option<Vec<Txn>> {
    let unanswered = txns.iter().filter(|txn| !table.entry(**txn).is_ok());
    links.extend(unanswered.filter_map(|txn| dependent(graph, *txn)));
    for link in links {
        let keys = table.shared_keys(link.to, link.edge.from);
        effort.reserve(keys.map(|key| STEPS_PER_ACCESS * key.accesses.len()).sum())?;
        txns.extend(supporters(table, link).into_iter().chain([link.to]));
    }
    Some(Vec::from_iter(txns))
}

/// Returns whether `txns` alone have no execution under `level`; `None` if the search gave up.
pub(super) fn is_impossible(
    table: &Table<'_>,
    txns: &[Txn],
    level: Level,
    budget: &Budget,
    effort: Effort<'_>,
) -> Option<bool> {
    effort.reserve(STEPS_PER_TRANSACTION * txns.len())?;
    let part = table.part(txns);
    let evidence = Evidence::of(&part, level.isolation);
    match schedule::search(&part, &evidence, level, budget, effort.bounded()) {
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
