//! Extends a counterexample until it is a violation by itself, whatever its register held at first.
//!
//! A checker assumes one initial value, and shows the fewest operations that contradict it. A lone read of 7 is such
//! a counterexample, but a register may have begun as 7. The operations that rule this out belong to the proof.

use hashbrown::{HashMap, HashSet};

use super::initial_value::{Access, Evidence, Order, UnknownInitial, unnamed_value};
use crate::algorithms::initial_value::{is_known, state_assumption};
use crate::canonical;
use crate::event::{Function, Value};
use crate::finding::{Anomaly, Finding, Verdict};
use crate::gaps::reason::Reason;
use crate::histories::prose::{LabelledOperations, shorten};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Entry, Ledger, Text};
use crate::operation::{Operation, Outcome};

/// The most initial values that are ruled out for one key. Each costs a check of the history.
const ROUNDS_MAX: usize = 8;

/// Larger counterexamples are left as they are.
const OPERATIONS_MAX: usize = 64;

/// The operations on one register, by their numbers in the ledger.
struct Register {
    entries: Vec<u32>,
    /// The update that was acknowledged first.
    first_update: Option<u32>,
}

type Registers = HashMap<Option<Text>, Register>;

/// An initial value under which a counterexample is no violation.
#[derive(Clone, Copy)]
struct Hypothesis<'h> {
    /// An operation of the counterexample that may have found it.
    reader: &'h Entry,
    value: Datum,
    /// Whether `value` stands for all values that no operation on the register names.
    is_unnamed: bool,
}

impl Hypothesis<'_> {
    fn describe(&self, ledger: &Ledger) -> String {
        let value = shorten(&ledger.value(self.value));
        if self.is_unnamed {
            format!("a value that no operation names (such as {value})")
        } else {
            value
        }
    }
}

impl UnknownInitial {
    /// Extends the counterexamples of `finding`, which is about `history`.
    pub(super) fn complete_counterexamples(&self, history: &History, finding: &mut Finding) {
        if finding.anomalies.is_empty() || is_known(history) {
            return;
        }
        let (ledger, registers) = (history.ledger(), registers(self, history.ledger()));
        self.rule_out_candidates(history, &registers, finding);
        // With real time, the candidates were all the initial values that there can be.
        if self.order == Order::Process {
            for anomaly in &mut finding.anomalies {
                self.add_assumption(ledger, &registers, anomaly);
            }
        }
    }

    /// States the assumption about initial values, if `anomaly` is a violation only under that.
    ///
    /// A value that is both initial and written would leave some checkers undecided. So a choice is the
    /// operation that saw the initial value, if any, and that operation finds nil instead.
    fn add_assumption(&self, ledger: &Ledger, registers: &Registers, anomaly: &mut Anomaly) {
        let (witness, mut choices) = (anomaly.witness.clone(), Vec::new());
        for (index, operation) in witness.iter().enumerate() {
            let key = operation.key.as_deref().and_then(|key| ledger.words().find(key));
            if matches!(operation.f, Function::Read | Function::Cas)
                && registers.get(&key).is_some_and(|it| !self.reveals_initial(ledger, it))
            {
                choices.extend([(key, None), (key, Some(index))]);
            }
        }
        state_assumption(anomaly, choices, |chosen| {
            let mut operations = witness.clone();
            for index in chosen.iter().filter_map(|(_, index)| *index) {
                find_nil(&mut operations[index]);
            }
            self.checker.check(&canonical::replay(&operations)).verdict()
        });
    }

    /// Whether an acknowledged operation found a value in `register` that no operation writes, such as nil.
    fn reveals_initial(&self, ledger: &Ledger, register: &Register) -> bool {
        let all =
            || register.entries.iter().filter_map(|it| self.access(ledger, ledger.entry(*it)));
        let written: HashSet<Datum> = all().filter_map(|it| it.written).collect();
        all()
            .filter(|it| it.entry.is_ok())
            .filter_map(|it| it.found)
            .any(|it| !written.contains(&it))
    }

    fn rule_out_candidates(&self, history: &History, registers: &Registers, finding: &mut Finding) {
        let ledger = history.ledger();
        let has_candidates = finding.reasons().contains(&Reason::InitialValue);
        let hypothesis =
            |anomaly: &Anomaly| self.hypothesis(ledger, registers, anomaly, has_candidates);
        let mut open: Vec<&mut Anomaly> = finding.anomalies.iter_mut().collect();
        for _ in 0..ROUNDS_MAX {
            let (mut explained, mut deferred) = (Vec::new(), Vec::new());
            let mut assumed = HashMap::new();
            for anomaly in open {
                let Some(hypothesis) = hypothesis(anomaly) else { continue };
                let key = hypothesis.reader.key;
                let first_update = registers[&key].first_update;
                if self.add_earlier_update(ledger, first_update, hypothesis, anomaly) {
                    continue;
                }
                // One check can assume only one value for each key.
                if *assumed.entry(key).or_insert(hypothesis.value) == hypothesis.value {
                    explained.push((anomaly, hypothesis));
                } else {
                    deferred.push(anomaly);
                }
            }
            if explained.is_empty() {
                return;
            }
            open = self.add_other_violations(history, explained);
            open.append(&mut deferred);
        }
    }

    fn hypothesis<'h>(
        &self,
        ledger: &'h Ledger,
        registers: &Registers,
        anomaly: &Anomaly,
        has_candidates: bool,
    ) -> Option<Hypothesis<'h>> {
        let entry = |operation: &Operation| {
            let at =
                ledger.entries().binary_search_by_key(&operation.invoked, |it| it.invoked as usize);
            let entry = &ledger.entries()[at.ok()?];
            (operation.f != Function::ReadReplica && registers.contains_key(&entry.key))
                .then_some(entry)
        };
        let mut entries: Vec<&Entry> = anomaly.witness.iter().map(entry).collect::<Option<_>>()?;
        if !(1..=OPERATIONS_MAX).contains(&entries.len()) {
            return None;
        }
        entries.sort_by_key(|it| it.invoked);
        let alone = canonical::replay(&anomaly.witness);
        let (finding, candidates) = self.check_with_candidates(&alone);
        let unnamed = |reader: &'h Entry| {
            let of_key = registers[&reader.key].entries.iter();
            let value =
                unnamed_value(of_key.filter_map(|it| self.access(ledger, ledger.entry(*it))));
            Hypothesis { reader, value, is_unnamed: true }
        };
        let mut accesses = entries.iter().filter_map(|it| self.access(ledger, it));
        let rules_out_nil =
            |access: &Access<'_>| self.observes_mismatches && access.mismatch == Some(Datum::Nil);
        match (finding.verdict(), candidates.first()) {
            (Verdict::Invalid, _) => None,
            (_, Some(candidate)) => {
                let at = alone.ledger().entries().iter().position(|it| *it == candidate.reader);
                let reader = entries[at?];
                if candidate.evidence == Evidence::Mismatch {
                    return Some(unnamed(reader));
                }
                let value = self.access(ledger, reader)?.found?;
                Some(Hypothesis { reader, value, is_unnamed: false })
            }
            // Without an acknowledged operation, the checker has skipped the key.
            (_, None)
                if !entries.iter().any(|it| it.is_ok())
                    && let Some(access) = accesses.clone().find(rules_out_nil) =>
            {
                Some(unnamed(access.entry))
            }
            // The checker has assumed another initial value than nil.
            (_, None) => {
                let may_find_nil = |access: &Access<'_>| {
                    access.found == Some(Datum::Nil)
                        || self.observes_mismatches
                            && access.mismatch.is_some_and(|it| !it.is_nil())
                };
                let reader = accesses.find(may_find_nil).filter(|_| has_candidates)?.entry;
                Some(Hypothesis { reader, value: Datum::Nil, is_unnamed: false })
            }
        }
    }

    /// Adds the register's `first_update`, if that has replaced the initial value in time. Returns whether it did.
    fn add_earlier_update(
        &self,
        ledger: &Ledger,
        first_update: Option<u32>,
        hypothesis: Hypothesis<'_>,
        anomaly: &mut Anomaly,
    ) -> bool {
        let Some(update) = first_update.filter(|it| ledger.entry(*it).precedes(hypothesis.reader))
        else {
            return false;
        };
        let update = ledger.operation(update);
        let cast = LabelledOperations::new(anomaly.witness.iter().chain([&update]));
        let witness = cast.witness();
        if self.check_with_candidates(&canonical::replay(&witness)).0.verdict() != Verdict::Invalid
        {
            return false;
        }
        anomaly.because = format!(
            "{} {} Nor can {} be the initial value, because {} was acknowledged before {} began.",
            cast.introduction(),
            cast.adopt(&anomaly.because, &anomaly.witness),
            hypothesis.describe(ledger),
            cast.label(&update),
            cast.label_at(hypothesis.reader.invoked as usize),
        );
        anomaly.witness = witness;
        true
    }

    /// Adds to each anomaly the violation that its key has under the hypothesis. Returns those that have grown.
    fn add_other_violations<'a>(
        &self,
        history: &History,
        explained: Vec<(&'a mut Anomaly, Hypothesis<'_>)>,
    ) -> Vec<&'a mut Anomaly> {
        let ledger = history.ledger();
        let initial = explained.iter().map(|(_, it)| (it.reader.key, ledger.value(it.value)));
        let others = self.checker.check(&history.with_initial(initial)).anomalies;
        let mut by_key = HashMap::new();
        for other in &others {
            for operation in &other.witness {
                by_key.entry(operation.key.as_deref().unwrap_or_default()).or_insert(other);
            }
        }
        let grow = |(anomaly, hypothesis): (&'a mut Anomaly, Hypothesis<'_>)| {
            let other = by_key.get(ledger.key(hypothesis.reader))?;
            *anomaly = unite(anomaly, other, &hypothesis.describe(ledger))?;
            Some(anomaly)
        };
        explained.into_iter().filter_map(grow).collect()
    }
}

/// Changes a read or a compare-and-set so that it finds its register empty.
fn find_nil(operation: &mut Operation) {
    let found = match (&operation.f, &mut operation.argument, &mut operation.outcome) {
        (Function::Cas, Value::List(pair), _) => pair.first_mut(),
        (Function::Read, _, Outcome::Ok(reply)) => Some(reply),
        _ => None,
    };
    if let Some(found) = found {
        *found = Value::Nil;
    }
}

/// Combines `own` with the `other` violation that exists if the register began as `initial`. `None` if that adds nothing.
fn unite(own: &Anomaly, other: &Anomaly, initial: &str) -> Option<Anomaly> {
    let cast = LabelledOperations::new(own.witness.iter().chain(&other.witness));
    let witness = cast.witness();
    let because = format!(
        "{} {} Suppose instead that the register began as {initial}. {}",
        cast.introduction(),
        cast.adopt(&own.because, &own.witness),
        cast.adopt(&other.because, &other.witness),
    );
    // A violation that needs all the operations describes them best.
    let named = if witness.len() == other.witness.len() { other } else { own };
    (witness.len() > own.witness.len()).then(|| Anomaly { witness, because, ..named.clone() })
}

fn registers(wrapper: &UnknownInitial, ledger: &Ledger) -> Registers {
    let mut registers = Registers::new();
    for key in ledger.by_key(&Keyspace::all()) {
        let access = |number: &u32| Some((*number, wrapper.access(ledger, ledger.entry(*number))?));
        if key.entries.iter().all(|number| access(number).is_some()) {
            let updates =
                key.entries.iter().filter_map(access).filter(|(_, it)| it.written.is_some());
            let first =
                updates.filter_map(|(number, it)| Some((it.entry.returned()?, number))).min();
            let first_update = first.map(|(_, number)| number);
            registers.insert(key.key, Register { entries: key.entries, first_update });
        }
    }
    registers
}
