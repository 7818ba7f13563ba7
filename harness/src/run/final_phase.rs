//! The phase of final reads: which reads each workload gets, and what they leave unchecked.

use std::time::Duration;

use anyhow::Result;
use checker::{Budget, Function, History, Verdict};
use itertools::Itertools as _;
use tokio::time::{Instant, sleep_until};
use workloads::{Invocation, Workload};

use super::final_reads::FinalReads;
use super::{Conductor, owned};
use crate::plan::suite::Load;

/// The default of `timeouts.final-reads`, unless the phase `quiesce` is shorter or clients are slow.
const SILENCE_MAX: Duration = Duration::from_secs(15);

impl Conductor<'_> {
    /// Reads every key that was used from every node.
    pub(super) async fn final_reads(&mut self, is_at_rest: bool) -> Result<()> {
        self.phase("final reads")?;
        let history = self.history()?;
        for (workload, load) in self.clients.workloads.iter().zip(&self.plan.suite.workloads) {
            let reads = workload.final_reads(&owned(&history.keys(workload.keyspace())));
            self.read_all_nodes(&**workload, load, reads).await?;
            // A replica that lags would answer a transaction with stale data, which is no violation.
            if is_at_rest {
                self.read_transactions(&**workload, load, &history).await?;
            }
            workload
                .not_checked(&history)
                .iter()
                .try_for_each(|it| self.nemesis.not_checked(it))?;
        }
        self.record_refusals(history.operations().len())?;
        self.record_crashes()
    }

    /// Lists final reads that were refused, unless `convergence` notices that. `start` is the number of
    /// earlier operations.
    fn record_refusals(&self, start: usize) -> Result<()> {
        let notices = |it: &dyn Workload| {
            it.checkers(1, &Budget::default()).iter().any(|it| it.name() == "convergence")
        };
        if self.clients.workloads.iter().all(|it| notices(&**it)) {
            return Ok(());
        }
        let history = self.history()?;
        // A node that is no replica of a key refuses its replica read.
        let copies =
            history.operations()[start..].iter().filter(|it| it.f == Function::ReadReplica);
        let by_key = copies.into_group_map_by(|it| &it.key);
        let unread = by_key.values().filter(|reads| !reads.iter().any(|it| it.is_ok())).count();
        if unread > 0 {
            self.nemesis
                .not_checked(&format!("the final state of {unread} keys: no node has answered"))?;
        }
        let reads = history.operations()[start..].iter().filter(|it| it.f != Function::ReadReplica);
        let last = reads.rev().unique_by(|&it| (&it.node, &it.key, it.argument.to_string()));
        for read in last.filter(|it| !it.is_ok()).unique_by(|&it| (&it.node, &it.key)) {
            let [node, key, error] =
                [&read.node, &read.key, &read.error].map(|it| it.as_deref().unwrap_or_default());
            self.nemesis.not_checked(&format!("the final state of {key} on {node}: {error}"))?;
        }
        Ok(())
    }

    /// Runs the final transactions. A subprocess client may read an old snapshot on all nodes alike,
    /// so its reads are repeated while writes are missing, for as long as replicas may lag.
    async fn read_transactions(
        &self,
        workload: &dyn Workload,
        load: &Load,
        history: &History,
    ) -> Result<()> {
        let reads = workload.final_transactions(history);
        if reads.is_empty() {
            return Ok(());
        }
        let mut checkers = workload.checkers(1, &Budget::default());
        checkers.retain(|it| it.name() == "lost-writes" && !self.clients.driver.is_direct());
        let (start, limit) = (Instant::now(), self.plan.suite.phases.quiesce);
        for next in [limit / 16, limit / 4, limit] {
            self.read_all_nodes(workload, load, reads.clone()).await?;
            let Some(checker) = checkers.first() else { return Ok(()) };
            if checker.check(&self.history()?).verdict == Verdict::Valid {
                return Ok(());
            }
            sleep_until(start + next).await;
        }
        self.read_all_nodes(workload, load, reads).await
    }

    async fn read_all_nodes(
        &self,
        workload: &dyn Workload,
        load: &Load,
        invocations: Vec<Invocation>,
    ) -> Result<()> {
        let suite = &self.plan.suite;
        // Several clients of each node start at once, and share the CPUs.
        let default =
            SILENCE_MAX.min(suite.phases.quiesce).max(load.timeout) + self.clients.connect_time * 8;
        let patience = suite.timeouts.final_reads.unwrap_or(default);
        let reads = FinalReads {
            recorder: self.recorder.clone(),
            connector: self.clients.final_connector(workload),
            nodes: self.members(),
            invocations,
            timeout: suite.timeouts.connect.unwrap_or(load.timeout),
            patience,
        };
        for (count, first) in
            reads.run().await?.into_iter().dedup_by_with_count(|a, b| a.node == b.node)
        {
            self.nemesis.not_checked(&format!(
                "{count} final reads of {}, such as {}: no answer within {patience:.1?} (`timeouts.final-reads`)",
                first.node, first.key
            ))?;
        }
        Ok(())
    }

    fn history(&self) -> Result<History> {
        self.recorder.flush()?;
        super::judge::read_history(&self.directory.history())
    }
}
