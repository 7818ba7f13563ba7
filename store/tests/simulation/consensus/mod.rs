//! Simulated proposers and acceptors. In a run with consensus they serve the keys of the registers,
//! with expiry and skewed clocks.

mod history;
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use rand::RngExt;
use store::operation::{Applied, Condition, Expiry, Operation};
use store::peer::CallError;
use store::replication::consensus::{Proposal, ProposalStep, Results, must_be_caught_up, vote};
use store::replication::request::{Outcome, Reply};
use store::replication::version::{Encoded, Record};
use store::{Level, Policy};

use crate::agenda::{Event, MS, Micros};
use crate::disk::{Change, Then};
use crate::flaw::Flaw;
use crate::letter::{Answer, Ask, Key, Return};
use crate::node::{Asker, Errand, Node, Running, Task, Work};
use crate::operation::Asked;
use crate::plan::{DEADLINE, KEYS, Plan};
use crate::world::World;

/// How far the clock of each node is ahead of the previous node's.
const SKEW_MS: u64 = 20;

/// The operations under consensus, by their index among those of the clients.
#[derive(Default)]
pub(crate) struct Consensus {
    operations: BTreeMap<usize, (Operation, Option<Applied>)>,
    /// For each node and key, the open operations. The first ones are in a proposal.
    queues: BTreeMap<(usize, Key), Vec<usize>>,
    /// The value that a client has last seen of each key.
    latest: BTreeMap<Key, Bytes>,
    conflicts: u64,
}

/// A proposal, with the number and the start of its current call.
pub(crate) struct Proposer {
    proposal: Proposal,
    round: u64,
    sent: Micros,
    longest_call: Micros,
}

impl Plan {
    /// The faults and changes of [`Plan::new`], with majorities. Anti-entropy is always on, because
    /// proposals leave no hints.
    fn with_consensus(seed: u64, flaw: Option<Flaw>) -> Plan {
        let mut plan = Plan::new(seed, flaw);
        for settings in plan.changes.iter_mut().chain([&mut plan.settings]) {
            (settings.levels[0].r, settings.levels[0].w) = (Level::Quorum, Level::Quorum);
        }
        Plan { has_consensus: true, has_crashes: true, ..plan }
    }

    pub(crate) fn is_under_consensus(&self, key: Key) -> bool {
        self.has_consensus && KEYS[key].policy == Policy::Register
    }
}

impl World {
    /// The wall clock of a node. That of node 0 is the slowest.
    pub(crate) fn clock_ms(&self, node: usize) -> u64 {
        self.agenda.now() / MS + node as u64 * SKEW_MS
    }

    /// Adds a client's operation to the next proposal on its key.
    pub(crate) fn enqueue(&mut self, index: usize) {
        let operation = self.draw_operation(index);
        self.note(|| format!("operation {} is {operation:?}", index + 1));
        self.consensus.operations.insert(index, (operation, None));
        let (node, key) = (self.clients.operations[index].node, self.clients.operations[index].key);
        let queue = self.consensus.queues.entry((node, key)).or_default();
        queue.push(index);
        if queue.len() == 1 {
            self.propose_batch(node, key);
        }
    }

    fn draw_operation(&mut self, index: usize) -> Operation {
        let asked = &self.clients.operations[index];
        let latest = self.consensus.latest.get(&asked.key).cloned();
        let condition = match self.random.random_range(0..3) {
            0 => Condition::Always,
            _ => latest.map_or(Condition::Absent, Condition::Equals),
        };
        let expiry = match self.random.random_range(0..4) {
            0 => Expiry::After(self.random.random_range(1..400)),
            _ => Expiry::Never,
        };
        match (&asked.asked, asked.value()) {
            (Asked::Read, _) => Operation::Read,
            (_, Some(value)) => Operation::Set(value.to_string().into(), expiry, condition),
            (_, None) => Operation::Delete(condition),
        }
    }

    fn propose_batch(&mut self, node: usize, key: Key) {
        let batch = self.consensus.queues[&(node, key)].iter();
        let operations = batch.map(|index| self.consensus.operations[index].0.clone()).collect();
        let (owners, request) = (self.target(node, key, Level::Quorum).owners, self.number());
        let (sent, at) = (self.agenda.now(), &mut self.nodes[node]);
        let own = at.disk.copies.get(&key).cloned().and_then(Record::into_acceptor);
        let me = (at.id.clone(), at.nonce());
        let (proposal, step) =
            Proposal::begin(operations, owners.clone(), me, own.as_ref(), at.floor);
        let work = Work::Proposal(
            Box::new(Proposer { proposal, round: 0, sent, longest_call: 0 }),
            owners,
        );
        let task =
            Task { asker: Asker::Nobody, key, deadline: sent + DEADLINE, is_answered: false };
        at.running.insert(request, Running { work, task, is_read: false });
        self.take_step(node, request, step);
    }

    fn take_step(&mut self, node: usize, request: u64, step: ProposalStep) {
        let running = self.nodes[node].running.get_mut(&request);
        let Some(Running { work: Work::Proposal(proposer, owners), task, .. }) = running else {
            unreachable!("only a proposal takes steps")
        };
        proposer.round += 1;
        let (now, round, Task { key, deadline, .. }) = (self.agenda.now(), proposer.round, *task);
        match step {
            ProposalStep::Send(call) => {
                proposer.sent = now;
                for to in owners.clone().iter().map(Node::place) {
                    let errand = Errand::Vote(request, round);
                    self.call((node, errand), to, (key, Ask::Call(call.clone())), deadline);
                }
            }
            ProposalStep::BackOff => {
                self.consensus.conflicts += 1;
                let [call, left] =
                    [proposer.longest_call, deadline - now].map(Duration::from_micros);
                let pause = proposer.proposal.backoff(call, left);
                self.take_step(node, request, ProposalStep::Wait(pause));
            }
            ProposalStep::Wait(pause) => {
                let pause = (pause.as_micros() as Micros).min((deadline - now) / 2) + 1;
                let back = self.expect(node, Errand::BackOff(request, round), node);
                self.agenda.enter(pause, Event::Heard(back, Err(CallError::Late)));
            }
            ProposalStep::Finish(results) => {
                self.nodes[node].running.remove(&request);
                self.finish_batch(node, key, results);
            }
            other => unreachable!("{other:?} is not simulated"),
        }
    }

    /// Continues a proposal with the reply of a replica, or without one after a backoff.
    pub(crate) fn resume_proposal(
        &mut self,
        (node, request, round): (usize, u64, u64),
        reply: Option<(usize, Result<Reply, CallError>)>,
    ) {
        let (now, clock_ms) = (self.agenda.now(), self.clock_ms(node));
        let running = self.nodes[node].running.get_mut(&request);
        let Some(Running { work: Work::Proposal(it, _), task, .. }) = running else { return };
        let step = match reply {
            _ if it.round != round => None,
            _ if now >= task.deadline => Some(ProposalStep::Finish(it.proposal.give_up())),
            Some((from, reply)) => {
                it.longest_call = it.longest_call.max(now - it.sent);
                it.proposal.receive(&Node::name(from), reply, clock_ms)
            }
            None => {
                let [call, left] =
                    [it.longest_call, task.deadline - now].map(Duration::from_micros);
                Some(it.proposal.resume(call, left))
            }
        };
        if let Some(step) = step {
            self.take_step(node, request, step);
        }
    }

    fn finish_batch(&mut self, node: usize, key: Key, results: Results) {
        for result in results {
            let index = self.consensus.queues.entry((node, key)).or_default().remove(0);
            self.note(|| format!("operation {} ends with {result:?}", index + 1));
            if let Ok(applied) = &result {
                let (operation, slot) =
                    self.consensus.operations.get_mut(&index).expect("it was queued");
                *slot = Some(applied.clone());
                let mut item = applied.before.clone();
                operation.apply(&mut item, 0);
                self.consensus.latest.remove(&key);
                self.consensus.latest.extend(item.map(|item| (key, item.value)));
            }
            self.client_hears(index, result.map(|_| Outcome::Read(None)));
        }
        if !self.consensus.queues[&(node, key)].is_empty() {
            self.propose_batch(node, key);
        }
    }

    /// Ends the operations of a node that has stopped.
    pub(crate) fn abandon_proposals(&mut self, node: usize) {
        for key in 0..KEYS.len() {
            for index in self.consensus.queues.remove(&(node, key)).unwrap_or_default() {
                self.client_is_left(index);
            }
        }
    }

    /// Answers a prepare or an accept.
    pub(crate) fn serve_vote(&mut self, me: usize, back: Return, key: Key, message: Encoded) {
        let home = self.home_seen_by(me, key);
        if let Err(refusal) = self.check_readable(me, key) {
            return self.answer(me, back, Err(refusal));
        }
        let is_intact = self.check_intact(me, key, Flaw::VotesInLostRange);
        if let Err(refusal) = is_intact.and_then(|()| self.read_stored(me, key, None))
            && (!home.is_mine || must_be_caught_up(&home, &self.nodes[me].id))
        {
            return self.answer(me, back, Err(refusal));
        }
        let mut message = message.into_record().into_acceptor().expect("it is a proposal");
        if self.has(Flaw::WritersForgotten) {
            message.writers.clear();
        }
        let is_volatile = message.accepted.is_none() && self.has(Flaw::PromiseForgotten);
        let node = &self.nodes[me];
        match vote(node.disk.newest(key).cloned().map(Encoded::of), node.floor, message) {
            (Some(next), reply) if !is_volatile => {
                self.write(
                    me,
                    Change::Copy(key, next.into_record(), None),
                    Then::Reply(back, reply),
                );
            }
            (_, reply) => self.answer(me, back, Ok(Answer::Reply(reply))),
        }
    }
}
