//! The phase of final reads: which reads each workload gets, and what they leave unchecked.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;
use checker::{AwaitedData, Budget, Function, History, Operation, Verdict};
use itertools::Itertools as _;
use tokio::time::{Instant, sleep_until};
use workloads::{Invocation, OperationKind, Workload};

use super::evidence::workload_history::WorkloadHistory;
use super::final_reads::{FinalReads, Unanswered, Unread};
use super::seat::Node;
use super::{Conductor, local_reads, owned};
use crate::plan::fault::AnyFault;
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
        for (workload, load) in
            self.clients.workloads.clone().iter().zip(&self.plan.suite.workloads)
        {
            let reads = workload.final_reads(&owned(&history.keys(workload.keyspace())));
            self.read_all_nodes(&**workload, load, reads, &history).await?;
            if self.clients.lacks_local_reads(&**workload) {
                local_reads::record_unsupported(&self.nemesis, workload.keyspace())?;
            }
            // A replica that lags would answer a transaction with stale data, which is no violation.
            if is_at_rest {
                self.read_transactions(&**workload, load, &history).await?;
                self.drain(&**workload, load, &history).await?;
            }
        }
        let (start, history) = (history.operations().len(), self.history()?);
        for workload in &self.clients.workloads {
            self.record_early_faults(&**workload, &history)?;
            workload
                .not_checked(&history)
                .iter()
                .try_for_each(|it| self.nemesis.not_checked(it))?;
        }
        self.record_refusals(&history, start)?;
        self.record_crashes()
    }

    /// Lists final reads that were refused, unless a checker notices that. `start` is the number of
    /// earlier operations.
    fn record_refusals(&self, history: &History, start: usize) -> Result<()> {
        let is_refused = |it: &Operation| it.f == Function::ReadReplica && !it.is_ok();
        if !self.clients.driver.is_direct()
            && local_reads::unsupported_keyspaces(history).is_empty()
            && history.operations()[start..].iter().any(is_refused)
        {
            self.progress.note(
                "some replica reads failed. If the server has no local reads, let the client answer \
                 `read_replica` with error 10 (not supported)",
            );
        }
        if self.clients.workloads.iter().all(|it| needs_all_replicas(&**it)) {
            return Ok(());
        }
        // A node that is no replica of a key refuses its replica read.
        let mut unread = unanswered_reads(history);
        unread.retain(|it| it.f == Function::ReadReplica);
        if let Some(error) = unread.iter().find_map(|it| it.error.as_ref()) {
            let keys = unread.len();
            self.nemesis.not_checked(&format!("the final state of {keys} keys: {error}"))?;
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
        checkers.retain(|it| it.awaited_data() == Some(AwaitedData::Writes));
        if checkers.is_empty() || self.clients.driver.is_direct() {
            return self.read_all_nodes(workload, load, reads, history).await;
        }
        self.nemesis.awaits_data(Some(workload.keyspace()))?;
        for time in self.attempt_times() {
            sleep_until(time).await;
            self.read_all_nodes(workload, load, reads.clone(), history).await?;
            let latest = self.history()?;
            if checkers.iter().all(|checker| checker.check(&latest).verdict == Verdict::Valid) {
                break;
            }
        }
        self.nemesis.awaits_data(None)
    }

    /// Returns when to look for missing data. After a partition from its clients, a server holds their
    /// messages until TCP retransmits, which can take as long again.
    pub(super) fn attempt_times(&self) -> [Instant; 4] {
        let partitions = self.plan.faults.iter().filter(|it| it.act.has(Tag::BlocksClients));
        let backoff = TCP_BACKOFF_MAX.min(partitions.map(|it| it.lasting).sum());
        let (start, limit) = (Instant::now(), self.plan.suite.phases.quiesce + backoff);
        [Duration::ZERO, limit / 16, limit / 4, limit].map(|delay| start + delay)
    }

    /// Returns the members that seem to refuse `workload` because they do not lead: another node
    /// serves it now, and they have not served side by side before the faults.
    pub(super) fn followers(
        &self,
        workload: &dyn Workload,
        load: &Load,
        history: &History,
    ) -> Vec<String> {
        let past = WorkloadHistory::new(workload, history);
        let serving = past.serving_nodes();
        let service = self.service.of(workload);
        let peers = service.peers(&OperationKind::Read);
        let (placed, _) = self.members_by_placement(load);
        if !placed.iter().any(|(name, _)| serving.contains(&**name)) {
            return Vec::new();
        }
        let names = self.members().into_iter().map(|(name, _)| name);
        names.filter(|name| !serving.contains(&**name) && !peers.contains(&**name)).collect()
    }

    async fn read_all_nodes(
        &self,
        workload: &dyn Workload,
        load: &Load,
        invocations: Vec<Invocation>,
        history: &History,
    ) -> Result<()> {
        let may_refuse = self.clients.lacks_local_reads(workload)
            || !needs_all_replicas(workload) && !self.clients.driver.is_direct();
        let followers =
            if may_refuse { self.followers(workload, load, history) } else { Vec::new() };
        let reads = self.final_reads_of(workload, load, self.members(), invocations);
        self.record_unanswered(&reads.run_with(&|_, _| None, &followers).await?)
    }

    pub(super) fn final_reads_of(
        &self,
        workload: &dyn Workload,
        load: &Load,
        nodes: Vec<Node>,
        invocations: Vec<Invocation>,
    ) -> FinalReads {
        let suite = &self.plan.suite;
        // Several clients of each node start at once, and share the CPUs.
        let default =
            SILENCE_MAX.min(suite.phases.quiesce).max(load.timeout) + self.clients.connect_time * 8;
        // A server that has been slow since the faults would otherwise let every first attempt time out.
        let slow_timeout = self.slowest_answer * 8;
        FinalReads {
            recorder: self.recorder.clone(),
            connector: self.clients.final_connector(workload),
            nodes,
            invocations,
            timeout: suite.timeouts.connect.unwrap_or(load.timeout).max(slow_timeout),
            patience: suite.timeouts.final_reads.unwrap_or(default.max(slow_timeout * 2)),
        }
    }

    fn record_unanswered(&self, reads: &[Unanswered]) -> Result<()> {
        for (count, first) in reads.iter().dedup_by_with_count(|a, b| a.read.node == b.read.node) {
            let Unanswered { read: Unread { node, key }, cause } = first;
            self.nemesis
                .not_checked(&format!("{count} final reads of {node}, such as {key}: {cause}"))?;
        }
        Ok(())
    }
}

/// Whether the verdict on `workload` is unknown unless every replica answers its final reads.
pub(super) fn needs_all_replicas(workload: &dyn Workload) -> bool {
    let checkers = workload.checkers(1, &Budget::default());
    workload.operations().contains(&Function::ReadReplica)
        && checkers.iter().any(|it| it.needs_all_replicas())
}

/// Returns the final reads that no node has answered, each with its last attempt.
pub(super) fn unanswered_reads(history: &History) -> Vec<&Operation> {
    let phases = history.phases();
    let Some((_, start, _)) = phases.iter().rfind(|(name, ..)| name == "final reads") else {
        return Vec::new();
    };
    let reads = history.operations().iter().rev().take_while(|it| it.began >= *start);
    let request = |it: &Operation| (it.key.clone(), it.f.clone(), it.argument.to_string());
    let mut seen: BTreeSet<_> = reads.clone().filter(|it| it.is_ok()).map(request).collect();
    let mut unanswered: Vec<_> = reads.filter(|it| seen.insert(request(it))).collect();
    unanswered.reverse();
    unanswered
}
