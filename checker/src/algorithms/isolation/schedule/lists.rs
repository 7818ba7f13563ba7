//! Chooses the writers of a list with repeated elements.
//!
//! Each position of the longest read gets a writer, from the front. The edges that a list with unique
//! elements has in the graph then hold on the condition of these choices.

use super::Search;
use super::choices::Choice;
use super::clause::{Literal, Literals, Origin, Slot};
use super::solver::Interrupt;
use crate::algorithms::isolation::ambiguity::{AmbiguousList, Appender};
use crate::algorithms::isolation::table::Txn;
use crate::level::Isolation;

impl<'a> Search<'a> {
    /// Chooses the transaction whose appends start at `position` of the list with `index`, unless those of
    /// the previous one cover it. `reader` shows that position.
    pub(super) fn choose_appender(
        &mut self,
        index: u32,
        position: u32,
        reader: Txn,
    ) -> Result<Option<Choice>, Interrupt> {
        let (slot, position) = (Slot::Element { list: index, position }, position as usize);
        let (list, index) = (&self.evidence.ambiguity.lists[index as usize].1, index as usize);
        let previous = self.chains[index].last().copied();
        if previous.is_some_and(|choice| choice.end > position) {
            return Ok(None);
        }
        let (appender, literal) = self.fill(list, index, slot, position)?;
        self.follow(list, previous, appender, position, &[literal])?;
        let (writer, end) = (appender.txn, position + appender.values.len());
        if self.view.level.isolation != Isolation::ReadUncommitted {
            let readers = list.reads_at(end).map(|read| read.access.txn).chain([reader]);
            for reader in readers.filter(|reader| *reader != writer) {
                self.require_edge(&[literal], self.view.commit(writer), reader)?;
            }
        }
        let choice = Choice { slot, writer, literal, end };
        if end >= list.elements.len() {
            self.add_unseen(list, &[&self.chains[index][..], &[choice]].concat())?;
        }
        self.chains[index].push(choice);
        Ok(Some(choice))
    }

    /// Makes an appender fill `slot`: the earliest in the order that fills no other.
    fn fill(
        &mut self,
        list: &'a AmbiguousList,
        index: usize,
        slot: Slot,
        position: usize,
    ) -> Result<(&'a Appender, Literal), Interrupt> {
        let (view, chain) = (self.view, &self.chains[index]);
        if self.solver.fillers(slot, true).next().is_none() {
            let all = list.appenders_at(position).iter().map(|index| &list.appenders[*index]);
            self.solver.order.work += all.len();
            let fitting = all.filter(|it| list.fits(it, position, view.level.isolation));
            let mut writers: Vec<Txn> = fitting.map(|it| it.txn).collect();
            let label = |txn: Txn| self.solver.order.label(view.commit(txn));
            let after = chain.last().map_or(0, |choice| label(choice.writer));
            let is_taken =
                |txn: Txn| label(txn) <= after && chain.iter().rev().any(|it| it.writer == txn);
            writers.sort_by_cached_key(|txn| label(*txn));
            let excluded: Vec<Txn> = self.solver.fillers(slot, false).map(|it| it.0).collect();
            let open: Vec<Txn> =
                writers.iter().copied().filter(|it| !excluded.contains(it)).collect();
            if let [first, _, ..] = open[..] {
                let writer = open.into_iter().find(|txn| !is_taken(*txn)).unwrap_or(first);
                let literal = self.solver.fills(slot, writer);
                self.solver.decide(literal)?;
            } else {
                let all = writers.iter().map(|writer| self.solver.fills(slot, *writer));
                let literals = all.chain(chain.last().map(|choice| !choice.literal)).collect();
                self.solver.satisfy(literals, Origin::Candidates(slot))?;
            }
        }
        let (writer, literal) = self.solver.fillers(slot, true).next().expect("one was made true");
        Ok((&list.appenders[list.appenders.partition_point(|it| it.txn < writer)], literal))
    }

    /// Adds that `appender` follows the `previous` choice and the reads that end at `position`, if the
    /// `conditions` hold.
    fn follow(
        &mut self,
        list: &AmbiguousList,
        previous: Option<Choice>,
        appender: &Appender,
        position: usize,
        conditions: &[Literal],
    ) -> Result<(), Interrupt> {
        let (view, txn) = (self.view, appender.txn);
        if let Some(choice) = previous {
            let mut all = Literals::from(conditions);
            all.extend((!conditions.contains(&choice.literal)).then_some(choice.literal));
            let to = if appender.reads_back { txn } else { view.overwrite(txn) };
            self.require_edge(&all, view.commit(choice.writer), to)?;
        }
        let isolation = view.level.isolation;
        for read in list.reads_at(position).filter(|read| read.own == 0 && read.access.txn != txn) {
            if isolation.implies(Isolation::Prefix)
                || isolation == Isolation::CursorStability && read.is_updater
            {
                self.require_edge(conditions, read.access.txn, view.commit(txn))?;
            }
        }
        Ok(())
    }

    /// Puts the appenders of `list` that are not in its complete `chain` behind those that are.
    fn add_unseen(&mut self, list: &AmbiguousList, chain: &[Choice]) -> Result<(), Interrupt> {
        let latest = chain[chain.len() - 1];
        let mut seen: Vec<Txn> = chain.iter().map(|choice| choice.writer).collect();
        seen.sort_unstable();
        for appender in list.appenders.iter().filter(|it| seen.binary_search(&it.txn).is_err()) {
            // It is unseen as long as others cover the positions that it fits.
            let fits = |position: &usize| list.fits(appender, *position, self.view.level.isolation);
            let covering = (0..list.elements.len()).filter(fits);
            let covering =
                covering.map(|at| chain[chain.partition_point(|it| it.end <= at)].literal);
            let mut conditions: Vec<Literal> = covering.chain([latest.literal]).collect();
            conditions.dedup();
            self.solver.order.work += list.elements.len();
            self.follow(list, Some(latest), appender, latest.end, &conditions)?;
        }
        Ok(())
    }
}
