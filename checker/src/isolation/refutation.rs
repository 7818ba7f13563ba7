//! Reduces the proof of a failed search to the fewest transactions that have no execution by themselves.

use std::collections::BTreeSet;

use super::evidence::Evidence;
use super::explanation::supporters;
use super::graph::{Graph, Link};
use super::schedule::{self, Schedule};
use super::shortest;
use super::table::{Table, Txn};
use crate::level::{Isolation, Level};
use crate::search::Budget;
use crate::shrink;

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
    let has_none = |txns: &[Txn]| {
        let part = table.part(txns);
        let evidence = Evidence::of(&part);
        if shortest::cycles(&part, &evidence.graph)
            .iter()
            .any(|it| level.implies(it.forbidden_by()))
        {
            return Some(true);
        }
        match schedule::search(&part, &evidence, level, budget) {
            Schedule::Found(_) => Some(false),
            Schedule::Impossible(..) => Some(true),
            Schedule::Undecided => None,
        }
    };
    shrink::minimal(&Vec::from_iter(txns), has_none)
}

/// Returns an edge which shows that `txn` committed.
fn dependent(graph: &Graph, txn: Txn) -> Option<Link> {
    let view = graph.view(Isolation::ReadCommitted.into());
    (0..view.len()).find_map(|to| {
        let (_, edge) = view.predecessors(to).find(|(from, _)| *from == txn)?;
        Some(Link { to, edge: edge? })
    })
}
