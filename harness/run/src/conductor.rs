//! Runs the phases of a test run in order, and completes its history at the end, even after an error or an interrupt.
//! Besides client operations, a history has *notes* (the harness's observations) and *gaps* (what it could not check).
//! The cluster is *quiescent* when it has settled after the clients stopped: its nodes are ready and replicas agree.

use anyhow::Result;
use checker::Reason;
use checker::notes::{MarkHits, Marks};
use cluster::off_disk::find_read_outside_disk_after_fault;
use cluster::{Cluster, marks};
use results::events::Journal;
use workloads::{Invocation, RunHooks, Workload};

use crate::clients::worker::{apply_completion, invoke_event};
use crate::clients::workers::setup_operations;
use crate::final_reads::read_final_state;
use crate::history::log_patterns::search_logs;
use crate::probes::probe_availability;
use crate::quiesce::await_quiescence;
use crate::quiesce::slow_start::await_responsive_nodes;
use crate::supervisor::{
    LeaderChanges, MachineLoad, RunContext, Supervisor, assertions, await_ready_nodes,
    await_restarted_nodes_stable, idle_replicas, record_disk_writes,
};
use crate::timeline::container_workloads::ContainerWorkloads;
use crate::timeline::run_timeline;

/// Runs the phases. Its `supervisor` owns the cluster, injects the faults, and records any node that crashes.
pub struct Conductor<'r> {
    supervisor: Supervisor<'r>,
    machine_load: MachineLoad,
    leader_changes: LeaderChanges,
    /// Whether `stop` has recorded the closing notes, so that `drop` need not.
    is_complete: bool,
}

impl<'r> Conductor<'r> {
    /// Takes over a `cluster` that serves clients.
    pub fn new(run: RunContext<'r>, cluster: Cluster, journal: &Journal) -> Conductor<'r> {
        Conductor {
            supervisor: Supervisor::new(run, cluster),
            machine_load: MachineLoad::start(),
            leader_changes: LeaderChanges::new(journal),
            is_complete: false,
        }
    }

    /// Runs all phases: setup, workloads under faults, recovery, final reads, and a last test of availability.
    /// `containers` describes the workloads that run inside the target's own containers, if there are any.
    pub async fn execute_phases(&mut self, containers: &ContainerWorkloads) -> Result<()> {
        let Conductor { supervisor, machine_load, leader_changes: leaders, .. } = self;
        let RunContext { plan, clients, recorder, .. } = supervisor.run;
        // Sync the files that the nodes wrote while initializing, so that a simulated power loss cannot destroy them.
        if plan.suite.cluster.syncs_first_start() {
            supervisor.cluster.make_disks_durable().await?;
        }
        let limitations = &supervisor.cluster.target.info.unchecked_limitations;
        for subject in containers.not_checked.iter().chain(limitations) {
            recorder.record_unchecked(subject)?;
        }
        for subject in plan.suite.faults.iter().filter_map(|it| it.left_to_other_seeds(plan.seed)) {
            recorder.record_unchecked(&subject)?;
        }
        // Record the *backends*, which by design get no client requests, so that the report does not call them idle.
        idle_replicas::record_backends(supervisor)?;
        // Some clients share one external process, which stays alive while this guard is held.
        let client_process = clients.keep_process_alive();
        supervisor.cluster.supervise_during(clients.await_connectable()).await??;
        supervisor.discover_primaries().await;
        invoke_serially(supervisor, "setup", |workload| setup_operations(plan, workload)).await?;

        // Run the workloads and faults. `timer` limits all later waits for the cluster to recover, and `generators`
        // supply each workload's operations for the later tests of whether nodes respond.
        let (generators, mut timer) = run_timeline(supervisor, machine_load, leaders).await?;
        // Restart the shared client process, so that a timed-out request cannot take effect during the final reads.
        drop(client_process);
        let _client_process = clients.keep_process_alive();
        if plan.suite.workloads.is_empty() {
            await_ready_nodes(supervisor).await?;
            // Record any period without a single leader that is still going on.
            supervisor.elections.record_ongoing_unsettled_periods()?;
            return await_restarted_nodes_stable(supervisor).await;
        }
        if !containers.has_workload_exited(supervisor) {
            await_responsive_nodes(supervisor, &mut timer, &generators).await?;
        }
        // This says how far the cluster has settled, for example whether its replicas are known to be equal.
        let mut settled_state = await_quiescence(supervisor, &mut timer).await?;

        // Wait for containers that generate their own load, because they may end with a check.
        containers.await_self_driven_exits(supervisor).await?;
        let final_checks = |it: &dyn Workload| it.hooks().map_or_default(RunHooks::final_checks);
        invoke_serially(supervisor, "checks", final_checks).await?;
        containers.record_gaps(supervisor)?;
        // A read attempt returns `None` if it had to restart a node. We then wait for quiescence again, and retry.
        let is_quiescent = loop {
            let Some(state) = settled_state else { break false }; // The target's repair command failed.
            match read_final_state(supervisor, &mut timer, state).await? {
                Some(is_quiescent) => break is_quiescent,
                None => settled_state = await_quiescence(supervisor, &mut timer).await?,
            }
        };

        if !plan.suite.expects_recovery() {
            recorder.record_unchecked("whether the cluster recovers (`expect-recovery: false`)")?;
        } else if is_quiescent && !containers.has_workload_exited(supervisor) {
            probe_availability(supervisor, &timer, &generators).await?;
        }
        await_restarted_nodes_stable(supervisor).await?;
        // A replica of a service that received no traffic was not tested, so record a gap for it.
        idle_replicas::record_gaps(supervisor)?;
        // If a node reads data from outside the disk that the harness controls, disk faults did not test that data.
        if let Some(reason) = find_read_outside_disk_after_fault(&mut supervisor.cluster)? {
            recorder.record_gap(Reason::DataOutsideDisk.because(&reason))?;
        }
        record_disk_writes(supervisor)?;
        if let Some(changes) = leaders.summarize(&supervisor.cluster).await {
            recorder.record_note(&changes)?;
        }
        supervisor.await_and_record_elections().await
    }

    /// Awaits `work` after the phases, and records any node that crashes meanwhile.
    pub async fn supervise_during<T>(&mut self, work: impl Future<Output = T>) -> Result<T> {
        let output = self.supervisor.cluster.supervise_during(work).await?;
        self.supervisor.record_crashes()?;
        Ok(output)
    }

    /// Stops the cluster, and records the servers' own assertions and their *marks* (hit counters of code paths).
    pub async fn stop(mut self, scrapers: marks::MetricScrapers) -> Result<()> {
        let run = self.supervisor.run;
        run.progress.set_phase("stopping");
        let counters = scrapers.finish().await;
        self.supervisor.record_crashes()?;
        let assertions = self.supervisor.cluster.stop_with_assertions().await?;
        self.supervisor.record_crashes()?;
        let mut marks = assertions::record(run.recorder, &assertions, run.clients)?;
        self.record_log_matches()?;
        marks.extend(marks::collect(&run.plan.suite, run.directory, &counters)?);
        if !marks.is_empty() {
            let hits = marks
                .into_iter()
                .map(|(name, it)| (name, MarkHits { about: it.about, hits: it.hits }));
            run.recorder.record_note(&Marks(hits.collect()))?;
        }
        self.is_complete = true;
        run.recorder.finish()?;
        Ok(())
    }

    fn record_log_matches(&self) -> Result<()> {
        let Supervisor { run, cluster, .. } = &self.supervisor;
        let mut record = |mut event| Ok(run.recorder.record(&mut event)?);
        search_logs(cluster, run.directory, &mut record)?;
        Ok(())
    }
}

impl Drop for Conductor<'_> {
    /// Records what the verdict depends on, if the run was interrupted or has failed.
    fn drop(&mut self) {
        if self.is_complete {
            return;
        }
        let RunContext { recorder, clients, .. } = self.supervisor.run;
        // Errors are ignored here, so that they do not hide the error that ended the run.
        if let Some(full) = self.supervisor.cluster.disk_space.full() {
            // The disk with the run directory is full. Skip logs and assertions, as the nodes are not to blame.
            let _ = recorder.record_gap(full.unknown_reason());
            return;
        }
        let _ = self.machine_load.record_if_missing(recorder);
        let _ = self.supervisor.elections.record_ongoing_unsettled_periods();
        let _ = self.record_log_matches();
        let _ = assertions::record(recorder, &self.supervisor.cluster.local_assertions(), clients);
    }
}

/// Executes and records each workload's operations one at a time on the first member, while no faults or clients run.
async fn invoke_serially(
    supervisor: &mut Supervisor<'_>,
    phase: &str,
    operations_of: impl Fn(&dyn Workload) -> Vec<Invocation>,
) -> Result<()> {
    let run = supervisor.run;
    let Some((node, address)) = supervisor.members().into_iter().next() else { return Ok(()) };
    for workload in &run.clients.workloads {
        let invocations = operations_of(&**workload);
        if invocations.is_empty() {
            continue;
        }
        run.progress.set_phase(phase);
        let connector = run.clients.connector(&**workload);
        let mut client = connector.connect(address, run.clients.timeout).await?;
        for invocation in invocations {
            let mut event = invoke_event(run.recorder.next_process_id(), &node, &invocation);
            run.recorder.record(&mut event)?;
            let reply = supervisor.cluster.supervise_during(client.invoke(&invocation)).await?;
            apply_completion(&mut event, reply);
            run.recorder.record(&mut event)?;
            client.fatal_error().cloned().map_or(Ok(()), Err)?;
        }
    }
    Ok(())
}
