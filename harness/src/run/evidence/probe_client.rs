//! Sends single operations to chosen nodes, and paces the retries of those that fail.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use checker::{CorruptValues, Kind};
use serde_json::json;
use tokio::time::{Instant, sleep};
use workloads::{BrokenClient, Client, Completion, Connector, Invocation};

use crate::cluster::starvation::{Counts, longest_wait};
use crate::run::Conductor;
use crate::run::nemesis::record_event;
use crate::run::recorder::Recorder;
use crate::run::rest::extension;
use crate::run::seat::Node;
use crate::run::worker::{complete, invoked};

const PAUSE_MIN: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// A longer wait is announced.
const SILENT_WAIT_MAX: Duration = Duration::from_secs(2);

/// The connections of one workload's probes.
pub(super) struct ProbeClient {
    connector: Arc<dyn Connector>,
    connections: BTreeMap<String, Box<dyn Client>>,
    /// Doubles after each timeout, up to `timeout_max`, so that a slow server can succeed.
    timeout: Duration,
    timeout_max: Duration,
    /// The latency of the last successful operation.
    pub(super) latency: Duration,
    recorder: Recorder,
    /// Whether operations enter the history. A corrupt value is reported in any case.
    pub(super) is_recording: bool,
}

impl ProbeClient {
    /// Sends one operation. A failure to connect is a failure of the operation, but is not recorded.
    pub(super) async fn send(
        &mut self,
        node: &Node,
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

    async fn invoke(
        &mut self,
        (name, address): &Node,
        invocation: &Invocation,
    ) -> Result<Completion> {
        let mut client = match self.connections.remove(name) {
            Some(client) => client,
            None => match self.connector.connect(*address, self.timeout).await {
                Ok(client) => client,
                Err(error) => {
                    BrokenClient::of(&error).cloned().map_or(Ok(()), Err)?;
                    return Ok(Completion::Fail(error.to_string()));
                }
            },
        };
        if client.is_read_only() && !invocation.is_read_only() {
            return Ok(Completion::Fail("it is a replica".to_owned()));
        }
        let recorder = self.is_recording.then_some(&self.recorder);
        let process = recorder.map_or(0, Recorder::fresh_process);
        let mut event = invoked(process, name, invocation);
        recorder.iter().try_for_each(|it| it.record(&mut event))?;
        let start = Instant::now();
        let completion = client.invoke(invocation).await;
        complete(&mut event, completion.clone());
        recorder.iter().try_for_each(|it| it.record(&mut event))?;
        let is_corrupt =
            event.error.as_ref().is_some_and(|it| it.starts_with(CorruptValues::ERROR_PREFIX));
        if is_corrupt && !self.is_recording {
            let note =
                json!({"node": name, "operation": event.f, "key": event.key, "error": event.error});
            record_event(
                &self.recorder,
                Kind::Info,
                "corrupt-value",
                serde_json::from_value(note)?,
            )?;
        }
        client.broken().cloned().map_or(Ok(()), Err)?;
        // A new connection may succeed where this one keeps failing.
        if client.is_usable() && matches!(completion, Completion::Ok(..)) {
            self.latency = start.elapsed();
            self.connections.insert(name.clone(), client);
        }
        Ok(completion)
    }
}

/// The state of one loop that waits for the cluster to recover.
pub(in crate::run) struct Retries {
    start: Instant,
    deadline: Instant,
    was_announced: bool,
    /// How long the nodes had waited for a CPU when the deadline was set.
    waits: Counts,
    extended_by: Duration,
}

impl Conductor<'_> {
    pub(super) fn probe_client(&self, connector: Arc<dyn Connector>) -> ProbeClient {
        let suite = &self.plan.suite;
        let timeouts = suite.workloads.iter().map(|load| load.timeout);
        // After the deadline there is no time for a slow server's timeout to grow step by step.
        let is_late = self.recovery_start.elapsed() >= suite.recovery_timeout();
        let late = is_late.then(|| suite.recovery_timeout() / 10);
        let timeouts = timeouts.chain(late).chain([self.slowest_answer * 2]);
        ProbeClient {
            connector,
            connections: BTreeMap::new(),
            timeout: timeouts.fold(self.clients.timeout, Duration::max),
            timeout_max: suite.recovery_timeout() / 4,
            latency: Duration::ZERO,
            recorder: self.recorder.clone(),
            is_recording: false,
        }
    }

    /// Begins a wait. All waits share `timeouts.recovery`, which counts from the end of the planned phases.
    /// Other steps may have used that up, so each wait gets at least a tenth.
    pub(in crate::run) fn retries(&self) -> Retries {
        let (start, timeout) = (Instant::now(), self.plan.suite.recovery_timeout());
        let deadline = (self.recovery_start + timeout).max(start + timeout / 10);
        Retries {
            start,
            deadline,
            was_announced: false,
            waits: self.cluster.waits(),
            extended_by: Duration::ZERO,
        }
    }

    /// Pauses after `error`, and returns whether to try again. A crash has decided the verdict, and
    /// so ends all waiting.
    pub(in crate::run) async fn may_retry(
        &mut self,
        retries: &mut Retries,
        error: &str,
    ) -> Result<bool> {
        self.record_crashes()?;
        if Instant::now() >= retries.deadline {
            // As in the phase `quiesce`, the nodes get back the time that they have waited for a CPU.
            let before = std::mem::replace(&mut retries.waits, self.cluster.waits());
            let waited = longest_wait(&before, &retries.waits);
            let more = extension(self.plan.suite.recovery_timeout(), retries.extended_by, waited)
                .unwrap_or_default();
            (retries.deadline, retries.extended_by) =
                (Instant::now() + more, retries.extended_by + more);
        }
        let left = retries.deadline.saturating_duration_since(Instant::now());
        if left.is_zero() || self.nemesis.has_seen_crash() {
            return Ok(false);
        }
        let waited = retries.start.elapsed();
        if waited > SILENT_WAIT_MAX && !std::mem::replace(&mut retries.was_announced, true) {
            self.progress.note(&format!(
                "waiting up to {left:.0?} more for the cluster to serve (`timeouts.recovery`); {error}"
            ));
        }
        self.fail_over().await?;
        sleep((waited / 2).clamp(PAUSE_MIN, PAUSE_MAX)).await;
        Ok(true)
    }
}
