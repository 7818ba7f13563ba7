//! Recognises named anomalies in minimal witnesses, model by model.
//!
//! Every operation of a minimal witness is needed. So a pattern that covers only some of them is a
//! different anomaly, and does not match.

mod collections;
mod counters;
mod registers;
mod texts;
mod unordered_queue;

pub(crate) use self::unordered_queue::{DOUBLE_DEQUEUE, lost};
use crate::AnomalyKind;
use crate::algorithms::linearizability::backjumping::Accesses;
use crate::algorithms::linearizability::explanation::{Explained, Witness};
use crate::algorithms::linearizability::set_pattern;
use crate::event::Value;
use crate::finding::Anomaly;
use crate::ledger::Ledger;
use crate::model::{Model, Register, Set, Text, register};
use crate::operation::Operation;
use crate::search::Interval;
use crate::zones::{self, Zoned};

impl Explained for Register {
    fn find_without_search(
        &self,
        ledger: &Ledger,
        all: &[Interval<register::Call>],
    ) -> Option<Anomaly> {
        registers::overwritten_read(self.initial, ledger, all)
    }

    fn accesses(&self, calls: &[Interval<register::Call>]) -> Option<Accesses> {
        Some(Accesses::of_register(self, calls))
    }

    fn relaxed(&self, update: &register::Call) -> register::Call {
        match *update {
            register::Call::Cas(_, to) => register::Call::Write(to),
            other => other,
        }
    }

    fn named(&self, witness: &Witness<'_, register::Call>) -> Option<Anomaly> {
        if let Some(anomaly) = by_zones(*self, witness) {
            return Some(anomaly);
        }
        lost_update(witness)
    }
}

/// Names the anomaly by the zones of the witness. Only applies if the witness has the operations as
/// they were recorded: if a value was removed from them, the zones would miss it.
fn by_zones(model: Register, witness: &Witness<'_, register::Call>) -> Option<Anomaly> {
    let ledger = witness.ledger;
    let recorded = |call: &Interval<register::Call>| {
        model.call(ledger, ledger.entry(call.entry)) == Ok(Some(call.call))
    };
    let calls = || witness.members.iter().map(|(_, call)| call);
    let numbers: Vec<u32> = calls().map(|call| call.entry).collect();
    let Ok(Zoned::Broken(violation)) = zones::judge(ledger, &numbers, model.failed_cas) else {
        return None;
    };
    // A pattern that covers only some of the operations is a different anomaly.
    let is_whole = violation.numbers().len() == numbers.len();
    (is_whole && calls().all(recorded)).then(|| violation.anomaly(ledger))
}

/// Recognises two compare-and-sets that replaced the same value, which was written only once.
fn lost_update(witness: &Witness<'_, register::Call>) -> Option<Anomaly> {
    let from = |call: &register::Call| match call {
        register::Call::Cas(from, _) => Some(*from),
        _ => None,
    };
    let members = || witness.members.iter();
    let swaps: Vec<_> =
        members().filter_map(|(operation, i)| Some((operation, from(&i.call)?))).collect();
    let [(one, value), (two, other)] = swaps[..] else { return None };
    if value != other || members().count() > 3 {
        return None;
    }
    let cast = witness.cast();
    let sentence = format!(
        "Then whichever of {one} and {two} comes first replaced {value}, and nothing brought it \
         back. However the other found {value} as well, as if the first had not happened: one of \
         the two updates is lost, a contradiction.",
        one = cast.label(one),
        two = cast.label(two),
        value = witness.ledger.value(value),
    );
    Some(witness.anomaly(AnomalyKind::LostUpdate, &sentence))
}

impl Explained for Set {
    fn named(&self, witness: &Witness<'_, crate::model::set::Call>) -> Option<Anomaly> {
        let shown = |call: &crate::model::set::Call| match call {
            crate::model::set::Call::Read(reply) => {
                let elements = reply.iter().filter_map(|element| element.number());
                Some(Value::Set(elements.collect()))
            }
            _ => None,
        };
        let members: Vec<(&Operation, Option<Value>)> =
            witness.members.iter().map(|(operation, i)| (operation, shown(&i.call))).collect();
        let plain = |operation: &Operation| {
            operation.f == crate::Function::Read || operation.f == crate::Function::Add
        };
        if !witness.operations().all(plain) {
            return None;
        }
        set_pattern::name(&members)
    }
}

impl Explained for Text {
    fn named(&self, _: &Witness<'_, crate::model::text::Call>) -> Option<Anomaly> {
        None
    }
}
