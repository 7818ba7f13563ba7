//! Extends a counterexample until it is a violation by itself, whatever its register held at first.
//!
//! A checker assumes one initial value, and shows the fewest operations that contradict it. A lone read of 7 is such
//! a counterexample, but a register may have begun as 7. The operations that rule this out belong to the proof.

use hashbrown::HashMap;

use super::initial_value::{Deed, UnknownInitial, unnamed_value};
use crate::canonical;
use crate::event::Function;
use crate::finding::{Anomaly, Finding, Verdict};
use crate::gaps::reason::Reason;
use crate::histories::prose::{LabelledOperations, shorten};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Entry, Ledger, Text};
use crate::operation::Operation;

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
struct Excuse<'h> {
    /// An operation of the counterexample that may have found it.
    reader: &'h Entry,
    value: Datum,
    /// Whether `value` stands for all values that no operation on the register names.
    is_unnamed: bool,
}

impl Excuse<'_> {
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
        // Runs of schism begin with an empty store.
        if finding.anomalies.is_empty() || !history.phases().is_empty() {
            return;
        }
        let (ledger, registers) = (history.ledger(), registers(history.ledger()));
        let has_guesses = finding.reasons().contains(&Reason::InitialValue);
        let excuse = |anomaly: &Anomaly| self.excuse(ledger, &registers, anomaly, has_guesses);
        let mut open: Vec<&mut Anomaly> = finding.anomalies.iter_mut().collect();
        for _ in 0..ROUNDS_MAX {
            let (mut excused, mut deferred) = (Vec::new(), Vec::new());
            let mut assumed = HashMap::new();
            for anomaly in open {
                let Some(excuse) = excuse(anomaly) else { continue };
                let key = excuse.reader.key;
                if self.add_earlier_update(ledger, registers[&key].first_update, excuse, anomaly) {
                    continue;
                }
                // One check can assume only one value for each key.
                if *assumed.entry(key).or_insert(excuse.value) == excuse.value {
                    excused.push((anomaly, excuse));
                } else {
                    deferred.push(anomaly);
                }
            }
            if excused.is_empty() {
                return;
            }
            open = self.add_other_violations(history, excused);
            open.append(&mut deferred);
        }
    }

    fn excuse<'h>(
        &self,
        ledger: &'h Ledger,
        registers: &Registers,
        anomaly: &Anomaly,
        has_guesses: bool,
    ) -> Option<Excuse<'h>> {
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
        let (finding, guesses) = self.judge(&alone);
        let unnamed = |reader: &'h Entry| {
            let of_key = registers[&reader.key].entries.iter();
            let value = unnamed_value(of_key.filter_map(|it| Deed::of(ledger, ledger.entry(*it))));
            Excuse { reader, value, is_unnamed: true }
        };
        let mut deeds = entries.iter().filter_map(|it| Deed::of(ledger, it));
        let rules_out_nil =
            |deed: &Deed<'_>| self.observes_mismatches && deed.mismatch == Some(Datum::Nil);
        match (finding.verdict(), guesses.first()) {
            (Verdict::Invalid, _) => None,
            (_, Some(guess)) => {
                let at = alone.ledger().entries().iter().position(|it| it.invoked == guess.read)?;
                let reader = entries[at];
                if guess.is_unnamed {
                    return Some(unnamed(reader));
                }
                Some(Excuse { reader, value: Deed::of(ledger, reader)?.found?, is_unnamed: false })
            }
            // Without an acknowledged operation, the checker has skipped the key.
            (_, None)
                if !entries.iter().any(|it| it.is_ok())
                    && let Some(deed) = deeds.clone().find(rules_out_nil) =>
            {
                Some(unnamed(deed.entry))
            }
            // The checker has assumed another initial value than nil.
            (_, None) => {
                let may_find_nil = |deed: &Deed<'_>| {
                    deed.found == Some(Datum::Nil)
                        || self.observes_mismatches && deed.mismatch.is_some_and(|it| !it.is_nil())
                };
                let reader = deeds.find(may_find_nil).filter(|_| has_guesses)?.entry;
                Some(Excuse { reader, value: Datum::Nil, is_unnamed: false })
            }
        }
    }

    /// Adds the register's `first_update`, if that has replaced the initial value in time. Returns whether it did.
    fn add_earlier_update(
        &self,
        ledger: &Ledger,
        first_update: Option<u32>,
        excuse: Excuse<'_>,
        anomaly: &mut Anomaly,
    ) -> bool {
        let Some(update) = first_update.filter(|it| ledger.entry(*it).precedes(excuse.reader))
        else {
            return false;
        };
        let update = ledger.operation(update);
        let cast = LabelledOperations::new(anomaly.witness.iter().chain([&update]));
        let witness = cast.witness();
        if self.judge(&canonical::replay(&witness)).0.verdict() != Verdict::Invalid {
            return false;
        }
        anomaly.because = format!(
            "{} {} Nor can {} be the initial value, because {} was acknowledged before {} began.",
            cast.introduction(),
            cast.adopt(&anomaly.because, &anomaly.witness),
            excuse.describe(ledger),
            cast.label(&update),
            cast.label_at(excuse.reader.invoked as usize),
        );
        anomaly.witness = witness;
        true
    }

    /// Adds to each anomaly the violation that its key has under the excuse. Returns those that have grown.
    fn add_other_violations<'a>(
        &self,
        history: &History,
        excused: Vec<(&'a mut Anomaly, Excuse<'_>)>,
    ) -> Vec<&'a mut Anomaly> {
        let ledger = history.ledger();
        let initial: Vec<_> = excused.iter().map(|(_, it)| (it.reader.key, it.value)).collect();
        let others = self.checker.check(&history.with_initial(&initial)).anomalies;
        let mut by_key = HashMap::new();
        for other in &others {
            for operation in &other.witness {
                by_key.entry(operation.key.as_deref().unwrap_or_default()).or_insert(other);
            }
        }
        let grow = |(anomaly, excuse): (&'a mut Anomaly, Excuse<'_>)| {
            let other = by_key.get(ledger.key(excuse.reader))?;
            *anomaly = unite(anomaly, other, &excuse.describe(ledger))?;
            Some(anomaly)
        };
        excused.into_iter().filter_map(grow).collect()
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

fn registers(ledger: &Ledger) -> Registers {
    let mut registers = Registers::new();
    for key in ledger.by_key(&Keyspace::all()) {
        let deed = |number: &u32| Some((*number, Deed::of(ledger, ledger.entry(*number))?));
        if key.entries.iter().all(|number| deed(number).is_some()) {
            let updates = key.entries.iter().filter_map(deed).filter(|(_, it)| it.left.is_some());
            let first =
                updates.filter_map(|(number, it)| Some((it.entry.returned()?, number))).min();
            let first_update = first.map(|(_, number)| number);
            registers.insert(key.key, Register { entries: key.entries, first_update });
        }
    }
    registers
}
