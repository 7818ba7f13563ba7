//! The bad patterns of causal consistency, which no causally consistent store can produce.
//!
//! Let co be the causal order: the order of each session, and every write before its readers,
//! transitively. If every value read was written once, a history is *causally consistent* (CC)
//! exactly if it has none of the first four patterns, and *causally convergent* (CCv: all sessions
//! also agree on one order of writes) exactly if it has none of the five:
//!
//! ```text
//! CyclicCO         a step causes itself
//! ThinAirRead      a read of a value that no operation wrote
//! WriteCOInitRead  w →co r     r returned the initial state, though w wrote its key
//! WriteCORead      w1 →co w2 →co r     r returned w1, though w2 wrote the same key
//! CyclicCF         co with every overwrite (w2 before w1, where w2 →co r and r returned w1) is a cycle
//! ```
//!
//! Every WriteCORead is also a CyclicCF, so CyclicCF is sought only in a history without
//! WriteCORead.
//!
//! Causal *memory* (WriteHBInitRead, CyclicHB) is not checked. Its happened-before relation is
//! different for every operation and must be saturated to a fixed point, which takes cubic time or
//! more.
//!
//! Source: Bouajjani, Enea, Guerraoui and Hamza, POPL 2017, Table 2 and Theorems 4 and 5.

use hashbrown::{HashMap, HashSet};

use crate::AnomalyKind;
use crate::algorithms::orders::causality::{
    Arbitration, EXPLAINED, Overwrite, Pasts, arbitrate, overwriting_writes, overwritten_reads,
    uninitialized_reads,
};
use crate::algorithms::orders::graph::Graph;
use crate::algorithms::orders::past::path;
use crate::algorithms::orders::registers::{Registers, Source};
use crate::algorithms::orders::sorting::{Cycle, causal_order, is_sequential};
use crate::algorithms::orders::telling::{self, Telling};
use crate::event::Function;
use crate::finding::Anomaly;
use crate::ledger::Entry;
use crate::search::{Budget, Spent};

/// The causal consistency model to check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Causal {
    /// Effects are never visible without their causes.
    Consistency,
    /// In addition, all sessions agree on one order of the writes.
    Convergence,
}

/// Returns every bad pattern in `registers`, the first for each key, or why the check stopped early.
pub(crate) fn bad_patterns(
    registers: &Registers<'_>,
    promise: Causal,
    budget: &Budget,
) -> Result<Vec<Anomaly>, Spent> {
    let mut anomalies = thin_air_reads(registers);
    let order = match causal_order(registers) {
        Ok(order) => order,
        Err(cycle) => {
            anomalies.push(cyclic_co(registers, &cycle));
            return Ok(anomalies);
        }
    };
    if is_sequential(registers, &order) {
        return Ok(anomalies);
    }
    let pasts = Pasts::causal(registers, &order);
    let reads = uninitialized_reads(&pasts, budget)?;
    anomalies.extend(reads.into_iter().map(|read| write_co_init_read(registers, read)));
    let reads = overwritten_reads(&pasts, budget)?;
    anomalies.extend(reads.iter().map(|read| write_co_read(registers, &pasts, *read)));
    if promise == Causal::Convergence && reads.is_empty() {
        let mut conflicts = Conflicts::within_sessions(registers);
        if let Arbitration::Cyclic(found) = arbitrate(&pasts, &order, conflicts.edges(), budget)? {
            conflicts.overwrites.extend(found);
            anomalies.extend(conflicts.cycles());
        }
    }
    Ok(anomalies)
}

/// Returns all steps with causes before effects, and such that every read returns the last write of
/// its past. `None` if no such order was found. *Requires* that `order` has causes before effects.
pub(crate) fn convergent_order(
    registers: &Registers<'_>,
    order: &[u32],
    budget: &Budget,
) -> Option<Vec<u32>> {
    if is_sequential(registers, order) {
        return Some(order.to_vec());
    }
    let edges = Conflicts::within_sessions(registers).edges();
    match arbitrate(&Pasts::causal(registers, order), order, edges, budget).ok()? {
        Arbitration::Order(order) => Some(order),
        Arbitration::Cyclic(_) => None,
    }
}

/// Returns the first read of each key whose value no operation can have written.
pub(crate) fn thin_air_reads(registers: &Registers<'_>) -> Vec<Anomaly> {
    let ledger = registers.ledger();
    let mut keys = HashSet::new();
    let firsts = registers.thin_air.iter().filter(|read| keys.insert(ledger.entry(**read).key));
    firsts.take(EXPLAINED).map(|read| thin_air_read(registers, *read)).collect()
}

fn thin_air_read(registers: &Registers<'_>, read: u32) -> Anomaly {
    let ledger = registers.ledger();
    let asked = ledger.entry(read);
    let pair = ledger.words().members(asked.argument);
    let found = pair.and_then(|pair| pair.first().copied()).unwrap_or(asked.reply);
    let value = crate::histories::prose::shorten(&ledger.value(found));
    let writes = |entry: &Entry| {
        let pair = ledger.words().members(entry.argument);
        let swaps = *ledger.function(entry) == Function::Cas;
        let left =
            if swaps { pair.and_then(|pair| pair.get(1).copied()) } else { Some(entry.argument) };
        entry.key == asked.key && ledger.was_declined(entry) && left == Some(found)
    };
    let failed = ledger.entries().iter().position(writes).map(|number| number as u32);
    let step = registers.steps.binary_search_by_key(&read, |step| step.entry);
    let step = step.expect("every read with a reply is a step") as u32;
    telling::anomaly_beside(registers, AnomalyKind::ThinAirRead, [step], failed, |telling| {
        let reader = telling.label(step);
        match failed.map(|failed| telling.label_of_entry(failed)) {
            Some(failed) => format!(
                "Then {failed} failed, so it never took effect. However {reader} returned \
                 {value}, and no other operation wrote it: a contradiction."
            ),
            None => format!(
                "However {reader} returned {value}, which no operation ever wrote: a contradiction."
            ),
        }
    })
}

/// Explains steps that cause themselves.
pub(crate) fn cyclic_co(registers: &Registers<'_>, Cycle(cycle): &Cycle) -> Anomaly {
    telling::anomaly(registers, AnomalyKind::CyclicCO, cycle.iter().copied(), |telling| {
        let (first, last) = (cycle[0], cycle[cycle.len() - 1]);
        if first == last {
            let label = telling.label(first);
            return format!(
                "However {label} read {}, which only {label} itself wrote: a contradiction.",
                telling.value(first)
            );
        }
        format!(
            "Then {}. However {}: a contradiction.",
            telling.causes(cycle),
            telling.cause(last, first)
        )
    })
}

fn write_co_init_read(registers: &Registers<'_>, read: u32) -> Anomaly {
    let key = registers.step(read).key;
    let is_goal = |step: u32| registers.step(step).key == key && registers.step(step).writes;
    let path = path(registers, read, is_goal).expect("the read has a write in its past");
    telling::anomaly(registers, AnomalyKind::WriteCOInitRead, path.iter().copied(), |telling| {
        let (write, reader) = (telling.label(path[0]), telling.label(read));
        format!(
            "Then {}. So {write} is in the past of {reader}. However {reader} returned {}, the \
             key's initial value: a contradiction.",
            telling.causes(&path),
            telling.value(read)
        )
    })
}

/// Explains a read of an overwritten value.
fn write_co_read(registers: &Registers<'_>, pasts: &Pasts<'_, '_>, read: u32) -> Anomaly {
    let kept = registers.found(read).expect("a read of an overwritten value has a source");
    let between = overwriting_writes(pasts, kept);
    // Of the writes in between, takes one with the fewest steps to the read.
    let lost_to_read = path(registers, read, |step| between.contains(&step))
        .expect("a write in between is in the past of the read");
    let lost = lost_to_read[0];
    let kept_to_lost =
        path(registers, lost, |step| step == kept).expect("the lost write follows the kept one");
    let steps = kept_to_lost.iter().chain(&lost_to_read).copied();
    telling::anomaly(registers, AnomalyKind::WriteCORead, steps, |telling| {
        let (kept_label, lost_label, reader) =
            (telling.label(kept), telling.label(lost), telling.label(read));
        let through: Vec<u32> = kept_to_lost.iter().chain(&lost_to_read[1..]).copied().collect();
        format!(
            "Then {}. So {kept_label} was overwritten by {lost_label} in the past of {reader}. However \
             {reader} returned {}, the value of {kept_label}: a contradiction.",
            telling.causes(&through),
            telling.value(read)
        )
    })
}

/// The causal order with the overwrites that are known.
struct Conflicts<'r, 'l> {
    registers: &'r Registers<'l>,
    overwrites: Vec<Overwrite>,
}

impl<'r, 'l> Conflicts<'r, 'l> {
    /// Begins with the reads that return another version than their session had last accessed. For
    /// a single key, these imply all other overwrites.
    fn within_sessions(registers: &'r Registers<'l>) -> Conflicts<'r, 'l> {
        let mut overwrites = Vec::new();
        let mut latest = vec![None; registers.keys.len()];
        for by in registers.sessions.iter().flatten().copied() {
            let step = registers.step(by);
            let latest = &mut latest[step.key as usize];
            if let (Some((session, lost)), Source::Of(kept)) = (*latest, step.reads)
                && session == step.session
                && lost != kept
            {
                overwrites.push(Overwrite { lost, kept, by });
            }
            if let Some(write) =
                registers.left(by).filter(|_| step.writes || step.reads != Source::Initial)
            {
                *latest = Some((step.session, write));
            }
        }
        Conflicts { registers, overwrites }
    }

    /// Returns the order of each session, every write before its readers, and the overwrites.
    fn edges(&self) -> Vec<(u32, u32)> {
        let sessions = self.registers.sessions.iter().flat_map(|steps| steps.windows(2));
        let sources =
            (0..).zip(&self.registers.steps).filter_map(|(read, step)| match step.reads {
                Source::Of(write) => Some((write, read)),
                _ => None,
            });
        let overwrites = self.overwrites.iter().map(|it| (it.lost, it.kept));
        sessions.map(|pair| (pair[0], pair[1])).chain(sources).chain(overwrites).collect()
    }

    /// Explains the first cycles.
    fn cycles(mut self) -> Vec<Anomaly> {
        // The causal order already has what a write follows.
        self.overwrites.retain(|it| it.by != it.kept);
        let graph = Graph::of(self.registers.steps.len(), &self.edges());
        let cycles = graph.cycles(|_| true, self.registers.few_of_each_key());
        let reads = self.overwrites.iter().map(|it| ((it.lost, it.kept), it.by)).collect();
        cycles.into_iter().take(EXPLAINED).map(|cycle| self.cyclic_cf(cycle, &reads)).collect()
    }

    /// Explains `cycle`. `reads` maps each overwrite to a read that proves it.
    fn cyclic_cf(&self, cycle: Vec<u32>, reads: &HashMap<(u32, u32), u32>) -> Anomaly {
        let cycle = self.without_detours(cycle);
        let edges: Vec<(u32, u32)> =
            (0..cycle.len()).map(|at| (cycle[at], cycle[(at + 1) % cycle.len()])).collect();
        let is_cause = |first: u32, second: u32| {
            self.registers.is_session_order(first, second)
                || self.registers.step(second).reads == Source::Of(first)
        };
        let proofs: Vec<Option<Vec<u32>>> = edges
            .iter()
            .map(|&(first, second)| {
                let read = if is_cause(first, second) { None } else { reads.get(&(first, second)) };
                read.and_then(|read| path(self.registers, *read, |step| step == first))
            })
            .collect();
        let steps = cycle.iter().chain(proofs.iter().flatten().flatten()).copied();
        telling::anomaly(self.registers, AnomalyKind::CyclicCF, steps, |telling| {
            let mut told: Vec<String> = edges
                .iter()
                .zip(&proofs)
                .map(|(edge, proof)| told(telling, *edge, proof.as_deref()))
                .collect();
            let last = told.pop().unwrap_or_default();
            format!("Then {}. However {last}: a contradiction.", told.join("; "))
        })
    }

    /// Removes steps from `cycle` if their neighbours belong to the same session in the right
    /// order.
    fn without_detours(&self, mut cycle: Vec<u32>) -> Vec<u32> {
        let mut at = 0;
        while cycle.len() > 2 && at < cycle.len() {
            let (middle, after) = ((at + 1) % cycle.len(), (at + 2) % cycle.len());
            if self.registers.is_session_order(cycle[at], cycle[after]) {
                cycle.remove(middle);
                at = at.saturating_sub(2);
            } else {
                at += 1;
            }
        }
        cycle
    }
}

/// Explains why the first step of `edge` comes before the second: a cause, or an overwrite with its
/// `proof`.
fn told(telling: &Telling<'_, '_>, edge: (u32, u32), proof: Option<&[u32]>) -> String {
    let Some(proof) = proof else { return telling.cause(edge.0, edge.1) };
    let read = proof[proof.len() - 1];
    let (lost, kept, reader) = (telling.label(edge.0), telling.label(edge.1), telling.label(read));
    format!(
        "{lost} comes before {kept}, because {lost} is in the past of {reader} ({}), which returned {}, \
         the value of {kept}",
        telling.causes(proof),
        telling.value(read)
    )
}
