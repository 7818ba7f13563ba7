//! Keeps the clients running after the last fault until the cluster has been available for all of `phases.recovery`.
//!
//! The cluster is available once each workload has had a success since the last fault. If several nodes (*peers*)
//! served clients before the faults, each needs a success. Some kinds of operation are rare, and so are requests to a
//! node with no client of its own. We wait for such a kind or node only while clients still try it. Otherwise, the
//! harness tests it with requests of its own at the end of the run.

use std::time::Duration;

use anyhow::Result;
use checker::Reason;
use plan::fault::FaultTag;
use plan::targets::Capability;
use tokio::time::{Instant, sleep, sleep_until};

use super::{EXTRA_OPERATIONS_MAX, TimelineRunner};
use crate::POLL_INTERVAL;
use crate::clients::workers::Workers;
use crate::evidence::service_log::{OperationsAfterFaults, WorkloadStats};
use crate::supervisor::{RecoveryTimer, Supervisor};

/// Clients count as no longer trying an operation if they have sent none for their timeout plus this long.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(2);

/// Whether the cluster is available after its last fault. The order makes `max` pick the later recovery.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RecoveryState {
    /// It has been available since this time, in nanoseconds since the run began.
    AvailableSince(u64),
    /// It is not available yet. The text names the operation that has not succeeded, such as "read of bank".
    Awaiting(String),
}

/// Which nodes and operations one workload's clients can be expected to use.
pub(crate) struct ExpectedTraffic<'a> {
    pub(crate) nodes: &'a [String],
    /// The nodes that have a client that uses no other node.
    pub(crate) nodes_with_own_client: Vec<&'a str>,
    /// A node or operation that clients have not tried since this time is not waited for.
    pub(crate) recent_since: u64,
}

impl TimelineRunner<'_, '_> {
    /// A power loss may drop replies, which blocks clients until their timeout. This waits for such clients, or until
    /// the cluster is available, so that their delay does not count against the cluster's time to recover.
    pub(super) async fn await_blocked_clients(&mut self) -> Result<()> {
        let run = self.run;
        // Every fault that simulates a power loss has the tag `InterceptsDisk`.
        let loses_replies =
            run.plan.faults.iter().any(|it| it.act.has_tag(FaultTag::InterceptsDisk));
        if !(loses_replies && run.plan.suite.expects_recovery() && self.may_extend_run()) {
            return Ok(());
        }
        while run
            .clients
            .workloads
            .iter()
            .any(|it| !run.availability.stats_of(&**it).blocked_processes.is_empty())
            && !self.workers.is_empty()
            && !self.supervisor.scheduler.has_seen_crash()
            && let RecoveryState::Awaiting(_) =
                RecoveryState::current(self.supervisor, &self.workers)
        {
            sleep(POLL_INTERVAL).await;
            self.poll().await?;
        }
        Ok(())
    }

    /// Keeps the clients running until the cluster has been available for `phases.recovery`. Returns false if it did
    /// not become available in time. Stops early after a crash, or if a membership change outlasts its planned end.
    pub(super) async fn extend_recovery(&mut self, timer: &RecoveryTimer) -> Result<bool> {
        let suite = &self.run.plan.suite;
        let recovery_length = suite.phases.recovery;
        if self.run.plan.faults.is_empty()
            || !self.run.plan.script.is_empty() // A script is a fixed list of timed operations.
            || !suite.expects_recovery()
            || suite.workloads.is_empty()
        {
            return Ok(true);
        }
        let may_extend = self.may_extend_run(); // Whether clients may run past the planned end, up to `operations_max`.
        let operations_max = self.run.recorder.counts().invoked + EXTRA_OPERATIONS_MAX;
        let mut retries = timer.retries(self.supervisor);
        while !self.supervisor.scheduler.has_seen_crash()
            && !self.supervisor.scheduler.has_overdue_fault()
        {
            match RecoveryState::current(self.supervisor, &self.workers) {
                RecoveryState::AvailableSince(nanos) => {
                    let run_start = self.run.recorder.clock().started_at();
                    let end = run_start + Duration::from_nanos(nanos) + recovery_length;
                    if Instant::now() >= end {
                        break;
                    }
                    sleep_until(end.min(Instant::now() + POLL_INTERVAL)).await;
                }
                RecoveryState::Awaiting(operation) => {
                    let why = format!("no {operation} has succeeded since the last fault");
                    let may_wait =
                        may_extend && self.run.recorder.counts().invoked < operations_max;
                    if !(may_wait && retries.wait_to_retry(self.supervisor, &why).await?) {
                        self.record_missing_traffic(&operation, /* has_timed_out */ may_wait)?;
                        return Ok(false);
                    }
                }
            }
            self.poll().await?;
        }
        Ok(true)
    }

    /// Records that the clients stop before `operation` has succeeded again. A timeout makes the verdict Unknown. But
    /// clients that may use only some nodes may just have missed a new leader, so then the report only mentions it.
    fn record_missing_traffic(&self, operation: &str, has_timed_out: bool) -> Result<()> {
        let suite = &self.run.plan.suite;
        let is_restricted = |workload| {
            let (_usable_nodes, excluded_nodes) = self.supervisor.members_by_placement(workload);
            !excluded_nodes.is_empty()
        };
        let may_miss_leader =
            suite.cluster.supports(Capability::Leader) && suite.workloads.iter().any(is_restricted);
        let text = format!("the clients stopped before any {operation} succeeded again");
        if has_timed_out && !may_miss_leader {
            let detail = format!("`timeouts.recovery` ran out, and {text}");
            self.run.recorder.record_gap(Reason::NotRecovered.because(detail))
        } else {
            self.run.recorder.record_unchecked(format!("traffic after the recovery: {text}"))
        }
    }
}

impl RecoveryState {
    /// Returns the state of the workload that recovers last.
    pub(crate) fn current(supervisor: &mut Supervisor<'_>, workers: &Workers) -> RecoveryState {
        let run = supervisor.run;
        let members = supervisor.members().into_iter().map(|(name, _)| name);
        let nodes: Vec<_> =
            members.filter(|name| supervisor.cluster.is_running_or_restarting(name)).collect();
        let mut latest = RecoveryState::AvailableSince(0);
        for (index, workload) in run.clients.workloads.iter().enumerate() {
            if nodes.is_empty() || !workers.runs_workload(index) {
                continue;
            }
            let clients = run.plan.clients.iter().filter(|client| client.workload == index);
            let pinned = clients.filter(|it| it.nodes.len() == 1).map(|it| &*it.nodes[0]).collect();
            let window = run.plan.suite.workloads[index].timeout + RETRY_PAUSE_MAX;
            let recent_since = run.recorder.clock().now().saturating_sub(window.as_nanos() as u64);
            let traffic =
                ExpectedTraffic { nodes: &nodes, nodes_with_own_client: pinned, recent_since };
            let stats = run.availability.stats_of(&**workload);
            latest = latest.max(traffic.recovery(workload.describe().keyspace, &stats));
        }
        latest
    }
}

impl ExpectedTraffic<'_> {
    /// Returns the state of one workload. If several operations are awaited, it names the most general.
    pub(crate) fn recovery(&self, keyspace: &str, stats: &WorkloadStats) -> RecoveryState {
        let mut candidates = Vec::new();
        if !stats.all.is_empty() {
            candidates
                .push(required_recovery(stats.all.cluster, format!("operation of {keyspace}")));
        }
        for node in stats.all.peers(Some(&stats.all)) {
            let after_faults = stats.all.on_node(node);
            // Clients that a fault has driven to other nodes return after a moment.
            let is_expected = self.nodes_with_own_client.contains(&node)
                || after_faults.first_success_at.is_some()
                || after_faults.last_event_at.unwrap_or(stats.healed_at) >= self.recent_since;
            if self.is_running(node) && is_expected {
                let operation = format!("operation of {keyspace} through {node}");
                candidates.push(required_recovery(after_faults, operation));
            }
        }
        for (kind, series) in stats.required_kinds() {
            let operation = format!("{kind} of {keyspace}");
            candidates.extend(self.recovery_if_attempted(stats, series.cluster, operation));
            for node in stats.peers(kind).into_iter().filter(|node| self.is_running(node)) {
                let operation = format!("{kind} of {keyspace} through {node}");
                candidates.extend(self.recovery_if_attempted(
                    stats,
                    series.on_node(node),
                    operation,
                ));
            }
        }
        if let Some(first) =
            candidates.iter().position(|it| matches!(it, RecoveryState::Awaiting(_)))
        {
            return candidates.swap_remove(first);
        }
        candidates.into_iter().fold(RecoveryState::AvailableSince(stats.healed_at), Ord::max)
    }

    fn is_running(&self, node: &str) -> bool {
        self.nodes.iter().any(|it| it == node)
    }

    /// Returns the state of `operation`, unless clients have stopped trying it. The delay until their first attempt is
    /// subtracted, because it is not the cluster's fault.
    fn recovery_if_attempted(
        &self,
        stats: &WorkloadStats,
        after_faults: OperationsAfterFaults,
        operation: String,
    ) -> Option<RecoveryState> {
        let Some(success) = after_faults.first_success_at else {
            return (after_faults.last_event_at? >= self.recent_since)
                .then_some(RecoveryState::Awaiting(operation));
        };
        let idle =
            after_faults.first_attempt_at?.saturating_sub(stats.all.cluster.first_success_at?);
        Some(RecoveryState::AvailableSince(success - idle))
    }
}

fn required_recovery(after_faults: OperationsAfterFaults, operation: String) -> RecoveryState {
    let first_success = after_faults.first_success_at;
    first_success.map_or(RecoveryState::Awaiting(operation), RecoveryState::AvailableSince)
}

#[cfg(test)]
mod tests {
    use workloads::{RegisterOptions, WorkloadOptions as _};

    use super::*;
    use crate::evidence::tests::history_of;

    /// Each operation takes two ticks, the start of a fault one, and its end two.
    fn recovery(steps: &str, pinned: &[&str], recent_since: u64) -> RecoveryState {
        let mut stats = WorkloadStats::new(RegisterOptions::default().build());
        history_of(steps).events().iter().for_each(|event| stats.observe(event));
        let nodes = ["n1", "n2"].map(String::from);
        ExpectedTraffic { nodes: &nodes, nodes_with_own_client: pinned.to_vec(), recent_since }
            .recovery("r", &stats)
    }

    #[test]
    fn the_recovery_counts_from_the_end_of_the_last_outage() {
        for (steps, after_faults) in [
            ("write [ write ] write write", 9),
            ("write [ ] write [ ] write! write", 14),
            ("write read [ ] read write! write", 12),
            ("write [ ] write write! write write! write! write", 7),
            ("write [ ] write write! write! write! write", 15),
            // A rare operation that succeeds at once adds only its latency.
            ("write cas [ ] write write write cas", 10),
        ] {
            assert_eq!(
                recovery(steps, &[], 0),
                RecoveryState::AvailableSince(after_faults),
                "{steps}"
            );
        }
    }

    #[test]
    fn whatever_worked_before_the_faults_is_awaited() {
        for (steps, awaited) in [
            ("write [ write ]", "operation of r"),
            ("write read [ ] read write!", "update of r"),
            ("write cas [ ] write cas! cas?", "`cas` of r"),
            ("write delete [ ] write delete!", "`delete` of r"),
            ("write write@n2 write write@n2 [ ] write", "operation of r through n2"),
            ("write write@n2 write write@n2 [ ] write read@n2 write!@n2", "update of r through n2"),
        ] {
            assert_eq!(
                recovery(steps, &["n2"], 0),
                RecoveryState::Awaiting(awaited.into()),
                "{steps}"
            );
        }
    }

    #[test]
    fn followers_and_operations_that_never_worked_are_not_awaited() {
        for steps in [
            "write write!@n2 write write!@n2 [ ] write! write@n2",
            "write write write@n2 write@n2 [ ] write write!@n2",
            "write read@n2 write read@n2 [ ] write! read write@n2",
            // Each node leads some keys.
            "write write@n2 write! write!@n2 write write@n2 [ ] write write!@n2",
            "write cas! [ ] write cas!",
        ] {
            let state = recovery(steps, &["n1", "n2"], 0);
            assert!(matches!(state, RecoveryState::AvailableSince(_)), "{steps}: {state:?}");
        }
    }

    #[test]
    fn clients_get_time_to_return_to_a_node() {
        let steps = "write write@n2 write write@n2 [ ] write";
        assert!(matches!(recovery(steps, &[], 10), RecoveryState::Awaiting(_)));
        assert_eq!(recovery(steps, &[], 11), RecoveryState::AvailableSince(13));
        assert_eq!(
            recovery(&format!("{steps} write@n2"), &[], 99),
            RecoveryState::AvailableSince(15)
        );
    }

    #[test]
    fn a_node_that_clients_have_left_is_not_awaited() {
        let steps = "write write@n2 write write@n2 [ ] write!@n2 write";
        assert!(matches!(recovery(steps, &[], 13), RecoveryState::Awaiting(_)));
        assert_eq!(recovery(steps, &[], 14), RecoveryState::AvailableSince(15));
    }
}
