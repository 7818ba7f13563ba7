//! Puts steps and the reasons for their order into words.
//!
//! Every sentence describes one edge: a step comes before another because one session ran both,
//! because one read from the other, or because a read returned one and not the other.

use std::cell::LazyCell;
use std::collections::VecDeque;

use hashbrown::{HashMap, HashSet};

use crate::AnomalyKind;
use crate::algorithms::orders::graph::Graph;
use crate::algorithms::orders::registers::{Registers, Source};
use crate::finding::Anomaly;
use crate::histories::prose::{LabelledOperations, enumerate, shorten};
use crate::operation::Operation;

/// The steps of one proof, with their labels.
pub(crate) struct Telling<'t, 'l> {
    registers: &'t Registers<'l>,
    cast: LabelledOperations<'t>,
}

/// Builds an anomaly of this `kind` from `steps`; `because` returns the explanation that follows their
/// introduction. For unanswered steps, the operations that read from them are added, to prove that
/// they happened.
pub(crate) fn anomaly(
    registers: &Registers<'_>,
    kind: AnomalyKind,
    steps: impl IntoIterator<Item = u32>,
    because: impl FnOnce(&Telling<'_, '_>) -> String,
) -> Anomaly {
    anomaly_beside(registers, kind, steps, None, because)
}

/// Builds an anomaly like [`anomaly`], with an additional entry that is no step because it failed.
pub(crate) fn anomaly_beside(
    registers: &Registers<'_>,
    kind: AnomalyKind,
    steps: impl IntoIterator<Item = u32>,
    failed: Option<u32>,
    because: impl FnOnce(&Telling<'_, '_>) -> String,
) -> Anomaly {
    let mut steps: Vec<u32> = steps.into_iter().collect();
    let shown = shown(registers, &steps);
    steps.extend(shown.iter().map(|(_, reader)| *reader));
    let entries = steps.iter().map(|step| registers.step(*step).entry).chain(failed);
    let operations: Vec<Operation> =
        entries.map(|entry| registers.ledger().operation(entry)).collect();
    let telling = Telling { registers, cast: LabelledOperations::new(&operations) };
    let witness = telling.cast.witness();
    // If the steps belong to several keys, the key of the last one counts.
    let key = witness.last().and_then(|operation| operation.key.clone());
    let mut sentences = vec![telling.cast.introduction()];
    sentences.extend(shown.iter().map(|(crashed, reader)| {
        let (crashed, reader) = (telling.label(*crashed), telling.label(*reader));
        format!("{crashed} happened, because {reader} read from it.")
    }));
    sentences.push(because(&telling));
    Anomaly::new(kind, key, witness, sentences.join(" "))
}

/// Returns the reads that prove that unanswered `steps` happened: for each, a chain of readers up
/// to one that was answered.
fn shown(registers: &Registers<'_>, steps: &[u32]) -> Vec<(u32, u32)> {
    let readers = LazyCell::new(|| {
        let reads = 0..registers.steps.len() as u32;
        let edges: Vec<_> = reads.filter_map(|read| Some((registers.found(read)?, read))).collect();
        Graph::of(registers.versions(), &edges)
    });
    let members: HashSet<u32> = steps.iter().copied().collect();
    let mut shown = Vec::new();
    for step in steps.iter().filter(|step| !registers.entry(**step).is_ok()) {
        let among = |(_, reader): &(u32, u32)| members.contains(reader);
        let chain = chain_to_answer(registers, &readers, *step);
        // If the proof already contains the read, it need not be repeated.
        if !(chain.len() == 1 && among(&chain[0])) {
            shown.extend(chain);
        }
    }
    shown.sort_unstable();
    shown.dedup();
    shown
}

/// Returns the shortest chain of readers from an unanswered step to one that was answered.
fn chain_to_answer(registers: &Registers<'_>, readers: &Graph, step: u32) -> Vec<(u32, u32)> {
    let (mut queue, mut sources) = (VecDeque::from([step]), HashMap::new());
    while let Some(last) = queue.pop_front() {
        if registers.entry(last).is_ok() {
            let link = |reader: u32| sources.get(&reader).map(|source| (*source, reader));
            return std::iter::successors(link(last), |(source, _)| link(*source)).collect();
        }
        // Each step has one source, so only the first can be reached twice.
        for reader in readers.successors(last).iter().filter(|reader| **reader != step) {
            sources.insert(*reader, last);
            queue.push_back(*reader);
        }
    }
    Vec::new()
}

impl Telling<'_, '_> {
    /// Returns the label of `step`.
    pub(crate) fn label(&self, step: u32) -> String {
        self.label_of_entry(self.registers.step(step).entry)
    }

    /// Returns the label of the operation with this entry.
    pub(crate) fn label_of_entry(&self, entry: u32) -> String {
        self.cast.label(&self.registers.ledger().operation(entry)).to_owned()
    }

    /// Names the process of a step: `process 3`.
    pub(crate) fn session(&self, step: u32) -> String {
        format!("process {}", self.registers.entry(step).process)
    }

    /// Formats the value that a read returned.
    pub(crate) fn value(&self, read: u32) -> String {
        let entry = self.registers.entry(read);
        let ledger = self.registers.ledger();
        let is_cas = self.registers.step(read).writes;
        let found = if is_cas { ledger.words().members(entry.argument) } else { None };
        let found = found.and_then(|pair| pair.first().copied()).unwrap_or(entry.reply);
        shorten(&ledger.value(found))
    }

    /// Explains a causal edge: `W1 comes before R1, because R1 read 1 from it`. *Requires* that
    /// both belong to one session, or that the first is the source of the second.
    pub(crate) fn cause(&self, first: u32, second: u32) -> String {
        let (before, after) = (self.label(first), self.label(second));
        if self.registers.step(second).reads == Source::Of(first) {
            let value = self.value(second);
            return format!("{before} comes before {after}, because {after} read {value} from it");
        }
        format!("{before} comes before {after}, because {} did it first", self.session(second))
    }

    /// Explains each edge of `path` in a part of one sentence.
    pub(crate) fn causes(&self, path: &[u32]) -> String {
        let edges: Vec<String> = path.windows(2).map(|ends| self.cause(ends[0], ends[1])).collect();
        enumerate(&edges)
    }
}
