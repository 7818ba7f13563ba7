//! Executes the faults that a user requests with `schism ctl`, and records them as a *scenario*: steps to replay later.
//!
//! Each `schism ctl` call asks for one step. Several calls may wait at once, for example for a leader. When a step can
//! run, a `sleep` step for the elapsed time and the step itself are appended to the [`ScenarioRound`], which executes
//! them. Refused or cancelled calls are never appended, so a replay makes the same random choices. Steps name nodes by
//! *selectors* such as `leader`, and the round's *bindings* map these to actual nodes.

mod events;
mod faults;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use cluster::Cluster;
use cluster::leadership::LeaderQuery;
use plan::fault::selector::{NodeBindings, require_leader};
use plan::scenario::live::LiveRecording;
use plan::scenario::{ScenarioAct, ScenarioStep, Trigger, validate_step};
use plan::suite::{PathSegment, ValidationError};
use plan::targets::Capability;
use plan::through_yaml::parse_entry;
use serde_json::json;
use tokio::time::Instant;

use super::ScenarioContext;
use super::round::{ImpossibleStep, ScenarioRound};
use super::trigger::TriggerListener;
use crate::nemesis::FaultScheduler;
use crate::nemesis::control::{CallError, ControlAnswer, Responder, StepRequest};

/// Idle time without an active fault is cut to this length in the recording.
const IDLE_MAX: Duration = Duration::from_secs(10);
/// How long a fault that does not target the leader waits to learn who leads, which later steps may need.
const OPTIONAL_LEADER_TIMEOUT: Duration = Duration::from_millis(500);
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(1);

pub(crate) struct LiveScenario {
    round: ScenarioRound,
    calls: Vec<OpenCall>,
    /// The steps recorded so far, including their sleeps, account for the time up to this instant.
    recorded_until: Instant,
    /// When a fault was last seen to be active.
    last_active: Instant,
    /// The total time that the recorded `await` steps took.
    await_time: Duration,
    /// Whether a new leader was found since the selectors were bound.
    has_leader_changed: bool,
    /// Each log's length when the last fault began or ended. A step that awaits a log line searches from there.
    log_offsets: BTreeMap<String, u64>,
}

struct OpenCall {
    step: ScenarioStep,
    responder: Responder,
    arrived_at: Instant,
    timeout: Duration,
    /// Whether the reply is delayed until restarted nodes answer, and `command` faults and membership changes end.
    awaits_effect: bool,
    leader_query: LeaderQuery,
    listener: Option<TriggerListener>, // Watches for the event that an `await` step waits for.
    /// The numbers of the faults that the call has started or stopped. `None` until it has done so.
    faults: Option<Vec<u64>>,
    answer: ControlAnswer, // The reply as built so far. It is sent when the call is done.
}

enum CallState {
    Done,
    /// Holds the reason for waiting, which becomes the error message after a timeout.
    Waiting(String),
}

impl LiveScenario {
    pub(crate) fn new(scenario: ScenarioAct, cluster: &Cluster) -> LiveScenario {
        let (fault_index, round_number) = (0, 0);
        let mut round = ScenarioRound::new(fault_index, Arc::new(scenario), round_number);
        round.bindings = round.bind_among_members(/* steps */ &[], cluster);
        LiveScenario {
            round,
            calls: Vec::new(),
            recorded_until: Instant::now(),
            last_active: Instant::now(),
            await_time: Duration::ZERO,
            has_leader_changed: false,
            log_offsets: BTreeMap::new(),
        }
    }

    pub(crate) fn submit(&mut self, request: &StepRequest, responder: Responder) {
        match parse_entry(&request.step) {
            Err(reason) => responder.send(Err(CallError::Refused(reason))),
            Ok(step) => self.calls.push(OpenCall {
                step,
                responder,
                arrived_at: Instant::now(),
                timeout: request.timeout,
                awaits_effect: request.waits,
                leader_query: LeaderQuery::default(),
                listener: None,
                faults: None,
                answer: ControlAnswer { text: String::new(), json: json!({}) },
            }),
        }
    }

    /// Returns how long to wait before the next `advance`. A call is polled less often the longer it waits.
    pub(crate) fn poll_interval(&self, max: Duration) -> Duration {
        self.calls
            .last()
            .map_or(max, |it| (it.arrived_at.elapsed() / 4).clamp(POLL_INTERVAL_MIN, max))
    }

    /// Advances each open call, and replies to those that are finished. An error ends the whole run.
    pub(crate) async fn advance(
        &mut self,
        cluster: &mut Cluster,
        scheduler: &mut FaultScheduler,
    ) -> Result<()> {
        let cx = &mut ScenarioContext { cluster, scheduler };
        if !self.round.faults.is_empty() {
            self.last_active = Instant::now();
        }
        self.round.apply_due_faults(cx).await?;
        self.stop_completed(cx).await?;
        for mut call in std::mem::take(&mut self.calls) {
            if call.responder.is_cancelled() {
                self.cancel_delayed(&call, cx).await?;
                continue;
            }
            match self.advance_call(&mut call, cx).await {
                Ok(CallState::Done) => call.responder.send(Ok(call.answer)),
                Ok(CallState::Waiting(reason)) if call.arrived_at.elapsed() > call.timeout => {
                    self.cancel_delayed(&call, cx).await?;
                    let reason = format!("timed out after {:?}: {reason}", call.timeout);
                    call.responder.send(Err(CallError::Failed(reason)));
                }
                Ok(CallState::Waiting(_)) => self.calls.push(call),
                Err(error) => call.responder.send(Err(call_error(error)?)),
            }
        }
        Ok(())
    }

    pub(crate) async fn finish(
        &mut self,
        cluster: &mut Cluster,
        scheduler: &mut FaultScheduler,
    ) -> Result<()> {
        self.record_sleep_step();
        // Record explicit `stop` steps, or a replay would let faults with a duration run to their end.
        let cx = &mut ScenarioContext { cluster, scheduler };
        self.stop(&self.labels(&|_| true), cx).await?;
        self.round.heal(cx).await
    }

    pub(crate) fn take_recording(&mut self) -> LiveRecording {
        if !self.round.faults.is_empty() {
            self.record_sleep_step();
        }
        LiveRecording { steps: std::mem::take(self.round.steps_mut()), await_time: self.await_time }
    }

    async fn advance_call(
        &mut self,
        call: &mut OpenCall,
        cx: &mut ScenarioContext<'_>,
    ) -> Result<CallState> {
        let step = call.step.clone();
        if let ScenarioStep::Stop(pattern) = &step {
            return self.heal(pattern, call, cx).await;
        }
        if call.faults.is_some() {
            return self.await_effect(call, cx);
        }
        if step.needs_leader() {
            require_leader(&cx.cluster.plan.suite, &[])?;
        }
        if let ScenarioStep::Await(trigger) = &step {
            return self.await_event(trigger, call, cx);
        }
        let new_bindings = match self.refresh_bindings(call, cx) {
            Ok(bindings) => bindings,
            Err(reason) => return Ok(CallState::Waiting(reason.to_owned())),
        };
        let mut bindings = new_bindings.clone().unwrap_or_else(|| self.round.bindings.clone());
        validate_step(&step, &mut bindings, &mut Vec::new(), &cx.cluster.plan.suite)?;
        if let ScenarioStep::Start(fault) = &step {
            return self.start_fault(fault, new_bindings, call, cx).await;
        }
        self.record_sleep_step();
        self.rebind(new_bindings);
        self.take_step(step, cx).await.map(|()| CallState::Done)
    }

    /// Looks up the leader if the step targets it, or so that a later `await new-leader` knows the previous leader.
    /// Returns new bindings, `None` if the existing ones still apply, or why the call must wait.
    fn refresh_bindings(
        &self,
        call: &mut OpenCall,
        cx: &ScenarioContext<'_>,
    ) -> Result<Option<NodeBindings>, &'static str> {
        let is_needed = call.step.needs_leader();
        let is_useful_later = call.step.fault().is_some()
            && (self.round.faults.is_empty() || self.has_leader_changed)
            && cx.cluster.plan.suite.cluster.supports(Capability::Leader);
        if !is_needed && !is_useful_later {
            return Ok(None);
        }
        let may_find_leader =
            !call.leader_query.has_completed || call.arrived_at.elapsed() < OPTIONAL_LEADER_TIMEOUT;
        let steps = std::slice::from_ref(&call.step);
        match self.round.bindings_around_leader(steps, &mut call.leader_query, cx) {
            Err(reason) if is_needed || may_find_leader => Err(reason),
            result => Ok(result.ok()),
        }
    }

    fn rebind(&mut self, new_bindings: Option<NodeBindings>) {
        if let Some(bindings) = new_bindings {
            self.round.bindings = bindings;
            self.has_leader_changed = false;
            self.record_step(ScenarioStep::Await(Trigger::Leader));
        }
    }

    /// Appends a step that does not wait, and lets the round take it.
    async fn take_step(&mut self, step: ScenarioStep, cx: &mut ScenarioContext<'_>) -> Result<()> {
        self.save_log_offsets(cx.cluster);
        self.round.steps_mut().push(step.clone());
        self.round.take_step(&step, cx).await?;
        self.round.next_step();
        Ok(())
    }

    /// Appends a step that has already happened.
    fn record_step(&mut self, step: ScenarioStep) {
        self.round.steps_mut().push(step);
        self.round.next_step();
    }

    /// Appends a `sleep` step for the time since `recorded_until`.
    fn record_sleep_step(&mut self) {
        let active = self.last_active.saturating_duration_since(self.recorded_until);
        let pause = self.recorded_until.elapsed().min(active + IDLE_MAX);
        self.record_step(ScenarioStep::Sleep(Duration::from_millis(pause.as_millis() as u64 + 1)));
        self.recorded_until = Instant::now();
    }

    /// Appends an `await` step. Idle time before it goes into the next `sleep`, or a replay could miss the event.
    fn record_await_step(&mut self, trigger: Trigger, since: Instant) {
        let waited = since.max(self.recorded_until).elapsed();
        self.await_time += self.recorded_until.elapsed().min(waited + IDLE_MAX);
        self.recorded_until += waited;
        self.record_step(ScenarioStep::Await(trigger));
    }
}

/// Converts `error` into a reply if it concerns only this call. Other errors are returned, and end the run.
fn call_error(error: anyhow::Error) -> Result<CallError> {
    if let Some(ValidationError { message, help, path }) = error.downcast_ref() {
        let key = path.iter().rev().find_map(|step| match step {
            PathSegment::Key(key) if key != "start" => Some(key),
            _ => None,
        });
        let key = key.map_or_default(|key| format!("{key}: "));
        let help = help.as_ref().map_or_default(|it| format!("; {it}"));
        return Ok(CallError::Refused(format!("{key}{message}{help}")));
    }
    let refusal = error.downcast().map(|ImpossibleStep(reason)| CallError::Refused(reason));
    refusal.or_else(anyhow::Error::downcast)
}
