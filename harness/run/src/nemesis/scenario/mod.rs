//! Runs scenarios: scripted sequences of steps that start faults, stop them and wait for events. A *round* is one pass
//! through the steps. The plan lists a scenario as one fault, whose [`ScenarioAct`] holds the steps. The faults that
//! these steps start go through the scheduler like any other.

mod convergence;
pub(super) mod live;
mod node_order;
mod round;
mod trigger;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use checker::{FaultWindow, Kind};
use cluster::Cluster;
use plan::scenario::{ROUNDS_COMPLETED_KEY, ScenarioAct};
use plan::schedule::PlannedFault;
use serde_json::Value;
use tokio::sync::watch;

use self::round::{RoundState, ScenarioRound};
use super::FaultScheduler;
use super::recording::fault_record;
use crate::nemesis::fault::Evidence;

#[derive(Default)]
pub(super) struct Scenarios {
    /// The running scenarios, by their fault number in the plan.
    pub(super) active: BTreeMap<u64, ActiveScenario>,
    /// The nodes whose clients are paused.
    paused_nodes: watch::Sender<BTreeSet<String>>,
    /// Whether a scenario has ended without completing a round. The run then cannot be valid, and the cluster may be
    /// broken. So later scenarios get no *overtime*: time past their planned end to complete a first round.
    has_given_up: bool,
}

/// What the steps of a round act on.
struct ScenarioContext<'a> {
    cluster: &'a mut Cluster,
    scheduler: &'a mut FaultScheduler,
}

pub(super) struct ActiveScenario {
    fault: PlannedFault,
    round: ScenarioRound,
    completed_rounds: usize,
    /// For each round that ended early, the reason.
    abandon_reasons: Vec<String>,
}

impl FaultScheduler {
    /// Returns the nodes whose clients must not begin an operation.
    pub(crate) fn paused_clients(&self) -> watch::Receiver<BTreeSet<String>> {
        self.scenarios.paused_nodes.subscribe()
    }

    pub(crate) fn has_active_scenario(&self) -> bool {
        !self.scenarios.active.is_empty()
    }

    /// Whether this fault is an active scenario that has not completed a round yet, and may still get overtime.
    pub(crate) fn awaits_first_round(&self, fault_number: u64) -> bool {
        let scenario = self.scenarios.active.get(&fault_number);
        scenario
            .is_some_and(|scenario| scenario.completed_rounds == 0 && !self.scenarios.has_given_up)
    }

    /// Whether this scenario may keep running. `overdue` is the time since its planned end.
    pub(crate) fn is_in_overtime(&self, fault_number: u64, overdue: Duration) -> bool {
        let scenario = self.scenarios.active.get(&fault_number);
        let scenario = scenario.filter(|_| self.awaits_first_round(fault_number));
        scenario.and_then(|it| it.round.scenario.overtime).is_some_and(|limit| overdue < limit)
    }

    pub(super) fn begin_scenario(&mut self, fault: &PlannedFault, act: ScenarioAct) -> Result<()> {
        // `fault.spec` is the scenario's index in the suite's list of faults, and `fault.fault` is its fault number.
        let round = ScenarioRound::new(fault.spec, Arc::new(act), /* index */ 0);
        let scenario = ActiveScenario {
            fault: fault.clone(),
            round,
            completed_rounds: 0,
            abandon_reasons: Vec::new(),
        };
        self.scenarios.active.insert(fault.fault, scenario);
        self.record_begin(Kind::Info, fault_record(fault)) // In the history, `Info` marks a fault as active.
    }

    /// Executes the ready steps of the first active scenario. Only hand-edited plans have several active at once.
    pub(crate) async fn advance_scenario(&mut self, cluster: &mut Cluster) -> Result<()> {
        let Some((number, mut scenario)) = self.scenarios.active.pop_first() else { return Ok(()) };
        if scenario.advance(&mut ScenarioContext { cluster, scheduler: self }).await? {
            return scenario.record_end(self); // `advance` returns true when the scenario is over.
        }
        self.scenarios.active.insert(number, scenario);
        Ok(())
    }

    /// Ends the scenario with this fault number, if there is an active one.
    pub(super) async fn end_scenario(&mut self, cluster: &mut Cluster, number: u64) -> Result<()> {
        let Some(mut scenario) = self.scenarios.active.remove(&number) else { return Ok(()) };
        self.scenarios.has_given_up |= scenario.completed_rounds == 0;
        // The planned end normally interrupts a round. That is reported only if no round has completed, or if the
        // current step has taken over a third of the scenario's time, and so seems stuck.
        if scenario.completed_rounds == 0
            || scenario.round.time_in_step() > scenario.fault.lasting / 3
        {
            let reason = format!("`lasting` ran out {}", scenario.round.describe_progress(self));
            scenario.abandon_reasons.push(reason);
        }
        scenario.round.heal(&mut ScenarioContext { cluster, scheduler: self }).await?;
        scenario.record_end(self)
    }

    /// Adds an entry to the evidence (the record of what a fault did) of a fault that a step has started.
    fn add_step_evidence(&mut self, fault_number: u64, name: &str, value: impl Into<Value>) {
        self.step_evidence.entry(fault_number).or_default().insert(name.to_owned(), value.into());
    }

    /// Returns the reason if this fault was requested, but is not safe to inject yet.
    fn delay_reason(&self, fault_number: u64) -> Option<&str> {
        self.delayed.get(&fault_number).map(|(_, why)| why.as_str())
    }
}

impl ActiveScenario {
    /// Executes the steps that are ready, and replaces a round that has ended. Returns whether the scenario is over.
    async fn advance(&mut self, cx: &mut ScenarioContext<'_>) -> Result<bool> {
        match self.round.advance(cx).await? {
            RoundState::Waiting => return Ok(false),
            RoundState::Completed => self.completed_rounds += 1,
            RoundState::Abandoned(why) => self.abandon_reasons.push(why),
        }
        self.round.heal(cx).await?;
        let index = self.completed_rounds + self.abandon_reasons.len();
        self.round = ScenarioRound::new(self.fault.spec, self.round.scenario.clone(), index);
        Ok(!self.round.scenario.repeat)
    }

    fn record_end(&self, scheduler: &FaultScheduler) -> Result<()> {
        let mut evidence = Evidence::default().with(ROUNDS_COMPLETED_KEY, self.completed_rounds);
        evidence.set_effective(self.completed_rounds > 0);
        if let Some(why) = self.abandon_reasons.first() {
            evidence.note("rounds abandoned", self.abandon_reasons.len());
            evidence.note(FaultWindow::REASON, why);
            evidence.note_unchecked(&format!("a round of the scenario {}: {why}", self.fault.act));
        }
        scheduler.record_end_request(&self.fault)?;
        scheduler.record_end(&self.fault, &evidence)
    }
}
