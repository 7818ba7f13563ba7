//! The map of a cluster: its members, and the change of them that is under way.
//!
//! Members and weights can change while the cluster works. Each change takes several steps, and each
//! step is a map with the next epoch:
//!
//! ```text
//! epoch  phase    reads ask     writes are stored by
//! e      -        old replicas  old replicas
//! e+1    copy     old replicas  old and new replicas; the new ones fetch what they lack
//! e+2    switch   new replicas  old and new replicas
//! e+3    leave    new replicas  new replicas; members that leave hand over what they still hold
//! e+4    -        new replicas  new replicas
//! ```
//!
//! Nodes learn of a new map at different times, so the maps of two adjacent epochs are in use
//! together. That is safe, because each quorum of one meets the quorums of the other: reads of the
//! old replicas find the writes of `copy` and `switch`, and so do reads of the new ones. It would not
//! be safe for maps further apart. So a step may begin only after all members have *settled* in the
//! one before it: each uses that map, has all acknowledged writes of its keys, and has ended the
//! requests it began earlier ([`CatchUp`](crate::replication::catch_up::CatchUp)).
//!
//! A member that is *declared dead* is not waited for, and all others stop to work with it. It still
//! counts in the quorums of its keys, until a change of its own has moved them to others. That change
//! begins once the others have settled without it, and after the one that may be under way.
//!
//! Until it is complete, a change can be [cancelled](ClusterMap::cancel): `copy` with old and new
//! replicas exchanged is `switch`, and the other way round.
//!
//! This module is pure. How members agree on the next map is in
//! [`agreement`](crate::cluster::agreement).
//! Source: the two overlapping configurations are those of Ongaro and Ousterhout, "In Search of an
//! Understandable Consensus Algorithm", USENIX ATC 2014, §6; the order of the steps is that of
//! Cassandra's CEP-21.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Deserializer, Serialize};

use crate::cluster::ring::NodeId;
use crate::cluster::token_seed::seeded;
use crate::cluster::topology::{Topology, name, replicas, seeds, sites};
use crate::config::{Level, Member};

/// The members of a cluster, and the change of them that is under way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterMap {
    /// The number of maps before this one. The map of the configuration file has epoch 0.
    pub epoch: u64,
    /// All members, also those that join or leave. Their weights are those of the last complete
    /// change.
    #[serde(deserialize_with = "members_with_valid_names")]
    pub members: Vec<Member>,
    /// Members that were declared dead.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub dead: BTreeSet<NodeId>,
    /// The change that is under way.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<Change>,
}

/// Reads members from another node, or from disk.
fn members_with_valid_names<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Member>, D::Error> {
    let members = Vec::<Member>::deserialize(from)?;
    for member in &members {
        NodeId::new(&member.node).map_err(serde::de::Error::custom)?;
    }
    Ok(members)
}

/// A change of members or weights.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The step that is under way.
    pub phase: Phase,
    /// The weights before the change, without a member that joins.
    pub from: BTreeMap<NodeId, u32>,
    /// The weights after the change, without a member that leaves.
    pub to: BTreeMap<NodeId, u32>,
}

/// A step of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Phase {
    /// The new replicas fetch what they lack.
    Copy,
    /// Reads ask the new replicas.
    Switch,
    /// Members that leave hold no keys any more, and hand over what is left.
    Leave,
}

/// What an operator wants to change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wish {
    /// Add a member, with its weight.
    Join(Member),
    /// Take a member out that works.
    Leave(NodeId),
    /// Take a member out that is dead, or whose disk is lost.
    Remove(NodeId),
    /// Let a new member take over the keys of a dead one.
    Replace(NodeId, Member),
    /// Change the weight of a member.
    Reweigh(NodeId, u32),
}

/// Why a change cannot begin.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// Another change is under way.
    #[error("another change is under way (phase `{0}`): wait until it is complete, or cancel it")]
    UnderWay(Phase),
    /// There is no such member.
    #[error("`{0}` is no member")]
    Unknown(NodeId),
    /// There is a member of this name.
    #[error("`{0}` is a member already")]
    Known(String),
    /// The change would leave too few members that hold keys.
    #[error(
        "keyspace `{keyspace}` has {n} replicas, and only {members} members{place} would hold keys"
    )]
    TooFew {
        /// A keyspace with more replicas.
        keyspace: String,
        /// The number of its replicas.
        n: usize,
        /// The number of members with a weight after the change, in the largest data centre.
        members: usize,
        /// ` of one data centre` if there are several.
        place: &'static str,
    },
    /// The change would leave a keyspace with replicas for which its quorums are not made.
    #[error(
        "keyspace `{keyspace}` has {replicas} replicas of each key then, and reads with r: {r} would miss \
         writes with w: {w}: give it r: QUORUM and w: QUORUM in the configuration of all nodes first"
    )]
    Apart {
        /// The keyspace.
        keyspace: String,
        /// The number of replicas in all data centres after the change.
        replicas: usize,
        /// The replies a read waits for.
        r: Level,
        /// The acknowledgements a write waits for.
        w: Level,
    },
    /// All members but the new one name their data centre.
    #[error(
        "all members name their data centre, and `{0}` does not: add `datacentre:` to its entry"
    )]
    Nowhere(String),
    /// The member has this weight already.
    #[error("`{0}` has the weight {1} already")]
    Same(NodeId, u32),
    /// No change is under way.
    #[error("no change is under way")]
    Nothing,
    /// The change has only to finish.
    #[error("all keys have moved already: make the opposite change once this one is complete")]
    Late,
    /// The member was declared dead before.
    #[error("`{0}` was declared dead already")]
    Dead(NodeId),
}

impl std::fmt::Display for Phase {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Phase::Copy => "copy",
            Phase::Switch => "switch",
            Phase::Leave => "leave",
        })
    }
}

impl ClusterMap {
    /// The map of a cluster whose members were never changed while it worked.
    pub fn first(members: Vec<Member>) -> ClusterMap {
        ClusterMap { epoch: 0, members, dead: BTreeSet::new(), change: None }
    }

    /// Whether no change is under way, and none is to follow.
    pub fn is_complete(&self) -> bool {
        self.change.is_none() && self.dead.is_empty()
    }

    /// Whether `node` is a member, also one that joins, leaves or was declared dead.
    pub fn has_member(&self, node: &str) -> bool {
        self.members.iter().any(|member| member.node == node)
    }

    /// The members with their current weights.
    fn weights(&self) -> BTreeMap<NodeId, u32> {
        self.members.iter().map(|member| (name(member), member.weight)).collect()
    }

    /// Which nodes hold which keys by this map, in a cluster with these `keyspaces`.
    pub fn topology(&self, keyspaces: &Topology) -> Topology {
        let of_all = |weights: &BTreeMap<NodeId, u32>| {
            let members = self.members.iter().map(name);
            members.map(|node| (node.clone(), weights.get(&node).copied().unwrap_or(0))).collect()
        };
        let (members, other) = match &self.change {
            Some(Change { phase: Phase::Copy, from, to }) => (of_all(from), Some(of_all(to))),
            Some(Change { phase: Phase::Switch, from, to }) => (of_all(to), Some(of_all(from))),
            _ => (self.weights(), None),
        };
        let (keyspaces, dead) = (keyspaces.keyspaces.clone(), self.dead.clone());
        let (sites, seeds) = (sites(&self.members), seeds(&self.members));
        Topology { members, keyspaces, other, dead, sites, seeds }
    }

    /// The first map of the change that fulfils `wish`, in a cluster with these `keyspaces`. *Requires*
    /// that all members have settled in this map, unless one is only to be removed.
    pub fn begin(&self, wish: Wish, keyspaces: &Topology) -> Result<ClusterMap, Refusal> {
        if let Wish::Remove(node) = wish {
            return self.declare_dead(node, keyspaces);
        }
        if let Wish::Replace(node, member) = &wish
            && let Some(next) = self.replace_joining(node, member)
        {
            return next;
        }
        if let Some(change) = &self.change {
            return Err(Refusal::UnderWay(change.phase));
        }
        let from = self.weights();
        let mut to = from.clone();
        let known =
            |node: &NodeId| from.get(node).copied().ok_or_else(|| Refusal::Unknown(node.clone()));
        let (mut joins, mut dead) = (None, self.dead.clone());
        match wish {
            Wish::Remove(_) => unreachable!("this wish was handled above"),
            Wish::Join(member) => joins = Some(seeded(member, None, &self.members)),
            Wish::Leave(node) => {
                known(&node)?;
                to.remove(&node);
            }
            Wish::Replace(node, member) => {
                known(&node)?;
                to.remove(&node);
                joins = Some(seeded(member, Some(&node), &self.members));
                dead.insert(node);
            }
            Wish::Reweigh(node, weight) => {
                if known(&node)? == weight {
                    return Err(Refusal::Same(node, weight));
                }
                to.insert(node, weight);
            }
        }
        let mut members = self.members.clone();
        if let Some(member) = joins {
            if self.has_member(&member.node) {
                return Err(Refusal::Known(member.node));
            }
            if member.datacentre.is_empty() && members.iter().all(|it| !it.datacentre.is_empty()) {
                return Err(Refusal::Nowhere(member.node));
            }
            to.insert(name(&member), member.weight);
            members.push(Member { weight: 0, ..member });
        }
        self.check(&to, (&members, &dead), keyspaces, false)?;
        let change = Some(Change { phase: Phase::Copy, from, to });
        Ok(ClusterMap { epoch: self.epoch + 1, members, dead, change })
    }

    /// The map in which `by` joins in place of `node`, which has yet to get its keys. `None` if `node`
    /// is no such member.
    fn replace_joining(&self, node: &NodeId, by: &Member) -> Option<Result<ClusterMap, Refusal>> {
        let mut next = ClusterMap { epoch: self.epoch + 1, ..self.clone() };
        // In the next phase, reads ask this member already.
        let change = next.change.as_mut().filter(|change| change.phase == Phase::Copy)?;
        if change.from.contains_key(node) || change.to.remove(node).is_none() {
            return None;
        }
        if self.has_member(&by.node) {
            return Some(Err(Refusal::Known(by.node.clone())));
        }
        change.to.insert(name(by), by.weight);
        next.members.retain(|member| name(member) != *node);
        next.members.push(Member { weight: 0, ..seeded(by.clone(), Some(node), &self.members) });
        next.dead.remove(node);
        Some(Ok(next))
    }

    /// The members that decide on the next map: all that were not declared dead.
    pub fn voters(&self) -> impl Iterator<Item = NodeId> {
        self.members.iter().map(name).filter(|node| !self.dead.contains(node))
    }

    fn declare_dead(&self, node: NodeId, keyspaces: &Topology) -> Result<ClusterMap, Refusal> {
        let current = self.weights();
        let weights = self.change.as_ref().map_or(&current, |change| &change.to);
        if !current.contains_key(&node) {
            return Err(Refusal::Unknown(node));
        }
        let mut next = ClusterMap { epoch: self.epoch + 1, ..self.clone() };
        if !next.dead.insert(node.clone()) {
            return Err(Refusal::Dead(node));
        }
        self.check(weights, (&next.members, &next.dead), keyspaces, true)?;
        Ok(next)
    }

    /// The map of the next step, once all members have settled in this one; `None` if there is
    /// nothing to do.
    pub fn next(&self) -> Option<ClusterMap> {
        let mut next = ClusterMap { epoch: self.epoch + 1, ..self.clone() };
        let Some(change) = &mut next.change else {
            let from = self.weights();
            let mut to = from.clone();
            to.retain(|node, _| !self.dead.contains(node));
            next.change = Some(Change { phase: Phase::Copy, from, to });
            return (!self.dead.is_empty()).then_some(next);
        };
        let stays = |member: &Member| change.to.contains_key(&name(member));
        match change.phase {
            Phase::Copy => change.phase = Phase::Switch,
            Phase::Switch => {
                let is_out = |it: &Member| !stays(it) && self.dead.contains(&name(it));
                next.members.retain(|member| !is_out(member));
                next.dead.retain(|node| change.to.contains_key(node));
                for member in &mut next.members {
                    member.weight = change.to.get(&name(member)).copied().unwrap_or(0);
                }
                if next.members.iter().all(stays) {
                    next.change = None;
                } else {
                    change.phase = Phase::Leave;
                }
            }
            Phase::Leave => {
                next.members.retain(stays);
                next.change = None;
            }
        }
        Some(next)
    }

    /// The map with which the change is undone, in a cluster with these `keyspaces`. Members that
    /// `are_dead` are declared so.
    ///
    /// # Errors
    ///
    /// If no change is under way, if only members without keys are left to go, or if too few members
    /// would hold keys: one that was replaced stays dead.
    pub fn cancel(
        &self,
        are_dead: BTreeSet<NodeId>,
        keyspaces: &Topology,
    ) -> Result<ClusterMap, Refusal> {
        let mut next = ClusterMap { epoch: self.epoch + 1, ..self.clone() };
        let change = next.change.as_mut().ok_or(Refusal::Nothing)?;
        change.phase = match change.phase {
            Phase::Copy => Phase::Switch,
            Phase::Switch => Phase::Copy,
            Phase::Leave => return Err(Refusal::Late),
        };
        std::mem::swap(&mut change.from, &mut change.to);
        next.dead.extend(are_dead);
        self.check(&change.to, (&next.members, &next.dead), keyspaces, false)?;
        Ok(next)
    }

    /// Refuses weights by which too few members would hold keys, or quorums that overlap would do so no
    /// longer. `members` and `dead` are those after the change. If it is a `removal`, the replicas of the
    /// dead member are gone already: it is refused only if no other data centre has some.
    fn check(
        &self,
        weights: &BTreeMap<NodeId, u32>,
        (members, dead): (&[Member], &BTreeSet<NodeId>),
        keyspaces: &Topology,
        is_removal: bool,
    ) -> Result<(), Refusal> {
        let mut alive = weights.clone();
        alive.retain(|node, _| !dead.contains(node));
        let (sites, before) = (sites(members), self.weights());
        for (keyspace, it) in &keyspaces.keyspaces {
            let [was, is] = [&before, &alive].map(|weights| replicas(weights, &sites, it.n));
            let (keyspace, all) = (keyspace.clone(), is.iter().sum::<usize>());
            let may_shrink = is_removal && was.len() > 1 && all > 0;
            if !is.contains(&it.n) && all < was.iter().sum() && !may_shrink {
                let members = is.iter().copied().max().unwrap_or(0);
                let place = if was.len() > 1 { " of one data centre" } else { "" };
                return Err(Refusal::TooFew { keyspace, n: it.n, members, place });
            }
            if it.is_consistent(&was) && !it.is_consistent(&is) && !is_removal {
                return Err(Refusal::Apart { keyspace, replicas: all, r: it.r, w: it.w });
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;
    use crate::cluster::ring::Sites;
    use crate::cluster::ring::{KeyNodes, ReplicaSet, Token};
    use crate::cluster::topology::Replication;
    use crate::config::Quorum;
    use crate::random::Random;
    use crate::replication::version::test_records::node;

    fn member(number: usize, weight: u32) -> Member {
        let at = |port| SocketAddr::from(([127, 0, 0, 1], port));
        Member { weight, ..Member::new(format!("n{number}"), at(1), at(2)) }
    }

    fn keyspaces() -> Topology {
        let three = Replication { n: 3, r: 2.into(), w: 2.into(), quorum: Quorum::Strict };
        Topology {
            members: BTreeMap::new(),
            keyspaces: BTreeMap::from([("a".to_owned(), three)]),
            other: None,
            dead: BTreeSet::new(),
            sites: Sites::default(),
            seeds: BTreeMap::new(),
        }
    }

    /// The members with their weights, and the step, of each map until the change is complete.
    fn steps(mut map: ClusterMap) -> Vec<String> {
        let mut steps = Vec::new();
        loop {
            let phase = map.change.as_ref().map_or_else(String::new, |it| format!(" {}", it.phase));
            let members: Vec<String> =
                map.members.iter().map(|it| format!("{}*{}", it.node, it.weight)).collect();
            steps.push(members.join(" ") + &phase);
            let Some(next) = map.next() else { return steps };
            assert_eq!(next.epoch, map.epoch + 1);
            map = next;
        }
    }

    fn three() -> ClusterMap {
        ClusterMap::first((1..=3).map(|number| member(number, 1)).collect())
    }

    #[test]
    fn a_member_joins_and_leaves_in_steps() {
        let joins = three().begin(Wish::Join(member(4, 2)), &keyspaces()).unwrap();
        let all = steps(joins.clone());
        let begun = "n1*1 n2*1 n3*1 n4*0";
        assert_eq!(
            all,
            [format!("{begun} copy"), format!("{begun} switch"), "n1*1 n2*1 n3*1 n4*2".to_owned()]
        );
        let four = joins.next().and_then(|it| it.next()).unwrap();
        let leaves = four.begin(Wish::Leave(node("n1")), &keyspaces()).unwrap();
        assert_eq!(steps(leaves)[2..], ["n1*0 n2*1 n3*1 n4*2 leave", "n2*1 n3*1 n4*2"]);
    }

    #[test]
    fn a_member_that_dies_during_a_change_goes_after_it() {
        let mut map = three().begin(Wish::Join(member(4, 1)), &keyspaces()).unwrap();
        map = map.begin(Wish::Remove(node("n2")), &keyspaces()).unwrap();
        let all = steps(map);
        assert_eq!(
            all[2..],
            [
                "n1*1 n2*1 n3*1 n4*1",
                "n1*1 n2*1 n3*1 n4*1 copy",
                "n1*1 n2*1 n3*1 n4*1 switch",
                "n1*1 n3*1 n4*1"
            ]
        );
    }

    #[test]
    fn a_replacement_that_never_comes_up_is_replaced_too() {
        let map = three().begin(Wish::Replace(node("n3"), member(4, 1)), &keyspaces()).unwrap();
        let few = map.cancel(BTreeSet::new(), &keyspaces()).unwrap_err().to_string();
        assert!(few.contains("only 2 members would hold keys"), "{few}");
        assert_eq!(map.voters().collect::<Vec<_>>(), ["n1", "n2", "n4"].map(node));
        let map = map.begin(Wish::Replace(node("n4"), member(5, 1)), &keyspaces()).unwrap();
        assert_eq!(steps(map).last().unwrap(), "n1*1 n2*1 n5*1");
    }

    #[test]
    fn what_is_impossible_is_refused_in_words() {
        let refused = |map: &ClusterMap, wish| {
            map.begin(wish, &keyspaces()).expect_err("an impossible wish").to_string()
        };
        let map = three();
        let few = refused(&map, Wish::Leave(node("n1")));
        assert!(few.contains("keyspace `a` has 3 replicas, and only 2 members"), "{few}");
        assert_eq!(refused(&map, Wish::Join(member(1, 1))), "`n1` is a member already");
        assert_eq!(refused(&map, Wish::Leave(node("n9"))), "`n9` is no member");
        let busy = map.begin(Wish::Reweigh(node("n1"), 2), &keyspaces()).unwrap();
        assert!(refused(&busy, Wish::Join(member(4, 1))).contains("another change is under way"));
    }

    #[test]
    fn a_map_with_an_impossible_name_is_not_read() {
        let text = serde_yaml::to_string(&three()).unwrap();
        assert_eq!(serde_yaml::from_str::<ClusterMap>(&text).unwrap(), three());
        let error = serde_yaml::from_str::<ClusterMap>(&text.replace("n2", "n/2")).unwrap_err();
        assert!(error.to_string().contains("a node's name is 1 to 64"), "{error}");
    }

    #[test]
    fn a_second_data_centre_is_refused_while_quorums_are_made_for_one() {
        let far = Member { datacentre: "west".to_owned(), ..member(4, 1) };
        let why = three().begin(Wish::Join(far.clone()), &keyspaces()).unwrap_err().to_string();
        assert!(
            why.contains("has 4 replicas of each key then, and reads with r: 2 would miss"),
            "{why}"
        );
        let mut spread = keyspaces();
        let keyspace = spread.keyspaces.get_mut("a").unwrap();
        (keyspace.r, keyspace.w) = (Level::Quorum, Level::Quorum);
        let map = three().begin(Wish::Join(far), &spread).unwrap();
        let nodes = map.topology(&spread).rings().place(Token(7), 3);
        assert_eq!((nodes.list.primaries.len(), nodes.owners().len()), (3, 4));
    }

    #[test]
    fn all_members_of_a_lost_data_centre_can_be_removed() {
        let place = |number: usize| Member {
            datacentre: if number <= 3 { "west" } else { "east" }.to_owned(),
            ..member(number, 1)
        };
        let mut map = ClusterMap::first((1..=5).map(place).collect());
        for dead in ["n1", "n2", "n3"] {
            map = map.begin(Wish::Remove(node(dead)), &keyspaces()).unwrap();
        }
        while let Some(next) = map.next() {
            map = next;
        }
        assert_eq!(map.members, [place(4), place(5)]);
        let joins = map.begin(Wish::Join(place(6)), &keyspaces()).unwrap();
        assert_eq!(steps(joins).last().unwrap(), "n4*1 n5*1 n6*1");
        let why = map.begin(Wish::Join(member(7, 1)), &keyspaces()).unwrap_err();
        assert_eq!(why, Refusal::Nowhere("n7".to_owned()));
    }

    #[test]
    fn reads_of_each_map_find_the_writes_of_those_before_and_after_it() {
        let mut changes = 0;
        for seed in 0..60 {
            let mut random = Random(seed);
            let mut map = ClusterMap::first((1..=5).map(|number| member(number, 1)).collect());
            for step in 0..12 {
                let any = node(&format!("n{}", 1 + random.below(8)));
                let wish = match random.below(5) {
                    0 => Wish::Join(member(1 + random.below(8), 1)),
                    1 => Wish::Leave(any),
                    2 => Wish::Remove(any),
                    3 => Wish::Replace(any, member(6 + step, 1)),
                    _ => Wish::Reweigh(any, random.below(3) as u32),
                };
                let next = match random.below(4) {
                    0 => map.cancel(BTreeSet::new(), &keyspaces()).ok(),
                    1 => map.begin(wish, &keyspaces()).ok(),
                    _ => map.next(),
                };
                let Some(next) = next else { continue };
                changes += 1;
                let [before, after] = [&map, &next].map(|map| map.topology(&keyspaces()).rings());
                for _ in 0..20 {
                    let token = Token((random.below(1 << 30) as u64) << 34);
                    let [before, after] = [&before, &after].map(|rings| rings.place(token, 3));
                    let finds = |reader: &KeyNodes, writer: &KeyNodes| {
                        let (read, (first, second)) =
                            (reader.list.replica_set(), writer.replica_sets());
                        let groups: Vec<ReplicaSet> =
                            [Some(first), second].into_iter().flatten().collect();
                        groups.contains(&read)
                    };
                    let is_safe = finds(&before, &after) && finds(&after, &before);
                    assert!(is_safe, "seed {seed}: {map:?} and {next:?}: {before:?}, {after:?}");
                }
                map = next;
            }
        }
        assert!(changes > 200, "only {changes} maps followed each other");
    }
}
