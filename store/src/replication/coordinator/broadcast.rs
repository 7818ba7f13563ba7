//! Broadcast: the fast path of a write that all replicas accept.
//!
//! For most writes every replica is up and accepts the record. So a primary that knows the record
//! to write sends it to all replicas, itself included, and counts acknowledgements. The client is
//! answered after W of them; after all of them nothing is left to do. If a replica refuses or does
//! not answer in time, a [`Request`](crate::replication::request::Request) stores the record again, decides what
//! to answer, and keeps the necessary hints. Storing a record twice is safe, because it is a join.
//!
//! ```text
//! sent to all -> W acknowledged -> client answered -> all acknowledged: done
//!            └-> a replica refused or timed out ─┴──> Goal::Again
//! ```
//!
//! The client waits for a quorum only; replicas beyond it get the record a moment later, together
//! with other messages ([`Urgency::Soon`]). So they cost a packet each moment, not each write. If a
//! member of the quorum is slow, the client waits for that moment too.
//!
//! A broadcast has no timer: the links report calls that exceed the deadline. The local engine
//! reports no timeouts, so the other replicas must suffice for the quorum.
//! Source: Attiya, Bar-Noy and Dolev, JACM 1995 (the write phase).

use std::future::poll_fn;
use std::mem;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};
use std::time::Instant;

use bytes::Bytes;
use tokio_util::task::task_tracker::TaskTrackerToken;

use super::admission::Admission;
use super::request_driver::RequestResult;
use super::{Begun, Coordinator};
use crate::bug::Bug;
use crate::cluster::placement::Home;
use crate::cluster::ring::NodeId;
use crate::config::Level;
use crate::events::{RequestKind, Response, Trace};
use crate::peer::message::{Answer, Ask, ReplicaWrite};
use crate::peer::{CallError, Urgency};
use crate::replication::quorum::{Progress, WriteQuorum};
use crate::replication::request::{Failure, Outcome, Shortfall};
use crate::replication::shortcut::Acknowledgements;
use crate::replication::version::{Context, Encoded};
use crate::turn::yield_to_ready_tasks;

/// A write in progress on all replicas, whose client waits. If this is dropped, the write continues
/// without a client.
pub struct Broadcast {
    result: Arc<BroadcastState>,
    /// Whether the local engine has queued the write without starting a commit.
    has_queued_write: bool,
}

/// The record that was sent, and the acknowledgements received.
struct BroadcastState {
    coordinator: Arc<Coordinator>,
    key: Bytes,
    home: Arc<Home>,
    record: Encoded,
    deadline: Instant,
    /// A blocking lock, held only to count one acknowledgement.
    count: Mutex<Count>,
}

/// The acknowledgements of a record, and the state of its client.
#[derive(Debug)]
struct Count {
    acknowledgements: Acknowledgements,
    client: Client,
    /// Moves to the request that takes the record over, if there is one.
    admission: Option<Admission>,
}

/// The state of the client.
#[derive(Debug, Default)]
enum Client {
    /// The client has not polled yet.
    #[default]
    Coming,
    /// The client's task sleeps until the result is known.
    Waits(Waker),
    /// The client has its answer, or has disconnected. The token lets a node that shuts down wait
    /// for the rest of the write.
    Gone { _late: TaskTrackerToken },
}

impl Broadcast {
    /// Sends `record` to all replicas of `key`. Returns `None`, without having sent anything, if that
    /// is not possible.
    pub(super) fn begin(
        coordinator: &Arc<Coordinator>,
        key: &Bytes,
        home: &Arc<Home>,
        w: Level,
        record: Encoded,
        deadline: Instant,
        admission: Admission,
    ) -> Option<Broadcast> {
        let are_all_asked = |nodes: &[NodeId]| {
            coordinator.view.are_up(nodes) && !nodes.iter().any(|it| coordinator.skips(home, w, it))
        };
        let acknowledgements = Acknowledgements::for_write(home, w, are_all_asked)?;
        let result = Arc::new(BroadcastState {
            coordinator: coordinator.clone(),
            key: key.clone(),
            home: home.clone(),
            record,
            deadline,
            count: Mutex::new(Count::new(acknowledgements, admission)),
        });
        let quorum = home.readers_needed(w).unwrap_or(home.readers.len());
        for (place, to) in home.readers.iter().enumerate() {
            let (heard, from) = (result.clone(), to.clone());
            let told = Box::new(move |answer: Result<Answer, CallError>| {
                heard.hear(&from, matches!(answer, Ok(Answer::Done(_))));
            });
            let record = result.record.bytes().clone();
            let ask = Ask::Write(ReplicaWrite {
                key: key.clone(),
                record,
                held_for: None,
                may_defer: false,
            });
            // If all goes well, this node and the first of the others are the quorum.
            let haste = if place < quorum { Urgency::Now } else { Urgency::Soon };
            match coordinator.peers.ask(to, ask, haste, deadline, told) {
                Ok(()) => {}
                Err(_) if place == 0 => return None,
                Err(_) => result.hear(to, false),
            }
        }
        // The local copy comes last, so that the messages are sent before.
        let (heard, own) = (result.clone(), result.record.clone());
        let landed = move |result: Result<(), _>| {
            heard.hear(heard.coordinator.me(), result.is_ok());
        };
        coordinator.replica.begin_join(home, key, own, landed);
        if Bug::OwnWriteCountedEarly.is_planted() {
            result.hear(coordinator.me(), true);
        }
        Some(Broadcast { result, has_queued_write: true })
    }

    /// Whether the local engine has queued the write without starting a commit.
    pub(super) fn has_queued_write(&self) -> bool {
        self.has_queued_write
    }

    /// Called after a commit of the local engine: returns the answer if it is known now.
    pub(super) fn answer_after_commit(&mut self) -> Option<RequestResult> {
        self.has_queued_write = false;
        let is_met = self.result.count().acknowledgements.verdict() == Some(true);
        (is_met && !self.is_late()).then(|| Ok(self.result.succeed()))
    }

    /// Waits for the answer.
    pub async fn end(mut self) -> RequestResult {
        if self.has_queued_write {
            // Yields first, so that other tasks can add their writes to the same commit.
            yield_to_ready_tasks().await;
            self.result.coordinator.replica.lead();
            self.has_queued_write = false;
        }
        let is_met = poll_fn(|context| self.result.count().poll(context.waker())).await;
        if self.is_late() {
            return Err(self.result.late());
        }
        if is_met {
            return Ok(self.result.succeed());
        }
        let admission = self.result.count().take_admission();
        // Only a write without a client hands its admission to another task.
        let admission =
            admission.expect("a refused write keeps its admission while its client waits");
        self.result.store_again(admission).end_apart().await
    }

    /// Whether the deadline has passed, after which no reply counts: see
    /// `RequestDriver::read_in_time`.
    fn is_late(&self) -> bool {
        Instant::now() >= self.result.deadline
    }
}

impl Drop for Broadcast {
    fn drop(&mut self) {
        if self.has_queued_write {
            self.result.coordinator.replica.wake();
        }
        let late = self.result.coordinator.late.token();
        let left_to_us = {
            let mut count = self.result.count();
            count.client = Client::Gone { _late: late };
            count.take_admission()
        };
        if let Some(admission) = left_to_us {
            drop(self.result.store_again(admission));
        }
    }
}

impl BroadcastState {
    /// Counts the reply of a replica. May begin a request, so the caller must hold no lock that
    /// this needs: of key stripes, hints or links.
    fn hear(&self, from: &NodeId, is_taken: bool) {
        let (client, left_to_us) = {
            let mut count = self.count();
            let client = count.add(from, is_taken);
            let is_gone = matches!(count.client, Client::Gone { .. });
            (client, if is_gone { count.take_admission() } else { None })
        };
        if let Some(client) = client {
            client.wake();
        }
        if let Some(admission) = left_to_us {
            drop(self.store_again(admission));
        }
    }

    /// Begins a request that sends the record to the replicas that have not acknowledged it. If the
    /// result is dropped, the request continues without a client.
    fn store_again(&self, admission: Admission) -> Begun {
        let BroadcastState { coordinator, key, home, record, deadline, .. } = self;
        let (goal, w) = {
            let count = self.count();
            let w = count.acknowledgements.quorum().tally().level();
            (count.acknowledgements.rest(record.clone()), w)
        };
        let target = coordinator.target(home, home.settings.r, w);
        coordinator.begin_admitted(key.clone(), home.clone(), target, goal, *deadline, admission)
    }

    /// Traces a write that has its quorum, and returns its outcome.
    fn succeed(&self) -> Outcome {
        if let Some(mut trace) = Trace::begin(RequestKind::Write) {
            for node in self.count().acknowledgements.quorum().acknowledged() {
                trace.add(Response::Acknowledged, node, None);
            }
            trace.finish(&self.key, &self.home);
        }
        Outcome::Written(Context::default())
    }

    /// The failure after the deadline, when no acknowledgement counts any more.
    fn late(&self) -> Failure {
        let count = self.count();
        if !count.acknowledgements.is_refused() {
            // After a refusal, the request that takes the record over fails too, and counts the
            // failure.
            self.coordinator.stats.quorum_failures.add();
        }
        let mut quorum = count.acknowledgements.quorum().clone();
        if quorum.progress() == Progress::Met {
            // All replicas may have acknowledged since, but too late: report them all as late.
            quorum = WriteQuorum::of(self.home.owners.clone(), quorum.tally().level());
        }
        let late: Vec<_> =
            quorum.silent().iter().map(|node| (node.clone(), CallError::Late)).collect();
        Failure::after_sending(Shortfall::new(&quorum, &late))
    }

    /// The state is valid after every statement, so a poisoned lock can be used.
    fn count(&self) -> MutexGuard<'_, Count> {
        self.count.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Count {
    fn new(acknowledgements: Acknowledgements, admission: Admission) -> Count {
        Count { acknowledgements, client: Client::default(), admission: Some(admission) }
    }

    /// Counts the reply of a replica. Returns the client's waker if the result is known now.
    fn add(&mut self, from: &NodeId, is_taken: bool) -> Option<Waker> {
        self.acknowledgements.hear(from, is_taken);
        self.acknowledgements.verdict()?;
        match mem::take(&mut self.client) {
            Client::Waits(client) => Some(client),
            other => {
                self.client = other;
                None
            }
        }
    }

    /// Polls for the client whether the quorum is met. Its task is woken later if that is not known
    /// yet.
    fn poll(&mut self, client: &Waker) -> Poll<bool> {
        if let Some(is_met) = self.acknowledgements.verdict() {
            return Poll::Ready(is_met);
        }
        self.client = Client::Waits(client.clone());
        Poll::Pending
    }

    /// Returns the admission for the request that takes the record over: once, and only after a
    /// refusal.
    fn take_admission(&mut self) -> Option<Admission> {
        if self.acknowledgements.is_refused() { self.admission.take() } else { None }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::Semaphore;

    use super::*;
    use crate::peer::grace::Grace;
    use crate::replication::version::test_records::node;

    /// The count of a write that needs two of three replicas, and whose client waits.
    fn waited_for() -> Count {
        let quorum = WriteQuorum::new(["n1", "n2", "n3"].map(node), 2);
        let admission = Admission::to(&Arc::new(Semaphore::new(1)), &Arc::<Grace>::default());
        let acknowledgements = Acknowledgements::of(quorum);
        let mut count =
            Count::new(acknowledgements, admission.expect("the semaphore has a permit"));
        assert_eq!(count.poll(Waker::noop()), Poll::Pending);
        count
    }

    #[test]
    fn the_client_is_woken_by_the_last_that_is_needed() {
        let mut count = waited_for();
        assert!(count.add(&node("n2"), true).is_none());
        assert!(count.add(&node("n1"), true).is_some());
        assert_eq!(count.poll(Waker::noop()), Poll::Ready(true));
        assert!(count.add(&node("n3"), true).is_none());
        assert!(
            count.take_admission().is_none(),
            "all replicas have the record, so no request is needed"
        );
    }

    #[test]
    fn who_refuses_hands_the_record_to_one_request_that_knows_who_has_it() {
        let mut count = waited_for();
        assert!(count.add(&node("n2"), true).is_none());
        assert!(count.add(&node("n3"), false).is_some(), "a refusal must wake the client");
        assert_eq!(count.poll(Waker::noop()), Poll::Ready(false));
        assert_eq!(count.acknowledgements.quorum().silent()[..], ["n1", "n3"].map(node));
        assert!(count.take_admission().is_some());
        count.add(&node("n1"), false);
        assert!(count.take_admission().is_none(), "the admission was handed over already");
    }

    #[test]
    fn a_met_quorum_is_met_whoever_refused() {
        let mut count = waited_for();
        for (name, is_taken) in [("n1", true), ("n3", false), ("n2", true)] {
            count.add(&node(name), is_taken);
        }
        assert_eq!(count.acknowledgements.verdict(), Some(true));
        assert!(count.take_admission().is_some(), "the replica that refused needs a hint");
    }
}
