//! Finds an acknowledged write that a replica of a register has lost.
//!
//! A replica must hold the value of a write that no acknowledged write certainly followed. It may
//! hold nothing only if no write was acknowledged at all, or if the last write may be a delete.

use super::key::{Act, Key};
use super::overwrites::Overwrites;
use super::winners::{Winner, Winners};
use crate::finding::Anomaly;
use crate::histories::prose::{LabelledOperations, shorten};
use crate::ledger::{Datum, Ledger};
use crate::operation::Operation;

/// An acknowledged write that must have replaced the value that a read shows.
pub(crate) struct MissedWrite<'h> {
    pub(crate) write: Act<'h>,
    /// The writes that can have written the value shown.
    able: Vec<Act<'h>>,
    winner: Option<Winner<'h>>,
}

/// Returns an anomaly if an acknowledged write of `key` must have replaced what `copy` holds.
pub(crate) fn lost_write<'h>(key: &Key<'h>, copy: &Act<'h>) -> Option<Anomaly> {
    let MissedWrite { write, able, winner } = missed_write(key, copy)?;
    Some(explain(&able, &write, copy, winner))
}

/// Returns the write that `copy` misses under the key's rule for conflicts.
pub(crate) fn missed_write<'h>(key: &Key<'h>, copy: &Act<'h>) -> Option<MissedWrite<'h>> {
    let value = copy.entry.replied()?;
    let writes = || key.acts().filter(Act::is_overwrite);
    let mut able: Vec<Act<'_>> = writes()
        .filter(|write| write.may_have_happened() && write.begin() < copy.end())
        .filter(|write| shows(key.ledger(), value, write))
        .collect();
    let settled = match able.iter().map(Act::end).max() {
        Some(settled) => settled,
        None if value == key.initial() || is_empty(key.ledger(), value) => 0,
        None => return None,
    };
    let due = || writes().filter(|write| write.precedes(copy));
    let lost = Overwrites::of(due()).first_after(settled)?;
    let mut winner = None;
    if !key.precedence().is_real_time() {
        let winners = Winners::of(key, due());
        able.sort_by_key(Act::end);
        if !winners.are_over_all(&able) {
            return None;
        }
        // The winner over the last of them is the one that explains the loss.
        winner = able.last().and_then(|write| winners.first_over(write));
    }
    Some(MissedWrite { write: winner.map_or(lost, |it| it.update), able, winner })
}

fn is_empty(ledger: &Ledger, value: Datum) -> bool {
    ledger.words().members(value).is_some_and(<[Datum]>::is_empty)
}

/// Whether `value` is what `write` wrote, or contains it as one of several siblings.
fn shows(ledger: &Ledger, value: Datum, write: &Act<'_>) -> bool {
    match (value, write.written()) {
        (_, None) => false,
        (Datum::List(siblings), Some(Datum::Nil)) => ledger.words().items(siblings).is_empty(),
        (Datum::List(siblings), Some(written)) => ledger.words().items(siblings).contains(&written),
        (held, Some(written)) => held == written,
    }
}

/// Explains the lost write. All writes of the value that the copy holds are part of the witness. Of
/// deletes there may be many, so only the last to end is.
fn explain(
    able: &[Act<'_>],
    lost: &Act<'_>,
    copy: &Act<'_>,
    winner: Option<Winner<'_>>,
) -> Anomaly {
    let newest = able.iter().max_by_key(|write| write.end());
    let is_delete = newest.is_some_and(|newest| newest.written() == Some(Datum::Nil));
    let told =
        if is_delete { newest.into_iter().collect() } else { able.iter().collect::<Vec<_>>() };
    let told: Vec<Operation> = told.into_iter().map(Act::operation).collect();
    let older = newest.map(Act::operation);
    let (lost, copy) = (lost.operation(), copy.operation());
    let sight = winner.map(|it| it.sight.operation());
    let cast = LabelledOperations::new(told.iter().chain([&lost, &copy]).chain(&sight));
    let (write, found) = (cast.label(&lost), cast.label(&copy));
    let held = match &older {
        None => "its initial value".to_owned(),
        Some(older) if is_delete => format!("which is what {} left", cast.label(older)),
        Some(older) => format!("the value of {}", cast.label(older)),
    };
    let after = older.map_or_else(String::new, |older| {
        let why = cast.before(&older, &lost);
        format!("{write} comes after {}, because {why}; and ", cast.label(&older))
    });
    Anomaly::new(
        super::LOST_WRITE,
        copy.key.clone(),
        cast.witness(),
        format!(
            "{} Then {after}{write} comes before {found}, because {}. However {found} shows {}, \
             {held}: {write} is lost.{}",
            cast.introduction(),
            cast.before(&lost, &copy),
            copy.reply().map_or_default(shorten),
            winner.map_or_default(|it| it.explain(&cast)),
        ),
    )
}
