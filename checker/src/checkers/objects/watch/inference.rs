//! Infers the changes that no watch saw, and attributes each unacknowledged change to an
//! indeterminate update.
//!
//! An inferred change gets the latest possible revision, which leaves its request the most time.
//! Requests are then matched to changes by deadline.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

use hashbrown::HashMap;

use super::Revisions;
use super::parse::{Key, Watch};
use super::stream::MISSED;
use super::timeline::{Change, Evidence, Timeline};
use crate::AnomalyKind;
use crate::checkers::objects::Report;
use crate::checkers::objects::values::show;
use crate::ledger::{Datum, Entry};

pub(super) const WRONG_READ: AnomalyKind = AnomalyKind::WrongHistoricalRead;
const NOTHING_TO_DELETE: AnomalyKind = AnomalyKind::DeleteOfAbsentValue;
const NOT_DELETED: AnomalyKind = AnomalyKind::DeleteMissedValue;

/// A read returns the last change up to its revision, which may be one that no watch passed.
pub(super) fn reads_return_the_last_change<'h>(
    report: &mut Report<'_>,
    key: &Key<'h>,
    watches: &[&Watch<'h>],
    timeline: &mut Timeline<'h>,
) {
    let (ledger, mut reads) = (report.ledger, key.reads.clone());
    reads.sort_by_key(|read| read.revision);
    for read in reads {
        let expected =
            timeline.at(read.revision).and_then(|change| change.value).unwrap_or_default();
        if read.value == expected {
            timeline.reads.insert(read.revision, read);
            continue;
        }
        let is_requested =
            key.indeterminate_updates.iter().any(|update| update.value == read.value);
        if is_requested && let Some(revisions) = timeline.unobserved_up_to(read.revision) {
            timeline.insert(Change::new(read.entry, Evidence::Read, Some(read.value), revisions));
            timeline.reads.insert(read.revision, read);
            continue;
        }
        let (since, source) = timeline.last_known(read.revision).unwrap_or((0, read.entry));
        let watch = watches.iter().find(|watch| (watch.start..=watch.end).contains(&read.revision));
        let watch =
            watch.filter(|_| is_requested && since < read.revision).map(|watch| watch.entry);
        let kind = if watch.is_some() { MISSED } else { WRONG_READ };
        return report.add(
            kind,
            [source, read.entry, watch.unwrap_or(source)],
            |[source, reader, watcher]| {
                let known = match since {
                    0 => "the key began without a value".to_owned(),
                    _ => format!("{source} has {} at revision {since}", show(ledger, expected)),
                };
                let silence =
                    watch.map(|_| format!(", which {watcher} passed without such an event"));
                format!(
                    "Then {known}. However {reader} returned {} for revision {}{}",
                    show(ledger, read.value),
                    read.revision,
                    silence.unwrap_or_default()
                )
            },
        );
    }
}

/// A delete gets a revision only if the key has a value.
pub(super) fn deletes_remove_a_value(report: &mut Report<'_>, timeline: &mut Timeline<'_>) {
    let deletes: Vec<_> = timeline.changes.values().copied().filter(Change::is_delete).collect();
    for delete in deletes {
        let before = delete.revision.saturating_sub(1);
        if !timeline.is_absent_at(before) {
            continue;
        }
        if let Some(revisions) = timeline.unobserved_up_to(before) {
            timeline.insert(Change::new(delete.source, Evidence::Delete, None, revisions));
            continue;
        }
        let (since, source) = timeline.last_known(before).unwrap_or((0, delete.source));
        report.add(NOTHING_TO_DELETE, [source, delete.source], |[_, source]| {
            format!(
                "Then the key had no value at revision {since}, and no write can have followed. \
                 However {source} has a delete at revision {}",
                delete.revision
            )
        });
    }
}

/// A delete finds nothing only if the key can have been absent while it ran.
pub(super) fn empty_deletes_find_no_value<'h>(
    report: &mut Report<'_>,
    key: &Key<'h>,
    revisions: &Revisions<'h>,
    timeline: &mut Timeline<'h>,
) {
    let (ledger, mut deletes) = (report.ledger, key.empty_deletes.clone());
    deletes.sort_by_key(|delete| delete.completed);
    let mut ceilings = ceilings(key, timeline).into_iter().peekable();
    for delete in deletes {
        while ceilings.next_if(|ceiling| !delete.precedes(ceiling.entry)).is_some() {}
        let ceiling = ceilings.peek().map_or(i64::MAX, |ceiling| ceiling.revision);
        let Some(floor) = revisions.reached_before(delete) else { continue };
        let Some(write) = timeline.at(floor.position).filter(|it| !it.is_delete()) else {
            continue;
        };
        let later = timeline.changes.range_mut(floor.position..).map(|(_, change)| change);
        let mut possible = later.take_while(|change| change.earliest_revision < ceiling);
        if let Some(known) = possible.find(|change| change.is_delete()) {
            known.needed_by.get_or_insert(delete);
        } else if let Some(gap) = last_gap(key, timeline, floor.position..ceiling, true) {
            if last_gap(key, timeline, floor.position..ceiling, false).is_none() {
                let (_, next) =
                    timeline.changes.range(gap.end()..).next().expect("a delete follows");
                let revisions = gap.start() + 1..=gap.end() + 1;
                timeline.insert(Change::new(next.source, Evidence::Delete, None, revisions));
            }
            let change = Change::new(delete, Evidence::EmptyDelete, Some(Datum::Nil), gap);
            timeline.insert(Change { needed_by: Some(delete), ..change });
        } else if key.writers.are_unique() || key.indeterminate_updates.len() < 2 {
            // Otherwise a value may have been deleted and written again between two reads of it.
            let proof = if write.source.precedes(delete) { write.source } else { floor.entry };
            return report.add(NOT_DELETED, [write.source, proof, delete], |[source, _, delete]| {
                format!(
                    "Then {source} shows {} by revision {}, before {delete} began, and no other \
                     delete can have removed it in time. However {delete} found nothing to delete",
                    write.describe(ledger),
                    write.revision
                )
            });
        }
    }
}

/// `revision` did not exist yet when `entry` began.
struct Ceiling<'h> {
    revision: i64,
    entry: &'h Entry,
}

/// Returns the ceilings in order of revision.
fn ceilings<'h>(key: &Key<'h>, timeline: &Timeline<'h>) -> Vec<Ceiling<'h>> {
    let updates = key.indeterminate_updates.iter().rev();
    let first_requests: HashMap<_, _> =
        updates.map(|update| (update.value, update.entry)).collect();
    let of_changes = timeline.changes.values().filter_map(|change| {
        let entry = match change.evidence {
            Evidence::Acknowledgement => change.source,
            _ => first_requests.get(&change.value?)?,
        };
        Some(Ceiling { revision: change.revision, entry })
    });
    let of_reads =
        key.future_reads.iter().map(|read| Ceiling { revision: read.revision, entry: read.entry });
    let mut ceilings: Vec<_> = of_changes.chain(of_reads).collect();
    ceilings.sort_by_key(|ceiling| ceiling.revision);
    ceilings
}

/// Returns the last revisions at which an unseen delete would leave the key absent within `window`.
/// Later deletes that find nothing can then share it. With `may_add_write`, it may come right before
/// another delete, and leaves a revision for a write between them.
fn last_gap(
    key: &Key<'_>,
    timeline: &Timeline<'_>,
    window: Range<i64>,
    may_add_write: bool,
) -> Option<RangeInclusive<i64>> {
    let Range { start: floor, end: ceiling } = window;
    key.indeterminate_updates.iter().find(|update| update.value.is_nil())?;
    let may_add_write =
        may_add_write && key.indeterminate_updates.iter().any(|update| !update.value.is_nil());
    let mut next = timeline.changes.range(ceiling..).next().map(|(_, change)| *change);
    loop {
        let end = next.map_or(i64::MAX, |change| change.revision.saturating_sub(1));
        if end < floor {
            return None;
        }
        let needs_write = next.is_some_and(|change| change.is_delete());
        if let Some(gap) = timeline.unobserved_up_to(end)
            && *gap.start() < ceiling
            && (!needs_write || may_add_write && *gap.end() > floor.max(*gap.start()))
        {
            return Some(*gap.start()..=gap.end() - i64::from(needs_write));
        }
        next = Some(timeline.at(end)?);
    }
}

/// Each unacknowledged change needs its own indeterminate update, which began before the change was
/// known to have happened. Returns how many updates are left, which may have happened unseen.
pub(super) fn changes_were_requested<'h>(
    report: &mut Report<'_>,
    key: &Key<'h>,
    revisions: &Revisions<'h>,
    timeline: &Timeline<'h>,
) -> usize {
    let updates = key.indeterminate_updates.iter();
    let mut unused: BTreeMap<_, _> =
        updates.map(|it| ((it.value, it.entry.invoked), it.entry)).collect();
    let mut changes: Vec<_> = timeline.changes.values().collect();
    changes.retain(|change| change.evidence != Evidence::Acknowledgement);
    // Any write serves a change without a value, so those come last.
    changes.sort_by_key(|change| (change.value.is_none(), known_by(revisions, change).completed));
    for change in changes {
        let deadline = known_by(revisions, change);
        let request = match change.value {
            Some(value) => unused.range((value, 0)..(value, deadline.completed)).next_back(),
            None => unused
                .iter()
                .find(|((value, line), _)| !value.is_nil() && *line < deadline.completed),
        };
        let Some((&id, _)) = request else {
            let late = unused.iter().find(|((value, _), _)| Some(*value) == change.value);
            report_unrequested(report, timeline, change, deadline, late.map(|(_, update)| *update));
            break;
        };
        unused.remove(&id);
        super::transaction_reads_its_past(report, key, change);
    }
    unused.len()
}

/// Returns the first operation by whose completion `change` had happened.
fn known_by<'h>(revisions: &Revisions<'h>, change: &Change<'h>) -> &'h Entry {
    let reached = revisions.first_to_reach(change.revision).map(|mark| mark.entry);
    let first = reached.into_iter().chain(change.needed_by).min_by_key(|entry| entry.completed);
    first.unwrap_or(change.source)
}

/// `late` is a request for `change` that began after `deadline` completed.
fn report_unrequested(
    report: &mut Report<'_>,
    timeline: &Timeline<'_>,
    change: &Change<'_>,
    deadline: &Entry,
    late: Option<&Entry>,
) {
    let kind = match change.evidence {
        _ if change.needed_by == Some(deadline) => NOT_DELETED,
        Evidence::EmptyDelete => NOT_DELETED,
        Evidence::Read => WRONG_READ,
        Evidence::Delete => NOTHING_TO_DELETE,
        _ if late.is_some() => AnomalyKind::NonmonotonicRevision,
        _ if change.is_delete() => AnomalyKind::ReadOfValueNeverWritten,
        _ => AnomalyKind::ConflictingRevisions,
    };
    let mut others = timeline.changes.values().filter(|other| other.revision != change.revision);
    let repeated = others.find(|other| other.value == change.value).filter(|_| !change.is_delete());
    let previous = timeline.at(change.revision.saturating_sub(1));
    let context = repeated.or(previous.as_ref()).unwrap_or(change).source;
    let what = match change.evidence {
        Evidence::Event => {
            format!("has {} at revision {}", change.describe(report.ledger), change.revision)
        }
        _ => format!(
            "needs {} after revision {}",
            change.describe(report.ledger),
            change.earliest_revision - 1
        ),
    };
    match late {
        Some(late) => report.add(kind, [change.source, deadline, late, context], |[source, deadline, late, _]| {
            format!(
                "Then {source} {what}, which {deadline} shows to have happened. However {late}, the \
                 first remaining request that can have caused it, began only afterwards"
            )
        }),
        None => report.add(kind, [change.source, context], |[source, _]| {
            format!("Then {source} {what}. However no remaining request can have caused it")
        }),
    }
}
