//! Sends one round of *final reads*, which fetch each key from each node after the workload has ended. The reads go
//! over a few concurrent connections ("lanes") per node.
//!
//! The history records them as operations of new processes (logical clients). An unanswered read is retried until a
//! deadline, and each attempt is recorded. A read that never got a connection is recorded as failed, so that checkers
//! see that the replica was not read. An error reply is not retried: usually the node is just not a replica of the key.
//!
//! In a large round a lane pipelines a *batch* of reads, each as a process of its own. Only a read that was sent alone
//! can fail for good: one that fails in a batch is sent again alone, unless the node says that it is no replica.
//!
//! The deadline is `timeouts.final-reads`. Its default is the shorter of 15 s and `phases.quiesce`, raised to the
//! workload's timeout if that is longer, and then extended by eight times the time that a client needs to start.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Result;
use checker::{Event, Function, Kind, Process, Value};
use cluster::tasks::try_join_all;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};
use workloads::{Client, Completion, Connector, Invocation};

use super::batch::BatchSize;
use crate::clients::local_reads::NOT_A_REPLICA;
use crate::clients::slot::{ClientSlot, NodeEndpoint};
use crate::clients::worker::{apply_completion, invoke_event};
use crate::history::recorder::Recorder;
use crate::lock;

/// Number of connections to each node: enough to hide the round trip, too few to cause load.
const LANES: u32 = 4;
/// How long reads are retried on a node that is believed to be a follower (not the leader), once it has rejected one.
const FOLLOWER_TIMEOUT: Duration = Duration::from_millis(300);
/// The error of the other reads in a batch in which the connection became unusable.
const BATCH_CUT_SHORT: &str = "no reliable reply, because another read ended the connection";

/// The parameters of final reads, which [`FinalReads::run`] executes.
pub struct FinalReads {
    /// The nodes to read. Each is asked for every key.
    pub nodes: Vec<NodeEndpoint>,
    /// The reads to send to each node.
    pub invocations: Vec<Invocation>,
    /// Opens the connections.
    pub connector: Arc<dyn Connector>,
    /// Records the operations.
    pub recorder: Recorder,
    /// Timeout of the first attempt of a read. It doubles after each timeout, up to half of `response_timeout`.
    pub timeout: Duration,
    /// How long a node may go without a successful read.
    pub response_timeout: Duration,
}

/// A read that was never answered.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnansweredRead {
    /// Name of the node.
    pub node: String,
    /// The key that was to be read.
    pub key: String,
    /// Why the read was given up.
    pub cause: String,
}

#[derive(Clone, Default)]
pub(crate) struct NodeOptions {
    /// Whether the node is expected to reject reads, so that they are retried only for [`FOLLOWER_TIMEOUT`].
    pub(crate) is_follower: bool,
    /// The number of connections to the node. A value below [`LANES`] is raised to it.
    pub(crate) lanes: u32,
    /// If set, no read is sent, and each is recorded with this error.
    pub(crate) skip_reason: Option<String>,
    /// If set, reads are recorded with this `version` as *replica reads*, which only checkers of the final state see.
    pub(crate) replica_read_marker: Option<&'static str>,
}

/// The reads that remain to be sent to one node, shared by its lanes.
struct Queue {
    reads: VecDeque<Invocation>,
    /// Whether the node has failed a read, so that it gets no more batches.
    has_failed: bool,
}

/// One connection to a node.
struct Lane<'a> {
    round: &'a FinalReads,
    node: &'a NodeEndpoint,
    queue: &'a Mutex<Queue>,
    options: &'a NodeOptions,
    follow_up: FollowUp<'a>,
    /// The lane's processes that have no operation open, and may invoke another.
    idle_processes: Vec<u32>,
}

/// Given a successful read and its result, returns a further read to send to the same node, if one is needed.
type FollowUp<'a> = &'a (dyn Fn(&Invocation, &Value) -> Option<Invocation> + Sync);

impl FinalReads {
    /// Sends every read to every node. *Requires* that all workers have ended. *Returns* the unanswered reads, sorted.
    pub async fn run(self) -> Result<Vec<UnansweredRead>> {
        self.run_with(&|_, _| None, &BTreeMap::new()).await
    }

    /// Like [`FinalReads::run`], but also sends the reads that `follow_up` returns, and takes options for each node.
    pub(crate) async fn run_with(
        self,
        follow_up: FollowUp<'_>,
        options: &BTreeMap<String, NodeOptions>,
    ) -> Result<Vec<UnansweredRead>> {
        let nodes = self.nodes.iter().map(|node| {
            let queue = Queue { reads: self.invocations.clone().into(), has_failed: false };
            (node, Mutex::new(queue), options.get(&node.0).cloned().unwrap_or_default())
        });
        let nodes: Vec<_> = nodes.collect();
        let mut lanes = Vec::new();
        for (node, queue, options) in &nodes {
            let count = options.lanes.max(LANES) as usize;
            for _ in 0..count {
                let lane = Lane {
                    round: &self,
                    node,
                    queue,
                    options,
                    follow_up,
                    idle_processes: Vec::new(),
                };
                lanes.push(lane.run(BatchSize::new(self.invocations.len(), count, self.timeout)));
            }
        }
        let mut unanswered: Vec<_> = try_join_all(lanes).await?.into_iter().flatten().collect();
        unanswered.sort();
        Ok(unanswered)
    }

    fn give_up_reason(&self, last_error: Option<&str>) -> String {
        match last_error {
            Some(error) => format!("the node kept failing (`timeouts.final-reads`): {error}"),
            None => format!(
                "there was no connection within {:.1?} (`timeouts.final-reads`)",
                self.response_timeout
            ),
        }
    }
}

impl Lane<'_> {
    /// Sends reads until the queue is empty. Returns the reads that got no answer.
    async fn run(mut self, mut batch_size: BatchSize) -> Result<Vec<UnansweredRead>> {
        let Lane { round, node, queue, options, .. } = self;
        // `slot.client` takes a stop signal, but only the deadline ends a lane. So the sender is kept, and never used.
        let (_sender, mut never_stop) = watch::channel(false);
        let slot_with_timeout =
            |timeout| ClientSlot::new(vec![node.clone()], 0, round.connector.clone(), timeout);
        let (mut slot, mut timeout) = (slot_with_timeout(round.timeout), round.timeout);
        let time_limit =
            if options.skip_reason.is_some() { Duration::ZERO } else { round.response_timeout };
        let (mut unanswered, mut deadline) = (Vec::new(), Instant::now() + time_limit);
        let mut last_error = None;
        let next_read = || lock(queue).reads.pop_front();
        while let Some(read) = next_read() {
            let mut client = None;
            if Instant::now() < deadline {
                let connected = timeout_at(deadline, slot.client(&mut never_stop)).await;
                let in_time = Instant::now() < deadline;
                client = connected.ok().flatten().filter(|_| in_time).map(|(_, client)| client);
            }
            let Some(client) = client else {
                let error = slot.connect_error.as_deref().or(last_error.as_deref());
                unanswered.push(self.give_up(read, error)?);
                continue;
            };
            let start = Instant::now();
            let others = self.queue_batch(client, &read, batch_size.reads());
            if !others.is_empty() {
                self.send_batch(client, std::iter::once(read).chain(others)).await?;
                batch_size.adjust(start.elapsed());
                // A failure may be due to the batch, so single reads get the full time. No batch follows it.
                deadline = Instant::now() + round.response_timeout;
                continue;
            }
            let mut event = self.record_invocation(&read)?;
            self.record_completion(&mut event, client.invoke(&read).await)?;
            client.fatal_error().cloned().map_or(Ok(()), Err)?;
            batch_size.adjust(start.elapsed());
            lock(queue).has_failed |= !is_answered(&event, client);
            if event.kind != Kind::Ok && !client.is_usable() {
                lock(queue).reads.push_back(read);
                last_error = event.error;
                if start.elapsed() < timeout && options.is_follower {
                    deadline = deadline.min(Instant::now() + FOLLOWER_TIMEOUT);
                }
                // Retries with the same timeout would keep a slow node overloaded, and never succeed.
                if start.elapsed() >= timeout && timeout < round.response_timeout / 2 {
                    timeout = (timeout * 2).min(round.response_timeout / 2);
                    slot = slot_with_timeout(timeout);
                }
            } else if event.kind == Kind::Ok {
                deadline = Instant::now() + round.response_timeout;
                self.queue_follow_up(&read, &event.value);
            }
        }
        Ok(unanswered)
    }

    /// Queues up to `size` reads in `client`, beginning with `first`. Returns the others.
    fn queue_batch(
        &self,
        client: &mut dyn Client,
        first: &Invocation,
        size: usize,
    ) -> Vec<Invocation> {
        let mut queue = lock(self.queue);
        if size == 1 || queue.has_failed || !client.queue_read(first) {
            return Vec::new();
        }
        let next = || queue.reads.pop_front_if(|read| client.queue_read(read));
        std::iter::from_fn(next).take(size - 1).collect()
    }

    /// Sends the `reads` that are queued in `client`, and puts those without an answer back.
    async fn send_batch(
        &mut self,
        client: &mut dyn Client,
        reads: impl Iterator<Item = Invocation>,
    ) -> Result<()> {
        // The first `invoke` sends all reads, so all are recorded before it.
        let invoked = reads.map(|read| Ok((self.record_invocation(&read)?, read)));
        let invoked = invoked.collect::<Result<Vec<_>>>()?;
        let cut_short = || Completion::Fail(BATCH_CUT_SHORT.to_owned());
        let mut completions = Vec::new();
        for (_, read) in &invoked {
            completions.push(client.invoke(read).await);
            if !client.is_usable() {
                // Replies are matched by position. If one was missing or extra, the others may belong to other keys.
                let failure = completions.pop().filter(|last| !matches!(last, Completion::Ok(..)));
                completions.fill_with(cut_short);
                completions.extend(failure);

                break;
            }
        }
        completions.resize_with(invoked.len(), cut_short);
        for ((mut event, read), completion) in invoked.into_iter().zip(completions) {
            self.record_completion(&mut event, completion)?;
            client.fatal_error().cloned().map_or(Ok(()), Err)?;
            if event.kind == Kind::Ok {
                self.queue_follow_up(&read, &event.value);
            } else if !is_answered(&event, client) {
                let mut queue = lock(self.queue);
                queue.has_failed = true;
                queue.reads.push_back(read);
            }
        }
        Ok(())
    }

    fn queue_follow_up(&self, read: &Invocation, reply: &Value) {
        if let Some(next) = (self.follow_up)(read, reply) {
            lock(self.queue).reads.push_back(next);
        }
    }

    /// Records `read` as failed, without sending it.
    fn give_up(&mut self, read: Invocation, last_error: Option<&str>) -> Result<UnansweredRead> {
        let cause = self.round.give_up_reason(last_error);
        let (error, cause) = match &self.options.skip_reason {
            Some(error) => (error.clone(), error.clone()),
            None => (format!("not sent, because {cause}"), cause),
        };
        let mut event = self.record_invocation(&read)?;
        self.record_completion(&mut event, Completion::Fail(error))?;
        Ok(UnansweredRead { node: self.node.0.clone(), key: read.key, cause })
    }

    fn record_invocation(&mut self, read: &Invocation) -> Result<Event> {
        let recorder = &self.round.recorder;
        // Recording the event reserves the process number. No `await` comes between, so no other lane can take it.
        let process = self.idle_processes.pop().unwrap_or_else(|| recorder.next_process_id());
        let mut event = invoke_event(process, &self.node.0, read);
        if self.options.replica_read_marker.is_some() {
            event.f = Function::ReadReplica;
        }
        recorder.record(&mut event)?;
        Ok(event)
    }

    /// Turns the invocation `event` into its completion, and records that.
    fn record_completion(&mut self, event: &mut Event, completion: Completion) -> Result<()> {
        apply_completion(event, completion);
        if let Some(version) = self.options.replica_read_marker.filter(|_| event.kind == Kind::Ok) {
            event.version = Some(version.to_owned());
        }
        self.round.recorder.record(event)?;
        if let (Process::Client(process), Kind::Ok | Kind::Fail) = (event.process, event.kind) {
            self.idle_processes.push(process);
        }
        Ok(())
    }
}

/// Whether a read succeeded, or was refused by a node that is no replica of its key.
fn is_answered(completion: &Event, client: &dyn Client) -> bool {
    let error = completion.error.as_deref();
    error.is_none_or(|error| error.starts_with(NOT_A_REPLICA) && client.is_usable())
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::sync::{OnceLock, Weak};

    use checker::{Checker, Convergence, History, Verdict};

    use super::*;
    use crate::clients::fakes::{Fake, PATIENCE, Tape, ToFake, node};

    fn reads(fake: Arc<Fake>, tape: &Tape, keys: usize, ports: &[u16]) -> FinalReads {
        let invocations = (0..keys).map(|number| Invocation {
            f: Function::ReadReplica,
            key: format!("register:{number}"),
            value: Value::Nil,
        });
        FinalReads {
            nodes: ports.iter().map(|port| node(*port)).collect(),
            invocations: invocations.collect(),
            connector: Arc::new(ToFake(fake)),
            recorder: tape.recorder.clone(),
            timeout: PATIENCE,
            response_timeout: PATIENCE,
        }
    }

    fn ok() -> (Completion, bool) {
        (Completion::Ok(Value::Int(1), Some("v".into())), true)
    }

    /// Returns `node key kind` of each completion, in ascending order.
    fn completions(events: &[Event]) -> Vec<String> {
        let completed = events.iter().filter(|event| event.kind != Kind::Invoke);
        let mut lines: Vec<String> = completed
            .map(|event| {
                let (node, key) = (event.node.as_ref().unwrap(), event.key.as_ref().unwrap());
                format!("{node} {key} {:?}", event.kind)
            })
            .collect();
        lines.sort();
        lines
    }

    #[tokio::test]
    async fn every_node_is_asked_every_key_once() {
        let (tape, fake) = (Tape::new(), Fake::new(|_, _| ok()));
        let unanswered = reads(fake, &tape, 20, &[1, 2, 3]).run().await.unwrap();
        assert_eq!(unanswered, []);
        let events = tape.events();
        let mut asked = completions(&events);
        asked.dedup();
        assert_eq!((events.len(), asked.len()), (2 * 60, 60));
        assert!(events.iter().all(|event| event.kind == Kind::Invoke || event.version.is_some()));
    }

    /// Returns the keys whose last attempt has failed.
    fn failed_keys(tape: &Tape) -> Vec<String> {
        let mut last = BTreeMap::new();
        last.extend(tape.events().into_iter().map(|event| (event.key.unwrap(), event.kind)));
        last.into_iter().filter(|(_, kind)| *kind != Kind::Ok).map(|(key, _)| key).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_large_round_is_pipelined_and_each_read_is_recorded_before_it_is_sent() {
        for (keys, is_pipelined) in [(100, false), (1000, true)] {
            let (tape, cell) = (Tape::new(), Arc::new(OnceLock::<Weak<Fake>>::new()));
            let (recorder, own) = (tape.recorder.clone(), cell.clone());
            let fake = Fake::new(move |_, _| {
                let sent = own.get().unwrap().upgrade().unwrap().sent.load(Ordering::Relaxed);
                assert_eq!(recorder.counts().invoked, sent as u64);
                ok()
            });
            cell.set(Arc::downgrade(&fake)).unwrap();
            fake.latency.set(Duration::from_micros(10)).unwrap();
            assert_eq!(reads(fake.clone(), &tape, keys, &[1, 2]).run().await.unwrap(), []);
            let mut answered = completions(&tape.events());
            answered.dedup();
            let sent = fake.sent.load(Ordering::Relaxed);
            assert_eq!((answered.len(), sent), (2 * keys, 2 * keys));
            assert_eq!(fake.largest_batch.load(Ordering::Relaxed) > 1, is_pipelined);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_that_becomes_too_slow_for_batches_is_still_read() {
        let (tape, cell) = (Tape::new(), Arc::new(OnceLock::<Weak<Fake>>::new()));
        let own = cell.clone();
        let fake = Fake::new(move |_, read| {
            if read.key == "register:200" {
                own.get().unwrap().upgrade().unwrap().latency.get_or_init(|| PATIENCE / 3);
            }
            ok()
        });
        cell.set(Arc::downgrade(&fake)).unwrap();
        assert_eq!(reads(fake, &tape, 400, &[1]).run().await.unwrap(), []);
        assert!(tape.recorder.counts().fail > 0, "no batch timed out");
        assert_eq!(failed_keys(&tape), [""; 0]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_read_that_ends_its_connection_does_not_hide_the_rest_of_its_batch() {
        let fake = Fake::new(|_, read| match read.key.as_str() {
            "register:200" => (Completion::Fail("connection reset".into()), false),
            _ => ok(),
        });
        let tape = Tape::new();
        assert_eq!(reads(fake, &tape, 400, &[1]).run().await.unwrap().len(), 1);
        assert_eq!(failed_keys(&tape), ["register:200"]);
    }

    #[tokio::test(start_paused = true)]
    async fn the_replies_of_a_batch_that_lost_one_are_not_believed() {
        // The reply to the 200th read is dropped, so the next ones belong to other keys until a read times out.
        let asked = AtomicUsize::new(0);
        let fake = Fake::new(move |_, _| match asked.fetch_add(1, Ordering::Relaxed) {
            200 | 201 => (Completion::Ok(Value::Int(-1), None), true),
            202 => (Completion::Fail("no reply in time".into()), false),
            _ => ok(),
        });
        let tape = Tape::new();
        assert_eq!(reads(fake, &tape, 400, &[1]).run().await.unwrap(), []);
        let answers = tape.events().into_iter().filter(|event| event.kind == Kind::Ok);
        assert_eq!(answers.map(|event| event.value).collect::<Vec<_>>(), vec![Value::Int(1); 400]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_refusal_in_a_batch_is_final_only_from_a_node_that_is_no_replica() {
        for (error, failed) in [("OVERLOADED", 0), ("NOTREPLICA", 1)] {
            let asked = AtomicUsize::new(0);
            let fake = Fake::new(move |_, _| match asked.fetch_add(1, Ordering::Relaxed) {
                200 => (Completion::Fail(error.into()), true),
                _ => ok(),
            });
            let tape = Tape::new();
            assert_eq!(reads(fake, &tape, 400, &[1]).run().await.unwrap(), []);
            assert_eq!(failed_keys(&tape).len(), failed, "{error}");
        }
    }

    #[tokio::test]
    async fn processes_are_fresh() {
        let (tape, fake) = (Tape::new(), Fake::new(|_, _| ok()));
        let invocation = reads(fake.clone(), &tape, 1, &[1]).invocations.remove(0);
        tape.recorder.record(&mut invoke_event(7, "n1", &invocation)).unwrap();
        reads(fake, &tape, 1, &[1]).run().await.unwrap();
        assert_eq!(tape.events()[1].process, Process::Client(8));
    }

    #[tokio::test]
    async fn a_lost_read_is_recorded_and_asked_again_but_a_refusal_is_an_answer() {
        let asked = AtomicUsize::new(0);
        let fake = Fake::new(move |port, _| match (port, asked.fetch_add(1, Ordering::Relaxed)) {
            (1, 0) => (Completion::Fail("no reply in time".into()), false),
            (1, _) => ok(),
            _ => (Completion::Fail("NOTREPLICA".into()), true),
        });
        let tape = Tape::new();
        assert_eq!(reads(fake, &tape, 1, &[1, 2]).run().await.unwrap(), []);
        let expected =
            ["n1 register:0 Fail", "n1 register:0 Ok", "n2 register:0 Fail"].map(String::from);
        assert_eq!(completions(&tape.events()), expected);
    }

    #[tokio::test]
    async fn what_a_dead_node_holds_is_said_to_be_unread() {
        let (tape, fake) = (Tape::new(), Fake::new(|_, _| ok()));
        fake.set_dead(&[2]);
        let mut reads = reads(fake, &tape, 2, &[1, 2]);
        reads.response_timeout = Duration::from_millis(300);
        let unanswered = reads.run().await.unwrap();
        let unanswered: Vec<_> = unanswered.iter().map(|read| (&*read.node, &*read.key)).collect();
        assert_eq!(unanswered, [("n2", "register:0"), ("n2", "register:1")]);
        let events = tape.events();
        let expected =
            ["n1 register:0 Ok", "n1 register:1 Ok", "n2 register:0 Fail", "n2 register:1 Fail"];
        assert_eq!(completions(&events), expected);
        // The history alone must show that a replica was not read, even if the expected number of
        // copies is unknown.
        let history = History::from_events(events).unwrap();
        let judged = Convergence::new("register").check(&history);
        assert_eq!(judged.verdict(), Verdict::Unknown, "{}", judged.summary);
    }

    #[tokio::test]
    async fn a_process_ends_after_an_info_read() {
        let asked = AtomicUsize::new(0);
        let fake = Fake::new(move |_, _| match asked.fetch_add(1, Ordering::Relaxed) {
            0 => (Completion::Info("who knows".into()), false),
            _ => ok(),
        });
        let tape = Tape::new();
        assert_eq!(reads(fake, &tape, 1, &[1]).run().await.unwrap(), []);
        let expected = ["n1 register:0 Info", "n1 register:0 Ok"].map(String::from);
        assert_eq!(completions(&tape.events()), expected);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_node_is_read_with_a_longer_timeout_up_to_a_limit() {
        for (latency, unanswered) in [(PATIENCE / 6, 0), (PATIENCE * 3 / 4, 1)] {
            let (tape, fake) = (Tape::new(), Fake::new(|_, _| ok()));
            fake.latency.set(latency).unwrap();
            let reads = FinalReads { timeout: PATIENCE / 20, ..reads(fake, &tape, 1, &[1]) };
            assert_eq!(reads.run().await.unwrap().len(), unanswered, "{latency:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_refusal_is_quoted_and_a_follower_is_not_waited_for() {
        for is_follower in [false, true] {
            let options =
                [("n1".to_owned(), NodeOptions { is_follower, ..NodeOptions::default() })].into();
            let fake = Fake::new(|_, _| (Completion::Fail("not the leader".into()), false));
            let (tape, start) = (Tape::new(), Instant::now());
            let left = reads(fake, &tape, 1, &[1]).run_with(&|_, _| None, &options).await.unwrap();
            assert!(left[0].cause.ends_with("not the leader"), "{}", left[0].cause);
            assert_eq!(start.elapsed() < PATIENCE, is_follower);
        }
    }

    #[tokio::test]
    async fn a_node_that_never_answers_is_given_up_in_the_end() {
        let lost = |_: u16, _: &Invocation| (Completion::Fail("no reply in time".into()), false);
        let tape = Tape::new();
        let mut reads = reads(Fake::new(lost), &tape, 1, &[1]);
        reads.response_timeout = Duration::from_millis(300);
        let unanswered = reads.run().await.unwrap();
        let unanswered: Vec<_> = unanswered.iter().map(|read| (&*read.node, &*read.key)).collect();
        assert_eq!(unanswered, [("n1", "register:0")]);
        let attempts = tape.events().len() / 2;
        assert!((1..30).contains(&attempts), "{attempts} attempts");
    }
}
