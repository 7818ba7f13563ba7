//! The read phase: asks R replicas, then the others if those are slow or fail. Late replies are
//! used for read repair.
//!
//! Among the replicas that are marked up, a read prefers those whose names follow the coordinator's, so that
//! concurrent reads share packets.

use std::collections::VecDeque;

use super::stand_ins::{StandIns, Step};
use super::{
    Action, Call, CallId, Event, Failure, Patience, Purpose, Reply, Request, Shortfall, Target,
};
use crate::bug::Bug;
use crate::cluster::ring::NodeId;
use crate::peer::CallError;
use crate::replication::quorum::{Progress, ReadQuorum, Replicas, WriteQuorum};
use crate::replication::shortcut::write_back_level;
use crate::replication::version::{Encoded, Record, Tag};

/// The state of a read phase.
#[derive(Debug)]
pub(super) struct Reading {
    pub(super) quorum: ReadQuorum,
    stand_ins: StandIns,
    missing: Vec<(NodeId, CallError)>,
    /// The coordinator's own copy; the other replicas receive its digest.
    own: Option<Encoded>,
    known: Option<u64>,
    /// Primaries that are asked only if others fail or are slow; those believed up first.
    spared: VecDeque<NodeId>,
    is_decided: bool,
}

impl Reading {
    fn new(target: &Target) -> Reading {
        Reading {
            quorum: ReadQuorum::of(target.primaries.clone(), target.r),
            stand_ins: StandIns::new(target),
            missing: Vec::new(),
            own: None,
            known: None,
            spared: VecDeque::new(),
            is_decided: false,
        }
    }

    fn failed(&mut self, node: &NodeId, error: CallError) {
        self.missing.push((node.clone(), error));
    }

    /// Whether the reply says that the replica's copy equals the coordinator's.
    fn is_same(&self, reply: &Reply) -> bool {
        let is_taken_for_it =
            Bug::DigestOfStalePair.is_planted() && matches!(reply, Reply::Copy(_));
        self.own.is_some() && (*reply == Reply::Same || is_taken_for_it)
    }

    /// See [`ReadQuorum::write_back`].
    pub(super) fn write_back(&self, target: &Target) -> Option<WriteQuorum> {
        self.quorum.write_back(target.owners.clone(), write_back_level(target.r, target.w))
    }

    /// Primaries that replied with an older record than the join.
    fn behind(&self) -> Vec<NodeId> {
        // If a stand-in replied for a primary, the primary's own copy is unknown.
        let behind = self.quorum.behind().into_iter();
        behind.filter(|node| !self.stand_ins.covers(node)).collect()
    }
}

impl Request {
    /// Begins the read phase, with the coordinator's own copy if it has one: the others then need
    /// not send equal copies.
    pub(super) fn ask_copies(&mut self) {
        self.reading = Some(Box::new(Reading::new(&self.target)));
        if self.is_primary() {
            let id = CallId { to: self.target.me.clone(), purpose: Purpose::Read };
            self.call(id, Call::Read { known: None });
        } else {
            self.ask_others();
        }
    }

    pub(super) fn hear_copy(&mut self, from: &NodeId, heard: Result<Reply, CallError>) {
        let is_own = *from == self.target.me;
        let reading = self.reading.as_mut().expect("the request has a read phase");
        match heard {
            Ok(reply) if reading.is_same(&reply) => {
                let record = reading.own.clone();
                reading.quorum.add(from, record);
            }
            Ok(Reply::Copy(copy)) => {
                if is_own {
                    reading.own.clone_from(&copy);
                }
                reading.quorum.add(from, copy);
            }
            Ok(Reply::Nothing { floor }) => {
                reading.quorum.add_nothing(from, floor);
            }
            Ok(_) => self.reader_failed(from, CallError::Confused),
            Err(error) => self.reader_failed(from, error),
        }
        if is_own {
            self.ask_others();
        }
        self.decide_reading();
    }

    /// Handles a reply of `holder`, a stand-in for `owner`.
    pub(super) fn hear_held(
        &mut self,
        owner: &NodeId,
        holder: &NodeId,
        heard: Result<Reply, CallError>,
    ) {
        let reading = self.reading.as_mut().expect("the request has a read phase");
        match heard {
            Ok(Reply::Copy(copy)) => {
                reading.quorum.add(owner, copy);
            }
            heard => {
                let error = heard.map_or_else(|error| error, |_| CallError::Confused);
                reading.failed(holder, error);
                if !reading.is_decided && !reading.quorum.tally().has_answered(owner) {
                    let step = reading.stand_ins.stand_in_failed(owner);
                    self.cover_reader(owner, step);
                }
            }
        }
        self.decide_reading();
    }

    /// Sends the join to replicas that replied with an older record, except those that a write-back
    /// reached.
    pub(super) fn repair(&mut self) {
        let Some(reading) = &self.reading else { return };
        let mended = |node: &NodeId| self.storing.as_ref().is_some_and(|it| it.was_sent_to(node));
        let behind: Vec<NodeId> =
            reading.behind().into_iter().filter(|node| !mended(node)).collect();
        let Some(joined) = reading.quorum.joined().filter(|_| !behind.is_empty()).cloned() else {
            return;
        };
        let joined = if Bug::RepairWritesStale.is_planted() {
            written_after(reading.quorum.copy_of(&behind[0]), joined)
        } else {
            joined
        };
        for to in behind {
            let id = CallId { to, purpose: Purpose::Repair };
            self.call(id, Call::Store(joined.clone()));
        }
    }

    /// Replicas that have not replied and have no stand-in.
    pub(super) fn silent_readers(&self) -> Replicas {
        let reading = self.reading.as_ref().filter(|reading| !reading.is_decided);
        reading.map_or_default(|reading| reading.quorum.tally().silent())
    }

    pub(super) fn stand_in_for_reader(&mut self, owner: &NodeId) {
        if let Some(reading) = &mut self.reading {
            let step = reading.stand_ins.cover(owner);
            self.cover_reader(owner, step);
        }
    }

    /// Asks as many primaries as must still reply: those believed up first, then those in the
    /// coordinator's data centre, and among them those whose names follow the coordinator's. So
    /// concurrent reads of one coordinator go to few nodes, in few packets, and different coordinators
    /// ask different nodes.
    fn ask_others(&mut self) {
        let mut others: Vec<NodeId> = self.others().cloned().collect();
        let Target { down, me, primaries, .. } = &self.target;
        others.sort_by(|a, b| {
            let rank = |node| (down.contains(node), primaries.is_remote(node), node < me);
            rank(a).cmp(&rank(b)).then_with(|| a.cmp(b))
        });
        let reading = self.reading.as_mut().expect("the read phase has just begun");
        let mut quorum = reading.quorum.tally().clone();
        others.retain(|node| quorum.counts(node));
        // Counted as if they had answered, to find out who else is needed.
        let (asked, spared) = others
            .into_iter()
            .partition::<Vec<_>, _>(|node| quorum.wants(node) && quorum.answer(node));
        reading.spared = spared.into();
        if asked.is_empty() {
            return;
        }
        reading.known = reading.own.as_ref().map(Encoded::digest);
        for to in asked {
            self.ask_copy(to);
        }
        if self.reading.as_ref().is_some_and(|reading| !reading.spared.is_empty()) {
            self.actions.push(Action::Wake(Patience::Hedge));
        } else {
            self.wake_if_stand_ins();
        }
    }

    /// Asks all spared replicas, because those asked first are slow.
    pub(super) fn ask_spared(&mut self) {
        let reading = self.reading.as_mut().filter(|reading| !reading.is_decided);
        for to in reading.map_or_default(|reading| std::mem::take(&mut reading.spared)) {
            self.count(Event::Hedged);
            self.ask_copy(to);
        }
        // Needed even if a write phase has begun: the hedging timer may have replaced its stand-in
        // timer.
        self.wake_if_stand_ins();
    }

    fn ask_copy(&mut self, to: NodeId) {
        let known = self.reading.as_ref().and_then(|reading| reading.known);
        let is_down = self.target.down.contains(&to);
        let owner = is_down.then(|| to.clone());
        self.call(CallId { to, purpose: Purpose::Read }, Call::Read { known });
        if let Some(owner) = owner {
            self.stand_in_for_reader(&owner);
        }
    }

    fn reader_failed(&mut self, node: &NodeId, error: CallError) {
        let reading = self.reading.as_mut().expect("the request has a read phase");
        // A stand-in holds what an absent primary missed, not what a primary that is catching up
        // lacks. Its answer would let the read miss records of the other replicas.
        let lacks_data = error.lacks_data();
        reading.failed(node, error);
        // Once the read has its quorum, no other node is asked.
        if reading.is_decided {
            return;
        }
        let step = if lacks_data { Step::Refuse } else { reading.stand_ins.primary_failed(node) };
        let next = reading.spared.pop_front();
        self.cover_reader(node, step);
        if let Some(next) = next {
            self.count(Event::Hedged);
            self.ask_copy(next);
        }
    }

    fn cover_reader(&mut self, owner: &NodeId, step: Step) {
        let step = match step {
            Step::Refuse if Bug::StandInAnswersRead.is_planted() => {
                Step::Ask(self.target.me.clone())
            }
            step => step,
        };
        match step {
            Step::Ask(to) => {
                self.count(Event::StoodIn);
                let id = CallId { to, purpose: Purpose::ReadFor(owner.clone()) };
                self.call(id, Call::ReadHeld { owner: owner.clone() });
            }
            Step::Wait => {}
            Step::Refuse => {
                let reading = self.reading.as_mut().expect("the request has a read phase");
                reading.quorum.refuse(owner);
            }
        }
    }

    fn decide_reading(&mut self) {
        let reading = self.reading.as_mut().expect("a read phase has begun");
        if reading.is_decided {
            return;
        }
        match reading.quorum.progress() {
            Progress::Pending => {}
            Progress::Met => {
                reading.is_decided = true;
                self.read_is_met();
            }
            // Even if the request is a write, nothing was written yet.
            Progress::Unreachable => {
                reading.is_decided = true;
                let shortfall = Shortfall::new(&reading.quorum, &reading.missing);
                self.answer(Err(Failure::Unavailable(shortfall)));
            }
        }
    }
}

/// Implements a planted bug: the value of a `stale` register, with a tag above that of the
/// `newest`.
fn written_after(stale: Option<&Encoded>, newest: Encoded) -> Encoded {
    match (stale.map(|stale| stale.record().into_owned()), newest.tag_counter()) {
        (Some(Record::Register { tag, value }), Some(counter)) => {
            Encoded::of(Record::Register { tag: Tag { counter: counter + 1, ..tag }, value })
        }
        _ => newest,
    }
}
