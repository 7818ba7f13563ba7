//! Has maps decided: runs the ballots of a [`Proposal`], and votes in those of others.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::time::sleep;

use super::{ChangeError, Maps, POLL_TIMEOUT, TICK, blocking, text};
use crate::cluster::agreement::{Accepted, Ballot, Progress, Proposal, Question, Vote};
use crate::cluster::map::ClusterMap;
use crate::cluster::ring::NodeId;
use crate::mark::Mark;
use crate::peer::message::{Answer, Ask, AskVote, TellMap, TellVote};

/// No ballot begins later than this after the first. It is also the timeout for a vote, which includes fsyncs.
pub(super) const DECISION: Duration = Duration::from_secs(5);

impl Maps {
    /// Answers a proposer of the next map.
    pub(in crate::node) async fn vote(&self, from: &NodeId, ask: AskVote) -> Answer {
        let current = self.current();
        if ask.epoch != current.epoch + 1 {
            return Answer::refused(format!(
                "ERR this node uses the map of epoch {}",
                current.epoch
            ));
        }
        if ask.topology != self.identity.topology().digest() {
            let why = "this node runs with other members, weights, seeds, n, r or w";
            return Answer::refused(format!("ERR {why}"));
        }
        if self.identity.read(|it| it.abstains) {
            return Answer::refused(
                "ERR this node may have lost votes, and has yet to reach all members",
            );
        }
        let question = match ask.map.as_deref().map(crate::yaml::parse).transpose() {
            Ok(map) => map.map_or(Question::Prepare, Question::Accept),
            Err(error) => return Answer::refused(format!("ERR invalid cluster map: {error}")),
        };
        let ballot = Ballot { round: ask.round, by: from.clone() };
        let start = Instant::now();
        let vote = self.store_vote(ask.epoch, ballot, question).await;
        // A ballot has four such writes. On slow disks, proposers would otherwise overtake each other forever.
        self.volatile().ballot_ends = Some(Instant::now() + start.elapsed() * 4 + TICK);
        match vote {
            Ok(vote) => Answer::Vote(packed(vote)),
            Err(error) => Answer::refused(format!("ERR the vote cannot be stored: {error}")),
        }
    }

    async fn store_vote(
        &self,
        epoch: u64,
        ballot: Ballot,
        question: Question,
    ) -> Result<Vote, String> {
        let identity = self.identity.clone();
        let vote = move || identity.vote(epoch, |votes| votes.answer(&ballot, &question));
        blocking(vote).await?.ok_or_else(|| "another map has been decided".to_owned())
    }

    /// Has `map` decided by the members of the current one, and uses it.
    pub(super) async fn propose(
        self: &Arc<Self>,
        map: ClusterMap,
    ) -> Result<ClusterMap, ChangeError> {
        let begun = Instant::now();
        let members: Vec<NodeId> = self.current().voters().collect();
        while begun.elapsed() < DECISION {
            let current = self.current();
            if current.epoch >= map.epoch {
                // Another proposer may have completed the ballot of this map.
                return if leads_to(&map, &current) {
                    Ok(map)
                } else {
                    Err(ChangeError::Overtaken)
                };
            }
            let round = self.round.fetch_add(1, Ordering::Relaxed) + 1;
            let mut proposal =
                Proposal::new(self.me().clone(), round, map.clone(), members.clone());
            if let Some(decided) = self.run_ballot(&mut proposal, map.epoch, &members).await {
                let is_ours = decided == map;
                // First, because the others close their connections to it.
                self.tell(self.leaving(&decided), &decided).await;
                self.adopt(decided.clone()).await;
                self.tell(self.coordinator.peers.nodes(), &decided).await;
                return if is_ours { Ok(decided) } else { Err(ChangeError::Overtaken) };
            }
            // A pause of another length for each node and attempt, so that two proposers do not
            // overtake each other forever.
            let pause = xxhash_rust::xxh3::xxh3_64(format!("{}/{round}", self.me()).as_bytes());
            sleep(Duration::from_millis(20 + pause % 200)).await;
        }
        Err(ChangeError::Undecided)
    }

    /// Runs one ballot. Returns the map that was decided, if any.
    async fn run_ballot(
        &self,
        proposal: &mut Proposal,
        epoch: u64,
        members: &[NodeId],
    ) -> Option<ClusterMap> {
        loop {
            let (ballot, question) = (proposal.ballot().clone(), proposal.question().clone());
            let abstains = self.identity.read(|it| it.abstains);
            // Stored first: after a restart, this node must not use the ballot for another map.
            let own = self.store_vote(epoch, ballot.clone(), question.clone()).await.ok()?;
            let counts = matches!(own, Vote::Refused(_)) || !abstains;
            let mut progress =
                if counts { proposal.hear(self.me(), own) } else { Progress::Pending };
            let others = members.iter().filter(|node| *node != self.me());
            let votes = others.map(|to| self.ask_vote(to, epoch, &ballot, &question));
            let mut votes: FuturesUnordered<_> = votes.collect();
            while progress == Progress::Pending {
                let (from, vote) = votes.next().await?;
                if let Some(vote) = vote {
                    progress = proposal.hear(&from, vote);
                }
            }
            match progress {
                Progress::Ask => {}
                Progress::Decided(map) => return Some(map),
                Progress::Overtaken(round) => {
                    self.round.fetch_max(round, Ordering::Relaxed);
                    return None;
                }
                Progress::Pending => unreachable!("the loop ends with another state"),
            }
        }
    }

    async fn ask_vote(
        &self,
        to: &NodeId,
        epoch: u64,
        ballot: &Ballot,
        question: &Question,
    ) -> (NodeId, Option<Vote>) {
        let map = match question {
            Question::Prepare => None,
            Question::Accept(map) => Some(text(map)),
        };
        let is_prepare = map.is_none();
        let topology = self.identity.topology().digest();
        let ask = Ask::Vote(AskVote { epoch, round: ballot.round, map, topology });
        let answer = self.coordinator.peers.call(to, ask, Instant::now() + DECISION).await;
        let vote = match answer {
            Ok(Answer::Vote(vote)) => unpacked(vote, is_prepare),
            other => {
                Mark::VoteMissed.hit();
                tracing::debug!("{to} did not vote on the map of epoch {epoch}: {other:?}");
                None
            }
        };
        (to.clone(), vote)
    }

    /// The connected members that `next` takes out.
    fn leaving(&self, next: &ClusterMap) -> Vec<NodeId> {
        let peers = &self.coordinator.peers;
        let stays = |node: &NodeId| next.has_member(node.as_str());
        let mut leaving = peers.nodes();
        leaving.retain(|node| !stays(node) && peers.is_connected(node));
        leaving
    }

    /// Tells `members` of a decided map. Those that miss it learn of it from others.
    pub(super) async fn tell(self: &Arc<Self>, members: Vec<NodeId>, map: &ClusterMap) {
        let request = TellMap { map: Some(text(map)), ..TellMap::default() };
        self.exchange_with(members, request, POLL_TIMEOUT).await;
    }
}

/// Whether `later` is `map`, or equals a further step of its change. Another change with the same result,
/// such as the removal of a member that was to leave, counts once it is complete.
fn leads_to(map: &ClusterMap, later: &ClusterMap) -> bool {
    std::iter::successors(Some(map.clone()), ClusterMap::next).any(|step| step == *later)
}

fn packed(vote: Vote) -> TellVote {
    let (is_granted, ballot, map) = match vote {
        Vote::Refused(ballot) => (false, Some(ballot), None),
        Vote::Accepted | Vote::Promised(None) => (true, None, None),
        Vote::Promised(Some(Accepted { ballot, map })) => (true, Some(ballot), Some(text(&map))),
    };
    let by = ballot.as_ref().map_or_else(String::new, |ballot| ballot.by.to_string());
    TellVote { is_granted, round: ballot.map_or(0, |ballot| ballot.round), by, map }
}

/// The vote of another member; `None` if it cannot be read.
fn unpacked(vote: TellVote, is_prepare: bool) -> Option<Vote> {
    let TellVote { is_granted, round, by, map } = vote;
    let ballot = || Some(Ballot { round, by: NodeId::new(&by).ok()? });
    match (is_granted, map) {
        (false, _) => Some(Vote::Refused(ballot()?)),
        (true, Some(map)) => {
            let (ballot, map) = (ballot()?, crate::yaml::parse(&map).ok()?);
            Some(Vote::Promised(Some(Accepted { ballot, map })))
        }
        (true, None) if is_prepare => Some(Vote::Promised(None)),
        (true, None) => Some(Vote::Accepted),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first map of a change that gives `n1` this weight.
    fn reweighed(weight: u32) -> ClusterMap {
        let members = "[{ node: n1, client: '127.0.0.1:1', peer: '127.0.0.1:2' }]";
        let change = format!("{{ phase: copy, from: {{ n1: 1 }}, to: {{ n1: {weight} }} }}");
        serde_yaml::from_str(&format!("{{ epoch: 1, members: {members}, change: {change} }}"))
            .unwrap()
    }

    #[test]
    fn a_proposer_recognizes_its_own_change_in_every_step() {
        let (own, other) = (reweighed(2), reweighed(3));
        let steps: Vec<_> = std::iter::successors(Some(own.clone()), ClusterMap::next).collect();
        assert_eq!(steps.len(), 3, "copy, switch, complete");
        for step in &steps {
            assert!(leads_to(&own, step) && !leads_to(&other, step), "{step:?}");
        }
    }
}
