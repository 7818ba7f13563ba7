//! Starts the workers of a run: one for each client of the plan.

use std::sync::{Arc, Mutex};

use anyhow::Result;
use tokio::sync::watch;
use tokio::time::Instant;
use workloads::{Generator, Workload};

use super::Conductor;
use crate::cluster::tasks::{JoinSet, join_all};
use crate::plan::Plan;
use crate::plan::script::Script;
use crate::plan::seed::Seed;
use crate::run::open_loops::OpenLoops;
use crate::run::pacing::Pacing;
use crate::run::seat::Seat;
use crate::run::worker::{SharedGenerator, Worker};

/// The running workers.
pub(super) type Workers = JoinSet<Result<()>>;

impl Conductor<'_> {
    /// Returns the seat of each worker. Programs of the user are started here, before the timeline:
    /// they may need seconds, and the first faults would meet no operation.
    pub(super) async fn take_seats(&self) -> Vec<Seat> {
        let Plan { clients, copies, suite, .. } = self.plan;
        let numbered = clients.iter().cycle().take(clients.len() * *copies as usize).enumerate();
        let seats = numbered.map(|(number, client)| {
            let nodes = client.nodes.iter().map(|name| (name.clone(), self.clients.nodes[name]));
            let connector = self.clients.connector(&*self.clients.workloads[client.workload]);
            Seat::new(nodes.collect(), number, connector, suite.workloads[client.workload].timeout)
        });
        let mut seats: Vec<Seat> = seats.collect();
        if !self.clients.driver.is_direct() {
            join_all(seats.iter_mut().map(Seat::connect_or_advance)).await;
        }
        seats
    }

    /// Starts a worker on each seat, which works until `stopped` becomes true.
    pub(super) fn start_workers(
        &mut self,
        seats: Vec<Seat>,
        start: Instant,
        open: &OpenLoops,
        stopped: &watch::Receiver<bool>,
    ) -> Workers {
        let Plan { clients, script: lines, .. } = self.plan;
        let script = Script::of(self.plan);
        let workers = seats.len() as u32;
        let paced = (0..workers).zip(clients.iter().cycle()).map(|(number, client)| {
            let load = &self.plan.suite.workloads[client.workload];
            let part = f64::from(load.clients).recip();
            let pacing = match &script {
                Some(script) => Pacing::scripted(lines, client.client, start, script.ended(number)),
                None => open.of(client).map_or_else(
                    || Pacing::paced(load.rate.as_ref(), part, start, (number, workers)),
                    Pacing::Open,
                ),
            };
            (number, client, pacing)
        });
        let paced: Vec<_> = paced.collect();
        self.generators = self.new_generators(script);
        let mut working = JoinSet::default();
        for ((number, client, pacing), mut seat) in paced.into_iter().zip(seats) {
            seat.paused = Some(self.nemesis.paused_clients());
            let worker = Worker {
                number,
                workers,
                seat,
                generator: Arc::clone(&self.generators[client.workload]),
                recorder: self.recorder.clone(),
                pacing,
                stop: stopped.clone(),
            };
            working.spawn(worker.run());
        }
        working
    }

    /// Whether the workload with this index has workers left. Each holds its generator until that is exhausted.
    pub(super) fn has_workers(&self, index: usize) -> bool {
        Arc::strong_count(&self.generators[index]) > 1
    }

    /// Returns the source of operations for each workload: one script for all, or generators.
    fn new_generators(&self, script: Option<Script>) -> Vec<SharedGenerator> {
        if let Some(script) = script {
            let script: SharedGenerator = Arc::new(Mutex::new(Box::new(script)));
            return vec![script; self.clients.workloads.len()];
        }
        let workloads = self.clients.workloads.iter().enumerate();
        let drawn = workloads.map(|(index, workload)| -> SharedGenerator {
            Arc::new(Mutex::new(new_generator(self.plan, index, &**workload)))
        });
        drawn.collect()
    }
}

/// Returns a generator for the workload with this index, at its first operation.
pub(crate) fn new_generator(
    plan: &Plan,
    index: usize,
    workload: &dyn Workload,
) -> Box<dyn Generator> {
    workload.generator(Seed(plan.seed).stream(&format!("workload/{index}/{}", workload.name())))
}
