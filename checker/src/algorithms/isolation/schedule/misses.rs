//! Repairs the reads that miss a write which their transaction must see.
//!
//! The missed write must commit before the version that was read, unless a choice that makes it visible is
//! wrong: the source of an ambiguous read, or under parallel snapshot isolation the order of two writes.

use super::Search;
use super::choices::Conditions;
use super::clause::{Literal, Literals, Origin};
use super::solver::Interrupt;
use super::visibility::{Checked, Miss, Round};
use crate::algorithms::isolation::reads_from::ReadsFrom;
use crate::algorithms::isolation::table::Txn;
use crate::level::Isolation;

impl Search<'_> {
    /// Whether what a transaction sees is the same in every order.
    fn is_visibility_fixed(&self) -> bool {
        self.evidence.ambiguity.is_empty()
            && self.view.level.isolation != Isolation::ParallelSnapshot
    }

    /// Repairs the misses of the current order, and returns whether there were any.
    pub(super) fn repair_misses(
        &mut self,
        checked: &mut Option<Checked>,
    ) -> Result<bool, Interrupt> {
        let certain = self.evidence.reads_from(self.table);
        let chosen = (!self.evidence.ambiguity.is_empty()).then(|| self.chosen_reads(certain));
        let none = Conditions::default();
        let (reads, conditions) = chosen.as_ref().map_or((certain, &none), |it| (&it.0, &it.1));
        let mut round = Round::of(self.table, reads, &self.solver.order, checked.take().as_ref());
        let mut has_missed = false;
        while let Some(misses) = round.next_batch() {
            has_missed |= !misses.is_empty();
            for miss in misses {
                self.repair(miss, &mut round, reads, conditions).or_else(Interrupt::resume)?;
            }
            self.solver.order.work += std::mem::take(&mut round.work);
            self.solver.check_budget()?;
        }
        self.solver.order.moved.clear();
        *checked = self.is_visibility_fixed().then(|| round.finish());
        Ok(has_missed)
    }

    /// Moves the missed write before the version that was read, or else reverses a choice that makes it
    /// visible. Does nothing if an earlier repair has done either.
    fn repair(
        &mut self,
        miss: Miss,
        round: &mut Round<'_>,
        reads: &ReadsFrom,
        conditions: &Conditions,
    ) -> Result<(), Interrupt> {
        if miss.source.is_some_and(|source| self.solver.order.is_before(miss.missed, source)) {
            return Ok(());
        }
        let (mut assumed, mut origin) = (Vec::new(), Origin::Miss(miss));
        if !self.is_visibility_fixed() {
            let path = round.path(miss);
            for &(from, to, is_overwrite) in &path {
                if is_overwrite && self.solver.order.is_before(to, from) {
                    return Ok(());
                }
                assumed.extend(if is_overwrite {
                    Some(self.solver.before(from, to))
                } else {
                    self.condition(miss, (from, to), reads, conditions)
                });
            }
            assumed.extend(conditions.of(&miss.read, miss.source));
            origin = Origin::Rule(transactions(miss, &path).collect());
        }
        let mut literals = Literals::new();
        for literal in assumed {
            self.solver.decide(literal)?;
            if self.solver.value(literal) == Some(false) {
                return Ok(());
            }
            literals.extend((!literals.contains(&!literal)).then_some(!literal));
        }
        let repair = miss.source.map(|source| self.solver.before(miss.missed, source));
        literals.extend(repair.filter(|it| !literals.contains(it)));
        self.solver.satisfy(literals, origin)
    }

    /// Returns the choice by which `to` sees `from` on the way of `miss`; `None` if it needs none.
    fn condition(
        &self,
        miss: Miss,
        (from, to): (Txn, Txn),
        reads: &ReadsFrom,
        conditions: &Conditions,
    ) -> Option<Literal> {
        let level = self.view.level;
        let is_atomic = level.isolation != Isolation::MonotonicAtomicView;
        if is_atomic && self.table.client_order(from, to).is_some_and(|it| it <= level.order) {
            return None;
        }
        let earlier = reads.reads.get(to).iter().filter(|it| is_atomic || it.step < miss.read.step);
        let showing = earlier.filter(|read| reads.sources(read).contains(&from));
        let literals = showing.map(|read| conditions.of(read, Some(from)));
        literals.min_by_key(Option::is_some).expect("a read shows the writer")
    }

    /// Returns the transactions through which the readers of `misses` see the missed writes. *Requires*
    /// fixed visibility, unless there are none.
    pub(super) fn paths_of(&self, misses: &[Miss]) -> Vec<Txn> {
        if misses.is_empty() {
            return Vec::new();
        }
        let reads = self.evidence.reads_from(self.table);
        let mut round = Round::of(self.table, reads, &self.solver.order, None);
        let of = |miss: &Miss| transactions(*miss, &round.path(*miss)).collect::<Vec<_>>();
        misses.iter().flat_map(of).collect()
    }
}

fn transactions(miss: Miss, path: &[(Txn, Txn, bool)]) -> impl Iterator<Item = Txn> {
    path.iter().map(|hop| hop.1).chain([miss.missed]).chain(miss.source)
}
