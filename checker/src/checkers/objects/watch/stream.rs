//! The guarantees that the notifications of one watch must satisfy among themselves.
//!
//! Source: the watch guarantees of etcd's API, as `tests/robustness/validate/watch.go` checks them.

use hashbrown::HashSet;

use super::parse::{Event, Notification, Watch};
use crate::AnomalyKind;
use crate::checkers::objects::Report;

const NONMONOTONIC: AnomalyKind = AnomalyKind::NonmonotonicWatch;
pub(super) const EARLY_PROGRESS: AnomalyKind = AnomalyKind::EarlyProgressNotification;
pub(super) const MISSED: AnomalyKind = AnomalyKind::MissedEvent;

/// The kind of an anomaly, and the sentences that follow "Then WATCH".
struct Violation {
    kind: AnomalyKind,
    explanation: String,
}

/// Reports the first guarantee that `watch` violates.
pub(super) fn check(report: &mut Report<'_>, watch: &Watch<'_>) {
    let guarantees = [
        events_match_the_request,
        revisions_are_ordered,
        events_are_unique,
        progress_follows_its_events,
        revisions_are_atomic,
        revisions_are_consecutive,
    ];
    if let Some(Violation { kind, explanation }) = guarantees.iter().find_map(|check| check(watch))
    {
        report.add(kind, [watch.entry], |[watch]| format!("Then {watch} {explanation}"));
    }
}

fn events_match_the_request(watch: &Watch<'_>) -> Option<Violation> {
    if let Some(Event { key, .. }) = watch.events().find(|event| !watch.matches(event.key)) {
        let explanation =
            format!("asked for {:?}. However it received an event of {key:?}", watch.key);
        return Some(Violation { kind: AnomalyKind::EventOfAnotherKey, explanation });
    }
    let early = watch.events().find(|event| event.version.revision < watch.start)?;
    let explanation = format!(
        "asked for revision {}. However it received an event for {}",
        watch.start, early.version.revision
    );
    Some(Violation { kind: AnomalyKind::EventBeforeStart, explanation })
}

fn revisions_are_ordered(watch: &Watch<'_>) -> Option<Violation> {
    let mut neighbours = watch.notifications.array_windows();
    let [first, second] =
        neighbours.find(|[first, second]| second.revision() < first.revision())?;
    let is_late_event =
        matches!((first, second), (Notification::Progress(_), Notification::Event(_)));
    let explanation = format!(
        "had reached revision {}. However its next notification was for {}",
        first.revision(),
        second.revision()
    );
    Some(Violation { kind: if is_late_event { EARLY_PROGRESS } else { NONMONOTONIC }, explanation })
}

fn events_are_unique(watch: &Watch<'_>) -> Option<Violation> {
    let mut seen = HashSet::new();
    let repeated =
        watch.events().find(|event| !seen.insert((event.version.revision, event.key)))?;
    let revision = repeated.version.revision;
    let explanation =
        format!("had the key's event for revision {revision}. However it received another");
    Some(Violation { kind: NONMONOTONIC, explanation })
}

/// Requires ordered revisions.
fn progress_follows_its_events(watch: &Watch<'_>) -> Option<Violation> {
    let revision = watch.notifications.array_windows().find_map(|neighbours| match neighbours {
        [Notification::Progress(revision), Notification::Event(event)] => {
            (event.version.revision == *revision).then_some(revision)
        }
        _ => None,
    })?;
    let explanation = format!(
        "received a progress notification for revision {revision}. However an event of that revision followed"
    );
    Some(Violation { kind: EARLY_PROGRESS, explanation })
}

fn revisions_are_atomic(watch: &Watch<'_>) -> Option<Violation> {
    let (split, _) = watch.events().zip(watch.events().skip(1)).find(|(first, second)| {
        first.version.revision == second.version.revision && first.response != second.response
    })?;
    let explanation = format!(
        "must receive the events of revision {} together. However they came in two responses",
        split.version.revision
    );
    Some(Violation { kind: AnomalyKind::SplitRevision, explanation })
}

/// Finds a missing event even if no other operation saw its change.
fn revisions_are_consecutive(watch: &Watch<'_>) -> Option<Violation> {
    // Revision 1 is the empty store.
    let mut reached = watch.is_gapless.then_some(watch.start.max(2) - 1)?;
    for notification in &watch.notifications {
        let (kind, complete_up_to) = match notification {
            Notification::Event(event) => (MISSED, event.version.revision - 1),
            Notification::Progress(revision) => (EARLY_PROGRESS, *revision),
        };
        if reached < complete_up_to {
            let explanation = format!(
                "covers all keys, and each revision changes one. However it reached revision {} \
                 without an event for {}",
                notification.revision(),
                reached + 1
            );
            return Some(Violation { kind, explanation });
        }
        reached = reached.max(notification.revision());
    }
    None
}
