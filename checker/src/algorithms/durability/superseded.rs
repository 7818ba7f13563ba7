//! Finds ordinary reads of a register that are stuck at the value of an indeterminate update.
//!
//! Such an update may take effect at any time, so no single read of its value is wrong. It is no legitimate
//! overwrite, however, if other nodes go on returning an acknowledged write, and
//!
//! - the local reads have found it on no replica, or
//! - a read had shown it before that write began, and real time orders the writes.
//!
//! Without one of these, it may have reached only some replicas of a store that does not repair them.

use super::deadline::{Decision, Observation};
use super::excuses::Excuses;
use super::key::{Act, Key};
use super::overwrites::Overwrites;
use crate::finding::Anomaly;
use crate::histories::prose::{LabelledOperations, shorten};
use crate::ledger::Datum;
use crate::notes::RoundKind;
use crate::verdict::obligation::Status;

/// An ordinary read that misses `write`, which another read of its round returns.
struct StuckRead<'h> {
    read: Act<'h>,
    write: Act<'h>,
    other: Act<'h>,
}

/// Applies the rule to the ordinary reads of a register, and explains a violation.
pub(crate) fn decide_superseded<'h>(key: &Key<'h>) -> Option<(Decision<'h>, Option<Anomaly>)> {
    let ordinary = Observation::all(key, RoundKind::Ordinary);
    ordinary.first()?;
    key.acts().find(|it| it.is_overwrite() && it.may_have_happened() && !it.is_ok())?;
    let local = Observation::all(key, RoundKind::Local);
    let copies = local.last().map_or(&[][..], |it| &it.copies.held);
    let mut excuses = Excuses::of(key);
    for earlier in &local {
        excuses.observe(&earlier.copies.held, earlier.round);
    }
    let mut latest = None;
    let decision = Decision::of(ordinary, |observation| {
        let Observation { round, copies: reads } = observation;
        excuses.observe(&reads.held, round);
        let stuck =
            reads.held.iter().filter_map(|read| StuckRead::find(key, read, &reads.held, copies));
        let due =
            |it: &StuckRead<'_>| excuses.of_value(it.read.entry.reply, round).unwrap_or_default();
        latest = stuck.min_by_key(due);
        latest.as_ref().map(|it| round.note.due.max(due(it)))
    })?;
    let anomaly = latest.filter(|_| decision.status == Status::Violated).map(|it| it.explain());
    Some((decision, anomaly))
}

impl<'h> StuckRead<'h> {
    fn find(key: &Key<'h>, read: &Act<'h>, round: &[Act<'h>], copies: &[Act<'h>]) -> Option<Self> {
        let value = read.entry.reply;
        let other = *round.iter().find(|it| it.entry.reply != value)?;
        let write = latest_write(key, other.entry.reply)?;
        let mut writers =
            key.acts().filter(|it| it.written() == Some(value) && it.may_have_happened());
        writers.find(|it| !it.is_ok()).filter(|_| latest_write(key, value).is_none())?;
        let is_on_no_replica =
            !copies.is_empty() && copies.iter().all(|it| it.entry.reply != value);
        let mut sights = key.acts().filter(|it| it.is_sight() && it.shown().contains(&value));
        let is_older = key.precedence().is_real_time() && sights.any(|it| it.precedes(&write));
        (is_on_no_replica || is_older).then_some(StuckRead { read: *read, write, other })
    }

    fn explain(&self) -> Anomaly {
        let [write, read, other] = [self.write, self.read, self.other].map(|it| it.operation());
        let labelled = LabelledOperations::new([&write, &read, &other]);
        Anomaly::new(
            super::LOST_WRITE,
            read.key.clone(),
            labelled.witness(),
            format!(
                "{} Then nothing has overwritten {}, because {} returns it after the cluster has had its \
                 time to converge. However {} shows {}, which an earlier indeterminate update left.",
                labelled.introduction(),
                labelled.label(&write),
                labelled.label(&other),
                labelled.label(&read),
                read.reply().map_or_default(shorten),
            ),
        )
    }
}

/// Returns an acknowledged write of `value` that no acknowledged write has followed.
fn latest_write<'h>(key: &Key<'h>, value: Datum) -> Option<Act<'h>> {
    let writes = || key.acts().filter(Act::is_overwrite);
    let write =
        writes().filter(|it| it.is_ok() && it.written() == Some(value)).max_by_key(Act::end)?;
    Overwrites::of(writes()).first_after(write.end()).is_none().then_some(write)
}
