//! Checks what events say about the value that they replace: etcd's `IsCreate` and `PrevKV`.

use hashbrown::HashMap;

use super::parse::{Key, Previous, Version};
use super::timeline::{Change, Timeline};
use crate::AnomalyKind;
use crate::checkers::objects::Report;
use crate::checkers::objects::values::show;

/// An event says correctly whether it creates the key, and what it replaces.
pub(super) fn events_describe_the_previous_value(
    report: &mut Report<'_>,
    key: &Key<'_>,
    timeline: &Timeline<'_>,
    has_unseen_updates: bool,
) {
    let ledger = report.ledger;
    // The number of writes since the last delete, after each change for which that is certain.
    let (mut writes, mut so_far) = (HashMap::new(), Some(0));
    let is_certain = |revision: i64| {
        let before = revision.saturating_sub(1);
        timeline.at(before).is_none_or(|change| !change.is_inferred())
            && !(has_unseen_updates && timeline.unobserved_up_to(before).is_some())
    };
    for (&revision, change) in &timeline.changes {
        let with_write = so_far.filter(|_| is_certain(revision)).map(|writes| writes + 1);
        so_far = if change.is_delete() { Some(0) } else { with_write };
        writes.insert(revision, so_far);
    }
    for event in key.events.iter().filter(|it| it.is_create.is_some() || it.previous.is_some()) {
        let Version { entry, revision, .. } = event.version;
        if !is_certain(revision) {
            report.count("events whose previous value is indeterminate", 1);
            continue;
        }
        let last = timeline.at(revision.saturating_sub(1));
        let replaced = last.filter(|change| !change.is_delete());
        let (kind, claim) = if event.is_create == Some(replaced.is_some()) {
            (
                AnomalyKind::WrongCreateFlag,
                if replaced.is_some() { "nothing" } else { "a value" }.to_owned(),
            )
        } else if let Some(previous) = event.previous
            && replaced.is_none_or(|change| !describes(previous, &change, writes[&change.revision]))
        {
            let revision = previous.revision.map(|revision| format!(" of revision {revision}"));
            let version = previous.writes.map(|writes| format!(" in version {writes}"));
            let details: String = revision.into_iter().chain(version).collect();
            (AnomalyKind::WrongPreviousValue, show(ledger, previous.value) + &details)
        } else {
            continue;
        };
        report.add(kind, [last.map_or(entry, |change| change.source), entry], |[source, watch]| {
            let known = last.map_or("the key had no earlier change".to_owned(), |change| {
                format!("{source} has {} at revision {}", change.describe(ledger), change.revision)
            });
            format!("Then {known}. However {watch} says that revision {revision} replaced {claim}")
        });
    }
}

fn describes(previous: Previous, change: &Change<'_>, writes: Option<i64>) -> bool {
    change.value == Some(previous.value)
        && previous.revision.is_none_or(|revision| revision == change.revision)
        && previous.writes.zip(writes).is_none_or(|(claimed, counted)| claimed == counted)
}
