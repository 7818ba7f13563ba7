//! Runs scenarios. Each fault that a step starts goes through the nemesis like a planned one.

mod round;
mod trigger;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use results::RunDirectory;
use tokio::sync::watch;

use self::round::{Round, RoundState};
use crate::cluster::Cluster;
use crate::plan::Plan;
use crate::plan::fault::ScenarioAct;
use crate::plan::schedule::PlannedFault;
use crate::plan::seed::Seed;
use crate::run::fault::Evidence;
use crate::run::nemesis::Nemesis;
use crate::run::recorder::Recorder;

/// The scenarios of a run.
pub(super) struct Scenarios<'p> {
    shared: Shared<'p>,
    active: BTreeMap<u64, ActiveScenario<'p>>,
}

struct Shared<'p> {
    plan: &'p Plan,
    directory: &'p RunDirectory,
    recorder: Recorder,
    /// The nodes whose clients are paused.
    paused: watch::Sender<BTreeSet<String>>,
    /// The highest number of a fault so far.
    last_fault: u64,
}

/// What a round works on.
struct RoundContext<'a, 'p> {
    run: &'a mut Shared<'p>,
    cluster: &'a mut Cluster,
    nemesis: &'a mut Nemesis,
}

struct ActiveScenario<'p> {
    fault: &'p PlannedFault,
    act: &'p ScenarioAct,
    round: Round<'p>,
    completed: usize,
    /// Why each of the other rounds ended early.
    abandoned: Vec<String>,
}

impl<'p> Scenarios<'p> {
    pub(super) fn new(plan: &'p Plan, directory: &'p RunDirectory, recorder: Recorder) -> Self {
        let last_fault = plan.faults.iter().map(|it| it.fault).max().unwrap_or(0);
        let shared =
            Shared { plan, directory, recorder, paused: watch::Sender::default(), last_fault };
        Scenarios { shared, active: BTreeMap::new() }
    }

    /// Returns the nodes whose clients must not begin an operation.
    pub(super) fn paused_clients(&self) -> watch::Receiver<BTreeSet<String>> {
        self.shared.paused.subscribe()
    }

    pub(super) fn is_active(&self) -> bool {
        !self.active.is_empty()
    }

    pub(super) fn begin(
        &mut self,
        fault: &'p PlannedFault,
        act: &'p ScenarioAct,
        nemesis: &Nemesis,
    ) -> Result<()> {
        let round = new_round(fault, act, 0);
        self.active.insert(
            fault.fault,
            ActiveScenario { fault, act, round, completed: 0, abandoned: Vec::new() },
        );
        nemesis.scenario_began(fault)
    }

    /// Takes all steps that are due. Scenarios overlap only in edited plans, and then take turns.
    pub(super) async fn poll(
        &mut self,
        cluster: &mut Cluster,
        nemesis: &mut Nemesis,
    ) -> Result<()> {
        let Some(mut entry) = self.active.first_entry() else { return Ok(()) };
        let (scenario, cx) =
            (entry.get_mut(), &mut RoundContext { run: &mut self.shared, cluster, nemesis });
        match scenario.round.advance(cx).await? {
            RoundState::Waiting => return Ok(()),
            RoundState::Completed => scenario.completed += 1,
            RoundState::Abandoned(why) => scenario.abandoned.push(why),
        }
        scenario.round.heal(cx).await?;
        if !scenario.act.repeat {
            return entry.remove().record_end(nemesis);
        }
        scenario.round =
            new_round(scenario.fault, scenario.act, scenario.completed + scenario.abandoned.len());
        Ok(())
    }

    /// Ends the scenario with this fault number, if it is still active.
    pub(super) async fn end(
        &mut self,
        number: u64,
        cluster: &mut Cluster,
        nemesis: &mut Nemesis,
    ) -> Result<()> {
        let Some(mut scenario) = self.active.remove(&number) else { return Ok(()) };
        // The time limit always interrupts a last round, which matters only if that was stuck.
        if scenario.completed == 0 || scenario.round.time_in_step() > scenario.fault.lasting / 3 {
            scenario
                .abandoned
                .push(format!("`lasting` ran out {}", scenario.round.position(nemesis)));
        }
        scenario.round.heal(&mut RoundContext { run: &mut self.shared, cluster, nemesis }).await?;
        scenario.record_end(nemesis)
    }
}

fn new_round<'p>(fault: &PlannedFault, act: &'p ScenarioAct, number: usize) -> Round<'p> {
    Round::new(fault.spec, act, Seed(act.seed).stream(&format!("round/{number}")))
}

impl ActiveScenario<'_> {
    fn record_end(&self, nemesis: &Nemesis) -> Result<()> {
        let mut evidence = Evidence::default().with("rounds completed", self.completed);
        evidence.set_effective(self.completed > 0);
        if let Some(why) = self.abandoned.first() {
            evidence.note("rounds abandoned", self.abandoned.len());
            evidence.note(checker::FaultWindow::REASON, why);
            evidence.note_unchecked(&format!("a round of the scenario {}: {why}", self.fault.act));
        }
        nemesis.scenario_ended(self.fault, &evidence)
    }
}
