//! Sends *probes*: single operations that the harness itself sends to chosen nodes, to see whether they have recovered.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use checker::CorruptValues;
use checker::notes::CorruptValue;
use tokio::time::Instant;
use workloads::{BrokenClient, Client, Completion, Connector, Invocation};

use crate::clients::slot::NodeEndpoint;
use crate::clients::worker::{apply_completion, invoke_event};
use crate::evidence::silence::RequestFailure;
use crate::history::recorder::Recorder;
use crate::supervisor::{RecoveryTimer, RunContext};

/// Sends the probes of one workload, and keeps one connection for each node name.
pub(crate) struct ProbeClient {
    connector: Arc<dyn Connector>,
    connections: BTreeMap<String, Box<dyn Client>>,
    /// Doubles after each timeout, up to `timeout_max`, so that a slow server can succeed.
    timeout: Duration,
    timeout_max: Duration,
    pub(crate) last_latency: Duration, // Only successful operations count.
    /// How the last operation failed. The value is meaningless if that operation succeeded.
    pub(crate) last_failure: RequestFailure,
    recorder: Recorder,
    /// Whether probes are recorded in the history. Even if they are not, a reply with a corrupt value is recorded.
    pub(crate) is_recording: bool,
}

impl ProbeClient {
    pub(crate) fn new(
        run: RunContext<'_>,
        timer: &RecoveryTimer,
        connector: Arc<dyn Connector>,
    ) -> ProbeClient {
        let suite = &run.plan.suite;
        let workload_timeouts = suite.workloads.iter().map(|workload| workload.timeout);
        // The first timeout is the longest of the clients' timeouts, and at least twice the slowest first reply of a
        // node after the faults. If the nodes' time to recover is already over, there is no time to double the timeout
        // step by step, so it also starts at no less than a tenth of the recovery timeout.
        let is_late = timer.elapsed() >= suite.recovery_timeout();
        let late_timeout = is_late.then(|| suite.recovery_timeout() / 10);
        let timeouts = workload_timeouts.chain(late_timeout).chain([timer.slowest_answer * 2]);
        ProbeClient {
            connector,
            connections: BTreeMap::new(),
            timeout: timeouts.fold(run.clients.timeout, Duration::max),
            timeout_max: suite.recovery_timeout() / 4,
            last_latency: Duration::ZERO,
            last_failure: RequestFailure::ErrorReply,
            recorder: run.recorder.clone(),
            is_recording: false,
        }
    }

    /// Sends one operation. If connecting fails, returns `Completion::Fail` and records nothing in the history.
    pub(crate) async fn send(
        &mut self,
        node: &NodeEndpoint,
        invocation: &Invocation,
    ) -> Result<Completion> {
        let start = Instant::now();
        let completion = self.invoke(node, invocation).await?;
        if !matches!(completion, Completion::Ok(..)) && start.elapsed() >= self.timeout {
            self.timeout = self.timeout.max(self.timeout_max.min(self.timeout * 2));
            self.connections.clear();
        }
        Ok(completion)
    }

    async fn invoke(&mut self, node: &NodeEndpoint, invocation: &Invocation) -> Result<Completion> {
        let (name, address) = node;
        let start = Instant::now();
        let mut client = match self.connections.remove(name) {
            Some(client) => client,
            None => match self.connector.connect(*address, self.timeout).await {
                Ok(client) => client,
                Err(error) => {
                    // A `BrokenClient` is a failure of the client itself, not of the node, and aborts the run.
                    BrokenClient::from_connect_error(&error).cloned().map_or(Ok(()), Err)?;
                    self.last_failure = self.classify_failure(start, /* has_reply */ false);
                    return Ok(Completion::Fail(error.to_string()));
                }
            },
        };
        if client.is_read_only() && !invocation.is_read_only() {
            self.last_failure = RequestFailure::ErrorReply;
            return Ok(Completion::Fail("it is a replica".to_owned()));
        }
        let recorder = self.is_recording.then_some(&self.recorder);
        let process = recorder.map_or(0, Recorder::next_process_id); // Without a recorder, the id is unused.
        let mut event = invoke_event(process, name, invocation);
        recorder.iter().try_for_each(|recorder| recorder.record(&mut event))?;
        let start = Instant::now();
        let completion = client.invoke(invocation).await;
        // The node has replied if the connection still works, or if its refusal makes the client try another node.
        self.last_failure =
            self.classify_failure(start, client.is_usable() || client.should_switch_node());
        apply_completion(&mut event, completion.clone());
        recorder.iter().try_for_each(|recorder| recorder.record(&mut event))?;
        let corruption = event.error.filter(|error| error.starts_with(CorruptValues::ERROR_PREFIX));
        if let Some(error) = corruption.filter(|_| !self.is_recording) {
            self.recorder.record_note(&CorruptValue {
                node: name.clone(),
                operation: invocation.f.name().to_owned(),
                key: invocation.key.clone(),
                error,
            })?;
        }
        client.fatal_error().cloned().map_or(Ok(()), Err)?;
        // Reuse the connection only after a success, because a new one may work where this one keeps failing.
        if client.is_usable() && matches!(completion, Completion::Ok(..)) {
            self.last_latency = start.elapsed();
            self.connections.insert(name.clone(), client);
        }
        Ok(completion)
    }

    /// Classifies a failure. The elapsed time takes precedence, because a client may report its timeout as a reply.
    fn classify_failure(&self, start: Instant, has_reply: bool) -> RequestFailure {
        if start.elapsed() >= self.timeout {
            return RequestFailure::TimedOut;
        }
        if has_reply { RequestFailure::ErrorReply } else { RequestFailure::ConnectionLost }
    }
}
