//! Builds certificates of sequential consistency.

use crate::algorithms::orders::sequence::Sequence;
use crate::certificate::{self, Certificate, Claim, Kind, Time, checked, closed};
use crate::checkers::Sequential;
use crate::finding::Anomaly;
use crate::history::History;
use crate::operation::Operation;
use crate::properties::Property;

impl Sequential {
    /// Returns a certificate with a claim for each key of `history` by itself.
    pub fn certificate(&self, history: &History) -> Certificate {
        let ledger = history.ledger();
        let mut keys = self.each_key(ledger);
        keys.retain(|(of, ..)| of.entries.iter().any(|number| ledger.entry(*number).is_ok()));
        let is_idle = keys.iter().all(|(_, registers, _)| registers.steps.is_empty());
        let keys = keys.into_iter().map(|(of, registers, sequence)| {
            let line = |step: u32| registers.entry(step).invoked as usize + 1;
            let unjudged = registers.unjudged.first().map(|(_, why)| why.clone());
            let all = of.entries.iter().map(|number| ledger.operation(*number));
            let all: Vec<Operation> = all.collect();
            let initial = ledger.value(ledger.initial(of.key));
            let claim = match (sequence, unjudged) {
                (Sequence::None(anomalies), _) => {
                    let Anomaly { name, witness, .. } = &anomalies[0];
                    let witness = closed(Kind::Register, &initial, Time::Session, &all, witness);
                    Claim::Invalid { anomaly: name.clone(), witness }
                }
                (Sequence::Open(why), _) | (_, Some(why)) => Claim::Unknown { why: why.detail },
                (Sequence::Order(_), None) if is_idle => {
                    Claim::Unknown { why: "nothing was checked".to_owned() }
                }
                (Sequence::Order(order), None) => {
                    Claim::Valid { order: order.into_iter().map(line).collect() }
                }
            };
            let key = of.key.map(|key| ledger.words().str(key).to_owned());
            let of = certificate::OfKey { key, model: Some(Kind::Register), initial, claim };
            checked(ledger, Time::Session, &all, of)
        });
        let (property, keys) = (Property::Sequential, keys.collect());
        Certificate { property, operations: ledger.entries().len(), keys, ..Certificate::default() }
    }
}
