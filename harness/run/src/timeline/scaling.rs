//! Autoscaling: periodically asks all cluster members for their load (a *survey*). An [`Autoscaler`] then applies the
//! suite's `cluster.scale` policy. If it decides to add or remove a node, that change runs as a `join` or `leave`
//! fault. Members change only in the phase of the run that injects faults, so that the cluster can settle at the end.

use std::ops::Range;
use std::time::Duration;

use anyhow::Result;
use checker::notes::{Scale, ScaleDecision};
use cluster::Cluster;
use cluster::tasks::{JoinHandle, spawn};
use plan::Plan;
use plan::fault::Act;
use plan::scale::{Autoscaler, Decision, LoadMeter, LoadSurvey, Observation, ScalingAction};
use plan::schedule::PlannedFault;
use plan::through_yaml::parse_entry;
use serde_json::json;

use crate::nemesis::{FaultScheduler, unplanned_fault};
use crate::supervisor::Supervisor;

/// How long a membership change may wait for other faults before it is cancelled. A change that has begun continues.
const CHANGE_WAIT_MAX: Duration = Duration::from_secs(20);

pub(crate) struct Scaling {
    meter: LoadMeter,
    scaler: Autoscaler,
    survey_interval: Duration,
    next_survey: Duration,
    /// The fault phase, as times since the clients started.
    fault_phase: Range<Duration>,
    /// All nodes, in the order in which they join. They leave in reverse order.
    nodes: Vec<String>,
    pending_survey: Option<JoinHandle<LoadSurvey>>,
    /// The membership change in progress: its fault number, and when it was decided.
    pending_change: Option<(u64, Duration)>,
    /// The fault number for the next change, above those of all planned faults.
    next_fault_number: u64,
    /// Every fault records its index in the suite's `faults`. Changes are not listed there, so they use the next index.
    suite_entry_index: usize,
}

impl Scaling {
    /// Returns `None` unless the suite has a `cluster.scale` policy.
    pub(crate) fn from_plan(plan: &Plan) -> Option<Scaling> {
        let policy = plan.suite.cluster.scale.clone()?;
        let (phases, nodes) = (&plan.suite.phases, plan.suite.node_names());
        let last_planned_fault = plan.faults.iter().map(|fault| fault.fault).max();
        Some(Scaling {
            meter: LoadMeter::new(nodes.iter().cloned()),
            survey_interval: policy.every,
            scaler: Autoscaler::new(policy),
            next_survey: phases.warm_up,
            fault_phase: phases.warm_up..phases.warm_up + phases.faults,
            nodes,
            pending_survey: None,
            pending_change: None,
            next_fault_number: last_planned_fault.unwrap_or(0) + 1,
            suite_entry_index: plan.suite.faults.len(),
        })
    }

    /// Starts a survey when one is due, and acts on a finished one. `now` is the time since the clients started.
    pub(crate) async fn poll(
        &mut self,
        now: Duration,
        supervisor: &mut Supervisor<'_>,
    ) -> Result<()> {
        let Supervisor { run, cluster, scheduler, .. } = supervisor;
        self.end_change_if_due(now, cluster, scheduler).await?;
        if self.pending_survey.is_none()
            && now >= self.next_survey
            && self.fault_phase.contains(&now)
        {
            let nodes = cluster.addresses().into_values().collect();
            self.pending_survey =
                Some(spawn(cluster.target.require_keyspaces()?.survey_load(nodes)));
            self.next_survey = now + self.survey_interval;
        }
        let Some(task) = self.pending_survey.take_if(|it| it.is_finished()) else {
            return Ok(());
        };
        let mut survey = task.await?;
        if !self.fault_phase.contains(&now) {
            return Ok(());
        }
        // The autoscaler waits while a survey reports a membership change. The nodes may not show ours yet: add it.
        if self.pending_change.is_some() {
            survey.change.get_or_insert_with(|| "the last change has yet to begin".to_owned());
        }
        let observation = self.meter.observe(now, &survey);
        let decision = self.scaler.decide(&observation);
        run.recorder.record_note(&self.decision_note(&decision, &observation))?;
        if decision.action != ScalingAction::Hold {
            let change = self.plan_change(decision.action, now);
            self.pending_change = Some((self.next_fault_number, now));
            self.next_fault_number += 1;
            scheduler.begin(cluster, &change).await?;
        }
        Ok(())
    }

    /// Ends the last change once it is complete, or cancels it if it cannot begin.
    async fn end_change_if_due(
        &mut self,
        now: Duration,
        cluster: &mut Cluster,
        scheduler: &mut FaultScheduler,
    ) -> Result<()> {
        let Some((number, decided_at)) = self.pending_change else { return Ok(()) };
        if scheduler.is_in_progress(number) && now < decided_at + CHANGE_WAIT_MAX {
            return Ok(());
        }
        self.pending_change = None;
        scheduler.end(cluster, number).await
    }

    /// Returns the `join` or `leave` fault that carries out `action`.
    fn plan_change(&self, action: ScalingAction, at: Duration) -> PlannedFault {
        let act = match action {
            ScalingAction::Grow => membership_act("join", &self.nodes),
            _ => membership_act("leave", &self.nodes.iter().rev().cloned().collect::<Vec<_>>()),
        };
        unplanned_fault(self.next_fault_number, self.suite_entry_index, at, CHANGE_WAIT_MAX, act)
    }

    fn decision_note(&self, decision: &Decision, observation: &Observation) -> Scale {
        Scale {
            decision: match decision.action {
                ScalingAction::Hold => ScaleDecision::Hold,
                ScalingAction::Grow => ScaleDecision::Grow,
                ScalingAction::Shrink => ScaleDecision::Shrink,
            },
            reason: decision.reason.clone(),
            load: observation.load.as_ref().ok().map(|load| json!(load)),
            fault: (decision.action != ScalingAction::Hold).then_some(self.next_fault_number),
        }
    }
}

/// Returns a fault of this `kind`, `join` or `leave`, which applies to the first eligible node of `candidates`.
fn membership_act(kind: &str, candidates: &[String]) -> Act {
    let entry = json!({ kind: candidates });
    parse_entry(&entry).expect("`join` and `leave` take a list of nodes")
}

#[cfg(test)]
mod tests {
    use plan::suite::{EmbeddedSuite, Suite};

    use super::*;

    #[test]
    fn nodes_leave_in_the_opposite_order_of_joining_and_share_no_number_with_a_fault() {
        let text = EmbeddedSuite::named("elastic").expect("it is embedded").text;
        let plan = Plan::resolve(Suite::parse("elastic", text).expect("it is valid"), 1);
        let scaling = Scaling::from_plan(&plan).expect("its suite asks for it");
        let mut nodes = plan.suite.node_names();
        let join = scaling.plan_change(ScalingAction::Grow, Duration::ZERO);
        assert!(plan.faults.iter().all(|fault| fault.fault < join.fault));
        assert_eq!(join.act, membership_act("join", &nodes));
        nodes.reverse();
        assert_eq!(
            scaling.plan_change(ScalingAction::Shrink, Duration::ZERO).act,
            membership_act("leave", &nodes)
        );
    }
}
