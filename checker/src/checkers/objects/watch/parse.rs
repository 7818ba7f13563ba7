//! Sorts the operations of a store with revisions by key.
//!
//! ```text
//! write VALUE -> REVISION        delete -> REVISION, or nil if there was no value
//! write {value, read_revision} -> REVISION       a transaction that also reads
//! watch {revision} -> [[REVISION VALUE] [REVISION nil] [REVISION] …]   a write, a delete, progress
//! read-at REVISION -> VALUE or "future"
//! ```
//!
//! Watches and reads may always return "compacted", because operators and the store itself compact
//! too. The reader of etcd's reports adds `prefix` and `gapless` to a watch, and a map to each event
//! with `key`, `response`, `time`, `created` and `previous`. Its `read-change REVISION -> VALUE` is a read
//! that returned the revision of its value.

use std::collections::BTreeMap;

use crate::checkers::objects::Decided;
use crate::checkers::objects::values::{field, members, name, unsupported};
use crate::checkers::objects::writers::Writers;
use crate::gaps::reason::{Reason, Undecided};
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Entry, Ledger};

const REVISION_ZERO: &str = "revision 0 may mean the first or the latest; use revisions from 1";

#[derive(Default)]
pub(super) struct Store<'h> {
    pub(super) keys: BTreeMap<&'h str, Key<'h>>,
    pub(super) watches: Vec<Watch<'h>>,
}

/// The operations on one key, in order of invocation. A delete is an update to nil.
#[derive(Default)]
pub(super) struct Key<'h> {
    pub(super) operations: usize,
    /// Why an operation could not be parsed.
    pub(super) error: Option<Undecided>,
    pub(super) writers: Writers<'h>,
    pub(super) acked_updates: Vec<Version<'h>>,
    pub(super) indeterminate_updates: Vec<Update<'h>>,
    pub(super) empty_deletes: Vec<&'h Entry>,
    pub(super) reads: Vec<Version<'h>>,
    /// The reads that were refused because their revision did not exist yet.
    pub(super) future_reads: Vec<Version<'h>>,
    /// The changes that reads returned with their revisions.
    pub(super) read_changes: Vec<Version<'h>>,
    pub(super) compacted_replies: usize,
    pub(super) events: Vec<Event<'h>>,
    /// The indexes of the watches that match the key.
    pub(super) watches: Vec<usize>,
}

/// `entry` shows that the key had `value` at `revision`.
#[derive(Clone, Copy)]
pub(super) struct Version<'h> {
    pub(super) entry: &'h Entry,
    pub(super) revision: i64,
    pub(super) value: Datum,
}

#[derive(Clone, Copy)]
pub(super) struct Update<'h> {
    pub(super) entry: &'h Entry,
    pub(super) value: Datum,
}

pub(super) struct Watch<'h> {
    pub(super) entry: &'h Entry,
    pub(super) key: &'h str,
    pub(super) is_prefix: bool,
    /// Whether every revision has an event for this watch.
    pub(super) is_gapless: bool,
    pub(super) start: i64,
    /// The highest revision of a notification; below `start` if there is none.
    pub(super) end: i64,
    pub(super) notifications: Vec<Notification<'h>>,
}

#[derive(Clone, Copy)]
pub(super) enum Notification<'h> {
    Event(Event<'h>),
    /// All events up to this revision have been delivered.
    Progress(i64),
}

#[derive(Clone, Copy)]
pub(super) struct Event<'h> {
    pub(super) key: &'h str,
    pub(super) version: Version<'h>,
    /// The number of the response that carried the event.
    pub(super) response: Option<i64>,
    /// When that response arrived, in nanoseconds.
    pub(super) time: Option<u64>,
    pub(super) is_create: Option<bool>,
    pub(super) previous: Option<Previous>,
}

/// The version of a key that an event replaced.
#[derive(Clone, Copy)]
pub(super) struct Previous {
    pub(super) value: Datum,
    pub(super) revision: Option<i64>,
    /// The number of writes since the key was created.
    pub(super) writes: Option<i64>,
}

impl Notification<'_> {
    pub(super) fn revision(&self) -> i64 {
        match self {
            Notification::Event(event) => event.version.revision,
            Notification::Progress(revision) => *revision,
        }
    }
}

impl<'h> Watch<'h> {
    pub(super) fn matches(&self, key: &str) -> bool {
        if self.is_prefix { key.starts_with(self.key) } else { key == self.key }
    }

    pub(super) fn events(&self) -> impl Iterator<Item = &Event<'h>> {
        self.notifications.iter().filter_map(|notification| match notification {
            Notification::Event(event) => Some(event),
            Notification::Progress(_) => None,
        })
    }

    fn parse(ledger: &'h Ledger, entry: &'h Entry) -> Option<Watch<'h>> {
        let notification = |item: &Datum| match *members(ledger, *item) {
            [Datum::Int(revision)] => Some(Notification::Progress(revision)),
            [Datum::Int(revision), value, ref details @ ..] => {
                event(ledger, Version { entry, revision, value }, details).map(Notification::Event)
            }
            _ => None,
        };
        let received = ledger.words().members(entry.reply)?;
        let notifications: Vec<_> = received.iter().map(notification).collect::<Option<_>>()?;
        let has = |flag| field(ledger, entry.argument, flag) == Some(Datum::Bool(true));
        Some(Watch {
            entry,
            key: ledger.key(entry),
            is_prefix: has("prefix"),
            is_gapless: has("gapless"),
            start: field(ledger, entry.argument, "revision")?.number()?,
            end: notifications.iter().map(Notification::revision).fold(0, i64::max),
            notifications,
        })
    }
}

fn event<'h>(ledger: &'h Ledger, version: Version<'h>, details: &[Datum]) -> Option<Event<'h>> {
    let (key, details) = match *details {
        [] => (ledger.key(version.entry), Datum::Nil),
        [details] => (ledger.words().str(field(ledger, details, "key")?.spelling()?), details),
        _ => return None,
    };
    let previous = match field(ledger, details, "previous").map(|list| members(ledger, list)) {
        None => None,
        Some(&[value, revision, writes]) => {
            Some(Previous { value, revision: revision.number(), writes: writes.number() })
        }
        Some(_) => return None,
    };
    let response = field(ledger, details, "response").and_then(Datum::number);
    let is_create = field(ledger, details, "created").map(|flag| flag == Datum::Bool(true));
    let time = field(ledger, details, "time").and_then(|time| time.number()?.try_into().ok());
    Some(Event { key, version, response, time, is_create, previous })
}

fn lists_notifications(ledger: &Ledger, watch: &Entry) -> bool {
    members(ledger, watch.reply)
        .iter()
        .any(|item| matches!(members(ledger, *item), [Datum::Int(_), ..]))
}

/// Returns the revision at which a write also reads, if it is such a transaction.
pub(super) fn read_revision(ledger: &Ledger, write: &Entry) -> Option<i64> {
    field(ledger, write.argument, "value")?;
    field(ledger, write.argument, "read_revision")?.number()
}

impl<'h> Store<'h> {
    pub(super) fn parse(ledger: &'h Ledger, keyspace: &Keyspace) -> Store<'h> {
        let Store { mut keys, mut watches } = Store::default();
        for entry in ledger.entries().iter().filter(|entry| keyspace.covers(ledger.key(entry))) {
            let key = keys.entry(ledger.key(entry)).or_default();
            key.operations += 1;
            if let Err(error) = key.add(ledger, entry, &mut watches) {
                key.error.get_or_insert(error);
            }
        }
        for event in watches.iter().flat_map(Watch::events) {
            keys.entry(event.key).or_default().events.push(*event);
        }
        for (index, watch) in watches.iter().enumerate() {
            for (_, key) in keys.range_mut(watch.key..).take_while(|(name, _)| watch.matches(name))
            {
                key.watches.push(index);
            }
        }
        Store { keys, watches }
    }
}

impl<'h> Key<'h> {
    fn add(
        &mut self,
        ledger: &'h Ledger,
        entry: &'h Entry,
        watches: &mut Vec<Watch<'h>>,
    ) -> Decided {
        if !ledger.initial(entry.key).is_nil() {
            return Err(Reason::InitialValue
                .because("an initial value has no revision; record it as a write"));
        }
        let status = entry.replied().and_then(|reply| name(ledger, reply));
        match (ledger.function(entry).name(), entry.argument) {
            ("write", argument) => {
                let value =
                    read_revision(ledger, entry).and_then(|_| field(ledger, argument, "value"));
                let value = value.unwrap_or(argument);
                if value.is_nil() || matches!(name(ledger, value), Some("compacted" | "future")) {
                    return Err(unsupported(ledger, entry)
                        .followed_by("; that value is reserved for results"));
                }
                self.writers.add(value, entry);
                self.add_update(ledger, Update { entry, value })?;
            }
            ("delete", Datum::Nil) => {
                self.add_update(ledger, Update { entry, value: Datum::Nil })?;
            }
            ("watch" | "read-at", _) if status == Some("compacted") => self.compacted_replies += 1,
            // A watch that broke off may list what it had received.
            ("watch", _) => match Watch::parse(ledger, entry) {
                Some(watch) if watch.notifications.is_empty() => {}
                Some(watch) if watch.start < 1 => {
                    return Err(Reason::UnsupportedOperation.because(REVISION_ZERO));
                }
                None if entry.is_ok() || lists_notifications(ledger, entry) => {
                    return Err(unsupported(ledger, entry));
                }
                watch => watches.extend(watch),
            },
            ("read-at" | "read-change", _) if !entry.is_ok() => {}
            ("read-change", Datum::Int(revision)) => {
                self.read_changes.push(Version { entry, revision, value: entry.reply });
            }
            ("read-at", Datum::Int(..1)) => {
                return Err(Reason::UnsupportedOperation.because(REVISION_ZERO));
            }
            ("read-at", Datum::Int(revision)) => {
                let reads =
                    if status == Some("future") { &mut self.future_reads } else { &mut self.reads };
                reads.push(Version { entry, revision, value: entry.reply });
            }
            (f, _) if f == "compact" || !entry.may_have_happened() => {}
            _ => return Err(unsupported(ledger, entry)),
        }
        Ok(())
    }

    fn add_update(&mut self, ledger: &Ledger, update: Update<'h>) -> Decided {
        let Update { entry, value } = update;
        match entry.replied() {
            None => self.indeterminate_updates.extend(entry.may_have_happened().then_some(update)),
            Some(Datum::Int(revision)) => {
                self.acked_updates.push(Version { entry, revision, value });
            }
            Some(Datum::Nil) if value.is_nil() => self.empty_deletes.push(entry),
            Some(_) => return Err(unsupported(ledger, entry).followed_by("; expected a revision")),
        }
        Ok(())
    }

    /// Returns the changes whose revisions are known, acknowledged ones first.
    pub(super) fn changes(&self) -> impl Iterator<Item = Version<'h>> {
        let events = self.events.iter().map(|event| &event.version);
        self.acked_updates.iter().chain(events).chain(&self.read_changes).copied()
    }
}
