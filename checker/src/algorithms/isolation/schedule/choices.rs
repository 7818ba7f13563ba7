//! Chooses the writes that ambiguous reads saw.
//!
//! A read of a register gets one source, which commits before it. A position of a list gets one writer. Slots
//! are filled in the order of time, so that a conflict is about recent choices. A choice is a decision of the
//! solver, and is made again after it was taken back.

use hashbrown::HashMap;

use super::Search;
use super::clause::{Literal, Literals, Origin, Slot};
use super::solver::Interrupt;
use crate::algorithms::isolation::ambiguity::has_fresh_reads;
use crate::algorithms::isolation::graph::Vertex;
use crate::algorithms::isolation::reads_from::{Read, ReadsFrom};
use crate::algorithms::isolation::table::{Access, Txn};
use crate::algorithms::isolation::versions::{INITIAL, Repeated};
use crate::level::Isolation;

/// How many candidates of each kind are compared for a read that is filled in advance.
const CANDIDATES_COMPARED: usize = 3;

/// A slot that is filled, with all edges that follow.
#[derive(Clone, Copy)]
pub(super) struct Choice {
    pub(super) slot: Slot,
    pub(super) writer: Txn,
    pub(super) literal: Literal,
    /// In a list, the position behind the appends of the writer.
    pub(super) end: usize,
}

/// A choice that is in force.
pub(super) struct Made {
    choice: Choice,
    /// The index of its slot among those that are filled in advance.
    index: usize,
    /// The number of decisions that the choice and its edges may depend on.
    level: usize,
}

/// The literals that make reads show writers.
#[derive(Default)]
pub(super) struct Conditions {
    /// For lists by key and writer, and for registers by reader and step. Never iterated.
    lists: HashMap<(u32, Txn), Literal>,
    registers: HashMap<(Txn, u16), Literal>,
}

impl Conditions {
    /// Returns the literal on which `read` shows `writer`, or the initial version; `None` if that is certain.
    pub(super) fn of(&self, read: &Read, writer: Option<Txn>) -> Option<Literal> {
        let of_list = || self.lists.get(&(read.key, writer?));
        self.registers.get(&(read.txn, read.step)).or_else(of_list).copied()
    }
}

impl Search<'_> {
    /// Returns the slots to fill in advance, each with a transaction that reads it: those of lists, and those
    /// of reads that need not return the latest write.
    pub(super) fn slots(&self) -> Vec<(Slot, Txn)> {
        let (ambiguity, isolation) = (&self.evidence.ambiguity, self.view.level.isolation);
        let (label, mut slots) = (|txn: &Txn| self.solver.order.label(*txn), Vec::new());
        for (list, (_, ambiguous)) in (0..).zip(&ambiguity.lists) {
            let mut readers = vec![None; ambiguous.elements.len() + 1];
            for read in &ambiguous.reads {
                let earliest = &mut readers[read.base + read.own];
                *earliest = earliest.iter().copied().chain([read.access.txn]).min_by_key(label);
            }
            let mut earliest = None;
            for position in (0..ambiguous.elements.len() as u32).rev() {
                earliest =
                    earliest.into_iter().chain(readers[position as usize + 1]).min_by_key(label);
                slots.extend(earliest.map(|reader| (Slot::Element { list, position }, reader)));
            }
        }
        if isolation != Isolation::ReadUncommitted && !isolation.implies(Isolation::Prefix) {
            let reads = ambiguity.register_reads.iter();
            slots.extend(
                reads.map(|&(reader, register, read)| (Slot::Read { register, read }, reader)),
            );
        }
        slots.sort_by_cached_key(|(slot, reader)| (label(reader), *slot));
        slots
    }

    /// Fills those of `slots` that have no choice in force. Returns whether there were any.
    pub(super) fn choose_all(&mut self, slots: &[(Slot, Txn)]) -> Result<bool, Interrupt> {
        let mut has_chosen = false;
        'restart: loop {
            let lowest = std::mem::replace(&mut self.solver.lowest_level, usize::MAX);
            while let Some(made) = self.chosen.pop_if(|made| made.level > lowest) {
                if let Slot::Element { list, .. } = made.choice.slot {
                    self.chains[list as usize].pop();
                }
            }
            let next = self.chosen.last().map_or(0, |made| made.index + 1);
            for (index, &(slot, reader)) in (next..).zip(&slots[next..]) {
                let result = match slot {
                    Slot::Read { .. } => self.choose_read(slot, reader).map(Some),
                    Slot::Element { list, position } => {
                        self.choose_appender(list, position, reader)
                    }
                };
                has_chosen |= !matches!(result, Ok(None));
                let level = self.solver.level();
                match result {
                    Ok(choice) => {
                        self.chosen.extend(choice.map(|choice| Made { choice, index, level }));
                    }
                    Err(Interrupt::Backtracked) => continue 'restart,
                    Err(end) => return Err(end),
                }
            }
            return Ok(has_chosen);
        }
    }

    /// Gives a read the source that it had, or else the latest before it in the order.
    fn choose_read(&mut self, slot: Slot, reader: Txn) -> Result<Choice, Interrupt> {
        if let Some(previous) = self.previous_sources.get(&slot)
            && self.solver.fillers(slot, true).next().is_none()
        {
            let literal = self.solver.fills(slot, *previous);
            self.solver.decide(literal)?;
        }
        let cost = |search: &Search<'_>, source: Txn| {
            let order = &search.solver.order;
            match source {
                INITIAL => (0, u64::MAX),
                _ if order.is_before(source, reader) => (0, !order.label(source)),
                _ => (1, order.label(source)),
            }
        };
        let (writer, literal) = self.choose_source(slot, CANDIDATES_COMPARED, cost)?;
        self.previous_sources.insert(slot, writer);
        Ok(Choice { slot, writer, literal, end: 0 })
    }

    /// Makes a source fill the `slot` of a read, and commit before it. Of the nearest `limit` of each kind
    /// that are not ruled out, it has the least `cost`.
    pub(super) fn choose_source(
        &mut self,
        slot: Slot,
        limit: usize,
        cost: impl Fn(&Search<'_>, Txn) -> (u64, u64),
    ) -> Result<(Txn, Literal), Interrupt> {
        let Slot::Read { register, read } = slot else {
            unreachable!("it is a slot of a register")
        };
        let register = &self.evidence.ambiguity.registers[register as usize].1;
        let read = &register.reads[read as usize].0;
        if self.solver.fillers(slot, true).next().is_none() {
            let mut excluded: Vec<Txn> = self.solver.fillers(slot, false).map(|it| it.0).collect();
            excluded.sort_unstable();
            let open = self.open_sources(&register.repeated, read, limit, &excluded);
            self.solver.order.work += 2 * excluded.len() + 8 * open.len();
            if open.len() > 1 {
                let best = open.into_iter().min_by_key(|source| cost(self, *source));
                let literal = self.solver.fills(slot, best.expect("there are several"));
                self.solver.decide(literal)?;
            } else {
                let all =
                    open.iter().chain(&excluded).map(|it| self.solver.fills(slot, *it)).collect();
                self.solver.satisfy(all, Origin::Candidates(slot))?;
            }
        }
        let (source, literal) = self.solver.fillers(slot, true).next().expect("one was made true");
        if source != INITIAL {
            self.require_edge(&[literal], self.view.commit(source), read.txn)?;
        }
        Ok((source, literal))
    }

    /// Returns some candidates of `read` that are not `excluded`; all of them if there are fewer than two.
    fn open_sources(
        &self,
        repeated: &Repeated,
        read: &Access,
        limit: usize,
        excluded: &[Txn],
    ) -> Vec<Txn> {
        let (table, is_fresh) = (self.table, has_fresh_reads(self.view.level));
        let is_open = |source: Txn| excluded.binary_search(&source).is_err();
        // An unanswered writer that earlier reads have seen could only move here by undoing their repairs.
        let label = |txn: Txn| self.solver.order.label(self.view.commit(txn));
        let hidden = repeated.overwriter(table, read).map_or(0, label);
        let is_at_hand = |it: Txn| {
            is_open(it) && (it == INITIAL || label(it) > hidden || table.entry(it).is_ok())
        };
        let at_hand: Vec<Txn> =
            repeated.candidates(table, read, is_fresh, limit, is_at_hand).collect();
        if at_hand.len() > 1 {
            at_hand
        } else {
            repeated.candidates(table, read, is_fresh, limit, is_open).collect()
        }
    }

    /// Adds that `from` comes before `to` if all `conditions`, which are true, hold.
    pub(super) fn require_edge(
        &mut self,
        conditions: &[Literal],
        from: Vertex,
        to: Vertex,
    ) -> Result<(), Interrupt> {
        let mut literals: Literals = conditions.iter().map(|it| !*it).collect();
        literals.extend((from != to).then(|| self.solver.before(from, to)));
        self.solver.satisfy(literals, Origin::Rule([].into_iter().collect()))
    }

    /// Returns the reader, the step and the writer of each read of a register whose source was chosen.
    pub(super) fn chosen_sources(&self) -> Vec<(Txn, u16, Option<Txn>)> {
        let source = |choice: &Choice| {
            let Slot::Read { register, read } = choice.slot else { return None };
            let (read, _) =
                self.evidence.ambiguity.registers[register as usize].1.reads[read as usize];
            Some((read.txn, read.step, Some(choice.writer).filter(|it| *it != INITIAL)))
        };
        self.chosen.iter().filter_map(|made| source(&made.choice)).collect()
    }

    /// Returns `certain` with the reads as they are chosen now, and the conditions of these.
    pub(super) fn chosen_reads(&self, certain: &ReadsFrom) -> (ReadsFrom, Conditions) {
        let (ambiguity, mut keys) = (&self.evidence.ambiguity, certain.keys.clone());
        let mut conditions = Conditions::default();
        for (key, list) in &ambiguity.lists {
            let reads = list.reads.iter().map(|read| Read::of_list(*key, &read.access, read.base));
            (keys[*key].writers, keys[*key].reads) = (Vec::new(), reads.collect());
        }
        for Choice { slot, writer, literal, end } in self.chosen.iter().map(|made| made.choice) {
            match slot {
                Slot::Read { register, read } => {
                    let (key, register) = &ambiguity.registers[register as usize];
                    let access = &register.reads[read as usize].0;
                    let source = Some(writer).filter(|it| *it != INITIAL);
                    keys[*key].reads.push(Read::of_register(*key, access, source));
                    conditions.registers.insert((access.txn, access.step), literal);
                }
                Slot::Element { list, .. } => {
                    let (key, list) = &ambiguity.lists[list as usize];
                    let writers = &mut keys[*key].writers;
                    writers.resize(end, writer);
                    if end >= list.elements.len() {
                        writers.extend(list.appenders.iter().map(|it| it.txn));
                    }
                    conditions.lists.insert((*key as u32, writer), literal);
                }
            }
        }
        (ReadsFrom::of_keys(self.table, keys), conditions)
    }
}
