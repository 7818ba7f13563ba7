//! Waits for servers that look ready after a fault, but still refuse requests, as during a log replay.
//!
//! This precedes quiescence and the final reads, which would otherwise miss such a server. It sends
//! only reads, which are not recorded, and none that could repair replicas that will be compared.

use anyhow::Result;
use checker::{Function, History};
use itertools::Itertools as _;
use workloads::{Completion, Invocation, Workload};

use super::service_probe::repeatable;
use super::workload_history::WorkloadHistory;
use crate::run::final_phase::needs_all_replicas;
use crate::run::seat::Node;
use crate::run::{Conductor, owned};

/// The beginnings of errors that no wait changes: the node has no copy of the key, or the subprocess
/// client does not support the operation.
const PERMANENT: [&str; 2] = ["NOTREPLICA", "error 10:"];

impl Conductor<'_> {
    /// Waits until the nodes that the final reads need answer them, for at most `timeouts.recovery`.
    pub(in crate::run) async fn await_answers(&mut self) -> Result<()> {
        if self.plan.faults.is_empty() || !self.plan.suite.expects_recovery() {
            return Ok(());
        }
        self.nemesis.replace_corrupted_disks(&mut self.cluster).await?;
        let history = self.history()?;
        for workload in self.clients.workloads.clone() {
            self.await_answers_to(&*workload, &history).await?;
        }
        Ok(())
    }

    async fn await_answers_to(&mut self, workload: &dyn Workload, history: &History) -> Result<()> {
        let past = WorkloadHistory::new(workload, history);
        let serving = past.serving_nodes();
        let mut reads = workload.final_reads(&owned(&history.keys(workload.keyspace())));
        reads.truncate(1);
        if needs_all_replicas(workload) && reads.iter().any(|it| it.f == Function::ReadReplica) {
            for node in self.members().into_iter().filter(|(name, _)| !serving.contains(&**name)) {
                self.await_any_answer(workload, &[node], &reads).await?;
            }
        } else if serving.is_empty() {
            reads.extend(workload.final_transactions(history).into_iter().take(1));
            reads.extend(past.successes().find_map(|it| repeatable(workload, it.operation)));
            self.await_any_answer(workload, &self.members(), &reads).await?;
        }
        Ok(())
    }

    /// Waits until one of `nodes` answers one of `reads`.
    async fn await_any_answer(
        &mut self,
        workload: &dyn Workload,
        nodes: &[Node],
        reads: &[Invocation],
    ) -> Result<()> {
        let mut client = self.probe_client(self.clients.final_connector(workload));
        let mut retries = self.retries();
        loop {
            let mut last_error = None;
            for (node @ (name, _), read) in nodes.iter().cartesian_product(reads) {
                let (Completion::Fail(error) | Completion::Info(error)) =
                    client.send(node, read).await?
                else {
                    return Ok(());
                };
                if self.cluster.is_running(name)
                    && !PERMANENT.iter().any(|it| error.starts_with(it))
                {
                    last_error = Some(format!("{name}: {error}"));
                }
            }
            // A node that joins or leaves answers only when its change is carried on.
            let Some(error) = last_error.filter(|_| !self.nemesis.has_late_change()) else {
                return Ok(());
            };
            if !self.may_retry(&mut retries, &error).await? {
                return Ok(());
            }
        }
    }
}
