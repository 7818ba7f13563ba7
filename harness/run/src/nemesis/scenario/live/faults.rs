//! Handles the `schism ctl` calls that start and heal faults in a live cluster. Each accepted call is appended as a
//! step to a *scenario* (a fault script, in `self.round`), so that the session can be replayed. A fault has a *label*
//! by which the user heals it. It consists of *acts* (single injections), each with a *fault number*. *Bindings* map
//! selectors such as `leader` to nodes. A handler that returns `CallState::Waiting` is called again later, with the
//! same `OpenCall`, whose `faults` are the numbers that it has started or healed. A `StepFault` is one act of a step.

use std::fmt::Display;

use anyhow::{Result, bail};
use itertools::Itertools as _;
use plan::fault::selector::NodeBindings;
use plan::fault::{Act, FaultTag};
use plan::scenario::live::validate_across_steps;
use plan::scenario::{FaultStep, ScenarioStep, Trigger};
use plan::schedule::PlannedFault;
use sandbox::clock::SKEWS_MAX;
use serde_json::json;

use super::{CallState, LiveScenario, OpenCall};
use crate::nemesis::FaultScheduler;
use crate::nemesis::control::CallError::{self, Failed, Refused};
use crate::nemesis::control::{ALL_FAULTS, ControlAnswer};
use crate::nemesis::fault::FaultProgress;
use crate::nemesis::scenario::ScenarioContext;
use crate::nemesis::scenario::round::{StepFault, are_conflicting};

type FaultFilter<'a> = &'a dyn Fn(&StepFault) -> bool;

impl LiveScenario {
    pub(crate) fn describe_active(&self, scheduler: &FaultScheduler) -> ControlAnswer {
        self.describe(/* prefix */ "", &|_| true, scheduler)
    }

    /// Starts `fault`. If the leader had to be looked up again, `new_bindings` holds the result.
    pub(super) async fn start_fault(
        &mut self,
        fault: &FaultStep,
        new_bindings: Option<NodeBindings>,
        call: &mut OpenCall,
        cx: &mut ScenarioContext<'_>,
    ) -> Result<CallState> {
        let mut fault = self.with_unique_label(fault)?;
        let bindings = new_bindings.clone().unwrap_or_else(|| self.round.bindings.clone());
        // Use node names where, in a replay with another leader, two selectors could mean the same node.
        fault.resolve_overlapping_selectors(&bindings, &cx.cluster.plan.suite)?;
        let steps =
            [&self.round.scenario.steps[..], &[ScenarioStep::Start(fault.clone())]].concat();
        validate_across_steps(&steps, &bindings, &cx.cluster.plan.suite)?;
        // Check the acts before recording anything. Their random choices depend on the step's index, so the preview
        // must count the steps that we record first: a `sleep` for the time since the last step, and, with new
        // bindings, an `await: leader` that makes a replay look up the leader too.
        let steps_before = 1 + usize::from(new_bindings.is_some());
        let acts = self.round.preview_acts(&fault, &bindings, steps_before, &cx.cluster.plan.suite);
        for act in acts? {
            self.check_allowed(&act, cx)?;
            // The scheduler checks only whole `PlannedFault`s, so borrow the other fields from the first one.
            let planned = PlannedFault { act, ..cx.cluster.plan.faults[0].clone() };
            if let Some(reason) = cx.scheduler.reason_to_wait(cx.cluster, &planned).await {
                return Ok(CallState::Waiting(reason));
            }
            cx.scheduler.bind_to_nodes(cx.cluster, &planned).await.map_err(refusal)?; // Only checks that it has nodes.
        }
        self.record_sleep_step();
        self.rebind(new_bindings);
        let old_numbers = self.fault_numbers(&|_| true);
        self.take_step(ScenarioStep::Start(fault), cx).await?;
        call.faults =
            Some(self.fault_numbers(&|fault| !old_numbers.contains(&fault.planned.fault)));
        self.await_effect(call, cx)
    }

    /// Waits until the call's faults are injected. With `call.awaits_effect`, also waits for restarts or other work.
    pub(super) fn await_effect(
        &self,
        call: &mut OpenCall,
        cx: &ScenarioContext<'_>,
    ) -> Result<CallState> {
        let faults = call.faults.as_deref().unwrap_or_default();
        if let Some(reason) = faults.iter().find_map(|number| cx.scheduler.delay_reason(*number)) {
            return Ok(CallState::Waiting(reason.to_owned()));
        }
        if call.answer.text.is_empty() {
            call.answer = self.describe("", &|it| faults.contains(&it.planned.fault), cx.scheduler);
        }
        for fault in faults.iter().filter(|_| call.awaits_effect) {
            let progress = progress(*fault, cx.scheduler);
            let is_unfinished = progress.is_some_and(|progress| progress != FaultProgress::Active);
            if is_unfinished || cx.scheduler.recovering.contains_key(fault) {
                let reason = format!("{} is still in progress", call.answer.text);
                return Ok(CallState::Waiting(reason));
            }
            if let Some(evidence) = cx.scheduler.ineffective_fault_evidence.get(fault) {
                bail!(Failed(format!("{} had no effect: {}", call.answer.text, json!(evidence))));
            }
        }
        Ok(CallState::Done)
    }

    /// Heals the faults whose label, kind or node is `pattern`, and waits until their nodes have recovered.
    pub(super) async fn heal(
        &mut self,
        pattern: &str,
        call: &mut OpenCall,
        cx: &mut ScenarioContext<'_>,
    ) -> Result<CallState> {
        if call.faults.is_none() {
            let labels = self.matching_labels(pattern, cx.scheduler)?;
            let is_selected = |fault: &StepFault| labels.contains(&fault.source.label); // `source` is its step.
            call.answer = self.describe("healed ", &is_selected, cx.scheduler);
            call.faults = Some(self.fault_numbers(&is_selected));
            if !labels.is_empty() {
                self.record_sleep_step();
            }
            self.stop(&labels, cx).await?;
        }
        if !call.awaits_effect {
            return Ok(CallState::Done);
        }
        let healed_faults = call.faults.as_deref().unwrap_or_default();
        let awaited =
            if pattern == ALL_FAULTS { &self.round.stopped_faults } else { healed_faults };
        let state = poll_recovery(awaited, cx)?;
        if let CallState::Done = state {
            for (index, fault) in healed_faults.iter().enumerate() {
                call.answer.json["faults"][index]["took_effect"] =
                    json!(!cx.scheduler.ineffective_fault_evidence.contains_key(fault));
            }
            if !healed_faults.is_empty() && cx.scheduler.recovering.is_empty() {
                self.record_await_step(Trigger::Recovery, call.arrived_at);
            }
        }
        Ok(state)
    }

    fn matching_labels(&self, pattern: &str, scheduler: &FaultScheduler) -> Result<Vec<String>> {
        let labels = self.labels(&|fault| {
            let act = injected_act(fault, scheduler);
            [ALL_FAULTS, &fault.source.label].contains(&pattern)
                || act.kind() == pattern
                // Network faults are not matched by node, because every node is on some side of a partition.
                || act.links.is_none() && act.nodes.iter().any(|node| node == pattern)
        });
        // A fault may have ended by itself just before its caller heals it.
        if labels.is_empty()
            && pattern != ALL_FAULTS
            && !self.started_steps().any(|step| step.label == pattern)
        {
            let active = self.labels(&|_| true).join(", ");
            bail!(Refused(format!("`{pattern}` matches none of the active faults: [{active}]")));
        }
        Ok(labels)
    }

    /// Stops the faults with these labels, the latest first.
    pub(super) async fn stop(
        &mut self,
        labels: &[String],
        cx: &mut ScenarioContext<'_>,
    ) -> Result<()> {
        for label in labels.iter().rev() {
            self.take_step(ScenarioStep::Stop(label.clone()), cx).await?;
        }
        Ok(())
    }

    /// Records a `stop` step for each fault that has finished its work, or that was healed from elsewhere.
    pub(super) async fn stop_completed(&mut self, cx: &mut ScenarioContext<'_>) -> Result<()> {
        let unfinished = self.labels(&|it| {
            let fault = it.planned.fault;
            !it.has_begun
                || cx.scheduler.delay_reason(fault).is_some()
                || progress(fault, cx.scheduler).is_some_and(|it| it != FaultProgress::Complete)
        });
        let completed = self.labels(&|fault| !unfinished.contains(&fault.source.label));
        if !completed.is_empty() {
            self.record_sleep_step();
        }
        self.stop(&completed, cx).await
    }

    /// Cancels the faults of a timed-out or disconnected call, if the scheduler has not injected them yet.
    pub(super) async fn cancel_delayed(
        &mut self,
        call: &OpenCall,
        cx: &mut ScenarioContext<'_>,
    ) -> Result<()> {
        let faults = call.faults.as_deref().unwrap_or_default();
        let delayed = self.labels(&|it| {
            faults.contains(&it.planned.fault)
                && cx.scheduler.delay_reason(it.planned.fault).is_some()
        });
        self.stop(&delayed, cx).await
    }

    fn with_unique_label(&self, fault: &FaultStep) -> Result<FaultStep> {
        let mut fault = fault.clone();
        if fault.label == fault.spec.kind() {
            fault.set_label(format!("{}-{}", fault.label, self.started_steps().count() + 1));
        }
        if fault.label == ALL_FAULTS || self.labels(&|_| true).contains(&fault.label) {
            bail!(Refused(format!("the label `{}` is in use", fault.label)));
        }
        Ok(fault)
    }

    /// Refuses an act that is invalid in a plan, that this cluster cannot inject, or whose nodes are busy or down.
    fn check_allowed(&self, act: &Act, cx: &mut ScenarioContext<'_>) -> Result<()> {
        act.validate(&cx.cluster.plan.suite, &[])?;
        cx.cluster.links().check_support(act).map_err(refusal)?;
        for tag in [FaultTag::SkewsClock, FaultTag::InterceptsDisk] {
            if act.has_tag(tag) {
                self.require_prepared(tag)?;
            }
        }
        let skews = cx.scheduler.current_acts().filter(|it| it.has_tag(FaultTag::SkewsClock));
        if act.has_tag(FaultTag::SkewsClock)
            && skews.filter(|it| it.nodes == act.nodes).count() >= SKEWS_MAX
        {
            let node = act.nodes.join(" ");
            bail!(Refused(format!("{node} already has {SKEWS_MAX} clock faults; heal one first")));
        }
        if let Some(change) = act.reconfiguration.as_ref() {
            let next = cx.cluster.members().configuration()?.after(change);
            next.map_err(|error| Refused(error.to_string()))?;
        }
        for node in act.reserved_nodes() {
            if act.reconfiguration.is_some() && cx.cluster.is_spare(node) {
                continue;
            }
            let conflicts = |StepFault { planned, .. }: &&StepFault| {
                planned.act.reserved_nodes().contains(node)
                    && (are_conflicting(&planned.act, act) || planned.act.kind() == act.kind())
            };
            if let Some(StepFault { source, .. }) = self.round.faults.iter().find(conflicts) {
                bail!(Refused(format!("{} already affects {node}; heal that first", source.label)));
            }
            if !cx.cluster.is_running_or_restarting(node) {
                bail!(Refused(format!("{node} is not running")));
            }
            if let Some(program) = act.program.as_deref()
                && let Ok(instance) = cx.cluster.local_instance(node)
            {
                instance.check_program(program.as_ref()).map_err(refusal)?;
            }
        }
        Ok(())
    }

    pub(super) fn require_prepared(&self, tag: FaultTag) -> Result<()> {
        if self.round.scenario.live_tags.as_ref().is_some_and(|it| it.contains(&tag)) {
            return Ok(());
        }
        bail!(Refused(match tag {
            FaultTag::SkewsClock => "the cluster was started with `--without clock`".to_owned(),
            _ => "the cluster was started with `--without disk`, or without /dev/fuse".to_owned(),
        }))
    }

    fn started_steps(&self) -> impl Iterator<Item = &FaultStep> {
        self.round.scenario.steps.iter().filter_map(ScenarioStep::fault)
    }

    pub(super) fn labels(&self, filter: FaultFilter<'_>) -> Vec<String> {
        let faults = self.round.faults.iter().filter(|it| filter(it));
        faults.map(|it| it.source.label.clone()).dedup().collect()
    }

    fn fault_numbers(&self, filter: FaultFilter<'_>) -> Vec<u64> {
        self.round.faults.iter().filter(|it| filter(it)).map(|it| it.planned.fault).collect()
    }

    fn describe(
        &self,
        prefix: &str,
        filter: FaultFilter<'_>,
        scheduler: &FaultScheduler,
    ) -> ControlAnswer {
        let mut lines = Vec::new();
        let mut faults = Vec::new();
        for fault in self.round.faults.iter().filter(|it| filter(it)) {
            let act = injected_act(fault, scheduler);
            let label = &fault.source.label;
            lines.push(format!("{prefix}{label}: {act}"));
            faults.push(json!({
                "label": label,
                "kind": act.kind(),
                "nodes": act.nodes.clone(),
                "description": act.to_string(),
            }));
        }
        ControlAnswer { text: lines.join("\n"), json: json!({ "faults": faults }) }
    }
}

fn refusal(error: impl Display) -> CallError {
    Refused(format!("{error:#}"))
}

fn progress(fault: u64, scheduler: &FaultScheduler) -> Option<FaultProgress> {
    scheduler.active.get(&fault).map(|it| it.nemesis.progress())
}

/// Returns the act of `fault` as it was injected, with its final nodes, or as it was planned if it is not active.
fn injected_act<'a>(fault: &'a StepFault, scheduler: &'a FaultScheduler) -> &'a Act {
    scheduler.active.get(&fault.planned.fault).map_or(&fault.planned.act, |it| &it.planned.act)
}

/// Waits for the nodes of the stopped `faults`. A cluster with a crashed node has not recovered.
pub(super) fn poll_recovery(faults: &[u64], cx: &mut ScenarioContext<'_>) -> Result<CallState> {
    if let Some(state) = faults.iter().find_map(|number| cx.scheduler.recovering.get(number)) {
        let (kind, act) = (state.planned.act.kind(), &state.planned.act);
        let reason = format!("the cluster is still recovering from {kind} {act}");
        return Ok(CallState::Waiting(reason));
    }
    if let Some(node) = cx.scheduler.crashed_nodes.iter().find(|it| !cx.cluster.is_running(it)) {
        if cx.cluster.is_running_or_restarting(node) {
            return Ok(CallState::Waiting(format!("{node} has yet to restart")));
        }
        bail!(Failed(format!("the faults have ended, but {node} has crashed and stays down")));
    }
    Ok(CallState::Done)
}
