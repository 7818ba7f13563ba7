//! Decides when a stage of the final reads (the reads after the faults) ends. A stage repeats one kind of read for one
//! workload in rounds, each of which asks every node. A round "passes" if no data or answer is left to wait for.
//! - Missing data is read again until a deadline. If a round that begins after that still lacks it, it is a violation.
//! - If an overloaded machine stalls the nodes, ordinary reads get more time to return what the nodes' own copies hold.
//! - If a node must answer but does not, it is asked again until a timeout.
//! - The stage ends after three passing rounds in a row. They must read all keys, and begin after the time that the
//!   suite's key `background-work` allows for the servers' background tasks.
//! - A replica that *regresses* (loses data it had shown) may be resyncing. Then 8 rounds must pass after the deadline.
//!
//! The kinds of stages, in order, are `Local` (each node's own copy), `Comparison` (of the nodes' replies), `Ordinary`
//! (as clients read), `Transactions` and `Drain`. An *obligation* is data that a checker requires the reads to return.
//! A round's `note` in the history has its kind in `reads`, and its deadline in `due`. All times are in nanoseconds.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use checker::AwaitedData;
use checker::notes::{Limits, Round, RoundKind, TargetState};
use plan::seed::Seed;
use rand::RngExt as _;
use workloads::Invocation;

use super::answers::{MissingAnswer, RoundAnswers};
use super::deadlines::{StageDeadlines, nanos};
use super::misses::MissedObligations;
use super::{CheckedWorkload, CurrentTime, RoundRequest, RuleContext, WaitRequest};
use crate::clients::local_reads;

/// Consecutive rounds that must pass. One could pass by chance, if a load-balanced read avoids a stale replica.
const ROUNDS_MIN: usize = 3;
const ROUNDS_AFTER_REGRESSION: usize = 8;
/// While some keys still miss data, a round reads only a sample of at most this many of them.
const SAMPLE_KEYS: usize = 64;
/// The mean pause between rounds that pass, and the shortest mean pause after a round that does not.
const MEAN_PAUSE: u64 = nanos(Duration::from_millis(100));
const REGRESSION_PAUSE_MAX: u64 = nanos(Duration::from_secs(1));
/// The shortest stall of the machine that counts. A shorter one cannot make a request between nodes time out.
const STALL_MIN: u64 = nanos(Duration::from_millis(200));

pub(super) struct ReadStage<'a> {
    cx: &'a RuleContext<'a>,
    pub(super) workload: &'a CheckedWorkload,
    pub(super) kind: RoundKind,
    invocations: Vec<Invocation>,
    /// The workload's rounds so far, in this stage and the earlier ones. Stages run in the order of `RoundKind`.
    rounds: Vec<RoundAnswers<'a>>,
    /// Whether any check depends on this stage's reads. If not, one round is enough.
    has_obligations: bool,
    /// The expected data that the latest round lacks.
    misses: MissedObligations,
}

impl<'a> ReadStage<'a> {
    /// Evaluates the stage from the history. Returns `None` if the workload has no reads of this `kind`.
    pub(super) fn evaluate(
        cx: &'a RuleContext<'a>,
        workload: &'a CheckedWorkload,
        kind: RoundKind,
    ) -> Option<Self> {
        let invocations = Some(workload.invocations(cx, kind)).filter(|reads| !reads.is_empty())?;
        let mut rounds = Vec::new();
        for round in cx.rounds_of(workload).filter(|round| round.note.reads <= kind) {
            let answers = RoundAnswers::evaluate(cx, workload, round, rounds.last());
            rounds.push(answers);
        }
        // The state `Ready` means that the database cannot tell whether its replicas are equal, so reads must show it.
        let must_compare_replicas =
            cx.cluster_state.target == TargetState::Ready && kind <= RoundKind::Comparison;
        let mut stage = ReadStage {
            cx,
            workload,
            kind,
            invocations,
            rounds,
            has_obligations: must_compare_replicas
                || kind == RoundKind::Transactions
                || workload.has_obligations(kind)
                || workload.checkers_awaiting_data(kind).next().is_some(),
            misses: MissedObligations::default(),
        };
        stage.misses = MissedObligations::evaluate(cx, workload, stage.own_rounds());
        Some(stage)
    }

    fn own_rounds(&self) -> &[RoundAnswers<'a>] {
        &self.rounds[self.rounds.partition_point(|answers| answers.round.note.reads < self.kind)..]
    }

    pub(super) fn last_round(&self) -> Option<&RoundAnswers<'a>> {
        self.own_rounds().last()
    }

    /// Returns the stage's deadline, and when to give up. The deadline is fixed once a round has begun after it.
    fn deadlines(&self) -> StageDeadlines {
        if let Some(last) = self.last_round().filter(|last| last.round.is_past_deadline()) {
            return StageDeadlines { deadline: last.round.note.due, give_up_at: u64::MAX };
        }
        let mut recovered_at = Some(self.cx.deadlines.start);
        for rounds in self.rounds.chunk_by(|a, b| a.round.note.reads == b.round.note.reads) {
            // The deadline counts from the end of the first round in which all required nodes answered. If a stage's
            // first round is such a round, the earlier start time stays. The exception is a drain (reading a queue
            // until it is empty), because unacknowledged messages are redelivered only after that round.
            let is_drain = rounds[0].round.note.reads == RoundKind::Drain;
            recovered_at = match rounds.iter().position(|round| !round.lacks_required_node) {
                Some(0) if !is_drain => recovered_at,
                first => first.map(|index| rounds[index].ended),
            };
        }
        self.cx.deadlines.for_stage(self.kind, recovered_at)
    }

    pub(super) fn missing_answer(&self) -> Option<&MissingAnswer> {
        self.last_round()?.missing_answers.first()
    }

    /// If some nodes did not answer in the latest round, returns until when to ask them. `None` means not to wait.
    fn answers_awaited_until(&self) -> Option<u64> {
        let last = self.last_round().filter(|last| !last.missing_answers.is_empty())?;
        let newest_first = self.rounds.iter().rev();
        let oldest = newest_first.take_while(|round| !round.missing_answers.is_empty()).last()?;
        let deadlines = &self.cx.deadlines;
        let silence_ends = oldest.round.began + deadlines.unanswered_read_timeout;
        let until = deadlines.recovery_deadline().max(silence_ends);
        (last.ended < until || !last.round.is_past_deadline())
            .then(|| until.max(self.deadlines().deadline))
    }

    fn passes(&self) -> bool {
        self.misses.pending_keys.is_empty()
            && !self.misses.lacks_data
            && self.answers_awaited_until().is_none()
    }

    /// Returns how many consecutive full rounds have passed, up to and including the latest.
    fn passes_in_a_row(&self) -> usize {
        let last = self.last_round().filter(|last| self.passes() && !last.round.note.is_sample);
        last.map_or(0, |last| last.round.note.held + 1) // `held` counts the passing rounds directly before it.
    }

    /// Returns the time from which rounds that pass count towards ending the stage.
    fn passes_count_from(&self) -> u64 {
        let due = if self.misses.has_regressed { self.deadlines().deadline } else { 0 };
        due.max(self.cx.deadlines.background_end)
    }

    pub(super) fn is_finished(&self) -> bool {
        let Some(last) = self.last_round() else { return false };
        if self.misses.lacks_data
            && last.round.is_past_deadline()
            && self.answers_awaited_until().is_none()
        {
            return true;
        }
        let needed = match self.kind {
            // After a simulated crash, one round is enough: `schism crash-points` checks each such state twice anyway.
            _ if self.cx.is_crash_state() || !self.has_obligations => 1,
            // Draining a queue consumes its messages, so a further round could not confirm them.
            RoundKind::Drain if self.workload.awaits(AwaitedData::Messages) => 1,
            _ if self.misses.has_regressed => ROUNDS_AFTER_REGRESSION,
            _ => ROUNDS_MIN,
        };
        let rounds = self.own_rounds();
        let is_confirmed = self.passes_in_a_row() >= needed
            && rounds[rounds.len() - needed].round.began >= self.passes_count_from();
        is_confirmed || self.abandoned_at().is_some()
    }

    /// Returns when the stage was abandoned, if stalls of the machine postponed its deadline beyond the limit.
    pub(super) fn abandoned_at(&self) -> Option<u64> {
        let last = self.last_round().filter(|_| !self.passes() || self.misses.has_regressed)?;
        if self.kind == RoundKind::Local && self.cx.isolated_reads.is_some() {
            return None;
        }
        (!last.round.is_past_deadline() && last.round.began >= self.deadlines().give_up_at)
            .then_some(last.ended)
    }

    pub(super) fn next_wait(&self) -> WaitRequest {
        let Some(last) = self.last_round() else { return WaitRequest { until: 0, awaited: None } };
        let keyspace = self.workload.keyspace();
        let due = self.deadlines();
        let quiesce = nanos(self.cx.plan.suite.phases.quiesce);
        if !self.passes() {
            let latest =
                self.misses.pending_keys.iter().map(|(_, due)| *due).fold(due.deadline, u64::max);
            let cause = match self.answers_awaited_until().zip(self.missing_answer()) {
                Some((until, MissingAnswer { node, .. })) => {
                    (format!("{node} to answer the final reads of {keyspace}"), until)
                }
                None => (format!("{keyspace} to converge (`phases.quiesce`)"), latest),
            };
            let waited = last.ended - self.own_rounds()[0].round.began;
            let pause = self.jitter((waited / 2).min(quiesce / 8).max(MEAN_PAUSE));
            let deadlines = [due.deadline.min(due.give_up_at), latest].into_iter();
            let until =
                deadlines.filter(|it| *it > last.round.began).fold(last.ended + pause, u64::min);
            return WaitRequest { until, awaited: Some(cause) };
        }
        if !last.round.note.is_sample && last.round.began < self.passes_count_from() {
            let background = self.cx.deadlines.background_end;
            let (awaited, until) = if last.round.began < background {
                ("the end of `background-work`".to_owned(), background)
            } else {
                let awaited =
                    format!("{keyspace} to converge, because a copy went back (`phases.quiesce`)");
                (awaited, due.deadline.min(due.give_up_at))
            };
            return WaitRequest { until, awaited: Some((awaited, until)) };
        }
        let pause = if self.misses.has_regressed {
            (quiesce / 16).clamp(MEAN_PAUSE, REGRESSION_PAUSE_MAX)
        } else if last.round.note.is_sample || self.cx.cluster_state.target == TargetState::Idle {
            0
        } else {
            MEAN_PAUSE
        };
        WaitRequest { until: last.ended + self.jitter(pause), awaited: None }
    }

    /// Returns a random pause with this `mean`, so that rounds do not synchronize with a periodic bug.
    fn jitter(&self, mean: u64) -> u64 {
        let mut random =
            Seed(self.cx.plan.seed).stream(&format!("final-reads/{}", self.rounds.len()));
        random.random_range(mean / 4..=mean * 7 / 4)
    }

    /// Returns the next round, which begins at `time`.
    pub(super) fn next_round(&self, time: u64) -> RoundRequest {
        self.build_round(self.sample(time), self.deadlines().deadline)
    }

    /// Returns the next round on isolated nodes: the reads that lack answers, or else all.
    pub(super) fn next_isolated_round(&self, due: u64) -> RoundRequest {
        let missing_answers = self.last_round().map_or(&[][..], |it| &it.missing_answers);
        let sample = (!missing_answers.is_empty())
            .then(|| self.reads_of(&missing_answers.iter().map(|it| &it.key).collect()));
        RoundRequest { skipped_nodes: BTreeMap::new(), ..self.build_round(sample, due) }
    }

    fn build_round(&self, sample: Option<Vec<Invocation>>, due: u64) -> RoundRequest {
        let ReadStage { cx, workload: checked, kind, .. } = *self;
        let invocations = sample.unwrap_or_else(|| self.invocations.clone());
        let mut round = Round::default();
        checked.keyspace().clone_into(&mut round.keyspace);
        round.reads = kind;
        round.due = due;
        round.quiesce_ms = cx.deadlines.quiesce_ms();
        round.is_sample = invocations.len() < self.invocations.len();
        round.held = self.passes_in_a_row();
        round.went_back = self.misses.has_regressed;
        if kind == RoundKind::Ordinary {
            round.client_nodes = checked.client_nodes(&cx.cluster_state);
        }
        // Clients' nodes are drained first, and the others only if messages are missing.
        let is_first_of_queue = kind == RoundKind::Drain
            && self.last_round().is_none()
            && checked.awaits(AwaitedData::Messages);
        let nodes = if is_first_of_queue {
            checked.client_nodes(&cx.cluster_state)
        } else {
            cx.cluster_state.members.clone()
        };
        RoundRequest {
            workload_index: checked.index,
            round,
            invocations,
            nodes,
            skipped_nodes: self.nodes_to_skip(),
            replica_read_markers: checked.reads_recorded_as_local(cx, kind),
        }
    }

    /// Returns the reads of the next round if a sample of the keys is enough, or `None` if it must read all.
    fn sample(&self, time: u64) -> Option<Vec<Invocation>> {
        let Some(last) = self.last_round() else {
            // A trial read of one key shows whether the client supports local reads.
            let is_trial =
                self.kind == RoundKind::Local && self.cx.cluster_state.target == TargetState::Ready;
            return is_trial.then(|| self.invocations[..1].to_vec());
        };
        let becomes_due = !last.round.is_past_deadline() && time >= self.deadlines().deadline;
        let is_by_key = matches!(self.kind, RoundKind::Local | RoundKind::Ordinary);
        // One key cannot tell a silent node from an unreadable key.
        let was_trial = self.own_rounds().len() == 1 && last.round.note.is_sample;
        if self.passes() || self.misses.lacks_data || becomes_due || was_trial || !is_by_key {
            return None;
        }
        let pending = self.misses.pending_keys.iter().map(|(key, _)| key);
        Some(self.reads_of(&pending.chain(last.missing_answers.iter().map(|it| &it.key)).collect()))
    }

    fn reads_of(&self, keys: &BTreeSet<&String>) -> Vec<Invocation> {
        let reads = self.invocations.iter().filter(|it| keys.contains(&it.key));
        reads.take(SAMPLE_KEYS).cloned().collect()
    }

    /// Returns the nodes that have been silent for `timeouts.final-reads`, unless the stage waits for them.
    /// Each has the error with which its silence began.
    fn nodes_to_skip(&self) -> BTreeMap<String, String> {
        let is_waiting = |last: &RoundAnswers<'_>| {
            self.answers_awaited_until().is_some()
                || self.misses.lacks_data && last.lacks_required_node
        };
        let Some(last) = self.last_round().filter(|it| !is_waiting(it)) else {
            return BTreeMap::new();
        };
        let abandon = |node: &String| {
            let silence =
                self.own_rounds().iter().rev().take_while(|it| it.silent_nodes.contains_key(node));
            let first = silence.last()?;
            let has_had_time =
                last.ended - first.round.began >= self.cx.deadlines.unanswered_read_timeout;
            has_had_time.then(|| (node.clone(), first.silent_nodes[node].clone()))
        };
        last.silent_nodes.keys().filter_map(abandon).collect()
    }

    /// Returns the note that replaces local reads (of a node's own copy) with ordinary client reads, if the client does
    /// not support them, or if nodes answer for keys that they do not own.
    pub(super) fn local_read_fallback(&self) -> Option<Limits> {
        if self.kind != RoundKind::Local {
            return None;
        }
        let keyspace = self.workload.keyspace();
        let copies = self.rounds.iter().map(|it| it.most_answers).max()?;
        if copies == 0 {
            let has_unsupported_error = self.rounds.iter().any(|it| it.has_unsupported_error);
            let has_substitute = has_unsupported_error && self.workload.has_ordinary_reads;
            let is_demanded = self.workload.demands_local_reads;
            return has_substitute.then(|| local_reads::unsupported_note(keyspace, is_demanded));
        }
        // If nodes do reject keys that they do not own, an extra answer comes from a fallback replica with a copy.
        let knows_owners = self.cx.isolated_reads.is_none()
            && self.rounds.iter().any(|it| it.has_not_replica_error);
        let replicas =
            self.workload.declared_replicas.filter(|it| copies > *it && !knows_owners)?;
        Some(local_reads::unknown_replicas_note(keyspace, copies, replicas))
    }

    /// Returns the note that voids the latest round's deadline, if its client reads showed a violation while the
    /// machine stalled the nodes. They may then have marked each other down, which explains a stale read.
    pub(super) fn starved_round_note(&self, now: CurrentTime) -> Option<Limits> {
        let keyspace = self.workload.keyspace();
        let round = self.last_round()?.round;
        let stalled =
            nanos(now.stall_time).saturating_sub(nanos(Duration::from_millis(round.note.lost_ms)));
        let is_starved = self.kind == RoundKind::Ordinary
            && self.misses.is_violated
            && round.is_past_deadline()
            && !self.cx.rounds.lacks_local_reads(keyspace)
            && stalled >= STALL_MIN.max((now.time - round.began) / 4);
        is_starved.then(|| Limits { starved_round: Some(keyspace.to_owned()), ..Limits::default() })
    }

    /// Whether to repair again, because copies differ by an indeterminate update that appeared after the last repair.
    pub(super) fn needs_repair(&self) -> bool {
        let Some((repaired_at, last)) = self.cx.repaired_at.zip(self.last_round()) else {
            return false;
        };
        let is_new = |due: u64| {
            due > last.round.note.due && self.cx.deadlines.quiesce_start(due) > repaired_at
        };
        last.round.began > repaired_at
            && self.misses.pending_keys.iter().any(|(_, due)| is_new(*due))
    }

    pub(super) fn has_misses(&self) -> bool {
        self.has_pending_keys() || self.lacks_data()
    }

    pub(super) fn has_compared(&self) -> bool {
        self.own_rounds().iter().any(|it| it.most_answers > 1)
    }

    pub(super) fn differing_key(&self) -> Option<&str> {
        self.misses.differing_key.as_deref()
    }

    pub(super) fn has_pending_keys(&self) -> bool {
        !self.misses.pending_keys.is_empty()
    }

    pub(super) fn lacks_data(&self) -> bool {
        self.misses.lacks_data
    }
}
