//! Searches for an execution of transactions whose dependencies have no cycle.
//!
//! A graph without a cycle proves a level only if each read names its write, and the order of all writes of
//! each key is known. Otherwise the problem is NP-complete. The search keeps one topological order, which
//! starts close to real time, and repairs what is wrong with it:
//!
//! | module | finds |
//! |---|---|
//! | `choices`, `lists` | ambiguous reads without a source |
//! | `sweep`, `timelines`, `snapshots` | reads that do not return the latest write, at the levels that demand it |
//! | `visibility`, `misses` | reads that miss a write which they must see, at the other levels |
//!
//! Each finding is a clause for the `solver`, which moves vertices and learns from cycles. An order in which
//! nothing is found is an execution. A missed write implies that it came first, so up to causal consistency
//! only ambiguous reads need decisions.

mod choices;
mod clause;
mod clock;
mod guess;
mod lists;
mod misses;
mod order;
mod snapshots;
mod solver;
mod sweep;
mod timelines;
mod visibility;

use std::collections::BTreeSet;

use hashbrown::HashMap;

use self::choices::{Choice, Made};
use self::clause::Slot;
use self::clock::Times;
use self::order::Order;
use self::solver::{Interrupt, Solver};
use self::sweep::Sweep;
use super::effort::Effort;
use super::evidence::Evidence;
use super::graph::{Link, View};
use super::shortest;
use super::table::{Table, Txn};
use crate::level::{ClientOrder, Isolation, Level};
use crate::search::Budget;

/// The work allowed for each vertex, besides the configurations of the budget.
const WORK_PER_VERTEX: usize = 1_000;

/// The steps that it takes to check a view for cycles and to order it, for each vertex.
const SETUP_STEPS_PER_VERTEX: usize = 16;

/// The result of a search.
pub(super) enum Schedule {
    Found(Execution),
    /// There is no execution, because of these transactions and these edges between them.
    Impossible(BTreeSet<Txn>, Vec<Link>),
    /// The search gave up.
    Undecided,
}

/// An order that explains every read.
pub(super) struct Execution {
    /// In a split view each transaction stands twice: for its start and for its commit.
    pub(super) txns: Vec<Txn>,
    /// For ambiguous reads of registers, if their sources decide what is visible: the reader, the step, and the
    /// writer unless it is the initial version.
    pub(super) sources: Vec<(Txn, u16, Option<Txn>)>,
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
    let clock = evidence.clock.get_or_init(|| clock::estimate(table, &evidence.graph));
    // Reads are no dependencies under read uncommitted. Up to causal consistency, a writer that nobody
    // sees does no harm, and may be the source of an ambiguous read.
    let isolation = view.level.isolation;
    let keeps_all = isolation == Isolation::ReadUncommitted
        || Isolation::Causal.implies(isolation) && !evidence.ambiguity.registers.is_empty();
    let Some((vertices, committed)) = clock::initial_order(table, view, clock, keeps_all) else {
        let links = shortest::closed_walk(table, view).expect("the view has no topological order");
        return Schedule::Impossible(links.iter().map(|link| link.to).collect(), links);
    };
    let is_swept = isolation == Isolation::CursorStability || isolation.implies(Isolation::Prefix);
    let times = || Times::of(table, view, clock, &vertices);
    let sweep = is_swept.then(|| Sweep::of(evidence, view, times(), &vertices[committed..]));
    let bound = budget.configurations.saturating_add(WORK_PER_VERTEX * view.len() as usize);
    let mut search = Search {
        table,
        evidence,
        view,
        budget,
        solver: Solver::new(Order::of(view, &vertices, committed), budget, effort.limit(bound)),
        allowance: if effort == Effort::Bounded { bound } else { 0 },
        chosen: Vec::new(),
        chains: vec![Vec::new(); evidence.ambiguity.lists.len()],
        previous_sources: HashMap::new(),
    };
    let result = search.run(sweep);
    effort.spend(search.solver.order.work);
    evidence
        .search_steps
        .update(|it| it + search.solver.order.work + SETUP_STEPS_PER_VERTEX * view.len() as usize);
    match result {
        Ok(()) => {
            let is_visible = isolation.implies(Isolation::MonotonicAtomicView);
            let sources = if is_visible { search.chosen_sources() } else { Vec::new() };
            Schedule::Found(Execution { txns: search.solver.order.transactions(), sources })
        }
        Err(Interrupt::Refuted(conflict)) => search.proof(conflict),
        Err(Interrupt::Spent | Interrupt::Backtracked) => Schedule::Undecided,
    }
}

struct Search<'a> {
    table: &'a Table<'a>,
    evidence: &'a Evidence,
    view: View<'a>,
    budget: &'a Budget,
    solver: Solver<'a>,
    /// The most work that progress can save up.
    allowance: usize,
    /// The slots that are filled in advance, in the order of their choice.
    chosen: Vec<Made>,
    /// For each list with repeated elements, its choices among them.
    chains: Vec<Vec<Choice>>,
    /// The latest source of each such read of a register. Never iterated.
    previous_sources: HashMap<Slot, Txn>,
}

impl Search<'_> {
    /// Repairs the order until it is an execution.
    fn run(&mut self, mut sweep: Option<Sweep<'_>>) -> Result<(), Interrupt> {
        let has_visibility = self.view.level.isolation.implies(Isolation::MonotonicAtomicView);
        let (ambiguity, slots, mut checked) = (&self.evidence.ambiguity, self.slots(), None);
        if has_visibility && sweep.is_none() && !ambiguity.registers.is_empty() {
            let reads = self.evidence.reads_from(self.table);
            self.previous_sources = guess::sources(&self.solver.order, ambiguity, reads);
        }
        self.choose_all(&slots)?;
        loop {
            let has_missed = match &mut sweep {
                Some(sweep) => self.sweep(sweep).map(|()| false)?,
                None => has_visibility && self.repair_misses(&mut checked)?,
            };
            if !self.choose_all(&slots)? && !has_missed {
                return Ok(());
            }
        }
    }

    /// Collects the transactions and edges from which `conflict` follows.
    fn proof(&self, conflict: u32) -> Schedule {
        let (mut core, ambiguity) = (self.solver.core(conflict), &self.evidence.ambiguity);
        core.txns.extend(self.paths_of(&core.misses));
        let mut lists = BTreeSet::new();
        for slot in core.slots {
            match slot {
                Slot::Read { register, read } => {
                    let level = self.view.level;
                    ambiguity.add_candidates(self.table, level, (register, read), &mut core.txns);
                }
                Slot::Element { list, .. } => lists.extend([list as usize]),
            }
        }
        for (_, list) in lists.into_iter().map(|list| &ambiguity.lists[list]) {
            core.txns.extend(list.appenders.iter().map(|it| it.txn));
            core.txns.extend(list.reads.iter().map(|it| it.access.txn));
        }
        Schedule::Impossible(core.txns, core.links)
    }
}
