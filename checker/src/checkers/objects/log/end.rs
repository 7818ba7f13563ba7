//! Checks that the polls at the end of a history find the whole log.

use std::collections::BTreeMap;

use super::contents::Contents;
use super::partition::{Partition, Pass, Poll, Start};
use crate::AnomalyKind;
use crate::checkers::objects::frontier::Mark;
use crate::checkers::objects::values::show;
use crate::checkers::objects::{Decided, Report};
use crate::gaps::reason::Reason;
use crate::histories::rounds::{RecordedRound, Rounds};
use crate::ledger::Entry;

pub(super) const LOST: AnomalyKind = AnomalyKind::LostRecord;
const ON_EVERY_NODE: &str = "as did every node that answered";

pub(super) fn check(
    report: &mut Report<'_>,
    contents: &Contents<'_>,
    log: &Partition<'_>,
) -> Decided {
    nodes_reach_the_end(report, contents, &log.polls)?;
    consumers_reach_the_end(report, contents, &log.polls)?;
    let stops_early = |start: &Entry, pass: Pass| {
        let Some(end) = contents.end.reached_before(start) else { return false };
        let mut later = log.polls.iter().filter(|poll| poll.entry.completed > start.invoked);
        !later.any(|poll| poll.pass >= pass && poll.next_offset() > Some(end.position))
    };
    let is_unread = report.is_run() && !contents.by_offset.is_empty();
    if log.final_start.map_or(is_unread, |start| stops_early(start, Pass::Final)) {
        return Err(Reason::NoFinalRead.because("no final poll reached its end"));
    }
    let is_partial = log.last_seek.is_some_and(|seek| stops_early(seek, Pass::Reread));
    report.count("logs that were not read to their end after the last seek", is_partial.into());
    Ok(())
}

/// The final polls by offset reach the last record. It is lost if they do on no node, or if one misses
/// it when it is due.
fn nodes_reach_the_end(
    report: &mut Report<'_>,
    contents: &Contents<'_>,
    polls: &[Poll<'_>],
) -> Decided {
    let mut by_node = BTreeMap::<_, Option<ShortRead<'_>>>::new();
    for poll in polls.iter().filter(|poll| poll.pass == Pass::Final && poll.names_offset()) {
        let short = by_node.entry(poll.entry.node).or_default();
        // A replica may catch up, so a later poll that gets further makes up for a short one.
        short.take_if(|short| {
            !poll.records.is_empty() && poll.next_offset() > short.poll.next_offset()
        });
        *short = ShortRead::of(contents, poll).or(short.take());
    }
    let short: Vec<_> = by_node.values().flatten().collect();
    let Some(first) = short.first() else { return Ok(()) };
    if short.len() < by_node.len() {
        let rounds = Rounds::of(report.history);
        let is_due = |it: &ShortRead<'_>| {
            let key = report.history.ledger().key(it.poll.entry);
            rounds
                .at(key, it.poll.entry.invoked as usize)
                .is_some_and(RecordedRound::is_past_deadline)
        };
        if let Some(overdue) = short.iter().find(|it| is_due(it)) {
            overdue.report(report, contents, "after its node had had time to catch up");
            return Ok(());
        }
        return Err(Reason::NoFinalRead.because(format!(
            "the final polls of some nodes end before offset {}",
            first.end.position
        )));
    }
    first.report(report, contents, ON_EVERY_NODE);
    Ok(())
}

/// If a consumer finds the log shorter than it was, a later poll returns the rest. That is required
/// of final polls. Polls after a seek may lag, but leave it open whether the rest still exists.
fn consumers_reach_the_end(
    report: &mut Report<'_>,
    contents: &Contents<'_>,
    polls: &[Poll<'_>],
) -> Decided {
    for pass in [Pass::Final, Pass::Reread] {
        let polls = polls.iter().filter(|poll| poll.pass >= pass && !poll.names_offset());
        // Each earlier pass over the log may have ended before the loss.
        let mut reached = None;
        let mut short = None;
        for poll in polls {
            if pass == Pass::Reread && matches!(poll.start, Start::Beginning { .. }) {
                reached = None;
            }
            reached = reached.max(poll.records.last().map(|record| record.offset));
            short = ShortRead::of(contents, poll).or(short);
            short = short.filter(|short| reached < Some(short.end.position));
        }
        match short {
            Some(short) if pass == Pass::Final => short.report(report, contents, ON_EVERY_NODE),
            Some(ShortRead { end, .. })
                if !contents.is_unconsumed(contents.by_offset[&end.position].record.value) =>
            {
                let offset = end.position;
                return Err(Reason::NoFinalRead.because(format!(
                    "the polls after a seek to the beginning end before offset {offset}"
                )));
            }
            _ => {}
        }
    }
    Ok(())
}

/// An empty poll, although the log had reached `end` before it began.
struct ShortRead<'h> {
    poll: &'h Poll<'h>,
    end: Mark<'h, i64>,
}

impl<'h> ShortRead<'h> {
    fn of(contents: &Contents<'h>, poll: &'h Poll<'h>) -> Option<ShortRead<'h>> {
        let end = contents.end.reached_before(poll.entry)?;
        let is_short = poll.records.is_empty() && poll.start.next_offset()? <= end.position;
        is_short.then_some(ShortRead { poll, end })
    }

    fn report(&self, report: &mut Report<'_>, contents: &Contents<'_>, extent: &str) {
        let offset = self.end.position;
        let value = show(report.ledger, contents.by_offset[&offset].record.value);
        report.add(LOST, [self.end.entry, self.poll.entry], |[source, poll]| {
            format!(
                "Then {source} has {value} at offset {offset}. However the final poll {poll} found \
                 that the log ends before it, {extent}"
            )
        });
    }
}
