//! Finds the operation that wrote, sent or enqueued a value.

use hashbrown::HashMap;

use super::values::show;
use super::{Decided, Report};
use crate::AnomalyKind;
use crate::gaps::reason::Reason;
use crate::ledger::{Datum, Entry, Ledger};

/// The operations that wrote each value of a key.
#[derive(Default)]
pub(super) struct Writers<'h> {
    first: HashMap<Datum, &'h Entry>,
    /// A value that several operations may have written.
    repeated: Option<Datum>,
}

impl<'h> Writers<'h> {
    /// Requires calls in order of invocation.
    pub(super) fn add(&mut self, value: Datum, write: &'h Entry) {
        if !self.of(value).is_some_and(Entry::may_have_happened) {
            self.first.insert(value, write);
        } else if write.may_have_happened() {
            self.repeated = Some(value);
        }
    }

    /// Returns the first writer of `value` that did not fail, or else a failed one.
    pub(super) fn of(&self, value: Datum) -> Option<&'h Entry> {
        self.first.get(&value).copied()
    }

    pub(super) fn values(&self) -> impl Iterator<Item = Datum> {
        self.first.keys().copied()
    }

    pub(super) fn are_unique(&self) -> bool {
        self.repeated.is_none()
    }

    pub(super) fn require_unique(&self, ledger: &Ledger) -> Decided {
        let Some(value) = self.repeated else { return Ok(()) };
        Err(Reason::AmbiguousWriter
            .because(format!("{} was written twice; write unique values", show(ledger, value))))
    }

    /// Checks that a writer can have produced the `value` that `read` returned.
    pub(super) fn check_origin(&self, report: &mut Report<'_>, read: &Entry, value: Datum) {
        let ledger = report.ledger;
        let however = |read: &str| format!("Then {read} returned {}. However", show(ledger, value));
        match self.of(value) {
            None => report.add(AnomalyKind::ReadOfValueNeverWritten, [read], |[read]| {
                format!("{} no operation wrote that", however(read))
            }),
            Some(write) if !write.may_have_happened() => {
                report.add(AnomalyKind::AbortedRead, [read, write], |[read, write]| {
                    format!("{} its writer {write} failed", however(read))
                });
            }
            Some(write) if read.completed < write.invoked && ledger.has_real_time() => {
                report.add(AnomalyKind::ReadFromFuture, [read, write], |[read, write]| {
                    format!("{} its writer {write} began only afterwards", however(read))
                });
            }
            Some(_) => {}
        }
    }
}
