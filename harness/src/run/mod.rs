//! Executes one run, from a plan to a recorded history.
//!
//! ```text
//! cluster up -> warm-up -> faults -> recovery -> clients stop -> quiesce -> final reads -> probes
//! ```
//!
//! The conductor executes the timeline of the plan. Between its steps it checks for events that
//! must be handled: a node that ended by itself (recorded, and judged later), a history that cannot
//! be written (which ends the run, and is never a result of the store), and an interrupt by the
//! user.

pub mod arrivals;
mod assertions;
pub(crate) mod bench;
mod bounded_client;
mod captures;
pub(crate) mod clients;
pub mod clock;
mod container_workloads;
mod drain;
mod evidence;
mod failover;
#[cfg(test)]
mod fakes;
pub(crate) mod fault;
mod final_phase;
pub mod final_reads;
pub mod judge;
mod leader_changes;
mod local_reads;
mod members;
pub mod nemesis;
mod open_loops;
pub mod pacing;
mod precise_timer;
pub mod progress;
pub mod quiesce;
mod quiet;
pub mod recorder;
mod rest;
mod scaling;
pub mod seat;
pub(crate) mod signals;
pub(crate) mod status_line;
pub mod worker;
pub(crate) mod workers;
mod working_phases;

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use results::RunDirectory;
use results::events::Journal;
use tokio::time::Instant;
use workloads::{Invocation, Workload};

use crate::cluster::stall_watch::StallWatch;
use crate::cluster::starvation::Starvation;
use crate::cluster::{Cluster, disk, marks};
use crate::plan::Plan;
use crate::plan::seed::Seed;
use crate::plan::targets::Capability;
use crate::run::clients::Clients;
use crate::run::clock::Clock;
use crate::run::container_workloads::ContainerWorkloads;
use crate::run::evidence::service_log::ServiceLog;
use crate::run::failover::Failover;
use crate::run::leader_changes::LeaderChanges;
use crate::run::nemesis::Nemesis;
use crate::run::progress::Progress;
use crate::run::quiesce::quiesce;
use crate::run::recorder::Recorder;
use crate::run::scaling::Scaling;
use crate::run::worker::{SharedGenerator, complete, invoked};

/// Interval between two checks of the conductor.
const GLANCE: Duration = Duration::from_millis(50);
/// A stall of the harness of this length can make a healthy server miss a deadline.
const LONG_STALL: Duration = Duration::from_secs(1);
/// From which size on the user is told what the nodes leave on the disk.
const LARGE_MEGABYTES: u64 = 100;

/// Executes `plan`, and leaves its history and logs in `directory`.
pub async fn run(plan: &Plan, directory: &RunDirectory, progress: &Progress) -> Result<()> {
    progress.phase("starting");
    let mut cluster = Cluster::create(plan, directory).await?;
    let journal = Journal::create(
        directory,
        &[plan.suite.node_names(), plan.suite.auxiliary_names()].concat(),
    );
    let journal =
        journal.with_context(|| format!("failed to create {}", directory.events().display()))?;
    cluster.record_to(&journal);
    let captures = captures::Captures::start(&mut cluster, directory)?;
    cluster.launch().await?;
    let result = tokio::select! {
        // A lost host takes its node along, which must not be reported as a silent node.
        biased;
        loss = cluster.lost_host() => Err(loss),
        done = conduct(plan, directory, progress, cluster, &journal) => done,
    };
    captures.finish(progress);
    result
}

/// Takes a cluster that was started through all phases, and stops it.
async fn conduct(
    plan: &Plan,
    directory: &RunDirectory,
    progress: &Progress,
    mut cluster: Cluster,
    journal: &Journal,
) -> Result<()> {
    let containers = ContainerWorkloads::find(plan, directory, &mut cluster)?;
    let plan = containers.plan.as_ref().unwrap_or(plan);
    let clients = await_service(plan, &cluster).await?;
    let scrapers = marks::Scrapers::start(&plan.suite, &cluster);
    for workload in &clients.workloads {
        workload.keep_output_in(&directory.outputs());
    }
    let (leader_watch, clock) = (cluster.watch_leaders(), Clock::start());
    journal.record_origin(clock.beginning().into_std(), clock.origin);
    let recorder = Recorder::create(&directory.history(), clock)?;
    progress.follow(recorder.clone());
    let is_appointed = plan.suite.cluster.is_appointed();
    let primary = plan.suite.node_names().into_iter().next().filter(|_| is_appointed);
    let mut conductor = Conductor {
        plan,
        directory,
        progress,
        service: ServiceLog::new(&clients.workloads),
        leaders: LeaderChanges::new(journal),
        clients,
        failover: primary.map(Failover::new),
        nemesis: Nemesis::new(recorder.clone()),
        scaling: Scaling::of(plan),
        starvation: Starvation::default(),
        cluster,
        recorder,
        generators: Vec::new(),
        recovery_start: Instant::now(),
        slowest_answer: Duration::ZERO,
        stalls: StallWatch::start(),
        is_complete: false,
    };
    if plan.suite.cluster.settle == Some(true) {
        conductor.cluster.settle_disks().await?;
    }
    containers.not_checked.iter().try_for_each(|it| conductor.nemesis.not_checked(it))?;
    conductor.clients.can_connect().await?;
    conductor
        .alone("setup", |workload| workload.choose_first(Seed(plan.seed).stream("first")))
        .await?;
    conductor.work().await?;
    if !conductor.has_load_ended(&containers) {
        conductor.await_answers().await?;
    }
    let mut is_at_rest = conductor.quiesce().await?;
    conductor.await_self_driven(&containers).await?;
    conductor.alone("checks", |workload| workload.last()).await?;
    conductor.final_reads(is_at_rest).await?;
    // The final reads may be the first to touch a corrupted file.
    while conductor.nemesis.replace_corrupted_disks(&mut conductor.cluster).await? {
        is_at_rest = conductor.quiesce().await?;
        conductor.final_reads(is_at_rest).await?;
    }
    if !plan.suite.expects_recovery() {
        conductor.nemesis.not_checked("whether the cluster recovers (`expect-recovery: false`)")?;
    } else if is_at_rest && !conductor.has_load_ended(&containers) {
        conductor.probe_service().await?;
    }
    conductor.record_leader_changes().await?;
    conductor.record_late_stall()?;
    let Conductor { cluster, recorder, nemesis, clients, is_complete, .. } = &mut conductor;
    progress.phase("stopping");
    drop(leader_watch);
    let counters = scrapers.finish().await;
    let mut marks = assertions::record(nemesis, cluster.stop_with_assertions().await?, clients)?;
    nemesis.search_logs(cluster, directory)?;
    marks.extend(marks::collect(&plan.suite, directory, &counters)?);
    nemesis.marks(&marks)?;
    *is_complete = true;
    recorder.finish()?;
    drop(conductor);
    let nodes = directory.path().join("nodes");
    let megabytes = disk::measure(&nodes).map_or(0, |found| found.bytes >> 20);
    if megabytes >= LARGE_MEGABYTES {
        let nodes = nodes.display();
        progress
            .note(&format!("the nodes have left {megabytes} MB in {nodes}, which you may delete"));
    }
    Ok(())
}

/// Waits until the cluster serves clients.
async fn await_service(plan: &Plan, cluster: &Cluster) -> Result<Clients> {
    cluster.ready().await?;
    let clients = Clients::new(plan, cluster.addresses(), cluster.driver());
    if plan.suite.cluster.supports(Capability::Leader) {
        // Servers answer before their replicas have found the leader.
        let joined =
            quiesce(&cluster.probes(), plan.suite.timeouts.startup(), Duration::ZERO).await;
        joined.map_err(|why| {
            anyhow!("the servers did not form a cluster within `timeouts.startup`: {why}")
        })?;
    }
    Ok(clients)
}

struct Conductor<'p> {
    plan: &'p Plan,
    directory: &'p RunDirectory,
    progress: &'p Progress,
    clients: Clients,
    cluster: Cluster,
    nemesis: Nemesis,
    /// `None`: the servers elect their leader themselves, or have none.
    failover: Option<Failover>,
    /// `None`: the number of members does not depend on the load.
    scaling: Option<Scaling>,
    starvation: Starvation,
    recorder: Recorder,
    service: ServiceLog,
    leaders: LeaderChanges,
    /// The source of each workload's operations, once the workers have started.
    generators: Vec<SharedGenerator>,
    /// From when `timeouts.recovery` counts, once the faults have ended.
    recovery_start: Instant,
    /// The longest latency with which a server began to answer again after that.
    slowest_answer: Duration,
    stalls: StallWatch,
    /// Whether the history has all its events.
    is_complete: bool,
}

impl Drop for Conductor<'_> {
    /// Records what the verdict on a run depends on that was interrupted or has failed.
    fn drop(&mut self) {
        if self.is_complete {
            return;
        }
        // The cause of the early end is the error to report.
        let _ = self.record_late_stall();
        let _ = self.nemesis.search_logs(&self.cluster, self.directory);
        let _ = assertions::record(&self.nemesis, self.cluster.local_assertions(), &self.clients);
    }
}

impl Conductor<'_> {
    fn phase(&self, name: &str) -> Result<()> {
        self.progress.phase(name);
        self.nemesis.phase(name)
    }

    /// Returns the history so far. *Requires* that no worker runs.
    fn history(&self) -> Result<checker::History> {
        self.recorder.flush()?;
        judge::read_history(&self.directory.history())
    }

    async fn fail_over(&mut self) -> Result<()> {
        let Some(failover) = &mut self.failover else { return Ok(()) };
        failover.look(&mut self.cluster, &self.nemesis).await?;
        self.nemesis.note_failover(!failover.is_settled());
        Ok(())
    }

    /// Records the measurements of the machine again, if they lack a long stall of the harness.
    fn record_late_stall(&mut self) -> Result<()> {
        let stall = self.stalls.longest();
        if stall < LONG_STALL || self.starvation.stall.replace(stall) == Some(stall) {
            return Ok(());
        }
        self.nemesis.starved(&self.starvation)
    }

    /// Records the nodes that have ended by themselves since the last call.
    fn record_crashes(&mut self) -> Result<()> {
        self.cluster.crashes()?.iter().try_for_each(|crash| self.nemesis.crashed(crash))
    }

    /// Carries out operations one after the other, while there are neither faults nor clients.
    async fn alone(
        &mut self,
        phase: &str,
        of: impl Fn(&dyn Workload) -> Vec<Invocation>,
    ) -> Result<()> {
        let Some((node, address)) = self.members().into_iter().next() else { return Ok(()) };
        for workload in &self.clients.workloads {
            let invocations = of(&**workload);
            if invocations.is_empty() {
                continue;
            }
            self.progress.phase(phase);
            let connector = self.clients.connector(&**workload);
            let mut client = connector.connect(address, self.clients.timeout).await?;
            for invocation in invocations {
                let mut event = invoked(self.recorder.fresh_process(), &node, &invocation);
                self.recorder.record(&mut event)?;
                complete(&mut event, client.invoke(&invocation).await);
                self.recorder.record(&mut event)?;
                client.broken().cloned().map_or(Ok(()), Err)?;
            }
        }
        Ok(())
    }

    /// Records how many tombstones were removed, if the plan requires it. Nodes that do not answer
    /// are left out.
    async fn record_reaped(&self) -> Result<()> {
        if !self.plan.suite.cluster.must_reap() {
            return Ok(());
        }
        let mut reaped = BTreeMap::new();
        for (name, probe) in self.cluster.probes() {
            let status = probe.status(self.clients.timeout).await.unwrap_or_default();
            reaped.extend(status.tombstones_reaped.map(|count| (name, count)));
        }
        self.nemesis.reaped(&reaped)
    }
}

fn owned(keys: &[&str]) -> Vec<String> {
    keys.iter().map(|&key| key.to_owned()).collect()
}
