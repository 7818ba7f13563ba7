//! Abandons updates in mid-flight by closing the connection, as a cancelled or killed client does.
//!
//! Many servers cancel a request when its connection closes, and that cleanup is rarely tested. The seed chooses which
//! updates a worker (one client's task) abandons, and when: after a random fraction of the last update's latency. So
//! every stage of a request is hit, however fast the server is. An update whose reply comes first completes as usual.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

use checker::Reason;
use plan::seed::Seed;
use plan::{Plan, PlannedClient};
use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use tokio::time::Instant;
use workloads::{Client, Completion, Invocation, OperationKind};

use crate::clients::precise_timer::PreciseTimer;
use crate::history::recorder::Recorder;

/// The state that the workers of each workload share, indexed by workload.
pub(crate) struct AbandonState(Vec<Arc<WorkloadState>>);

#[derive(Default)]
struct WorkloadState {
    /// Whether random updates are abandoned now. This is true only during the faults phase.
    is_active: AtomicBool,
    /// The latency of the last successful update, or zero before the first. Updates chosen for abandoning are not
    /// measured: only the fast ones among them complete, which would bias the value.
    latency_nanos: AtomicU64,
    has_abandoned: AtomicBool,
}

pub(crate) struct Abandoner {
    workload: Arc<WorkloadState>,
    policy: AbandonPolicy,
    rng: ChaCha8Rng,
}

enum AbandonPolicy {
    /// `abandons_next` is decided one update ahead, because the worker may need a special connection for abandoning.
    Random { probability: f64, abandons_next: bool },
    /// For each remaining operation of the worker's script (a fixed list of operations), whether it is abandoned.
    Scripted(VecDeque<bool>),
}

impl AbandonState {
    pub(crate) fn new(plan: &Plan) -> AbandonState {
        AbandonState(plan.suite.workloads.iter().map(|_| Arc::default()).collect())
    }

    /// Returns `None` if the client's workload abandons nothing.
    pub(crate) fn for_worker(
        &self,
        plan: &Plan,
        client: &PlannedClient,
        worker: usize,
    ) -> Option<Abandoner> {
        let mut rng = Seed(plan.seed).stream(&format!("abandon/{worker}"));
        let policy = if plan.script.iter().any(|line| line.abandon) {
            let lines = plan.script.iter().filter(|line| line.client == client.client);
            AbandonPolicy::Scripted(lines.map(|line| line.abandon).collect())
        } else {
            let probability = plan.suite.workloads[client.workload].abandon?;
            AbandonPolicy::Random { probability, abandons_next: rng.random_bool(probability) }
        };
        Some(Abandoner { workload: Arc::clone(&self.0[client.workload]), policy, rng })
    }

    pub(crate) fn set_active(&self, is_active: bool) {
        for workload in &self.0 {
            workload.is_active.store(is_active, Relaxed);
        }
    }

    /// Records a gap (a reason for the verdict Unknown) for each workload that was to abandon updates, but never did.
    pub(crate) fn record_gaps(&self, plan: &Plan, recorder: &Recorder) -> anyhow::Result<()> {
        for (spec, state) in plan.suite.workloads.iter().zip(&self.0) {
            if spec.abandon.is_some_and(|probability| probability > 0.0)
                && !state.has_abandoned.load(Relaxed)
            {
                let keyspace = spec.workload.keyspace();
                let detail = format!("no update of {keyspace} was abandoned");
                recorder.record_gap(Reason::NotExercised.because(detail))?;
            }
        }
        Ok(())
    }
}

impl Abandoner {
    /// Whether an upcoming update will be abandoned, so that the worker needs a connection that supports this.
    pub(crate) fn will_abandon(&self) -> bool {
        match &self.policy {
            AbandonPolicy::Random { abandons_next, .. } => *abandons_next,
            AbandonPolicy::Scripted(lines) => lines.contains(&true),
        }
    }

    /// Decides whether to abandon the next operation. If so, returns the delay as a fraction of the last latency.
    fn choose_delay_fraction(&mut self, is_update: bool) -> Option<f64> {
        let is_chosen = match &mut self.policy {
            AbandonPolicy::Random { probability, abandons_next } => {
                is_update
                    && self.workload.is_active.load(Relaxed)
                    && std::mem::replace(abandons_next, self.rng.random_bool(*probability))
            }
            AbandonPolicy::Scripted(lines) => lines.pop_front() == Some(true) && is_update,
        };
        is_chosen.then(|| self.rng.random())
    }

    /// Carries out `invocation`. Returns `None` if it is abandoned; the caller must then drop `client` to disconnect.
    pub(crate) async fn invoke(
        &mut self,
        client: &mut dyn Client,
        invocation: &Invocation,
    ) -> io::Result<Option<Completion>> {
        let Invocation { f, value, .. } = invocation;
        let is_update = OperationKind::of(f, value) != Some(OperationKind::Read);
        let latency = Duration::from_nanos(self.workload.latency_nanos.load(Relaxed));
        let start = Instant::now();
        let Some(fraction) = self.choose_delay_fraction(is_update).filter(|_| !latency.is_zero())
        else {
            let completion = client.invoke(invocation).await;
            if let Completion::Ok(reply, _) = &completion
                && is_update
                && OperationKind::Update.is_confirmed_by(f, reply)
            {
                self.workload.latency_nanos.store(start.elapsed().as_nanos() as u64, Relaxed);
            }
            return Ok(Some(completion));
        };
        let mut timer = PreciseTimer::new()?;
        tokio::select! {
            biased;
            completion = client.invoke(invocation) => return Ok(Some(completion)),
            expiry = timer.wait_until(start + latency.mul_f64(fraction)) => expiry?,
        }
        self.workload.has_abandoned.store(true, Relaxed);
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use plan::suite::{STORE_SUITES, Suite};

    use super::*;

    #[test]
    fn the_seed_chooses_a_share_of_the_updates_while_faults_are_active() {
        let choices = |seed, is_active, is_update| {
            let mut plan =
                Plan::resolve(Suite::parse("smoke", STORE_SUITES[0].text).unwrap(), seed);
            plan.suite.workloads[0].abandon = Some(0.25);
            let abandonment = AbandonState::new(&plan);
            abandonment.set_active(is_active);
            let mut abandoner = abandonment.for_worker(&plan, &plan.clients[0], 0).unwrap();
            (0..1000).filter_map(|_| abandoner.choose_delay_fraction(is_update)).collect::<Vec<_>>()
        };
        let chosen = choices(1, true, true);
        assert!((200..300).contains(&chosen.len()), "{}", chosen.len());
        assert_eq!(chosen, choices(1, true, true));
        assert_ne!(chosen, choices(2, true, true));
        assert!(choices(1, false, true).is_empty() && choices(1, true, false).is_empty());
    }
}
