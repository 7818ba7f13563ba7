//! Sends the final reads (those after all faults and clients have stopped) to a live cluster, and watches for crashed
//! nodes meanwhile. A *round* sends one workload's reads to each node, over several connections (*lanes*). `rule`
//! decides the rounds. A *local* read returns a node's own copy of a key; an *ordinary* read is one that clients send.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use checker::notes::{FinalReadsBegin, RoundKind};
use checker::{Event, History};
use cluster::starvation::StallTimer;
use cluster::tasks::try_join_all;
use tokio::time::{Instant, sleep_until};

use super::lanes::{FinalReads, NodeOptions, UnansweredRead};
use super::rule::{CheckedWorkload, CurrentTime, RoundRequest, WaitRequest};
use super::shell::FinalReader;
use super::{comparison, drain};
use crate::POLL_INTERVAL;
use crate::quiesce::repair::repair_members;
use crate::supervisor::Supervisor;

const NODE_IS_DOWN: &str = "not sent, because the node is down";
const READS_PER_LANE_MIN: u32 = 16;
/// A longer wait is announced in the progress output.
const SILENT_WAIT_MAX: Duration = Duration::from_secs(1);

/// A node has exited on a corrupted file and was restarted, so the cluster must converge again.
#[derive(Debug, thiserror::Error)]
#[error("a node was restarted during the final reads")]
pub(super) struct NodeRestarted;

/// The target's repair command has failed, so differing replicas are no violation and further reads are pointless.
#[derive(Debug, thiserror::Error)]
#[error("the repair failed during the final reads")]
pub(super) struct RepairFailed;

pub(super) struct ClusterReader<'a, 'r> {
    supervisor: &'a mut Supervisor<'r>,
    workloads: &'a [CheckedWorkload],
    /// The state of the cluster when the final reads began.
    cluster_state: &'a FinalReadsBegin,
    /// The history before the final reads.
    earlier_history: &'a History,
    /// The longest latency of a node's first successful reply after the faults.
    slowest_answer: Duration,
    start: Instant,
    stall_timer: StallTimer,
    announced_waits: Vec<String>,
    /// Whether the nodes were partitioned from each other, which some targets need to serve local reads.
    pub(super) has_isolated: bool,
    /// The reads that the latest round left unanswered, by workload index and kind of round.
    pub(super) unanswered: BTreeMap<(usize, RoundKind), Vec<UnansweredRead>>,
}

impl<'a, 'r> ClusterReader<'a, 'r> {
    pub(super) fn new(
        supervisor: &'a mut Supervisor<'r>,
        workloads: &'a [CheckedWorkload],
        cluster_state: &'a FinalReadsBegin,
        earlier_history: &'a History,
        slowest_answer: Duration,
    ) -> Self {
        ClusterReader {
            stall_timer: StallTimer::start(&supervisor.cluster),
            supervisor,
            workloads,
            cluster_state,
            earlier_history,
            slowest_answer,
            start: Instant::now(),
            announced_waits: Vec::new(),
            has_isolated: false,
            unanswered: BTreeMap::new(),
        }
    }

    fn prepare_reads(&self, request: &RoundRequest) -> FinalReads {
        let run = self.supervisor.run;
        let suite = &run.plan.suite;
        let timeout = suite.workloads[request.workload_index].timeout;
        // If at most a tenth of `timeouts.recovery` is left, wait only briefly for nodes that do not answer. The rule
        // repeats a failed round anyway, and otherwise each workload would wait in turn for the same nodes.
        let is_out_of_time = request.round.reads == RoundKind::Ordinary
            && !self.has_isolated
            && Duration::from_millis(self.cluster_state.recovery_ms)
                <= suite.recovery_timeout() / 10;
        let silence_limit = if is_out_of_time { timeout } else { suite.final_reads_timeout() };
        // The timeouts grow with the latency seen since the faults, or a slow server would fail every first attempt.
        let slow_timeout = self.slowest_answer * 8;
        // Clients start at once and share the CPUs, so each may take several times as long as usual to connect.
        let connect_margin = run.clients.connect_time() * 8;
        let default_timeout = (silence_limit.max(timeout) + connect_margin).max(slow_timeout * 2);
        FinalReads {
            recorder: run.recorder.clone(),
            connector: run.clients.final_connector(&*run.clients.workloads[request.workload_index]),
            nodes: request.nodes.iter().map(|it| (it.clone(), run.clients.nodes[it])).collect(),
            invocations: request.invocations.clone(),
            timeout: suite.timeouts.connect.unwrap_or(timeout).max(slow_timeout),
            response_timeout: suite.timeouts.final_reads.unwrap_or(default_timeout),
        }
    }

    /// Returns the nodes that seem to refuse reads because they do not lead. Their refusals are retried only briefly.
    fn followers(&mut self, request: &RoundRequest) -> Result<Vec<String>> {
        let workload = &self.workloads[request.workload_index];
        let is_in_process = self.supervisor.run.clients.driver.is_direct();
        Ok(match request.round.reads {
            RoundKind::Drain => workload.followers(self.cluster_state, &*self.history()?),
            RoundKind::Ordinary => {
                let read_servers = workload.peers(self.cluster_state);
                request.nodes.iter().filter(|node| !read_servers.contains(node)).cloned().collect()
            }
            RoundKind::Local if self.has_isolated => Vec::new(),
            _ if workload.needs_all_replicas || is_in_process => Vec::new(),
            _ => workload.followers(self.cluster_state, self.earlier_history),
        })
    }

    /// Returns how many connections to open to each node, or 0 for the default. Ordinary reads are slow, as the node
    /// asks other nodes. So they get up to one connection per client, unless each connection needs its own process.
    fn lane_count(&self, request: &RoundRequest) -> u32 {
        let run = self.supervisor.run;
        if request.round.reads != RoundKind::Ordinary || !run.clients.driver.is_direct() {
            return 0;
        }
        let clients = run.plan.suite.workloads[request.workload_index].clients;
        clients.min(request.invocations.len() as u32 / READS_PER_LANE_MIN)
    }

    fn node_options(&mut self, request: &RoundRequest) -> Result<BTreeMap<String, NodeOptions>> {
        let followers = self.followers(request)?;
        let lanes = self.lane_count(request);
        let options = |node: &String| {
            let is_down = !self.supervisor.cluster.is_running_or_restarting(node);
            let skip_reason = request.skipped_nodes.get(node).cloned();
            let options = NodeOptions {
                is_follower: followers.contains(node),
                lanes,
                skip_reason: skip_reason.or_else(|| is_down.then(|| NODE_IS_DOWN.to_owned())),
                replica_read_marker: request.replica_read_markers.get(node).copied(),
            };
            (node.clone(), options)
        };
        Ok(request.nodes.iter().map(options).collect())
    }

    /// Returns a future that executes one round, and yields the reads that were never answered.
    fn send_round<'q>(
        &mut self,
        request: &'q RoundRequest,
    ) -> Result<impl Future<Output = Result<Vec<UnansweredRead>>> + use<'q, 'a, 'r>> {
        let options = self.node_options(request)?;
        let mut reads = self.prepare_reads(request);
        let workload = &*self.workloads[request.workload_index].workload;
        let run = self.supervisor.run;
        let earlier = self.earlier_history;
        let members = self.cluster_state.members.len();
        Ok(async move {
            let kind = request.round.reads;
            if kind != RoundKind::Comparison {
                let pass =
                    drain::follow_up_generator(workload, earlier.ledger().entries().len(), members);
                let follow_up =
                    |last: &_, result: &_| pass(last, result).filter(|_| kind == RoundKind::Drain);
                return reads.run_with(&follow_up, &options).await;
            }
            reads.nodes.retain(|(name, _)| !request.skipped_nodes.contains_key(name));
            reads.timeout = reads.timeout.max(run.clients.timeout);
            let mut replies = comparison::collect_replies(&reads).await?;
            replies.extend(request.skipped_nodes.keys().map(|it| (it.clone(), Vec::new())));
            let comparison = comparison::compare(workload, earlier, &reads.invocations, &replies);
            run.recorder.record_note(&comparison)?;
            Ok(Vec::new())
        })
    }

    async fn supervise(&mut self) -> Result<()> {
        // The final reads may be the first to touch a corrupted file.
        ensure!(!self.supervisor.replace_corrupted_disks().await?, NodeRestarted);
        self.supervisor.supervise().await
    }
}

impl FinalReader for ClusterReader<'_, '_> {
    fn history(&mut self) -> Result<Arc<History>> {
        self.supervisor.run.recorder.read_history()
    }

    fn now(&mut self) -> CurrentTime {
        let stall_time = self.stall_timer.total(&self.supervisor.cluster);
        CurrentTime { time: self.supervisor.run.recorder.clock().now(), stall_time }
    }

    fn record(&mut self, mut note: Event) -> Result<()> {
        Ok(self.supervisor.run.recorder.record(&mut note)?)
    }

    async fn wait(&mut self, WaitRequest { until, awaited: cause }: WaitRequest) -> Result<()> {
        let run = self.supervisor.run;
        let instant = |time| run.recorder.clock().started_at() + Duration::from_nanos(time);
        let until = instant(until);
        if let Some((awaited, latest)) = cause
            && until > self.start + SILENT_WAIT_MAX
            && !self.announced_waits.contains(&awaited)
        {
            let left = instant(latest).saturating_duration_since(Instant::now());
            run.progress.print_note(&format!("waiting up to {left:.0?} for {awaited}"));
            self.announced_waits.push(awaited);
        }
        while Instant::now() < until {
            sleep_until(until.min(Instant::now() + POLL_INTERVAL)).await;
            self.supervise().await?;
        }
        Ok(())
    }

    fn isolate(&mut self, is_active: bool) -> Result<()> {
        let run = self.supervisor.run;
        if is_active {
            self.has_isolated = true;
            run.progress
                .print_note("isolating the nodes, to read their own copies (`isolated-reads`)");
        }
        let nodes = if is_active { run.plan.suite.node_names() } else { Vec::new() };
        self.supervisor.cluster.links().isolate_for_reads(&nodes)
    }

    async fn repair(&mut self) -> Result<()> {
        let run = self.supervisor.run;
        run.progress.print_note("repairing again, because copies differ (`repair`)");
        ensure!(repair_members(self.supervisor).await?, RepairFailed);
        Ok(())
    }

    /// True only for in-process clients: many client processes that start at once would take the CPUs from the nodes.
    fn reads_concurrently(&self) -> bool {
        self.supervisor.run.clients.driver.is_direct()
    }

    async fn read(&mut self, requests: &[RoundRequest]) -> Result<()> {
        let rounds = requests.iter().map(|it| self.send_round(it)).collect::<Result<_>>()?;
        let unanswered = self.supervisor.cluster.supervise_during(try_join_all(rounds)).await??;
        for (RoundRequest { workload_index, round, .. }, reads) in requests.iter().zip(unanswered) {
            // For other kinds of rounds, the rule or the checkers report the unanswered reads that matter.
            if matches!(round.reads, RoundKind::Local | RoundKind::Transactions) {
                self.unanswered.insert((*workload_index, round.reads), reads);
            }
        }
        self.supervise().await
    }
}
