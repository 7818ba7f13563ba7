//! Advances the frontier of the order through the history, and repairs each wrong event on the way.
//!
//! Clauses about transactions that the frontier has left behind are forgotten, so memory stays bounded. The
//! latest decisions are kept. They protect the reads behind the frontier: without them each repair would
//! break earlier reads, and so on back to the first transaction.

use super::Search;
use super::clock::Times;
use super::solver::Interrupt;
use super::timelines::{EventId, Timelines};
use crate::algorithms::isolation::evidence::Evidence;
use crate::algorithms::isolation::graph::{Vertex, View};

/// The work that a bounded search gets back for each vertex that it has explained.
const WORK_PER_VERTEX_PASSED: usize = 50_000;

/// The memory of the solver after which it forgets its clauses, unless it is stuck.
const FORGET_BYTES: usize = 4 << 20;

/// How many literals the solver then keeps.
const KEPT_LITERALS: usize = 4_000;

pub(super) struct Sweep<'a> {
    pub(super) timelines: Timelines<'a>,
    pub(super) times: Times,
    /// For each vertex, whether it need not commit, and precedes no other in the view.
    is_optional: Vec<bool>,
}

impl<'a> Sweep<'a> {
    /// Prepares a sweep of an order that has the vertices `unanswered` behind its end.
    pub(super) fn of(
        evidence: &'a Evidence,
        view: View<'a>,
        times: Times,
        unanswered: &[Vertex],
    ) -> Sweep<'a> {
        let mut is_optional = vec![false; view.len() as usize];
        for &vertex in unanswered {
            is_optional[vertex as usize] = true;
            view.predecessors(vertex).for_each(|(from, _)| is_optional[from as usize] = false);
        }
        Sweep { timelines: Timelines::of(evidence, view), times, is_optional }
    }
}

impl Search<'_> {
    /// Advances the frontier to the end of the order.
    pub(super) fn sweep(&mut self, sweep: &mut Sweep<'_>) -> Result<(), Interrupt> {
        while let Some(vertex) = self.solver.order.advance() {
            self.repair_all(sweep, Some(vertex))?;
            let solver = &mut self.solver;
            let refilled = solver.max_work.saturating_add(WORK_PER_VERTEX_PASSED);
            let most = solver.order.work.saturating_add(self.allowance);
            solver.max_work = solver.max_work.max(refilled.min(most));
            self.forget_beyond(FORGET_BYTES)?;
        }
        self.repair_all(sweep, None)
    }

    /// Repairs all events before the frontier, which has just `passed` a vertex.
    fn repair_all(
        &mut self,
        sweep: &mut Sweep<'_>,
        mut passed: Option<Vertex>,
    ) -> Result<(), Interrupt> {
        while let Some(wrong) =
            sweep.timelines.first_violation(&mut self.solver.order, passed.take())
        {
            self.forget_beyond(self.budget.bytes.max(FORGET_BYTES))?;
            if !self.withdraw_writer(sweep, wrong) {
                self.repair_event(sweep, wrong).or_else(Interrupt::resume)?;
            }
        }
        Ok(())
    }

    /// Forgets the clauses if they take more than `bytes`, unless slots that were filled in advance need them.
    fn forget_beyond(&mut self, bytes: usize) -> Result<(), Interrupt> {
        let is_due = self.solver.bytes > bytes && self.chosen.is_empty();
        if is_due { self.solver.forget(KEPT_LITERALS) } else { Ok(()) }
    }

    /// Takes the latest writer before the event `wrong` out of the order, if its outcome is unknown and
    /// nothing depends on it. A choice that was taken back has then left it behind.
    fn withdraw_writer(&mut self, sweep: &mut Sweep<'_>, wrong: EventId) -> bool {
        let Sweep { timelines, is_optional, .. } = sweep;
        let timeline = &timelines.all[timelines.events[wrong as usize].timeline as usize];
        let commit =
            timeline.state(timeline.checked).map(|it| timelines.events[it as usize].vertex);
        let is_unused = |it: &Vertex| is_optional[*it as usize] && !self.solver.has_successor(*it);
        let Some(commit) = commit.filter(is_unused) else { return false };
        timelines.remove(&self.solver.order, commit);
        self.solver.order.withdraw(commit);
        true
    }
}
