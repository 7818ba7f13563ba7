//! Probes whether the cluster serves each workload at the end of a run, and records the results.
//!
//! Probes follow the final reads, because an update could overwrite the trace of a lost write, and a
//! read could repair a replica. For the same reason, updates enter the history only if the workload
//! has no final reads. Otherwise a probe is recorded, and so checked, whenever the clients have
//! completed nothing like it since the last fault.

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

use crate::clients::slot::Node;
use crate::clients::worker::SharedGenerator;
use crate::clients::{all_final_reads, final_transactions, start_drain};
use crate::evidence::draws::OperationSampler;
use crate::evidence::service_log::{WorkloadService, shows_function};
use crate::evidence::workload_history::{
    WorkloadHistory, is_in_keyspace, is_test_command, probed_after_faults, repeatable,
};
use crate::final_reads::unanswered_reads;
use crate::supervisor::{ProbeClient, RecoveryTimer, RunContext, Supervisor};

/// How many keys of each workload are read again, so that several sets of replicas take part.
const KEYS: usize = 8;
/// How often the nodes are asked after the deadline, if they have served clients since the faults.
const EXTRA_ROUNDS: usize = 8;

/// The probes of one workload.
struct Prober<'a, 'r> {
    run: RunContext<'r>,
    supervisor: &'a mut Supervisor<'r>,
    timer: &'a RecoveryTimer,
    workload: Arc<dyn Workload>,
    history: &'a History,
    workload_history: WorkloadHistory<'a>,
    service: WorkloadService,
    client: ProbeClient,
    sampler: OperationSampler,
    /// The nodes of which one must serve.
    nodes: Vec<Node>,
    /// The members outside the workload's placement.
    others: Vec<Node>,
    /// The members within the workload's placement.
    placed: BTreeSet<String>,
    /// The nodes whose last probe of a function followed other updates.
    prepared: BTreeSet<String>,
    /// The nodes that the probes of any workload have found silent.
    silent: &'a mut BTreeSet<String>,
    /// The timeout of the workload's clients.
    timeout: Duration,
}

/// What a probe sends.
#[derive(Clone, Copy)]
enum Request<'a> {
    Repeat(&'a Invocation),
    Draw(&'a OperationKind),
    /// A call of the function that an [`OperationKind::Named`] names.
    Function(&'a OperationKind),
}

impl<'a> Request<'a> {
    fn kind(self) -> &'a OperationKind {
        match self {
            Request::Repeat(_) => &OperationKind::Read,
            Request::Draw(kind) | Request::Function(kind) => kind,
        }
    }
}

enum Outcome {
    ServedBy(String),
    Refused(Refusal),
    /// The generator has no more operations of that kind.
    NothingToSend,
}

/// The last attempt of a probe that never succeeded.
struct Refusal {
    node: String,
    key: String,
    /// `None`: the node answered, but changed nothing, as for a lock that is still held.
    error: Option<String>,
}

impl Refusal {
    fn describe(&self) -> String {
        format!("{}: {}", self.node, self.error.as_deref().unwrap_or("it changed nothing"))
    }
}

/// Probes every workload. *Requires* that the final reads are over.
pub(crate) async fn probe_service(
    supervisor: &mut Supervisor<'_>,
    timer: &RecoveryTimer,
    generators: &[SharedGenerator],
) -> Result<()> {
    let run @ RunContext { plan, .. } = supervisor.run;
    let history = &run.recorder.history()?;
    let mut silent = BTreeSet::new();
    for (index, workload) in run.clients.workloads.clone().into_iter().enumerate() {
        let (mut nodes, mut others) = supervisor.members_by_placement(&plan.suite.workloads[index]);
        let placed = nodes.iter().map(|(name, _)| name.clone()).collect();
        // The leader may have moved away from the nodes that the clients are pinned to.
        if plan.suite.cluster.supports(Capability::Leader) {
            nodes.append(&mut others);
        }
        // A script has no operations left.
        let generator = plan.script.is_empty().then(|| Arc::clone(&generators[index]));
        let workload_history = WorkloadHistory::new(&*workload, history);
        let mut kinds = workload_history.kinds();
        for kind in [OperationKind::Read, OperationKind::Update] {
            if generator.is_some() && !kinds.contains(&kind) {
                kinds.extend(OperationSampler::new(plan, index, None).kinds_until(&kind));
            }
        }
        // Without faults there is nothing to recover from, so the clients' last successes are evidence.
        let service = run.service.of(&*workload);
        let is_served = |kind| {
            workload_history.was_served_after_faults(kind)
                && service.by_kind.get(kind).is_none_or(|it| it.cluster.is_serving)
        };
        let has_evidence = !workload_history.has_faults()
            && !plan.suite.must_recover
            && kinds.iter().all(is_served);
        let sampler = OperationSampler::new(plan, index, generator);
        let client = ProbeClient::new(run, timer, run.clients.connector(&*workload));
        let prepared = BTreeSet::new();
        let mut probes = Prober {
            run,
            supervisor,
            timer,
            workload,
            history,
            workload_history,
            service,
            client,
            sampler,
            nodes,
            others,
            placed,
            prepared,
            silent: &mut silent,
            timeout: plan.suite.workloads[index].timeout,
        };
        let (reads, kinds) = (probes.earlier_reads(), probed_after_faults(&kinds));
        if has_evidence {
            probes.probe_silent_nodes(&requests(&reads, &kinds), |_, _, _| false).await?;
        } else {
            probes.probe_all(&reads, &kinds).await?;
        }
    }
    supervisor.record_crashes()
}

/// Returns what single nodes are asked for: `reads`, and then new operations of the other `kinds`.
fn requests<'a>(reads: &'a [Invocation], kinds: &'a [OperationKind]) -> Vec<Request<'a>> {
    let is_drawn = |kind: &&OperationKind| {
        !is_test_command(kind) && (**kind != OperationKind::Read || reads.is_empty())
    };
    let drawn = kinds.iter().filter(is_drawn).map(Request::Draw);
    reads.iter().map(Request::Repeat).chain(drawn).collect()
}

impl Prober<'_, '_> {
    /// Probes until something is not served.
    async fn probe_all(&mut self, reads: &[Invocation], kinds: &[OperationKind]) -> Result<()> {
        let has_read = self.workload_history.was_served_after_faults(&OperationKind::Read);
        self.set_recording(!has_read);
        for read in reads {
            if !self.probe(Request::Repeat(read)).await? {
                return Ok(());
            }
        }
        if !reads.is_empty() {
            self.record_result(OperationKind::Read.to_string(), None, None)?;
        } else if !has_read
            && kinds.contains(&OperationKind::Read)
            && !self.probe(Request::Draw(&OperationKind::Read)).await?
        {
            return Ok(());
        }
        self.read_through_unused_nodes(reads).await?;
        // A test command checks for itself, and may not follow a destructive `finally_`.
        let was_served = |kind: &OperationKind| self.workload_history.was_served_after_faults(kind);
        let may_run = |kind| {
            !is_test_command(kind)
                || !was_served(kind)
                    && self.workload.hooks().is_none_or(|it| it.final_checks().is_empty())
        };
        let updates =
            kinds.iter().filter(|it| **it != OperationKind::Read && may_run(it)).collect_vec();
        self.set_recording(!updates.iter().all(|it| was_served(it)) && !self.has_final_reads());
        for kind in updates {
            if !self.probe(Request::Draw(kind)).await? {
                return Ok(());
            }
        }
        self.probe_former_service(&requests(reads, kinds)).await
    }

    /// A script's history must stay minimal, and its probes repeat values that it has written.
    fn set_recording(&mut self, is_wanted: bool) {
        self.client.is_recording = is_wanted && self.run.plan.script.is_empty();
    }

    fn has_final_reads(&self) -> bool {
        !all_final_reads(&*self.workload, self.history).is_empty()
            || !start_drain(&*self.workload, self.history).is_empty()
    }

    /// Returns reads of data that should be there: first those that no node answered in the final
    /// phase, then some that once succeeded.
    fn earlier_reads(&self) -> Vec<Invocation> {
        let reads =
            || self.workload_history.successes().filter(|it| it.kind == OperationKind::Read);
        let plain_read = reads().find(|it| it.operation.f == Function::Read);
        let transactions = final_transactions(&*self.workload, self.history);
        let keyspace = &self.workload_history.keyspace;
        let unanswered = unanswered_reads(self.history).into_iter().filter_map(|read| {
            let key = read.key.clone().filter(|key| is_in_keyspace(keyspace, key))?;
            // A client need not support replica reads, so an ordinary read takes their place.
            if read.f == Function::ReadReplica {
                let ordinary = repeatable(&*self.workload, plain_read?.operation)?;
                return Some(Invocation { key, ..ordinary });
            }
            let is_same =
                |it: &&Invocation| it.key == key && Function::named(it.f.name()) == read.f;
            repeatable(&*self.workload, read).or_else(|| transactions.iter().find(is_same).cloned())
        });
        let answered = reads().rev().unique_by(|it| &it.operation.key);
        let answered = answered.filter_map(|it| repeatable(&*self.workload, it.operation));
        unanswered.take(KEYS).chain(answered.take(KEYS)).collect()
    }

    /// Sends `request` until a node serves it. Returns false, and records why, if none does in time.
    async fn probe(&mut self, request: Request<'_>) -> Result<bool> {
        let (kind, operation) = match request {
            Request::Repeat(read) => (&OperationKind::Read, format!("read of {}", read.key)),
            Request::Draw(kind) | Request::Function(kind) => (kind, kind.to_string()),
        };
        let mut outcome = self.retry(&self.nodes.clone(), request).await?;
        if matches!(outcome, Outcome::Refused(Refusal { error: Some(_), .. })) {
            outcome = self.retry_intermittent(request).await?.unwrap_or(outcome);
        }
        let refusal = match outcome {
            Outcome::NothingToSend => return Ok(true),
            Outcome::Refused(refusal) => refusal,
            Outcome::ServedBy(node) => {
                self.nodes.sort_by_key(|(name, _)| *name != node);
                if matches!(request, Request::Draw(_)) {
                    self.record_result(operation, None, None)?;
                }
                return Ok(true);
            }
        };
        self.set_recording(false);
        let served_by = match self.try_each(&self.others.clone(), request).await? {
            Outcome::ServedBy(node) => Some(node),
            _ => None,
        };
        // What has never worked says more about the client or the suite than about recovery. So does
        // a custom operation that the healthy server refused too.
        let has_worked =
            matches!(request, Request::Function(_)) || self.workload_history.has_worked(kind);
        if served_by.is_none() && has_worked && !self.service.is_refused_by_design(kind) {
            self.record_outage(kind, &refusal)?;
        }
        self.record_result(operation, Some(refusal.describe()), served_by)?;
        Ok(false)
    }

    async fn retry(&mut self, nodes: &[Node], request: Request<'_>) -> Result<Outcome> {
        // `slow_start` has repeated the drivers of a template already.
        if is_test_command(request.kind()) {
            return self.try_each(&nodes[..nodes.len().min(1)], request).await;
        }
        if !self.workload_history.has_faults() && !self.workload_history.has_worked(request.kind())
        {
            return self.try_each(nodes, request).await;
        }
        let mut retries = self.timer.retries(self.supervisor);
        let mut last: Option<Refusal> = None;
        loop {
            // Between its errors, a broken function may not come up, or find nothing to change.
            let error =
                last.filter(|it| it.error.is_some() && matches!(request, Request::Function(_)));
            let refusal = match (self.try_each(nodes, request).await?, error) {
                (
                    Outcome::NothingToSend | Outcome::Refused(Refusal { error: None, .. }),
                    Some(it),
                )
                | (Outcome::Refused(it), _) => it,
                (outcome, _) => return Ok(outcome),
            };
            if !retries.may_retry(self.supervisor, &refusal.describe()).await? {
                return Ok(Outcome::Refused(refusal));
            }
            last = Some(refusal);
        }
    }

    /// Gives a cluster that has served `request` since the faults a few more rounds, and returns a success.
    /// Other steps may have left time for only one, which says little about a server that is slow at times.
    async fn retry_intermittent(&mut self, request: Request<'_>) -> Result<Option<Outcome>> {
        if is_test_command(request.kind())
            || !self.workload_history.was_served_after_faults(request.kind())
            || self.supervisor.scheduler.has_seen_crash()
        {
            return Ok(None);
        }
        for _ in 0..EXTRA_ROUNDS {
            let outcome = self.try_each(&self.nodes.clone(), request).await?;
            if let Outcome::ServedBy(_) = outcome {
                return Ok(Some(outcome));
            }
        }
        Ok(None)
    }

    /// Sends `request` to one node after the other, until one serves it.
    async fn try_each(&mut self, nodes: &[Node], request: Request<'_>) -> Result<Outcome> {
        let mut refusals = Vec::new();
        for node @ (name, _) in nodes {
            let invocation = match request {
                Request::Repeat(read) => Some(read.clone()),
                Request::Draw(kind) => self.sampler.next_of(kind),
                Request::Function(function) => self.draw_function(node, function).await?,
            };
            let Some(invocation) = invocation else { break };
            let completion = self.send(node, &invocation).await?;
            if !matches!(request, Request::Repeat(_)) {
                self.sampler.report(&invocation, completion.clone());
            }
            let is_evidence = |reply: &Value| match request {
                Request::Function(_) => shows_function(&*self.workload, &invocation.f, reply),
                _ => request.kind().is_shown_by(&invocation.f, reply),
            };
            let error = match completion {
                Completion::Ok(reply, _) if is_evidence(&reply) => {
                    return Ok(Outcome::ServedBy(name.clone()));
                }
                Completion::Ok(..) => None,
                Completion::Fail(error) | Completion::Info(error) => Some(error),
            };
            refusals.push(Refusal { node: name.clone(), key: invocation.key, error });
        }
        // The first node is the one that served last, so its error says more than a follower's.
        let refusal = refusals.into_iter().min_by_key(|it| it.error.is_some());
        Ok(refusal.map_or(Outcome::NothingToSend, Outcome::Refused))
    }

    /// Sends one operation, and keeps supervising the nodes meanwhile.
    async fn send(&mut self, node: &Node, invocation: &Invocation) -> Result<Completion> {
        self.supervisor.cluster.supervising(self.client.send(node, invocation)).await?
    }

    /// Records the violation that `must-recover` reports.
    fn record_outage(&self, kind: &OperationKind, refusal: &Refusal) -> Result<()> {
        let Refusal { node, key, error: Some(error) } = refusal else { return Ok(()) };
        self.run.recorder.note(&Unserved {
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
        self.run.recorder.note(&Probe { keyspace, operation, error, served_by })
    }
}
