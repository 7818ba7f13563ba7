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
//! Levels without snapshots of one order have another rule, which `visibility` checks. A read that
//! misses a write implies that this write came first, so only parallel snapshot isolation needs choices.
//!
//! Source: Papadimitriou, "The Serializability of Concurrent Database Updates", 1979 (polygraphs);
//! Ginsberg, "Dynamic Backtracking", 1993.

mod clock;
mod decision;
mod order;
mod visibility;

use std::collections::BTreeSet;

use smallvec::SmallVec;

use self::decision::{Conflict, Decision, Rival, sources};
use self::order::{Order, Path};
use self::visibility::{Checked, Miss, Round};
use super::effort::Effort;
use super::evidence::{Evidence, UnorderedWrite};
use super::graph::{Link, Vertex, View};
use super::reads_from::ReadsFrom;
use super::shortest;
use super::table::{Table, Txn};
use crate::level::{ClientOrder, Isolation, Level};
use crate::search::Budget;

/// The work allowed for each vertex, besides the configurations of the budget.
const WORK_PER_VERTEX: usize = 1_000;

/// The steps that it takes to check a view for cycles and to order it, for each vertex.
const SETUP_STEPS_PER_VERTEX: usize = 16;

/// The memory of conflicts after which the search of a short history first restarts.
const FIRST_RESTART_BYTES: usize = 1 << 16;

/// The result of a search.
pub(super) enum Schedule {
    /// The transactions in the order of an execution. In a split view each stands twice: for
    /// its start and for its commit.
    Found(Vec<Txn>),
    /// There is no execution, because of these transactions and these edges between them.
    Impossible(BTreeSet<Txn>, Vec<Link>),
    /// The search gave up.
    Undecided,
}

/// Searches for an execution under `level`. *Requires* that no misread of `evidence` rules it out.
pub(super) fn search(
    table: &Table<'_>,
    evidence: &Evidence,
    level: Level,
    budget: &Budget,
    effort: Effort<'_>,
) -> Schedule {
    let view = evidence.graph.view(level);
    // Most stores that ignore real time do so only for read-only transactions, which read old snapshots.
    // Assuming that leaves few orders to try.
    if level.order != ClientOrder::RealTime
        && level.isolation.implies(Isolation::Prefix)
        && table.has_real_time()
    {
        let view = View { has_fresh_writers: true, ..view };
        if let found @ Schedule::Found(_) =
            search_view(table, evidence, view, budget, effort.bounded())
        {
            return found;
        }
    }
    search_view(table, evidence, view, budget, effort)
}

fn search_view(
    table: &Table<'_>,
    evidence: &Evidence,
    view: View<'_>,
    budget: &Budget,
    effort: Effort<'_>,
) -> Schedule {
    if effort.reserve(SETUP_STEPS_PER_VERTEX * view.len() as usize).is_none() {
        return Schedule::Undecided;
    }
    if let Some(links) = shortest::closed_walk(table, view) {
        return Schedule::Impossible(links.iter().map(|link| link.to).collect(), links);
    }
    let clock = evidence.clock.get_or_init(|| clock::estimate(table, &evidence.graph));
    let order = Order::of(table, view, clock);
    let work_most =
        effort.limit(budget.configurations.saturating_add(WORK_PER_VERTEX * view.len() as usize));
    let after = vec![SmallVec::new(); table.len() as usize];
    let mut search = Search {
        table,
        view,
        order,
        clock,
        budget,
        work_most,
        bytes: 0,
        decisions: Vec::new(),
        after,
    };
    let result = match view.level.isolation {
        Isolation::ReadUncommitted | Isolation::ReadCommitted => Ok(()),
        Isolation::MonotonicAtomicView
        | Isolation::ReadAtomic
        | Isolation::Causal
        | Isolation::ParallelSnapshot => {
            let mut checked = None;
            search.repeat(|search| search.settle_reads(evidence.reads_from(table), &mut checked))
        }
        Isolation::CursorStability
        | Isolation::Prefix
        | Isolation::Snapshot
        | Isolation::Serializable => {
            let mut keys: Vec<_> =
                evidence.unordered.iter().map(|all| search.rivals(all)).collect();
            search.repeat(|search| keys.iter_mut().try_for_each(|rivals| search.settle(rivals)))
        }
    };
    effort.spend(search.order.work);
    result.err().unwrap_or_else(|| Schedule::Found(search.order.transactions()))
}

struct Search<'a> {
    table: &'a Table<'a>,
    view: View<'a>,
    order: Order<'a>,
    /// Estimated times of the transactions; empty if their lines serve.
    clock: &'a [u32],
    budget: &'a Budget,
    work_most: usize,
    /// The memory that the conflicts in `decisions` take.
    bytes: usize,
    /// All decisions so far, also those that were taken back.
    decisions: Vec<Decision<'a>>,
    /// For each transaction, the decisions in force that put one of its writes second.
    after: Vec<SmallVec<u32, 4>>,
}

impl<'a> Search<'a> {
    /// Runs `round` until it decides nothing. *Errors* with the result if there is no execution yet.
    fn repeat(
        &mut self,
        mut round: impl FnMut(&mut Self) -> Result<(), Schedule>,
    ) -> Result<(), Schedule> {
        let mut bytes_most = FIRST_RESTART_BYTES + 64 * self.view.len() as usize;
        loop {
            // A restart drops bad early choices and frees memory. It keeps the order, and so most progress.
            if self.bytes > bytes_most {
                (self.bytes, self.decisions) = (0, Vec::new());
                self.after.fill(SmallVec::new());
                bytes_most = self.budget.bytes.min(bytes_most + bytes_most / 4);
            }
            let decided = self.decisions.len();
            round(self)?;
            if self.decisions.len() == decided {
                return Ok(());
            }
        }
    }

    fn rivals(&self, writes: &'a [UnorderedWrite]) -> Vec<Rival<'a>> {
        let is_cursor = self.view.level.isolation == Isolation::CursorStability;
        let rival = |write: &'a UnorderedWrite| {
            let readers = if is_cursor { write.updater.as_slice() } else { &write.readers };
            Rival { writer: write.writer, readers }
        };
        writes.iter().filter(|write| self.order.contains(write.writer)).map(rival).collect()
    }

    /// Repairs the reads that miss a write in the current order.
    fn settle_reads(
        &mut self,
        reads: &'a ReadsFrom,
        checked: &mut Option<Checked>,
    ) -> Result<(), Schedule> {
        let mut round =
            Round::of(self.table, self.view, reads, &self.order, checked.take().as_ref());
        while let Some(misses) = round.next_batch() {
            misses.into_iter().try_for_each(|miss| self.repair(miss, &mut round))?;
            self.order.work += std::mem::take(&mut round.work);
            if self.is_spent() {
                return Err(Schedule::Undecided);
            }
        }
        *checked = round.finish();
        Ok(())
    }

    /// Moves the missed write before the version that was read, or else reverses a choice that makes it
    /// visible. Does nothing if an earlier repair has done either.
    fn repair(&mut self, miss: Miss, round: &mut Round<'_>) -> Result<(), Schedule> {
        let is_swapped =
            |(first, second): (Txn, Txn)| self.order.position(first) > self.order.position(second);
        if miss.source.is_some_and(|source| is_swapped((source, miss.missed))) {
            return Ok(());
        }
        let (txns, overwrites) = round.path(miss);
        if overwrites.iter().copied().any(is_swapped) {
            return Ok(());
        }
        let mut path = Path { txns, ..Path::default() };
        for (first, second) in overwrites {
            let mut known = self.after[second as usize].iter().map(|number| *number as usize);
            let known = known.find(|number| self.decisions[*number].first.writer == first);
            path.decisions.push(known.unwrap_or(self.decisions.len()));
            if known.is_none() {
                self.decide(Decision::between(first, second, None))?;
            }
        }
        let decision = if let Some(source) = miss.source {
            let choices = self.choices_behind(&path);
            Decision::between(miss.missed, source, Some(Box::new(Conflict { path, choices })))
        } else {
            self.reverse_latest(path)?
        };
        self.decide(decision)
    }

    /// Decides all neighbours among `rivals` that are in each other's way. *Errors* with the result if the
    /// search is over.
    fn settle(&mut self, rivals: &mut [Rival<'a>]) -> Result<(), Schedule> {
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
    fn likely_order(&self, one: Rival<'a>, other: Rival<'a>) -> (Rival<'a>, Rival<'a>) {
        let guess = |own: Rival<'_>, rival: Rival<'_>| {
            if !self.clock.is_empty() {
                let time = |txn: &Txn| self.clock[*txn as usize];
                let written = time(&own.writer);
                return (
                    false,
                    written.midpoint(own.readers.iter().map(time).fold(written, u32::max)),
                );
            }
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
            decision = self.reverse_latest(path)?;
        }
    }

    /// Takes back the latest choice that the cycle `path` depends on, and returns the opposite decision.
    fn reverse_latest(&mut self, path: Path) -> Result<Decision<'a>, Schedule> {
        let mut choices = self.choices_behind(&path);
        let latest = choices.pop_last().ok_or_else(|| self.proof(&path))?;
        self.take_back(latest);
        self.bytes += 512 + 24 * (path.txns.len() + choices.len());
        let Decision { first, second, .. } = self.decisions[latest];
        let implied_by = Some(Box::new(Conflict { path, choices }));
        Ok(Decision { first: second, second: first, implied_by, dependents: Vec::new() })
    }

    fn is_spent(&self) -> bool {
        self.order.work > self.work_most || self.budget.is_stopped()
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
