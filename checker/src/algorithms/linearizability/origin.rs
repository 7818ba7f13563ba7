//! Checks that every value an operation returns comes from an update that can have happened by
//! then.
//!
//! This can fail in three ways, whatever the model: no operation wrote the value (*thin air*), only
//! failed updates wrote it (*aborted read*), or every update that wrote it began after the
//! operation had ended (*read from the future*). Values need not be unique.
//!
//! Source: Adya, "Weak Consistency", 1999, §4.2 (G1a, aborted reads); Bouajjani et al., "On
//! Verifying Causal Consistency", POPL 2017 (ThinAirRead).

use hashbrown::HashMap;

use crate::AnomalyKind;
use crate::finding::Anomaly;
use crate::histories::prose::{LabelledOperations, began, end, shorten};
use crate::ledger::{Datum, Entry, Ledger};
use crate::model::{Model, Shown};
use crate::operation::Operation;
use crate::search::Interval;

/// Returns the anomaly of the first completed operation that returns a value without an origin.
pub(crate) fn first_fault<M: Model>(
    model: &M,
    ledger: &Ledger,
    entries: &[u32],
    intervals: &[Interval<M::Call>],
) -> Option<Anomaly> {
    let mut began = HashMap::<Datum, u32>::new();
    for interval in intervals {
        // An operation that removes a value (a dequeue) also returns the value, but is not its
        // origin.
        if let Some(value) = model.written(&interval.call)
            && !shows(model, &interval.call, value)
        {
            began.entry(value).or_insert(interval.invoked);
        }
    }
    let from_nowhere = |interval: &Interval<M::Call>| {
        let Shown::Values(values) = model.shown(&interval.call) else { return None };
        let late = |value: &Datum| began.get(value).is_none_or(|line| *line > interval.returned);
        values.into_iter().find(|value| !model.is_initial(*value) && late(value))
    };
    let certain = intervals.iter().filter(|interval| interval.is_certain());
    let faults = certain.filter_map(|interval| Some((interval, from_nowhere(interval)?)));
    let (read, value) = faults.min_by_key(|(interval, _)| interval.returned)?;
    Some(accuse(ledger, entries, read.entry, value))
}

fn shows<M: Model>(model: &M, call: &M::Call, value: Datum) -> bool {
    matches!(model.shown(call), Shown::Values(values) if values.contains(&value))
}

/// Returns the updates whose argument is `value`, sorted by invocation.
fn writers<'l>(
    ledger: &'l Ledger,
    entries: &'l [u32],
    value: Datum,
) -> impl Iterator<Item = u32> + 'l {
    let asks = move |entry: &Entry| {
        let pair = ledger.words().members(entry.argument);
        let swaps = *ledger.function(entry) == crate::Function::Cas;
        entry.argument == value || swaps && pair.is_some_and(|pair| pair.get(1) == Some(&value))
    };
    entries.iter().copied().filter(move |number| asks(ledger.entry(*number)))
}

fn accuse(ledger: &Ledger, entries: &[u32], read: u32, value: Datum) -> Anomaly {
    let others = || writers(ledger, entries, value).filter(|number| *number != read);
    let future = others().find(|number| !ledger.was_declined(ledger.entry(*number)));
    let (kind, culprit) = match (future, others().next()) {
        (Some(writer), _) => (AnomalyKind::ReadFromFuture, Some(writer)),
        (None, Some(writer)) => (AnomalyKind::AbortedRead, Some(writer)),
        (None, None) if *ledger.function(ledger.entry(read)) == crate::Function::Cas => {
            (AnomalyKind::CasOfValueNeverWritten, None)
        }
        (None, None) => (AnomalyKind::ReadOfValueNeverWritten, None),
    };
    let read = ledger.operation(read);
    let culprit = culprit.map(|number| ledger.operation(number));
    let cast = LabelledOperations::new(std::iter::once(&read).chain(&culprit));
    let reader = cast.label(&read);
    let value = shorten(&ledger.value(value));
    let then = match (future, &culprit) {
        (Some(_), Some(writer)) => format!(
            "Then {reader} had returned {value} by {}, before {}, the first to write {value}, \
             began at {}: a contradiction.",
            end(&read),
            cast.label(writer),
            began(writer)
        ),
        (_, Some(writer)) => format!(
            "Then {writer} wrote {value} but failed, so it never took effect. However {reader} \
             shows {value}, and no other operation wrote it: a contradiction.",
            writer = cast.label(writer)
        ),
        (_, None) => format!(
            "Then {reader} shows {}, however no operation ever wrote {value}: a contradiction.",
            shown_by(&read, &value)
        ),
    };
    Anomaly::new(kind, read.key.clone(), cast.witness(), format!("{} {then}", cast.introduction()))
}

/// Describes the reply of a read; for an operation with an empty reply, `value` itself.
fn shown_by(read: &Operation, value: &str) -> String {
    let reply = read.reply().filter(|reply| !reply.is_nil());
    reply.map_or_else(|| value.to_owned(), shorten)
}
