//! Checks append-only logs whose records have offsets, such as the partitions of Kafka.
//!
//! Committed sends and all polls together show which record is at which offset. Offsets may have
//! gaps, so a poll skips a record only if some operation saw one in the gap. Polls may lag, except
//! the final ones.
//!
//! Source: `jepsen.tests.kafka`, for the history format and the anomalies.

mod consumer;
mod contents;
mod end;
mod parse;
mod partition;
mod transactions;

use hashbrown::{HashMap, HashSet};

use self::contents::Contents;
use self::end::LOST;
pub(crate) use self::parse::is_log_operation;
use self::partition::{Partition, Poll, Rebalance, Record, Start};
use super::frontier::Mark;
use super::values::show;
use super::{Decided, Report};
use crate::AnomalyKind;
use crate::finding::{AwaitedData, Checker, Finding, Needs, Verdict};
use crate::gaps::reason::Reason;
use crate::histories::prose::count;
use crate::history::History;
use crate::keyspace::Keyspace;

/// Checks the logs of a keyspace.
pub(crate) struct Log {
    pub(crate) keyspace: Keyspace,
}

impl Checker for Log {
    fn name(&self) -> &'static str {
        "log"
    }

    fn needs(&self) -> Needs {
        Needs {
            awaited_data: Some(AwaitedData::Records),
            missing_as: Some(crate::AnomalyKind::LostRecord),
            ..Needs::default()
        }
    }

    fn check(&self, history: &History) -> Finding {
        let mut report = Report::new(history);
        let logs = match parse::partitions(&report, &self.keyspace) {
            Ok(logs) => logs,
            Err(why) => return Finding::unknown(self.name(), &why).in_keyspace(&self.keyspace),
        };
        let reads = transactions::reads_from(&logs);
        // One polled record shows that its transaction committed, so the others must appear too.
        let proven = reads.iter().filter(|read| !read.writer.is_ok());
        let proven = proven.map(|read| read.writer.invoked).collect();
        let cycle = transactions::find_cycle(&reads, history.ledger().has_real_time());
        for (index, log) in logs.iter().enumerate() {
            if let Some(cycle) = cycle.as_ref().filter(|cycle| cycle[0].log == index) {
                transactions::report_cycle(&mut report, cycle);
            }
            let decided = Log::check_log(&mut report, log, &proven);
            report.finish_key(&log.name, log.sends.len() + log.polls.len(), decided);
        }
        let finding = report.finding(self.name(), &self.keyspace, "valid");
        if finding.verdict() == Verdict::Valid && reads.is_empty() {
            let why = "nothing was checked: no poll returned a record";
            return finding.into_unknown(&Reason::NothingSucceeded.because(why));
        }
        finding
    }
}

impl Log {
    fn check_log(report: &mut Report<'_>, log: &Partition<'_>, proven: &HashSet<u32>) -> Decided {
        let contents = Contents::new(report, log, proven);
        for poll in &log.polls {
            polled_records_are_committed(report, &contents, poll);
        }
        sends_append(report, &contents);
        for poll in &log.polls {
            poll_is_contiguous(report, &contents, poll);
        }
        consumers_pass_no_record(report, &contents, &log.polls);
        count_reprocessed_records(report, &log.polls, proven);
        end::check(report, &contents, log)?;
        contents.writers.require_unique(report.ledger)?;
        Log::require_polls(report, &contents)
    }

    /// Fails if committed records were never polled, so that they may be lost.
    fn require_polls(report: &mut Report<'_>, contents: &Contents<'_>) -> Decided {
        let sends = &contents.committed_sends;
        // This comes first, so that a waiver of the other gap cannot hide it.
        let excused = contents.maybe_consumed.difference(&contents.consumed).count();
        report.excuse("unconsumed records excused by indeterminate polls", excused, sends.len())?;
        match sends.iter().filter(|send| contents.is_unconsumed(send.value)).count() {
            0 => Ok(()),
            unpolled => Reason::UnpolledRecords
                .unknown(format!("no poll reached {}", count(unpolled, "committed record"))),
        }
    }
}

fn polled_records_are_committed(report: &mut Report<'_>, contents: &Contents<'_>, poll: &Poll<'_>) {
    for &Record { offset, value } in &poll.records {
        contents.writers.check_origin(report, poll.entry, value);
        if contents.writers.are_unique() && contents.writers.of(value) == Some(poll.entry) {
            report.add(AnomalyKind::PrecommittedRead, [poll.entry], |[txn]| {
                format!("Then {txn} polled its own record at offset {offset}. However it had not committed yet")
            });
        }
    }
}

/// A record follows the earlier ones of its transaction, its producer's acknowledged ones, and all
/// that were known when its send began.
fn sends_append(report: &mut Report<'_>, contents: &Contents<'_>) {
    let mut last_acked = HashMap::new();
    let mut previous = None;
    for send in &contents.committed_sends {
        let polled = contents.by_value.get(&send.value).filter(|_| contents.writers.are_unique());
        let Some(offset) = send.offset.or(polled.map(|it| it.record.offset)) else { continue };
        let mark = Mark { entry: send.entry, position: offset };
        let sibling = previous.replace(mark).filter(|it| it.entry == send.entry);
        let own = sibling.or(last_acked.get(&send.entry.process).copied());
        if send.entry.is_ok() {
            last_acked.insert(send.entry.process, mark);
        }
        let known =
            contents.end.reached_before(send.entry).filter(|_| report.ledger.has_real_time());
        if let Some(earlier) = own.into_iter().chain(known).find(|mark| mark.position > offset) {
            report.add(AnomalyKind::ReorderedSends, [earlier.entry, send.entry], |[first, second]| {
                format!(
                    "Then {first} has a record at offset {}. However a record that {second} sent \
                     afterwards got the lower offset {offset}",
                    earlier.position
                )
            });
        }
    }
}

/// A poll neither goes back nor leaves out a known record, except where a rebalance put it.
fn poll_is_contiguous(report: &mut Report<'_>, contents: &Contents<'_>, poll: &Poll<'_>) {
    let (ledger, mut position) = (report.ledger, (poll.start, poll.rebalance));
    for &Record { offset, .. } in &poll.records {
        let after = (Start::After { poll: poll.entry, offset }, Rebalance::Impossible);
        let (start, rebalance) = std::mem::replace(&mut position, after);
        let Some(next) = start.next_offset().filter(|next| *next != offset) else { continue };
        let (skipped, needed) = if offset < next {
            (None, Rebalance::Backwards)
        } else {
            let Some((_, skipped)) = contents.by_offset.range(next..offset).next() else {
                continue;
            };
            (Some(skipped), Rebalance::Anywhere)
        };
        if rebalance >= needed {
            report.count("jumps excused by rebalances", 1);
            continue;
        }
        let (previous, action) = match start {
            Start::After { poll, offset } => (poll, format!("reached offset {offset}")),
            Start::Beginning { seek } => (seek, "went to the beginning".to_owned()),
            _ => (poll.entry, format!("asked for offset {next}")),
        };
        let Some(skipped) = skipped else {
            report.add(
                AnomalyKind::NonmonotonicPoll,
                [previous, poll.entry],
                |[previous, poll]| {
                    format!(
                        "Then {previous} {action}. However {poll} continued with offset {offset}"
                    )
                },
            );
            continue;
        };
        let kind = if contents.is_unconsumed(skipped.record.value) {
            LOST
        } else {
            AnomalyKind::SkippedRecord
        };
        report.add(kind, [previous, poll.entry, skipped.entry], |[previous, poll, source]| {
            format!(
                "Then {previous} {action}, and {poll} continued with offset {offset}. However \
                 {source} has {} at offset {}",
                show(ledger, skipped.record.value),
                skipped.record.offset
            )
        });
    }
}

/// Processing a record twice is a bug only if both transactions committed its offset for one group.
/// A history records neither groups nor offset commits, so this is no anomaly.
fn count_reprocessed_records(report: &mut Report<'_>, polls: &[Poll<'_>], proven: &HashSet<u32>) {
    let mut first_readers = HashMap::new();
    let mut repeated = HashSet::new();
    for Poll { entry, records, .. } in polls.iter().filter(|poll| poll.is_by_subscriber) {
        let is_committed = entry.is_ok() || proven.contains(&entry.invoked);
        if is_committed && report.ledger.function(entry).name() == "txn" {
            let offsets = records.iter().map(|record| record.offset);
            repeated
                .extend(offsets.filter(|it| *first_readers.entry(*it).or_insert(entry) != entry));
        }
    }
    report
        .count("records that subscribers polled in several committed transactions", repeated.len());
}

/// Consumers, whose positions the system chooses, together leave out no record.
fn consumers_pass_no_record(report: &mut Report<'_>, contents: &Contents<'_>, polls: &[Poll<'_>]) {
    let mut known = contents.by_offset.values();
    let Some(missing) = known.find(|it| contents.is_unconsumed(it.record.value)) else { return };
    let Record { offset, value } = missing.record;
    let mut polls = polls.iter().filter(|poll| poll.entry.is_ok() && !poll.names_offset());
    if let Some(poll) = polls.find(|poll| poll.records.iter().any(|record| record.offset > offset))
    {
        let value = show(report.ledger, value);
        report.add(LOST, [missing.entry, poll.entry], |[source, poll]| {
            format!(
                "Then {source} has {value} at offset {offset}, and {poll} read past that. However no \
                 successful poll returned {value}"
            )
        });
    }
}
