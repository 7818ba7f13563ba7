//! Requests: the state machine of one client request, from its first message to its last repair.
//!
//! A coordinator passes every answer and every error to a [`Request`], and executes the [`Action`]s
//! that are returned. The request has no sockets, no clock and no randomness. So the same code
//! serves clients on real nodes and runs in a simulated cluster, where messages are late, lost and
//! duplicated and thousands of seeds take a minute.
//!
//! ```text
//! read       ask the replicas -> R replied -> (register: write back until W hold it) -> reply
//!                                                        … late replies -> read repair
//! write      version -> send to the replicas -> W acknowledged -> reply
//!                                                        … late replies -> hints for missing replicas
//! version    register  highest tag of a read quorum, and one more
//!            siblings  a dot given by a primary, under the context of the client
//!            lww       the wall clock
//! ```
//!
//! *A write goes to all replicas at once*, also to those believed down, because the belief may be
//! wrong. *A read asks R of them*, those believed up first, and spares the rest: a question costs
//! two messages and work on another node, and the client needs only R answers. If one of them
//! fails, or is silent for a short time, the spared replicas are asked too ([`Patience::Hedge`]),
//! so that the slowest replica never determines the latency. The cost is that read repair reaches
//! only replicas that were asked; anti-entropy repairs the others. A coordinator that is a primary
//! reads its own copy first and sends its digest to the others. A replica with an equal copy
//! answers "same" instead of sending the record.
//!
//! *Strict quorums* count primaries alone. *Sloppy quorums* use a stand-in for each primary that
//! cannot be reached, is believed down, or is silent for long: the next node of the preference
//! list, which keeps the write as a hint until the primary is back, and answers reads from its
//! hints. A stand-in's acknowledgement counts as that of its primary, and once. So both sides of a
//! partition can answer, but a read quorum need no longer overlap a write quorum.
//!
//! *Repeating a store is safe*, because it is a join: repeated, late, or after the client's
//! timeout, it has no further effect. So stand-ins, hints and repairs may repeat a store that
//! perhaps succeeded. *Repeating an update is not*, because it assigns a dot. An update is sent to
//! one primary, and to a second only if the first was certainly not reached. If no primary was
//! reached, a coordinator with a sloppy quorum assigns the dot itself (see `forwarding`). After the
//! client has its answer, the record is not sent again, only kept in hints.
//!
//! Invariants: a client is answered exactly once; the answer is `UNAVAILABLE` only if nothing was
//! written on any node (see [`Failure`]); a register read with a strict quorum returns only what W
//! replicas hold; once all calls have ended, the coordinator has a hint for each other primary that
//! has not acknowledged the write and has no stand-in that did. `tests` checks these in every order
//! of events, and `tests/simulation` in a whole cluster.
//!
//! Two fast paths bypass this module: [`DigestRead`](crate::replication::coordinator::DigestRead), if all copies
//! agree, and [`Broadcast`](crate::replication::coordinator::Broadcast), if all replicas accept the record. Keys
//! with a single replica do not need a request at all.
//! Source: DeCandia et al., "Dynamo", SOSP 2007, §4.5 and §4.6; Attiya, Bar-Noy and Dolev, JACM
//! 1995 (registers); Preguiça et al., PODC 2012 (dots); Dean and Barroso, "The Tail at Scale", CACM
//! 2013 (hedged requests).

mod call;
mod failure;
mod forwarding;
mod goal;
mod reading;
mod stand_ins;
mod storing;

pub use call::{Action, Actions, Call, CallId, Event, Outcome, Patience, Purpose, Reply};
pub use failure::{Failure, Shortfall};
#[doc(hidden)]
pub use forwarding::Numbering;
pub(super) use goal::counter_to_exceed;
pub use goal::{Goal, Write};

use std::sync::Arc;

use crate::bug::Bug;
use crate::cluster::owners::Owners;
use crate::cluster::ring::NodeId;
use crate::config::{Causality, Level, Policy};
use crate::peer::CallError;
use crate::replication::version::{Context, Encoded};

use forwarding::Forwarding;
use reading::Reading;
use storing::Storing;

/// The key's replicas and the settings by which a request is served.
#[derive(Clone, Debug)]
pub struct Target {
    /// This node, the coordinator.
    pub me: NodeId,
    /// The conflict policy of the keyspace.
    pub policy: Policy,
    /// The kind of version vectors, for siblings.
    pub causality: Causality,
    /// The nodes that reads ask, in the order of the ring.
    pub primaries: Owners,
    /// The nodes that store writes; more than the primaries while the key moves.
    pub owners: Owners,
    /// Fallbacks that may replace primaries in this node's data centre, in order; empty if quorums are
    /// strict.
    pub stand_ins: Arc<[NodeId]>,
    /// Nodes believed to be down.
    pub down: Vec<NodeId>,
    /// The replies a read phase waits for.
    pub r: Level,
    /// The acknowledgements a write phase waits for.
    pub w: Level,
}

/// One request at its coordinator.
#[derive(Debug)]
pub struct Request {
    target: Target,
    goal: Goal,
    // Boxed, because these phases are rare, or over before the request is moved.
    reading: Option<Box<Reading>>,
    forwarding: Option<Box<Forwarding>>,
    numbering: Option<Box<Numbering>>,
    storing: Option<Storing>,
    /// Whether other nodes may receive the record in another way than from this request.
    is_spreading: bool,
    /// The number of calls without a result yet.
    open: usize,
    is_answered: bool,
    /// Whether repairs and hints were issued.
    is_settled: bool,
    actions: Actions,
}

impl Request {
    /// Creates a request, and returns it with its first actions.
    pub fn begin(target: Target, goal: Goal) -> (Request, Actions) {
        Request::begin_with(target, goal, None)
    }

    /// [`Request::begin`] at a coordinator that remembers its actors. Without `numbering`, a write that
    /// reaches no primary gets an actor of its own.
    #[doc(hidden)]
    pub fn begin_with(
        target: Target,
        goal: Goal,
        numbering: Option<Numbering>,
    ) -> (Request, Actions) {
        let mut request = Request {
            is_spreading: matches!(goal, Goal::Again(..)),
            target,
            goal,
            reading: None,
            forwarding: None,
            numbering: numbering.map(Box::new),
            storing: None,
            open: 0,
            is_answered: false,
            is_settled: false,
            actions: Actions::new(),
        };
        request.start();
        request.settle();
        let actions = std::mem::take(&mut request.actions);
        (request, actions)
    }

    /// Handles the result of a call, and returns the next actions. *Requires* exactly one result
    /// for each call.
    pub fn hear(&mut self, id: &CallId, heard: Result<Reply, CallError>) -> Actions {
        assert!(self.open > 0, "no call is open, and {id:?} has a result");
        self.open -= 1;
        match &id.purpose {
            Purpose::Read => self.hear_copy(&id.to, heard),
            Purpose::ReadFor(owner) => self.hear_held(owner, &id.to, heard),
            Purpose::Update => self.hear_updated(heard),
            Purpose::Forward => self.hear_forwarded(&id.to, heard),
            Purpose::Store => self.hear_stored(&id.to, heard),
            Purpose::HoldFor(owner) => self.hear_taken(owner, &id.to, heard),
            Purpose::Repair if heard.is_ok() => self.count(Event::Repaired),
            Purpose::Repair => {}
        }
        self.settle();
        std::mem::take(&mut self.actions)
    }

    /// Handles a timer set by [`Action::Wake`]: asks spared replicas, or uses stand-ins for silent
    /// ones.
    pub fn wake(&mut self, patience: Patience) -> Actions {
        match patience {
            _ if self.is_answered => {}
            Patience::Hedge => self.ask_spared(),
            Patience::StandIn => self.stand_in_for_silent(),
        }
        std::mem::take(&mut self.actions)
    }

    /// Whether the client has its answer and no call is open.
    pub fn is_over(&self) -> bool {
        self.open == 0 && self.is_answered
    }

    /// The acknowledgements that its write phase waits for.
    pub(super) fn write_level(&self) -> Level {
        self.storing.as_ref().map_or(self.target.w, Storing::level)
    }

    /// Whether the write phase has begun.
    pub(super) fn is_storing(&self) -> bool {
        self.storing.is_some()
    }

    fn start(&mut self) {
        let write = match &self.goal {
            Goal::Read | Goal::Expire { .. } => return self.ask_copies(),
            Goal::Again(record, quorum) => {
                let (record, quorum) = (record.clone(), quorum.clone());
                return self.store(record, quorum, Outcome::Written(Context::default()));
            }
            Goal::Write(write) | Goal::WriteUntil(write, _) | Goal::WriteAbove(write, _) => write,
        };
        match self.target.policy {
            Policy::Register => self.ask_copies(),
            Policy::Siblings if self.is_primary() => {
                let (context, value) = (write.context.clone(), write.value.clone());
                let id = CallId { to: self.target.me.clone(), purpose: Purpose::Update };
                self.call(id, Call::Update { context, value });
            }
            Policy::Siblings => self.forward(),
            Policy::Consensus => {
                self.answer(Err(Failure::Refused("this write needs a proposal".into())));
            }
            Policy::Lww => self.write_everywhere(write.stamped(&self.target.me)),
        }
    }

    /// Continues after the read phase has its quorum.
    fn read_is_met(&mut self) {
        let reading = self.reading.as_ref().expect("only a read phase can meet its quorum");
        match &self.goal {
            Goal::Write(write) | Goal::WriteUntil(write, _) | Goal::WriteAbove(write, _) => {
                let highest = self.goal.highest_counter(reading.quorum.highest_counter());
                self.write_everywhere(write.tagged(&self.target.me, highest));
            }
            Goal::Again(..) => unreachable!("a write with a version has no read phase"),
            &Goal::Expire { expires_ms, now_ms } => {
                let joined = reading.quorum.joined().cloned();
                let live = joined.as_ref().filter(|it| it.visible(now_ms).is_some());
                let changed = live.filter(|it| it.expires_ms().or(expires_ms).is_some());
                let Some(record) = changed.map(|it| it.record().into_owned()) else {
                    self.goal = Goal::Read;
                    return self.read_is_met();
                };
                let lifetime = record.lifetime().revised(expires_ms);
                self.store_everywhere(
                    Encoded::of(record.with_lifetime(lifetime)),
                    Outcome::Read(joined),
                );
            }
            Goal::Read => {
                let joined = reading.quorum.joined().cloned();
                let must_last = self.target.policy == Policy::Register
                    && !Bug::ReadBeforeWriteBack.is_planted();
                let write_back = must_last.then(|| reading.write_back(&self.target)).flatten();
                match (joined, write_back) {
                    (Some(record), Some(quorum)) => {
                        self.count(Event::WroteBack);
                        let then = Outcome::Read(Some(record.clone()));
                        self.store(record, quorum, then);
                    }
                    (joined, _) => self.answer(Ok(Outcome::Read(joined))),
                }
            }
        }
    }

    /// Once all calls have ended, issues repairs after a read and hints after a write.
    fn settle(&mut self) {
        if !self.is_over() || self.is_settled {
            return;
        }
        self.is_settled = true;
        match self.goal {
            Goal::Read => self.repair(),
            _ => self.hint(),
        }
    }

    /// Begins the write phase of a record whose client needs no context.
    fn write_everywhere(&mut self, record: Encoded) {
        self.store_everywhere(self.goal.add_expiry(record), Outcome::Written(Context::default()));
    }

    /// Uses a stand-in for each silent replica.
    fn stand_in_for_silent(&mut self) {
        for owner in self.silent_readers() {
            self.stand_in_for_reader(&owner);
        }
        for owner in self.silent_writers() {
            self.stand_in_for_writer(&owner);
        }
    }

    /// Sets the timer for stand-ins, if there are any.
    fn wake_if_stand_ins(&mut self) {
        if !self.target.stand_ins.is_empty() {
            self.actions.push(Action::Wake(Patience::StandIn));
        }
    }

    /// The primaries except this node.
    fn others(&self) -> impl Iterator<Item = &NodeId> {
        self.target.primaries.iter().filter(|node| **node != self.target.me)
    }

    fn believed_down(&self, nodes: &[NodeId]) -> Vec<NodeId> {
        nodes.iter().filter(|node| self.target.down.contains(*node)).cloned().collect()
    }

    fn is_primary(&self) -> bool {
        self.target.primaries.contains(&self.target.me)
    }

    fn call(&mut self, id: CallId, call: Call) {
        self.open += 1;
        self.actions.push(Action::Call(id, call));
    }

    fn answer(&mut self, result: Result<Outcome, Failure>) {
        if !self.is_answered {
            self.is_answered = true;
            self.actions.push(Action::Answer(result));
        }
    }

    fn count(&mut self, event: Event) {
        self.actions.push(Action::Count(event));
    }
}

#[cfg(test)]
mod tests;
