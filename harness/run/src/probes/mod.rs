//! Checks at the end of a run that the cluster is available again. A *probe* is a read or update that the harness sends
//! for this purpose, and retries until `timeouts.recovery`. The history records whether it succeeded.
//!
//! Probes run after the *final reads* of all data, because an update could hide a lost write, and a read could repair a
//! replica. Probes are recorded as operations only if the clients have completed none of the same *kind* (such as read
//! or update) since the last fault. If the workload has final reads, update probes are never recorded as operations.

mod former_service;
mod silent_nodes;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use checker::notes::{Probe, Unserved};
use checker::{Function, History, Value};
use itertools::Itertools as _;
use plan::targets::Capability;
use workloads::{Completion, Invocation, OperationKind, Workload};

use crate::clients::slot::NodeEndpoint;
use crate::clients::worker::SharedGenerator;
use crate::clients::{final_transactions, first_drain_operations};
use crate::evidence::draws::OperationSampler;
use crate::evidence::service_log::{WorkloadStats, proves_function_works};
use crate::evidence::workload_history::{
    WorkloadHistory, is_in_keyspace, is_test_command, kinds_to_probe, read_only_invocation,
};
use crate::final_reads::unanswered_reads;
use crate::supervisor::{ProbeClient, RecoveryTimer, RunContext, Supervisor};

/// How many keys of each workload are read again, so that several sets of replicas take part.
const REREAD_KEYS: usize = 8;
/// If the nodes have served clients since the faults, each is tried this many more times after the recovery timeout.
const EXTRA_ROUNDS: usize = 8;

/// Sends the probes of one workload. Its `sampler` draws new operations from the workload's generator.
struct Prober<'a, 'r> {
    run: RunContext<'r>,
    supervisor: &'a mut Supervisor<'r>,
    timer: &'a RecoveryTimer,
    workload: Arc<dyn Workload>,
    history: &'a History,
    workload_history: WorkloadHistory<'a>,
    stats: WorkloadStats,
    client: ProbeClient,
    sampler: OperationSampler,
    /// The nodes to probe, of which at least one must succeed.
    nodes: Vec<NodeEndpoint>,
    /// The cluster members that are not probed, because the suite keeps this workload's clients away from them.
    excluded_nodes: Vec<NodeEndpoint>,
    /// The members that the workload's clients may use.
    client_nodes: BTreeSet<String>,
    /// The nodes that were sent updates to prepare for their last probe. For example, a `cas` needs an earlier write.
    prepared_nodes: BTreeSet<String>,
    /// The nodes that have not answered the probes of this or an earlier workload at all.
    silent_nodes: &'a mut BTreeSet<String>,
    timeout: Duration,
}

/// What a probe sends: an earlier read again, or a new operation of some kind from the workload's generator.
#[derive(Clone, Copy)]
enum ProbeRequest<'a> {
    Reread(&'a Invocation),
    Generate(&'a OperationKind),
    /// A new call of one function, such as `cas`, given as an [`OperationKind::Named`].
    Function(&'a OperationKind),
}

impl<'a> ProbeRequest<'a> {
    fn kind(self) -> &'a OperationKind {
        match self {
            ProbeRequest::Reread(_) => &OperationKind::Read,
            ProbeRequest::Generate(kind) | ProbeRequest::Function(kind) => kind,
        }
    }
}

enum Outcome {
    ServedBy(String),
    Failed(FailedProbe),
    /// The generator has no more operations of that kind.
    NothingToSend,
}

/// The last attempt of a probe that never succeeded.
struct FailedProbe {
    node: String,
    key: String,
    /// The error, or `None` if the node answered but changed nothing, as when a lock is still held.
    error: Option<String>,
}

impl FailedProbe {
    fn describe(&self) -> String {
        format!("{}: {}", self.node, self.error.as_deref().unwrap_or("it changed nothing"))
    }
}

/// Probes every workload. *Requires* that the final reads are over.
pub(crate) async fn probe_availability(
    supervisor: &mut Supervisor<'_>,
    timer: &RecoveryTimer,
    generators: &[SharedGenerator],
) -> Result<()> {
    let run @ RunContext { plan, .. } = supervisor.run;
    let history = &*run.recorder.read_history()?;
    let mut silent_nodes = BTreeSet::new();
    for (index, workload) in run.clients.workloads.clone().into_iter().enumerate() {
        let (mut nodes, mut others) = supervisor.members_by_placement(&plan.suite.workloads[index]);
        let client_nodes = nodes.iter().map(|(name, _)| name.clone()).collect();
        // The leader may have moved away from the nodes that the clients are pinned to.
        if plan.suite.cluster.supports(Capability::Leader) {
            nodes.append(&mut others);
        }
        // A plan's script (a fixed list of operations) is used up by now. Given `None`, the sampler makes a generator.
        let generator = plan.script.is_empty().then(|| Arc::clone(&generators[index]));
        let workload_history = WorkloadHistory::new(&*workload, history);
        let mut kinds = workload_history.kinds();
        // If the clients happened to send no read or no update, find out whether the workload has such operations.
        for kind in [OperationKind::Read, OperationKind::Update] {
            if generator.is_some() && !kinds.contains(&kind) {
                kinds.extend(OperationSampler::new(plan, index, None).sample_kinds_until(&kind));
            }
        }
        // If there were no faults and all kinds of operation still succeed, probe only nodes that have not answered.
        let stats = run.availability.stats_of(&*workload);
        let is_served = |kind| {
            workload_history.succeeded_after_faults(kind)
                && stats.by_kind.get(kind).is_none_or(|series| series.cluster.latest_succeeded)
        };
        let is_known_available = !workload_history.has_faults()
            && !plan.suite.must_recover
            && kinds.iter().all(is_served);
        let mut prober = Prober {
            client: ProbeClient::new(run, timer, run.clients.connector(&*workload)),
            sampler: OperationSampler::new(plan, index, generator),
            run,
            supervisor,
            timer,
            workload,
            history,
            workload_history,
            stats,
            nodes,
            excluded_nodes: others,
            client_nodes,
            prepared_nodes: BTreeSet::new(),
            silent_nodes: &mut silent_nodes,
            timeout: plan.suite.workloads[index].timeout,
        };
        let (reads, kinds) = (prober.earlier_reads(), kinds_to_probe(&kinds));
        if is_known_available {
            prober.probe_silent_nodes(&per_node_requests(&reads, &kinds), |_, _, _| false).await?;
        } else {
            prober.probe_all(&reads, &kinds).await?;
        }
    }
    supervisor.record_crashes()
}

/// Returns the probes to send to each individual node: `reads`, and then new operations of the other `kinds`.
fn per_node_requests<'a>(
    reads: &'a [Invocation],
    kinds: &'a [OperationKind],
) -> Vec<ProbeRequest<'a>> {
    let is_generated = |kind: &&OperationKind| {
        !is_test_command(kind) && (**kind != OperationKind::Read || reads.is_empty())
    };
    let generated = kinds.iter().filter(is_generated).map(ProbeRequest::Generate);
    reads.iter().map(ProbeRequest::Reread).chain(generated).collect()
}

impl Prober<'_, '_> {
    /// Probes reads, then updates, then individual functions and nodes. Stops at the first probe that fails.
    async fn probe_all(&mut self, reads: &[Invocation], kinds: &[OperationKind]) -> Result<()> {
        let has_read = self.workload_history.succeeded_after_faults(&OperationKind::Read);
        self.set_recording(!has_read);
        for read in reads {
            if !self.probe(ProbeRequest::Reread(read)).await? {
                return Ok(());
            }
        }
        if !reads.is_empty() {
            self.record_result(OperationKind::Read.to_string(), None, None)?;
        } else if !has_read
            && kinds.contains(&OperationKind::Read)
            && !self.probe(ProbeRequest::Generate(&OperationKind::Read)).await?
        {
            return Ok(());
        }
        self.read_through_unused_nodes(reads).await?;
        // An Antithesis test command checks its own results, and must not run after a destructive `finally_` command.
        let was_served = |kind: &OperationKind| self.workload_history.succeeded_after_faults(kind);
        let may_run = |kind| {
            !is_test_command(kind)
                || !was_served(kind)
                    && self.workload.hooks().is_none_or(|it| it.final_checks().is_empty())
        };
        let updates =
            kinds.iter().filter(|it| **it != OperationKind::Read && may_run(it)).collect_vec();
        self.set_recording(!updates.iter().all(|it| was_served(it)) && !self.has_final_reads());
        for kind in updates {
            if !self.probe(ProbeRequest::Generate(kind)).await? {
                return Ok(());
            }
        }
        self.probe_functions_and_nodes(&per_node_requests(reads, kinds)).await
    }

    /// Sets whether probes enter the history. They never do in a scripted run, whose written values they would repeat.
    fn set_recording(&mut self, is_wanted: bool) {
        self.client.is_recording = is_wanted && self.run.plan.script.is_empty();
    }

    fn has_final_reads(&self) -> bool {
        let info = self.workload.describe();
        !info.replica_reads(&self.history.keys(info.keyspace)).is_empty()
            || !final_transactions(&*self.workload, self.history).is_empty()
            || !first_drain_operations(&*self.workload, self.history).is_empty()
    }

    /// Returns reads to repeat: first the final reads that no node answered, then some reads that once succeeded.
    fn earlier_reads(&self) -> Vec<Invocation> {
        let reads =
            || self.workload_history.successes().filter(|it| it.kind == OperationKind::Read);
        let plain_read = reads().find(|it| *it.operation.f() == Function::Read);
        let transactions = final_transactions(&*self.workload, self.history);
        let keyspace = &self.workload_history.keyspace;
        let unanswered = unanswered_reads(self.history).into_iter().filter_map(|read| {
            let key = read.key().filter(|key| is_in_keyspace(keyspace, key))?.to_owned();
            // A client need not support replica reads, so an ordinary read takes their place.
            if *read.f() == Function::ReadReplica {
                let ordinary = read_only_invocation(&*self.workload, plain_read?.operation)?;
                return Some(Invocation { key, ..ordinary });
            }
            let is_same =
                |it: &&Invocation| it.key == key && Function::named(it.f.name()) == *read.f();
            read_only_invocation(&*self.workload, read)
                .or_else(|| transactions.iter().find(is_same).cloned())
        });
        let answered = reads().rev().unique_by(|it| it.operation.key());
        let answered =
            answered.filter_map(|it| read_only_invocation(&*self.workload, it.operation));
        unanswered.take(REREAD_KEYS).chain(answered.take(REREAD_KEYS)).collect()
    }

    /// Sends `request` until a node serves it. Returns false, and records why, if none does in time.
    async fn probe(&mut self, request: ProbeRequest<'_>) -> Result<bool> {
        let (kind, operation) = match request {
            ProbeRequest::Reread(read) => (&OperationKind::Read, format!("read of {}", read.key)),
            ProbeRequest::Generate(kind) | ProbeRequest::Function(kind) => (kind, kind.to_string()),
        };
        let mut outcome = self.retry(&self.nodes.clone(), request).await?;
        if matches!(outcome, Outcome::Failed(FailedProbe { error: Some(_), .. })) {
            outcome = self.retry_intermittent(request).await?.unwrap_or(outcome);
        }
        let refusal = match outcome {
            Outcome::NothingToSend => return Ok(true),
            Outcome::Failed(refusal) => refusal,
            Outcome::ServedBy(node) => {
                self.nodes.sort_by_key(|(name, _)| *name != node);
                if matches!(request, ProbeRequest::Generate(_)) {
                    self.record_result(operation, None, None)?;
                }
                return Ok(true);
            }
        };
        self.set_recording(false);
        let served_by = match self.try_each_node(&self.excluded_nodes.clone(), request).await? {
            Outcome::ServedBy(node) => Some(node),
            _ => None,
        };
        // An operation that never worked points to the client or the suite, not to an outage. So does a custom
        // operation that the server also rejected before the faults.
        let has_ever_succeeded = matches!(request, ProbeRequest::Function(_))
            || self.workload_history.has_ever_succeeded(kind);
        if served_by.is_none() && has_ever_succeeded && !self.stats.has_expected_errors(kind) {
            self.record_outage(kind, &refusal)?;
        }
        self.record_result(operation, Some(refusal.describe()), served_by)?;
        Ok(false)
    }

    async fn retry(
        &mut self,
        nodes: &[NodeEndpoint],
        request: ProbeRequest<'_>,
    ) -> Result<Outcome> {
        // Test commands get a single attempt, because `quiesce::slow_start` has retried them already.
        if is_test_command(request.kind()) {
            return self.try_each_node(&nodes[..nodes.len().min(1)], request).await;
        }
        if !self.workload_history.has_faults()
            && !self.workload_history.has_ever_succeeded(request.kind())
        {
            return self.try_each_node(nodes, request).await;
        }
        let mut retries = self.timer.retries(self.supervisor);
        let mut last: Option<FailedProbe> = None;
        loop {
            // Keep a function's last error: in other attempts it may not be generated, or find nothing to change.
            let is_function = matches!(request, ProbeRequest::Function(_));
            let earlier = last.filter(|refusal| is_function && refusal.error.is_some());
            let refusal = match (self.try_each_node(nodes, request).await?, earlier) {
                (Outcome::Failed(refusal), _) if refusal.error.is_some() => refusal,
                (Outcome::Failed(_) | Outcome::NothingToSend, Some(earlier)) => earlier,
                (Outcome::Failed(refusal), None) => refusal,
                (outcome, _) => return Ok(outcome),
            };
            if !retries.wait_to_retry(self.supervisor, &refusal.describe()).await? {
                return Ok(Outcome::Failed(refusal));
            }
            last = Some(refusal);
        }
    }

    /// Retries `request` a few more times if it has succeeded since the faults, and returns any success. Earlier steps
    /// may have left time for only one attempt, which says little about an intermittently slow server.
    async fn retry_intermittent(&mut self, request: ProbeRequest<'_>) -> Result<Option<Outcome>> {
        if is_test_command(request.kind())
            || !self.workload_history.succeeded_after_faults(request.kind())
            || self.supervisor.scheduler.has_seen_crash()
        {
            return Ok(None);
        }
        for _ in 0..EXTRA_ROUNDS {
            let outcome = self.try_each_node(&self.nodes.clone(), request).await?;
            if let Outcome::ServedBy(_) = outcome {
                return Ok(Some(outcome));
            }
        }
        Ok(None)
    }

    /// Sends `request` to one node after the other, until one serves it.
    async fn try_each_node(
        &mut self,
        nodes: &[NodeEndpoint],
        request: ProbeRequest<'_>,
    ) -> Result<Outcome> {
        let mut refusals = Vec::new();
        for node @ (name, _) in nodes {
            let invocation = match request {
                ProbeRequest::Reread(read) => Some(read.clone()),
                ProbeRequest::Generate(kind) => self.sampler.next_of_kind(kind),
                ProbeRequest::Function(function) => self.generate_call(node, function).await?,
            };
            let Some(invocation) = invocation else { break };
            let completion = self.send(node, &invocation).await?;
            if !matches!(request, ProbeRequest::Reread(_)) {
                self.sampler.report_outcome(&invocation, completion.clone());
            }
            let is_evidence = |reply: &Value| match request {
                ProbeRequest::Function(_) => {
                    proves_function_works(&*self.workload, &invocation.f, reply)
                }
                _ => request.kind().is_confirmed_by(&invocation.f, reply),
            };
            let error = match completion {
                Completion::Ok(reply, _) if is_evidence(&reply) => {
                    return Ok(Outcome::ServedBy(name.clone()));
                }
                Completion::Ok(..) => None,
                Completion::Fail(error) | Completion::Info(error) => Some(error),
            };
            refusals.push(FailedProbe { node: name.clone(), key: invocation.key, error });
        }
        // Among errors, report the first: that node served most recently, so its error says more than a follower's.
        let refusal = refusals.into_iter().min_by_key(|it| it.error.is_some());
        Ok(refusal.map_or(Outcome::NothingToSend, Outcome::Failed))
    }

    /// Sends one operation, and keeps supervising the nodes meanwhile.
    async fn send(&mut self, node: &NodeEndpoint, invocation: &Invocation) -> Result<Completion> {
        self.supervisor.cluster.supervise_during(self.client.send(node, invocation)).await?
    }

    /// Records the violation that `must-recover` reports.
    fn record_outage(&self, kind: &OperationKind, refusal: &FailedProbe) -> Result<()> {
        let FailedProbe { node, key, error: Some(error) } = refusal else { return Ok(()) };
        self.run.recorder.record_note(&Unserved {
            node: node.clone(),
            operation: kind.to_string(),
            key: key.clone(),
            error: error.clone(),
        })
    }

    fn record_result(
        &self,
        operation: String,
        error: Option<String>,
        served_by: Option<String>,
    ) -> Result<()> {
        let keyspace = self.workload_history.keyspace.clone();
        self.run.recorder.record_note(&Probe { keyspace, operation, error, served_by })
    }
}
