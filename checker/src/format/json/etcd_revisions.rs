//! Converts the updates and watches of an etcd robustness report to a history of the `watch`
//! workload, in which an update returns its revision.
//!
//! etcd's own validation replays a member's write-ahead log. Here the clients' records stand in for
//! it, so an unanswered update counts only where a read or a watch shows it.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::deeds::{KeyOperations, When};
use crate::format::history_importer::HistoryImporter;
use crate::format::syntax::Form;
use crate::format::tuples::Independent;
use crate::histories::etcd::{Pair, Put, Step, Stored, Watch, WatchEvent, WatchResponse};
use crate::history::{History, HistoryError};

/// The records of all clients so far.
#[derive(Default)]
pub(super) struct Revisions {
    operations: KeyOperations,
    leases: BTreeMap<String, KeyLeases>,
    revocations: Vec<Revocation>,
    /// The versions that reads have returned: key, revision and value.
    read: HashSet<(String, i64, Stored)>,
    branches: Vec<Branch>,
}

/// Puts that take effect together.
struct Branch {
    commit: Commit,
    puts: Vec<Put>,
}

/// The leases that the updates of one key named. 0 is no lease.
#[derive(Default)]
struct KeyLeases {
    by_revision: BTreeMap<i64, i64>,
    of_unanswered: Vec<i64>,
}

/// A request, with the revision in its response, or 0.
#[derive(Clone, Copy)]
pub(super) struct Commit {
    pub(super) when: When,
    pub(super) revision: i64,
}

impl Commit {
    fn is_known(self) -> bool {
        self.when.answered.is_some() && self.revision > 0
    }
}

struct Revocation {
    commit: Commit,
    lease: i64,
}

impl Revisions {
    /// Adds a put, or a delete if `value` is nil.
    fn update(&mut self, commit: Commit, key: &str, value: Form<'static>, lease: i64) {
        let (leases, mut when) = (self.leases.entry(key.to_owned()).or_default(), commit.when);
        if commit.is_known() {
            leases.by_revision.insert(commit.revision, lease);
        } else {
            leases.of_unanswered.push(lease);
            when.answered = None;
        }
        let f = if value == Form::Nil { "delete" } else { "write" };
        self.operations.push(when, f, key.to_owned(), value, Form::Int(commit.revision));
    }

    pub(super) fn delete(&mut self, commit: Commit, key: &str, deleted: i64) {
        if commit.is_known() && deleted == 0 {
            self.operations.push(commit.when, "delete", key.to_owned(), Form::Nil, Form::Nil);
        } else {
            self.update(commit, key, Form::Nil, 0);
        }
    }

    pub(super) fn revoke(&mut self, commit: Commit, lease: i64) {
        self.revocations.push(Revocation { commit, lease });
    }

    /// Adds a version that a read returned, unless another has.
    pub(super) fn read(&mut self, when: When, pair: &Pair) {
        let Pair { key, value, mod_revision, .. } = pair;
        if *mod_revision > 0 && self.read.insert((key.clone(), *mod_revision, value.clone())) {
            let revision = Form::Int(*mod_revision);
            self.operations.push(when, "read-change", key.clone(), revision, value_form(value));
        }
    }

    /// Adds that a linearizable read found the store at the revision of `commit`.
    pub(super) fn latest(&mut self, commit: Commit, key: &str) {
        if commit.is_known() {
            let (next, future) =
                (Form::Int(commit.revision.saturating_add(1)), Form::Text("future".into()));
            self.operations.push(commit.when, "read-at", key.to_owned(), next, future);
        }
    }

    /// Adds the puts in one branch of a transaction.
    pub(super) fn puts(&mut self, commit: Commit, steps: &[Step]) {
        let puts = steps.iter().filter_map(Step::as_put).cloned().collect();
        self.branches.push(Branch { commit, puts });
    }

    /// `end` is the time of the last operation.
    pub(super) fn finish(mut self, watches: &[Watch], end: u64) -> Result<History, HistoryError> {
        self.add_puts(watches, end);
        self.add_lease_deletes();
        // Newer reports omit the flag where it is false, and the oldest have none.
        let has_create_flags = events(watches).any(|event| event.is_create.is_some());
        for watch in watches {
            self.add_watch(watch, has_create_flags, end);
        }
        let mut importer = HistoryImporter::new(Independent::No);
        self.operations.write(&mut importer)?;
        importer.finish()
    }

    /// If an event identifies one of several unanswered puts, they all committed at its revision.
    fn add_puts(&mut self, watches: &[Watch], end: u64) {
        let id = |key: &str, value: &Stored| (key.to_owned(), value.clone());
        let mut writers = HashMap::new();
        for put in self.branches.iter().flat_map(|branch| &branch.puts) {
            *writers.entry(id(&put.key, &put.value)).or_insert(0) += 1;
        }
        let mut revisions: HashMap<_, _> = events(watches)
            .filter_map(|event| Some((id(&event.key, event.written()?), event.revision)))
            .collect();
        revisions.retain(|id, _| writers.get(id) == Some(&1));
        for Branch { mut commit, puts } in std::mem::take(&mut self.branches) {
            if !commit.is_known()
                && puts.len() > 1
                && let Some(&revision) =
                    puts.iter().find_map(|put| revisions.get(&id(&put.key, &put.value)))
            {
                commit = Commit { when: When { answered: Some(end), ..commit.when }, revision };
            }
            for put in puts {
                self.update(commit, &put.key, value_form(&put.value), put.lease);
            }
        }
    }

    /// A revocation deletes the keys whose last put named its lease.
    fn add_lease_deletes(&mut self) {
        let mut revocations = std::mem::take(&mut self.revocations);
        revocations.sort_by_key(|it| it.commit.is_known().then_some(it.commit.revision));
        let mut keys_by_lease = BTreeMap::<i64, Vec<String>>::new();
        for (key, leases) in &self.leases {
            for lease in leases.by_revision.values().chain(&leases.of_unanswered) {
                let keys = keys_by_lease.entry(*lease).or_default();
                if *lease != 0 && keys.last() != Some(key) {
                    keys.push(key.clone());
                }
            }
        }
        for Revocation { commit, lease } in revocations {
            for key in keys_by_lease.get(&lease).into_iter().flatten() {
                let leases = &self.leases[key];
                let last = leases.by_revision.range(..=commit.revision).next_back();
                if !commit.is_known() || !leases.of_unanswered.is_empty() {
                    self.update(Commit { revision: 0, ..commit }, key, Form::Nil, 0);
                } else if last.is_some_and(|(_, attached)| *attached == lease) {
                    self.update(commit, key, Form::Nil, 0);
                }
            }
        }
    }

    fn add_watch(&mut self, watch: &Watch, has_create_flags: bool, end: u64) {
        let request = &watch.request;
        let responses = watch.responses();
        // A report records neither when a watch began, nor its client.
        let times = || responses.iter().map(|response| response.time);
        let answered = times().max().filter(|time| *time > 0).or(Some(end));
        let when = When { client: 0, call: times().min().unwrap_or(end), answered };
        let mut notifications = Vec::new();
        for (number, response) in (0..).zip(responses) {
            for event in response.events() {
                notifications.push(notification(event, number, response.time, has_create_flags));
            }
            if response.is_progress_notify {
                notifications.push(Form::List(vec![Form::Int(response.revision)]));
            }
        }
        let argument = Form::Map(vec![
            field("revision", Form::Int(watch.start().unwrap_or_default())),
            field("prefix", Form::Bool(request.with_prefix)),
            field("gapless", Form::Bool(request.with_prefix && request.key.is_empty())),
        ]);
        self.operations.push(
            when,
            "watch",
            request.key.clone(),
            argument,
            Form::List(notifications),
        );
    }
}

/// A text counts as a number only if formatting the number yields the same text.
pub(super) fn value_form(value: &Stored) -> Form<'static> {
    let Stored::Text(text) = value else { return Form::Text(value.to_string().into()) };
    let number = text.parse::<i64>().ok().filter(|number| number.to_string() == *text);
    number.map_or_else(|| Form::Text(text.clone().into()), Form::Int)
}

fn events(watches: &[Watch]) -> impl Iterator<Item = &WatchEvent> {
    watches.iter().flat_map(Watch::responses).flat_map(WatchResponse::events)
}

fn notification(
    event: &WatchEvent,
    response: i64,
    time: u64,
    has_create_flags: bool,
) -> Form<'static> {
    let mut details = vec![
        field("key", Form::Text(event.key.clone().into())),
        field("response", Form::Int(response)),
    ];
    if time > 0 {
        details.push(field("time", Form::Int(time.cast_signed())));
    }
    if has_create_flags {
        details.push(field("created", Form::Bool(event.is_create == Some(true))));
    }
    if let Some(Pair { ref value, mod_revision, version, .. }) = event.prev_value {
        let if_recorded = |number| if number == 0 { Form::Nil } else { Form::Int(number) };
        let previous = vec![value_form(value), if_recorded(mod_revision), if_recorded(version)];
        details.push(field("previous", Form::List(previous)));
    }
    let value = event.written().map_or(Form::Nil, value_form);
    Form::List(vec![Form::Int(event.revision), value, Form::Map(details)])
}

fn field(name: &'static str, value: Form<'static>) -> (Form<'static>, Form<'static>) {
    (Form::Text(name.into()), value)
}
