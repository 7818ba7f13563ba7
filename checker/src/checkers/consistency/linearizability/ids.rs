//! Checks that a generator of ids never returns one twice.

use hashbrown::HashMap;

use super::key::{Key, Ruling};
use super::way::By;
use crate::AnomalyKind;
use crate::event::Function;
use crate::finding::Anomaly;
use crate::gaps::reason::Reason;
use crate::histories::prose::{LabelledOperations, shorten};
use crate::ledger::{Datum, Entry};
use crate::model::no_such;
use crate::verdict::tally::KeyResult;

impl Key<'_> {
    /// Checks a generator of ids: none may be returned twice. Every order is valid.
    pub(super) fn judge_ids(&self) -> Ruling {
        let mut given = HashMap::<Datum, u32>::new();
        let mut order = Vec::new();
        for &number in self.entries {
            let entry = self.ledger.entry(number);
            match (self.ledger.function(entry), entry.replied()) {
                (Function::Generate, Some(id)) if !id.is_nil() => {
                    order.push(number);
                    if let Some(first) = given.insert(id, number) {
                        return Ruling::broken(self.twice(first, number), By::Sight);
                    }
                }
                (Function::Generate, None) | (Function::ReadReplica, _) => {}
                _ => {
                    return Ruling::open(Reason::UnsupportedOperation.because(self.strange(entry)));
                }
            }
        }
        let order = self.wants_order.then_some(order);
        Ruling { judgement: KeyResult::Kept, by: By::Sight, order }
    }

    fn strange(&self, entry: &Entry) -> String {
        let why = no_such::<()>(self.ledger, entry);
        why.expect_err("`no_such` always returns an error")
    }

    fn twice(&self, first: u32, second: u32) -> Anomaly {
        let pair = [first, second].map(|number| self.ledger.operation(number));
        let cast = LabelledOperations::new(&pair);
        let because = format!(
            "{} Then {} and {} were both given {}. However ids must be unique: a contradiction.",
            cast.introduction(),
            cast.label(&pair[0]),
            cast.label(&pair[1]),
            pair[0].reply().map_or_default(shorten),
        );
        let (kind, key) = (AnomalyKind::DuplicateId, pair[0].key.clone());
        Anomaly::new(kind, key, cast.witness(), because)
    }
}
