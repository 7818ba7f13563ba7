//! Drives the [`Proposal`]s of one key, one batch after the other.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout_at};

use super::Coordinator;
use super::calls::understood;
use crate::cluster::placement::Home;
use crate::config::Level;
use crate::events::{RequestKind, Trace};
use crate::mark::Mark;
use crate::operation::Operation;
use crate::peer::message::{Answer, Ask, ReplicaRead, ReplicaWrite};
use crate::peer::{CallError, Urgency};
use crate::replication::consensus::{Proposal, ProposalStep, Queued, Results};
use crate::replication::quorum::Replicas;
use crate::replication::request::Call;
use crate::replication::version::Record;
use crate::turn::yield_to_ready_tasks;

/// The answers to one call, each with the index of its replica among the key's owners.
type Answers = mpsc::UnboundedReceiver<(usize, Box<Result<Answer, CallError>>)>;

impl Coordinator {
    /// Adds an operation to the key's next proposal.
    pub(super) fn enqueue(self: &Arc<Self>, key: Bytes, queued: Queued) {
        if self.replica.proposals.push(key.clone(), queued) {
            self.late.spawn(self.clone().propose_batches(key));
        }
    }

    async fn propose_batches(self: Arc<Self>, key: Bytes) {
        while let Some(batch) = self.replica.proposals.take(&key) {
            Mark::ProposalBatched.hit_if(|| batch.len() > 1);
            let (operations, clients): (Vec<_>, Vec<_>) = batch.into_iter().unzip();
            for ((client, _permit), result) in
                clients.into_iter().zip(self.propose(&key, operations).await)
            {
                self.stats.quorum_failures.add_all(result.is_err().into());
                // The client may have disconnected.
                let _ = client.send(result);
            }
        }
    }

    async fn propose(&self, key: &Bytes, operations: Vec<Operation>) -> Results {
        let (_in_progress, deadline) = (self.grace.enter(), self.deadline());
        let home = match self.writable_home(key) {
            Ok(home) => home,
            Err(failure) => return vec![Err(failure); operations.len()],
        };
        let own = self.replica.get(&home, key).ok().flatten().and_then(Record::into_acceptor);
        let (proposer, floor) = ((self.me().clone(), self.nonces.next()), self.replica.floor());
        let has_read = operations.contains(&Operation::Read);
        let has_write = operations.iter().any(|it| *it != Operation::Read);
        let mut voters = Replicas::new();
        let (mut proposal, step) =
            Proposal::begin(operations, home.owners.clone(), proposer, own.as_ref(), floor);
        let results = timeout_at(
            deadline.into(),
            self.drive(&mut proposal, step, (key, &home), deadline, &mut voters),
        )
        .await;
        // A replica with a new disk relies on no vote being counted after the deadline.
        let results = results.ok().flatten().filter(|_| Instant::now() < deadline);
        if results.iter().flatten().any(Result::is_ok) {
            let kinds =
                [has_read.then_some(RequestKind::Read), has_write.then_some(RequestKind::Write)];
            for kind in kinds.into_iter().flatten() {
                Trace::record(kind, key, &home, &voters);
            }
        }
        results.unwrap_or_else(|| {
            self.replica.wake();
            proposal.give_up()
        })
    }

    /// Leaves in `voters` the replicas that replied to the last ballot, or to any round of a read without one.
    async fn drive(
        &self,
        proposal: &mut Proposal,
        mut step: ProposalStep,
        (key, home): (&Bytes, &Home),
        deadline: Instant,
        voters: &mut Replicas,
    ) -> Option<Results> {
        let mut longest_call = Duration::ZERO;
        loop {
            step = match step {
                ProposalStep::Finish(results) => return Some(results),
                ProposalStep::BackOff => {
                    self.stats.consensus_conflicts.add();
                    ProposalStep::Wait(proposal.backoff(longest_call, deadline - Instant::now()))
                }
                ProposalStep::Wait(pause) => {
                    if !pause.is_zero() {
                        sleep(pause.min((deadline - Instant::now()) / 2)).await;
                    }
                    proposal.resume(longest_call, deadline - Instant::now())
                }
                ProposalStep::Send(call) => {
                    let sent = Some(Instant::now()).filter(|now| *now < deadline)?;
                    if matches!(call, Call::Propose(_)) {
                        voters.clear();
                    }
                    let mut answers = self.send_to_owners(key, home, &call, deadline);
                    // Yields first, so that other tasks can add their votes to the same commit.
                    yield_to_ready_tasks().await;
                    self.replica.lead();
                    loop {
                        let (index, answer) = answers.recv().await?;
                        let reply = answer.and_then(|answer| understood(answer, key, false));
                        if reply.is_ok() && !voters.contains(&home.owners[index]) {
                            voters.push(home.owners[index].clone());
                        }
                        if let Some(step) =
                            proposal.receive(&home.owners[index], reply, self.replica.now_ms())
                        {
                            longest_call = longest_call.max(sent.elapsed());
                            break step;
                        }
                    }
                }
            };
        }
    }

    fn send_to_owners(&self, key: &Bytes, home: &Home, call: &Call, deadline: Instant) -> Answers {
        let (key, held_for) = (key.clone(), None);
        let ask = match call {
            Call::Propose(it) => Ask::Propose(ReplicaWrite {
                key,
                record: it.bytes().clone(),
                held_for,
                may_defer: false,
            }),
            _ => Ask::Read(ReplicaRead { key, held_for, ..ReplicaRead::default() }),
        };
        // As in a broadcast, replicas beyond the expected quorum share a later packet.
        let needed = home.readers_needed(Level::Quorum).filter(|needed| {
            home.is_mine
                && !home.owners.are_changing()
                && self.view.are_up(&home.readers[..*needed])
        });
        let spare = needed.map_or(&[][..], |needed| &home.readers[needed..]);
        let (sender, answers) = mpsc::unbounded_channel();
        for (index, node) in home.owners.iter().enumerate() {
            let sender = sender.clone();
            let deliver = move |answer| drop(sender.send((index, Box::new(answer))));
            match &ask {
                Ask::Propose(it) if node == self.me() => {
                    self.replica.begin_vote(it, move |answer| deliver(Ok(answer)));
                }
                Ask::Read(it) if node == self.me() => deliver(Ok(self.replica.answer_read(it))),
                _ => {
                    let urgency = if spare.contains(node) { Urgency::Soon } else { Urgency::Now };
                    let asked = self.peers.ask(
                        node,
                        ask.clone(),
                        urgency,
                        deadline,
                        Box::new(deliver.clone()),
                    );
                    asked.unwrap_or_else(|error| deliver(Err(error)));
                }
            }
        }
        answers
    }
}
