//! The rounds of final reads in a history, each with the lines of its reads.
//!
//! Rounds of different keyspaces may overlap. Each lasts until the next one of its own keyspace.

use std::ops::Range;

use crate::histories::notes::{
    Comparison, FinalReadsBegin, FinalReadsEnd, Limits, Round, RoundKind, RunNote as _,
};
use crate::history::History;
use crate::ledger::OperationRef;
use crate::operation::Operation;

/// The rounds of all keyspaces, in order.
#[derive(Clone, Debug, Default)]
pub struct Rounds {
    all: Vec<RecordedRound>,
    without_local_reads: Vec<String>,
    /// The nodes that have answered the reads of some keys, and kept failing those of others.
    partly_readable: Vec<String>,
}

/// A round, and where it is in its history.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct RecordedRound {
    /// Its note.
    pub note: Round,
    /// When it began, in nanoseconds since the run began.
    pub began: u64,
    /// The lines, from zero, on which its reads and perhaps those of other keyspaces were invoked.
    pub lines: Range<usize>,
    /// For a comparison: when it ended, and its result.
    pub comparison: Option<(u64, Comparison)>,
    /// Whether the final reads began anew after it, because a node was restarted.
    pub is_superseded: bool,
}

impl Rounds {
    /// Finds the rounds of `history`. One from another tool has none.
    pub fn of(history: &History) -> Rounds {
        let mut rounds: Vec<RecordedRound> = Vec::new();
        for (line, event) in history.nemesis_by_line() {
            let name = event.f.name();
            let next = Round::from_event(event);
            if [FinalReadsBegin::NAME, FinalReadsEnd::NAME].contains(&name) {
                for earlier in &mut rounds {
                    earlier.lines.end = earlier.lines.end.min(line);
                    earlier.is_superseded |= name == FinalReadsBegin::NAME;
                }
            } else if let Some(next) = &next
                && let Some(last) = rounds.iter_mut().rfind(|it| it.note.keyspace == next.keyspace)
            {
                last.lines.end = last.lines.end.min(line);
            } else if let Some(result) = Comparison::from_event(event)
                && let Some(last) =
                    rounds.iter_mut().rfind(|it| it.note.keyspace == result.keyspace)
            {
                last.comparison = Some((event.time, result));
            } else if let Some(keyspace) = Limits::from_event(event).and_then(|it| it.starved_round)
                && let Some(last) = rounds.iter_mut().rfind(|it| it.note.keyspace == keyspace)
            {
                last.note.due = last.began + 1;
            }
            rounds.extend(next.map(|note| RecordedRound {
                note,
                began: event.time,
                lines: line..usize::MAX,
                comparison: None,
                is_superseded: false,
            }));
        }
        let without_local_reads =
            history.notes_of::<Limits>().filter_map(|it| it.no_local_reads).collect();
        let partly_readable =
            history.notes_of::<Limits>().filter_map(|it| it.partly_readable).collect();
        Rounds { all: rounds, without_local_reads, partly_readable }
    }

    /// Returns the rounds in order.
    pub fn all(&self) -> &[RecordedRound] {
        &self.all
    }

    /// Returns the round of the operation on `key` that was invoked on `line`.
    pub(crate) fn at(&self, key: &str, line: usize) -> Option<&RecordedRound> {
        let begun = self.all.partition_point(|it| it.lines.start <= line);
        self.all[..begun].iter().rfind(|it| it.has_key(key)).filter(|it| it.lines.contains(&line))
    }

    /// Returns the round of `operation`.
    pub fn of_operation(&self, operation: &Operation) -> Option<&RecordedRound> {
        self.at(operation.key.as_deref()?, operation.invoked)
    }

    /// Whether the client of `keyspace` has declined local reads as unsupported.
    pub fn lacks_local_reads(&self, keyspace: &str) -> bool {
        self.without_local_reads.iter().any(|it| it == keyspace)
    }

    /// Whether `node` has answered final reads, but not those of every key.
    pub(crate) fn is_partly_readable(&self, node: &str) -> bool {
        self.partly_readable.iter().any(|it| it == node)
    }

    /// Whether the operation on `line` is an ordinary final read of `key` that follows local ones.
    pub(crate) fn follows_local_reads(&self, key: &str, line: usize) -> bool {
        self.at(key, line).is_some_and(|it| {
            it.note.reads == RoundKind::Ordinary && !self.lacks_local_reads(&it.note.keyspace)
        })
    }
}

impl RecordedRound {
    /// Whether it began when its obligations were due, so that a miss is a violation.
    pub fn is_past_deadline(&self) -> bool {
        self.began >= self.note.due
    }

    /// Returns when an indeterminate update must be everywhere, as of this round. The round `first` was the
    /// first to show it, at `time`. Time that the machine has taken since then does not count.
    pub fn deadline_after_sighting(&self, first: &RecordedRound, time: u64) -> u64 {
        let lost_ms = self.note.lost_ms.saturating_sub(first.note.lost_ms);
        time.saturating_add(first.note.quiesce_ms.saturating_add(lost_ms).saturating_mul(1_000_000))
    }

    /// Returns its reads, sorted by invocation.
    pub fn reads<'h>(
        &self,
        history: &'h History,
    ) -> impl DoubleEndedIterator<Item = OperationRef<'h>> + Clone {
        let ledger = history.ledger();
        let [first, end] = [self.lines.start, self.lines.end]
            .map(|line| ledger.entries().partition_point(|it| (it.invoked as usize) < line) as u32);
        let all = (first..end).map(|number| ledger.operation_ref(number));
        all.filter(|read| self.has_key(read.key().unwrap_or_default()))
    }

    fn has_key(&self, key: &str) -> bool {
        key.strip_prefix(&self.note.keyspace).is_some_and(|it| it.is_empty() || it.starts_with(':'))
    }
}
