//! Schedules *isolated* final reads, which check each node's own copy of the data after the faults. Some targets have
//! no request for that copy, so the harness partitions every node from all others and then reads. A *miss* is expected
//! data that a read did not return. A *round* is one batch of reads, and a *stage* is all rounds of one workload.
//!
//! ```text
//! isolate, read, heal ── no miss ─────────────────────────────────────────────────────────> ordinary reads
//!                     └─ a miss ── repair ── wait to converge ── isolate, read, heal ──┘
//! ```
//!
//! Isolation interrupts replication, so it happens at most twice, for all workloads at once. A miss is a violation only
//! in the second isolation, after the deadline for convergence. Reads fail until a node has noticed that it is alone,
//! so they are retried. If a node never answers, no miss is a violation, because it may hold the missing data.

use std::time::Duration;

use checker::Event;
use checker::notes::{ReadIsolation, RunNote as _};

use super::deadlines::nanos;
use super::stage::ReadStage;
use super::{FinalReadAction, RuleContext, WaitRequest};

/// The pause before unanswered reads are repeated, in nanoseconds.
const RETRY_PAUSE: u64 = nanos(Duration::from_millis(500));

/// One period of isolation, in nanoseconds since the run began.
#[derive(Clone, Copy)]
pub(super) struct Isolation {
    began: u64,
    pub(super) ended: Option<u64>,
    /// Whether it began after the deadline for convergence, so that a miss is a violation.
    is_past_deadline: bool,
}

impl Isolation {
    /// Reconstructs the periods from `notes`, the events that the harness itself has written to the history.
    pub(super) fn from_notes(notes: &[Event]) -> Vec<Isolation> {
        let mut all = Vec::new();
        for event in notes {
            match (ReadIsolation::from_event(event), all.last_mut()) {
                (Some(ReadIsolation { is_active: true, is_due: is_past_deadline, .. }), _) => {
                    all.push(Isolation { began: event.time, ended: None, is_past_deadline });
                }
                (Some(_), Some(last)) => last.ended = Some(event.time),
                _ => {}
            }
        }
        all
    }
}

/// Returns the action to take at `time`, or `None` if no further isolation is needed.
pub(super) fn next_action(
    cx: &RuleContext<'_>,
    stages: &[ReadStage<'_>],
    time: u64,
) -> Option<FinalReadAction> {
    let needs_second_isolation = || {
        stages.iter().any(ReadStage::has_misses)
            && stages.iter().all(|stage| stage.missing_answer().is_none())
    };
    let (wait_reason, until, is_past_deadline) = match cx.isolations[..] {
        [.., active @ Isolation { ended: None, .. }] => {
            return Some(next_while_isolated(cx, stages, active, time));
        }
        // The first isolation waits until the suite's background work, such as compaction, is over.
        [] if !stages.is_empty() => {
            ("the end of `background-work`", cx.deadlines.background_end, false)
        }
        [first] if needs_second_isolation() => {
            // `repaired_at` is `None` if the replicas must converge without a repair.
            if cx.repaired_at.is_some_and(|repaired_at| repaired_at <= first.began) {
                return Some(FinalReadAction::Repair);
            }
            // Stalls postpone the `deadline` for convergence, but we wait only until `give_up_at`.
            let limits = cx.deadlines.local_read_deadline();
            let wait_reason = "the replicas to converge (`phases.quiesce`)";
            (wait_reason, limits.deadline.min(limits.give_up_at), time >= limits.deadline)
        }
        _ => return None,
    };
    if time < until {
        let awaited = Some((wait_reason.to_owned(), until));
        return Some(FinalReadAction::Wait(WaitRequest { until, awaited }));
    }
    Some(begin_isolation(is_past_deadline))
}

fn begin_isolation(is_past_deadline: bool) -> FinalReadAction {
    let mut note = ReadIsolation::default();
    note.is_active = true;
    note.is_due = is_past_deadline;
    FinalReadAction::Isolate(note)
}

/// Returns the next action while the nodes are isolated: read, wait for a retry, or heal.
fn next_while_isolated(
    cx: &RuleContext<'_>,
    stages: &[ReadStage<'_>],
    active: Isolation,
    time: u64,
) -> FinalReadAction {
    let answer_deadline = cx.deadlines.isolation_deadline(active.began);
    let is_first = cx.isolations.len() == 1;
    // Returns when a stage's next round may begin. Returns `None` once a round has read all keys (not just a sample),
    // or the retries have run out. The second isolation reads only the stages that had a miss.
    let next_round_at = |stage: &ReadStage<'_>| match stage.last_round() {
        Some(last) if last.round.began >= active.began => {
            let is_complete = last.missing_answers.is_empty() && !last.round.note.is_sample;
            let is_given_up = !last.missing_answers.is_empty() && last.ended >= answer_deadline;
            let pause = if last.missing_answers.is_empty() { 0 } else { RETRY_PAUSE };
            (!is_complete && !is_given_up).then_some(last.ended + pause)
        }
        _ => (is_first || stage.has_misses()).then_some(0),
    };
    let unfinished: Vec<_> =
        stages.iter().filter_map(|stage| Some((next_round_at(stage)?, stage))).collect();
    // A miss is a violation only in a round that begins after this time. If the isolation began before the deadline
    // for convergence, no miss may count, so we choose a time that is too late for any round.
    let strict_after =
        if active.is_past_deadline { active.began } else { cx.deadlines.far_future_deadline(time) };
    let due_now = unfinished.iter().filter(|(until, _)| *until <= time);
    let reads: Vec<_> = due_now.map(|(_, stage)| stage.next_isolated_round(strict_after)).collect();
    match unfinished.iter().map(|(until, _)| *until).min() {
        None => FinalReadAction::Isolate(ReadIsolation::default()), // `is_active` is false: heal.
        Some(_) if !reads.is_empty() => FinalReadAction::Read(reads),
        Some(until) => {
            let awaited = "the isolated nodes to answer (`timeouts.recovery`)".to_owned();
            FinalReadAction::Wait(WaitRequest { until, awaited: Some((awaited, answer_deadline)) })
        }
    }
}
