//! Executes a *round*: one pass through the steps of a scenario, which is a script that starts and stops faults. Steps
//! name nodes by selectors such as `leader`, which the round first resolves (*binds*) to nodes. A `start` step then
//! makes its random choices (*draws* its faults) from the round's seed, and passes the faults to the scheduler.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use checker::FaultWindow;
use cluster::Cluster;
use cluster::leadership::LeaderQuery;
use plan::fault::selector::NodeBindings;
use plan::fault::{Act, FaultTag, TimedAct};
use plan::scenario::{FaultStep, ScenarioAct, ScenarioStep, Trigger};
use plan::schedule::PlannedFault;
use plan::seed::Seed;
use plan::suite::{Suite, ValidationError};
use plan::{scenario, shuffled};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use tokio::time::Instant;

use super::ScenarioContext;
use super::node_order::{known_leaders, put_leader_first};
use super::trigger::TriggerListener;
use crate::nemesis::{FaultScheduler, unplanned_fault};

pub(super) enum RoundState {
    Waiting,
    Completed,
    Abandoned(String), // A step was impossible. The text says which one, and why.
}

/// The error of a step that is impossible with the nodes of this round. It ends the round, but the run continues.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct ImpossibleStep(pub(super) String);

impl From<ValidationError> for ImpossibleStep {
    fn from(error: ValidationError) -> ImpossibleStep {
        ImpossibleStep(error.message)
    }
}

pub(super) struct ScenarioRound {
    fault_index: usize, // The index of the scenario among the suite's faults.
    round_number: usize,
    pub(super) scenario: Arc<ScenarioAct>,
    rng: ChaCha8Rng,
    shuffled_nodes: Vec<String>,
    /// The nodes that selectors stand for. They pick from its `ranked_nodes`, empty until `try_bind` succeeds.
    pub(super) bindings: NodeBindings,
    leader_query: LeaderQuery,
    step_index: usize,
    step_started_at: Instant,
    sleep_fraction: f64, // For a `sleep-up-to` step: the random fraction of its maximum that it sleeps.
    listener: Option<TriggerListener>, // Watches for the event that the next `await` step waits for.
    pub(super) faults: Vec<StepFault>, // The faults that steps have drawn, and that have not ended yet.
    /// The numbers of the faults that have ended, by a `stop` step or because their duration was over.
    pub(super) stopped_faults: Vec<u64>,
}

/// A fault that a step has drawn. The times in `planned` are relative to `drawn_at`.
pub(super) struct StepFault {
    step_index: usize,
    pub(super) source: FaultStep, // The `start` step that drew it.
    pub(super) planned: PlannedFault,
    drawn_at: Instant,
    pub(super) has_begun: bool,
}

impl ScenarioRound {
    pub(super) fn new(fault_index: usize, scenario: Arc<ScenarioAct>, round_number: usize) -> Self {
        let seed_round = scenario.round.unwrap_or(round_number); // A scenario can repeat one round's random choices.
        let mut rng = Seed(scenario.seed).stream(&format!("round/{seed_round}"));
        let (bindings, leader_query, listener, faults, stopped_faults) = Default::default();
        let (step_started_at, sleep_fraction) = (Instant::now(), rng.random());
        ScenarioRound {
            shuffled_nodes: shuffled(&scenario.nodes, &mut rng),
            fault_index,
            round_number,
            scenario,
            rng,
            bindings,
            leader_query,
            step_index: 0,
            step_started_at,
            sleep_fraction,
            listener,
            faults,
            stopped_faults,
        }
    }

    /// Executes steps until one has to wait. After the last step, waits until all faults with a duration have ended.
    pub(super) async fn advance(&mut self, cx: &mut ScenarioContext<'_>) -> Result<RoundState> {
        if self.bindings.ranked_nodes.is_empty() && !self.try_bind(cx) {
            return Ok(RoundState::Waiting);
        }
        self.apply_due_faults(cx).await?;
        let scenario = self.scenario.clone();
        while let Some(step) = scenario.steps.get(self.step_index) {
            match self.take_step(step, cx).await {
                Ok(is_step_done) if is_step_done => self.next_step(),
                Ok(_) => return Ok(RoundState::Waiting),
                Err(error) => {
                    let why: ImpossibleStep = error.downcast()?;
                    let position = self.describe_progress(cx.scheduler);
                    return Ok(RoundState::Abandoned(format!("{why} {position}")));
                }
            }
        }
        let is_pending = self.faults.iter().any(|fault| fault.source.has_duration);
        Ok(if is_pending { RoundState::Waiting } else { RoundState::Completed })
    }

    pub(super) fn next_step(&mut self) {
        self.step_index += 1;
        self.step_started_at = Instant::now();
        self.sleep_fraction = self.rng.random();
    }

    pub(super) fn steps_mut(&mut self) -> &mut Vec<ScenarioStep> {
        &mut Arc::make_mut(&mut self.scenario).steps
    }

    /// Heals the remaining faults, the latest first, and resumes all clients. A fault that ends early may not have had
    /// time to take effect. It is marked as optional, so that the checker does not require evidence of an effect.
    pub(super) async fn heal(&mut self, cx: &mut ScenarioContext<'_>) -> Result<()> {
        let is_cut_short = self.step_index < self.scenario.steps.len();
        while let Some(fault) = self.faults.pop() {
            if is_cut_short || fault.source.has_duration {
                cx.scheduler.add_step_evidence(fault.planned.fault, FaultWindow::OPTIONAL, true);
            }
            cx.scheduler.end_fault(cx.cluster, fault.planned.fault).await?;
        }
        cx.scheduler.scenarios.paused_nodes.send_modify(BTreeSet::clear);
        Ok(())
    }

    pub(super) fn time_in_step(&self) -> Duration {
        self.step_started_at.elapsed()
    }

    pub(super) fn describe_progress(&self, scheduler: &FaultScheduler) -> String {
        let delay =
            self.faults.iter().find_map(|fault| scheduler.delay_reason(fault.planned.fault));
        let delay = delay.map_or_default(|why| format!(": {why}"));
        match self.scenario.steps.get(self.step_index) {
            _ if self.bindings.ranked_nodes.is_empty() => {
                "before all nodes were back and any needed leader was known".to_owned()
            }
            Some(step) => {
                let listener = self.listener.as_ref().filter(|_| step.is_wait());
                let progress =
                    listener.and_then(TriggerListener::describe_progress).unwrap_or_default();
                format!(
                    "at steps[{}], while it {}{progress}{delay}",
                    self.step_index,
                    step.describe()
                )
            }
            None => "before the last fault was over".to_owned(),
        }
    }

    /// Binds the selectors once all nodes are free of faults and any needed leader is known. Returns whether it did.
    fn try_bind(&mut self, cx: &mut ScenarioContext<'_>) -> bool {
        if !cx.scheduler.recovering.is_empty()
            || !cx.scheduler.reserved_or_pending_nodes().is_empty()
        {
            return false;
        }
        let mut bindings = self.bind_among_members(&self.scenario.steps, cx.cluster);
        if self.scenario.steps.iter().any(ScenarioStep::needs_leader)
            && put_leader_first(&mut bindings, &mut self.leader_query, cx).is_err()
        {
            return false;
        }
        if self.scenario.steps.iter().any(|it| it.awaited_role().is_some()) {
            bindings.leaders = known_leaders(&self.leader_query, cx);
        }
        (self.bindings, self.step_started_at) = (bindings, Instant::now());
        !self.bindings.ranked_nodes.is_empty()
    }

    /// Binds the selectors in `steps` to the cluster's current members, in the round's random order.
    pub(super) fn bind_among_members(
        &self,
        steps: &[ScenarioStep],
        cluster: &Cluster,
    ) -> NodeBindings {
        let mut members = self.shuffled_nodes.clone();
        members.retain(|node| !cluster.is_spare(node));
        scenario::initial_bindings(steps, members, &cluster.plan.suite)
    }

    /// Returns the bindings of `steps` with the current leader first, or why `query` has found no leader yet.
    pub(super) fn bindings_around_leader(
        &self,
        steps: &[ScenarioStep],
        query: &mut LeaderQuery,
        cx: &ScenarioContext<'_>,
    ) -> Result<NodeBindings, &'static str> {
        let mut bindings = self.bind_among_members(steps, cx.cluster);
        put_leader_first(&mut bindings, query, cx)?;
        let new_leader = self.bindings.new_leader.clone();
        let mut leaders = known_leaders(query, cx);
        // Keep the earlier leaders of other roles, because an active fault may already have deposed them.
        if !self.faults.is_empty() && !self.bindings.leaders.is_empty() {
            leaders.retain(|it| bindings.ranked_nodes.contains(it));
            let former = self.bindings.leaders.iter();
            leaders.extend(former.filter(|it| !bindings.ranked_nodes.contains(it)).cloned());
        }
        Ok(NodeBindings { new_leader, leaders, ..bindings })
    }

    /// Works on `step`, and returns whether it is done.
    pub(super) async fn take_step(
        &mut self,
        step: &ScenarioStep,
        cx: &mut ScenarioContext<'_>,
    ) -> Result<bool> {
        self.listen(cx)?;
        let suite = &cx.cluster.plan.clone().suite;
        match step {
            ScenarioStep::Start(source) => {
                if self.faults.last().is_none_or(|it| it.step_index != self.step_index) {
                    self.draw_faults(source, cx)?;
                    self.apply_due_faults(cx).await?;
                }
            }
            ScenarioStep::Stop(label) => {
                let step =
                    self.faults.iter().find(|it| it.source.label == *label).map(|it| it.step_index);
                self.stop(|it| Some(it.step_index) == step, cx).await?;
            }
            ScenarioStep::Sleep(time) => return Ok(self.time_in_step() >= *time),
            ScenarioStep::SleepUpTo(time) => {
                return Ok(self.time_in_step() >= time.mul_f64(self.sleep_fraction));
            }
            ScenarioStep::PauseClients(nodes) => {
                let nodes = nodes.nodes(&self.bindings, suite).map_err(ImpossibleStep::from)?;
                cx.scheduler.scenarios.paused_nodes.send_modify(|paused| paused.extend(nodes));
            }
            ScenarioStep::ResumeClients(nodes) => {
                let nodes = nodes.nodes(&self.bindings, suite).map_err(ImpossibleStep::from)?;
                let paused = &cx.scheduler.scenarios.paused_nodes;
                paused.send_modify(|paused| paused.retain(|it| !nodes.contains(it)));
            }
            ScenarioStep::Await(trigger) if self.has_happened(trigger, cx)? => self.listener = None,
            ScenarioStep::Await(_) => return self.keep_waiting(),
        }
        // The scheduler delays a disk loss or membership change until it is safe. Later steps must not overtake it.
        let is_delayed = |it: &StepFault| {
            it.step_index == self.step_index
                && cx.scheduler.delay_reason(it.planned.fault).is_some()
        };
        if self.faults.iter().any(is_delayed) { self.keep_waiting() } else { Ok(true) }
    }

    fn keep_waiting(&self) -> Result<bool> {
        if self.scenario.timeout.is_some_and(|it| self.time_in_step() > it) {
            return Err(ImpossibleStep("`timeout` ran out".to_owned()).into());
        }
        Ok(false)
    }

    /// Listens early for the next `await`, because the steps before it may cause the log line or file operation.
    fn listen(&mut self, cx: &mut ScenarioContext<'_>) -> Result<()> {
        let next =
            self.scenario.steps[self.step_index..].iter().enumerate().find(|(_, it)| it.is_wait());
        if let (None, Some((distance, ScenarioStep::Await(trigger)))) = (&self.listener, next)
            && (distance == 0
                || !matches!(trigger, Trigger::Operations { .. } | Trigger::Convergence))
        {
            self.listener = TriggerListener::start(trigger, &self.bindings, cx)?;
        }
        Ok(())
    }

    fn has_happened(&mut self, trigger: &Trigger, cx: &mut ScenarioContext<'_>) -> Result<bool> {
        if let Some(listener) = &mut self.listener {
            return listener.has_fired(cx);
        }
        if *trigger == Trigger::Leader {
            let mut query = std::mem::take(&mut self.leader_query);
            let bindings = self.bindings_around_leader(
                &self.scenario.steps[self.step_index + 1..],
                &mut query,
                cx,
            );
            self.leader_query = query;
            return Ok(bindings.map(|it| self.bindings = it).is_ok());
        }
        if let Trigger::NewLeader | Trigger::LeaderOf(_) | Trigger::NewLeaderOf(_) = trigger {
            let nodes = trigger.candidates(&self.bindings, &cx.cluster.plan.suite)?;
            let Ok(leader) = self.leader_query.poll(cx.cluster, &nodes) else { return Ok(false) };
            if !matches!(trigger, Trigger::LeaderOf(_)) {
                self.bindings.new_leader = Some(leader);
            }
            return Ok(true);
        }
        Ok(!self.stopped_faults.iter().any(|fault| cx.scheduler.recovering.contains_key(fault)))
    }

    /// Returns the acts that `source` will draw after `steps_before` other steps, without consuming random numbers.
    pub(super) fn preview_acts(
        &mut self,
        source: &FaultStep,
        bindings: &NodeBindings,
        steps_before: usize,
        suite: &Suite,
    ) -> Result<Vec<Act>, ValidationError> {
        let position = self.rng.get_word_pos();
        for _ in 0..steps_before {
            let _sleep_fraction: f64 = self.rng.random();
        }
        let acts = source.draw(bindings, suite, &mut self.rng);
        self.rng.set_word_pos(position);
        let acts: Vec<_> = acts?.into_iter().map(|it| it.act).collect();
        if acts.is_empty() { Err(ValidationError::at(&[], "no node was free")) } else { Ok(acts) }
    }

    fn draw_faults(
        &mut self,
        source: &FaultStep,
        cx: &mut ScenarioContext<'_>,
    ) -> Result<(), ImpossibleStep> {
        let acts = source.draw(&self.bindings, &cx.cluster.plan.suite, &mut self.rng)?;
        let is_blocked = |new: &TimedAct| {
            self.faults.iter().any(|it| are_conflicting(&it.planned.act, &new.act))
        };
        if acts.is_empty() || acts.iter().any(is_blocked) {
            return Err(ImpossibleStep("no node was free".to_owned()));
        }
        for TimedAct { after, lasting, act } in acts {
            let fault = cx.scheduler.next_fault_number(cx.cluster);
            cx.scheduler.add_step_evidence(fault, scenario::ROUND_KEY, self.round_number);
            cx.scheduler.add_step_evidence(fault, FaultWindow::STEP, self.step_index);
            let lasting = if source.has_duration { lasting } else { Duration::MAX / 2 };
            // In a live session, logs and reports use the label by which `schism ctl` knows the fault.
            if self.scenario.live_tags.is_some() {
                cx.scheduler.add_step_evidence(fault, FaultWindow::LABEL, source.label.as_str());
            }
            if source.is_optional {
                cx.scheduler.add_step_evidence(fault, FaultWindow::OPTIONAL, true);
            }
            self.faults.push(StepFault {
                step_index: self.step_index,
                source: source.clone(),
                planned: unplanned_fault(fault, self.fault_index, after, lasting, act),
                drawn_at: Instant::now(),
                has_begun: false,
            });
        }
        Ok(())
    }

    pub(super) async fn apply_due_faults(&mut self, cx: &mut ScenarioContext<'_>) -> Result<()> {
        // The duration of a delayed fault counts from its injection.
        for fault in &mut self.faults {
            if cx.scheduler.delay_reason(fault.planned.fault).is_some() {
                fault.drawn_at = Instant::now();
            }
        }
        let current = self.step_index;
        let is_over = |it: &StepFault| {
            it.has_begun && it.step_index < current && it.drawn_at.elapsed() >= it.planned.end()
        };
        self.stop(is_over, cx).await?;
        for fault in &mut self.faults {
            if !fault.has_begun && fault.drawn_at.elapsed() >= fault.planned.at {
                fault.has_begun = true;
                cx.scheduler.begin(cx.cluster, &fault.planned).await?;
            }
        }
        Ok(())
    }

    async fn stop(
        &mut self,
        should_stop: impl Fn(&StepFault) -> bool,
        cx: &mut ScenarioContext<'_>,
    ) -> Result<()> {
        while let Some(index) = self.faults.iter().position(&should_stop) {
            let fault = self.faults.remove(index).planned.fault;
            cx.scheduler.end_fault(cx.cluster, fault).await?;
            self.stopped_faults.push(fault);
        }
        Ok(())
    }
}

/// Whether both faults need control of the same process.
pub(super) fn are_conflicting(act: &Act, other: &Act) -> bool {
    let can_share = act.has_tag(FaultTag::SharesNodes) && other.has_tag(FaultTag::SharesNodes);
    !can_share && act.reserved_nodes().iter().any(|node| other.reserved_nodes().contains(node))
}
