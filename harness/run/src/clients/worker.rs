//! A worker: sends operations to the system under test one at a time, and records them in the history.
//!
//! ```text
//! connect -> wait until an operation is due -> record invoke -> send … reply -> record completion
//! ```
//!
//! As in Jepsen, the history attributes each operation to a *process*, which has at most one operation in flight. An
//! operation that ends as `info` (outcome unknown) may still be running, so the worker continues as a new process,
//! `process + workers`. Process numbers are thus unique, and `process % workers` is the worker.
//!
//! The generator, which produces the operations, observes every event. It stays locked while an event is recorded, so
//! that it sees the same order as the history file. Its lock is always taken before the recorder's.

use std::sync::{Arc, Mutex};

use anyhow::Result;
use checker::{Event, Kind, Process};
use tokio::sync::watch;
use workloads::{Completion, Generator, Invocation};

use crate::clients::pacing::Pacing;
use crate::clients::slot::{ClientSlot, is_stopped, wait_for_stop};
use crate::history::recorder::{Recorder, RecorderError};
use crate::lock;

/// A generator shared by the workers of one workload. It must not be locked across an await.
pub type SharedGenerator = Arc<Mutex<Box<dyn Generator>>>;

/// The parameters of a worker, which [`Worker::run`] executes.
pub struct Worker {
    /// Number among all workers of the run, counted from 0.
    pub number: u32,
    /// Number of workers of the run, including those of other workloads.
    pub workers: u32,
    /// The connection, which is opened when it is needed.
    pub slot: ClientSlot,
    /// Source of the operations.
    pub generator: SharedGenerator,
    /// Writes the operations to the history.
    pub recorder: Recorder,
    /// Determines when the next operation begins.
    pub pacing: Pacing,
    /// Becomes true when the worker must stop after the operation in flight.
    pub stop: watch::Receiver<bool>,
}

impl Worker {
    /// Works until `stop` becomes true or the generator is exhausted. Then every operation that was begun has a
    /// completion in the history. An error means that the run cannot continue.
    pub async fn run(self) -> Result<()> {
        let Worker { number, workers, mut slot, generator, recorder, mut pacing, mut stop } = self;
        let mut process = number;
        while !is_stopped(&stop) {
            // A suite may ask workers to abandon updates by closing the connection before the reply. That can require a
            // new connection, which is a new session, so the worker continues as a new process.
            if slot.disconnect_before_abandoned_update() {
                process += workers;
            }
            // Connect first, so that a disconnected worker does not claim an operation that another could send.
            if slot.client(&mut stop).await.is_none() {
                slot.fatal_error.clone().map_or(Ok(()), Err)?;
                break;
            }
            let due = tokio::select! {
                biased;
                due = pacing.wait() => due?,
                () = wait_for_stop(&mut stop) => break,
            };
            slot.await_resumed().await; // A fault may have paused this node's clients.
            let (node, client) = slot.connection();
            let next = if client.is_read_only() { Generator::next_read } else { Generator::next };
            let invocation = {
                let mut generator = lock(&generator);
                generator.set_next_node(node);
                next(&mut **generator, number)
            };
            let Some(invocation) = invocation else { break };
            let mut event = invoke_event(process, node, &invocation);
            event.waited = due.map_or(0, |due| due.elapsed().as_nanos() as u64); // How late it starts.
            record(&recorder, &generator, &mut event)?;
            apply_completion(&mut event, slot.invoke(&invocation).await?);
            record(&recorder, &generator, &mut event)?;
            slot.fatal_error.clone().map_or(Ok(()), Err)?;
            if event.kind == Kind::Info {
                process += workers;
            }
        }
        Ok(())
    }
}

/// Records `event` and shows it to the generator under one lock, so that both see events in the same order.
fn record(
    recorder: &Recorder,
    generator: &SharedGenerator,
    event: &mut Event,
) -> Result<(), RecorderError> {
    let mut generator = lock(generator);
    recorder.record(event)?;
    generator.observe(event);
    Ok(())
}

/// Returns the event of `invocation`. Its time is set when it is recorded.
pub fn invoke_event(process: u32, node: &str, invocation: &Invocation) -> Event {
    Event {
        time: 0,
        process: Process::Client(process),
        kind: Kind::Invoke,
        f: invocation.f.clone(),
        key: Some(invocation.key.clone()),
        value: invocation.value.clone(),
        node: Some(node.to_owned()),
        version: None,
        error: None,
        waited: 0,
    }
}

/// Turns an invocation's event into its completion. Unless it succeeded, `value` remains the attempted argument.
pub fn apply_completion(event: &mut Event, completion: Completion) {
    event.waited = 0;
    match completion {
        Completion::Ok(value, version) => {
            (event.kind, event.value, event.version) = (Kind::Ok, value, version);
        }
        Completion::Fail(error) => (event.kind, event.error) = (Kind::Fail, Some(error)),
        Completion::Info(error) => (event.kind, event.error) = (Kind::Info, Some(error)),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::atomic::Ordering;

    use checker::Value;
    use plan::suite::Rate;
    use tokio::time::Instant;

    use super::*;
    use crate::clients::fakes::{Counting, Fake, PATIENCE, Tape, ToFake, lines, node, until};
    use crate::history::clock::RunClock;

    struct Stage {
        tape: Tape,
        fake: Arc<Fake>,
        seen: Arc<Mutex<Vec<Event>>>,
        generator: SharedGenerator,
        stop: watch::Sender<bool>,
    }

    impl Stage {
        /// Returns a stage on which workers send `last` operations to `fake`.
        fn new(last: i64, fake: Arc<Fake>) -> Stage {
            let seen = Arc::new(Mutex::new(Vec::new()));
            let counting = Counting { next: 1, last, seen: seen.clone() };
            let generator: SharedGenerator = Arc::new(Mutex::new(Box::new(counting)));
            let (tape, stop) = (Tape::new(), watch::Sender::new(false));
            Stage { tape, fake, seen, generator, stop }
        }

        /// Returns worker `number` of three.
        fn worker(&self, number: u32, ports: &[u16]) -> Worker {
            let nodes = ports.iter().map(|port| node(*port)).collect();
            let connector = Arc::new(ToFake(self.fake.clone()));
            Worker {
                number,
                workers: 3,
                slot: ClientSlot::new(nodes, number as usize, connector, PATIENCE),
                generator: self.generator.clone(),
                recorder: self.tape.recorder.clone(),
                pacing: Pacing::BackToBack,
                stop: self.stop.subscribe(),
            }
        }

        fn invoked(&self) -> u64 {
            self.tape.recorder.counts().invoked
        }
    }

    fn ok(invocation: &Invocation) -> (Completion, bool) {
        (Completion::Ok(invocation.value.clone(), None), true)
    }

    #[tokio::test]
    async fn a_worker_ends_when_the_generator_has_nothing_left() {
        let stage = Stage::new(2, Fake::new(|_, asked| ok(asked)));
        stage.worker(0, &[1]).run().await.unwrap();
        let expected = ["0 invoke 1 n1", "0 ok 1 n1", "0 invoke 2 n1", "0 ok 2 n1"];
        assert_eq!(stage.tape.lines(), expected);
        assert_eq!(stage.fake.connects.load(Ordering::Relaxed), 1);
    }

    #[tokio::test]
    async fn after_an_info_a_worker_is_a_new_process_on_a_new_connection() {
        let fake = Fake::new(|_, asked| match asked.value {
            Value::Int(1) => (Completion::Fail("ERR no".into()), true),
            Value::Int(2) => (Completion::Info("no reply in time".into()), false),
            _ => ok(asked),
        });
        let stage = Stage::new(3, fake);
        stage.worker(1, &[1]).run().await.unwrap();
        let events = stage.tape.events();
        assert_eq!(events[1].error.as_deref(), Some("ERR no"));
        assert_eq!(events[3].error.as_deref(), Some("no reply in time"));
        let expected = ["1 invoke 1", "1 fail 1", "1 invoke 2", "1 info 2", "4 invoke 3", "4 ok 3"];
        assert_eq!(lines(&events), expected.map(|line| format!("{line} n1")));
        assert_eq!(stage.fake.connects.load(Ordering::Relaxed), 2);
    }

    #[tokio::test]
    async fn a_failed_read_on_a_lost_connection_keeps_the_process_but_not_the_connection() {
        let fake = Fake::new(|_, asked| match asked.value {
            Value::Int(1) => (Completion::Fail("no reply in time".into()), false),
            _ => ok(asked),
        });
        let stage = Stage::new(2, fake);
        stage.worker(0, &[1]).run().await.unwrap();
        assert_eq!(stage.tape.lines()[1..3], ["0 fail 1 n1", "0 invoke 2 n1"]);
        assert_eq!(stage.fake.connects.load(Ordering::Relaxed), 2);
    }

    #[tokio::test]
    async fn an_invocation_is_recorded_before_it_is_sent_and_its_completion_before_the_next() {
        let tape = Tape::new();
        let recorder = tape.recorder.clone();
        let fake = Fake::new(move |_, asked| {
            let tally = recorder.counts();
            assert_eq!(asked.value, Value::Int(tally.invoked.cast_signed()));
            assert_eq!(tally.ok, tally.invoked - 1);
            ok(asked)
        });
        let mut stage = Stage::new(5, fake);
        stage.tape = tape;
        stage.worker(0, &[1]).run().await.unwrap();
        assert_eq!(stage.tape.recorder.counts().ok, 5);
    }

    #[tokio::test]
    async fn a_refused_connection_is_no_operation_and_the_next_node_is_tried() {
        let stage = Stage::new(1, Fake::new(|_, asked| ok(asked)));
        stage.fake.set_dead(&[1, 2]);
        stage.worker(0, &[1, 2, 3]).run().await.unwrap();
        assert_eq!(stage.tape.lines(), ["0 invoke 1 n3", "0 ok 1 n3"]);
        assert_eq!(stage.fake.connects.load(Ordering::Relaxed), 3);
    }

    #[tokio::test]
    async fn workers_are_spread_over_the_nodes() {
        let stage = Stage::new(3, Fake::new(|_, asked| ok(asked)));
        for number in 0..3 {
            let mut worker = stage.worker(number, &[1, 2]);
            let one = Counting { next: 1, last: 1, seen: stage.seen.clone() };
            worker.generator = Arc::new(Mutex::new(Box::new(one)));
            worker.run().await.unwrap();
        }
        let nodes: Vec<_> = stage.tape.events().into_iter().filter_map(|it| it.node).collect();
        assert_eq!(nodes, ["n1", "n1", "n2", "n2", "n1", "n1"]);
    }

    #[tokio::test]
    async fn a_worker_goes_home_when_home_is_back() {
        let stage = Stage::new(i64::MAX, Fake::new(|_, asked| ok(asked)));
        stage.fake.set_dead(&[1]);
        let running = tokio::spawn(stage.worker(0, &[1, 2]).run());
        let at = |name: &'static str| {
            let seen = stage.seen.clone();
            move || seen.lock().unwrap().iter().any(|event| event.node.as_deref() == Some(name))
        };
        until(at("n2"), |sat| *sat).await;
        assert!(!at("n1")());
        stage.fake.set_dead(&[]);
        until(at("n1"), |sat| *sat).await;
        stage.stop.send_replace(true);
        running.await.unwrap().unwrap();
    }

    #[tokio::test]
    async fn told_to_stop_a_worker_finishes_the_operation_in_flight() {
        let stage = Stage::new(i64::MAX, Fake::with_permits(0, |_, asked| ok(asked)));
        let running = tokio::spawn(stage.worker(0, &[1]).run());
        until(|| stage.invoked(), |invoked| *invoked == 1).await;
        stage.stop.send_replace(true);
        stage.fake.permits.add_permits(10);
        running.await.unwrap().unwrap();
        assert_eq!(stage.tape.lines(), ["0 invoke 1 n1", "0 ok 1 n1"]);
    }

    #[tokio::test]
    async fn told_to_stop_a_worker_does_not_wait_for_a_dead_cluster() {
        let stage = Stage::new(i64::MAX, Fake::new(|_, asked| ok(asked)));
        stage.fake.set_dead(&[1]);
        let running = tokio::spawn(stage.worker(0, &[1]).run());
        until(|| stage.fake.connects.load(Ordering::Relaxed), |connects| *connects > 0).await;
        stage.stop.send_replace(true);
        running.await.unwrap().unwrap();
        assert_eq!(stage.tape.lines(), Vec::<String>::new());
    }

    #[tokio::test]
    async fn a_paced_worker_waits_its_turn() {
        let stage = Stage::new(i64::MAX, Fake::new(|_, asked| ok(asked)));
        let hourly = |number| {
            let rate = Rate::Constant(1.0 / 3600.0);
            Pacing::closed_loop(Some(&rate), 1.0, Instant::now(), (number, 3))
        };
        let first = tokio::spawn(Worker { pacing: hourly(0), ..stage.worker(0, &[1]) }.run());
        let second = tokio::spawn(Worker { pacing: hourly(1), ..stage.worker(1, &[1]) }.run());
        until(|| stage.tape.recorder.counts().ok, |ok| *ok == 1).await;
        stage.stop.send_replace(true);
        first.await.unwrap().unwrap();
        second.await.unwrap().unwrap();
        assert_eq!(stage.tape.lines(), ["0 invoke 1 n1", "0 ok 1 n1"]);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 4)]
    async fn the_generator_is_shown_the_events_in_the_order_of_the_file() {
        let stage = Stage::new(2000, Fake::new(|_, asked| ok(asked)));
        let workers = (0..3).map(|number| tokio::spawn(stage.worker(number, &[1]).run()));
        for worker in workers.collect::<Vec<_>>() {
            worker.await.unwrap().unwrap();
        }
        assert_eq!(stage.tape.events(), *stage.seen.lock().unwrap());
        assert_eq!(stage.tape.recorder.counts().ok, 2000);
    }

    #[tokio::test]
    async fn a_history_that_cannot_be_written_stops_the_worker() {
        let path = Path::new("/dev/full");
        let file = std::fs::File::options().write(true).open(path).unwrap();
        let recorder = Recorder::from_file(file, path, RunClock::start());
        let stage = Stage::new(i64::MAX, Fake::new(|_, asked| ok(asked)));
        let worker = Worker { recorder, ..stage.worker(0, &[1]) };
        let error = worker.run().await.unwrap_err();
        assert!(matches!(error.downcast_ref(), Some(RecorderError::File { .. })), "{error}");
    }
}
