//! Checks at the end of a run that every node responds to requests, even if only with an error, as a follower may. A
//! node that does not is "silent". [`ResponseBaseline`] decides which failures count, from the nodes' earlier behavior.

use anyhow::Result;
use checker::CorruptValues;
use checker::notes::Unserved;
use itertools::Itertools as _;

use super::{FailedProbe, Outcome, ProbeRequest, Prober};
use crate::clients::slot::NodeEndpoint;
use crate::evidence::silence::{ResponseBaseline, Silence};

/// Attempts before a node counts as silent: `timeouts.recovery` may be used up, and one timeout may be chance.
const ATTEMPTS_MIN: usize = 2;

impl Prober<'_, '_> {
    /// Sends each kind of `requests` to the nodes whose latest operation of that kind did not succeed, and records the
    /// silent ones. Skips a request if `is_probed_later` says that a stricter probe will send it to that node.
    pub(super) async fn probe_silent_nodes(
        &mut self,
        requests: &[ProbeRequest<'_>],
        is_probed_later: impl Fn(&Self, &str, ProbeRequest<'_>) -> bool,
    ) -> Result<()> {
        let members = self.supervisor.members();
        // After an unplanned crash the run is invalid anyway, so nothing is waited for.
        if members.len() == 1 || self.supervisor.scheduler.has_seen_crash() {
            return Ok(());
        }
        self.set_recording(false);
        let baseline = ResponseBaseline::from_history(
            self.history,
            self.workload.describe().keyspace,
            self.timeout,
        )
        .with_placement(&self.client_nodes);
        let requests =
            requests.iter().filter(|request| !matches!(request, ProbeRequest::Function(_)));
        let requests = requests.dedup_by(|one, next| one.kind() == next.kind()).collect_vec();
        for (node @ (name, _), &request) in members.iter().cartesian_product(requests) {
            let series = self.stats.by_kind.get(request.kind());
            if series.is_some_and(|series| series.on_node(name).is_serving)
                || self.silent_nodes.contains(name)
                || is_probed_later(self, name, request)
            {
                continue;
            }
            if let Some(silence) = self.await_answer(node, request, &baseline).await? {
                self.run
                    .recorder
                    .record(&mut silence.to_event(self.run.plan.suite.must_recover))?;
                self.silent_nodes.insert(name.clone());
            }
        }
        Ok(())
    }

    /// Sends `request` to `node` until it responds or the recovery timeout expires. Returns `None` if it responded.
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
            let unserved = Unserved { node, operation: request.kind().to_string(), key, error };
            let silence = baseline.detect_silence(unserved, self.client.failure);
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
