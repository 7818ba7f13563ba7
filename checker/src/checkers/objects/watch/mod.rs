//! Checks watches and historical reads of a store whose changes have revisions, such as etcd.
//!
//! Acknowledged updates and events give each key a [`Timeline`]. [`stream`] checks each watch by
//! itself, this module compares it with the timeline, and [`inference`] accounts for the changes
//! that were not acknowledged.

mod inference;
mod parse;
mod previous;
mod stream;
mod timeline;

use hashbrown::{HashMap, HashSet};

use self::parse::{Key, Notification, Store, Version, Watch};
use self::timeline::{Change, Evidence, Timeline};
use super::frontier::{Frontier, Mark};
use super::values::field;
use super::{Decided, Report};
use crate::AnomalyKind;
use crate::finding::{Checker, Finding, Verdict};
use crate::gaps::reason::Reason;
use crate::histories::prose::ms;
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Entry, Ledger};

/// The highest known revision over time.
type Revisions<'h> = Frontier<'h, i64>;

/// Whether `entry` is a watch from some revision.
pub(crate) fn is_watch(ledger: &Ledger, entry: &Entry) -> bool {
    ledger.function(entry).name() == "watch" && field(ledger, entry.argument, "revision").is_some()
}

/// Checks the watches of a keyspace.
pub(crate) struct Watches(pub(crate) Keyspace);

impl Checker for Watches {
    fn name(&self) -> &'static str {
        "watch"
    }

    fn check(&self, history: &History) -> Finding {
        let is_etcd_report = history.revisions().is_some();
        let mut report = Report::new(history.revisions().unwrap_or(history));
        let store = Store::parse(report.ledger, &self.0);
        let is_per_key = !is_etcd_report && numbers_each_key_separately(&store);
        let keys: Vec<_> = store.keys.values().collect();
        let mut revisions = known_revisions(&keys, &store.watches.iter().collect::<Vec<_>>());
        let mut requests = HashMap::new();
        for (name, key) in &store.keys {
            let watches: Vec<_> = key.watches.iter().map(|index| &store.watches[*index]).collect();
            if is_per_key {
                revisions = known_revisions(&[key], &watches);
                report.count("keys with revisions of their own", 1);
            } else if is_etcd_report {
                revisions_have_one_request(&mut report, key, &mut requests);
            }
            for watch in watches.iter().filter(|watch| watch.key == *name) {
                stream::check(&mut report, watch);
            }
            let mut decided = check_key(&mut report, key, &watches, &revisions);
            let is_unwatched = key.events.is_empty() && !key.acked_updates.is_empty();
            if is_etcd_report {
                report.count("updated keys without an event", is_unwatched.into());
            } else if is_unwatched {
                decided = decided
                    .and(Err(Reason::NothingSucceeded.because("no watch received an event")));
            }
            report.finish_key(name, key.operations, decided);
        }
        let finding = report.finding(self.name(), &self.0, "valid");
        if finding.verdict() == Verdict::Valid
            && store.keys.values().all(|key| key.events.is_empty())
        {
            let why = "nothing was checked: no watch received an event";
            return finding.into_unknown(&Reason::NothingSucceeded.because(why));
        }
        finding
    }
}

/// Whether several keys have no more revisions than their own updates can have used up.
fn numbers_each_key_separately(store: &Store<'_>) -> bool {
    let firsts = store.keys.values().filter_map(|key| key.changes().map(|it| it.revision).min());
    let (updated_keys, first) = (firsts.clone().count(), firsts.fold(i64::MAX, i64::min));
    updated_keys > 1
        && store.keys.values().all(|key| {
            let updates = key.acked_updates.len() + key.indeterminate_updates.len();
            key.changes().all(|change| change.revision.abs_diff(first) < updates as u64)
        })
}

fn known_revisions<'h>(keys: &[&Key<'h>], watches: &[&Watch<'h>]) -> Revisions<'h> {
    let versions = keys.iter().flat_map(|key| key.changes().chain(key.reads.iter().copied()));
    let marks = versions.map(|version| Mark { entry: version.entry, position: version.revision });
    let started = watches.iter().filter(|watch| watch.start <= watch.end);
    let progress = started.map(|watch| Mark { entry: watch.entry, position: watch.end });
    Frontier::new(marks.chain(progress).collect())
}

/// In etcd, the updates of one revision belong to one request, and so began at the same time.
fn revisions_have_one_request<'h>(
    report: &mut Report<'_>,
    key: &Key<'h>,
    requests: &mut HashMap<i64, &'h Entry>,
) {
    for &Version { entry, revision, .. } in &key.acked_updates {
        let known = *requests.entry(revision).or_insert(entry);
        if known.began_at != entry.began_at {
            report.add(AnomalyKind::ConflictingRevisions, [known, entry], |[first, second]| {
                format!("Then {first} and {second} are separate requests. However both got revision {revision}")
            });
        }
    }
}

fn check_key<'h>(
    report: &mut Report<'_>,
    key: &Key<'h>,
    watches: &[&Watch<'h>],
    revisions: &Revisions<'h>,
) -> Decided {
    if let Some(error) = &key.error {
        return Err(error.clone());
    }
    report.count("unverified replies that a revision was compacted", key.compacted_replies);
    let mut timeline = Timeline::new(watches);
    returned_values_were_written(report, key);
    events_follow_their_writes(report, key);
    revisions_have_one_change(report, key, &mut timeline);
    watches_miss_no_change(report, key, watches, &timeline);
    revisions_follow_real_time(report, key, revisions);
    // A timeline that is already wrong would show the same anomaly under further names.
    if !report.has_anomaly() {
        inference::reads_return_the_last_change(report, key, watches, &mut timeline);
        inference::deletes_remove_a_value(report, &mut timeline);
    }
    if !report.has_anomaly() {
        inference::empty_deletes_find_no_value(report, key, revisions, &mut timeline);
    }
    if report.has_anomaly() {
        return Ok(());
    }
    let unseen_updates = inference::changes_were_requested(report, key, revisions, &timeline);
    previous::events_describe_the_previous_value(report, key, &timeline, unseen_updates > 0);
    let excused = timeline.changes.values().filter(|change| change.is_inferred()).count();
    let acked = key.acked_updates.len() + key.empty_deletes.len() + key.reads.len();
    report.excuse("unwatched changes excused by indeterminate updates", excused, acked)
}

fn returned_values_were_written(report: &mut Report<'_>, key: &Key<'_>) {
    let returned = key.changes().chain(key.reads.iter().copied());
    for version in returned.filter(|version| !version.value.is_nil()) {
        key.writers.check_origin(report, version.entry, version.value);
    }
}

fn events_follow_their_writes(report: &mut Report<'_>, key: &Key<'_>) {
    for event in &key.events {
        if let Some(write) = key.writers.of(event.version.value)
            && let Some(time) = event.time.filter(|time| *time < write.began_at)
        {
            report.add(
                AnomalyKind::ReadFromFuture,
                [event.version.entry, write],
                |[watch, write]| {
                    format!(
                        "Then {watch} had the event of {write} by {}. However {write} began later",
                        ms(time)
                    )
                },
            );
        }
    }
}

/// Fills `timeline` with the acknowledged updates and the events.
fn revisions_have_one_change<'h>(
    report: &mut Report<'_>,
    key: &Key<'h>,
    timeline: &mut Timeline<'h>,
) {
    let ledger = report.ledger;
    for (index, Version { entry, revision, value }) in key.changes().enumerate() {
        let is_update = index < key.acked_updates.len();
        let evidence = if is_update { Evidence::Acknowledgement } else { Evidence::Event };
        let change = Change::new(entry, evidence, Some(value), revision..=revision);
        let Some(known) = timeline.changes.get(&revision) else {
            transaction_reads_its_past(report, key, &change);
            timeline.insert(change);
            continue;
        };
        if is_update || known.value != change.value {
            report.add(AnomalyKind::ConflictingRevisions, [known.source, entry], |[first, second]| {
                let (known, other) = (known.describe(ledger), change.describe(ledger));
                format!("Then {first} has {known} at revision {revision}. However {second} has {other} there too")
            });
        }
    }
}

/// A write that also reads at some revision does not commit before that revision.
fn transaction_reads_its_past(report: &mut Report<'_>, key: &Key<'_>, change: &Change<'_>) {
    let write = change.value.and_then(|value| key.writers.of(value));
    if let Some(write) = write.filter(|_| key.writers.are_unique())
        && let Some(read) = parse::read_revision(report.ledger, write)
        && read > change.revision
    {
        report.add(AnomalyKind::ReadFromFuture, [write, change.source], |[write, _]| {
            format!(
                "Then {write} read at revision {read}. However it committed by revision {}",
                change.revision
            )
        });
    }
}

/// A watch has an event for each change from its start up to its last notification.
fn watches_miss_no_change(
    report: &mut Report<'_>,
    key: &Key<'_>,
    watches: &[&Watch<'_>],
    timeline: &Timeline<'_>,
) {
    let ledger = report.ledger;
    let received: HashSet<_> =
        key.events.iter().map(|it| (it.version.entry.invoked, it.version.revision)).collect();
    for watch in watches.iter().filter(|watch| watch.start <= watch.end) {
        let mut due = timeline.changes.range(watch.start..=watch.end);
        let missed =
            due.find(|(revision, _)| !received.contains(&(watch.entry.invoked, **revision)));
        let Some((&revision, missed)) = missed else { continue };
        let next = watch.notifications.iter().find(|next| next.revision() >= revision);
        let next = next.expect("the watch ends at or after the change");
        let (kind, noun) = match next {
            Notification::Event(_) => (stream::MISSED, "an event"),
            Notification::Progress(_) => (stream::EARLY_PROGRESS, "a progress notification"),
        };
        report.add(kind, [watch.entry, missed.source], |[watch, source]| {
            format!(
                "Then {source} has {} at revision {revision}. However {watch} received {noun} for \
                 revision {} and never that change",
                missed.describe(ledger),
                next.revision()
            )
        });
    }
}

/// An update gets a revision that did not exist when it began, and only such revisions are "future".
fn revisions_follow_real_time(report: &mut Report<'_>, key: &Key<'_>, revisions: &Revisions<'_>) {
    let already_reached = |version: &Version<'_>| {
        let first = revisions.first_to_reach(version.revision);
        first.filter(|mark| mark.entry.completed < version.entry.invoked)
    };
    for update in &key.acked_updates {
        let Some(reached) = already_reached(update) else { continue };
        let is_own_event =
            reached.position == update.revision && is_watch(report.ledger, reached.entry);
        let kind = if is_own_event {
            AnomalyKind::ReadFromFuture
        } else {
            AnomalyKind::NonmonotonicRevision
        };
        report.add(kind, [reached.entry, update.entry], |[earlier, later]| {
            format!(
                "Then {earlier} had revision {} before {later} began. However {later} got revision {}",
                reached.position, update.revision
            )
        });
    }
    for read in &key.future_reads {
        let Some(reached) = already_reached(read) else { continue };
        report.add(inference::WRONG_READ, [reached.entry, read.entry], |[earlier, later]| {
            format!(
                "Then {earlier} had revision {} before {later} began. However {later} found that \
                 revision {} does not exist yet",
                reached.position, read.revision
            )
        });
    }
}
