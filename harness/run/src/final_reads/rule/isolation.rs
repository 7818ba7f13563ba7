//! Schedules *isolated* final reads. Some targets cannot be asked for one node's own copy of the data, so the harness
//! partitions every node from all others and reads then. A *miss* is expected data that a read did not return. A
//! *round* is one batch of reads, and a [`ReadStage`] holds the rounds of one workload.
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
    let (awaited, until, is_past_deadline) = match cx.isolations[..] {
        [.., active @ Isolation { ended: None, .. }] => {
            return Some(next_while_isolated(cx, stages, active, time));
        }
        [] if !stages.is_empty() => {
            ("the end of `background-work`", cx.deadlines.background_end, false)
        }
        [first] if needs_second_isolation() => {
            if cx.repaired_at.is_some_and(|time| time <= first.began) {
                return Some(FinalReadAction::Repair);
            }
            let limits = cx.deadlines.local_read_deadline();
            let awaited = "the replicas to converge (`phases.quiesce`)";
            (awaited, limits.deadline.min(limits.give_up_at), time >= limits.deadline)
        }
        _ => return None,
    };
    if time < until {
        let cause = Some((awaited.to_owned(), until));
        return Some(FinalReadAction::Wait(WaitRequest { until, awaited: cause }));
    }
    Some(set_isolation(true, is_past_deadline))
}

fn set_isolation(is_active: bool, is_past_deadline: bool) -> FinalReadAction {
    let mut note = ReadIsolation::default();
    note.is_active = is_active;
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
    // A stage is finished once one round has read all keys (not just a sample), or its retries have run out.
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
    // A miss is a violation only in a round that begins after this time.
    let strict_at = if active.is_past_deadline {
        active.began
    } else {
        cx.deadlines.unreachable_deadline(time)
    };
    let ready = unfinished.iter().filter(|(until, _)| *until <= time);
    let requests: Vec<_> = ready.map(|(_, stage)| stage.next_isolated_round(strict_at)).collect();
    match unfinished.iter().map(|(until, _)| *until).min() {
        None => set_isolation(false, false),
        Some(_) if !requests.is_empty() => FinalReadAction::Read(requests),
        Some(until) => {
            let awaited = "the isolated nodes to answer (`timeouts.recovery`)".to_owned();
            FinalReadAction::Wait(WaitRequest { until, awaited: Some((awaited, answer_deadline)) })
        }
    }
}
