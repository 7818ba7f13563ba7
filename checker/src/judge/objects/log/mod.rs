//! Checks append-only logs whose records have offsets, such as the partitions of Kafka.
//!
//! Acknowledged sends and polls together show which record is at which offset. Offsets may have gaps, so a
//! poll skips a record only if some operation saw one in the gap. Polls may lag, except the final ones.
//!
//! Source: `jepsen.tests.kafka`, for the history format and the anomalies. Dependency cycles between
//! transactions are not checked.

mod parse;

use std::collections::BTreeMap;

use hashbrown::{HashMap, HashSet};

pub(crate) use self::parse::is_log_operation;
use self::parse::{Partition, Poll, Send, Start};
use super::{Report, Writers, last_by_node, show};
use crate::finding::{Checker, Finding, Verdict};
use crate::histories::prose::count;
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Entry};
use crate::verdict::tally::Tally;

const LOST: &str = "lost record";

/// Checks the logs of a keyspace.
pub(crate) struct Log(pub(crate) Keyspace);

impl Checker for Log {
    fn name(&self) -> &'static str {
        "log"
    }

    fn check(&self, history: &History) -> Finding {
        let partitions = match parse::partitions(history.ledger(), &self.0) {
            Ok(partitions) => partitions,
            Err(why) => {
                return Finding::new(self.name(), Verdict::Unknown, why).in_keyspace(&self.0);
            }
        };
        let (blank, committed) = (Report::new(history), proven_commits(&partitions));
        let keys = partitions.iter().map(|log| {
            let operations = log.sends.len() + log.polls.len();
            blank.for_key(&log.name, operations, |report| check(report, log, &committed))
        });
        let mut finding = Tally::of(keys).finding(self.name(), &self.0, "valid");
        let mut polls = partitions.iter().flat_map(|it| &it.polls);
        if finding.verdict == Verdict::Valid && polls.all(|it| it.records.is_empty()) {
            finding.verdict = Verdict::Unknown;
            finding.summary = "nothing was checked: no successful poll returned a record".into();
        }
        finding
    }
}

/// Returns the invocation lines of the indeterminate operations of which a record was polled. They have
/// committed, so their other records must appear too.
fn proven_commits(partitions: &[Partition<'_>]) -> HashSet<u32> {
    let mut committed = HashSet::new();
    for log in partitions.iter().filter(|it| it.sends.iter().any(|it| !it.entry.is_ok())) {
        let mut sole_senders = HashMap::new();
        for send in log.sends.iter().filter(|it| it.entry.may_have_happened()) {
            let line = (!send.entry.is_ok()).then_some(send.entry.invoked);
            sole_senders.entry(send.value).and_modify(|it| *it = None).or_insert(line);
        }
        let records = log.polls.iter().flat_map(|it| &it.records);
        committed.extend(records.filter_map(|it| *sole_senders.get(&it.1)?));
    }
    committed
}

/// The records of one log that sends and polls have shown, indexed by offset and by value.
#[derive(Default)]
struct Contents<'h> {
    writers: Writers<'h>,
    /// The value at each offset, and an operation that saw it there.
    by_offset: BTreeMap<i64, (Datum, &'h Entry)>,
    by_value: HashMap<Datum, (i64, &'h Entry)>,
    polled: HashSet<Datum>,
}

fn check(
    report: &mut Report<'_>,
    log: &Partition<'_>,
    proven: &HashSet<u32>,
) -> Result<(), String> {
    let mut contents = Contents::default();
    for send in &log.sends {
        contents.writers.add(send.value, send.entry);
    }
    let committed =
        log.sends.iter().filter(|it| it.entry.is_ok() || proven.contains(&it.entry.invoked));
    for send in committed.clone() {
        let Some(offset) = send.offset else { continue };
        contents.place(report, send.entry, offset, send.value);
    }
    contents.polled.extend(&log.uncommitted_reads);
    for poll in &log.polls {
        contents.add_poll(report, poll);
    }
    contents.check_send_order(report, committed.clone());
    for poll in &log.polls {
        contents.check_continuity(report, poll);
    }
    contents.check_consumers(report, &log.polls);
    contents.check_end(report, &log.polls)?;
    contents.writers.require_unique(report.ledger)?;
    match committed.filter(|it| !contents.polled.contains(&it.value)).count() {
        0 => Ok(()),
        unseen => Err(format!("no poll reached {}", count(unseen, "committed record"))),
    }
}

impl<'h> Contents<'h> {
    /// Records that `entry` saw `value` at `offset`.
    fn place(&mut self, report: &mut Report<'_>, entry: &'h Entry, offset: i64, value: Datum) {
        let ledger = report.ledger;
        let (other, first) = *self.by_offset.entry(offset).or_insert((value, entry));
        if other != value {
            report.add("conflicting offsets", &[first, entry], &|it| {
                let [other, value] = [other, value].map(|it| show(ledger, it));
                format!(
                    "Then {} has {other} at offset {offset}. However {} has {value} there",
                    it[0], it[1]
                )
            });
        }
        let (other, first) = *self.by_value.entry(value).or_insert((offset, entry));
        if other != offset && self.writers.repeated.is_none() {
            report.add("duplicate record", &[first, entry], &|it| {
                format!(
                    "Then {} has {} at offset {other}, and it was not sent again. However {} has it at \
                     offset {offset}",
                    it[0],
                    show(ledger, value),
                    it[1]
                )
            });
        }
    }

    fn add_poll(&mut self, report: &mut Report<'_>, poll: &Poll<'h>) {
        let may_send =
            report.ledger.function(poll.entry).name() == "txn" && self.writers.repeated.is_none();
        for &(offset, value) in &poll.records {
            self.place(report, poll.entry, offset, value);
            self.polled.insert(value);
            report.check_origin(&self.writers, poll.entry, value);
            if may_send && self.writers.first.get(&value) == Some(&poll.entry) {
                report.add("precommitted read", &[poll.entry], &|it| {
                    format!(
                        "Then {} polled its own record at offset {offset}. However it had not committed yet",
                        it[0]
                    )
                });
            }
        }
    }

    /// Checks that the offsets of each producer increase. Polls supply those that sends did not return.
    fn check_send_order(&self, report: &mut Report<'_>, sends: impl Iterator<Item = &'h Send<'h>>) {
        let mut last_sends = HashMap::new();
        for send in sends {
            let polled =
                || self.by_value.get(&send.value).filter(|_| self.writers.repeated.is_none());
            let Some(offset) = send.offset.or_else(|| Some(polled()?.0)) else { continue };
            let last = last_sends.insert(send.entry.process, (offset, send.entry));
            if let Some((higher, earlier)) = last.filter(|it| it.0 > offset) {
                report.add("reordered sends", &[earlier, send.entry], &|it| {
                format!(
                    "Then {} got offset {higher}. However the same producer's next record, in {}, got the \
                     lower offset {offset}",
                    it[0], it[1]
                )
            });
            }
        }
    }

    /// Checks that `poll` neither goes back nor leaves out a known record.
    fn check_continuity(&self, report: &mut Report<'_>, poll: &Poll<'h>) {
        let (ledger, mut position) = (report.ledger, poll.start);
        for &(offset, _) in &poll.records {
            let start = std::mem::replace(&mut position, Start::After(poll.entry, offset));
            let (previous, verb, at, next) = match start {
                Start::Unknown => continue,
                Start::Requested(at) => (poll.entry, "asked for", at, Some(at)),
                Start::After(previous, at) => (previous, "reached", at, at.checked_add(1)),
            };
            let Some(next) = next.filter(|next| *next <= offset) else {
                report.add("nonmonotonic poll", &[previous, poll.entry], &|it| {
                    format!(
                        "Then {} {verb} offset {at}. However {} continued with offset {offset}",
                        it[0], it[1]
                    )
                });
                continue;
            };
            if next < offset
                && let Some((gap, &(value, source))) = self.by_offset.range(next..offset).next()
            {
                let name = if self.polled.contains(&value) { "skipped record" } else { LOST };
                report.add(name, &[previous, poll.entry, source], &|it| {
                    format!(
                        "Then {} {verb} offset {at}, and {} continued with offset {offset}. However {} \
                         has {} at offset {gap}",
                        it[0],
                        it[1],
                        it[2],
                        show(ledger, value)
                    )
                });
            }
        }
    }

    /// Checks that consumers, whose positions the system chooses, have together left out no record.
    fn check_consumers(&self, report: &mut Report<'_>, polls: &[Poll<'h>]) {
        let unpolled = self.by_offset.iter().find(|(_, it)| !self.polled.contains(&it.0));
        let Some((offset, &(value, send))) = unpolled else { return };
        let mut polls = polls.iter().filter(|it| !matches!(it.start, Start::Requested(_)));
        if let Some(poll) = polls.find(|it| it.records.iter().any(|it| it.0 > *offset)) {
            let value = show(report.ledger, value);
            report.add(LOST, &[send, poll.entry], &|it| {
                format!(
                    "Then {} committed {value} at offset {offset}, and {} read past that. However no poll \
                     returned {value}",
                    it[0], it[1]
                )
            });
        }
    }

    /// Checks that the final polls reach the last known record. It is lost if they do on no node.
    fn check_end(&self, report: &mut Report<'_>, polls: &[Poll<'h>]) -> Result<(), String> {
        let Some((&last, &(value, source))) = self.by_offset.last_key_value() else {
            return Ok(());
        };
        let finals = polls.iter().filter(|it| report.is_final(it.entry));
        let ends = last_by_node(finals.filter_map(|it| match it.start {
            Start::Requested(at) => Some((it.entry, it.records.is_empty().then_some(at))),
            _ => None,
        }));
        if ends.iter().all(|it| it.1.is_none()) && report.final_phase.is_some() {
            return Err("no final poll reached its end".to_owned());
        }
        let is_short = |it: &&(&Entry, Option<i64>)| {
            it.1.is_some_and(|end| end <= last) && source.precedes(it.0)
        };
        let short: Vec<_> = ends.iter().filter(is_short).collect();
        let Some((poll, _)) = short.first() else { return Ok(()) };
        if short.len() < ends.len() {
            return Err(format!("the final polls of some nodes end before offset {last}"));
        }
        let value = show(report.ledger, value);
        report.add(LOST, &[source, poll], &|it| {
            format!(
                "Then {} has {value} at offset {last}. However the final poll {} found that the log ends \
                 before it, as did every node that answered",
                it[0], it[1]
            )
        });
        Ok(())
    }
}
