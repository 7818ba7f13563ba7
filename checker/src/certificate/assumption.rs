//! Describes the initial values under which a certificate proves its verdict.
//!
//! A counterexample is verified from the initial value that its claim records, which is nil unless the user
//! gave another. It may be no violation from a different start, so a verdict is reported with that value.

use super::{Certificate, Claim, Kind, OfKey};
use crate::algorithms::initial_value::is_known;
use crate::event::Value;
use crate::histories::prose::{of_key, shorten};
use crate::history::History;
use crate::properties::Property;

impl Certificate {
    /// Returns a clause that states the initial values under which the proof holds for `history`.
    pub fn assumption(&self, history: &History) -> String {
        let keys: Vec<&OfKey> = self.keys.iter().filter(|of| takes_initial(of)).collect();
        let is_empty = keys.iter().all(|of| of.initial.is_nil());
        match (self.property, &keys[..]) {
            (Property::Bank | Property::ConstantSum | Property::Liveness, _) => {
                "the proof does not depend on --initial".to_owned()
            }
            (
                Property::Isolation(_),
                [
                    OfKey {
                        model: None, initial: Value::Nil, claim: Claim::Invalid { .. }, ..
                    },
                ],
            ) if !is_known(history) => {
                "the proof holds for every plausible initial value".to_owned()
            }
            (property, _) if is_empty || property == Property::Set => {
                "the proof assumes that every key began empty".to_owned()
            }
            (_, [first, rest @ ..]) if rest.iter().all(|of| of.initial == first.initial) => {
                format!("the proof assumes the initial value {}", shorten(&first.initial))
            }
            _ => {
                let describe = |of: &&OfKey| {
                    of_key(of.key.as_deref().unwrap_or_default(), &shorten(&of.initial))
                };
                let values: Vec<String> = keys.iter().map(describe).collect();
                format!("the proof assumes the initial values {}", values.join(", "))
            }
        }
    }
}

/// Whether the claim uses its initial value. Sets, queues and locks always begin empty.
fn takes_initial(of: &OfKey) -> bool {
    matches!(
        of.model,
        None | Some(Kind::Register | Kind::RegisterObserved | Kind::Kv | Kind::Counter)
    )
}
