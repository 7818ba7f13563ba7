//! Decides when tombstones may be forgotten: a pure value that returns the next step and takes the
//! results.
//!
//! A tombstone T supersedes an older value V of its key. If T is forgotten while V still exists
//! anywhere, on a replica that was down, in a hint or in a message, then V looks like a new write,
//! and the deleted key returns. A grace period does not prevent this, because a node may be down,
//! frozen or cut off for longer. So this protocol relies on no time; it asks every member:
//!
//! ```text
//! settle    every member once: identifies its current start, and the number of hints it has taken
//! compare   with every other replica of the tree: all of them now hold T, or a later record,
//!           so V is on no replica any more
//! settle    every member of the cluster, three times: what it had begun is finished and delivered, it
//!           holds no hint, and has taken none since the first time
//! forget    T, unless the key has another record by now
//! ```
//!
//! *Why settle before the comparison:* a node that restarts after it may have lost T with its disk;
//! its answers then name another start. *Why every member:* each coordinates requests, and each
//! holds hints. *Why three times after it:* a request may have read V from a stand-in's hint, and
//! store it as a hint on a member that has already answered. No hint existed anywhere between the
//! last answer of the first time and the first answer of the third. So a request that still has V
//! read it before the second time, which waits for all that was begun before it; and if it stored V
//! as a hint, the third time finds that hint. If a member is down or has hints, the round ends
//! without forgetting anything, and the next one tries again. So tombstones stay as long as a
//! member is down.
//!
//! Before the second time, every member stores a checkpoint and tells all others, which from then on
//! refuse a restored copy of its directory that may still have V.
//!
//! After the third time V is gone for good. So it does not matter if a replica forgets T late, or
//! receives T again from one that forgets later. A replica must only remember the highest counter
//! it has forgotten, its *floor*, see [`Replica`](crate::replication::replica::Replica).
//!
//! Source: the problem is that of deleted data that returns, as in Riak (riak_kv #679) and in
//! Cassandra if a repair takes longer than `gc_grace_seconds`. Departure: no time limit.

use std::collections::{BTreeMap, BTreeSet};

use crate::bug::Bug;
use crate::cluster::ring::NodeId;
use crate::peer::message::Calm;

/// How often every member must settle: before the comparison, and after it.
const TIMES: [usize; 2] = [1, 3];

/// A round that may forget some tombstones.
#[derive(Clone, Debug)]
pub struct Reaping {
    /// Replicas that are not yet compared.
    uncompared: BTreeSet<NodeId>,
    members: BTreeSet<NodeId>,
    /// The first answer of each member.
    first: BTreeMap<NodeId, Calm>,
    /// Members that have not yet settled this time.
    unsettled: BTreeSet<NodeId>,
    /// How often all members have settled.
    times: usize,
}

/// The next step of a round.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Compare with these replicas, in any order.
    Compare(BTreeSet<NodeId>),
    /// Ask these members to settle, in any order; this node is one of them.
    Settle(BTreeSet<NodeId>),
    /// All replicas may forget the tombstones that existed when the round began.
    Forget,
}

/// Why a round ends without having forgotten anything; phrased to follow the name of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotSettled {
    /// The member has hints, which may contain a value that a tombstone supersedes.
    #[error("keeps {0} hints")]
    Hints(u64),
    /// The member has taken hints or restarted during the round.
    #[error("has stored new hints or restarted meanwhile")]
    Changed,
}

impl Reaping {
    /// Begins a round for trees that this node shares with `fellows`, in a cluster of these
    /// `members`, which include this node. *Requires* that this node already held the tombstones to
    /// be forgotten.
    pub fn begin(fellows: BTreeSet<NodeId>, members: BTreeSet<NodeId>) -> Reaping {
        let unsettled = members.clone();
        Reaping { uncompared: fellows, members, first: BTreeMap::new(), unsettled, times: 0 }
    }

    /// Whether hints prevent reaping, as they must; a planted bug ignores them.
    pub(super) fn minds_hints() -> bool {
        !Bug::HintOutlivesTombstone.is_planted()
    }

    /// The next step.
    pub fn step(&self) -> Step {
        let [before, after] = if Reaping::minds_hints() { TIMES } else { [0, 0] };
        if self.times < before {
            Step::Settle(self.unsettled.clone())
        } else if !self.uncompared.is_empty() {
            Step::Compare(self.uncompared.clone())
        } else if self.times < before + after {
            Step::Settle(self.unsettled.clone())
        } else {
            Step::Forget
        }
    }

    /// Whether members must store and report a [checkpoint](crate::cluster::roster::Checkpoint) before
    /// they settle this time. It is the second after the comparison, so V is in none of their hints either.
    pub fn needs_checkpoint(&self) -> bool {
        self.times == TIMES[0] + 1
    }

    /// Notes a comparison with `fellow` that began after the round and left no key out.
    pub fn compared(&mut self, fellow: &NodeId) {
        self.uncompared.remove(fellow);
    }

    /// Notes that `member` has settled. *Requires* that it was asked after [`Reaping::step`] had
    /// named it.
    ///
    /// # Errors
    ///
    /// If the round must end, because a hint may contain a value that a tombstone supersedes.
    pub fn settled(&mut self, member: &NodeId, calm: Calm) -> Result<(), NotSettled> {
        if calm.hints_kept > 0 {
            return Err(NotSettled::Hints(calm.hints_kept));
        }
        if *self.first.entry(member.clone()).or_insert(calm) != calm {
            return Err(NotSettled::Changed);
        }
        self.unsettled.remove(member);
        if self.unsettled.is_empty() {
            self.times += 1;
            self.unsettled.clone_from(&self.members);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replication::version::test_records::node;

    const CALM: Calm = Calm { hints_kept: 0, hints_taken: 7, boot: 1 };

    fn nodes<const N: usize>(names: [&str; N]) -> BTreeSet<NodeId> {
        names.map(node).into()
    }

    fn all() -> BTreeSet<NodeId> {
        nodes(["n1", "n2", "n3", "n4"])
    }

    fn all_settle(reaping: &mut Reaping) {
        for member in all() {
            reaping.settled(&member, CALM).unwrap();
        }
    }

    /// A round of n1 for a tree on n1, n2, n3, after the comparisons.
    fn compared() -> Reaping {
        let mut reaping = Reaping::begin(nodes(["n2", "n3"]), all());
        assert_eq!(reaping.step(), Step::Settle(all()));
        all_settle(&mut reaping);
        assert_eq!(reaping.step(), Step::Compare(nodes(["n2", "n3"])));
        reaping.compared(&node("n3"));
        assert_eq!(reaping.step(), Step::Compare(nodes(["n2"])));
        reaping.compared(&node("n2"));
        reaping
    }

    #[test]
    fn tombstones_are_forgotten_once_all_replicas_have_them_and_all_members_settled_three_times() {
        let mut reaping = compared();
        for time in 0..TIMES[1] {
            let mut left = all();
            for member in all() {
                assert_eq!(reaping.step(), Step::Settle(left.clone()), "time {time}");
                reaping.settled(&member, CALM).unwrap();
                left.remove(&member);
            }
        }
        assert_eq!(reaping.step(), Step::Forget);
    }

    #[test]
    fn a_hint_anywhere_ends_the_round() {
        let kept = Calm { hints_kept: 2, ..CALM };
        assert_eq!(compared().settled(&node("n4"), kept), Err(NotSettled::Hints(2)));
    }

    #[test]
    fn a_hint_that_came_and_went_and_a_start_end_the_round() {
        for changed in [Calm { hints_taken: 8, ..CALM }, Calm { boot: 2, ..CALM }] {
            for times in 0..TIMES[1] {
                let mut reaping = compared();
                (0..times).for_each(|_| all_settle(&mut reaping));
                assert_eq!(reaping.settled(&node("n4"), changed), Err(NotSettled::Changed));
            }
        }
    }
}
