//! Creates the open-loop schedules of a run, in which operations arrive whether or not earlier ones have completed.
//!
//! The clients of a workload share a schedule only if they use the same nodes. Otherwise clients on the healthy side of
//! a partition would do the work of those on the other side, and the outage would look smaller than it is.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use checker::notes;
use plan::seed::Seed;
use plan::suite::ArrivalProcess;
use plan::{Plan, PlannedClient};
use tokio::time::Instant;

use crate::clients::arrivals::{ArrivalTimes, Arrivals};
use crate::history::clock::RunClock;

/// The schedules of a run, keyed by the workload's index and the nodes that the clients use.
#[derive(Default)]
pub(crate) struct OpenLoopSchedules(BTreeMap<(usize, Vec<String>), Arc<Arrivals>>);

impl OpenLoopSchedules {
    /// Creates the schedules of `plan` for clients that begin to work at `start`.
    pub(crate) fn new(plan: &Plan, start: Instant, clock: RunClock) -> Result<OpenLoopSchedules> {
        let mut group_sizes = BTreeMap::<_, u32>::new();
        // The clients of one schedule form a *group*. A plan with a script (timed operations) needs no schedules.
        for client in plan.clients.iter().filter(|_| plan.script.is_empty()) {
            // `copies` is how many copies of each planned client run at the same time.
            *group_sizes.entry(schedule_key(client)).or_default() += plan.copies;
        }
        let mut schedules = BTreeMap::new();
        let group_count = group_sizes.len() as f64;
        for (index, ((workload, nodes), group_size)) in group_sizes.into_iter().enumerate() {
            let entry = &plan.suite.workloads[workload];
            let arrival_kind = entry.arrival_process();
            let rate = entry.rate.clone().filter(|_| arrival_kind != ArrivalProcess::ClosedLoop);
            let Some(rate) = rate else { continue };
            let random_stream_name = format!("arrivals/{workload}/{}", nodes.join(","));
            let rng = (arrival_kind == ArrivalProcess::Poisson)
                .then(|| Seed(plan.seed).stream(&random_stream_name));
            let rate_fraction = f64::from(group_size) / f64::from(entry.clients);
            // Group i of n starts late by i/n of the time between its operations, so that groups do not send together.
            let offset_in_operations = index as f64 / group_count / rate_fraction;
            let offset = rate.time_after_operations(Duration::ZERO, offset_in_operations);
            let times = ArrivalTimes { rate, rate_fraction, rng };
            let result = Arrivals::new(times, offset, start, clock, entry.timeout);
            let arrivals = result.context("create a timer for the clients")?;
            schedules.insert((workload, nodes), Arc::new(arrivals));
        }
        Ok(OpenLoopSchedules(schedules))
    }

    /// Returns the schedule of `client`, or `None` if it works in a closed loop.
    pub(crate) fn for_client(&self, client: &PlannedClient) -> Option<Arc<Arrivals>> {
        self.0.get(&schedule_key(client)).cloned()
    }

    /// Ends all schedules at `now`. Returns how many operations of each were due, late, never sent or still waiting.
    pub(crate) async fn finish(&self, plan: &Plan, now: Instant) -> Vec<notes::Arrivals> {
        let mut summaries = Vec::new();
        for ((workload, nodes), arrivals) in &self.0 {
            let keyspace = plan.suite.workloads[*workload].workload.keyspace().to_owned();
            let counts = arrivals.close(now).await;
            summaries.push(notes::Arrivals { keyspace, nodes: nodes.clone(), ..counts });
        }
        summaries
    }
}

/// Returns the key of the schedule of `client`: its workload's index and its sorted nodes.
fn schedule_key(client: &PlannedClient) -> (usize, Vec<String>) {
    let mut nodes = client.nodes.clone();
    nodes.sort_unstable();
    (client.workload, nodes)
}
