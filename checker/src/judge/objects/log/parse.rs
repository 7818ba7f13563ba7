//! Splits a history into the sends and polls of each log. It has one of two forms:
//!
//! ```text
//! schism   send VALUE -> OFFSET                    poll OFFSET -> [[OFFSET VALUE] …]
//! Jepsen   [[:send KEY VALUE]] -> [[:send KEY [OFFSET VALUE]]]
//!          [[:poll]] -> [[:poll {KEY [[OFFSET VALUE] …]}]]
//! ```
//!
//! In Jepsen's form each process is a consumer that continues where it left off. Its position is unknown
//! after an `assign`, a `crash` or an unsuccessful operation, and always under `subscribe`, which allows
//! rebalancing.

use hashbrown::{HashMap, HashSet};

use crate::histories::prose::steps;
use crate::judge::objects::{name, pair, unsupported};
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Entry, Ledger, Text};

/// The operations on one log, in order of invocation.
#[derive(Default)]
pub(super) struct Partition<'h> {
    pub(super) name: String,
    pub(super) sends: Vec<Send<'h>>,
    pub(super) polls: Vec<Poll<'h>>,
    /// Values that were polled by transactions that did not succeed.
    pub(super) uncommitted_reads: Vec<Datum>,
}

pub(super) struct Send<'h> {
    pub(super) entry: &'h Entry,
    pub(super) value: Datum,
    pub(super) offset: Option<i64>,
}

/// A successful poll.
pub(super) struct Poll<'h> {
    pub(super) entry: &'h Entry,
    pub(super) start: Start<'h>,
    pub(super) records: Vec<(i64, Datum)>,
}

/// Where a poll has to begin.
#[derive(Clone, Copy)]
pub(super) enum Start<'h> {
    Unknown,
    /// At the offset that it asked for.
    Requested(i64),
    /// After the offset that this poll returned last.
    After(&'h Entry, i64),
}

#[derive(Default)]
struct Consumer<'h> {
    is_subscribed: bool,
    /// By index of the partition.
    positions: HashMap<usize, Start<'h>>,
}

struct Parser<'h> {
    ledger: &'h Ledger,
    partitions: Vec<Partition<'h>>,
    indexes: HashMap<(Option<Text>, Datum), usize>,
    consumers: HashMap<u32, Consumer<'h>>,
}

/// Whether `entry` can only be an operation on a log.
pub(crate) fn is_log_operation(ledger: &Ledger, entry: &Entry) -> bool {
    let first = |list| ledger.words().members(list)?.first().copied();
    match (ledger.function(entry).name(), entry.argument) {
        ("poll", Datum::Int(_)) => records(ledger, entry.reply).is_some_and(|it| !it.is_empty()),
        ("send" | "poll" | "txn", steps) if ledger.words().packed_steps(steps).is_none() => {
            let step = first(steps).and_then(first).and_then(|it| name(ledger, it));
            matches!(step, Some("send" | "poll"))
        }
        _ => false,
    }
}

/// Returns the logs in order of first use, or describes an operation that fits neither form.
pub(super) fn partitions<'h>(
    ledger: &'h Ledger,
    keyspace: &Keyspace,
) -> Result<Vec<Partition<'h>>, String> {
    let (partitions, indexes, consumers) = Default::default();
    let mut parser = Parser { ledger, partitions, indexes, consumers };
    for entry in ledger.entries().iter().filter(|it| keyspace.covers(ledger.key(it))) {
        parser.add(entry).ok_or_else(|| unsupported(ledger, entry))?;
    }
    // `:a` and `"a"` may be one log or two, and either guess can give a wrong verdict.
    let mut seen = HashSet::new();
    let names = parser.indexes.keys().filter_map(|it| Some((it.0, name(ledger, it.1)?)));
    if let Some((_, key)) = names.filter(|it| !seen.insert(*it)).min() {
        return Err(format!(
            "two keys named {key} differ only in type: record one key with one type"
        ));
    }
    Ok(parser.partitions)
}

fn records(ledger: &Ledger, list: Datum) -> Option<Vec<(i64, Datum)>> {
    let record = |it: &Datum| pair(ledger, *it).and_then(|it| Some((it[0].number()?, it[1])));
    ledger.words().members(list)?.iter().map(record).collect()
}

impl<'h> Parser<'h> {
    /// Returns the index of a log. `key` is the key within a step, or nil.
    fn index(&mut self, entry: &Entry, key: Datum) -> usize {
        let Parser { ledger, partitions, indexes, .. } = self;
        // JSON turns the integer keys of a poll's map into strings.
        let number = |text: &str| text.parse().ok().filter(|it: &i64| it.to_string() == text);
        let key = name(ledger, key).and_then(number).map_or(key, Datum::Int);
        *indexes.entry((entry.key, key)).or_insert_with(|| {
            let inner = if key.is_nil() { String::new() } else { steps::key(&ledger.value(key)) };
            let name = format!("{} {inner}", ledger.key(entry)).trim().to_owned();
            partitions.push(Partition { name, ..Partition::default() });
            partitions.len() - 1
        })
    }

    fn add(&mut self, entry: &'h Entry) -> Option<()> {
        let words = self.ledger.words();
        match (self.ledger.function(entry).name(), entry.argument) {
            (f @ ("assign" | "subscribe"), _) => {
                let consumer = self.consumers.entry(entry.process).or_default();
                let is_subscribed = f == "subscribe" || consumer.is_subscribed && !entry.is_ok();
                *consumer = Consumer { is_subscribed, ..Consumer::default() };
            }
            ("send" | "poll" | "txn", Datum::List(steps)) => {
                let (steps, results) = (words.items(steps), words.members(entry.reply));
                let results = results.filter(|it| it.len() == steps.len());
                let results = results.or((!entry.is_ok()).then_some(steps))?;
                for (step, result) in steps.iter().zip(results) {
                    self.add_step(entry, words.members(*step)?, words.members(*result)?)?;
                }
                if !entry.is_ok() {
                    self.consumers.entry(entry.process).or_default().positions = HashMap::new();
                }
            }
            ("send", value) => {
                let offset = if entry.is_ok() { Some(entry.reply.number()?) } else { None };
                let index = self.index(entry, Datum::Nil);
                self.partitions[index].sends.push(Send { entry, value, offset });
            }
            ("poll", Datum::Int(offset)) if entry.is_ok() => {
                let (start, records) =
                    (Start::Requested(offset), records(self.ledger, entry.reply)?);
                let index = self.index(entry, Datum::Nil);
                self.partitions[index].polls.push(Poll { entry, start, records });
            }
            ("crash", _) => self.consumers.entry(entry.process).or_default().positions.clear(),
            ("poll", Datum::Int(_)) | ("debug-topic-partitions", _) => {}
            _ => return None,
        }
        Some(())
    }

    fn add_step(&mut self, entry: &'h Entry, step: &[Datum], result: &[Datum]) -> Option<()> {
        let ledger = self.ledger;
        match (name(ledger, *step.first()?)?, step, result) {
            ("send", &[_, key, sent], &[_, _, result]) => {
                let (offset, value) = match pair(ledger, result) {
                    // In a file without invocations, the argument is a copy of the result.
                    Some([offset, value]) if value == sent || !ledger.has_real_time() => {
                        (offset.number(), value)
                    }
                    _ if result == sent => (None, sent),
                    _ => return None,
                };
                let index = self.index(entry, key);
                self.partitions[index].sends.push(Send { entry, value, offset });
            }
            ("poll", _, [_]) => {}
            ("poll", _, &[_, by_key]) => {
                for batch in ledger.words().members(by_key)? {
                    let [key, list] = pair(ledger, *batch)?;
                    self.add_batch(entry, key, records(ledger, list)?);
                }
            }
            _ => return None,
        }
        Some(())
    }

    fn add_batch(&mut self, entry: &'h Entry, key: Datum, records: Vec<(i64, Datum)>) {
        let Some(&(last, _)) = records.last() else { return };
        let index = self.index(entry, key);
        let partition = &mut self.partitions[index];
        if !entry.is_ok() {
            return partition.uncommitted_reads.extend(records.iter().map(|it| it.1));
        }
        let consumer = self.consumers.entry(entry.process).or_default();
        let previous = consumer.positions.insert(index, Start::After(entry, last));
        let start = previous.filter(|_| !consumer.is_subscribed).unwrap_or(Start::Unknown);
        partition.polls.push(Poll { entry, start, records });
    }
}
