//! Builds certificates of linearizability.

use rayon::prelude::*;

use crate::certificate::object::Duty;
use crate::certificate::{self, Certificate, Claim, Kind, Time, checked};
use crate::checkers::Linearizability;
use crate::history::History;
use crate::ledger::{Ledger, OfKey};
use crate::model::{FailedCas, ModelName, Taken};
use crate::operation::Operation;
use crate::properties::Property;
use crate::verdict::tally::KeyResult;

impl Linearizability {
    /// Returns a certificate with a claim for each key: a valid order, or the operations that show
    /// that there is none.
    pub fn certificate(&self, history: &History) -> Certificate {
        let ledger = history.ledger();
        let keys = self.keys(ledger);
        let models = self.models(ledger, &keys);
        let keys = keys.par_iter().zip(models);
        let claims: Vec<certificate::OfKey> =
            keys.map(|(of, model)| self.claim(ledger, of, model)).collect();
        Certificate {
            property: Property::Linearizability,
            operations: ledger.entries().len(),
            keys: claims,
            ..Certificate::default()
        }
    }

    fn claim(&self, ledger: &Ledger, of: &OfKey, taken: Taken) -> certificate::OfKey {
        let ruling = self.judge(ledger, &of.entries, taken, true);
        let line = |number: u32| ledger.entry(number).invoked as usize + 1;
        let is_broken = matches!(ruling.judgement, KeyResult::Broken(_));
        let model = self.kind(taken, is_broken);
        let initial = ledger.value(ledger.initial(of.key));
        let key = of.key.map(|key| ledger.words().str(key).to_owned());
        let entry = |claim| certificate::OfKey { key, model, initial: initial.clone(), claim };
        let is_unverifiable = |number: &&u32| {
            let operation = ledger.operation(**number);
            model.is_some_and(|kind| kind.duty(&operation) != Duty::None && !kind.knows(&operation))
        };
        if let Some(number) = of.entries.iter().find(is_unverifiable) {
            let why = format!("certificates do not cover the operation on line {}", line(*number));
            return entry(Claim::Unknown { why });
        }
        match (ruling.judgement, ruling.order) {
            (KeyResult::Kept, Some(order)) => {
                entry(Claim::Valid { order: order.into_iter().map(line).collect() })
            }
            (KeyResult::Kept, None) => {
                let why = "the search for the certificate's order exceeded its budget".to_owned();
                entry(Claim::Unknown { why })
            }
            (KeyResult::Open(why), _) => entry(Claim::Unknown { why: why.detail }),
            (KeyResult::Broken(mut anomalies), _) => {
                let anomaly = anomalies.swap_remove(0);
                let all: Vec<Operation> =
                    of.entries.iter().map(|number| ledger.operation(*number)).collect();
                let kind = model.expect("an invalid key was checked against a model");
                let witness =
                    certificate::closed(kind, &initial, Time::Real, &all, &anomaly.witness);
                checked(
                    ledger,
                    Time::Real,
                    &all,
                    entry(Claim::Invalid { anomaly: anomaly.name, witness }),
                )
            }
        }
    }

    /// Returns the name of the model in certificates. A queue of unspecified order that is invalid
    /// is so even as an unordered queue.
    fn kind(&self, taken: Taken, is_broken: bool) -> Option<Kind> {
        let model = match taken {
            Taken::For(model) => model,
            Taken::DrainedQueue => ModelName::UnorderedQueue,
            Taken::Queue if is_broken => ModelName::UnorderedQueue,
            Taken::Queue => ModelName::FifoQueue,
            Taken::Siblings => ModelName::Register,
            Taken::Foreign(_) => return None,
        };
        Some(match (model, self.failed_cas) {
            (ModelName::Register, FailedCas::ObservedDifference) => Kind::RegisterObserved,
            (ModelName::Register, FailedCas::DidNotHappen) => Kind::Register,
            (ModelName::KeyValue, _) => Kind::Kv,
            (ModelName::Set, _) => Kind::Set,
            (ModelName::Counter | ModelName::GrowOnlyCounter, _) => Kind::Counter,
            (ModelName::FifoQueue, _) => Kind::Queue,
            (ModelName::UnorderedQueue, _) => Kind::UnorderedQueue,
            (ModelName::UniqueIds, _) => Kind::UniqueIds,
            (ModelName::Lock, _) => Kind::Lock,
            (ModelName::Mutex, _) => Kind::Mutex,
        })
    }
}
