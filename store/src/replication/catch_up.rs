//! Decides when a node that may lack acknowledged writes answers reads again.
//!
//! Quorums overlap because no replica forgets. A node that starts with an empty directory may have
//! forgotten writes that it acknowledged with its lost one; a node that became a replica of more
//! keys, because `n`, the members or their weights changed, never had them. A read that counted
//! such a node could miss a write that only one other replica has. So the node accepts writes at
//! once, but answers no read of such a key until
//!
//! 1. it has *exchanged data with every other replica* of the key: every write that it acknowledged
//!    before was also acknowledged by one of them, if writes wait for two;
//! 2. *every other member has handed over* its misplaced records of the node's keys. A member that
//!    knows the cluster to be settled answers for all others, because then there are none.
//!
//! An exchange right after the start is not enough. A coordinator may still hold an acknowledgement
//! from before the loss, and count it together with one that another replica sends after our
//! exchange with it. Requests end by their deadline, so only exchanges count that *began at least
//! one deadline after the start*, using the longest deadline known of any member.
//!
//! Answering reads is not all. An operator who replaces another disk, or changes the cluster again,
//! relies on every replica having every write, not only on overlapping quorums. So a node has
//! *caught up* when, beyond the above,
//!
//! - it has exchanged data with every node that shares keys with it, whatever `r` and `w` are;
//! - every other member has done so too, and holds no hint from before that a sloppy quorum may
//!   have counted as one of the copies;
//! - if quorums are sloppy, all members have exchanged data with each other since this node
//!   started, because its lost directory may have held a hint for a replica that still lacks the
//!   write.
//!
//! If the replicas change [while the cluster works](crate::cluster::map), the same applies to the new
//! ones, and requests of the time before are those that *any* member began before it used the new
//! map. So each member reports when it did, and exchanges count from one deadline after the last.
//!
//! A node cannot know whether it lost anything: in a new cluster every node starts with an empty
//! directory, and does the same. There all members are up and nothing differs, so it costs one
//! deadline.
//!
//! This module is pure: time is an argument, measured from the start of the node. Real nodes and
//! those of the simulation use it; the simulation shows what goes wrong without each of these
//! rules.
//! Source: the obligation is that of a replica of Attiya, Bar-Noy and Dolev, "Sharing Memory
//! Robustly in Message-Passing Systems", JACM 1995, §3, whose processors never lose what they
//! stored.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::bug::Bug;
use crate::cluster::identity::{Identity, State};
use crate::cluster::incomplete::incomplete_trees;
use crate::cluster::placement::{Placement, TreeId};
use crate::cluster::ring::NodeId;
use crate::peer::message::Holdings;

/// What a node may lack, and which members it still waits for; nothing by default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CatchUp {
    /// Digest of the topology with which the node was started.
    topology: u64,
    /// Whether hints may be copies that a quorum counted.
    has_sloppy_quorums: bool,
    /// Whether the node may lack any record, even if only copies that no read needs.
    is_behind: bool,
    /// When the node started, or began to use its topology while it worked.
    since: Duration,
    /// The earliest time at which exchanges and answers may begin to count.
    from: Duration,
    /// Whether a member is known to have settled, although the topology changed while it worked.
    are_requests_over: bool,
    /// Trees that may lack records which a read needs.
    incomplete: BTreeSet<TreeId>,
    /// The other replicas of these trees.
    fellows: BTreeSet<NodeId>,
    /// All nodes that share a tree with this one, and when the last exchange with each began.
    exchanges: BTreeMap<NodeId, Option<Duration>>,
    /// The time since which another member needs these exchanges, if one does.
    wanted: Option<Duration>,
    /// Members that may have misplaced records of the incomplete trees.
    holders: BTreeSet<NodeId>,
    /// Members that must have caught up too. Each has the time at which it was asked, if it then
    /// confirmed that.
    unsettled: BTreeMap<NodeId, Option<Duration>>,
}

/// What a node may lack when it starts, or begins to use another topology.
#[derive(Clone, Debug, Default)]
pub struct Gap {
    /// When it began to use its topology; 0 if it was started with it.
    pub since: Duration,
    /// Digest of its topology.
    pub topology: u64,
    /// Whether any keyspace has sloppy quorums.
    pub has_sloppy_quorums: bool,
    /// Whether the node may lack any record.
    pub is_behind: bool,
    /// Trees that may lack records which a read needs.
    pub incomplete: BTreeSet<TreeId>,
    /// The other replicas of these trees.
    pub fellows: BTreeSet<NodeId>,
    /// All nodes that share a tree with this one.
    pub replicas: BTreeSet<NodeId>,
    /// All other members.
    pub others: BTreeSet<NodeId>,
}

impl Gap {
    /// Determines the gap from the identity of the node's directory. *Requires* that the identity
    /// has entered the topology of `placement`.
    pub fn of(identity: &Identity, placement: &Placement) -> Gap {
        let now = identity.topologies.last().expect("an identity has the current topology");
        let is_other = |node: &&NodeId| *node != placement.me() && !now.dead.contains(*node);
        let none = Gap {
            topology: now.digest(),
            has_sloppy_quorums: now.has_sloppy_quorums(),
            replicas: placement.fellows().iter().filter(is_other).cloned().collect(),
            ..Gap::default()
        };
        let is_moving = now.other.is_some();
        if identity.state == State::Settled || (is_moving && Bug::MovedServedEarly.is_planted()) {
            return none;
        }
        let incomplete = match identity.earlier() {
            None => placement.my_trees().map(|(id, _)| id).collect(),
            Some(_) if Bug::WholeForAll.is_planted() => BTreeSet::new(),
            Some(earlier) => incomplete_trees(placement, earlier),
        };
        let fellows = incomplete.iter().flat_map(|tree| placement.tree(*tree).replicas.nodes());
        Gap {
            is_behind: true,
            fellows: fellows.filter(is_other).cloned().collect(),
            others: now.members.keys().filter(is_other).cloned().collect(),
            incomplete,
            ..none
        }
    }
}

impl CatchUp {
    /// Begins to catch up, in a cluster whose requests end after `deadline`.
    pub fn begin(gap: Gap, deadline: Duration) -> CatchUp {
        let Gap { since, topology, has_sloppy_quorums, is_behind, incomplete, .. } = gap;
        let Gap { fellows, replicas, others, .. } = gap;
        let holders = if incomplete.is_empty() { BTreeSet::new() } else { others.clone() };
        CatchUp {
            topology,
            has_sloppy_quorums,
            is_behind,
            since,
            from: since + deadline,
            are_requests_over: false,
            incomplete,
            fellows,
            exchanges: replicas.into_iter().map(|node| (node, None)).collect(),
            wanted: None,
            holders,
            unsettled: others.into_iter().map(|node| (node, None)).collect(),
        }
    }

    /// The nodes with which an exchange is due and would count if it began `now`, in ascending
    /// order. This node may need the exchange itself, or another member may
    /// [want](CatchUp::want_exchanges) it.
    pub fn due(&self, now: Duration) -> impl Iterator<Item = &NodeId> {
        let owed = self.is_behind.then_some(self.from).max(self.wanted);
        let is_due =
            move |began: Option<Duration>| owed.is_some_and(|owed| owed <= now) && began < owed;
        self.exchanges.iter().filter(move |(_, began)| is_due(**began)).map(|(node, _)| node)
    }

    /// The members whose [`Holdings`] are still missing, in ascending order.
    pub fn awaited(&self) -> impl Iterator<Item = &NodeId> {
        let unsettled = self.unsettled.iter().filter(|(_, asked)| !self.counts(**asked));
        unsettled.map(|(node, _)| node).chain(&self.holders).collect::<BTreeSet<_>>().into_iter()
    }

    /// Since when this node needs all other members to exchange data with each other; `None` if it
    /// does not.
    pub fn needs_exchanges(&self, now: Duration) -> Option<Duration> {
        (self.is_behind && self.needs_others() && now >= self.from).then_some(self.from)
    }

    /// Whether the lost directory may have held hints for other nodes.
    fn needs_others(&self) -> bool {
        // This planted bug assumes that each hint leaves enough copies.
        self.has_sloppy_quorums && !Bug::HintForOne.is_planted()
    }

    /// Notes that another member needs this node to exchange data with all replicas it shares keys
    /// with, after the time `since`.
    pub fn want_exchanges(&mut self, since: Duration) {
        self.wanted = self.wanted.max(Some(since));
    }

    /// How long ago the oldest of the latest exchanges with each of them began; `None` if one is
    /// missing.
    pub fn exchanges_age(&self, now: Duration) -> Option<Duration> {
        let oldest = self.exchanges.values().min().copied().unwrap_or(Some(now));
        oldest.map(|began| now.saturating_sub(began))
    }

    /// Notes a finished exchange: every record that `with` held when it `began` is durable here.
    pub fn exchanged(&mut self, with: &NodeId, began: Duration) {
        if let Some(last) = self.exchanges.get_mut(with) {
            *last = (*last).max(Some(began));
        }
    }

    /// Takes a member's report of the records it holds for others, which was requested at the time
    /// `asked` and arrived `now`. Ages of hints and exchanges are subtracted from the former: counted
    /// from the answer, which may be late, an old hint would seem newer than it is.
    pub fn receive(
        &mut self,
        member: &NodeId,
        holdings: &Holdings,
        asked: Duration,
        now: Duration,
    ) {
        // With another topology, the member has other replica sets, and its report means nothing
        // here.
        if holdings.topology != self.topology {
            return;
        }
        let deadline = Duration::from_millis(holdings.deadline_ms);
        self.from = self.from.max(self.since + deadline);
        if let Some(age_ms) = holdings.adopted_ms {
            let adopted = now.saturating_sub(Duration::from_millis(age_ms));
            // Requests of the time before are over once any member has settled.
            let over = if holdings.is_settled { now } else { adopted + deadline };
            if !self.are_requests_over {
                self.from = self.from.max(over);
            }
            self.are_requests_over |= holdings.is_settled;
        }
        if holdings.is_settled {
            self.holders.clear();
            if !self.has_sloppy_quorums {
                self.unsettled.clear();
            }
        }
        let at = |age_ms| asked.checked_sub(Duration::from_millis(age_ms));
        // The hint is older than this node's start, or was taken while requests from before it were
        // in progress.
        let has_old_hints = holdings.hint_age_ms.is_some_and(|age| !self.counts(at(age)));
        if holdings.misplaced > 0 || has_old_hints {
            return;
        }
        self.holders.remove(member);
        let has_exchanged =
            !self.needs_others() || self.counts(holdings.exchanges_age_ms.and_then(at));
        if holdings.is_complete
            && has_exchanged
            && let Some(last) = self.unsettled.get_mut(member)
        {
            *last = (*last).max(Some(asked));
        }
    }

    /// The members that reads of this tree wait for, in ascending order; `primaries` are its
    /// replicas.
    pub fn missing<'a>(
        &'a self,
        tree: TreeId,
        primaries: &'a [NodeId],
    ) -> impl Iterator<Item = &'a NodeId> {
        let exchanges = self.exchanges.iter().filter(|(node, _)| primaries.contains(node));
        let open = exchanges.filter(|(_, began)| !self.counts(**began)).map(|(node, _)| node);
        let all: BTreeSet<&NodeId> = open.chain(&self.holders).collect();
        all.into_iter().filter(move |_| self.incomplete.contains(&tree))
    }

    /// Whether no record is missing here that a read needs, so that all reads are answered.
    pub fn is_complete(&self) -> bool {
        let has_exchanged = |fellow| self.counts(self.exchanges.get(fellow).copied().flatten());
        if Bug::OneExchangeSuffices.is_planted() && self.fellows.iter().any(has_exchanged) {
            return self.holders.is_empty();
        }
        self.incomplete.is_empty()
            || (self.holders.is_empty() && self.fellows.iter().all(has_exchanged))
    }

    /// Whether this node has every acknowledged write of its keys.
    pub fn is_whole(&self) -> bool {
        self.holders.is_empty() && self.open_exchanges().next().is_none()
    }

    /// The number of other members it still waits for; 0 means that it has caught up.
    pub fn left(&self) -> usize {
        self.open_exchanges().chain(self.awaited()).collect::<BTreeSet<_>>().len()
    }

    /// The nodes with which this node must still exchange data for its own sake.
    pub(crate) fn open_exchanges(&self) -> impl Iterator<Item = &NodeId> {
        let is_open = |began: Option<Duration>| self.is_behind && !self.counts(began);
        self.exchanges.iter().filter(move |(_, began)| is_open(**began)).map(|(node, _)| node)
    }

    fn counts(&self, then: Option<Duration>) -> bool {
        then.is_some_and(|then| then >= self.from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replication::version::test_records::node;

    const DEADLINE: Duration = Duration::from_secs(1);
    const LATER: Duration = Duration::from_secs(9);
    /// A tree on n1, n2 and n3, seen from n1; n4 is no replica of it.
    const TREE: TreeId = 7;

    /// The report of a member that holds nothing for others.
    fn nothing() -> Holdings {
        Holdings {
            topology: 1,
            is_complete: true,
            deadline_ms: 1000,
            exchanges_age_ms: Some(0),
            ..Holdings::default()
        }
    }

    fn gap() -> Gap {
        Gap {
            since: Duration::ZERO,
            topology: 1,
            has_sloppy_quorums: true,
            is_behind: true,
            incomplete: [TREE].into(),
            fellows: ["n2", "n3"].map(node).into(),
            replicas: ["n2", "n3"].map(node).into(),
            others: ["n2", "n3", "n4"].map(node).into(),
        }
    }

    fn lost_all() -> CatchUp {
        CatchUp::begin(gap(), DEADLINE)
    }

    fn missing(catch_up: &CatchUp) -> Vec<NodeId> {
        catch_up.missing(TREE, &["n1", "n2", "n3"].map(node)).cloned().collect()
    }

    #[test]
    fn a_node_that_lost_nothing_answers_at_once() {
        let whole = CatchUp::default();
        assert_eq!((whole.left(), whole.is_complete(), missing(&whole)), (0, true, vec![]));
    }

    #[test]
    fn an_exchange_counts_once_no_request_of_the_former_life_is_open() {
        let mut catch_up = lost_all();
        let early = Duration::from_millis(999);
        assert_eq!(catch_up.due(early).count(), 0);
        catch_up.exchanged(&node("n2"), early);
        assert_eq!(catch_up.due(DEADLINE).collect::<Vec<_>>(), [&node("n2"), &node("n3")]);
        catch_up.exchanged(&node("n2"), DEADLINE);
        assert_eq!(catch_up.due(DEADLINE).collect::<Vec<_>>(), [&node("n3")]);
    }

    #[test]
    fn the_longest_deadline_of_all_members_decides_which_exchanges_count() {
        let mut catch_up = lost_all();
        catch_up.exchanged(&node("n2"), DEADLINE);
        let slow = Holdings { deadline_ms: 5000, ..nothing() };
        catch_up.receive(&node("n4"), &slow, DEADLINE, DEADLINE);
        assert_eq!(catch_up.due(2 * DEADLINE).count(), 0);
        assert_eq!(catch_up.due(5 * DEADLINE).count(), 2, "the first was too early");
    }

    #[test]
    fn a_key_is_answered_when_its_replicas_were_compared_with_and_nothing_is_left_elsewhere() {
        let mut catch_up = lost_all();
        for fellow in ["n2", "n3"] {
            catch_up.exchanged(&node(fellow), DEADLINE);
        }
        assert_eq!(missing(&catch_up), ["n2", "n3", "n4"].map(node));
        for member in ["n2", "n3"] {
            catch_up.receive(&node(member), &nothing(), LATER, LATER);
        }
        catch_up.receive(&node("n4"), &Holdings { misplaced: 1, ..nothing() }, LATER, LATER);
        assert_eq!((missing(&catch_up), catch_up.is_complete()), (vec![node("n4")], false));
        catch_up.receive(&node("n4"), &nothing(), LATER, LATER);
        assert_eq!((missing(&catch_up), catch_up.is_complete()), (vec![], true));
        assert_eq!(catch_up.left(), 0);
    }

    #[test]
    fn one_settled_member_speaks_for_all_records_and_not_for_hints() {
        let mut catch_up = lost_all();
        catch_up.receive(&node("n2"), &Holdings { is_settled: true, ..nothing() }, LATER, LATER);
        for fellow in ["n2", "n3"] {
            catch_up.exchanged(&node(fellow), DEADLINE);
        }
        assert!(catch_up.is_complete());
        assert_eq!(catch_up.awaited().collect::<Vec<_>>(), [&node("n3"), &node("n4")]);
        let mut strict = CatchUp::begin(Gap { has_sloppy_quorums: false, ..gap() }, DEADLINE);
        strict.receive(&node("n2"), &Holdings { is_settled: true, ..nothing() }, LATER, LATER);
        assert_eq!(strict.awaited().count(), 0);
    }

    #[test]
    fn a_hint_from_before_keeps_a_node_from_having_caught_up_and_a_later_one_does_not() {
        for (age_ms, is_old) in [(7_999, false), (8_001, true), (20_000, true)] {
            let mut catch_up = lost_all();
            let hints = Holdings { hint_age_ms: Some(age_ms), ..nothing() };
            catch_up.receive(&node("n4"), &hints, LATER, LATER);
            assert_eq!(catch_up.awaited().any(|it| *it == node("n4")), is_old, "{age_ms} ms");
        }
    }

    #[test]
    fn a_node_whose_reads_are_answered_has_caught_up_only_once_it_has_exchanged_with_all() {
        let met = Gap { incomplete: BTreeSet::new(), fellows: BTreeSet::new(), ..gap() };
        let mut catch_up = CatchUp::begin(met, DEADLINE);
        assert!(catch_up.is_complete() && !catch_up.is_whole());
        for member in ["n2", "n3", "n4"] {
            catch_up.receive(&node(member), &nothing(), LATER, LATER);
        }
        assert_eq!(catch_up.left(), 2);
        for fellow in ["n2", "n3"] {
            catch_up.exchanged(&node(fellow), LATER);
        }
        assert_eq!((catch_up.is_whole(), catch_up.left()), (true, 0));
    }

    #[test]
    fn where_quorums_are_sloppy_all_members_exchange_after_a_disk_was_lost() {
        let mut catch_up = lost_all();
        assert_eq!(catch_up.needs_exchanges(LATER), Some(DEADLINE));
        for (age_ms, counts) in [(None, false), (Some(8_001), false), (Some(8_000), true)] {
            let holdings = Holdings { exchanges_age_ms: age_ms, ..nothing() };
            catch_up.receive(&node("n4"), &holdings, LATER, LATER);
            let is_awaited = catch_up.awaited().any(|it| *it == node("n4"));
            assert_eq!(is_awaited, !counts, "{age_ms:?}");
        }
    }

    #[test]
    fn a_node_that_lacks_nothing_exchanges_again_when_another_needs_it() {
        let settled = Gap { replicas: ["n2", "n3"].map(node).into(), ..Gap::default() };
        let mut other = CatchUp::begin(settled, DEADLINE);
        other.exchanged(&node("n2"), DEADLINE);
        assert_eq!((other.due(LATER).count(), other.exchanges_age(LATER)), (0, None));
        other.want_exchanges(2 * DEADLINE);
        assert_eq!(other.due(LATER).count(), 2);
        for fellow in ["n2", "n3"] {
            other.exchanged(&node(fellow), 3 * DEADLINE);
        }
        assert_eq!(other.due(LATER).count(), 0);
        assert_eq!(other.exchanges_age(LATER), LATER.checked_sub(3 * DEADLINE));
    }

    #[test]
    fn an_answer_counts_only_if_it_was_asked_for_after_the_requests_of_the_former_life() {
        let mut catch_up = lost_all();
        catch_up.receive(&node("n4"), &nothing(), DEADLINE / 2, DEADLINE / 2);
        assert!(catch_up.awaited().any(|it| *it == node("n4")));
    }

    #[test]
    fn after_a_change_of_a_working_cluster_the_last_member_to_use_it_decides_what_counts() {
        let mut catch_up = CatchUp::begin(Gap { since: LATER, ..gap() }, DEADLINE);
        assert_eq!(catch_up.due(LATER).count(), 0);
        assert_eq!(catch_up.due(LATER + DEADLINE).count(), 2);
        let late = Holdings { adopted_ms: Some(100), ..nothing() };
        let told = LATER + 2 * DEADLINE;
        catch_up.receive(&node("n4"), &late, told, told);
        assert_eq!(catch_up.due(told).count(), 0, "n4 may have requests from before the change");
        assert_eq!(catch_up.due(told + DEADLINE).count(), 2);
        let settled = Holdings { is_settled: true, ..late };
        for asked in [told, told + DEADLINE] {
            catch_up.receive(&node("n2"), &settled, asked, asked);
            assert_eq!(catch_up.due(told + DEADLINE).count(), 2, "all earlier requests have ended");
        }
    }

    #[test]
    fn a_member_of_another_topology_says_nothing() {
        let mut catch_up = lost_all();
        catch_up.receive(
            &node("n2"),
            &Holdings { topology: 2, is_settled: true, ..nothing() },
            LATER,
            LATER,
        );
        assert_eq!(catch_up, lost_all());
    }

    #[test]
    fn keys_of_which_nothing_is_missing_are_answered_meanwhile() {
        let catch_up = lost_all();
        assert_eq!(catch_up.missing(TREE + 1, &["n1", "n2"].map(node)).count(), 0);
    }
}
