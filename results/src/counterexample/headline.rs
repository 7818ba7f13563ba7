//! The plain sentence with which an anomaly opens.
//!
//! A read that missed one update is described with its values and nodes. Any other anomaly gets the meaning of its
//! name, which must be true for every checker that reports that name.

use checker::{Anomaly, Function, Operation, Value};

use super::context::MISSED_UPDATES;
use crate::text::{printable, quantity, wording};

/// Says what went wrong.
pub(crate) fn headline(anomaly: &Anomaly) -> String {
    let name = anomaly.name.as_str();
    missed_update(anomaly)
        .or_else(|| {
            (anomaly.kind != checker::AnomalyKind::Custom)
                .then(|| anomaly.kind.meaning().to_owned())
        })
        .unwrap_or_else(|| format!("A checker reported the violation “{}”.", printable::name(name)))
}

/// Returns `None` unless the operations themselves show which update the read missed.
fn missed_update(anomaly: &Anomaly) -> Option<String> {
    if !MISSED_UPDATES.contains(&anomaly.kind) {
        return None;
    }
    let witness = &anomaly.witness;
    let is_read = |it: &Operation| matches!(it.f, Function::Read | Function::ReadReplica);
    let read = witness.iter().max_by_key(|it| it.invoked).filter(|it| is_read(it))?;
    let updates = || witness.iter().filter(|it| !is_read(it));
    let update = updates().max_by_key(|it| it.invoked)?;
    let is_newest = updates().all(|it| it.invoked == update.invoked || it.precedes(update));
    if !is_newest || !update.precedes(read) || update.key != read.key || read.untimed {
        return None;
    }
    let is_missing = match (read.reply()?, &update.argument) {
        (Value::Set(elements), Value::Int(element)) => !elements.contains(element),
        (reply @ (Value::Nil | Value::Int(_)), argument) => reply != argument,
        _ => false,
    };
    let value = wording::value(&update.argument);
    let (result, change) = match update.f {
        _ if !is_missing => return None,
        Function::Add => (format!("did not contain {value}"), format!("adding {value}")),
        Function::Write => (returned(read), format!("a write of {value}")),
        Function::Delete => (returned(read), "a delete".to_owned()),
        _ => return None,
    };
    Some(format!(
        "{} of {} on {} {result}, although it began {} after {change} had succeeded through {}.",
        if read.is_local_read() { "A replica read" } else { "A read" },
        printable::name(read.key.as_ref()?),
        printable::name(read.node.as_ref()?),
        quantity::microseconds(read.began.checked_sub(update.ended?)? / 1000),
        printable::name(update.node.as_ref()?),
    ))
}

fn returned(read: &Operation) -> String {
    match read.reply() {
        Some(Value::Nil) => "found nothing".to_owned(),
        _ => format!("returned {}", wording::reply(read)),
    }
}
