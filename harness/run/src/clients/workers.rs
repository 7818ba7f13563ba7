//! Starts and stops the *workers*: one task for each client of the plan. A worker sends generated operations, or
//! replays a *script* (a fixed list of operations). Its *slot* holds its connection, and chooses the node. Its
//! *pacing* decides when each operation starts. `AbandonState` lets it test cancellation by hanging up on requests.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Context, Result};
use cluster::tasks::{JoinSet, join_all};
use plan::Plan;
use plan::script::Script;
use plan::seed::Seed;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};
use workloads::{Generator, Invocation, Workload};

use crate::clients::Clients;
use crate::clients::abandon::AbandonState;
use crate::clients::open_loops::OpenLoopSchedules;
use crate::clients::pacing::Pacing;
use crate::clients::slot::ClientSlot;
use crate::clients::worker::{SharedGenerator, Worker};
use crate::history::recorder::Recorder;

/// How long a script may run beyond its planned end. Without a limit, it could wait for ever for a dead node.
const SCRIPT_DELAY_MAX: Duration = Duration::from_secs(10);

/// The running workers.
pub struct Workers {
    running: JoinSet<Result<()>>,
    stop: watch::Sender<bool>,
    generators: Vec<SharedGenerator>,
}

impl Workers {
    /// Starts workers that each wait for a reply before their next operation is due.
    pub async fn start_closed_loop(plan: &Plan, clients: &Clients, recorder: &Recorder) -> Workers {
        let slots = create_slots(plan, clients, &AbandonState::new(plan)).await;
        let no_schedules = OpenLoopSchedules::default();
        Workers::start(plan, clients, recorder, slots, Instant::now(), &no_schedules)
    }

    /// Starts a worker on each slot. There can be more slots than clients, because several copies of a script may run
    /// at once to make a rare bug more likely. `open_loops` has the send times of workloads that do not await replies.
    pub(crate) fn start(
        plan: &Plan,
        clients: &Clients,
        recorder: &Recorder,
        slots: Vec<ClientSlot>,
        start: Instant,
        open_loops: &OpenLoopSchedules,
    ) -> Workers {
        let script = Script::from_plan(plan);
        let worker_count = slots.len() as u32;
        let pacings = (0..worker_count).zip(plan.clients.iter().cycle()).map(|(number, client)| {
            let spec = &plan.suite.workloads[client.workload];
            let (rate, rate_fraction) = (spec.rate.as_ref(), f64::from(spec.clients).recip());
            let pacing = match (&script, open_loops.for_client(client)) {
                (Some(script), _) => {
                    let (client_id, ended_operations) =
                        (client.client, script.ended_operation_counter(number));
                    Pacing::scripted(&plan.script, client_id, start, ended_operations)
                }
                (None, Some(arrivals)) => Pacing::OpenLoop(arrivals),
                (None, None) => {
                    Pacing::closed_loop(rate, rate_fraction, start, (number, worker_count))
                }
            };
            (number, client, pacing)
        });
        let pacings: Vec<_> = pacings.collect();
        let generators = new_generators(plan, clients, script);
        let (stop, stopped) = watch::channel(false);
        let mut running = JoinSet::default();
        for ((number, client, pacing), slot) in pacings.into_iter().zip(slots) {
            let worker = Worker {
                number,
                workers: worker_count,
                slot,
                generator: Arc::clone(&generators[client.workload]),
                recorder: recorder.clone(),
                pacing,
                stop: stopped.clone(),
            };
            running.spawn(worker.run());
        }
        Workers { running, stop, generators }
    }

    /// Reaps the workers that have ended, and returns the error of the first that has failed.
    pub(crate) fn reap_finished(&mut self) -> Result<()> {
        while let Some(result) = self.running.try_join_next() {
            result.context("a worker panicked")??;
        }
        Ok(())
    }

    /// Waits for a script that is behind schedule, because its last operation usually shows the anomaly to reproduce.
    pub(crate) async fn await_script(&mut self) -> Result<()> {
        let deadline = Instant::now() + SCRIPT_DELAY_MAX;
        while let Ok(Some(result)) = timeout_at(deadline, self.running.join_next()).await {
            result.context("a worker panicked")??;
        }
        Ok(())
    }

    /// Lets the workers end after their operations in flight.
    pub(crate) fn request_stop(&self) {
        self.stop.send_replace(true);
    }

    /// Stops the workers, and returns each workload's generator.
    pub async fn finish(mut self) -> Result<Vec<SharedGenerator>> {
        self.request_stop();
        while let Some(result) = self.running.join_next().await {
            result.context("a worker panicked")??;
        }
        Ok(self.generators)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.running.is_empty()
    }

    /// Whether workload `index` still has running workers. Each of them holds a clone of its generator's `Arc`.
    pub(crate) fn runs_workload(&self, index: usize) -> bool {
        Arc::strong_count(&self.generators[index]) > 1
    }
}

/// Returns the slot of each worker. Clients that are external programs connect now, before the fault schedule starts:
/// they may take seconds to start, and the first faults would otherwise hit an idle cluster.
pub(crate) async fn create_slots(
    plan: &Plan,
    clients: &Clients,
    abandonment: &AbandonState,
) -> Vec<ClientSlot> {
    let numbered =
        plan.clients.iter().cycle().take(plan.clients.len() * plan.copies as usize).enumerate();
    let slots = numbered.map(|(number, client)| {
        let nodes = client.nodes.iter().map(|name| (name.clone(), clients.nodes[name]));
        let connector = clients.connector(&*clients.workloads[client.workload]);
        let timeout = plan.suite.workloads[client.workload].timeout;
        let mut slot = ClientSlot::new(nodes.collect(), number, connector, timeout);
        // An abandoner makes the client close its connection during some updates, without waiting for the reply.
        slot.abandoner = abandonment.for_worker(plan, client, number);
        slot
    });
    let mut slots: Vec<ClientSlot> = slots.collect();
    if !clients.driver.is_direct() {
        join_all(slots.iter_mut().map(ClientSlot::try_connect)).await;
    }
    slots
}

fn new_generators(plan: &Plan, clients: &Clients, script: Option<Script>) -> Vec<SharedGenerator> {
    let shared = |generator: Box<dyn Generator>| Arc::new(Mutex::new(generator));
    if let Some(script) = script {
        return vec![shared(Box::new(script)); clients.workloads.len()];
    }
    let workloads = clients.workloads.iter().enumerate();
    workloads.map(|(index, workload)| shared(new_generator(plan, index, &**workload))).collect()
}

/// Returns a generator for the workload with this index, at its first operation.
pub fn new_generator(plan: &Plan, index: usize, workload: &dyn Workload) -> Box<dyn Generator> {
    let stream = format!("workload/{index}/{}", workload.describe().name);
    workload.generator(Seed(plan.seed).stream(&stream))
}

/// Returns the operations that prepare `workload`, before any worker starts.
pub fn setup_operations(plan: &Plan, workload: &dyn Workload) -> Vec<Invocation> {
    workload.hooks().map_or_default(|it| it.setup(Seed(plan.seed).stream("first")))
}
