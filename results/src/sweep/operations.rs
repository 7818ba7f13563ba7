//! The counts and latencies of the reads or the writes of some clients.

use std::collections::{BTreeMap, BTreeSet};

use checker::{Function, Operation, Outcome};

use super::Service;
use super::proportion::Z;
use crate::latency::percentiles::{Latencies, Percentile};
use crate::run::measured::latency;
use crate::text::transaction::is_read_only;

/// A failure after this many nanoseconds is a timeout, and an earlier one a refusal.
const LONG_WAIT: u64 = 250_000_000;

#[derive(Debug, Default)]
pub(super) struct Operations {
    /// A fraction, because an operation that was never sent is neither read nor write, and counts partly as each.
    pub(super) due: f64,
    pub(super) latencies: Vec<u64>,
    /// The failures that [`Contention`] explains.
    pub(super) contended: u64,
    /// The part of `due` that was never sent.
    pub(super) shed: f64,
    /// The answers that show something of the data.
    pub(super) observations: u64,
    /// When the last one was due that failed only after a long wait, in nanoseconds since its period began.
    pub(super) last_timeout: Option<u64>,
}

impl Operations {
    /// Adds an operation that was due `elapsed` nanoseconds into its period.
    pub(super) fn add(&mut self, operation: &Operation, is_in_time: bool, elapsed: u64) {
        use Function::{Add, Append, Delete, Enqueue, Remove, Write};
        self.due += 1.0;
        if let Some(latency) = latency(operation).filter(|_| is_in_time) {
            self.latencies.push(latency);
            let is_blind = matches!(operation.f, Write | Delete | Add | Remove | Append | Enqueue);
            self.observations += u64::from(!is_blind);
        } else if !operation.is_ok()
            && operation.ended.is_none_or(|ended| ended - operation.began >= LONG_WAIT)
        {
            self.last_timeout = self.last_timeout.max(Some(elapsed));
        }
    }

    pub(super) fn and(mut self, other: &Operations) -> Operations {
        self.due += other.due;
        self.latencies.extend(&other.latencies);
        self.contended += other.contended;
        self.shed += other.shed;
        self.observations += other.observations;
        self.last_timeout = self.last_timeout.max(other.last_timeout);
        self
    }

    pub(super) fn service(&self) -> Service {
        Service { due: self.due.round() as u64, latency_us: self.histogram().percentiles() }
    }

    /// Returns the 95 % confidence interval of the median latency. Its bounds are order statistics, so it assumes no
    /// distribution.
    pub(super) fn median_interval_us(&self) -> Option<[u64; 2]> {
        let latencies = self.histogram();
        let count = latencies.count();
        if count < Percentile::P50.samples_needed() {
            return None;
        }
        let rank = ((count as f64 - Z * (count as f64).sqrt()) / 2.0) as u64;
        Some([latencies.microseconds_at(rank)?, latencies.microseconds_at(count + 1 - rank)?])
    }

    fn histogram(&self) -> Latencies {
        self.latencies.iter().copied().collect()
    }
}

/// The updates that overlap another update of their key, by the line of their invocation.
pub(super) struct Contention(BTreeSet<usize>);

impl Contention {
    /// *Requires* `operations` in the order of their invocations.
    pub(super) fn of(operations: &[Operation]) -> Contention {
        let mut overlapping = BTreeSet::new();
        let mut latest = BTreeMap::<_, &Operation>::new();
        for update in
            operations.iter().filter(|it| it.f != Function::ReadReplica && !is_read_only(it))
        {
            let other = latest.entry(&update.key).or_insert(update);
            if other.invoked != update.invoked && other.completed > Some(update.invoked) {
                overlapping.extend([other.invoked, update.invoked]);
            }
            if update.completed > other.completed {
                *other = update;
            }
        }
        Contention(overlapping)
    }

    /// Whether a healthy server can have refused `operation` because of other clients: an abort, a held lock, an
    /// empty queue, or a write conflict that it reported promptly.
    pub(super) fn explains(&self, operation: &Operation) -> bool {
        use Function::{Acquire, Cas, Dequeue, Other, Release, Transfer, Txn};
        let is_abort = matches!(operation.outcome, Outcome::Fail)
            && matches!(operation.f, Txn | Transfer | Cas | Acquire | Release | Dequeue | Other(_));
        let is_prompt = operation.ended.is_some_and(|ended| ended - operation.began < LONG_WAIT);
        is_abort || !operation.is_ok() && is_prompt && self.0.contains(&operation.invoked)
    }
}

#[cfg(test)]
mod tests {
    use checker::History;

    use super::*;

    #[test]
    fn only_a_prompt_error_beside_another_update_of_its_key_is_a_write_conflict() {
        // The process, type, function and key of each event, at so many milliseconds.
        let events = [
            (0, 0, "invoke write a"),
            (1, 1, "invoke write a"),
            (2, 2, "invoke write b"),
            (3, 3, "invoke read b"),
            (4, 4, "invoke write a"),
            (50, 0, "info write a"),
            (51, 1, "ok write a"),
            (52, 2, "info write b"),
            (53, 3, "ok read b"),
            (900, 4, "info write a"),
            (901, 5, "invoke write a"),
            (902, 5, "fail write a"),
        ];
        let lines = events.map(|(ms, process, words)| {
            let words: Vec<_> = words.split(' ').collect();
            let event = serde_json::json!({
                "time": ms * 1_000_000, "process": process, "type": words[0], "f": words[1], "key": words[2],
                "value": process,
            });
            format!("{event}\n")
        });
        let history = History::parse(lines.concat().as_bytes()).unwrap();
        let contention = Contention::of(history.operations());
        let explained = history.operations().iter().filter(|it| contention.explains(it));
        assert_eq!(explained.map(|it| it.process).collect::<Vec<_>>(), [0]);
    }
}
