//! Checks that every value that a read shows comes from an update that can have happened by then.
//!
//! This can fail in three ways, whatever the consistency model: no operation wrote the value (*thin
//! air*), only failed updates wrote it (*aborted read*), or every update that wrote it began after
//! the read had ended (*read from the future*). Values need not be unique.
//!
//! The writers of each value are stored together, sorted by invocation. Each entry also has the one
//! that ended last among it and those before it. So a binary search finds which updates can have
//! written a value by some moment.
//!
//! Source: Adya, "Weak Consistency", 1999, §4.2 (G1a, aborted reads); Bouajjani et al., "On
//! Verifying Causal Consistency", POPL 2017 (ThinAirRead).

use super::key::{Act, Key, Moment};
use crate::AnomalyKind;
use crate::finding::Anomaly;
use crate::histories::numbering::Numbering;
use crate::histories::prose::{LabelledOperations, began, end, shorten};
use crate::ledger::Datum;

/// The updates of one key, grouped by the value they write.
pub(crate) struct Origins<'k, 'h> {
    key: &'k Key<'h>,
    values: Numbering,
    /// For each value, the index of its first writer; one more entry than there are values.
    starts: Vec<u32>,
    writers: Vec<Writer>,
}

/// An update that may have happened.
#[derive(Clone, Copy, Default)]
struct Writer {
    number: u32,
    invoked: u32,
    /// The last to end among this update and those of the same value before it.
    last: u32,
}

/// The updates that can have written a value by some moment; at least one.
pub(crate) struct PossibleWriters<'h> {
    /// The number of these updates.
    pub(crate) count: usize,
    /// The update that ended last. If some have no answer, the one of them that began last.
    pub(crate) last: Act<'h>,
}

impl<'k, 'h> Origins<'k, 'h> {
    /// Groups the updates of `key` by value.
    pub(crate) fn of(key: &'k Key<'h>) -> Origins<'k, 'h> {
        let updates = key.acts().filter(Act::may_have_happened);
        let written = updates.filter_map(|update| Some((update, update.written()?)));
        let values = Numbering::of(written.clone().map(|(_, value)| value));
        let mut starts = vec![0; values.len() + 1];
        let number_of = |value: Datum| values.find(value).expect("every value written is numbered");
        written.clone().for_each(|(_, value)| starts[number_of(value) + 1] += 1);
        for at in 1..starts.len() {
            starts[at] += starts[at - 1];
        }
        let mut free = starts.clone();
        let mut writers = vec![Writer::default(); starts[values.len()] as usize];
        for (update, value) in written {
            let value = number_of(value);
            let at = free[value];
            free[value] += 1;
            let before = (at > starts[value]).then(|| writers[at as usize - 1].last);
            let later = before.filter(|before| key.act(*before).end() > update.end());
            let (number, invoked) = (update.number, update.entry.invoked);
            writers[at as usize] = Writer { number, invoked, last: later.unwrap_or(number) };
        }
        Origins { key, values, starts, writers }
    }

    /// Returns the index of a value that was written, below [`Origins::values`].
    pub(crate) fn number(&self, value: Datum) -> Option<usize> {
        self.values.find(value)
    }

    /// Returns how many distinct values were written.
    pub(crate) fn values(&self) -> usize {
        self.values.len()
    }

    /// Returns the first update to begin for each value, by its index.
    pub(crate) fn first_writers(&self) -> impl Iterator<Item = Act<'h>> {
        let starts = self.starts[..self.values()].iter();
        starts.map(|start| self.key.act(self.writers[*start as usize].number))
    }

    fn writers(&self, value: Datum) -> &[Writer] {
        let Some(value) = self.values.find(value) else { return &[] };
        &self.writers[self.starts[value] as usize..self.starts[value + 1] as usize]
    }

    /// Returns the updates that can have written `value` before `moment`, if there are any.
    pub(crate) fn able(&self, value: Datum, moment: Moment) -> Option<PossibleWriters<'h>> {
        let writers = self.writers(value);
        let count = writers.partition_point(|writer| Moment::from(writer.invoked) + 1 < moment);
        let last = writers[..count].last()?.last;
        Some(PossibleWriters { count, last: self.key.act(last) })
    }

    /// Whether an update that may have happened wrote `value` before `moment`, or `value` is the
    /// initial one.
    fn explains(&self, value: Datum, moment: Moment) -> bool {
        let first = self.writers(value).first();
        value == self.key.initial()
            || first.is_some_and(|writer| Moment::from(writer.invoked) + 1 < moment)
    }

    /// Returns the first value in `read` that no update can have written by then.
    fn unexplained(&self, read: &Act<'h>) -> Option<Datum> {
        read.shown().iter().copied().find(|value| !self.explains(*value, read.end()))
    }

    /// Returns the anomaly if `read` shows a value without an origin.
    pub(crate) fn fault_of(&self, read: &Act<'h>) -> Option<Anomaly> {
        self.unexplained(read).map(|value| self.accuse(value, read))
    }

    /// Returns the anomaly of the first of `reads` to end that shows a value without an origin.
    pub(crate) fn first_fault(&self, reads: impl Iterator<Item = Act<'h>>) -> Option<Anomaly> {
        let mut fine = (Datum::Nil, 0);
        let mut first: Option<Act<'_>> = None;
        for read in reads {
            // A reply that was explained at some moment is explained later too. Sets that no longer
            // change are read many times with the same reply.
            let known = fine.0 == read.entry.reply && fine.1 <= read.end();
            if known || first.is_some_and(|first| first.end() <= read.end()) {
                continue;
            }
            if self.unexplained(&read).is_some() {
                first = Some(read);
            } else {
                fine = (read.entry.reply, read.end());
            }
        }
        first.and_then(|read| self.fault_of(&read))
    }

    /// Explains why `read` cannot show `value`.
    pub(crate) fn accuse(&self, value: Datum, read: &Act<'h>) -> Anomaly {
        let future = self.writers(value).first().map(|writer| self.key.act(writer.number));
        let failed = || self.key.acts().find(|update| update.written() == Some(value));
        let culprit = future.or_else(failed).map(|update| update.operation());
        let kind = match (future, &culprit) {
            (Some(_), _) => AnomalyKind::ReadFromFuture,
            (None, Some(_)) => AnomalyKind::AbortedRead,
            (None, None) if read.is_coordinated() => AnomalyKind::ReadOfValueNeverWritten,
            (None, None) => AnomalyKind::ValueNeverWritten,
        };
        let seen = read.operation();
        let cast = LabelledOperations::new(std::iter::once(&seen).chain(&culprit));
        let reader = cast.label(&seen);
        let shown = self.key.ledger().value(value);
        let then = match &culprit {
            Some(writer) if future.is_some() => format!(
                "Then {reader} had returned {shown} by {}, before {}, the first to write {shown}, \
                 began at {}: a contradiction.",
                end(&seen),
                cast.label(writer),
                began(writer)
            ),
            Some(writer) => format!(
                "Then {writer} wrote {shown} but failed, so it never took effect. However \
                 {reader} shows {shown}, and no other operation wrote it: a contradiction.",
                writer = cast.label(writer)
            ),
            None => format!(
                "Then {reader} shows {}, however no operation ever wrote {shown}: a contradiction.",
                seen.reply().map_or_default(shorten)
            ),
        };
        Anomaly::new(
            kind,
            seen.key.clone(),
            cast.witness(),
            format!("{} {then}", cast.introduction()),
        )
    }
}
