//! Waits for servers that look ready after a fault but still reject requests, for example while they replay a log.
//! Otherwise the *final reads*, which read all data at the end of a run, would get no answer from them.
//! We poll with reads that stay out of the history. We prefer reads of a node's own copy, which trigger no read repair.
//! Queues and *drivers* (the user's load programs, in Antithesis's format) have no read without side effects. For them
//! we poll with operations that overwrite nothing, and record these in the history.

use anyhow::Result;
use checker::{Function, History};
use itertools::Itertools as _;
use plan::targets::Capability;
use workloads::{Completion, Invocation, OperationKind, Workload};

use crate::clients::local_reads::{NOT_A_REPLICA, NOT_SUPPORTED};
use crate::clients::slot::NodeEndpoint;
use crate::clients::worker::SharedGenerator;
use crate::clients::{final_transactions, first_drain_operations, needs_all_replicas};
use crate::evidence::draws::OperationSampler;
use crate::evidence::workload_history::{WorkloadHistory, read_only_invocation};
use crate::supervisor::{ProbeClient, RecoveryTimer, RunContext, Supervisor};

/// Waits until the nodes that the final reads need respond, for at most `timeouts.recovery`.
pub(crate) async fn await_responsive_nodes(
    supervisor: &mut Supervisor<'_>,
    timer: &mut RecoveryTimer,
    generators: &[SharedGenerator],
) -> Result<()> {
    let run = supervisor.run;
    if run.plan.faults.is_empty() || !run.plan.suite.expects_recovery() {
        return Ok(());
    }
    supervisor.replace_corrupted_disks().await?;
    let history = run.recorder.read_history()?;
    let mut poller = ReadinessPoller { run, supervisor, timer, generators };
    // A plan's script lists the only operations that the run may record. Such a run is always polled with reads.
    let (driver, is_scripted) = (OperationKind::Driver, !run.plan.script.is_empty());
    for (index, workload) in run.clients.workloads.iter().enumerate() {
        let workload_history = WorkloadHistory::new(&**workload, &history);
        // A *drain* empties a queue or log at the end of a run.
        let has_final_drain = !first_drain_operations(&**workload, &history).is_empty();
        let runs_drivers = !is_scripted && workload_history.kinds().contains(&driver);
        if runs_drivers && !workload_history.succeeded_after_faults(&driver) {
            poller.await_success(index, &driver).await?;
        } else if !is_scripted
            && has_final_drain
            && workload_history.nodes_answering_after_faults().is_empty()
        {
            // Poll with enqueues (updates). A timed-out dequeue may take a message, which would hide a real loss.
            poller.await_success(index, &OperationKind::Update).await?;
        } else {
            poller.await_reads(&**workload, &workload_history, &history).await?;
        }
    }
    Ok(())
}

struct ReadinessPoller<'a, 'r> {
    run: RunContext<'r>,
    supervisor: &'a mut Supervisor<'r>,
    timer: &'a mut RecoveryTimer,
    generators: &'a [SharedGenerator],
}

impl ReadinessPoller<'_, '_> {
    /// Sends new operations of `kind` from the workload with this `index`, until one succeeds or time runs out.
    async fn await_success(&mut self, index: usize, kind: &OperationKind) -> Result<()> {
        let mut sampler =
            OperationSampler::new(self.run.plan, index, Some(self.generators[index].clone()));
        let connector = self.run.clients.connector(&*self.run.clients.workloads[index]);
        let mut client = ProbeClient::new(self.run, self.timer, connector);
        client.is_recording = true;
        let (client_nodes, other_nodes) =
            self.supervisor.members_by_placement(&self.run.plan.suite.workloads[index]);
        let has_leader = self.run.plan.suite.cluster.supports(Capability::Leader);
        let mut retries = self.timer.retries(self.supervisor);
        // The leader may have moved to a node that the workload's clients do not use.
        let nodes = client_nodes.iter().chain(other_nodes.iter().filter(|_| has_leader));
        for node @ (name, _) in nodes.cycle() {
            let Some(invocation) = sampler.next_of_kind(kind) else { break };
            let completion =
                self.supervisor.cluster.supervise_during(client.send(node, &invocation)).await??;
            sampler.report_outcome(&invocation, completion.clone());
            // A driver that fails has found a violation, so it is not retried.
            let found_violation =
                matches!((&completion, kind), (Completion::Fail(_), OperationKind::Driver));
            let (Completion::Fail(error) | Completion::Info(error)) = completion else { break };
            let error = format!("{name}: {error}");
            if found_violation || !retries.wait_to_retry(self.supervisor, &error).await? {
                break;
            }
        }
        self.timer.observe_latency(client.last_latency);
        Ok(())
    }

    /// Polls with reads until some node answers, or until all do if the checkers need every replica.
    async fn await_reads(
        &mut self,
        workload: &dyn Workload,
        workload_history: &WorkloadHistory<'_>,
        history: &History,
    ) -> Result<()> {
        let serving = workload_history.nodes_answering_after_faults();
        let members = self.supervisor.members();
        let (answering, silent): (Vec<_>, Vec<_>) =
            members.iter().cloned().partition(|(name, _)| serving.contains(&**name));
        let needs_all = needs_all_replicas(workload);
        if silent.is_empty() || !needs_all && !answering.is_empty() {
            return Ok(());
        }
        let info = workload.describe();
        let mut reads = info.replica_reads(&history.keys(info.keyspace));
        reads.truncate(1);
        if let Some(read) = reads.first_mut() {
            let local_read = [read.clone()];
            let nodes = [answering, silent.clone()].concat();
            let supports_local_reads = self.await_any_answer(workload, &nodes, &local_read).await?;
            if supports_local_reads {
                for node in silent.into_iter().filter(|_| needs_all) {
                    self.await_any_answer(workload, &[node], &local_read).await?;
                }
                return Ok(());
            }
            // The client cannot read a node's own copy, so make the operation's function (`f`) an ordinary read.
            read.f = Function::Read;
        }
        if serving.is_empty() {
            reads.extend(final_transactions(workload, history).into_iter().take(1));
            let mut successes = workload_history.successes();
            reads.extend(successes.find_map(|it| read_only_invocation(workload, it.operation)));
            self.await_any_answer(workload, &members, &reads).await?;
        }
        Ok(())
    }

    /// Polls until one of `nodes` answers one of `reads`, or time runs out. Returns false only if the client does not
    /// support reads of a node's own copy.
    async fn await_any_answer(
        &mut self,
        workload: &dyn Workload,
        nodes: &[NodeEndpoint],
        reads: &[Invocation],
    ) -> Result<bool> {
        let mut client =
            ProbeClient::new(self.run, self.timer, self.run.clients.final_connector(workload));
        let mut retries = self.timer.retries(self.supervisor);
        loop {
            let mut last_error = None;
            for (node @ (name, _), read) in nodes.iter().cartesian_product(reads) {
                let reply =
                    self.supervisor.cluster.supervise_during(client.send(node, read)).await??;
                let (Completion::Fail(error) | Completion::Info(error)) = reply else {
                    self.timer.observe_latency(client.last_latency);
                    return Ok(true);
                };
                if read.f == Function::ReadReplica && error.starts_with(NOT_SUPPORTED) {
                    return Ok(false);
                }
                if self.supervisor.cluster.is_running_or_restarting(name)
                    && ![NOT_A_REPLICA, NOT_SUPPORTED].iter().any(|it| error.starts_with(it))
                {
                    last_error = Some(format!("{name}: {error}"));
                }
            }
            // Do not wait during an unfinished membership change: its node answers only once `quiesce` completes it.
            let error = last_error.filter(|_| !self.supervisor.scheduler.has_overdue_fault());
            let Some(error) = error else { return Ok(true) };
            if !retries.wait_to_retry(self.supervisor, &error).await? {
                return Ok(true);
            }
        }
    }
}
