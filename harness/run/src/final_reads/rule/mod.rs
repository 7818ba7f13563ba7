//! Decides which *final reads* to send after all faults and clients have stopped, and when to stop reading. The
//! decision, called the *rule*, is a pure function of the plan and the history. A *note* is a history entry that the
//! harness writes, of a type from `checker::notes`. For example, `Quiesce` says whether the replicas have converged.
//!
//! Checkers say which data the reads must return, and by what deadline. A *round* sends one workload's reads to each
//! node. A *stage* repeats rounds of one kind until the required data arrives or the deadline passes. In order:
//!
//! 1. *Local* reads return a node's own copy. Some targets need the node in *isolation* (partitioned) for that.
//! 2. The *comparison* checks that the nodes give equal replies. After it, the rule records whether they converged.
//! 3. *Ordinary* reads are those that clients send. They come later because they may trigger read repair.
//! 4. Final *transactions* read the data of transactional workloads, and the *drain* empties queues and logs.
//!
//! A workload skips the stages for which it has no reads. Each round's deadline is recorded for the checkers.

mod answers;
mod deadlines;
mod differences;
mod isolation;
mod misses;
mod stage;
mod subject;

use std::collections::BTreeMap;
use std::time::Duration;

use checker::notes::{
    FinalReadsBegin, FinalReadsEnd, Followers, Limits, Quiesce, ReadIsolation, Repaired, Round,
    RoundKind, RunNote as _, TargetState,
};
use checker::{Event, Gap, History, Reason, RecordedRound, Rounds};
use plan::targets::{Capability, IsolatedRead};
use plan::{Plan, configuration};
use workloads::Invocation;

pub use self::answers::MissingAnswer;
use self::answers::RoundAnswers;
use self::deadlines::{Deadlines, nanos};
pub(super) use self::differences::compare_replies;
use self::isolation::Isolation;
use self::stage::ReadStage;
pub(crate) use self::subject::CheckedWorkload;
use crate::history::notes::gap_event;

const STAGES: &[RoundKind] = &[
    RoundKind::Local,
    RoundKind::Comparison,
    RoundKind::Ordinary,
    RoundKind::Transactions,
    RoundKind::Drain,
];
/// The stages that show whether replicas have converged: local reads and the comparison.
const CONVERGENCE_STAGES: &[RoundKind] = STAGES.split_at(2).0;

/// Decides the final reads of all workloads of a plan.
pub struct FinalReadRule<'p> {
    plan: &'p Plan,
    pub(super) workloads: Vec<CheckedWorkload>,
    /// How the target serves local reads in isolation, or `None` if they need no isolation.
    isolated_reads: Option<IsolatedRead>,
    has_repair: bool, // Whether the target has a command that repairs replicas (anti-entropy).
    /// Whether to drain queues and logs. It is false if the messages must remain for the check of a later crash.
    pub should_drain: bool,
}

/// The current time, on the clock of the history.
#[derive(Clone, Copy, Default)]
pub struct CurrentTime {
    /// In nanoseconds since the run began.
    pub time: u64,
    /// How long an overloaded machine has kept the nodes from running since the final reads began.
    pub stall_time: Duration,
}

pub(crate) enum FinalReadAction {
    /// Record the note that announces each round, and send its reads.
    Read(Vec<RoundRequest>),
    /// Partition the nodes from each other for local reads, or reconnect them, and record that.
    Isolate(ReadIsolation),
    /// Run the target's repair command (anti-entropy) again, and record that.
    Repair,
    /// Record these notes. Their time is 0 until the recorder sets it.
    Record(Vec<Event>),
    Wait(WaitRequest),
    /// Record these notes, and stop.
    Finish(Vec<Event>, FinalReadSummary),
}

/// A request to send one round of one workload's reads.
pub struct RoundRequest {
    /// The workload's position in the suite.
    pub workload_index: usize,
    /// The note that announces the round in the history.
    pub round: Round,
    /// The reads, each of which goes to every node.
    pub invocations: Vec<Invocation>,
    pub(crate) nodes: Vec<String>,
    /// The nodes that are no longer asked because they stayed silent, each with the error to record for its reads.
    pub(crate) skipped_nodes: BTreeMap<String, String>,
    /// Some nodes may lag, or are never used by clients, so a stale reply from them is no violation. Their ordinary
    /// reads are recorded as local reads. This maps each such node to a label, which its reads record as `version`.
    pub(crate) replica_read_markers: BTreeMap<String, &'static str>,
}

/// A pause between rounds.
pub struct WaitRequest {
    /// In nanoseconds since the run began.
    pub until: u64,
    /// What the pause waits for, as text for the user, and its deadline. `None` if the last round had the right data.
    pub(crate) awaited: Option<(String, u64)>,
}

/// What the steps after the final reads need to know.
pub struct FinalReadSummary {
    pub(crate) has_converged: bool,
    /// The required reads that were never answered. Local reads are omitted if ordinary reads followed them.
    pub unanswered: Vec<MissingAnswer>,
    /// Whether a drain ended without data that it should have delivered.
    pub has_undelivered: bool,
}

/// The state of the final reads, which each decision derives anew from the history.
struct RuleContext<'a> {
    plan: &'a Plan,
    history: &'a History,
    rounds: Rounds,
    /// The state of the cluster when the final reads began.
    cluster_state: FinalReadsBegin,
    deadlines: Deadlines,
    isolated_reads: Option<IsolatedRead>,
    isolations: Vec<Isolation>,
    /// When the latest repair ended, or `None` if the replicas must converge without a repair.
    repaired_at: Option<u64>,
    /// Whether the replicas have converged, or `None` while that is undecided.
    has_converged: Option<bool>,
}

impl<'p> FinalReadRule<'p> {
    /// Creates the rule for `plan`. Faults may have reconfigured the cluster, and `history` must contain all of that.
    pub fn new(plan: &'p Plan, history: &History) -> FinalReadRule<'p> {
        let suite = configuration::at_end(plan, history).applied_to(&plan.suite);
        let workloads =
            (0..suite.workloads.len()).map(|index| CheckedWorkload::new(&suite, index)).collect();
        let isolated_reads = suite.cluster.target().info.isolated_reads;
        let has_repair = suite.cluster.supports(Capability::Repair);
        FinalReadRule { plan, workloads, isolated_reads, has_repair, should_drain: true }
    }

    /// Returns what to do next. *Panics* unless `history` has the note that begins the final reads.
    pub(crate) fn next_action(&self, history: &History, now: CurrentTime) -> FinalReadAction {
        let cx = RuleContext::new(self, history, now);
        let mut kinds = if cx.has_converged.is_none() { CONVERGENCE_STAGES } else { STAGES };
        if cx.isolated_reads.is_some() {
            if let Some(action) = self.read_in_isolation(&cx, now) {
                return action;
            }
            kinds = &kinds[1..];
        }
        let mut unfinished = Vec::new();
        for checked in &self.workloads {
            let latest = cx.rounds_of(checked).map(|it| it.note.reads).max().unwrap_or_default();
            for stage in self.stages(&cx, checked, kinds.iter().filter(|kind| **kind >= latest)) {
                let note = stage.local_read_fallback().or_else(|| stage.starved_round_note(now));
                if let Some(note) = note {
                    return FinalReadAction::Record(vec![note.to_event(0)]);
                }
                if stage.needs_repair() {
                    return FinalReadAction::Repair;
                }
                if !stage.is_finished() {
                    unfinished.push((stage.next_wait(), stage));
                    break;
                }
            }
        }
        let ready = unfinished.iter().filter(|(wait, _)| wait.until <= now.time);
        let requests: Vec<_> = ready.map(|(_, stage)| stage.next_round(now.time)).collect();
        match unfinished.into_iter().map(|(wait, _)| wait).min_by_key(|it| it.until) {
            Some(_) if !requests.is_empty() => FinalReadAction::Read(requests),
            Some(wait) => FinalReadAction::Wait(wait),
            None if cx.has_converged.is_none() => {
                FinalReadAction::Record(self.conclude_convergence(&cx))
            }
            None => self.finish(&cx),
        }
    }

    /// Returns the next action for local reads on isolated nodes, or `None` if those reads are over.
    fn read_in_isolation(&self, cx: &RuleContext<'_>, now: CurrentTime) -> Option<FinalReadAction> {
        let mut rounds = self.workloads.iter().flat_map(|it| cx.rounds_of(it));
        if rounds.any(|it| it.note.reads > RoundKind::Local) {
            return None;
        }
        let stages = self.all_stages(cx, &[RoundKind::Local]);
        match stages.iter().find_map(ReadStage::local_read_fallback) {
            Some(note) => Some(FinalReadAction::Record(vec![note.to_event(0)])),
            None => isolation::next_action(cx, &stages, now.time),
        }
    }

    /// Lazily evaluates those stages of `checked` that are among `kinds` and have reads to send.
    fn stages<'a>(
        &'a self,
        cx: &'a RuleContext<'a>,
        checked: &'a CheckedWorkload,
        kinds: impl IntoIterator<Item = &'a RoundKind>,
    ) -> impl Iterator<Item = ReadStage<'a>> {
        let kinds = kinds.into_iter().filter(|it| self.should_drain || **it != RoundKind::Drain);
        kinds.filter_map(|kind| ReadStage::evaluate(cx, checked, *kind))
    }

    fn all_stages<'a>(
        &'a self,
        cx: &'a RuleContext<'a>,
        kinds: &'a [RoundKind],
    ) -> Vec<ReadStage<'a>> {
        self.workloads.iter().flat_map(|checked| self.stages(cx, checked, kinds)).collect()
    }

    /// Returns the notes that say whether the replicas have converged.
    fn conclude_convergence(&self, cx: &RuleContext<'_>) -> Vec<Event> {
        let stages = self.all_stages(cx, CONVERGENCE_STAGES);
        let differing = stages.iter().find_map(ReadStage::differing_key);
        let is_only_ready = differing.is_none() && !stages.iter().any(ReadStage::has_compared);
        let quiesce =
            Quiesce { compared: is_only_ready.then_some(false), ..quiesce_note(differing) };
        let mut notes = starvation_notes(cx, &stages);
        notes.push(quiesce.to_event(0));
        if is_only_ready && cx.cluster_state.members.len() > 1 {
            let gap = "whether replicas agree: no two nodes were read and compared";
            notes.push(gap_event(Gap::scope(gap)));
        }
        notes
    }

    fn finish(&self, cx: &RuleContext<'_>) -> FinalReadAction {
        let stages = self.all_stages(cx, STAGES);
        let mut notes = starvation_notes(cx, &stages);
        // Checkers report missing copies themselves, and a server need not offer local reads.
        let is_needed = |stage: &ReadStage<'_>| {
            stage.kind != RoundKind::Local
                || cx.isolated_reads.is_some()
                || cx.is_crash_state() && !stage.workload.has_ordinary_reads
        };
        let needed = stages.iter().filter(|it| is_needed(it));
        let unanswered: Vec<_> = needed.filter_map(ReadStage::missing_answer).cloned().collect();
        for stage in &stages {
            for why in stage.last_round().into_iter().flat_map(RoundAnswers::unknown_reasons) {
                let partly_readable =
                    why.node.clone().filter(|_| why.reason == Reason::UnreadableKeys);
                if is_needed(stage) || partly_readable.is_some() {
                    let note = Limits { partly_readable, ..Gap::from(why).into() };
                    notes.push(note.to_event(0));
                }
            }
        }
        let mut isolated =
            stages.iter().filter(|it| it.kind == RoundKind::Local && cx.isolated_reads.is_some());
        if isolated.any(|it| it.has_pending_keys() && it.missing_answer().is_none()) {
            let reason = "the isolated reads ended before a difference between copies was due";
            notes.push(gap_event(Reason::FinalReadsCutShort.because(reason)));
        }
        let undelivered =
            || stages.iter().filter(|it| it.kind == RoundKind::Drain && it.lacks_data());
        for ReadStage { workload: checked, .. } in undelivered().filter(|_| cx.expects_recovery()) {
            let followers = checked.followers(&cx.cluster_state, cx.history);
            let note = Followers { keyspace: checked.keyspace().to_owned(), nodes: followers };
            notes.push(note.to_event(0));
        }
        // An indeterminate update may take effect after the comparison, and never reach every replica.
        let had_converged = cx.has_converged == Some(true);
        let transactions =
            stages.iter().filter(|it| had_converged && it.kind == RoundKind::Transactions);
        let differing =
            transactions.filter(|it| !it.has_pending_keys()).find_map(ReadStage::differing_key);
        notes.extend(differing.map(|key| quiesce_note(Some(key)).to_event(0)));
        notes.push(FinalReadsEnd::default().to_event(0));
        let summary = FinalReadSummary {
            has_converged: had_converged && differing.is_none(),
            unanswered,
            has_undelivered: undelivered().next().is_some(),
        };
        FinalReadAction::Finish(notes, summary)
    }
}

impl RoundRequest {
    /// Returns the note that starts the round `now`. A stall since the round was `decided` postpones its deadline.
    pub(crate) fn start_event(&self, decided: CurrentTime, now: CurrentTime) -> Event {
        let mut round = self.round.clone();
        round.lost_ms = now.stall_time.as_millis() as u64;
        if decided.time < round.due {
            round.due += nanos(now.stall_time.saturating_sub(decided.stall_time));
        }
        round.to_event(0)
    }
}

impl<'a> RuleContext<'a> {
    fn new(rule: &FinalReadRule<'a>, history: &'a History, now: CurrentTime) -> RuleContext<'a> {
        let plan = rule.plan;
        let notes = history.nemesis();
        let begin = notes.iter().rposition(|it| it.f.name() == FinalReadsBegin::NAME);
        let notes = &notes[begin.expect("the shell has recorded the begin of the final reads")..];
        let facts =
            FinalReadsBegin::from_event(&notes[0]).expect("the shell's note is well-formed");
        let is_quiescent = match facts.target {
            TargetState::Ready => {
                notes.iter().find_map(Quiesce::from_event).map(|it| it.is_quiescent)
            }
            state => Some(state != TargetState::Unsettled),
        };
        let mut deadlines = Deadlines::new(plan, history, &facts, notes[0].time, now.stall_time);
        let isolations = Isolation::from_notes(notes);
        if !isolations.is_empty() {
            let healed = isolations.iter().rev().find_map(|it| it.ended);
            deadlines = deadlines.with_recovery(plan.suite.recovery_timeout()).not_before(healed);
        }
        let has_peers = facts.members.len() > 1;
        let repeated = notes.iter().rfind(|it| it.f.name() == Repaired::NAME);
        let repaired_at =
            (rule.has_repair && has_peers).then(|| repeated.unwrap_or(&notes[0]).time);
        RuleContext {
            plan,
            history,
            rounds: Rounds::of(history),
            cluster_state: facts,
            deadlines: deadlines.not_before(repaired_at),
            isolated_reads: rule.isolated_reads.filter(|_| has_peers),
            isolations,
            repaired_at,
            has_converged: is_quiescent,
        }
    }

    fn rounds_of(&self, checked: &CheckedWorkload) -> impl Iterator<Item = &RecordedRound> {
        let rounds = self.rounds.all().iter().filter(|it| !it.is_superseded);
        rounds.filter(|it| it.note.keyspace == checked.keyspace())
    }

    /// Whether replicas must be compared by reading them, because the target cannot compare them itself.
    fn must_compare_replicas(&self) -> bool {
        self.cluster_state.target == TargetState::Ready && self.cluster_state.members.len() > 1
    }

    fn is_crash_state(&self) -> bool {
        self.cluster_state.target == TargetState::Restarted
    }

    /// Whether the cluster must answer ordinary reads.
    fn expects_recovery(&self) -> bool {
        self.is_crash_state()
            || self.plan.suite.expects_recovery()
                && self.cluster_state.target != TargetState::Unsettled
    }
}

fn quiesce_note(differing: Option<&str>) -> Quiesce {
    let because = differing.map(|key| format!("the copies of {key} differ"));
    Quiesce { is_quiescent: differing.is_none(), because, compared: None }
}

/// Returns the notes that make the run Unknown if a stage was abandoned because the machine stalled the nodes.
fn starvation_notes(cx: &RuleContext<'_>, stages: &[ReadStage<'_>]) -> Vec<Event> {
    let Some(end) = stages.iter().find_map(ReadStage::abandoned_at) else { return Vec::new() };
    let reason =
        "the machine left the nodes too little time to converge before the final reads ended";
    vec![
        cx.deadlines.starvation_note(end).to_event(0),
        gap_event(Reason::FinalReadsCutShort.because(reason)),
    ]
}
