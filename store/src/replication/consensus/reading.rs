//! Reads without a ballot, which preempt no writer.
//!
//! A state is current if a majority has reported it as undisputed at any times during the read. So replies of
//! several rounds add up, and a read can finish between the proposals of a busy writer.

use std::time::Duration;

use crate::cluster::owners::Owners;
use crate::cluster::ring::NodeId;
use crate::config::Level;
use crate::replication::quorum::{Progress, WriteQuorum};
use crate::replication::version::Acceptor;

/// After this many rounds, an open promise is taken for that of a failed proposal.
const ROUNDS_MAX: u32 = 8;

/// The replies to all rounds of a read.
#[derive(Debug, Default)]
pub(super) struct Reading {
    /// Each readable state, with the replicas that have reported it.
    reports: Vec<(Acceptor, WriteQuorum)>,
    rounds: u32,
    /// Whether this round has met an open promise.
    is_disputed: bool,
}

impl Reading {
    /// Adds the state of a replica, and returns it if it is the current one.
    pub(super) fn add(
        &mut self,
        from: &NodeId,
        state: Acceptor,
        owners: &Owners,
        now_ms: u64,
    ) -> Option<Acceptor> {
        self.is_disputed |= !state.is_undisputed();
        if !state.is_readable(now_ms) {
            return None;
        }
        let index =
            self.reports.iter().position(|(known, _)| *known == state).unwrap_or_else(|| {
                self.reports.push((state.clone(), WriteQuorum::of(owners.clone(), Level::Quorum)));
                self.reports.len() - 1
            });
        let (_, quorum) = &mut self.reports[index];
        (quorum.add(from) == Progress::Met).then_some(state)
    }

    /// Ends a round without a result. Returns the pause before the next, or `None` if a ballot must decide.
    pub(super) fn end_round(&mut self) -> Option<Duration> {
        self.rounds += 1;
        // Replicas that differ once may be a moment apart. Otherwise one has missed a write.
        let may_agree_soon = self.reports.len() > self.rounds as usize;
        let is_in_flux = std::mem::take(&mut self.is_disputed) || may_agree_soon;
        (is_in_flux && self.rounds < ROUNDS_MAX)
            .then(|| Duration::from_millis((1 << self.rounds) / 4))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::placement::Placement;
    use crate::cluster::topology::tests::{a, config};
    use crate::operation::Operation;
    use crate::replication::consensus::{Proposal, ProposalStep};
    use crate::replication::request::{Call, Reply};
    use crate::replication::version::{Encoded, Nonce, Tag};

    /// Answers the rounds of a read with the accepted and promised ballots of two replicas. Returns the next step.
    fn read(rounds: &[[(u64, u64); 2]], time_left: Duration) -> ProposalStep {
        let owners =
            Placement::new(&config(&[1, 1, 1], &a(3, 2, 2))).unwrap().home(b"a:k").owners.clone();
        let (me, nonce) = (owners[0].clone(), Nonce { epoch: 1, sequence: 1 });
        let ballot = |counter| Some(Tag { counter, node: me.clone(), nonce });
        let (mut proposal, mut step) =
            Proposal::begin(vec![Operation::Read], owners.clone(), (me.clone(), nonce), None, 0);
        for round in rounds {
            assert!(matches!(step, ProposalStep::Send(Call::Read { .. })), "{step:?}");
            for (node, &(accepted, promised)) in owners.iter().zip(round) {
                let state = Acceptor {
                    accepted: ballot(accepted),
                    promised: ballot(promised),
                    ..Acceptor::default()
                };
                match proposal.receive(node, Ok(Reply::Copy(Some(Encoded::of(state.into())))), 0) {
                    Some(ProposalStep::Wait(_)) => {
                        step = proposal.resume(Duration::from_millis(60), time_left);
                    }
                    Some(last) => return last,
                    None => {}
                }
            }
        }
        step
    }

    #[test]
    fn a_read_finishes_between_the_proposals_of_a_writer_without_a_ballot() {
        let step = read(&[[(1, 2), (2, 2)], [(2, 2), (2, 3)]], Duration::from_secs(1));
        assert!(matches!(step, ProposalStep::Finish(_)), "{step:?}");
    }

    #[test]
    fn a_ballot_decides_after_a_failed_proposal_a_missed_write_or_near_the_deadline() {
        for step in [
            read(&[[(1, 1), (1, 2)]; ROUNDS_MAX as usize], Duration::from_secs(1)),
            read(&[[(1, 1), (2, 2)]; 2], Duration::from_secs(1)),
            read(&[[(1, 1), (1, 2)]], Duration::from_millis(300)),
        ] {
            assert!(matches!(step, ProposalStep::Send(Call::Propose(_))), "{step:?}");
        }
    }
}
