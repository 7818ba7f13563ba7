//! Consensus on the value of each key, without a leader or a log: a [`Proposal`] at the coordinator,
//! and a [`vote`] at each replica. Both are pure, and also run in the simulation.
//!
//! ```text
//! read      only for reads: done if a majority has the same undisputed state; repeated during a write
//! prepare   a majority promises the ballot, and reports what it has accepted
//!           the operations are applied to the state with the highest accepted ballot
//! accept    a majority stores the new state
//! ```
//!
//! While a key moves, each phase needs a majority of its old replicas and one of its new replicas.
//!
//! Source: Rystsov, "CASPaxos: Replicated State Machines without logs", 2018. Departures: reads
//! without a ballot, and [retries](Acceptor::writers) that apply an operation at most once.

mod proposal;
mod queues;
mod reading;

pub use proposal::{Proposal, ProposalStep, Results};
pub(super) use queues::{Queued, Queues};

use crate::bug::Bug;
use crate::cluster::placement::Home;
use crate::cluster::ring::NodeId;
use crate::mark::Mark;
use crate::replication::request::Reply;
use crate::replication::version::{Acceptor, Encoded};

/// Whether the owner `me` abstains while it [catches up](super::catch_up), because it may lack a promise.
///
/// A replica to which the key is being copied votes at once. Every proposal that counts its vote also
/// needs a majority of the primaries, and these are caught up.
pub fn must_be_caught_up(home: &Home, me: &NodeId) -> bool {
    home.primaries.contains(me)
}

/// Votes on a prepare or an accept. Returns the replica's next record, and the reply to send once
/// that is durable: [`Reply::Done`] for a successful accept, and otherwise the replica's state.
///
/// The `floor` stands for the promises that were reaped with tombstones.
pub fn vote(own: Option<Encoded>, floor: u64, message: Acceptor) -> (Option<Encoded>, Reply) {
    let mut state = own.clone().and_then(|it| it.into_record().into_acceptor()).unwrap_or_default();
    if state.accepted.is_none() && message.counter() <= floor {
        Mark::BallotBelowFloor.hit();
        return (own, Reply::Nothing { floor });
    }
    let is_accept = message.accepted.is_some();
    if is_accept && Bug::PromiseForgotten.is_planted() {
        state.promised.clone_from(&state.accepted);
    }
    if state.compare_promise(message.promised.as_ref()).is_gt() {
        return (own.clone(), Reply::Copy(own));
    }
    let next = Some(Encoded::of(state.join(message).into()));
    (next.clone(), if is_accept { Reply::Done } else { Reply::Copy(next) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operation::{Condition, Item, Operation};
    use crate::replication::request::Call;
    use crate::replication::version::Nonce;
    use crate::replication::version::test_records::{node, register};

    #[test]
    fn an_operation_that_finds_and_writes_nothing_overrides_no_value() {
        let (me, nonce) = (node("n1"), Nonce { epoch: 1, sequence: 1 });
        let delete = vec![Operation::Delete(Condition::Equals("7".into()))];
        let (mut proposal, mut step) =
            Proposal::begin(delete, vec![me.clone()].into(), (me.clone(), nonce), None, 100);
        let mut stored = None;
        while let ProposalStep::Send(Call::Propose(message)) = step {
            let reply;
            (stored, reply) = vote(stored, 0, message.into_record().into_acceptor().unwrap());
            step = proposal.receive(&me, Ok(reply), 0).unwrap();
        }
        let stored = stored.unwrap().into_record();
        assert!(stored.is_reapable(0));
        let ballot = register(7, "n2", 0, None).tag().cloned();
        let item = Some(Item::new("older".into(), None));
        let older = Acceptor { promised: ballot.clone(), accepted: ballot, item, writers: vec![] };
        assert_eq!(stored.join(older.clone().into()).item(), older.item);
    }

    #[test]
    fn a_ballot_must_exceed_those_of_reaped_tombstones() {
        let promised = register(7, "n1", 0, None).tag().cloned();
        let prepare = Acceptor { promised, ..Acceptor::default() };
        assert_eq!(vote(None, 7, prepare.clone()), (None, Reply::Nothing { floor: 7 }));
        assert_eq!(vote(None, 6, prepare.clone()).0, Some(Encoded::of(prepare.into())));
    }
}
