//! Probes each function that worked before the faults, and each node that served beside another.
//!
//! Probes that follow unrecorded updates stay out of the history.

use anyhow::Result;
use checker::{CorruptValues, Reason};
use cluster::tasks::try_join_all;
use plan::targets::Capability;
use workloads::{Completion, Datatype, Invocation, OperationKind};

use super::{Outcome, Prober, Refusal, Request};
use crate::clients::slot::Node;
use crate::evidence::draws::is_call_of;
use crate::evidence::service_log::OperationSeries;
use crate::supervisor::ProbeClient;

/// How many other updates are sent at most to make a function come up, as a `release` needs an `acquire`.
const PREPARATIONS_MAX: usize = 20;

impl Prober<'_, '_> {
    /// Records `reads` through the nodes that clients might have used and did not. `must-recover` takes their
    /// answers for a recovery, so those must be checked.
    pub(super) async fn read_through_unused_nodes(&mut self, reads: &[Invocation]) -> Result<()> {
        let suite = &self.run.plan.suite;
        let keyspace = self.workload.describe().keyspace;
        let load = suite.workloads.iter().find(|it| it.workload.keyspace() == keyspace);
        let Some(load) = load.filter(|_| suite.must_recover) else { return Ok(()) };
        let (mut unused, _) = self.supervisor.members_by_placement(load);
        unused.retain(|(name, _)| !self.service.all.has_reached(name));
        for node in &unused {
            // The first read is a trial, because a follower's refusal must not look like an outage.
            self.set_recording(false);
            for read in reads.iter().take(1).chain(reads) {
                if !matches!(self.send(node, read).await?, Completion::Ok(..)) {
                    break;
                }
                self.set_recording(true);
            }
        }
        Ok(())
    }

    /// Probes until something is not served. Some node has served each of `requests`.
    pub(super) async fn probe_former_service(&mut self, requests: &[Request<'_>]) -> Result<()> {
        self.set_recording(false);
        let service = self.service.clone();
        let mut requests = requests.to_vec();
        for (kind, series) in service.required() {
            if matches!(kind, OperationKind::Named(_)) && self.workload_history.has_faults() {
                let request = Request::Function(kind);
                if !series.cluster.is_serving && !self.probe(request).await? {
                    return Ok(());
                }
                requests.push(request);
            }
        }
        self.probe_partial_outage().await?;
        let suite = &self.run.plan.suite;
        let serves_everywhere = suite.cluster.supports(Capability::ReplicaReads);
        self.probe_silent_nodes(&requests, |this, node, request| {
            serves_everywhere
                && this.is_worth_asking(node, request)
                && this.must_serve(node, request)
        })
        .await?;
        if serves_everywhere {
            self.probe_each_node(&requests).await
        } else if suite.must_recover {
            let gap = "whether every node serves clients again: only the primary does";
            self.run.recorder.not_checked(gap)
        } else {
            Ok(())
        }
    }

    /// Repeats an update that has only failed since the faults, although others succeeded.
    async fn probe_partial_outage(&mut self) -> Result<()> {
        let Some((outage, failed)) = self.workload_history.partial_outage() else { return Ok(()) };
        let function = OperationKind::Named(failed.f.name().to_owned());
        if self.service.by_kind.get(&function).is_some_and(OperationSeries::has_refusals) {
            let gap = format!("whether all of the cluster recovered: {outage}, as some did before");
            return self.run.recorder.not_checked(gap);
        }
        let (f, key) = (failed.f.clone(), failed.key.clone().unwrap_or_default());
        let update = self.workload.restore(Invocation { f, key, value: failed.argument.clone() });
        let mut retries = self.timer.retries(self.supervisor);
        loop {
            for node in &self.nodes.clone() {
                if let Completion::Ok(..) = self.send(node, &update).await? {
                    return Ok(());
                }
            }
            if !retries.may_retry(self.supervisor, &outage).await? {
                return self.run.recorder.gap(Reason::NotRecovered.because(outage));
            }
        }
    }

    /// Records an outage if a node that must serve keeps refusing one of `requests`.
    async fn probe_each_node(&mut self, requests: &[Request<'_>]) -> Result<()> {
        let mut members = self.supervisor.members();
        if members.len() == 1 {
            return Ok(());
        }
        members.retain(|(name, _)| !self.silent.contains(name));
        let served = self.read_concurrently(&members, requests).await?;
        for (node @ (name, _), served) in members.iter().zip(served) {
            let node = std::slice::from_ref(node);
            let mut may_be_follower = false;
            for &request in &requests[served..] {
                let must_serve = self.must_serve(name, request);
                if !self.is_worth_asking(name, request) || may_be_follower && !must_serve {
                    continue;
                }
                let Outcome::Refused(refusal) = self.try_each(node, request).await? else {
                    continue;
                };
                let error = refusal.error.as_ref();
                if error.is_some_and(|it| it.starts_with(CorruptValues::ERROR_PREFIX)) {
                    // That is recorded as a violation already, and is no outage.
                    return Ok(());
                }
                if let Some(error) = error.filter(|_| !must_serve) {
                    may_be_follower = true;
                    self.run.recorder.not_checked(format!(
                        "whether {name} has recovered: it refuses requests, but may be a follower ({error})"
                    ))?;
                } else if (refusal.error.is_some() || matches!(request, Request::Function(_)))
                    && let Outcome::Refused(refusal @ Refusal { error: Some(_), .. }) =
                        self.retry(node, request).await?
                {
                    self.record_outage(request.kind(), &refusal)?;
                    let operation = format!("{} through {name}", request.kind());
                    return self.record_result(operation, refusal.error, None);
                }
            }
        }
        Ok(())
    }

    /// Sends the reads at the start of `requests` to all `nodes` at once, and returns how many each has served.
    async fn read_concurrently(
        &mut self,
        nodes: &[Node],
        requests: &[Request<'_>],
    ) -> Result<Vec<usize>> {
        let clients = self.run.clients;
        let read_through = |node: &Node| {
            // Starting a process for each node would take longer than the reads.
            let is_wanted = |it| clients.driver.is_direct() && self.is_worth_asking(&node.0, it);
            let reads = requests.iter().map_while(|&request| match request {
                Request::Repeat(read) if is_wanted(request) => Some(read),
                _ => None,
            });
            let reads: Vec<_> = reads.collect();
            let connector = clients.connector(&*self.workload);
            let mut client = ProbeClient::new(self.run, self.timer, connector);
            let node = node.clone();
            async move {
                for (served, read) in reads.iter().enumerate() {
                    if !matches!(client.send(&node, read).await?, Completion::Ok(..)) {
                        return Ok(served);
                    }
                }
                Ok(reads.len())
            }
        };
        let reads = try_join_all(nodes.iter().map(read_through).collect());
        self.supervisor.cluster.supervising(reads).await?
    }

    /// `must-recover` has every node asked for reads and updates. Otherwise a node is asked only for
    /// what it must serve, and was not serving when the clients stopped.
    fn is_worth_asking(&self, node: &str, request: Request<'_>) -> bool {
        if self.run.plan.suite.must_recover && !matches!(request, Request::Function(_)) {
            return true;
        }
        let series = self.service.by_kind.get(request.kind());
        self.service.peers(request.kind()).contains(node)
            && !series.is_some_and(|it| it.through(node).is_serving)
    }

    /// The built-in clients read through any node. Otherwise only the history tells which nodes serve.
    fn must_serve(&self, node: &str, request: Request<'_>) -> bool {
        let is_built_in = self.run.clients.are_built_in && self.run.clients.driver.is_direct();
        is_built_in && matches!(request, Request::Repeat(_))
            || self.service.peers(request.kind()).contains(node)
    }

    /// Returns the generator's next call of `function`, and sends the updates before it to `node`.
    pub(super) async fn draw_function(
        &mut self,
        node: &Node,
        function: &OperationKind,
    ) -> Result<Option<Invocation>> {
        // A custom operation may instead need an untouched key, so attempts alternate on each node.
        let needs_new_key =
            self.workload.describe().datatype == Datatype::Custom && self.prepared.remove(&node.0);
        for _ in (0..PREPARATIONS_MAX).filter(|_| !needs_new_key) {
            self.prepared.insert(node.0.clone());
            let Some(next) = self.sampler.next_of_or_update(function) else { break };
            if is_call_of(&next, function) {
                return Ok(Some(next));
            }
            let completion = self.send(node, &next).await?;
            self.sampler.report(&next, completion.clone());
            if !matches!(completion, Completion::Ok(..)) {
                break;
            }
        }
        Ok(self.sampler.next_of(function))
    }
}
