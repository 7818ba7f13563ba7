//! Checks that every operation takes effect at one moment between its invocation and its
//! completion.
//!
//! A history is linearizable exactly if its part on each key is, so keys are checked separately and
//! in parallel. A register with unique values is decided by its [`zones`](crate::zones), without a
//! search. Queues, sets and counters have algorithms of their own: see `collections`.
//!
//! Any other key passes three checks in this order: every value shown has an origin; no
//! register shows a value that had certainly been replaced; and a search finds a valid order (see
//! `linearizability::decision`). If there is none, the history of the key is reduced to the fewest
//! operations that have none, and these get the established name of their anomaly, if there is one.
//!
//! Source: Herlihy and Wing, "Linearizability", 1990, §3.2 (locality); Horn and Kroening, "Faster
//! linearizability checking via P-compositionality", 2015.

mod collections;
mod ids;
mod key;
mod way;

use std::collections::BTreeMap;

use rayon::prelude::*;

use self::key::{Key, Ruling};
use self::way::how;
use crate::event::Function;
use crate::finding::{Checker, Finding, Needs};
use crate::gaps::reason::Reason;
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Ledger, OfKey};
use crate::model::{
    Counter, FailedCas, Foreign, Lock, ModelHints, ModelName, Register, Taken, lacks_values,
};
use crate::search::Budget;
use crate::verdict::tally::Tally;

/// Checks that every key is linearizable.
pub struct Linearizability {
    /// The model of all keys; if `None`, it is guessed from the functions of each keyspace.
    model: Option<ModelName>,
    pub(crate) failed_cas: FailedCas,
    keyspace: Keyspace,
    budget: Budget,
}

impl Linearizability {
    /// Checks the keys of `keyspace` against the models that their operations suggest.
    pub fn guessed(keyspace: impl Into<Keyspace>) -> Linearizability {
        let (failed_cas, budget) = (FailedCas::default(), Budget::default());
        Linearizability { model: None, failed_cas, keyspace: keyspace.into(), budget }
    }

    /// Checks the keys of `keyspace` against `model`.
    pub fn of(model: ModelName, keyspace: impl Into<Keyspace>) -> Linearizability {
        Linearizability { model: Some(model), ..Linearizability::guessed(keyspace) }
    }

    /// Checks the keys of `keyspace` as registers.
    pub fn register(keyspace: impl Into<Keyspace>) -> Linearizability {
        Linearizability::of(ModelName::Register, keyspace)
    }

    /// Checks the keys of `keyspace` as sets.
    pub fn set(keyspace: impl Into<Keyspace>) -> Linearizability {
        Linearizability::of(ModelName::Set, keyspace)
    }

    /// Sets the budget for each key.
    #[must_use]
    pub fn within(self, budget: Budget) -> Linearizability {
        Linearizability { budget, ..self }
    }

    /// Sets the meaning of a failed compare-and-set.
    #[must_use]
    pub fn where_failed_cas(self, failed_cas: FailedCas) -> Linearizability {
        Linearizability { failed_cas, ..self }
    }

    /// Returns the keys with at least one answered operation, without reads of single replicas.
    pub(crate) fn keys(&self, ledger: &Ledger) -> Vec<OfKey> {
        let mut keys = ledger.by_key(&self.keyspace);
        if ledger.functions().contains(&Function::ReadReplica) {
            let replica =
                |number: &u32| *ledger.function(ledger.entry(*number)) == Function::ReadReplica;
            for of in &mut keys {
                of.entries.retain(|number| !replica(number));
            }
        }
        keys.retain(|of| of.entries.iter().any(|number| ledger.entry(*number).is_ok()));
        keys
    }

    /// Guesses the model of each keyspace. All keys of a keyspace get the same model, because a key
    /// that was only read does not reveal its own.
    pub(crate) fn models(&self, ledger: &Ledger, keys: &[OfKey]) -> Vec<Taken> {
        if lacks_values(ledger) {
            return vec![Taken::Foreign(Foreign::NoValues); keys.len()];
        }
        if let Some(model) = self.model {
            return vec![Taken::For(model); keys.len()];
        }
        let space = |of: &OfKey| {
            let key = of.key.map_or("", |key| ledger.words().str(key));
            key.split_once(':').map(|(keyspace, _)| keyspace)
        };
        // Keys are sorted, so those of one keyspace are adjacent; keys without a keyspace may not
        // be.
        let mut of_space = BTreeMap::<Option<&str>, Vec<u32>>::new();
        for of in keys {
            of_space.entry(space(of)).or_default().extend(&of.entries);
        }
        let models: BTreeMap<Option<&str>, Taken> = of_space
            .into_iter()
            .map(|(space, entries)| (space, ModelHints::of(ledger, entries.into_iter()).taken()))
            .collect();
        keys.iter().map(|of| models[&space(of)]).collect()
    }

    pub(crate) fn judge(
        &self,
        ledger: &Ledger,
        entries: &[u32],
        taken: Taken,
        wants_order: bool,
    ) -> Ruling {
        let key = Key { ledger, entries, budget: &self.budget, wants_order };
        let model = match taken {
            Taken::For(model) => model,
            Taken::Queue => return key.check_queue(),
            Taken::DrainedQueue => return key.check_drained_queue(),
            Taken::Siblings => return key.judge(&Register::default()),
            Taken::Foreign(foreign) => {
                return Ruling::open(foreign.undecided());
            }
        };
        let is_set = |number: &u32| ledger.words().is_unordered(ledger.entry(*number).reply);
        match model {
            ModelName::KeyValue if entries.iter().any(is_set) => Ruling::open(
                Reason::UnsupportedOperation.because("it was read as a set, which has no order"),
            ),
            ModelName::Register => key.judge_register(self.failed_cas),
            ModelName::KeyValue => key.check_key_value(),
            ModelName::Set => key.check_set(),
            ModelName::Counter | ModelName::GrowOnlyCounter => {
                let first = entries.first().and_then(|number| ledger.entry(*number).key);
                let only_grows = model == ModelName::GrowOnlyCounter;
                let initial = match ledger.initial(first) {
                    Datum::Nil => 0,
                    Datum::Int(number) => number,
                    _ => {
                        return Ruling::open(
                            Reason::InitialValue
                                .because("the initial value of a counter must be a number"),
                        );
                    }
                };
                key.check_counter(Counter { only_grows, initial })
            }
            ModelName::FifoQueue => key.check_fifo_queue(),
            ModelName::UnorderedQueue => key.check_unordered_queue(),
            ModelName::UniqueIds => key.judge_ids(),
            ModelName::Lock => key.judge(&Lock::of_holders(ledger, entries)),
            ModelName::Mutex => key.judge(&Lock::of_anyone()),
        }
    }
}

impl Checker for Linearizability {
    fn name(&self) -> &'static str {
        "linearizability"
    }

    fn needs(&self) -> Needs {
        Needs { ordinary_reads: true, ..Needs::default() }
    }

    fn check(&self, history: &History) -> Finding {
        let history = &*history.with_final_client_reads();
        let ledger = history.ledger();
        let keys = self.keys(ledger);
        // The parallel iterator is indexed, so results keep the order of the keys.
        let models = self.models(ledger, &keys);
        let judged: Vec<Ruling> = keys
            .par_iter()
            .zip(models)
            .map(|(of, model)| self.judge(ledger, &of.entries, model, false))
            .collect();
        let how = how(judged.iter().map(|ruling| ruling.by));
        let name =
            |key: Option<_>| key.map_or_else(String::new, |key| ledger.words().str(key).to_owned());
        let sums = keys.iter().zip(judged);
        let tally = sums.map(|(of, ruling)| (name(of.key), of.entries.len(), ruling.judgement));
        let mut finding = Tally::of(tally).finding(self.name(), &self.keyspace, "linearizable");
        finding.summary.push_str(&how);
        finding
    }
}
