//! The deadlines of the *final reads*, which read all data after the faults: when missing data becomes a violation, and
//! how long nodes may take to answer. Times are in nanoseconds, and instants count from the start of the run.
//!
//! Reads are repeated in *rounds*. A *stage* is all rounds of one workload and one kind of read. Deadlines count from
//! `Deadlines::start`. If a node is still down then, they count from its first answer instead, because it may hold data
//! that the others lack. *Stall time* is time in which an overloaded machine kept the nodes from running. It is added
//! to each deadline, up to `EXTENSION_FACTOR_MAX` times the original wait.

use std::time::Duration;

use checker::History;
use checker::notes::{Crash, FinalReadsBegin, RoundKind, StarvedDeadline, TargetState};
use plan::Plan;

use crate::supervisor::cpu_credit;

const EXTENSION_FACTOR_MAX: u64 = cpu_credit::EXTENSION_FACTOR_MAX as u64;
const NANOS_PER_MS: u64 = 1_000_000;

pub(super) struct Deadlines {
    /// When the final reads began. It moves to the end of a repair (an exchange of data between replicas) that the
    /// harness requests, and to the end of an *isolation*, in which it cuts nodes off to read their own copies.
    pub(super) start: u64,
    stall_time: u64,
    target_state: TargetState, // How far the servers had converged when the final reads began.
    /// How long an update may take to reach every replica.
    quiesce: u64,
    /// How long a queue may take to redeliver an unacknowledged message.
    redelivery: u64,
    /// How long nodes may take to become available again.
    recovery: u64,
    /// How long a read may go unanswered. This limit is independent of the deadlines for missing data.
    pub(super) unanswered_read_timeout: u64,
    /// When the suite's `background-work`, such as compaction, is over. A stage goes on until then, even if it passes.
    pub(super) background_end: u64,
}

/// Data that a stage still does not find at `deadline` is a violation.
#[derive(Clone, Copy)]
pub(super) struct StageDeadlines {
    pub(super) deadline: u64,
    /// When the stage is abandoned, if stalls keep postponing `deadline`.
    pub(super) give_up_at: u64,
}

impl Deadlines {
    pub(super) fn new(
        plan: &Plan,
        history: &History,
        begin_entry: &FinalReadsBegin,
        start: u64,
        stall_time: Duration,
    ) -> Deadlines {
        let suite = &plan.suite;
        let background = nanos(suite.background_work.unwrap_or_default());
        let recovery = begin_entry.recovery_ms.saturating_mul(NANOS_PER_MS);
        let quiesce = nanos(suite.phases.quiesce);
        let base = Deadlines {
            start,
            stall_time: nanos(stall_time),
            target_state: begin_entry.target,
            quiesce,
            redelivery: quiesce + begin_entry.backoff_ms * NANOS_PER_MS, // Adds TCP's retry delay.
            recovery: 0,
            unanswered_read_timeout: nanos(suite.final_reads_timeout()),
            background_end: start + background,
        };
        // After an unplanned crash the run is invalid anyway, so nodes get no time to recover.
        let may_recover = suite.expects_recovery() && !history.has_note::<Crash>();
        match begin_entry.target {
            // One server started on the files of a simulated crash. It has no replicas to wait for, and many such
            // restarts may be checked, so the waits are short.
            TargetState::Restarted => Deadlines {
                quiesce: background,
                redelivery: recovery,
                unanswered_read_timeout: recovery,
                ..base
            },
            // The target has already had all of `quiesce` to converge, and failed.
            TargetState::Unsettled => Deadlines { quiesce: 0, background_end: start, ..base },
            _ if may_recover => Deadlines { recovery, ..base },
            _ => base,
        }
    }

    /// Returns deadlines that count from `time` at the earliest.
    pub(super) fn not_before(self, time: Option<u64>) -> Deadlines {
        Deadlines { start: self.start.max(time.unwrap_or_default()), ..self }
    }

    /// Gives nodes `time` to become available again, unless these deadlines allow no recovery time at all.
    pub(super) fn with_recovery(self, time: Duration) -> Deadlines {
        Deadlines { recovery: if self.recovery == 0 { 0 } else { nanos(time) }, ..self }
    }

    /// Returns the earliest time at which the `quiesce` period that ends at `deadline` may have begun.
    pub(super) fn quiesce_start(&self, deadline: u64) -> u64 {
        deadline.saturating_sub(self.quiesce + self.stall_time)
    }

    /// Returns until when nodes that were isolated at `began` may leave reads unanswered.
    pub(super) fn isolation_deadline(&self, began: u64) -> u64 {
        let limit = self.recovery.max(self.unanswered_read_timeout);
        began + limit + self.stall_time.min(limit * EXTENSION_FACTOR_MAX)
    }

    /// Returns a deadline so far after `time` that a round planned for `time` comes before it, even if it begins late.
    /// Use it for a round in which missing data must not count as a violation.
    pub(super) fn far_future_deadline(&self, time: u64) -> u64 {
        time + self.quiesce.max(self.unanswered_read_timeout).max(self.recovery)
    }

    /// Returns the deadline for reads of each node's own copy, assuming that all nodes have answered from the start.
    pub(super) fn local_read_deadline(&self) -> StageDeadlines {
        self.for_stage(RoundKind::Local, Some(self.start))
    }

    /// Returns the deadlines for a stage of this `kind`. `recovered_at` is the time since which all its nodes answer.
    pub(super) fn for_stage(&self, kind: RoundKind, recovered_at: Option<u64>) -> StageDeadlines {
        let wait = match (kind, self.target_state) {
            // A drain empties a queue, which may still redeliver messages while the target reports that it is idle.
            (RoundKind::Drain, _) => self.redelivery,
            // Even on an idle target, a client's read may still be routed to a fallback replica that lacks data.
            (RoundKind::Ordinary, _) => self.quiesce,
            (_, TargetState::Idle) => 0,
            _ => self.quiesce,
        };
        if wait == 0 {
            return StageDeadlines { deadline: self.start, give_up_at: self.start };
        }
        let unextended = match recovered_at {
            Some(time) => time.max(self.start) + wait,
            None => self.start + wait.max(self.recovery),
        };
        StageDeadlines {
            deadline: unextended + self.stall_time,
            give_up_at: unextended + wait * EXTENSION_FACTOR_MAX,
        }
    }

    /// Returns until when nodes that do not answer may still be recovering.
    pub(super) fn recovery_deadline(&self) -> u64 {
        self.start + self.recovery + self.stall_time.min(self.recovery * EXTENSION_FACTOR_MAX)
    }

    pub(super) fn starvation_note(&self, end: u64) -> StarvedDeadline {
        let mut note = StarvedDeadline::default();
        note.waited_ms = self.stall_time / NANOS_PER_MS;
        note.elapsed_ms = (end - self.start) / NANOS_PER_MS;
        note
    }

    pub(super) fn quiesce_ms(&self) -> u64 {
        self.quiesce / NANOS_PER_MS
    }
}

pub(super) const fn nanos(time: Duration) -> u64 {
    time.as_nanos() as u64
}
