//! The open loops of a run, and which clients take part in which: those of a workload that use the same nodes.
//!
//! Clients on both sides of a partition have schedules of their own. With a shared one, clients that still get replies
//! would do the work of those that do not, and the outage would look smaller than it is.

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

/// The schedules of a run, by index of the workload and nodes of the clients.
#[derive(Default)]
pub(crate) struct OpenLoops(BTreeMap<(usize, Vec<String>), Arc<Arrivals>>);

impl OpenLoops {
    /// Creates the schedules of `plan` for clients that begin to work at `start`.
    pub(crate) fn new(plan: &Plan, start: Instant, clock: RunClock) -> Result<OpenLoops> {
        let mut clients = BTreeMap::<_, u32>::new();
        // A script has times of its own.
        for client in plan.clients.iter().filter(|_| plan.script.is_empty()) {
            *clients.entry(group(client)).or_default() += plan.copies;
        }
        let mut loops = BTreeMap::new();
        let groups = clients.len() as f64;
        for (index, ((workload, nodes), clients)) in clients.into_iter().enumerate() {
            let load = &plan.suite.workloads[workload];
            let process = load.arrival_process();
            let Some(rate) = load.rate.clone().filter(|_| process != ArrivalProcess::ClosedLoop)
            else {
                continue;
            };
            let stream = format!("arrivals/{workload}/{}", nodes.join(","));
            let random =
                (process == ArrivalProcess::Poisson).then(|| Seed(plan.seed).stream(&stream));
            let part = f64::from(clients) / f64::from(load.clients);
            // Otherwise all groups with the same rate would send at the same moments.
            let offset = rate.after(Duration::ZERO, index as f64 / groups / part);
            let times = ArrivalTimes { rate, part, random };
            let arrivals = Arrivals::new(times, offset, start, clock, load.timeout);
            let arrivals = arrivals.context("create a timer for the clients")?;
            loops.insert((workload, nodes), Arc::new(arrivals));
        }
        Ok(OpenLoops(loops))
    }

    /// Returns the schedule of `client`, or `None` if it works in a closed loop.
    pub(crate) fn of(&self, client: &PlannedClient) -> Option<Arc<Arrivals>> {
        self.0.get(&group(client)).cloned()
    }

    /// Ends all schedules `now`, and returns for each what became of its operations.
    pub(crate) async fn finish(&self, plan: &Plan, now: Instant) -> Vec<notes::Arrivals> {
        let mut notes = Vec::new();
        for ((workload, nodes), arrivals) in &self.0 {
            let keyspace = plan.suite.workloads[*workload].workload.keyspace().to_owned();
            let counts = arrivals.close(now).await;
            notes.push(notes::Arrivals { keyspace, nodes: nodes.clone(), ..counts });
        }
        notes
    }
}

/// Returns the index of the workload of `client` and the nodes it may use, which are the same for clients that share
/// a schedule.
fn group(client: &PlannedClient) -> (usize, Vec<String>) {
    let mut nodes = client.nodes.clone();
    nodes.sort_unstable();
    (client.workload, nodes)
}
