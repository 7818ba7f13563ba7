//! Checks watches and historical reads of a store whose changes have revisions, such as etcd.
//!
//! ```text
//! write VALUE -> REVISION        delete -> REVISION, or nil if there was no value
//! write {value, read_revision} -> REVISION       a transaction that also reads
//! watch {revision} -> [[REVISION VALUE] [REVISION nil] [REVISION] …]   a write, a delete, progress
//! read-at REVISION -> VALUE or "future"
//! ```
//!
//! Watches and reads may always return "compacted", because operators and the store itself compact too.

mod reads;

use std::collections::BTreeMap;

use hashbrown::HashMap;

use super::{Report, Writers, field, name, show, unsupported};
use crate::ledger::{Datum, Entry, Ledger};

/// A revision with the new value, nil for a delete, or `None` for a progress notification.
type Notification = (i64, Option<Datum>);

/// A successful watch, with its first revision and what it received.
type Watch<'h> = (&'h Entry, (i64, Vec<Notification>));

/// The known changes of one key.
#[derive(Default)]
struct Changes<'h> {
    writers: Writers<'h>,
    /// The value from each revision on, and an operation that saw the change.
    by_revision: BTreeMap<i64, (Datum, &'h Entry)>,
    by_value: HashMap<Datum, (i64, &'h Entry)>,
    /// Indeterminate deletes that no event accounts for.
    unseen_deletes: usize,
    first_indeterminate_delete: Option<&'h Entry>,
}

/// Returns the first revision that `entry` asks for, if it is a watch.
pub(crate) fn start(ledger: &Ledger, entry: &Entry) -> Option<i64> {
    let argument = (ledger.function(entry).name() == "watch").then_some(entry.argument)?;
    field(ledger, argument, "revision")?.number()
}

/// Returns the value that an update leaves, which is nil for a delete.
fn written(ledger: &Ledger, update: &Entry) -> Datum {
    field(ledger, update.argument, "value").unwrap_or(update.argument)
}

fn notifications(ledger: &Ledger, list: Datum) -> Option<Vec<Notification>> {
    let parse = |it: &Datum| match *ledger.words().members(*it)? {
        [Datum::Int(revision)] => Some((revision, None)),
        [Datum::Int(revision), value] => Some((revision, Some(value))),
        _ => None,
    };
    ledger.words().members(list)?.iter().map(parse).collect()
}

fn describe(ledger: &Ledger, value: Datum) -> String {
    if value.is_nil() {
        "a delete".to_owned()
    } else {
        format!("the write of {}", show(ledger, value))
    }
}

pub(crate) fn check(report: &mut Report<'_>, entries: &[&Entry]) -> Result<(), String> {
    let (ledger, mut changes) = (report.ledger, Changes::default());
    if !ledger.initial(entries[0].key).is_nil() {
        return Err("an initial value has no revision; record it as a write".to_owned());
    }
    for write in entries.iter().filter(|it| ledger.function(it).name() == "write") {
        changes.writers.add(written(ledger, write), write);
    }
    changes.writers.require_unique(ledger)?;
    let (mut updates, mut watches, mut reads) = (Vec::new(), Vec::new(), Vec::new());
    for &entry in entries.iter().filter(|it| it.may_have_happened()) {
        match (ledger.function(entry).name(), written(ledger, entry), entry.replied()) {
            ("write", Datum::Int(_), Some(Datum::Int(at)))
            | ("delete", Datum::Nil, Some(Datum::Int(at))) => {
                updates.push((at, entry));
            }
            ("delete", _, None) => {
                changes.unseen_deletes += 1;
                changes.first_indeterminate_delete.get_or_insert(entry);
            }
            ("write" | "watch" | "read-at", _, None)
            | ("delete", _, Some(Datum::Nil))
            | ("compact", ..) => {}
            ("watch" | "read-at", _, Some(reply)) if name(ledger, reply) == Some("compacted") => {}
            ("read-at", Datum::Int(revision), _) => reads.push((entry, revision)),
            _ => {
                let watch = start(ledger, entry).zip(notifications(ledger, entry.reply));
                watches.push((entry, watch.ok_or_else(|| unsupported(ledger, entry))?));
            }
        }
    }
    if watches.iter().any(|it| it.1.0 < 1) || reads.iter().any(|it| it.1 < 1) {
        return Err(
            "revision 0 may mean the first or the latest; ask for revisions from 1".to_owned()
        );
    }
    for &(revision, update) in &updates {
        changes.place(report, update, revision, written(ledger, update));
    }
    let mut has_events = false;
    for (watch, (_, notifications)) in &watches {
        for (revision, value) in notifications.iter().filter_map(|it| Some((it.0, it.1?))) {
            changes.add_event(report, watch, revision, value);
            has_events = true;
        }
    }
    for (watch, (start, notifications)) in &watches {
        changes.check_watch(report, watch, *start, notifications);
    }
    changes.check_updates(report, updates, entries);
    changes.check_empty_deletes(report, entries, &reads);
    changes.check_reads(report, &reads, &watches);
    if has_events { Ok(()) } else { Err("no watch received an event".to_owned()) }
}

impl<'h> Changes<'h> {
    /// Checks the acknowledged `updates`, and the indeterminate ones that watches have shown.
    fn check_updates(
        &self,
        report: &mut Report<'_>,
        mut updates: Vec<(i64, &'h Entry)>,
        entries: &[&'h Entry],
    ) {
        let (ledger, mut unseen_writes) = (report.ledger, 0);
        let indeterminate = entries.iter().filter(|it| it.may_have_happened() && !it.is_ok());
        for &write in indeterminate.filter(|it| ledger.function(it).name() == "write") {
            match self.by_value.get(&written(ledger, write)) {
                Some((revision, _)) => updates.push((*revision, write)),
                None => unseen_writes += 1,
            }
        }
        for &(revision, update) in &updates {
            let (value, first) = self.by_revision[&revision];
            if first != update && value.is_nil() && written(ledger, update).is_nil() {
                report.add("conflicting revisions", &[first, update], &|it| {
                    format!(
                        "Then {} deleted the value at revision {revision}. However so did {}",
                        it[0], it[1]
                    )
                });
            }
        }
        for (&revision, (value, source)) in &self.by_revision {
            if value.is_nil() && start(ledger, source).is_some() && ledger.has_real_time() {
                updates.extend(self.first_indeterminate_delete.map(|it| (revision, it)));
            }
        }
        let neighbours = self.by_revision.iter().zip(self.by_revision.iter().skip(1));
        let mut repeated = neighbours.filter(|(one, next)| one.1.0.is_nil() && next.1.0.is_nil());
        if let Some(((first, (_, one)), (second, (_, next)))) = repeated.nth(unseen_writes) {
            report.add("delete of an absent value", &[one, next], &|it| {
                format!(
                    "Then {} has a delete at revision {first}, and {} one at {second}. However no write can lie between them",
                    it[0], it[1]
                )
            });
        }
        updates.sort_by_key(|it| (it.0, std::cmp::Reverse(it.1.invoked)));
        let Some(mut latest) = updates.first().copied() else { return };
        for (revision, update) in updates {
            let read = field(ledger, update.argument, "read_revision").and_then(Datum::number);
            if let Some(read) = read.filter(|it| *it > revision) {
                report.add("read from the future", &[update], &|it| {
                    format!("Then {} read at revision {read}. However it committed at revision {revision}", it[0])
                });
            }
            if update.precedes(latest.1) {
                report.add("nonmonotonic revision", &[update, latest.1], &|it| {
                    format!(
                        "Then {} got revision {revision} before {} began. However the later update got \
                         revision {}",
                        it[0], it[1], latest.0
                    )
                });
            } else if update.invoked > latest.1.invoked {
                latest = (revision, update);
            }
        }
    }

    fn add_event(
        &mut self,
        report: &mut Report<'_>,
        watch: &'h Entry,
        revision: i64,
        value: Datum,
    ) {
        if !value.is_nil() {
            report.check_origin(&self.writers, watch, value);
        } else if let Some(delete) = self.earliest_delete(report.ledger, revision)
            && watch.precedes(delete)
            && report.ledger.has_real_time()
        {
            report.add("read from the future", &[watch, delete], &|it| {
                format!(
                    "Then {} has a delete at revision {revision}. However {} began only afterwards",
                    it[0], it[1]
                )
            });
        } else if !self.by_revision.contains_key(&revision) {
            match self.unseen_deletes.checked_sub(1) {
                Some(rest) => self.unseen_deletes = rest,
                None => report.add("read of a value never written", &[watch], &|it| {
                    format!("Then {} has a delete at revision {revision}. However no request explains it", it[0])
                }),
            }
        }
        self.place(report, watch, revision, value);
    }

    /// Returns the first request that can have caused a delete at `revision`.
    fn earliest_delete(&self, ledger: &Ledger, revision: i64) -> Option<&'h Entry> {
        let source = self.by_revision.get(&revision).map(|it| it.1);
        source
            .filter(|it| ledger.function(it).name() == "delete")
            .or(self.first_indeterminate_delete)
    }

    /// Records that `entry` saw the key change to `value` at `revision`.
    fn place(&mut self, report: &mut Report<'_>, entry: &'h Entry, revision: i64, value: Datum) {
        let ledger = report.ledger;
        let (other_value, first) = *self.by_revision.entry(revision).or_insert((value, entry));
        let (first, other_revision) = match *self.by_value.entry(value).or_insert((revision, entry))
        {
            _ if other_value != value => (first, revision),
            (other, first) if other != revision && !value.is_nil() => (first, other),
            _ => return,
        };
        report.add("conflicting revisions", &[first, entry], &|it| {
            let [other, own] = [other_value, value].map(|it| describe(ledger, it));
            format!(
                "Then {} has {other} at revision {other_revision}. However {} has {own} at revision {revision}",
                it[0], it[1]
            )
        });
    }

    /// Checks that a watch neither goes back nor passes a known change without its event.
    fn check_watch(
        &self,
        report: &mut Report<'_>,
        watch: &Entry,
        start: i64,
        all: &[Notification],
    ) {
        let (ledger, mut reached) = (report.ledger, i64::MIN);
        for &(revision, value) in all {
            let (next, is_event) = (start.max(reached.saturating_add(1)), value.is_some());
            let kind = if is_event { "an event" } else { "a progress notification" };
            let missed = self.by_revision.range(next..).next();
            if revision < if is_event { next } else { reached } {
                let name = if is_event && revision < start {
                    "event before the start"
                } else {
                    "nonmonotonic watch"
                };
                return report.add(name, &[watch], &|it| {
                    format!("Then {} was waiting for revision {next}. However it received {kind} for {revision}", it[0])
                });
            } else if let Some((&at, &(value, source))) = missed
                && (at < revision || at == revision && !is_event)
            {
                let name = if is_event { "missed event" } else { "early progress notification" };
                return report.add(name, &[watch, source], &|it| {
                    format!(
                        "Then {} was waiting for revision {next}, and next received {kind} for {revision}. \
                         However {} has {} at revision {at}",
                        it[0],
                        it[1],
                        describe(ledger, value)
                    )
                });
            }
            reached = revision;
        }
    }

    /// Checks that the key can have been absent during each delete that found nothing.
    fn check_empty_deletes(
        &self,
        report: &mut Report<'_>,
        entries: &[&Entry],
        reads: &[(&Entry, i64)],
    ) {
        let ledger = report.ledger;
        if !ledger.has_real_time() {
            return;
        }
        let is_delete = |entry: &Entry| ledger.function(entry).name() == "delete";
        let mut changes: Vec<_> =
            self.by_revision.iter().map(|(at, it)| (*at, it.0, it.1)).collect();
        let deletes: Vec<_> = changes.iter().filter(|it| it.1.is_nil()).copied().collect();
        // A read may be the only sign that an indeterminate write has happened.
        let sightings = reads.iter().map(|&(read, at)| (at, read.reply, read));
        changes.extend(sightings.filter(|it| self.writers.first.contains_key(&it.1)));
        changes.sort_by_key(|it| it.2.completed);
        let (mut changes, mut latest) = (changes.into_iter().peekable(), None);
        let mut excused: Vec<&Entry> = Vec::new();
        for &empty in entries.iter().filter(|it| is_delete(it) && it.replied() == Some(Datum::Nil))
        {
            while let Some(change) = changes.next_if(|it| it.2.precedes(empty)) {
                latest = [change].into_iter().chain(latest).max_by_key(|it| it.0);
            }
            let Some((revision, value, source)) = latest else { continue };
            let next = deletes.get(deletes.partition_point(|it| it.0 < revision));
            let is_in_time = |delete: Option<&Entry>| delete.is_some_and(|it| !empty.precedes(it));
            if value.is_nil() || is_in_time(next.and_then(|it| self.earliest_delete(ledger, it.0)))
            {
                continue;
            }
            // A value that was written after the last such case needs an unseen delete of its own.
            let writer = self.writers.first.get(&value);
            if excused.last().is_none_or(|last| writer.is_some_and(|it| last.precedes(it))) {
                excused.push(empty);
            }
            if excused.len() > self.unseen_deletes || !is_in_time(self.first_indeterminate_delete) {
                report.add("delete missed a value", &[source, empty], &|it| {
                    format!(
                        "Then {0} had {2} at revision {revision} before {1} began, and no other delete can \
                         have removed it in time. However {1} found nothing to delete",
                        it[0], it[1], describe(ledger, value)
                    )
                });
            }
        }
    }
}
