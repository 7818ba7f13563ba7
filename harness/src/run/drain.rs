//! The final drain of queues and logs.
//!
//! A broker may redeliver a message only after a timeout, so the drain is repeated while data is
//! missing, for as long as replicas may lag. Only then are nodes outside the workload's placement asked.
//!
//! Where only a leader serves clients, the followers refuse the drain. They are recorded as such, so
//! that the checker does not expect the missing values there.

use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::Result;
use checker::{AwaitedData, Budget, History, Value, Verdict};
use serde_json::json;
use tokio::time::sleep_until;
use workloads::{Invocation, Workload};

use super::Conductor;
use super::evidence::workload_history::WorkloadHistory;
use super::seat::Node;
use crate::plan::suite::Load;

/// The drain of one workload.
struct Drain<'a> {
    workload: &'a dyn Workload,
    load: &'a Load,
    first: Vec<Invocation>,
    /// Ends the drain of a queue that redelivers for ever.
    steps_max: usize,
}

impl Conductor<'_> {
    /// Drains the queues or logs of `workload`, if it has any.
    pub(super) async fn drain(
        &mut self,
        workload: &dyn Workload,
        load: &Load,
        history: &History,
    ) -> Result<()> {
        let first = workload.start_drain(history);
        if first.is_empty() {
            return Ok(());
        }
        let steps_max = 2 * history.operations().len() * self.members().len();
        let drain = Drain { workload, load, first, steps_max };
        self.nemesis.awaits_data(Some(workload.keyspace()))?;
        if !self.drain_until_complete(&drain).await? && self.plan.suite.expects_recovery() {
            let nodes = self.followers(workload, load, &self.history()?);
            self.nemesis
                .event("followers", &json!({"keyspace": workload.keyspace(), "nodes": nodes}))?;
        }
        self.nemesis.awaits_data(None)
    }

    /// Returns whether all data was delivered in the end.
    async fn drain_until_complete(&mut self, drain: &Drain<'_>) -> Result<bool> {
        let (placed, _) = self.members_by_placement(drain.load);
        // Polls consume nothing, so every replica of a log is checked. So is any workload whose
        // checker cannot tell when the drain is complete.
        let is_queue =
            drain.checkers().iter().any(|it| it.awaited_data() == Some(AwaitedData::Messages));
        let (nodes, mut retries) = (if is_queue { placed } else { self.members() }, self.retries());
        loop {
            let history = self.drain_once(drain, nodes.clone()).await?;
            if !drain.lacks_data(&history) {
                return Ok(true);
            }
            // A node that has served before may hold the missing data, and still be starting.
            let past = WorkloadHistory::new(drain.workload, &history);
            let serving = past.serving_nodes();
            let mut names = nodes.iter().map(|(name, _)| name.as_str());
            let refusing = names.find(|name| past.was_served_by(name) && !serving.contains(name));
            let Some(name) = refusing.filter(|_| self.plan.suite.expects_recovery()) else { break };
            if !self.may_retry(&mut retries, &format!("{name} refuses the final drain")).await? {
                break;
            }
        }
        for time in self.attempt_times().into_iter().skip(1) {
            sleep_until(time).await;
            let history = self.drain_once(drain, self.members()).await?;
            if !drain.lacks_data(&history) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Makes one pass over `nodes`, and returns the history with it.
    async fn drain_once(&self, drain: &Drain<'_>, nodes: Vec<Node>) -> Result<History> {
        let steps = AtomicUsize::new(0);
        let follow_up = |last: &Invocation, result: &Value| {
            let next = drain.workload.continue_drain(last, result)?;
            (steps.fetch_add(1, Ordering::Relaxed) < drain.steps_max).then_some(next)
        };
        let followers = self.followers(drain.workload, drain.load, &self.history()?);
        let reads = self.final_reads_of(drain.workload, drain.load, nodes, drain.first.clone());
        reads.run_with(&follow_up, &followers).await?;
        self.history()
    }
}

impl Drain<'_> {
    fn checkers(&self) -> Vec<Box<dyn checker::Checker>> {
        let mut checkers = self.workload.checkers(1, &Budget::default());
        checkers.retain(|it| {
            matches!(it.awaited_data(), Some(AwaitedData::Messages | AwaitedData::Records))
        });
        checkers
    }

    fn lacks_data(&self, history: &History) -> bool {
        self.checkers().iter().any(|checker| {
            let finding = checker.check(history);
            finding.verdict != Verdict::Valid && checker.is_missing_data(&finding)
        })
    }
}
