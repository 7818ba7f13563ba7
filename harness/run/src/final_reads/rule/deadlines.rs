//! When the obligations of a run are due, and how long nodes may take to answer.
//!
//! All times are nanoseconds since the run began. They count from the start of the final reads, which
//! follows every fault and every acknowledged write, or from the end of an isolation or a further repair. A node that answers only later is still recovering, and
//! may hold data that the others lack, so `quiesce` then counts from its first answer. Time that the machine
//! takes from the nodes counts against no deadline.

use std::time::Duration;

use checker::History;
use checker::notes::{Crash, FinalReadsBegin, RoundKind, StarvedDeadline, TargetState};
use plan::Plan;

use crate::supervisor::cpu_credit;

const EXTENSIONS_MAX: u64 = cpu_credit::EXTENSIONS_MAX as u64;
const NANOS_PER_MS: u64 = 1_000_000;

pub(super) struct Deadlines {
    start: u64,
    lost: u64,
    target: TargetState,
    /// How long an update may take to reach every replica.
    quiesce: u64,
    /// How long a message may take to be delivered again.
    redelivery: u64,
    /// How long nodes may take to serve again.
    recovery: u64,
    /// How long a read may go unanswered, whatever the other deadlines are.
    pub(super) silence: u64,
    /// Before this time, rounds that hold do not end a stage.
    pub(super) background_end: u64,
}

/// How far the nodes that a stage needs have recovered.
#[derive(Clone, Copy)]
pub(super) enum NodeRecovery {
    /// They have all answered, from this time on.
    Since(u64),
    Awaited,
}

/// When the obligations of one stage are due.
#[derive(Clone, Copy)]
pub(super) struct StageDeadlines {
    pub(super) time: u64,
    /// When the stage is given up, if lost time still keeps them from being due.
    pub(super) limit: u64,
}

impl Deadlines {
    pub(super) fn new(
        plan: &Plan,
        history: &History,
        facts: &FinalReadsBegin,
        start: u64,
        lost: Duration,
    ) -> Deadlines {
        let suite = &plan.suite;
        let background = nanos(suite.background_work.unwrap_or_default());
        let recovery = facts.recovery_ms.saturating_mul(NANOS_PER_MS);
        let quiesce = nanos(suite.phases.quiesce);
        let of_run = Deadlines {
            start,
            lost: nanos(lost),
            target: facts.target,
            quiesce,
            redelivery: quiesce + facts.backoff_ms * NANOS_PER_MS,
            recovery: 0,
            silence: nanos(suite.final_reads_timeout()),
            background_end: start + background,
        };
        // A crash has decided the verdict.
        let may_recover = suite.expects_recovery() && !history.has_note::<Crash>();
        match facts.target {
            // One server replicates nothing, and a search cannot wait on each of its many states.
            TargetState::Restarted => {
                Deadlines { quiesce: background, redelivery: recovery, silence: recovery, ..of_run }
            }
            TargetState::Unsettled => Deadlines { quiesce: 0, background_end: start, ..of_run },
            _ if may_recover => Deadlines { recovery, ..of_run },
            _ => of_run,
        }
    }

    /// Returns deadlines that count from `time` at the earliest.
    pub(super) fn not_before(self, time: Option<u64>) -> Deadlines {
        Deadlines { start: self.start.max(time.unwrap_or_default()), ..self }
    }

    /// Gives nodes this time to serve again, unless they get none.
    pub(super) fn with_recovery(self, time: Duration) -> Deadlines {
        Deadlines { recovery: if self.recovery == 0 { 0 } else { nanos(time) }, ..self }
    }

    /// Returns the earliest time from which the `quiesce` of something that is `due` may have counted.
    pub(super) fn start_of(&self, due: u64) -> u64 {
        due.saturating_sub(self.quiesce + self.lost)
    }

    /// Returns until when nodes that were isolated at `began` may leave reads unanswered.
    pub(super) fn end_of_isolation(&self, began: u64) -> u64 {
        let limit = self.recovery.max(self.silence);
        began + limit + self.lost.min(limit * EXTENSIONS_MAX)
    }

    /// Returns a due time for a round at `time` that cannot be due, even if it begins late.
    pub(super) fn never_due(&self, time: u64) -> u64 {
        time + self.quiesce.max(self.silence).max(self.recovery)
    }

    /// Returns when local reads are due, if all nodes have answered from the start.
    pub(super) fn due_after_start(&self) -> StageDeadlines {
        self.due(RoundKind::Local, self.recovered_from_start())
    }

    pub(super) fn recovered_from_start(&self) -> NodeRecovery {
        NodeRecovery::Since(self.start)
    }

    pub(super) fn due(&self, kind: RoundKind, recovery: NodeRecovery) -> StageDeadlines {
        let wait = match (kind, self.target) {
            // A report on replicas says nothing about messages that consumers have not acknowledged.
            (RoundKind::Drain, _) => self.redelivery,
            // Nor about the route of a read: a busy coordinator may still ask a fallback replica.
            (RoundKind::Ordinary, _) => self.quiesce,
            (_, TargetState::Idle) => 0,
            _ => self.quiesce,
        };
        if wait == 0 {
            return StageDeadlines { time: self.start, limit: self.start };
        }
        let planned = match recovery {
            NodeRecovery::Since(time) => time.max(self.start) + wait,
            NodeRecovery::Awaited => self.start + wait.max(self.recovery),
        };
        StageDeadlines { time: planned + self.lost, limit: planned + wait * EXTENSIONS_MAX }
    }

    /// Returns until when nodes that do not answer may still be recovering.
    pub(super) fn end_of_recovery(&self) -> u64 {
        self.start + self.recovery + self.lost.min(self.recovery * EXTENSIONS_MAX)
    }

    pub(super) fn starvation_note(&self, end: u64) -> StarvedDeadline {
        let mut note = StarvedDeadline::default();
        note.waited_ms = self.lost / NANOS_PER_MS;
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
