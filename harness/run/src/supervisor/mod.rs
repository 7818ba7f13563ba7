//! Supervises the nodes throughout a run: restarts them by their restart policies, records their crashes, and waits for
//! elections and membership changes. For servers that elect no leader, it also promotes a new primary (*failover*).

pub mod assertions;
mod captures;
pub mod context;
pub(crate) mod cpu_credit;
mod crash_loops;
mod disk_writes;
mod elections;
mod failover;
pub(crate) mod idle_replicas;
mod leader_changes;
mod machine_load;
mod probe_client;
mod ready_nodes;
mod recovery_timer;

use std::time::Duration;

use anyhow::Result;
use checker::notes::Crash;
use cluster::Cluster;
use cluster::members::query_views;
use plan::fault::FaultSpec;
use plan::schedule::PlannedFault;
use plan::suite::Load;
use tokio::time::{Instant, sleep};

use crate::POLL_INTERVAL;
use crate::clients::slot::NodeEndpoint;
use crate::nemesis::FaultScheduler;
use crate::progress::ProgressDisplay;

pub(crate) use self::captures::PacketCaptures;
pub(crate) use self::context::RunContext;
pub(crate) use self::cpu_credit::StallAllowance;
pub(crate) use self::crash_loops::{StabilityWatch, await_restarted_nodes_stable};
pub(crate) use self::disk_writes::record_disk_writes;
use self::elections::ElectionWatch;
use self::failover::Failover;
pub(crate) use self::leader_changes::LeaderChanges;
pub(crate) use self::machine_load::MachineLoad;
pub(crate) use self::probe_client::ProbeClient;
pub(crate) use self::ready_nodes::await_ready_nodes;
pub(crate) use self::recovery_timer::RecoveryTimer;

/// The cluster of a run, with the components that act on it or watch it.
pub(crate) struct Supervisor<'r> {
    pub(crate) run: RunContext<'r>,
    pub(crate) cluster: Cluster,
    pub(crate) scheduler: FaultScheduler,
    pub(crate) elections: ElectionWatch,
    /// One failover manager for each replica set whose servers do not elect their own primary.
    failovers: Vec<Failover>,
}

impl<'r> Supervisor<'r> {
    pub(crate) fn new(run: RunContext<'r>, cluster: Cluster) -> Supervisor<'r> {
        let suite = &run.plan.suite;
        let sets = suite.failover_sets().into_iter();
        let failovers = sets.map(|nodes| Failover::new(nodes, run.recorder.clone())).collect();
        let elections = ElectionWatch::new(suite, run.recorder.clone());
        let scheduler = FaultScheduler::new(run.recorder.clone());
        Supervisor { run, cluster, scheduler, elections, failovers }
    }

    /// Does all periodic work: supervises the nodes, and advances the faults and failovers.
    pub(crate) async fn poll(&mut self) -> Result<()> {
        self.supervise().await?;
        self.scheduler.poll(&mut self.cluster).await?;
        self.poll_failovers().await
    }

    /// Records crashes and elections, and restarts exited nodes if their restart policy says so.
    pub(crate) async fn supervise(&mut self) -> Result<()> {
        self.record_crashes()?;
        self.elections.poll(&mut self.cluster, &self.scheduler)?;
        self.cluster.supervise().await
    }

    pub(crate) async fn discover_primaries(&mut self) {
        for failover in &mut self.failovers {
            failover.find_primary(&self.cluster).await;
        }
    }

    /// Records the nodes that have exited unexpectedly or shut down uncleanly since the last call.
    pub(crate) fn record_crashes(&mut self) -> Result<()> {
        for crash in self.cluster.take_crashes()? {
            self.scheduler.record_crash(&crash)?;
            // Warn at once in an interactive session, whose verdict may be hours away.
            if self.run.session.is_some() {
                let Crash { node, status, last_output, .. } = crash;
                let text = format!("{node} has crashed: {status}; end of its log: {last_output}");
                ProgressDisplay::warn(&text);
            }
        }
        // An unclean shutdown is not a violation. Record it as a *gap*, which is a reason for an Unknown verdict.
        let mut unclean = self.cluster.take_unclean_shutdowns().into_iter();
        unclean.try_for_each(|gap| self.run.recorder.record_gap(gap))
    }

    /// Replaces the data of nodes that exited on a corrupted file, and restarts them. Returns whether there were any.
    pub(crate) async fn replace_corrupted_disks(&mut self) -> Result<bool> {
        self.scheduler.replace_corrupted_disks(&mut self.cluster).await
    }

    pub(crate) async fn poll_failovers(&mut self) -> Result<()> {
        for failover in &mut self.failovers {
            failover.poll(&mut self.cluster, &self.scheduler).await?;
        }
        self.scheduler.is_failing_over = self.is_failing_over();
        Ok(())
    }

    fn is_failing_over(&self) -> bool {
        self.failovers.iter().any(|failover| !failover.is_settled())
    }

    /// Waits until a pending election has ended or missed its deadline, and records the result.
    pub(crate) async fn await_and_record_elections(&mut self) -> Result<()> {
        let start = Instant::now();
        while self.elections.should_await_leader(start.elapsed()) {
            sleep(POLL_INTERVAL).await;
            self.supervise().await?;
            self.poll_failovers().await?;
        }
        self.elections.finish(&self.run.plan.suite)
    }

    /// Waits until every running node replicates from its primary, or until `deadline`.
    pub(crate) async fn await_failover(&mut self, deadline: Instant) -> Result<()> {
        while self.is_failing_over() && Instant::now() < deadline {
            self.supervise().await?;
            self.poll_failovers().await?;
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Waits for faults that run past their planned end, such as membership changes. On a timeout, returns the reason.
    pub(crate) async fn await_overdue_faults(
        &mut self,
        timeout: Duration,
    ) -> Result<Option<String>> {
        let deadline = Instant::now() + timeout;
        while self.scheduler.has_overdue_fault() {
            if Instant::now() > deadline {
                let reason = "a command or a membership change was not complete in time";
                return Ok(Some(reason.to_owned()));
            }
            sleep(POLL_INTERVAL).await;
            self.supervise().await?;
            self.scheduler.poll_overdue_faults(&mut self.cluster).await?;
        }
        Ok(None)
    }

    /// Waits until members agree that no membership change is in progress. After `deadline`, returns why they do not.
    pub(crate) async fn await_stable_membership(
        &mut self,
        deadline: Instant,
    ) -> Result<Option<String>> {
        let mut groups = self.cluster.tested_groups.to_vec();
        groups.retain(|group| self.scheduler.changed_groups.contains(&group.name));
        while let Some(group) = groups.last() {
            let nodes = self.cluster.members().peers_of(&group.nodes[0]);
            let survey = query_views(&nodes).await.map_err(|error| error.to_string());
            let settled = survey.and_then(|it| it.check_converged().map(|()| it.latest));
            self.supervise().await?;
            match settled.and_then(|view| self.cluster.members().reset_failed_joins(group, &view)) {
                Ok(()) => drop(groups.pop()),
                Err(why) if Instant::now() > deadline => return Ok(Some(why)),
                Err(_) => sleep(POLL_INTERVAL).await,
            }
        }
        Ok(None)
    }

    /// Returns the nodes that serve clients and are members now, as opposed to spare nodes outside the cluster.
    pub(crate) fn members(&self) -> Vec<NodeEndpoint> {
        let nodes = self.run.clients.nodes.iter().filter(|(name, _)| !self.cluster.is_spare(name));
        nodes.map(|(name, &address)| (name.clone(), address)).collect()
    }

    /// Splits the members into those that the clients of `workload` may use, and the others. If all of the workload's
    /// nodes have left the cluster, its clients may use any member.
    pub(crate) fn members_by_placement(
        &self,
        workload: &Load,
    ) -> (Vec<NodeEndpoint>, Vec<NodeEndpoint>) {
        let names = self.run.plan.suite.nodes_for_placement(&workload.placement);
        let (placed, others): (Vec<_>, _) =
            self.members().into_iter().partition(|(name, _)| names.contains(name));
        if placed.is_empty() { (others, placed) } else { (placed, others) }
    }

    /// Returns `fault` with each node that is not a member now replaced by a member, unless the suite names the nodes.
    pub(crate) fn with_spares_replaced(
        &mut self,
        fault: &PlannedFault,
        now: Duration,
    ) -> Result<PlannedFault> {
        let spec = self.run.plan.suite.faults.get(fault.spec);
        if fault.leader.is_some() || !spec.is_some_and(FaultSpec::targets_random_nodes) {
            return Ok(fault.clone());
        }
        // With `after_operations`, a fault begins before its `at`.
        let timed = PlannedFault { at: fault.at.min(now), ..fault.clone() };
        let replaced = self.scheduler.with_spares_replaced(&mut self.cluster, timed)?;
        Ok(PlannedFault { at: fault.at, ..replaced })
    }
}
