//! Checks at the end of a run that every function (such as `cas`) and every node that worked before the faults works
//! again. A *probe* is a request that the harness sends for this purpose. Successful probes usually stay out of the
//! history, because they may read writes that the checkers have not seen. A node that refuses a probe may just be a
//! follower, so a refusal is an outage only if `must_serve` says that the node has to answer.

use anyhow::Result;
use checker::{CorruptValues, Reason};
use cluster::tasks::try_join_all;
use plan::targets::Capability;
use workloads::{Completion, Datatype, Invocation, OperationKind};

use super::{FailedProbe, Outcome, ProbeRequest, Prober};
use crate::clients::slot::NodeEndpoint;
use crate::evidence::draws::is_call_of;
use crate::evidence::service_log::OperationSeries;
use crate::supervisor::ProbeClient;

/// How many other updates may be sent before the generator yields the wanted call: a `release` needs an `acquire`.
const SETUP_UPDATES_MAX: usize = 20;

impl Prober<'_, '_> {
    /// If the suite sets `must-recover`, sends `reads` to the nodes that clients could have used but never did. The
    /// answers are proof of recovery, so they are recorded in the history, where the checkers verify them.
    pub(super) async fn read_through_unused_nodes(&mut self, reads: &[Invocation]) -> Result<()> {
        let suite = &self.run.plan.suite;
        let keyspace = self.workload.describe().keyspace;
        let config = suite.workloads.iter().find(|config| config.workload.keyspace() == keyspace);
        let Some(config) = config.filter(|_| suite.must_recover) else { return Ok(()) };
        let (mut unused, _off_limits) = self.supervisor.members_by_placement(config);
        unused.retain(|(name, _)| !self.stats.all.was_sent_to(name));
        for node in &unused {
            // Send the first read once without recording it, so that a follower's refusal does not look like an outage.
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

    /// Probes each function, then each node, until a probe fails. Each of `requests` has already succeeded somewhere.
    pub(super) async fn probe_functions_and_nodes(
        &mut self,
        requests: &[ProbeRequest<'_>],
    ) -> Result<()> {
        self.set_recording(false);
        let stats = self.stats.clone();
        let mut requests = requests.to_vec();
        for (kind, outcomes) in stats.required_kinds() {
            // These kinds of operation worked before the faults. `Named` is one function, such as `cas`.
            if matches!(kind, OperationKind::Named(_)) && self.workload_history.has_faults() {
                let request = ProbeRequest::Function(kind);
                let has_recovered =
                    outcomes.cluster.latest_succeeded || self.probe(request).await?;
                if !has_recovered {
                    return Ok(());
                }
                requests.push(request);
            }
        }
        self.probe_partial_outage().await?;
        let suite = &self.run.plan.suite;
        let all_nodes_serve = suite.cluster.supports(Capability::ReplicaReads); // Otherwise only the primary does.
        // Look for nodes that do not answer at all. The closure skips the requests that `probe_each_node` sends below.
        self.probe_silent_nodes(&requests, |this, node, request| {
            all_nodes_serve && this.needs_probe(node, request) && this.must_serve(node, request)
        })
        .await?;
        if all_nodes_serve {
            self.probe_each_node(&requests).await
        } else if suite.must_recover {
            let subject = "whether every node serves clients again: only the primary does";
            self.run.recorder.record_unchecked(subject)
        } else {
            Ok(())
        }
    }

    /// Retries an update that has failed ever since the faults while other updates succeed, as when one shard is down.
    async fn probe_partial_outage(&mut self) -> Result<()> {
        let Some((outage, failed)) = self.workload_history.partial_outage() else { return Ok(()) };
        let function = OperationKind::Named(failed.f().name().to_owned());
        let series = self.stats.by_kind.get(&function);
        if series.is_some_and(OperationSeries::had_errors_before_faults) {
            let subject =
                format!("whether all of the cluster recovered: {outage}, as some did before");
            return self.run.recorder.record_unchecked(subject);
        }
        let (f, key) = (failed.f().clone(), failed.key().unwrap_or_default().to_owned());
        // `restore` rebuilds the request as the generator made it, from the form that the history records.
        let update = self.workload.restore(Invocation { f, key, value: failed.argument() });
        let mut retries = self.timer.retries(self.supervisor);
        loop {
            for node in &self.nodes.clone() {
                if let Completion::Ok(..) = self.send(node, &update).await? {
                    return Ok(());
                }
            }
            if !retries.wait_to_retry(self.supervisor, &outage).await? {
                return self.run.recorder.record_gap(Reason::NotRecovered.because(outage));
            }
        }
    }

    /// Sends `requests` to each member, and records an outage if a node that must serve one keeps rejecting it.
    async fn probe_each_node(&mut self, requests: &[ProbeRequest<'_>]) -> Result<()> {
        let mut members = self.supervisor.members();
        if members.len() == 1 {
            return Ok(());
        }
        members.retain(|(name, _)| !self.silent_nodes.contains(name));
        let served_counts = self.read_concurrently(&members, requests).await?;
        for (node @ (name, _), served_count) in members.iter().zip(served_counts) {
            let node = std::slice::from_ref(node);
            let mut may_be_follower = false;
            for &request in &requests[served_count..] {
                let must_serve = self.must_serve(name, request);
                if !self.needs_probe(name, request) || may_be_follower && !must_serve {
                    continue;
                }
                let Outcome::Failed(refusal) = self.try_each_node(node, request).await? else {
                    continue;
                };
                let error = refusal.error.as_ref();
                if error.is_some_and(|error| error.starts_with(CorruptValues::ERROR_PREFIX)) {
                    // A corrupt value is already recorded as a violation, so do not also report it as an outage.
                    return Ok(());
                }
                if let Some(error) = error.filter(|_| !must_serve) {
                    may_be_follower = true;
                    self.run.recorder.record_unchecked(format!(
                        "whether {name} has recovered: it refuses requests, but may be a follower ({error})"
                    ))?;
                } else if (refusal.error.is_some() || matches!(request, ProbeRequest::Function(_)))
                    && let Outcome::Failed(refusal @ FailedProbe { error: Some(_), .. }) =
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

    /// Sends the leading reads of `requests` to all `nodes` at once, and returns how many succeeded on each node.
    async fn read_concurrently(
        &mut self,
        nodes: &[NodeEndpoint],
        requests: &[ProbeRequest<'_>],
    ) -> Result<Vec<usize>> {
        let clients = self.run.clients;
        let read_through = |node: &NodeEndpoint| {
            // Only in-process ("direct") clients do this: starting a process per node would outlast the reads.
            let is_wanted = |it| clients.driver.is_direct() && self.needs_probe(&node.0, it);
            let reads = requests.iter().map_while(|&request| match request {
                ProbeRequest::Reread(read) if is_wanted(request) => Some(read),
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
        self.supervisor.cluster.supervise_during(reads).await?
    }

    /// Whether to send `request` to `node`. With `must-recover`, every node gets the reads and updates. Otherwise, only
    /// a node that served this kind before the faults does, unless its latest such request succeeded.
    fn needs_probe(&self, node: &str, request: ProbeRequest<'_>) -> bool {
        if self.run.plan.suite.must_recover && !matches!(request, ProbeRequest::Function(_)) {
            return true;
        }
        let series = self.stats.by_kind.get(request.kind());
        self.stats.peers(request.kind()).contains(node)
            && !series.is_some_and(|it| it.on_node(node).latest_succeeded)
    }

    /// Whether a rejection is an outage. Built-in clients can read from any node; otherwise only `peers` must serve.
    fn must_serve(&self, node: &str, request: ProbeRequest<'_>) -> bool {
        let is_built_in = self.run.clients.are_built_in && self.run.clients.driver.is_direct();
        is_built_in && matches!(request, ProbeRequest::Reread(_))
            || self.stats.peers(request.kind()).contains(node)
    }

    /// Returns the generator's next call of `function`, after sending the updates that it generates first to `node`.
    pub(super) async fn generate_call(
        &mut self,
        node: &NodeEndpoint,
        function: &OperationKind,
    ) -> Result<Option<Invocation>> {
        // A custom operation may need an untouched key instead, so every other attempt on a node skips the updates.
        let needs_new_key = self.workload.describe().datatype == Datatype::Custom
            && self.prepared_nodes.remove(&node.0);
        for _ in (0..SETUP_UPDATES_MAX).filter(|_| !needs_new_key) {
            self.prepared_nodes.insert(node.0.clone());
            let Some(next) = self.sampler.next_call_or_update(function) else { break };
            if is_call_of(&next, function) {
                return Ok(Some(next));
            }
            let completion = self.send(node, &next).await?;
            self.sampler.report_outcome(&next, completion.clone());
            if !matches!(completion, Completion::Ok(..)) {
                break;
            }
        }
        Ok(self.sampler.next_of_kind(function))
    }
}
