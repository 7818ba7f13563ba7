//! Sends *probes* (extra requests at the end of a run) to find *silent* nodes, which no longer reply. An error is a
//! reply. A dropped connection counts as silence only if the node is expected to answer, and that error was not usual
//! earlier in the run. [`ResponseBaseline`] knows both from the history.

use anyhow::Result;
use checker::CorruptValues;
use checker::notes::Unserved;
use itertools::Itertools as _;

use super::{FailedProbe, Outcome, ProbeRequest, Prober};
use crate::clients::slot::NodeEndpoint;
use crate::evidence::silence::{ResponseBaseline, Silence};

/// The minimum number of attempts, even after the recovery timeout, because a single one may fail by chance.
const ATTEMPTS_MIN: usize = 2;

impl Prober<'_, '_> {
    /// Probes each node with each kind of request (read, update), and records silent nodes. Skips a kind whose latest
    /// operation on that node succeeded. Also skips it if `is_probed_later` says that a later check will send it.
    pub(super) async fn probe_silent_nodes(
        &mut self,
        requests: &[ProbeRequest<'_>],
        is_probed_later: impl Fn(&Self, &str, ProbeRequest<'_>) -> bool,
    ) -> Result<()> {
        let members = self.supervisor.members();
        // Skip a cluster of one node. Also skip a run with an unplanned crash, because it is invalid anyway.
        if members.len() == 1 || self.supervisor.scheduler.has_seen_crash() {
            return Ok(());
        }
        self.set_recording(false); // Keep these probes out of the history.
        let keyspace = self.workload.describe().keyspace;
        let baseline = ResponseBaseline::from_history(self.history, keyspace, self.timeout)
            .expecting_answers_from(&self.client_nodes);
        // One request of each kind is enough, so skip those for one specific function, such as `cas`.
        let whole_kinds = requests.iter().filter(|it| !matches!(it, ProbeRequest::Function(_)));
        let requests = whole_kinds.dedup_by(|one, next| one.kind() == next.kind()).collect_vec();
        for (node @ (name, _), &request) in members.iter().cartesian_product(requests) {
            let kind_stats = self.stats.by_kind.get(request.kind());
            if kind_stats.is_some_and(|stats| stats.on_node(name).latest_succeeded)
                || self.silent_nodes.contains(name)
                || is_probed_later(self, name, request)
            {
                continue;
            }
            if let Some(silence) = self.await_answer(node, request, &baseline).await? {
                // Silence makes the verdict Unknown. If the suite sets `must-recover`, it can make it Invalid.
                let mut event = silence.to_event(self.run.plan.suite.must_recover);
                self.run.recorder.record(&mut event)?;
                self.silent_nodes.insert(name.clone());
            }
        }
        Ok(())
    }

    /// Retries `request` on `node` until it replies (then returns `None`) or the recovery timeout expires.
    async fn await_answer(
        &mut self,
        node: &NodeEndpoint,
        request: ProbeRequest<'_>,
        baseline: &ResponseBaseline,
    ) -> Result<Option<Silence>> {
        let (mut retries, mut attempts) = (self.timer.retries(self.supervisor), 0);
        loop {
            let outcome = self.try_each_node(std::slice::from_ref(node), request).await?;
            let Outcome::Failed(FailedProbe { node, key, error: Some(error) }) = outcome else {
                return Ok(None);
            };
            // A corrupt value is still a response, and is recorded as a violation already.
            if error.starts_with(CorruptValues::ERROR_PREFIX) {
                return Ok(None);
            }
            let cause = format!("{node}: {error}");
            let failed = Unserved { node, operation: request.kind().to_string(), key, error };
            let silence = baseline.detect_silence(failed, self.client.last_failure);
            attempts += 1;
            if silence.is_none()
                || !retries.wait_to_retry(self.supervisor, &cause).await?
                    && attempts >= ATTEMPTS_MIN
            {
                return Ok(silence);
            }
        }
    }
}
