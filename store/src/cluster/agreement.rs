//! How the members agree on the next map of the cluster: one decision of Paxos for each epoch.
//!
//! Every member votes on the map that follows its own. Whoever wants a change asks all members to
//! *prepare* and, with the promises of more than half, to *accept* a map; with the votes of more than
//! half it is decided, and every member can use it.
//!
//! ```text
//! Proposal  prepare -> more than half promised -> accept -> more than half accepted -> decided
//!                                                 (a map that some may have accepted before goes first)
//! ```
//!
//! - *Two changes meet*: one map is decided, and the other proposer learns of it. Its wish is refused
//!   while the first change is under way.
//! - *A partition*: only a side with more than half of the members can decide. The others learn of the
//!   map once they are connected.
//! - *A proposer stops in the middle*: the next one finds the accepted map, and finishes the decision.
//!
//! Why not gossip alone: two sides of a partition could each spread a ring of their own, and quorums
//! of different rings need not meet. Why no log with a leader, such as Raft: changes are rare, and a
//! leader would have to be elected and watched for them all the time. The cost is that two proposers
//! can delay each other; they retry after random pauses.
//!
//! This module is pure. A member must store its [`Votes`] before it answers.
//! Source: Lamport, "Paxos Made Simple", 2001; that the members of one map decide the next is from
//! Lamport, Malkhi and Zhou, "Vertical Paxos and Primary-Backup Replication", PODC 2009.
//!
//! Members that are declared dead do not vote. A joining or leaving member has no vote if it would make the
//! number of voters even. A member with a new disk first adopts the Paxos promises of all others.

#![expect(clippy::large_enum_variant, reason = "a ballot has only a few of these messages")]

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::cluster::map::ClusterMap;
use crate::cluster::ring::NodeId;

/// Orders the attempts of all proposers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Ballot {
    /// Rises with every attempt.
    pub round: u64,
    /// The proposer.
    pub by: NodeId,
}

/// A map that a member has accepted, and in which ballot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Accepted {
    /// The ballot.
    pub ballot: Ballot,
    /// The map.
    pub map: ClusterMap,
}

/// What a member has promised and accepted for the epoch after that of its map.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Votes {
    /// The highest ballot it takes part in; lower ones are refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    promised: Option<Ballot>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    accepted: Option<Accepted>,
}

/// The answer of a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Vote {
    /// To [`Question::Prepare`]: it takes part, and has accepted this map before, if any.
    Promised(Option<Accepted>),
    /// To [`Question::Accept`]: it has accepted the map.
    Accepted,
    /// It has promised this higher ballot.
    Refused(Ballot),
}

impl Votes {
    /// Whether nothing was promised yet.
    pub fn is_empty(&self) -> bool {
        self.promised.is_none()
    }

    /// The round of the highest ballot it takes part in.
    pub fn round(&self) -> u64 {
        self.promised.as_ref().map_or(0, |promised| promised.round)
    }

    /// Takes over the votes of another member, in place of own ones that were lost.
    ///
    /// A proposer stores its own vote first. So after a merge with *all* other members, these votes
    /// cover every ballot in which this member has taken part.
    pub fn merge(&mut self, other: Votes) {
        self.promised = self.promised.take().max(other.promised);
        let both = self.accepted.take().into_iter().chain(other.accepted);
        self.accepted = both.max_by(|one, other| one.ballot.cmp(&other.ballot));
    }

    /// Answers a proposer. The votes must be durable before the answer is sent.
    pub fn answer(&mut self, ballot: &Ballot, question: &Question) -> Vote {
        if let Some(promised) = self.promised.as_ref().filter(|promised| *promised > ballot) {
            return Vote::Refused(promised.clone());
        }
        self.promised = Some(ballot.clone());
        match question {
            Question::Prepare => Vote::Promised(self.accepted.clone()),
            Question::Accept(map) => {
                self.accepted = Some(Accepted { ballot: ballot.clone(), map: map.clone() });
                Vote::Accepted
            }
        }
    }
}

/// What a proposer asks the members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
    /// Take part in this ballot.
    Prepare,
    /// Accept this map.
    Accept(ClusterMap),
}

/// One attempt to have a map decided.
#[derive(Clone, Debug)]
pub struct Proposal {
    ballot: Ballot,
    question: Question,
    /// The map that is proposed if no member has accepted another.
    own: ClusterMap,
    members: BTreeSet<NodeId>,
    /// The members that have said yes to the current question.
    granted: BTreeSet<NodeId>,
    /// The map accepted in the highest ballot, as far as is known.
    found: Option<Accepted>,
}

/// The state of a proposal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Progress {
    /// Answers are missing.
    Pending,
    /// All members must be asked the next [question](Proposal::question).
    Ask,
    /// This map is decided. It may be another than the one proposed.
    Decided(ClusterMap),
    /// Another proposer is ahead. A new attempt needs a higher round than this.
    Overtaken(u64),
}

impl Proposal {
    /// An attempt of the node `by` to have `map` decided by these `members`. *Requires* that `by` has
    /// used no such `round` before in this epoch.
    pub fn new(
        by: NodeId,
        round: u64,
        map: ClusterMap,
        members: impl IntoIterator<Item = NodeId>,
    ) -> Proposal {
        Proposal {
            ballot: Ballot { round, by },
            question: Question::Prepare,
            own: map,
            members: members.into_iter().collect(),
            granted: BTreeSet::new(),
            found: None,
        }
    }

    /// The ballot of this attempt.
    pub fn ballot(&self) -> &Ballot {
        &self.ballot
    }

    /// The question that all members must be asked now.
    pub fn question(&self) -> &Question {
        &self.question
    }

    /// Takes the answer of a member to the current question.
    pub fn hear(&mut self, from: &NodeId, vote: Vote) -> Progress {
        match (vote, &self.question) {
            (Vote::Refused(other), _) => return Progress::Overtaken(other.round),
            (Vote::Promised(accepted), Question::Prepare) => {
                let ballot = |it: &Option<Accepted>| it.as_ref().map(|it| it.ballot.clone());
                if ballot(&accepted) > ballot(&self.found) {
                    self.found = accepted;
                }
            }
            (Vote::Accepted, Question::Accept(_)) => {}
            // An answer to the question before.
            _ => return Progress::Pending,
        }
        if self.members.contains(from) {
            self.granted.insert(from.clone());
        }
        if self.granted.len() * 2 <= self.members.len() {
            return Progress::Pending;
        }
        match &self.question {
            Question::Accept(map) => Progress::Decided(map.clone()),
            Question::Prepare => {
                let map = self.found.take().map_or_else(|| self.own.clone(), |found| found.map);
                self.question = Question::Accept(map);
                self.granted.clear();
                Progress::Ask
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;
    use crate::replication::version::test_records::node;

    /// A map that is told apart by its epoch.
    fn map(number: u64) -> ClusterMap {
        ClusterMap { epoch: number, ..ClusterMap::first(Vec::new()) }
    }

    /// What a simulated member does wrong.
    #[derive(Clone, Copy, PartialEq)]
    enum Flaw {
        None,
        /// Its votes are not durable.
        ForgetsVotes,
        /// A proposer ignores maps that were accepted before.
        IgnoresAccepted,
    }

    /// The maps that were decided in one epoch, by proposers that are late, stop, and try again while
    /// members restart and messages are lost.
    fn decided(seed: u64, flaw: Flaw) -> BTreeSet<u64> {
        let mut random = Random(seed);
        let members: Vec<NodeId> =
            (1..=3 + random.below(3)).map(|i| node(&format!("n{i}"))).collect();
        let mut votes = vec![Votes::default(); members.len()];
        let mut proposals: Vec<Proposal> = Vec::new();
        let mut letters: Vec<(usize, usize, Question)> = Vec::new();
        let mut decided = BTreeSet::new();
        for step in 0..400_u64 {
            if proposals.len() < 6 && random.below(12) == 0 {
                let by = members[random.below(members.len())].clone();
                let own = map(100 + step);
                let proposal = Proposal::new(by, step, own, members.clone());
                letters
                    .extend((0..members.len()).map(|to| (proposals.len(), to, Question::Prepare)));
                proposals.push(proposal);
            }
            if random.below(40) == 0 && flaw == Flaw::ForgetsVotes {
                votes[random.below(members.len())] = Votes::default();
            }
            if letters.is_empty() {
                continue;
            }
            // A letter is lost, delivered, or delivered and sent again.
            let (from, to, question) = letters.swap_remove(random.below(letters.len()));
            let proposal = &mut proposals[from];
            if random.below(8) == 0 {
                letters.push((from, to, question.clone()));
            }
            if random.below(6) == 0 {
                continue;
            }
            let mut vote = votes[to].answer(proposal.ballot(), &question);
            if flaw == Flaw::IgnoresAccepted && matches!(vote, Vote::Promised(_)) {
                vote = Vote::Promised(None);
            }
            if random.below(6) == 0 {
                continue;
            }
            match proposal.hear(&members[to], vote) {
                Progress::Ask => {
                    let question = proposal.question().clone();
                    letters.extend((0..members.len()).map(|to| (from, to, question.clone())));
                }
                Progress::Decided(map) => drop(decided.insert(map.epoch)),
                Progress::Pending | Progress::Overtaken(_) => {}
            }
        }
        decided
    }

    #[test]
    fn one_map_is_decided_whatever_is_lost_and_whoever_proposes() {
        let mut with_decision = 0;
        for seed in 0..3_000 {
            let decided = decided(seed, Flaw::None);
            assert!(decided.len() <= 1, "seed {seed}: {decided:?}");
            with_decision += decided.len();
        }
        assert!(with_decision > 2_000, "only {with_decision} of 3000 runs decided anything");
    }

    #[test]
    fn without_its_rules_two_maps_would_be_decided() {
        for flaw in [Flaw::ForgetsVotes, Flaw::IgnoresAccepted] {
            assert!((0..3_000).any(|seed| decided(seed, flaw).len() > 1));
        }
    }

    #[test]
    fn half_of_the_members_decide_nothing() {
        let members = ["n1", "n2", "n3", "n4"].map(node);
        let mut proposal = Proposal::new(node("n1"), 1, map(1), members.clone());
        for member in &members[..2] {
            assert_eq!(proposal.hear(member, Vote::Promised(None)), Progress::Pending);
        }
        assert_eq!(proposal.hear(&members[1], Vote::Promised(None)), Progress::Pending, "twice");
        assert_eq!(
            proposal.hear(&node("n9"), Vote::Promised(None)),
            Progress::Pending,
            "no member"
        );
        assert_eq!(proposal.hear(&members[2], Vote::Promised(None)), Progress::Ask);
    }
}
