//! Decides what one workload sends in the *final reads* at the end of a run, and which checkers wait for the results.
//! A *round* is one batch of reads sent to each node. *Local* reads return a node's own copy of a key, and *ordinary*
//! reads are those that clients use. A *comparison* sends the same transactions to each node and compares the replies.
//! A *drain* empties a queue or log. A checker's `Needs` say which final reads it requires. They include its
//! *obligations*: the values that it expects for each key.

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::notes::{FinalReadsBegin, RoundKind, TargetState};
use checker::{AwaitedData, Budget, Checker, Function, History, Needs, Obligations, Operation};
use plan::suite::Suite;
use plan::targets::IsolatedRead;
use workloads::{Invocation, Workload};

use super::RuleContext;
use crate::clients::local_reads::{INFERRED_VERSION, ISOLATED_READ_VERSION};
use crate::clients::{final_transactions, first_drain_operations, needs_all_replicas};
use crate::evidence::workload_history::WorkloadHistory;

pub(crate) struct CheckedWorkload {
    /// The workload's position in the suite.
    pub(super) index: usize,
    pub(crate) workload: Arc<dyn Workload>,
    checkers: Vec<Box<dyn Checker>>,
    needs: Vec<Needs>,
    /// Whether the suite asks to compare replicas, so that the run is Unknown without local reads.
    pub(super) demands_local_reads: bool,
    /// How many nodes hold each key according to the suite, or 0 if that is unknown.
    pub(super) replicas: usize,
    /// The replication factor that the target's definition declares in `replicas`.
    pub(super) declared_replicas: Option<usize>,
    /// Whether the verdict is Unknown unless every replica answers the final reads.
    pub(crate) needs_all_replicas: bool,
    pub(super) has_ordinary_reads: bool,
    /// The nodes that the workload's clients may use.
    placement: Vec<String>,
}

impl CheckedWorkload {
    pub(super) fn new(suite: &Suite, index: usize) -> CheckedWorkload {
        let config = &suite.workloads[index];
        let workload = config.workload.build();
        let target = suite.cluster.target();
        let replicas = target.replica_count(suite, workload.describe().keyspace);
        let checkers = workload.checkers(replicas, &Budget::default());
        let has_isolated_reads = target.info.isolated_reads.is_some();
        CheckedWorkload {
            index,
            needs: checkers.iter().map(|checker| checker.needs()).collect(),
            checkers,
            demands_local_reads: config.workload.demands_local_reads()
                || has_isolated_reads && config.workload.compares_replicas(),
            replicas,
            declared_replicas: target.info.declared_replicas,
            needs_all_replicas: needs_all_replicas(&*workload),
            has_ordinary_reads: workload.describe().operations.contains(&Function::Read),
            placement: suite.nodes_for_placement(&config.placement),
            workload,
        }
    }

    pub(crate) fn keyspace(&self) -> &str {
        self.workload.describe().keyspace
    }

    /// Returns what a round of this `kind` sends to each node. It is empty if the workload skips such rounds.
    pub(super) fn invocations(&self, cx: &RuleContext<'_>, kind: RoundKind) -> Vec<Invocation> {
        let history = cx.history;
        let local = || self.workload.describe().replica_reads(&history.keys(self.keyspace()));
        let transactions = || final_transactions(&*self.workload, history);
        // Transactions and drains wait for convergence, because a lagging replica may legally return stale data.
        let has_waited = cx.cluster_state.target != TargetState::Unsettled
            && (cx.has_converged == Some(true) || self.was_compared_in_time(cx));
        match kind {
            RoundKind::Local if cx.rounds.lacks_local_reads(self.keyspace()) => Vec::new(),
            // On this target, an ordinary read shows a node's own copy while the node is cut off from the others.
            RoundKind::Local if cx.isolated_reads == Some(IsolatedRead::Read) => {
                as_ordinary(local())
            }
            RoundKind::Local => local(),
            RoundKind::Comparison if cx.must_compare_replicas() => transactions(),
            RoundKind::Ordinary if self.needs_ordinary_reads(cx) => as_ordinary(local()),
            RoundKind::Transactions if has_waited => transactions(),
            RoundKind::Drain if has_waited => first_drain_operations(&*self.workload, history),
            _ => Vec::new(),
        }
    }

    /// Whether the latest comparison of replicas, if any, found equal replies or began after the convergence deadline.
    fn was_compared_in_time(&self, cx: &RuleContext<'_>) -> bool {
        let latest = cx.rounds_of(self).filter_map(|it| Some((it, it.comparison.as_ref()?))).last();
        latest.is_none_or(|(round, (_, result))| {
            result.differing.is_none() || round.is_past_deadline()
        })
    }

    fn needs_ordinary_reads(&self, cx: &RuleContext<'_>) -> bool {
        self.has_ordinary_reads
            && (cx.is_crash_state()
                || cx.rounds.lacks_local_reads(self.keyspace())
                || self.has_obligations(RoundKind::Ordinary))
    }

    /// Returns the nodes whose ordinary reads the history labels as local reads, so that only checkers of the final
    /// state see them. Each node maps to its label, which the history stores in the read's `version` field.
    pub(super) fn reads_recorded_as_local(
        &self,
        cx: &RuleContext<'_>,
        kind: RoundKind,
    ) -> BTreeMap<String, &'static str> {
        if kind == RoundKind::Local && cx.isolated_reads == Some(IsolatedRead::Read) {
            return cx
                .cluster_state
                .members
                .iter()
                .map(|it| (it.clone(), ISOLATED_READ_VERSION))
                .collect();
        }
        let mut nodes =
            if kind == RoundKind::Ordinary { cx.cluster_state.members.clone() } else { Vec::new() };
        if cx.is_crash_state() || self.awaits(AwaitedData::Elements) {
            let client_nodes = self.client_nodes(&cx.cluster_state);
            nodes.retain(|node| !client_nodes.contains(node));
        }
        let lacks_local_reads = cx.rounds.lacks_local_reads(self.keyspace());
        let version = if lacks_local_reads { INFERRED_VERSION } else { Operation::ORDINARY_READ };
        nodes.into_iter().map(|node| (node, version)).collect()
    }

    /// Whether a checker expects particular values per key from rounds of this `kind`, or checks each of their reads.
    pub(super) fn has_obligations(&self, kind: RoundKind) -> bool {
        self.obligations().any(|required| required.are_observed_by(kind))
            || kind == RoundKind::Ordinary && self.needs.iter().any(|needs| needs.ordinary_reads)
    }

    pub(super) fn obligations(&self) -> impl Iterator<Item = &Obligations> {
        self.needs.iter().filter_map(|needs| needs.obligations.as_ref())
    }

    /// Returns the checkers that wait for data from rounds of this `kind`, but have no expectations per key.
    pub(super) fn checkers_awaiting_data(
        &self,
        kind: RoundKind,
    ) -> impl Iterator<Item = (&dyn Checker, &Needs)> {
        let checkers = self.checkers.iter().map(Box::as_ref).zip(&self.needs);
        checkers.filter(move |(_, needs)| match needs.awaited_data {
            _ if needs.obligations.is_some() => false,
            None => false,
            Some(AwaitedData::Messages | AwaitedData::Records) => kind == RoundKind::Drain,
            Some(_) => !matches!(kind, RoundKind::Comparison | RoundKind::Drain),
        })
    }

    pub(super) fn awaits(&self, data: AwaitedData) -> bool {
        self.needs.iter().any(|needs| needs.awaited_data == Some(data))
    }

    /// Returns the members that the workload's clients may use. If those have all left the cluster, they may use any.
    pub(super) fn client_nodes(&self, facts: &FinalReadsBegin) -> Vec<String> {
        let mut placed = facts.members.clone();
        placed.retain(|node| self.placement.contains(node));
        if placed.is_empty() { facts.members.clone() } else { placed }
    }

    pub(crate) fn peers<'f>(&self, facts: &'f FinalReadsBegin) -> &'f [String] {
        facts.peers.get(self.keyspace()).map_or(&[], Vec::as_slice)
    }

    /// Returns the members that seem to reject the workload because they are not the leader: another node serves it
    /// now, and they are not `peers`, the nodes that served it concurrently before the faults.
    pub(crate) fn followers(&self, facts: &FinalReadsBegin, history: &History) -> Vec<String> {
        let workload_history = WorkloadHistory::new(&*self.workload, history);
        let serving = workload_history.nodes_answering_after_faults();
        if !self.client_nodes(facts).iter().any(|node| serving.contains(&**node)) {
            return Vec::new();
        }
        let mut followers = facts.members.clone();
        followers.retain(|it| !serving.contains(&**it) && !self.peers(facts).contains(it));
        followers
    }
}

fn as_ordinary(reads: Vec<Invocation>) -> Vec<Invocation> {
    reads.into_iter().map(|it| Invocation { f: Function::Read, ..it }).collect()
}
