//! The deadlines of the final reads: when missing data becomes a violation ("is due"), and how long nodes may take to
//! answer. All times are in nanoseconds, and instants count from the start of the run.
//!
//! Deadlines run from the start of the final reads, or from the end of the latest isolation of the nodes or repair. A
//! node that answers only later was still recovering, and may hold data that the others lack, so `quiesce` then runs
//! from its first answer. Stall time, in which an overloaded machine kept the nodes from running, extends the
//! deadlines, up to `EXTENSIONS_MAX` times their length. A stage is a workload's rounds of one kind of read.

use std::time::Duration;

use checker::History;
use checker::notes::{Crash, FinalReadsBegin, RoundKind, StarvedDeadline, TargetState};
use plan::Plan;

use crate::supervisor::cpu_credit;

const EXTENSIONS_MAX: u64 = cpu_credit::EXTENSIONS_MAX as u64;
const NANOS_PER_MS: u64 = 1_000_000;

pub(super) struct Deadlines {
    pub(super) start: u64,
    /// The stall time since the final reads began.
    stall_time: u64,
    target_state: TargetState,
    /// How long an update may take to reach every replica.
    quiesce: u64,
    /// How long a message may take to be delivered again.
    redelivery: u64,
    /// How long nodes may take to become available again.
    recovery: u64,
    /// How long a read may go unanswered, whatever the other deadlines are.
    pub(super) silence_timeout: u64,
    /// The end of the suite's `background-work`. Rounds that pass before this time do not end a stage.
    pub(super) background_end: u64,
}

/// When data that a stage misses becomes a violation.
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
        facts: &FinalReadsBegin,
        start: u64,
        stalled: Duration,
    ) -> Deadlines {
        let suite = &plan.suite;
        let background = nanos(suite.background_work.unwrap_or_default());
        let recovery = facts.recovery_ms.saturating_mul(NANOS_PER_MS);
        let quiesce = nanos(suite.phases.quiesce);
        let base = Deadlines {
            start,
            stall_time: nanos(stalled),
            target_state: facts.target,
            quiesce,
            redelivery: quiesce + facts.backoff_ms * NANOS_PER_MS,
            recovery: 0,
            silence_timeout: nanos(suite.final_reads_timeout()),
            background_end: start + background,
        };
        // After an unplanned crash the run is invalid anyway, so nodes get no time to recover.
        let may_recover = suite.expects_recovery() && !history.has_note::<Crash>();
        match facts.target {
            // A single server on a crash state replicates nothing, and there are too many states to wait on each.
            TargetState::Restarted => Deadlines {
                quiesce: background,
                redelivery: recovery,
                silence_timeout: recovery,
                ..base
            },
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

    /// Returns the earliest time at which the `quiesce` period that ends at `due` may have begun.
    pub(super) fn quiesce_start(&self, due: u64) -> u64 {
        due.saturating_sub(self.quiesce + self.stall_time)
    }

    /// Returns until when nodes that were isolated at `began` may leave reads unanswered.
    pub(super) fn isolation_deadline(&self, began: u64) -> u64 {
        let limit = self.recovery.max(self.silence_timeout);
        began + limit + self.stall_time.min(limit * EXTENSIONS_MAX)
    }

    /// Returns a deadline so far after `time` that a round planned for `time` precedes it, even if it begins late.
    pub(super) fn unreachable_deadline(&self, time: u64) -> u64 {
        time + self.quiesce.max(self.silence_timeout).max(self.recovery)
    }

    /// Returns the deadline for local reads, assuming that all nodes have answered from the start.
    pub(super) fn local_read_deadline(&self) -> StageDeadlines {
        self.for_stage(RoundKind::Local, Some(self.start))
    }

    /// Returns the deadline for a stage of this `kind`, given since when all its nodes answer, if they do.
    pub(super) fn for_stage(&self, kind: RoundKind, recovered_at: Option<u64>) -> StageDeadlines {
        let wait = match (kind, self.target_state) {
            // The target's report that it is idle says nothing about messages that await redelivery.
            (RoundKind::Drain, _) => self.redelivery,
            // Nor does it cover the routing of client reads: a busy coordinator may still ask a fallback replica.
            (RoundKind::Ordinary, _) => self.quiesce,
            (_, TargetState::Idle) => 0,
            _ => self.quiesce,
        };
        if wait == 0 {
            return StageDeadlines { deadline: self.start, give_up_at: self.start };
        }
        let planned = match recovered_at {
            Some(time) => time.max(self.start) + wait,
            None => self.start + wait.max(self.recovery),
        };
        StageDeadlines {
            deadline: planned + self.stall_time,
            give_up_at: planned + wait * EXTENSIONS_MAX,
        }
    }

    /// Returns until when nodes that do not answer may still be recovering.
    pub(super) fn recovery_deadline(&self) -> u64 {
        self.start + self.recovery + self.stall_time.min(self.recovery * EXTENSIONS_MAX)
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
