//! Learns a clause from a conflict, and collects what the final conflict rests on.

use std::collections::BTreeSet;

use super::{DECIDED, Interrupt, Solver};
use crate::algorithms::isolation::graph::Link;
use crate::algorithms::isolation::schedule::clause::{
    Clause, Literal, Literals, Meaning, Origin, Slot,
};
use crate::algorithms::isolation::schedule::visibility::Miss;
use crate::algorithms::isolation::table::Txn;

/// The facts that a refutation uses.
#[derive(Default)]
pub(in super::super) struct Core {
    pub(in super::super) txns: BTreeSet<Txn>,
    pub(in super::super) links: Vec<Link>,
    pub(in super::super) slots: BTreeSet<Slot>,
    pub(in super::super) misses: Vec<Miss>,
}

impl Solver<'_> {
    /// Takes back the latest decision that the false clause `conflict` depends on, and assigns the negation
    /// of its first unique implication point. *Errors* if it depends on none.
    pub(super) fn learn(&mut self, conflict: u32) -> Result<(), Interrupt> {
        let literals = &self.clauses[conflict as usize].literals;
        let level = literals.iter().map(|it| self.level_of(*it)).max().unwrap_or(0);
        if level == 0 {
            return Err(Interrupt::Refuted(conflict));
        }
        self.backtrack(level as usize);
        let (mut literals, mut premises) = self.resolve(conflict, level);
        self.minimize(&mut literals, &mut premises);
        self.backtrack(level as usize - 1);
        let number = self.store(Clause { literals, origin: Origin::Learned(premises.into()) });
        self.imply(number);
        Ok(())
    }

    /// Resolves `conflict` with reasons until one literal of `level` is left. Returns the literals, with
    /// that one last and the others marked, and the clauses that were used.
    fn resolve(&mut self, conflict: u32, level: u32) -> (Literals, Vec<u32>) {
        let (mut learned, mut premises) = (Literals::new(), Vec::new());
        let (mut number, mut at, mut open, mut pivot) = (conflict, self.trail.len(), 0, None);
        loop {
            premises.push(number);
            for &literal in &self.clauses[number as usize].literals {
                let variable = &mut self.variables[literal.variable()];
                self.order.work += 1;
                if variable.level > 0
                    && pivot != Some(literal)
                    && !std::mem::replace(&mut variable.is_seen, true)
                {
                    open += usize::from(variable.level == level);
                    learned.extend((variable.level < level).then_some(literal));
                }
            }
            let is_open = |literal: &Literal| {
                self.variables[literal.variable()].is_seen && self.level_of(*literal) == level
            };
            at = self.trail[..at].iter().rposition(is_open).expect("one is open");
            let variable = &mut self.variables[self.trail[at].variable()];
            (variable.is_seen, number, pivot) = (false, variable.reason, Some(self.trail[at]));
            open -= 1;
            if open == 0 {
                learned.push(!self.trail[at]);
                return (learned, premises);
            }
        }
    }

    /// Drops the marked literals whose reasons have only marked ones, and clears the marks.
    fn minimize(&mut self, literals: &mut Literals, premises: &mut Vec<u32>) {
        let all = literals.clone();
        let is_covered = |literal: &Literal| {
            self.variables[literal.variable()].is_seen || self.level_of(*literal) == 0
        };
        literals.retain(|literal| {
            let variable = &self.variables[literal.variable()];
            let is_implied = variable.is_seen
                && variable.reason != DECIDED
                && self.clauses[variable.reason as usize].literals.iter().all(is_covered);
            premises.extend(is_implied.then_some(variable.reason));
            !is_implied
        });
        for literal in all {
            self.variables[literal.variable()].is_seen = false;
        }
    }

    /// Returns the facts from which `conflict` follows, which is false without any decision.
    pub(in super::super) fn core(&self, conflict: u32) -> Core {
        let (mut core, mut open, mut seen) = (Core::default(), vec![conflict], BTreeSet::new());
        while let Some(number) = open.pop() {
            if !seen.insert(number) {
                continue;
            }
            let Clause { literals, origin } = &self.clauses[number as usize];
            for literal in literals {
                let variable = &self.variables[literal.variable()];
                let is_fact = self.value(*literal) == Some(false) && variable.level == 0;
                open.extend(is_fact.then_some(variable.reason));
                match variable.meaning {
                    Meaning::Before(first, second) => {
                        core.txns.extend([first, second].map(|it| self.order.view.node(it)));
                    }
                    Meaning::Fills(slot, _) => core.slots.extend([slot]),
                }
            }
            match origin {
                Origin::Rule(txns) => core.txns.extend(txns),
                Origin::Candidates(slot) => core.slots.extend([*slot]),
                Origin::Miss(miss) => core.misses.push(*miss),
                Origin::Cycle(cycle) => {
                    core.txns.extend(&cycle.0);
                    core.links.extend(&cycle.1);
                }
                Origin::Learned(premises) => open.extend(premises),
            }
        }
        core
    }
}
