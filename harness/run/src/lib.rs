//! Executes one run, from a plan to a verdict. [`pipeline`] is the entry point.
//!
//! ```text
//! cluster up -> warm-up -> faults -> recovery -> clients stop -> quiesce -> final reads -> probes
//! ```
//!
//! *Quiesce* waits for the nodes to finish their work. *Probes* are requests that test whether they still serve. The
//! [`conductor`] runs the phases in this order. Each phase reaches the nodes through the [`supervisor`], and writes
//! what it observes to the history, as events called [notes](checker::notes). Only [`checking`] decides a verdict, from
//! the plan and the history. So a node's crash is just recorded, but a failure to write the history ends the run.
//!
//! Each module in this list imports only those above it, which `cargo ci tidy` checks:
//!
//! ```text
//! history, progress   what a run records and shows
//! clients             connections, workers and their pacing
//! evidence            whether the run tested enough for the verdict Valid
//! nemesis             faults and scenarios
//! supervisor          restarts, failover, elections and deadlines, in every phase
//! timeline            the phases warm-up, faults and recovery
//! quiesce             the wait for nodes to answer and to finish their work
//! final_reads         the rounds of reads that show the final state
//! probes              whether the cluster serves at the end
//! ```

pub mod checking;
pub mod clients;
pub mod conductor;
mod empty_disk;
pub mod evidence;
pub mod final_reads;
mod full_disk;
pub mod history;
mod lost_host;
pub mod nemesis;
pub mod pipeline;
mod probes;
pub mod progress;
pub mod quiesce;
pub mod supervisor;
pub mod timeline;

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use cluster::quiescence::quiesce;
use cluster::{Cluster, marks};
use plan::Plan;
use plan::targets::Capability;
use results::RunDirectory;
use results::events::Journal;
use sandbox::disk;

use crate::clients::Clients;
use crate::conductor::Conductor;
use crate::evidence::service_log::AvailabilityTracker;
use crate::history::clock::RunClock;
use crate::history::recorder::Recorder;
use crate::nemesis::control::LiveSession;
use crate::progress::ProgressDisplay;
use crate::supervisor::{PacketCaptures, RunContext};
use crate::timeline::container_workloads::ContainerWorkloads;

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The user is told if the nodes leave at least this much data on the disk.
const LARGE_MEGABYTES: u64 = 100;

/// Executes `plan`, and leaves its history and logs in `directory`. With a `session`, faults are not planned but
/// requested interactively on a control socket.
async fn execute(
    plan: &Plan,
    directory: &RunDirectory,
    progress: &ProgressDisplay,
    session: Option<&LiveSession>,
) -> Result<()> {
    progress.set_phase("starting");
    let mut cluster = Cluster::create_stopped(plan, directory).await?;
    let journal = start_journal(plan, directory, &mut cluster)?;
    let captures = PacketCaptures::start(&mut cluster, directory)?;
    cluster.start_nodes().await?;
    let agents = cluster.agents(); // The processes that run nodes on remote hosts.
    let result = tokio::select! {
        // Check for a lost host first, so that its node is not reported as unresponsive.
        biased;
        loss = cluster.lost_host() => Err(loss),
        result = run_phases(plan, directory, progress, cluster, &journal, session) => result,
    };
    captures.finish(progress);
    if result.is_err()
        && let Err(error) = lost_host::truncate_history(&agents, progress)
    {
        ProgressDisplay::warn(&format!("{error:#}"));
    }
    result
}

/// Creates the journal of node events in `directory`, and makes `cluster` record to it.
pub fn start_journal(
    plan: &Plan,
    directory: &RunDirectory,
    cluster: &mut Cluster,
) -> Result<Journal> {
    let nodes = [plan.suite.node_names(), plan.suite.support_node_names()].concat();
    let journal = Journal::create(directory, &nodes)
        .with_context(|| format!("failed to create {}", directory.events().display()))?;
    cluster.record_events_to(&journal);
    Ok(journal)
}

async fn run_phases(
    plan: &Plan,
    directory: &RunDirectory,
    progress: &ProgressDisplay,
    mut cluster: Cluster,
    journal: &Journal,
    session: Option<&LiveSession>,
) -> Result<()> {
    // Some workloads are programs in the nodes' containers. If there are any, use a copy of the plan that lists them.
    let containers = ContainerWorkloads::find(plan, directory, &mut cluster)?;
    let plan = containers.plan.as_ref().unwrap_or(plan);
    let clients = await_available(plan, &mut cluster).await?;
    let metric_scrapers = marks::MetricScrapers::start(&plan.suite, &cluster);
    for hooks in clients.workloads.iter().filter_map(|workload| workload.hooks()) {
        hooks.keep_output_in(&directory.outputs());
    }
    let (leader_watch, clock) = (cluster.watch_leaders(), RunClock::start());
    journal.record_origin(clock.started_at().into_std(), clock.wall_start);
    let recorder = Recorder::create(&directory.history(), clock)?;
    progress.set_recorder(recorder.clone());
    let availability = AvailabilityTracker::new(&clients.workloads);
    let run = RunContext {
        plan,
        clients: &clients,
        directory,
        progress,
        recorder: &recorder,
        availability: &availability,
        session,
    };
    let mut conductor = Conductor::new(run, cluster, journal);
    conductor.execute_phases(&containers).await?;
    drop(leader_watch);
    conductor.stop(metric_scrapers).await?;
    let nodes = directory.path().join("nodes");
    let megabytes = disk::measure(&nodes).map_or(0, |found| found.bytes >> 20);
    if megabytes >= LARGE_MEGABYTES {
        let nodes = nodes.display();
        progress.print_note(&format!(
            "the nodes have left {megabytes} MB in {nodes}, which you may delete"
        ));
    }
    Ok(())
}

/// Waits until the cluster is available, and returns the means to connect its clients.
pub async fn await_available(plan: &Plan, cluster: &mut Cluster) -> Result<Clients> {
    if let Err(error) = cluster.supervise_during(cluster.caught_up()).await? {
        cluster.check_exits()?;
        return Err(error);
    }
    let clients = Clients::new(plan, cluster.addresses(), cluster.driver());
    if plan.suite.cluster.supports(Capability::Leader) {
        // Servers answer before their replicas have found the leader.
        let probes = cluster.probes();
        let joined = quiesce(&probes, plan.suite.timeouts.startup(), Duration::ZERO);
        cluster.supervise_during(joined).await?.map_err(|why| {
            anyhow!("the servers did not form a cluster within `timeouts.startup`: {why}")
        })?;
    }
    Ok(clients)
}

/// Locks `mutex` even if it is poisoned: the task that panicked ends the run, and the others must finish.
fn lock<T: ?Sized>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

// Fills the registry, so that tests can parse suites.
#[cfg(test)]
use harness as _;
