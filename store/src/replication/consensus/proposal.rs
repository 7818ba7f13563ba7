//! The proposer's state machine, which applies a batch of operations to one key.

use std::mem;
use std::time::Duration;

use super::reading::Reading;
use crate::bug::Bug;
use crate::cluster::owners::Owners;
use crate::cluster::ring::NodeId;
use crate::config::Level;
use crate::mark::Mark;
use crate::operation::{Applied, Operation};
use crate::peer::CallError;
use crate::replication::quorum::{Progress, WriteQuorum};
use crate::replication::request::{Call, Failure, Reply, Shortfall};
use crate::replication::version::{Acceptor, Encoded, Nonce, Tag};

/// The random part of a backoff grows with each conflict, up to the duration of this many calls.
const JITTER_CALLS_MAX: u32 = 8;
const CALL_MIN: Duration = Duration::from_millis(1);
/// How far a retry counts ahead for each conflict so far, so that a busy rival does not outrun it.
const BALLOT_STRIDE: u64 = 64;

/// A read is repeated only while this many calls fit before the deadline, which leaves time for a ballot.
const RESERVED_CALLS: u32 = 8;

/// The result of each operation of a batch.
pub type Results = Vec<Result<Applied, Failure>>;

/// What the caller of a [`Proposal`] must do next.
#[derive(Debug)]
#[non_exhaustive]
pub enum ProposalStep {
    /// Send this call to all owners, and pass only its results to [`Proposal::receive`].
    Send(Call),
    /// Wait for [`Proposal::backoff`], and then call [`Proposal::resume`].
    BackOff,
    /// Answer the clients.
    Finish(Results),
    /// Wait this long for a writer, and then call [`Proposal::resume`].
    Wait(Duration),
}

#[derive(Debug)]
enum Phase {
    Read(Reading),
    /// Has the join of the replies.
    Prepare(Acceptor),
    /// Has the results, which count once a majority has accepted.
    Accept(Vec<Applied>),
}

/// A batch of operations on one key. *Requires* that a node has only one for each key at a time.
#[derive(Debug)]
pub struct Proposal {
    operations: Vec<Operation>,
    owners: Owners,
    ballot: Tag,
    phase: Phase,
    quorum: WriteQuorum,
    errors: Vec<(NodeId, CallError)>,
    /// The ballots in which writes were sent, with their results. At most one of them takes effect.
    attempts: Vec<(Tag, Vec<Applied>)>,
    conflicts: u32,
}

impl Proposal {
    /// Begins a proposal of the node `me`. Its `own` record and `floor` only help to guess a ballot.
    pub fn begin(
        operations: Vec<Operation>,
        owners: Owners,
        (me, nonce): (NodeId, Nonce),
        own: Option<&Acceptor>,
        floor: u64,
    ) -> (Proposal, ProposalStep) {
        // The guess ignores the promise, so that it does not preempt a rival that has had to wait.
        let highest = own.and_then(|it| it.accepted.as_ref()).map_or(floor, |it| it.counter);
        let mut proposal = Proposal {
            ballot: Tag::above(highest.max(Tag::counter_at(nonce.epoch)), me, nonce),
            phase: Phase::Read(Reading::default()),
            quorum: WriteQuorum::of(owners.clone(), Level::Quorum),
            errors: Vec::new(),
            attempts: Vec::new(),
            conflicts: 0,
            operations,
            owners,
        };
        let only_reads = proposal.operations.iter().all(|it| *it == Operation::Read);
        let read = ProposalStep::Send(Call::Read { known: None });
        // New replicas vote before they answer reads.
        let step =
            if only_reads && !proposal.owners.are_changing() { read } else { proposal.prepare() };
        (proposal, step)
    }

    /// Continues after a pause: reads again, or begins the prepare phase.
    pub fn resume(&mut self, longest_call: Duration, time_left: Duration) -> ProposalStep {
        if !matches!(self.phase, Phase::Read(_)) || time_left < longest_call * RESERVED_CALLS {
            return self.prepare();
        }
        self.begin_round(Call::Read { known: None })
    }

    /// Begins the prepare phase.
    pub fn prepare(&mut self) -> ProposalStep {
        let message = Acceptor { promised: Some(self.ballot.clone()), ..Acceptor::default() };
        self.send(Phase::Prepare(Acceptor::default()), message)
    }

    /// Takes the result of the current call to one replica. Returns `None` while more are needed.
    pub fn receive(
        &mut self,
        from: &NodeId,
        result: Result<Reply, CallError>,
        now_ms: u64,
    ) -> Option<ProposalStep> {
        let interruption = result.and_then(|reply| self.examine(from, reply, now_ms));
        let progress = match interruption {
            Ok(Some(step)) => return Some(step),
            Ok(None) => self.quorum.add(from),
            Err(error) => {
                self.errors.push((from.clone(), error));
                self.quorum.refuse(from)
            }
        };
        match progress {
            Progress::Pending => None,
            Progress::Met => Some(self.complete_phase(now_ms)),
            Progress::Unreachable => Some(ProposalStep::Finish(self.give_up())),
        }
    }

    /// Returns the failures for a proposal that ends now, for example at its deadline.
    pub fn give_up(&self) -> Results {
        let state = format!("consensus after {} conflicts: {}", self.conflicts, self.quorum);
        let failure = |index: usize| {
            let shortfall = Shortfall::new(&state, &self.errors);
            let was_sent = self.attempts.iter().any(|(_, results)| results[index].has_written);
            Err(if was_sent {
                Failure::after_sending(shortfall)
            } else {
                Failure::Unavailable(shortfall)
            })
        };
        (0..self.operations.len()).map(failure).collect()
    }

    /// Returns `None` if the reply counts towards the quorum, or else the step that ends this phase.
    fn examine(
        &mut self,
        from: &NodeId,
        reply: Reply,
        now_ms: u64,
    ) -> Result<Option<ProposalStep>, CallError> {
        let (state, floor) = match (reply, &self.phase) {
            (Reply::Done, Phase::Accept(_)) => return Ok(None),
            (Reply::Nothing { floor }, _) => (Acceptor::default(), floor),
            (Reply::Copy(Some(record)), _) => {
                (record.into_record().into_acceptor().ok_or(CallError::Confused)?, 0)
            }
            _ => return Err(CallError::Confused),
        };
        Ok(match &mut self.phase {
            Phase::Read(reading) => reading
                .add(from, state, &self.owners, now_ms)
                .map(|mut current| finish(self.apply(&mut current, now_ms))),
            Phase::Prepare(joined) if state.compare_promise(Some(&self.ballot)).is_eq() => {
                *joined = mem::take(joined).join(state);
                None
            }
            // One rejection ends the phase, because the remaining replicas may never answer.
            Phase::Prepare(_) | Phase::Accept(_) => Some(self.retry_above(&state, floor)),
        })
    }

    fn retry_above(&mut self, rival: &Acceptor, floor: u64) -> ProposalStep {
        Mark::BallotRejected.hit();
        self.conflicts += 1;
        let highest = self.ballot.counter.max(rival.counter()).max(floor);
        self.ballot.counter = highest + BALLOT_STRIDE * u64::from(self.conflicts);
        // The first guess was merely too low.
        if self.conflicts == 1 && rival.is_undisputed() {
            return self.prepare();
        }
        ProposalStep::BackOff
    }

    /// A random pause in which a rival can finish, and which leaves half of the time for retries.
    pub fn backoff(&self, longest_call: Duration, time_left: Duration) -> Duration {
        let hash = xxhash_rust::xxh3::xxh3_64(self.ballot.to_string().as_bytes());
        let calls = (2 * self.conflicts).min(JITTER_CALLS_MAX);
        let jitter = f64::from(calls) * (hash as f64 / u64::MAX as f64);
        longest_call.max(CALL_MIN).mul_f64(1.0 + jitter).min(time_left / 2)
    }

    fn complete_phase(&mut self, now_ms: u64) -> ProposalStep {
        match &mut self.phase {
            Phase::Read(reading) => {
                reading.end_round().map_or_else(|| self.prepare(), ProposalStep::Wait)
            }
            Phase::Prepare(joined) => {
                let state = mem::take(joined);
                self.accept(state, now_ms)
            }
            Phase::Accept(results) => finish(mem::take(results)),
        }
    }

    /// Proposes the next state. Even an unchanged one must be accepted, because it may not be chosen yet.
    fn accept(&mut self, mut state: Acceptor, now_ms: u64) -> ProposalStep {
        let earlier = self.attempts.iter().find(|(ballot, _)| state.writers.contains(ballot));
        Mark::AttemptAdopted.hit_if(|| earlier.is_some());
        let results = match earlier {
            Some((_, results)) if !Bug::RetryAppliedTwice.is_planted() => results.clone(),
            _ => self.apply(&mut state, now_ms),
        };
        // No value was found or sent. An accepted "no value" would erase the key if a wiped node with
        // an outdated list of members mistook itself for a majority.
        if state.accepted.is_none() && self.attempts.is_empty() {
            return finish(results);
        }
        let ballot = Some(self.ballot.clone());
        self.send(
            Phase::Accept(results),
            Acceptor { promised: ballot.clone(), accepted: ballot, ..state },
        )
    }

    fn apply(&mut self, state: &mut Acceptor, now_ms: u64) -> Vec<Applied> {
        let results: Vec<_> =
            self.operations.iter().map(|it| it.apply(&mut state.item, now_ms)).collect();
        if results.iter().any(|result| result.has_written) {
            state.writers.retain(|writer| writer.node != self.ballot.node);
            state.writers.push(self.ballot.clone());
            self.attempts.push((self.ballot.clone(), results.clone()));
        }
        results
    }

    fn send(&mut self, phase: Phase, message: Acceptor) -> ProposalStep {
        self.phase = phase;
        self.begin_round(Call::Propose(Encoded::of(message.into())))
    }

    fn begin_round(&mut self, call: Call) -> ProposalStep {
        self.quorum = WriteQuorum::of(self.owners.clone(), Level::Quorum);
        self.errors.clear();
        ProposalStep::Send(call)
    }
}

fn finish(results: Vec<Applied>) -> ProposalStep {
    ProposalStep::Finish(results.into_iter().map(Ok).collect())
}
