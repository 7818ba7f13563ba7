//! Splits a history into the sends and polls of each log. It has one of two forms:
//!
//! ```text
//! schism   send VALUE -> OFFSET                    poll OFFSET -> [[OFFSET VALUE] …]
//! Jepsen   [[:send KEY VALUE]] -> [[:send KEY [OFFSET VALUE]]]
//!          [[:poll]] -> [[:poll {KEY [[OFFSET VALUE] …]}]]
//!          assign [KEY …]    subscribe [KEY …]    crash
//! ```
//!
//! In Jepsen's form each process is a [`Consumer`]. The reader has moved the fields
//! `:seek-to-beginning?` and `:rebalance-log` into the values.

use hashbrown::{HashMap, HashSet};

use super::consumer::{Consumer, Cursor};
use super::partition::{Partition, Pass, Poll, Rebalance, Record, Send};
use crate::checkers::objects::values::{field, members, name, pair, unsupported};
use crate::checkers::objects::{Decided, Report};
use crate::gaps::reason::Reason;
use crate::histories::prose::steps;
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Entry, Ledger, Text};

/// The key of an event, and the key within its steps or nil.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct LogKey {
    outer: Option<Text>,
    inner: Datum,
}

struct Parser<'h> {
    ledger: &'h Ledger,
    partitions: Vec<Partition<'h>>,
    indexes: HashMap<LogKey, usize>,
    /// By process and the key of the event.
    consumers: HashMap<(u32, Option<Text>), Consumer<'h>>,
    /// For each log, the first operations that show up to two processes in its consumer group.
    group_members: HashMap<usize, Vec<&'h Entry>>,
    poll_steps: usize,
}

/// Whether `entry` can only be an operation on a log.
pub(crate) fn is_log_operation(ledger: &Ledger, entry: &Entry) -> bool {
    match (ledger.function(entry).name(), entry.argument) {
        ("poll", Datum::Int(_)) => ledger.functions().iter().any(|f| f.name() == "send"),
        ("send" | "poll" | "txn", _) => has_steps(ledger, entry),
        _ => false,
    }
}

/// Whether `entry` has Jepsen's form, as opposed to a record that happens to be a list or a map.
fn has_steps(ledger: &Ledger, entry: &Entry) -> bool {
    if ledger.words().packed_steps(entry.argument).is_some() {
        return false;
    }
    match members(ledger, entry.argument).first().map(|step| members(ledger, *step)) {
        Some(&[f, _, _]) => name(ledger, f) == Some("send"),
        Some(&[f, ..]) => {
            name(ledger, f) == Some("poll") && ledger.function(entry).name() != "send"
        }
        _ => false,
    }
}

/// Returns the logs that were used, or describes an operation that fits neither form.
pub(super) fn partitions<'h>(
    report: &Report<'h>,
    keyspace: &Keyspace,
) -> Decided<Vec<Partition<'h>>> {
    let ledger = report.ledger;
    let mut parser = Parser {
        ledger,
        partitions: Vec::new(),
        indexes: HashMap::new(),
        consumers: HashMap::new(),
        group_members: HashMap::new(),
        poll_steps: 0,
    };
    let entries = ledger.entries().iter().filter(|entry| keyspace.covers(ledger.key(entry)));
    parser.find_group_members(entries.clone());
    for entry in entries {
        let pass = if report.is_final(entry) { Pass::Final } else { Pass::Ordinary };
        parser.add(entry, pass).ok_or_else(|| unsupported(ledger, entry))?;
    }
    // `:a` and `"a"` may be one log or two, and either guess can give a wrong verdict.
    let mut seen = HashSet::new();
    let names = parser.indexes.keys().filter_map(|key| Some((key.outer, name(ledger, key.inner)?)));
    if let Some((_, key)) = names.filter(|name| !seen.insert(*name)).min() {
        return Err(Reason::UnsupportedOperation.because(format!(
            "two keys named {key} differ only in type: record one key with one type"
        )));
    }
    parser.partitions.retain(|log| !log.sends.is_empty() || !log.polls.is_empty());
    for log in &mut parser.partitions {
        log.polls.sort_by_key(|poll| poll.rank);
    }
    Ok(parser.partitions)
}

fn records(ledger: &Ledger, list: Datum) -> Option<Vec<Record>> {
    let record = |record: &Datum| {
        let [offset, value] = pair(ledger, *record)?;
        Some(Record { offset: offset.number().filter(|offset| *offset < i64::MAX)?, value })
    };
    ledger.words().members(list)?.iter().map(record).collect()
}

/// Returns the keys of which the poll steps of `entry` returned records.
fn polled_keys(ledger: &Ledger, entry: &Entry) -> impl Iterator<Item = Datum> {
    let steps = members(ledger, entry.reply).iter().filter_map(|step| pair(ledger, *step));
    steps
        .filter(|[f, _]| name(ledger, *f) == Some("poll"))
        .flat_map(|[_, batches]| members(ledger, batches))
        .filter_map(|batch| pair(ledger, *batch))
        .filter_map(|[key, records]| (!members(ledger, records).is_empty()).then_some(key))
}

impl<'h> Parser<'h> {
    /// Returns the index of a log. `key` is the key within a step, or nil.
    fn index(&mut self, entry: &Entry, key: Datum) -> usize {
        let Parser { ledger, partitions, indexes, .. } = self;
        // JSON turns the integer keys of a poll's map into strings.
        let number = |text: &str| text.parse().ok().filter(|key: &i64| key.to_string() == text);
        let key = name(ledger, key).and_then(number).map_or(key, Datum::Int);
        *indexes.entry(LogKey { outer: entry.key, inner: key }).or_insert_with(|| {
            let inner = if key.is_nil() { String::new() } else { steps::key(&ledger.value(key)) };
            let name = format!("{} {inner}", ledger.key(entry)).trim().to_owned();
            partitions.push(Partition { name, ..Partition::default() });
            partitions.len() - 1
        })
    }

    /// Returns the indexes of a list of keys, which may be the field `keys` of a map.
    fn indexes(&mut self, entry: &Entry, keys: Datum) -> Option<Vec<usize>> {
        let keys = self.ledger.words().members(field(self.ledger, keys, "keys").unwrap_or(keys))?;
        Some(keys.iter().map(|key| self.index(entry, *key)).collect())
    }

    /// A subscription names keys, but covers their whole topics. Only polls show the other keys.
    fn find_group_members(&mut self, entries: impl Iterator<Item = &'h Entry>) {
        let ledger = self.ledger;
        let mut subscribers = HashSet::new();
        for entry in entries {
            let id = (entry.process, entry.key);
            let logs = match ledger.function(entry).name() {
                "subscribe" if entry.may_have_happened() => {
                    subscribers.insert(id);
                    self.indexes(entry, entry.argument).unwrap_or_default()
                }
                "assign" if entry.is_ok() => {
                    subscribers.remove(&id);
                    continue;
                }
                _ if subscribers.contains(&id) => {
                    polled_keys(ledger, entry).map(|key| self.index(entry, key)).collect()
                }
                _ => continue,
            };
            for log in logs {
                let known = self.group_members.entry(log).or_default();
                if known.len() < 2 && known.iter().all(|first| first.process != entry.process) {
                    known.push(entry);
                }
            }
        }
    }

    fn add(&mut self, entry: &'h Entry, pass: Pass) -> Option<()> {
        let id = (entry.process, entry.key);
        let mut consumer = self.consumers.remove(&id).unwrap_or_default();
        match (self.ledger.function(entry).name(), entry.argument) {
            ("assign" | "subscribe", _) if entry.may_have_happened() => {
                self.assign(&mut consumer, entry, pass)?;
            }
            ("send", value) if !has_steps(self.ledger, entry) => {
                let offset = if entry.is_ok() { Some(entry.reply.number()?) } else { None };
                let log = self.index(entry, Datum::Nil);
                self.partitions[log].sends.push(Send { entry, value, offset });
            }
            ("send" | "poll" | "txn", Datum::List(_)) => {
                self.add_steps(&mut consumer, entry, pass)?;
            }
            ("poll", Datum::Int(offset)) => {
                let cursor = Cursor::at(offset);
                let log = self.index(entry, Datum::Nil);
                if pass == Pass::Final {
                    self.partitions[log].final_start.get_or_insert(entry);
                }
                if let Some(result) = entry.replied() {
                    let records = records(self.ledger, result)?;
                    let poll = Poll { records, ..cursor.poll(entry, pass, self.poll_steps) };
                    self.partitions[log].polls.push(poll);
                }
            }
            ("crash", _) => consumer.cursors.clear(),
            ("assign" | "subscribe" | "debug-topic-partitions", _) => {}
            _ => return None,
        }
        if pass == Pass::Final {
            for log in std::mem::take(&mut consumer.rewound_logs) {
                self.partitions[log].final_start.get_or_insert(entry);
            }
        }
        self.consumers.insert(id, consumer);
        Some(())
    }

    fn assign(&mut self, consumer: &mut Consumer<'h>, entry: &'h Entry, pass: Pass) -> Option<()> {
        let values = [entry.argument, entry.reply];
        let seek = match values.iter().find_map(|it| field(self.ledger, *it, "seek-to-beginning?"))
        {
            None => None,
            Some(Datum::Bool(seeks)) => seeks.then_some(entry),
            Some(_) => return None,
        };
        self.allow_for_group(consumer, entry);
        let logs = self.indexes(entry, entry.argument)?;
        consumer.assign(&logs, pass, seek);
        for &log in &consumer.rewound_logs {
            self.partitions[log].last_seek = seek;
        }
        let may_stay_subscribed = consumer.is_subscribed && !entry.is_ok();
        consumer.is_subscribed =
            self.ledger.function(entry).name() == "subscribe" || may_stay_subscribed;
        Some(())
    }

    /// Allows a subscriber to jump in the logs that it may have shared before `entry` completed.
    fn allow_for_group(&self, consumer: &mut Consumer<'h>, entry: &Entry) {
        if !consumer.is_subscribed {
            return;
        }
        let is_peer = |member: &&Entry| {
            member.process != entry.process
                && (member.invoked < entry.completed || !self.ledger.has_real_time())
        };
        for (log, cursor) in &mut consumer.cursors {
            if self.group_members.get(log).is_some_and(|known| known.iter().any(is_peer)) {
                cursor.rebalance = Rebalance::Anywhere;
            }
        }
    }

    fn add_steps(
        &mut self,
        consumer: &mut Consumer<'h>,
        entry: &'h Entry,
        pass: Pass,
    ) -> Option<()> {
        let ledger = self.ledger;
        let (mut results, mut rebalanced) = (members(ledger, entry.reply), Vec::new());
        if let Some(keys) = field(ledger, entry.reply, "rebalance") {
            (results, rebalanced) = (results.split_last()?.1, self.indexes(entry, keys)?);
        }
        let requests = members(ledger, entry.argument);
        if entry.is_ok() && results.len() < requests.len() && ledger.has_real_time() {
            return None;
        }
        self.allow_for_group(consumer, entry);
        let rollback = (!entry.is_ok()).then(|| consumer.clone());
        let allow_logged = |consumer: &mut Consumer<'h>| {
            for &log in &rebalanced {
                consumer.allow(log, Rebalance::Anywhere);
            }
        };
        let mut polled = Vec::new();
        // A transaction that did not succeed may have no results for its last steps.
        for (index, step) in results.iter().chain(requests.iter().skip(results.len())).enumerate() {
            allow_logged(consumer);
            let (f, arguments) = members(ledger, *step).split_first()?;
            let request = requests.get(index).map(|it| members(ledger, *it));
            // The first two members of a send are its name and its key.
            let shared = if name(ledger, *f)? == "send" { 2 } else { 1 };
            if request.is_some_and(|it| it.get(..shared) != members(ledger, *step).get(..shared)) {
                return None;
            }
            match (name(ledger, *f)?, arguments) {
                ("send", &[key, result]) => {
                    let sent = members(ledger, *requests.get(index)?).get(2)?;
                    self.add_send(entry, key, *sent, result)?;
                }
                ("poll", &[batches]) => {
                    polled.extend(self.add_batches(consumer, entry, pass, batches)?);
                }
                ("poll", []) | ("rebalance", [_]) => {}
                _ => return None,
            }
        }
        if let Some(before) = rollback {
            *consumer = before;
        }
        allow_logged(consumer);
        if consumer.is_subscribed {
            for log in polled {
                consumer.allow(log, Rebalance::Backwards);
            }
        }
        Some(())
    }

    fn add_send(&mut self, entry: &'h Entry, key: Datum, sent: Datum, result: Datum) -> Option<()> {
        // In a file without invocations, the argument is a copy of the result.
        let has_offset = result != sent || !self.ledger.has_real_time();
        let (offset, value) = match pair(self.ledger, result).filter(|_| has_offset) {
            Some([offset @ (Datum::Int(_) | Datum::Nil), value]) => (offset.number(), value),
            None if result == sent => (None, sent),
            _ => return None,
        };
        let log = self.index(entry, key);
        self.partitions[log].sends.push(Send { entry, value, offset });
        if value != sent && result != sent {
            // The record that was asked for is then missing, unless the client recorded it wrongly.
            self.partitions[log].sends.push(Send { entry, value: sent, offset: None });
        }
        Some(())
    }

    /// Adds the result of one poll step, and returns the logs of which it has records.
    fn add_batches(
        &mut self,
        consumer: &mut Consumer<'h>,
        entry: &'h Entry,
        pass: Pass,
        batches: Datum,
    ) -> Option<Vec<usize>> {
        let mut polled = Vec::new();
        self.poll_steps += 1;
        for batch in self.ledger.words().members(batches)? {
            let [key, pairs] = pair(self.ledger, *batch)?;
            let (log, records) = (self.index(entry, key), records(self.ledger, pairs)?);
            let Some(last) = records.last() else { continue };
            let poll = consumer.advance(log, entry, last.offset).poll(entry, pass, self.poll_steps);
            let is_by_subscriber = consumer.is_subscribed;
            self.partitions[log].polls.push(Poll { is_by_subscriber, records, ..poll });
            polled.push(log);
        }
        // A poll with records may have had no room for the other logs.
        if polled.is_empty() && entry.is_ok() {
            for (&log, cursor) in &mut consumer.cursors {
                let poll = cursor.poll(entry, pass, self.poll_steps);
                cursor.add_empty_poll(&mut self.partitions[log].polls, poll);
            }
        }
        Some(polled)
    }
}
