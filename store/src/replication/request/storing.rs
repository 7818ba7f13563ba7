//! The write phase: sends a record to all replicas, waits for W acknowledgements, and finds a
//! stand-in for each replica that does not answer.

use std::mem;

use super::stand_ins::{StandIns, Step};
use super::{
    Action, Call, CallId, Event, Failure, Goal, Outcome, Purpose, Reply, Request, Shortfall,
};
use crate::bug::Bug;
use crate::cluster::ring::NodeId;
use crate::config::Level;
use crate::peer::CallError;
use crate::replication::quorum::{Progress, Replicas, WriteQuorum};
use crate::replication::version::{Context, Encoded};

/// The state of a write phase.
#[derive(Debug)]
pub(super) struct Storing {
    quorum: WriteQuorum,
    record: Encoded,
    /// The client's answer once the quorum is met.
    then: Outcome,
    stand_ins: StandIns,
    missing: Vec<(NodeId, CallError)>,
    sent_to: Replicas,
    /// The number of calls of this phase without a result yet.
    open: usize,
    is_decided: bool,
    /// Whether other nodes may receive the record in another way than from this phase.
    is_spreading: bool,
}

impl Storing {
    /// Whether this phase sent the record to `node`.
    pub(super) fn was_sent_to(&self, node: &NodeId) -> bool {
        self.sent_to.contains(node)
    }

    pub(super) fn level(&self) -> Level {
        self.quorum.tally().level()
    }

    /// Whether, as far as is known, no node has received the record.
    fn is_unsent(&self) -> bool {
        !self.is_spreading
            && self.quorum.tally().answered() == 0
            && self.missing.iter().all(|(_, error)| error.is_unsent())
    }

    fn shortfall(&self) -> Shortfall {
        Shortfall::new(&self.quorum, &self.missing)
    }
}

impl Request {
    /// Begins the write phase of a record that no node holds yet.
    pub(super) fn store_everywhere(&mut self, record: Encoded, then: Outcome) {
        let quorum = WriteQuorum::of(self.target.owners.clone(), self.target.w);
        self.store(record, quorum, then);
    }

    /// Begins a write phase: sends `record` to the silent replicas of `quorum`. The client is
    /// answered with `then` when the quorum is met.
    pub(super) fn store(&mut self, record: Encoded, quorum: WriteQuorum, then: Outcome) {
        let silent = quorum.silent();
        // The local copy comes last: it may be stored synchronously, and the messages should be sent
        // before.
        let me = self.target.me.clone();
        self.actions.reserve(silent.len());
        let (others, own) = (silent.iter().filter(|to| **to != me), silent.contains(&me));
        for to in others.chain(own.then_some(&me)) {
            let id = CallId { to: to.clone(), purpose: Purpose::Store };
            self.call(id, Call::Store(record.clone()));
        }
        let believed_down = self.believed_down(&silent);
        self.storing = Some(Storing {
            quorum,
            record,
            then,
            stand_ins: StandIns::new(&self.target),
            missing: Vec::new(),
            open: silent.len(),
            sent_to: silent,
            is_decided: false,
            is_spreading: self.is_spreading,
        });
        for owner in believed_down {
            self.stand_in_for_writer(&owner);
        }
        self.wake_if_stand_ins();
        self.decide_storing();
    }

    /// Handles the update of the coordinator's own copy, which counts as one acknowledgement.
    pub(super) fn hear_updated(&mut self, heard: Result<Reply, CallError>) {
        let why = match heard {
            Ok(Reply::Updated(record, context)) => {
                let then = Outcome::Written(context);
                let owners = self.target.owners.clone();
                let mut quorum = WriteQuorum::of(owners, self.target.w);
                quorum.add(&self.target.me);
                return self.store(record, quorum, then);
            }
            Ok(_) => format!("UNCERTAIN the local copy {}", CallError::Confused),
            Err(CallError::Refused(why)) => why,
            Err(error) => format!("UNCERTAIN the local copy: {error}"),
        };
        self.answer(Err(Failure::Relayed(why)));
    }

    pub(super) fn hear_stored(&mut self, from: &NodeId, heard: Result<Reply, CallError>) {
        let storing = self.storing.as_mut().expect("the request has a write phase");
        storing.open -= 1;
        match heard {
            Ok(Reply::Done) => {
                storing.quorum.add(from);
            }
            heard => {
                let error = heard.map_or_else(|error| error, |_| CallError::Confused);
                storing.missing.push((from.clone(), error));
                // After the client has its answer, a missing replica gets a hint, and no stand-in.
                if !storing.is_decided {
                    let step = storing.stand_ins.primary_failed(from);
                    self.cover_writer(from, step);
                }
            }
        }
        self.decide_storing();
    }

    /// Handles the reply of `holder`, a stand-in for `owner`.
    pub(super) fn hear_taken(
        &mut self,
        owner: &NodeId,
        holder: &NodeId,
        heard: Result<Reply, CallError>,
    ) {
        let storing = self.storing.as_mut().expect("the request has a write phase");
        storing.open -= 1;
        match heard {
            Ok(Reply::Done) if Bug::AckCountedTwice.is_planted() => {
                for absent in storing.quorum.unacknowledged() {
                    storing.quorum.add(&absent);
                }
            }
            Ok(Reply::Done) => {
                storing.quorum.add(owner);
            }
            heard => {
                let error = heard.map_or_else(|error| error, |_| CallError::Confused);
                storing.missing.push((holder.clone(), error));
                if !storing.is_decided && !storing.quorum.tally().has_answered(owner) {
                    let step = storing.stand_ins.stand_in_failed(owner);
                    self.cover_writer(owner, step);
                }
            }
        }
        self.decide_storing();
    }

    /// Issues a hint for each replica that has not acknowledged the write and has no stand-in that
    /// did.
    pub(super) fn hint(&mut self) {
        let Some(storing) = &self.storing else { return };
        if storing.is_unsent() {
            return;
        }
        let absent = storing.quorum.unacknowledged().into_iter();
        let absent = absent.filter(|owner| *owner != self.target.me);
        let record = &storing.record;
        let hints = absent.map(|owner| Action::Hint { owner, record: record.clone() });
        self.actions.extend(hints);
    }

    /// Replicas that have not acknowledged the write.
    pub(super) fn silent_writers(&self) -> Replicas {
        let storing = self.storing.as_ref().filter(|storing| !storing.is_decided);
        storing.map_or_default(|storing| storing.quorum.silent())
    }

    pub(super) fn stand_in_for_writer(&mut self, owner: &NodeId) {
        if let Some(storing) = &mut self.storing {
            let step = storing.stand_ins.cover(owner);
            self.cover_writer(owner, step);
        }
    }

    fn cover_writer(&mut self, owner: &NodeId, step: Step) {
        let storing = self.storing.as_mut().expect("the request has a write phase");
        match step {
            Step::Ask(to) => {
                storing.open += 1;
                let (owner, record) = (owner.clone(), storing.record.clone());
                self.count(Event::StoodIn);
                let id = CallId { to, purpose: Purpose::HoldFor(owner.clone()) };
                self.call(id, Call::Hold { owner, record });
            }
            Step::Wait => {}
            Step::Refuse if Bug::HintCountsAsReplica.is_planted() => {
                storing.quorum.add(owner);
                let (owner, record) = (owner.clone(), storing.record.clone());
                self.actions.push(Action::Hint { owner, record });
            }
            Step::Refuse => {
                storing.quorum.refuse(owner);
            }
        }
    }

    fn decide_storing(&mut self) {
        let storing = self.storing.as_mut().expect("a write phase has begun");
        if storing.is_decided {
            return;
        }
        let is_read = matches!(self.goal, Goal::Read);
        let result = match storing.quorum.progress() {
            Progress::Pending => return,
            // The outcome is moved out, because the client is answered only once.
            Progress::Met => {
                Ok(mem::replace(&mut storing.then, Outcome::Written(Context::default())))
            }
            // A failed write-back changed nothing that a client can rely on, so the read had no
            // effect.
            Progress::Unreachable if is_read => Err(Failure::Unavailable(storing.shortfall())),
            // If no call has reached a node yet, wait for the others: the failure may turn out
            // definite.
            Progress::Unreachable if storing.is_unsent() && storing.open > 0 => return,
            Progress::Unreachable if storing.is_unsent() => {
                Err(Failure::Unavailable(storing.shortfall()))
            }
            Progress::Unreachable => Err(Failure::after_sending(storing.shortfall())),
        };
        storing.is_decided = true;
        self.answer(result);
    }
}
