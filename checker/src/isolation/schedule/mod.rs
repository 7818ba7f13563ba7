//! Searches for an execution of transactions whose dependencies have no cycle.
//!
//! A graph without a cycle proves a level only if the order of all writes of each key is known. Where it
//! is not, the problem is NP-complete. For two such writes, one must commit before the other starts, and
//! the readers of the first must start before the second commits.
//!
//! The search keeps one topological order, and looks for neighbouring writes of a key that break this
//! rule. For each it makes a *decision*: it *chooses* which write is first, and adds the edges. If they
//! close a cycle, the latest choice that the cycle depends on is reversed, and is from then on *implied* by
//! the other choices in it. Unrelated decisions stay, so the work is local and grows with the number of
//! concurrent writes. A cycle that depends on no choice proves that there is no execution.
//!
//! Source: Papadimitriou, "The Serializability of Concurrent Database Updates", 1979 (polygraphs);
//! Ginsberg, "Dynamic Backtracking", 1993.

mod order;

use std::collections::BTreeSet;

use smallvec::SmallVec;

use self::order::{Order, Path};
use super::evidence::{Evidence, UnorderedWrite};
use super::graph::{Link, Vertex, View};
use super::table::{Table, Txn};
use crate::level::{Isolation, Level};
use crate::search::Budget;

/// The work allowed for each vertex, besides the configurations of the budget.
const WORK_PER_VERTEX: usize = 1_000;

/// The result of a search.
pub(super) enum Schedule {
    /// The transactions in the order of an execution. Under snapshot isolation each stands twice: for
    /// its start and for its commit.
    Found(Vec<Txn>),
    /// There is no execution, because of these transactions and these edges between them.
    Impossible(BTreeSet<Txn>, Vec<Link>),
    /// The search gave up.
    Undecided,
}

/// Searches for an execution under `level`. *Requires* that no anomaly of `evidence` rules it out.
pub(super) fn search(
    table: &Table<'_>,
    evidence: &Evidence,
    level: Level,
    budget: &Budget,
) -> Schedule {
    let view = evidence.graph.view(level);
    let order = Order::of(table, view);
    let unordered = evidence.unordered.iter().filter(|_| level.isolation >= Isolation::Snapshot);
    let unordered =
        unordered.map(|all| all.iter().filter(|it| order.contains(it.writer)).collect());
    let mut unordered: Vec<Vec<&UnorderedWrite>> = unordered.collect();
    let after = vec![SmallVec::new(); table.len() as usize];
    let mut search = Search { table, view, order, budget, decisions: Vec::new(), after };
    loop {
        let decided = search.decisions.len();
        if let Err(end) = unordered.iter_mut().try_for_each(|rivals| search.settle(rivals)) {
            return end;
        }
        if search.decisions.len() == decided {
            return Schedule::Found(search.order.transactions());
        }
    }
}

/// The decision that one write of a key comes before another.
struct Decision<'a> {
    first: &'a UnorderedWrite,
    second: &'a UnorderedWrite,
    /// `None` for a choice.
    implied_by: Option<Box<Conflict>>,
    /// For a choice, the decisions that are implied by it and others.
    dependents: Vec<usize>,
}

/// Why a decision is impossible.
struct Conflict {
    /// The cycle that it would close.
    path: Path,
    /// The choices that the cycle depends on, also through implied decisions.
    choices: BTreeSet<usize>,
}

struct Search<'a> {
    table: &'a Table<'a>,
    view: View<'a>,
    order: Order<'a>,
    budget: &'a Budget,
    /// All decisions so far, also those that were taken back.
    decisions: Vec<Decision<'a>>,
    /// For each transaction, the decisions in force that put one of its writes second.
    after: Vec<SmallVec<[u32; 4]>>,
}

impl<'a> Search<'a> {
    /// Decides all neighbours among `rivals` that are in each other's way. *Errors* with the result if the
    /// search is over.
    fn settle(&mut self, rivals: &mut [&'a UnorderedWrite]) -> Result<(), Schedule> {
        let view = self.view;
        rivals.sort_by_key(|rival| self.order.position(view.commit(rival.writer)));
        self.order.work += rivals.len();
        for pair in rivals.windows(2) {
            let (first, second) = (pair[0], pair[1]);
            let is_behind =
                |source, target| self.order.position(source) > self.order.position(target);
            // An earlier decision may have swapped the two. The next round then sees them again.
            if !is_behind(view.commit(first.writer), view.commit(second.writer))
                && [second.writer, view.commit(second.writer)].into_iter().any(|target| {
                    sources(view, first, second, target).any(|source| is_behind(source, target))
                })
            {
                let (first, second) = self.likely_order(first, second);
                self.decide(Decision { first, second, implied_by: None, dependents: Vec::new() })?;
            }
        }
        Ok(())
    }

    /// Returns two writes in the order that the store more likely gave them: that of real time, or else
    /// the one in which readers are less stale.
    fn likely_order(
        &self,
        one: &'a UnorderedWrite,
        other: &'a UnorderedWrite,
    ) -> (&'a UnorderedWrite, &'a UnorderedWrite) {
        let guess = |own: &UnorderedWrite, rival: &UnorderedWrite| {
            let (writer, rival) = (self.table.entry(own.writer), self.table.entry(rival.writer));
            let last_use = own.readers.last().map_or(own.writer, |reader| own.writer.max(*reader));
            (rival.precedes(writer), self.table.entry(last_use).invoked)
        };
        if guess(one, other) <= guess(other, one) { (one, other) } else { (other, one) }
    }

    /// Makes `decision`, and reverses choices until no cycle is left.
    fn decide(&mut self, mut decision: Decision<'a>) -> Result<(), Schedule> {
        loop {
            if self.is_spent() {
                return Err(Schedule::Undecided);
            }
            let (number, added) = (self.decisions.len(), self.add_edges(&decision));
            for choice in decision.implied_by.iter().flat_map(|conflict| &conflict.choices) {
                self.decisions[*choice].dependents.push(number);
            }
            let second = decision.second.writer;
            self.decisions.push(decision);
            let Err(mut path) = added else {
                self.after[second as usize].push(number as u32);
                return Ok(());
            };
            path.decisions.push(number);
            let mut choices = self.choices_behind(&path);
            let latest = choices.pop_last().ok_or_else(|| self.proof(&path))?;
            self.take_back(latest);
            let Decision { first, second, .. } = self.decisions[latest];
            let implied_by = Some(Box::new(Conflict { path, choices }));
            decision =
                Decision { first: second, second: first, implied_by, dependents: Vec::new() };
        }
    }

    fn is_spent(&self) -> bool {
        let most = self.budget.configurations + WORK_PER_VERTEX * self.view.len() as usize;
        self.order.work > most || self.budget.is_stopped()
    }

    /// Changes the order so that it respects the edges of `decision`.
    fn add_edges(&mut self, decision: &Decision<'a>) -> Result<(), Path> {
        let Search { view, order, decisions, after, .. } = self;
        let (view, decisions) = (*view, &*decisions);
        let added = |target: Vertex| {
            let numbers = after.get(view.node(target) as usize).into_iter().flatten();
            numbers.map(|number| *number as usize).flat_map(move |number| {
                let Decision { first, second, .. } = decisions[number];
                sources(view, first, second, target).map(move |source| (source, number))
            })
        };
        let Decision { first, second, .. } = *decision;
        // What moves for the commit stands behind the start, so the edge to the start stays respected.
        [second.writer, view.commit(second.writer)].into_iter().try_for_each(|target| {
            order.put_before(sources(view, first, second, target), target, added)
        })
    }

    fn choices_behind(&self, path: &Path) -> BTreeSet<usize> {
        let mut choices = BTreeSet::new();
        for number in &path.decisions {
            match &self.decisions[*number].implied_by {
                Some(conflict) => choices.extend(&conflict.choices),
                None => choices.extend([number]),
            }
        }
        choices
    }

    /// Takes back `choice` and all that it implies. Fewer edges leave the order as valid as it was.
    fn take_back(&mut self, choice: usize) {
        let dependents = std::mem::take(&mut self.decisions[choice].dependents);
        for number in dependents.into_iter().chain([choice]) {
            let second = self.decisions[number].second.writer;
            self.after[second as usize].retain(|known| *known as usize != number);
        }
    }

    /// Collects the cycle of `last`, and all cycles that imply the decisions in it.
    fn proof(&self, last: &Path) -> Schedule {
        let (mut txns, mut links) = (BTreeSet::new(), Vec::new());
        let (mut paths, mut seen) = (vec![last], BTreeSet::new());
        while let Some(path) = paths.pop() {
            txns.extend(&path.txns);
            links.extend(&path.links);
            for number in path.decisions.iter().filter(|number| seen.insert(**number)) {
                let Decision { first, second, implied_by, .. } = &self.decisions[*number];
                txns.extend([first.writer, second.writer]);
                paths.extend(implied_by.iter().map(|conflict| &conflict.path));
            }
        }
        Schedule::Impossible(txns, links)
    }
}

/// Returns the vertices that precede `target`, the start or the commit of `second`, if `first` is the
/// earlier write.
fn sources<'a>(
    view: View<'_>,
    first: &'a UnorderedWrite,
    second: &UnorderedWrite,
    target: Vertex,
) -> impl Iterator<Item = Vertex> + use<'a> {
    let writer = second.writer;
    let commit = (target == writer).then_some(view.commit(first.writer));
    let readers = if target == view.commit(writer) { &first.readers[..] } else { &[] };
    commit.into_iter().chain(readers.iter().copied().filter(move |reader| *reader != writer))
}
