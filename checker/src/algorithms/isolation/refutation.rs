//! Reduces the proof of a failed search to the fewest transactions that have no execution by themselves.

use std::cell::Cell;
use std::collections::BTreeSet;

use super::cycle::Cycle;
use super::effort::Effort;
use super::evidence::Evidence;
use super::explanation::supporters;
use super::graph::{Graph, Link};
use super::proof::{self, Fact};
use super::schedule::{self, Schedule};
use super::table::{Access, Table, Txn};
use super::versions::VersionCache;
use crate::AnomalyKind;
use crate::level::{Isolation, Level};
use crate::search::Budget;
use crate::shrink;

/// The steps that it takes to infer versions, for each access of a key.
const STEPS_PER_ACCESS: usize = 10;

/// The steps that it takes to build the table and the graph of a part, for each transaction.
const STEPS_PER_TRANSACTION: usize = 200;

/// The steps after which a counterexample stays as it is. Only one that is hard to refute takes so many.
const REDUCTION_STEPS: usize = 100_000_000;

/// Up to this many transactions go to delta debugging directly.
const FEW_TRANSACTIONS: usize = 16;

/// Transactions that have no execution under a level, whichever order their writes had.
pub(super) struct Refutation {
    pub(super) level: Level,
    /// Ascending. Empty if the steps for an unrequested level ran out.
    pub(super) txns: Vec<Txn>,
    /// The ambiguous reads that count among them, each with the index of its key.
    pub(super) ambiguous: Vec<(usize, Access)>,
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
        evidence: &Evidence,
        level: Level,
        (txns, links): (BTreeSet<Txn>, Vec<Link>),
        budget: &Budget,
        effort: Effort<'_>,
    ) -> Refutation {
        let steps = Cell::new(REDUCTION_STEPS);
        let reduction = if effort == Effort::Bounded { Effort::Shared(&steps) } else { effort };
        let fails = |txns: &[Txn]| {
            (!budget.is_stopped())
                .then(|| is_impossible(table, evidence, txns, level, budget, reduction))?
        };
        let txns = with_supporters(table, &evidence.graph, txns, links, effort).unwrap_or_default();
        let txns = shrink::minimal(&halved(txns, fails), fails);
        let ambiguous = evidence.ambiguity.reads_within(table, level, &txns);
        let part = table.part(&txns, &ambiguous);
        let cases = proof::cases(&part, level, effort).unwrap_or_default();
        let (kind, name) = if let [cycle] = &cases[..] {
            let cycle = Cycle::of(&part, cycle.iter().map(|fact| fact.link).collect());
            (cycle.kind(), cycle.name())
        } else {
            (AnomalyKind::NoVersionOrder, AnomalyKind::NoVersionOrder.name().to_owned())
        };
        Refutation { level, txns, ambiguous, cases, name, kind }
    }
}

/// Drops ever smaller runs from many `txns` while the rest `fails`, in one pass for each length. Delta
/// debugging starts over after each success, which is too slow for them.
fn halved(mut txns: Vec<Txn>, fails: impl Fn(&[Txn]) -> Option<bool>) -> Vec<Txn> {
    let mut length = txns.len();
    while txns.len() > FEW_TRANSACTIONS && length > 1 {
        length = length.div_ceil(2);
        let mut end = txns.len();
        while end > 0 {
            let start = end.saturating_sub(length);
            let rest = [&txns[..start], &txns[end..]].concat();
            match fails(&rest) {
                Some(true) => txns = rest,
                Some(false) => {}
                None => return txns,
            }
            end = start;
        }
    }
    txns
}

/// Returns `txns` and the transactions that show their `links`, ascending; `None` if `effort` is spent.
fn with_supporters(
    table: &Table<'_>,
    graph: &Graph,
    mut txns: BTreeSet<Txn>,
    mut links: Vec<Link>,
    effort: Effort<'_>,
) -> Option<Vec<Txn>> {
    let unanswered = txns.iter().copied().filter(|txn| !table.entry(*txn).is_ok());
    links.extend(dependents(graph, unanswered.collect()));
    let mut cache = VersionCache::default();
    for link in links {
        let keys = table.shared_keys(link.to, link.edge.from);
        effort.reserve(keys.map(|key| STEPS_PER_ACCESS * key.accesses.len()).sum())?;
        txns.extend(supporters(table, &mut cache, link).into_iter().chain([link.to]));
    }
    Some(Vec::from_iter(txns))
}

/// Returns whether `txns` alone have no execution under `level`; `None` if the search gave up.
pub(super) fn is_impossible(
    table: &Table<'_>,
    evidence: &Evidence,
    txns: &[Txn],
    level: Level,
    budget: &Budget,
    effort: Effort<'_>,
) -> Option<bool> {
    effort.reserve(STEPS_PER_TRANSACTION * txns.len())?;
    let part = table.part(txns, &evidence.ambiguity.reads_within(table, level, txns));
    let evidence = Evidence::of(&part, level.isolation);
    match schedule::search(&part, &evidence, level, budget, effort.bounded()) {
        Schedule::Found(_) => Some(false),
        Schedule::Impossible(..) => Some(true),
        Schedule::Undecided => None,
    }
}

/// Returns for each of `txns` an edge which shows that it committed, if there is one.
fn dependents(graph: &Graph, mut txns: BTreeSet<Txn>) -> Vec<Link> {
    let (view, mut links) = (graph.view(Isolation::ReadCommitted.into()), Vec::new());
    for to in 0..if txns.is_empty() { 0 } else { view.len() } {
        let edges = view.predecessors(to).filter_map(|(_, edge)| edge);
        links.extend(edges.filter(|edge| txns.remove(&edge.from)).map(|edge| Link { to, edge }));
    }
    links
}
