//! The phase of final reads: which reads each workload gets, and what they leave unchecked.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::Result;
use checker::{Budget, Finding, Function, History, Value, Verdict};
use itertools::Itertools as _;
use tokio::time::{Instant, sleep_until};
use workloads::{Invocation, Workload};

use super::final_reads::{FinalReads, FollowUp};
use super::{Conductor, owned};
use crate::plan::fault::Tag;
use crate::plan::suite::Load;

/// The default of `timeouts.final-reads`, unless the phase `quiesce` is shorter or clients are slow.
const SILENCE_MAX: Duration = Duration::from_secs(15);
/// Linux's longest retransmission timeout.
const TCP_BACKOFF_MAX: Duration = Duration::from_mins(2);

impl Conductor<'_> {
    /// Reads every key that was used from every node.
    pub(super) async fn final_reads(&mut self, is_at_rest: bool) -> Result<()> {
        self.phase("final reads")?;
        let history = self.history()?;
        for (workload, load) in self.clients.workloads.iter().zip(&self.plan.suite.workloads) {
            let reads = workload.final_reads(&owned(&history.keys(workload.keyspace())));
            self.read_all_nodes(&**workload, load, reads, &|_, _| None).await?;
            // A replica that lags would answer a transaction with stale data, which is no violation.
            if is_at_rest {
                self.read_transactions(&**workload, load, &history).await?;
                self.drain(&**workload, load, &history).await?;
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
        let Some(checker) = checkers.first() else {
            return self.read_all_nodes(workload, load, reads, &|_, _| None).await;
        };
        self.nemesis.awaits_data(Some(workload.keyspace()))?;
        for time in self.attempt_times() {
            sleep_until(time).await;
            self.read_all_nodes(workload, load, reads.clone(), &|_, _| None).await?;
            if checker.check(&self.history()?).verdict == Verdict::Valid {
                break;
            }
        }
        self.nemesis.awaits_data(None)
    }

    /// Returns when to look for missing data. After a partition from its clients, a server holds their
    /// messages until TCP retransmits, which can take as long again.
    fn attempt_times(&self) -> [Instant; 4] {
        let partitions = self.plan.faults.iter().filter(|it| it.act.has(Tag::BlocksClients));
        let backoff = TCP_BACKOFF_MAX.min(partitions.map(|it| it.lasting).sum());
        let (start, limit) = (Instant::now(), self.plan.suite.phases.quiesce + backoff);
        [Duration::ZERO, limit / 16, limit / 4, limit].map(|delay| start + delay)
    }

    /// Drains queues and logs. A broker may redeliver a message only after a timeout, so the drain is
    /// repeated while data is missing, for as long as replicas may lag.
    async fn drain(&self, workload: &dyn Workload, load: &Load, history: &History) -> Result<()> {
        let first = workload.start_drain(history);
        if first.is_empty() {
            return Ok(());
        }
        let mut checkers = workload.checkers(1, &Budget::default());
        checkers.retain(|it| matches!(it.name(), "at-least-once" | "log"));
        let lacks_data = |it: &Finding| {
            it.verdict != Verdict::Valid
                && it.anomalies.iter().all(|it| it.name.starts_with("lost "))
        };
        // Ends the drain of a queue that redelivers for ever.
        let steps_max = 2 * history.operations().len() * self.members().len();
        self.nemesis.awaits_data(Some(workload.keyspace()))?;
        for time in self.attempt_times() {
            sleep_until(time).await;
            let steps = AtomicUsize::new(0);
            let follow_up = |last: &Invocation, result: &Value| {
                let next = workload.continue_drain(last, result)?;
                (steps.fetch_add(1, Ordering::Relaxed) < steps_max).then_some(next)
            };
            self.read_all_nodes(workload, load, first.clone(), &follow_up).await?;
            if !checker::check_all(&self.history()?, &checkers).iter().any(lacks_data) {
                break;
            }
        }
        self.nemesis.awaits_data(None)
    }

    async fn read_all_nodes(
        &self,
        workload: &dyn Workload,
        load: &Load,
        invocations: Vec<Invocation>,
        follow_up: FollowUp<'_>,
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
        for (count, first) in reads
            .run_with(follow_up)
            .await?
            .into_iter()
            .dedup_by_with_count(|a, b| a.node == b.node)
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
