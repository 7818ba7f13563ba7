//! Finds reads of certainly overwritten values without a search, even if values repeat.
//!
//! For a read of a value, take the last update to end that may have written that value. If an
//! operation with another value began after that update had ended, and itself ended before the read
//! began, the value had been replaced, and no update restored it:
//!
//! ```text
//! last write of 5       |-----|
//! another value                |-----|           an acknowledged update: a stale read
//! read of 5                           |-----|    a read of another value: a new-old inversion
//! ```
//!
//! This is the most common violation of such registers, and a search would have to exhaust long
//! parts of the history to find it.
//!
//! Source: as [`crate::zones`], where values are written once and nothing else can be wrong.

use hashbrown::HashMap;

use crate::AnomalyKind;
use crate::event::Function;
use crate::finding::Anomaly;
use crate::histories::prose::{LabelledOperations, shorten};
use crate::ledger::{Datum, Ledger};
use crate::model::{Model, Register, register::Call};
use crate::search::Interval;

type Seen<'i> = &'i Interval<Call>;

/// An operation that certainly happened between the last write of a value and a read of it.
struct OverwrittenRead<'i> {
    /// The last write of the value; `None` for the initial value.
    last: Option<Seen<'i>>,
    between: Seen<'i>,
    /// If `between` is a read: the update that may have written what it returned.
    source: Option<Seen<'i>>,
    reader: Seen<'i>,
}

/// Returns the anomaly of the first operation to end that shows an overwritten value. *Requires*
/// that `intervals` are sorted by invocation.
pub(super) fn overwritten_read(
    initial: Datum,
    ledger: &Ledger,
    intervals: &[Interval<Call>],
) -> Option<Anomaly> {
    let sources = Sources::of(intervals);
    let certain = || intervals.iter().filter(|one| one.is_certain());
    let updates = Since::of(certain().filter(|one| !is_read(&one.call)));
    let reads = Since::of(certain().filter(|one| is_read(&one.call) && shown(&one.call).is_some()));
    let found = certain().filter_map(|reader| {
        let value = shown(&reader.call)?;
        let last = sources.last(value, reader.returned);
        if last.is_none() && value != initial {
            return None;
        }
        let settled = last.map_or(0, |last| last.returned);
        let is_over = |one: &Seen<'_>| one.returned < reader.invoked;
        if let Some(between) = updates.first_after(settled).filter(is_over) {
            return Some(OverwrittenRead { last, between, source: None, reader });
        }
        let between = reads.other_after(settled, value).filter(is_over)?;
        let source = sources.last(shown(&between.call)?, between.returned);
        Some(OverwrittenRead { last, between, source, reader })
    });
    Some(found.min_by_key(|overwritten_read| overwritten_read.reader.returned)?.anomaly(ledger))
}

fn is_read(call: &Call) -> bool {
    Register::default().is_read(call)
}

/// Returns what the register held when the call took effect, if that is known.
fn shown(call: &Call) -> Option<Datum> {
    match call {
        Call::Read(value) | Call::Cas(value, _) => Some(*value),
        Call::Write(_) | Call::Differs(_) => None,
    }
}

/// The updates that may have written each value.
struct Sources<'i> {
    /// For each value, sorted by invocation: when each update began, and the last to end of it and
    /// those before it.
    of_value: HashMap<Datum, Vec<(u32, Seen<'i>)>>,
}

impl<'i> Sources<'i> {
    fn of(intervals: &'i [Interval<Call>]) -> Sources<'i> {
        let mut of_value = HashMap::<Datum, Vec<(u32, Seen<'i>)>>::new();
        for update in intervals.iter().filter(|update| !is_read(&update.call)) {
            let Some(value) = Register::default().written(&update.call) else { continue };
            let updates = of_value.entry(value).or_default();
            let before = updates.last().map(|(_, last)| *last);
            let last = before.filter(|before| before.returned > update.returned).unwrap_or(update);
            updates.push((update.invoked, last));
        }
        Sources { of_value }
    }

    /// Returns the last update to end among those that wrote `value` and began before `line`.
    fn last(&self, value: Datum, line: u32) -> Option<Seen<'i>> {
        let updates = self.of_value.get(&value)?;
        let begun = updates.partition_point(|(invoked, _)| *invoked < line);
        begun.checked_sub(1).map(|at| updates[at].1)
    }
}

/// Suffix minima, sorted by invocation. For each operation: the first to end of all that began then
/// or later, and the first to end of those that show another value than that one.
struct Since<'i>(Vec<(u32, Seen<'i>, Option<Seen<'i>>)>);

impl<'i> Since<'i> {
    /// Builds the table from `all`. *Requires* that they are sorted by invocation.
    fn of(all: impl DoubleEndedIterator<Item = Seen<'i>>) -> Since<'i> {
        let mut since: Vec<(u32, Seen<'i>, Option<Seen<'i>>)> = Vec::new();
        for one in all.rev() {
            let is_same = |other: Seen<'i>| shown(&other.call) == shown(&one.call);
            let (first, other) = match since.last() {
                None => (one, None),
                Some(&(_, first, other)) if one.returned < first.returned => {
                    (one, if is_same(first) { other } else { Some(first) })
                }
                Some(&(_, first, other)) => {
                    let is_sooner = other.is_none_or(|other| one.returned < other.returned);
                    (first, if is_sooner && !is_same(first) { Some(one) } else { other })
                }
            };
            since.push((one.invoked, first, other));
        }
        since.reverse();
        Since(since)
    }

    /// Returns the first operation to end among those that began after `line`.
    fn first_after(&self, line: u32) -> Option<Seen<'i>> {
        self.after(line).map(|(first, _)| first)
    }

    /// Returns the first operation to end among those that began after `line` and show another
    /// value than `value`.
    fn other_after(&self, line: u32, value: Datum) -> Option<Seen<'i>> {
        let (first, other) = self.after(line)?;
        if shown(&first.call) == Some(value) { other } else { Some(first) }
    }

    fn after(&self, line: u32) -> Option<(Seen<'i>, Option<Seen<'i>>)> {
        let at = self.0.partition_point(|(invoked, ..)| *invoked < line);
        self.0.get(at).map(|(_, first, other)| (*first, *other))
    }
}

impl OverwrittenRead<'_> {
    fn anomaly(&self, ledger: &Ledger) -> Anomaly {
        let operation = |interval: Seen<'_>| ledger.operation(interval.entry);
        let (last, source) = (self.last.map(operation), self.source.map(operation));
        let (between, reader) = (operation(self.between), operation(self.reader));
        let cast =
            LabelledOperations::new([&between, &reader].into_iter().chain(&last).chain(&source));
        let (middle, label) = (cast.label(&between), cast.label(&reader));
        let earlier = last.as_ref().map(|last| {
            let before = cast.before(last, &between);
            format!("{} comes before {middle}, because {before}; and ", cast.label(last))
        });
        let why = last.as_ref().map_or_else(
            || "which is the key's initial value".to_owned(),
            |last| format!("which no operation wrote after {}", cast.label(last)),
        );
        let value = shown(&self.reader.call).map(|value| shorten(&ledger.value(value)));
        let because = format!(
            "{} Then {}{middle} comes before {label}, because {}. However {label} {} {}, {why}: a contradiction.",
            cast.introduction(),
            earlier.unwrap_or_default(),
            cast.before(&between, &reader),
            if reader.f == Function::Read { "returned" } else { "found" },
            value.unwrap_or_default(),
        );
        Anomaly::new(self.kind(), reader.key.clone(), cast.witness(), because)
    }

    fn kind(&self) -> AnomalyKind {
        let is_known = |source: Seen<'_>| source.returned < self.between.returned;
        match self.reader.call {
            Call::Cas(..) => AnomalyKind::LostUpdate,
            _ if !is_read(&self.between.call) || self.source.is_some_and(is_known) => {
                AnomalyKind::StaleRead
            }
            _ => AnomalyKind::NewOldInversion,
        }
    }
}
