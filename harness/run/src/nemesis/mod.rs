//! The fault scheduler: injects and heals the faults of a plan, and records them in the history.
//!
//! Each planned fault has a number (`PlannedFault::fault`) and an *act*, which says what to do to which nodes.
//! A [`Nemesis`] carries out the act, and collects *evidence*: measurements of its effect, as a JSON object (`Note`).
//! The history gets four events for each fault: begin requested, active, end requested, and ended (with the evidence).
//!
//! If a node exits by itself or does not come back after a kill, the history records that, and the run continues.
//!
//! A fault that kills nodes lasts until they are *back*, which means that they answer again. A node that lost its disk
//! must also have *caught up*: copied its data from its peers. The scheduler waits for this in the background.
//!
//! A fault is delayed if it needs a leader and there is none, or if it could destroy the last copy of a write (see
//! `disk_loss`). If its planned end passes meanwhile, it is cancelled.

mod binding;
mod changes;
pub mod control;
mod corruption;
mod disk_loss;
pub mod fault;
mod recording;
mod scenario;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Result;
use checker::notes::{Crash, Fault};
use checker::{FaultWindow, Kind, Note};
use cluster::catch_up::{CatchUpBacklog, RecoveredNodes, RecoveryCondition, RestartWatch};
use cluster::tasks::JoinHandle;
use cluster::{Cluster, catch_up};
use plan::fault::{Act, FaultTag};
use plan::schedule::PlannedFault;
use tokio::time::{Instant, sleep};

use self::recording::{describe_unrecovered, fault_record, request_record};
pub(crate) use self::scenario::live::LiveScenario;
use crate::POLL_INTERVAL;
use crate::history::recorder::Recorder;
use crate::nemesis::fault::{Evidence, FaultContext, Healed, Nemesis, millis};

pub(crate) struct FaultScheduler {
    recorder: Recorder,
    active: BTreeMap<u64, ActiveFault>,
    /// The delayed faults, by number, with the reason for the delay.
    delayed: BTreeMap<u64, (PlannedFault, String)>,
    /// Healed faults, by number, whose nodes are not back yet or whose background work is still running.
    recovering: BTreeMap<u64, ActiveFault>,
    restart_watch: RestartWatch, // Measures how long restarted nodes take to recover.
    /// A pending query that asks all nodes whether they have caught up. A paused node delays the answer.
    catch_up_query: Option<JoinHandle<CatchUpBacklog>>,
    /// For each fault that targets the leader, the node that was chosen. Key: (index in the suite's `faults`, time).
    resolved_leaders: BTreeMap<(usize, Duration), binding::LeaderBinding>,
    scenarios: scenario::Scenarios,
    /// A fault may get extra acts at run time, for example for nodes that have joined. Each runs as a copy of the fault
    /// with its own number. This maps the fault's number to those of its copies, which end with it.
    fault_copies: BTreeMap<u64, Vec<u64>>,
    /// How many faults were added during the run. It serves to give each of them an unused number.
    unplanned_fault_count: u64,
    /// The names of the node groups in which a membership change has begun.
    pub(crate) changed_groups: BTreeSet<String>,
    /// Whether a failover is in progress. No disk may be lost meanwhile, as it may hold a write's only copy.
    pub(crate) is_failing_over: bool,
    /// A *scenario* is a list of steps that start faults, and a *round* is one pass through it. For each such fault,
    /// this holds what the scenario adds to its evidence, such as the round and step that started it.
    step_evidence: BTreeMap<u64, Note>,
    pub(crate) crashed_nodes: BTreeSet<String>, // The nodes that exited although no fault stopped them.
    /// The evidence of the faults that have ended without an effect, by number.
    ineffective_fault_evidence: BTreeMap<u64, Note>,
    /// The count of successful client operations at the last file corruption. It shows whether any succeeded since.
    successes_at_corruption: u64,
}

struct ActiveFault {
    planned: PlannedFault,
    nemesis: Box<dyn Nemesis>,
    evidence: Evidence,
    /// The nodes that were restarted when the fault was healed.
    restarted_nodes: Vec<String>,
}

impl ActiveFault {
    /// Whether the fault lasts until its own work is done, as a membership change or a background command does.
    fn runs_to_completion(&self) -> bool {
        self.planned.act.changes_members() || self.planned.act.has_tag(FaultTag::RunsInBackground)
    }

    fn with_context<'a>(
        &'a mut self,
        cluster: &'a mut Cluster,
    ) -> (&'a mut dyn Nemesis, FaultContext<'a>) {
        let ActiveFault { planned, nemesis, evidence, .. } = self;
        (&mut **nemesis, FaultContext { fault: planned.fault, cluster, evidence })
    }
}

impl FaultScheduler {
    pub(crate) fn new(recorder: Recorder) -> FaultScheduler {
        FaultScheduler {
            recorder,
            active: BTreeMap::new(),
            delayed: BTreeMap::new(),
            recovering: BTreeMap::new(),
            restart_watch: RestartWatch::default(),
            catch_up_query: None,
            resolved_leaders: BTreeMap::new(),
            scenarios: scenario::Scenarios::default(),
            changed_groups: BTreeSet::new(),
            fault_copies: BTreeMap::new(),
            unplanned_fault_count: 0,
            is_failing_over: false,
            step_evidence: BTreeMap::new(),
            crashed_nodes: BTreeSet::new(),
            ineffective_fault_evidence: BTreeMap::new(),
            successes_at_corruption: 0,
        }
    }

    /// Returns the nodes whose process an active fault controls, as in a kill or a pause.
    pub(crate) fn reserved_nodes(&self) -> BTreeSet<String> {
        let faults = self.active.values().flat_map(|state| state.planned.act.reserved_nodes());
        faults.cloned().collect()
    }

    /// Returns the acts of the faults that are active, or whose nodes are not back yet.
    pub(crate) fn current_acts(&self) -> impl Iterator<Item = &Act> {
        self.active.values().chain(self.recovering.values()).map(|state| &state.planned.act)
    }

    /// Returns the nodes that were restarted after a fault and are not back yet.
    pub(crate) fn restarting_nodes(&self) -> impl Iterator<Item = String> {
        self.recovering.values().flat_map(|state| state.restarted_nodes.iter().cloned())
    }

    /// Returns the nodes whose process an active fault controls, or a delayed fault will control.
    pub(crate) fn reserved_or_pending_nodes(&self) -> BTreeSet<String> {
        let waiting = self.delayed.values().flat_map(|(fault, _)| fault.act.reserved_nodes());
        waiting.cloned().chain(self.reserved_nodes()).collect()
    }

    /// Whether a fault is delayed, or is active and its nemesis still has work to do.
    pub(crate) fn is_in_progress(&self, fault: u64) -> bool {
        let state = self.active.get(&fault);
        self.delayed.contains_key(&fault) || state.is_some_and(|state| !state.nemesis.is_over())
    }

    /// Whether a crash was recorded, which makes the run invalid.
    pub(crate) fn has_seen_crash(&self) -> bool {
        !self.crashed_nodes.is_empty()
    }

    /// Records a node's unexpected exit, and ends any fault that was waiting for the node to come back. A fault that
    /// wiped the node stays open, because the data is still missing.
    pub(crate) fn record_crash(&mut self, crash: &Crash) -> Result<()> {
        self.recorder.record_note(crash)?;
        self.crashed_nodes.insert(crash.node.clone());
        let awaits_node = |_: &u64, state: &mut ActiveFault| {
            state.planned.act.wiped_node().is_none() && state.restarted_nodes.contains(&crash.node)
        };
        let ended_faults: Vec<_> = self.recovering.extract_if(.., awaits_node).collect();
        ended_faults.into_iter().try_for_each(|(_, mut state)| {
            let description =
                format!("{} {}; last log output: {}", crash.node, crash.status, crash.last_output);
            state.evidence.note("after its restart", description);
            self.finish_fault(&state)
        })
    }

    /// Injects `fault`, or delays it until that is safe.
    pub(crate) async fn begin(
        &mut self,
        cluster: &mut Cluster,
        fault: &PlannedFault,
    ) -> Result<()> {
        self.record_begin(Kind::Invoke, request_record(fault))?;
        self.begin_or_wait(cluster, fault.clone()).await
    }

    async fn begin_or_wait(&mut self, cluster: &mut Cluster, fault: PlannedFault) -> Result<()> {
        let acts = match self.reason_to_wait(cluster, &fault).await {
            None => self.bind_to_nodes(cluster, &fault).await.map_err(|why| format!("{why:#}")),
            Some(why) => Err(why),
        };
        match acts {
            Ok(acts) => self.inject_all(cluster, &fault, acts).await,
            Err(why) => {
                self.delayed.insert(fault.fault, (fault, why));
                Ok(())
            }
        }
    }

    /// Does the periodic work: polls the active faults, ends those whose nodes are back, and
    /// begins the first delayed fault, if that is now allowed.
    pub(crate) async fn poll(&mut self, cluster: &mut Cluster) -> Result<()> {
        for state in self.active.values_mut() {
            let (nemesis, context) = state.with_context(cluster);
            nemesis.poll(context).await?;
        }
        while let Some(recovered) = self.restart_watch.try_next() {
            self.end_recovered(cluster, &recovered).await?;
        }
        self.poll_overdue_faults(cluster).await?;
        // Retry the delayed faults. Of those that move data between nodes retry only the first, to keep their order.
        let mut is_first = true;
        let should_retry = |_: &u64, (fault, _): &mut (PlannedFault, String)| {
            !fault.act.moves_keys() || std::mem::take(&mut is_first)
        };
        for (_, (fault, _)) in self.delayed.extract_if(.., should_retry).collect::<Vec<_>>() {
            self.begin_or_wait(cluster, fault).await?;
        }
        self.advance_scenario(cluster).await
    }

    /// Heals `fault`, and records its evidence. Does nothing if the fault is not active.
    pub(crate) async fn end(&mut self, cluster: &mut Cluster, fault: u64) -> Result<()> {
        self.end_scenario(cluster, fault).await?;
        for companion in self.fault_copies.remove(&fault).unwrap_or_default() {
            self.end_fault(cluster, companion).await?;
        }
        self.end_fault(cluster, fault).await
    }

    async fn end_fault(&mut self, cluster: &mut Cluster, fault: u64) -> Result<()> {
        if let Some((fault, why)) = self.delayed.remove(&fault) {
            return self.record_cancelled(&fault, &why);
        }
        let Some(mut state) = self.active.remove(&fault) else { return Ok(()) };
        self.record_end_request(&state.planned)?;
        if state.planned.act.has_tag(FaultTag::KeepsCorruption) {
            self.successes_at_corruption = self.recorder.counts().ok;
        }
        let (nemesis, context) = state.with_context(cluster);
        match nemesis.heal(context).await? {
            Healed::Done => return self.finish_fault(&state),
            Healed::Started(nodes) => {
                let recovery = match &state.planned.act {
                    act if act.has_tag(FaultTag::RestoresOldData) => RecoveryCondition::Reconnected,
                    act if act.moves_keys() => RecoveryCondition::CaughtUp,
                    _ => RecoveryCondition::Answers,
                };
                self.restart_watch.watch_recovery(fault, nodes.clone(), cluster.probes(), recovery);
                state.restarted_nodes = nodes;
            }
            Healed::StillRunning => {}
        }
        self.recovering.insert(fault, state);
        Ok(())
    }

    /// Heals every active fault, in the order in which they began, and waits until all nodes are back, up to a
    /// deadline. If one fault cannot be healed, the others still are. A membership change that takes longer goes on.
    pub(crate) async fn heal_all(&mut self, cluster: &mut Cluster) -> Result<()> {
        let mut result = Ok(());
        let scenarios = self.scenarios.active.keys();
        let faults = scenarios.chain(self.delayed.keys()).chain(self.active.keys());
        for fault in faults.copied().collect::<Vec<_>>() {
            result = result.and(self.end(cluster, fault).await);
        }
        result.and(self.wait_for_restarted(cluster).await)
    }

    async fn wait_for_restarted(&mut self, cluster: &mut Cluster) -> Result<()> {
        if self.recovering.is_empty() {
            return Ok(());
        }
        cluster.finish_restarts(&self.restarting_nodes().collect::<Vec<_>>()).await?;
        let deadline = Instant::now() + cluster.timeouts.startup();
        while Instant::now() < deadline
            && self.recovering.values().any(|it| may_still_recover(cluster, it))
        {
            match self.restart_watch.next(POLL_INTERVAL).await {
                Some(recovered) => self.end_recovered(cluster, &recovered).await?,
                None => sleep(POLL_INTERVAL).await,
            }
            self.poll_overdue_faults(cluster).await?;
            cluster.take_crashes()?.iter().try_for_each(|crash| self.record_crash(crash))?;
            cluster.supervise().await?;
        }
        // The exit status of a node that ended during this wait belongs in the evidence of its fault.
        cluster.take_crashes()?.iter().try_for_each(|crash| self.record_crash(crash))?;
        let backlogs = catch_up::query_backlogs(&cluster.probes()).await;
        let unrecovered: Vec<_> =
            self.recovering.extract_if(.., |_, state| !state.runs_to_completion()).collect();
        unrecovered.into_iter().try_for_each(|(_, mut state)| {
            let (nemesis, context) = state.with_context(cluster);
            nemesis.give_up(context)?;
            let backlog = state.restarted_nodes.first().and_then(|node| backlogs.get(node));
            let name =
                if state.planned.act.moves_keys() { "caught up" } else { "after its restart" };
            state.evidence.note(name, describe_unrecovered(backlog));
            self.finish_fault(&state)
        })
    }

    async fn inject(&mut self, cluster: &mut Cluster, fault: &PlannedFault) -> Result<()> {
        if let Some(scenario) = fault.act.scenario() {
            return self.begin_scenario(fault, scenario.clone());
        }
        let nemesis = fault::nemesis_of(&fault.act);
        let evidence = Evidence::default();
        let mut state =
            ActiveFault { planned: fault.clone(), nemesis, evidence, restarted_nodes: Vec::new() };
        let (nemesis, context) = state.with_context(cluster);
        let result = nemesis.inject(context).await;
        let note = Fault { evidence: Some(state.evidence.notes().clone()), ..fault_record(fault) };
        // Inserted even after an error, because a fault that was injected in part must be healed as well.
        self.active.insert(fault.fault, state);
        result?;
        self.record_begin(Kind::Info, note)
    }

    async fn end_recovered(
        &mut self,
        cluster: &mut Cluster,
        recovered: &RecoveredNodes,
    ) -> Result<()> {
        let Some(mut state) = self.recovering.remove(&recovered.fault) else { return Ok(()) };
        let (nemesis, context) = state.with_context(cluster);
        nemesis.measure(context).await?;
        state.evidence.note(FaultWindow::ANSWERED_MS, millis(recovered.answered));
        if let Some(took) = recovered.caught_up {
            state.evidence.note("ms until it had caught up", millis(took));
        }
        self.finish_fault(&state)
    }

    /// Records the end of a fault with all its evidence.
    fn finish_fault(&mut self, state: &ActiveFault) -> Result<()> {
        if !state.evidence.shows_effect() {
            self.ineffective_fault_evidence
                .insert(state.planned.fault, state.evidence.notes().clone());
        }
        self.record_end(&state.planned, &state.evidence)
    }
}

/// Returns a fault that is created during the run, with the number `fault`, for the suite's entry `spec`.
pub(crate) fn unplanned_fault(
    fault: u64,
    spec: usize,
    at: Duration,
    lasting: Duration,
    act: Act,
) -> PlannedFault {
    PlannedFault { fault, spec, at, after_operations: None, lasting, leader: None, role: None, act }
}

/// Whether a healed fault is worth waiting for: its work is still running, or one of its restarted nodes is up.
fn may_still_recover(cluster: &mut Cluster, state: &ActiveFault) -> bool {
    !state.nemesis.is_over()
        || state.restarted_nodes.iter().any(|node| cluster.is_running_or_restarting(node))
}
