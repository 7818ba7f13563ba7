//! Failure detection: which members are up, by heartbeats that spread as gossip.
//!
//! Each node increments its own [`Heartbeat`] with every tick, and regularly sends a random node
//! all the [rumours](Rumour) it knows. So a heartbeat reaches all members in O(log n) rounds, even
//! if some links are cut. A node whose heartbeat has not advanced here for `suspect_after_ms` is
//! *suspected* here, and this node's own rumour says so.
//!
//! The silence that one observer sees proves nothing, because its own link may be cut. So a node is
//! [down](Health::Down) only if two observers suspect it (in a cluster of two, the only other one).
//! A suspicion names the last heartbeat that was received. Any later heartbeat invalidates every
//! older suspicion, whichever node has it. So a node is up again with its first new heartbeat, and old
//! rumours, or those of a node that receives nothing, do no harm.
//!
//! Health decides which nodes are asked first and when hints are replayed. No guarantee depends on
//! it: quorums count only answers.
//!
//! This module is a pure state machine. Time comes in as milliseconds of any monotonic clock, and
//! randomness as a number.
//! Source: van Renesse, Minsky and Hayden, "A Gossip-Style Failure Detection Service", Middleware
//! 1998; the second observer as in Das, Gupta and Motivala, "SWIM", DSN 2002, §4.2.
//! Departure: the members are those of the configuration; rumours of other nodes are ignored.
//!
//! A node that was itself paused for a second or more does not suspect others for the heartbeats it missed. The
//! gossip interval is limited to 250 ms: with 50 simulated nodes and 20 % message loss, the `failure_detection`
//! benchmark had 2 false positives in 100 s at 250 ms, and 19 at 300 ms.

mod heartbeat;
mod rumour;

pub use heartbeat::Heartbeat;
pub use rumour::{Digest, Rumour};

use std::collections::BTreeMap;

use crate::bug::Bug;
use crate::cluster::ring::NodeId;
use crate::mark::Mark;

/// The number of observers that must suspect a node before it is down, if the cluster has as many.
pub const OBSERVERS: usize = 2;
/// The number of members that tell the others when they suspect a node.
const REPORTERS: usize = 8;

/// The believed state of another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Health {
    /// Its heartbeat advances, or only other nodes miss it.
    Up,
    /// This node misses its heartbeat, but not enough others do.
    Suspected,
    /// Enough observers miss its heartbeat.
    Down,
}

/// A change of a node's health, for logs and for the replay of hints.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The node.
    pub node: NodeId,
    /// Its health before.
    pub from: Health,
    /// Its health now.
    pub to: Health,
}

/// The state of one member.
#[derive(Clone, Debug)]
struct Peer {
    rumour: Rumour,
    /// When its heartbeat last advanced here.
    advanced_ms: u64,
    health: Health,
}

/// A statement of one member about another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suspicion {
    /// The member that misses the other's heartbeat.
    pub by: NodeId,
    /// How long this node has known that.
    pub for_ms: u64,
}

/// The members of a cluster, as seen by one of them.
#[derive(Clone, Debug)]
pub struct Membership {
    me: NodeId,
    own: Rumour,
    others: BTreeMap<NodeId, Peer>,
    suspect_after_ms: u64,
    ticked_ms: u64,
    /// For each member that is suspected, by whom, and since when this node knows it.
    suspected_ms: BTreeMap<NodeId, BTreeMap<NodeId, u64>>,
}

impl Membership {
    /// The view of `me`, which has just started, among `members`. *Requires* that `epoch` is higher
    /// than in any earlier start. No other member has been heard from yet; each has until `now_ms +
    /// suspect_after_ms`.
    pub fn new(
        me: NodeId,
        epoch: u64,
        members: impl IntoIterator<Item = NodeId>,
        suspect_after_ms: u64,
        now_ms: u64,
    ) -> Membership {
        let own = silent(me.clone(), Heartbeat { epoch, counter: 0 });
        let others = members
            .into_iter()
            .filter(|node| *node != me)
            .map(|node| {
                let rumour = silent(node.clone(), Heartbeat::default());
                (node, Peer { rumour, advanced_ms: now_ms, health: Health::Up })
            })
            .collect();
        let suspected_ms = BTreeMap::new();
        Membership { me, own, others, suspect_after_ms, ticked_ms: now_ms, suspected_ms }
    }

    /// Replaces the members. Those that are new have until `now_ms + suspect_after_ms` to be heard
    /// from.
    pub fn set_members(&mut self, members: impl IntoIterator<Item = NodeId>, now_ms: u64) {
        let mut before = std::mem::take(&mut self.others);
        for node in members.into_iter().filter(|node| *node != self.me) {
            let fresh = || {
                let rumour = silent(node.clone(), Heartbeat::default());
                Peer { rumour, advanced_ms: now_ms, health: Health::Up }
            };
            let peer = before.remove(&node).unwrap_or_else(fresh);
            self.others.insert(node, peer);
        }
        let others = &self.others;
        self.own.suspects.retain(|node, _| others.contains_key(node));
    }

    /// Advances time: increments this node's heartbeat, and suspects members that were silent for too
    /// long.
    ///
    /// *Requires* several ticks within `suspect_after_ms`. A gap as long as that means that this
    /// node itself was paused, or starved of a processor, and received nothing. Then all timeouts
    /// start again; otherwise nodes that were paused together would all declare each other down.
    pub fn tick(&mut self, now_ms: u64) -> Vec<Change> {
        if now_ms.saturating_sub(self.ticked_ms) >= self.suspect_after_ms {
            Mark::OwnPauseNoticed.hit();
            self.others.values_mut().for_each(|peer| peer.advanced_ms = now_ms);
        }
        self.ticked_ms = now_ms;
        self.own.heartbeat.counter += 1;
        self.own.suspects = self
            .others
            .iter()
            .filter(|(_, peer)| now_ms.saturating_sub(peer.advanced_ms) >= self.suspect_after_ms)
            .map(|(node, peer)| (node.clone(), peer.rumour.heartbeat))
            .collect();
        self.judge(now_ms)
    }

    /// Takes in rumours; ignores those that are older than what is known here, or of unknown nodes.
    ///
    /// If another member knows a later heartbeat of this node than the node itself, this node has
    /// lost its disk and its clock was set back. It continues from that heartbeat. Otherwise the
    /// others would ignore its heartbeats as old, and believe it down until the clock has caught
    /// up.
    pub fn hear(&mut self, rumours: impl IntoIterator<Item = Rumour>, now_ms: u64) -> Vec<Change> {
        for rumour in rumours {
            if rumour.node == self.me && !Bug::OwnRumourIgnored.is_planted() {
                self.own.heartbeat = self.own.heartbeat.max(rumour.heartbeat);
            }
            if let Some(peer) = self.others.get_mut(&rumour.node)
                && rumour.heartbeat > peer.rumour.heartbeat
            {
                peer.rumour = rumour;
                peer.advanced_ms = now_ms;
            }
        }
        self.judge(now_ms)
    }

    /// The heartbeats known here, from which another node sees which rumours to send.
    pub fn digest(&self) -> Digest {
        self.known().map(|rumour| (rumour.node.clone(), rumour.heartbeat)).collect()
    }

    /// The rumours that the sender of the digest `theirs` lacks, in ascending order of nodes; all
    /// of them for an empty digest.
    ///
    /// In an exchange, a node sends its digest and its rumours (all, or those it thinks the other
    /// lacks). The other node [takes them in](Membership::hear) and answers with the rumours that
    /// the digest lacks.
    pub fn exchange(&self, theirs: &Digest) -> Vec<Rumour> {
        self.known()
            .filter(|rumour| theirs.get(&rumour.node).is_none_or(|at| *at < rumour.heartbeat))
            .map(|rumour| if rumour.node == self.me { self.report() } else { rumour.clone() })
            .collect()
    }

    /// This node's rumour as others get it. A suspicion is reported only by the eight members that
    /// follow the suspect by name and are not suspected. Otherwise the messages would grow with the square of
    /// the members in a large partition.
    fn report(&self) -> Rumour {
        let mut report = silent(self.me.clone(), self.own.heartbeat);
        let before = self.others.range(..&self.me).rev();
        let mut reporters_before = 0;
        for (node, _) in before.chain(self.others.range(&self.me..).rev()) {
            match self.own.suspects.get(node) {
                Some(at) => drop(report.suspects.insert(node.clone(), *at)),
                None if reporters_before + 1 == REPORTERS => break,
                None => reporters_before += 1,
            }
        }
        report
    }

    /// Whether any member is down.
    pub(crate) fn is_any_down(&self) -> bool {
        self.others.values().any(|peer| peer.health == Health::Down)
    }

    /// The next member to gossip with, chosen uniformly by the `random` number. Members that are
    /// down are included; otherwise two halves of a partitioned cluster that believe each other
    /// down would never reconnect.
    pub fn target(&self, random: u64) -> Option<&NodeId> {
        if Bug::GossipSkipsDown.is_planted() {
            let up = self.others.iter().filter(|(_, peer)| peer.health != Health::Down);
            let at = random.checked_rem(up.clone().count() as u64)?;
            return up.map(|(node, _)| node).nth(at as usize);
        }
        let count = self.others.len() as u64;
        self.others.keys().nth(random.checked_rem(count)? as usize)
    }

    /// The health of `node`; `None` if it is no member. This node itself is up.
    pub fn health(&self, node: &NodeId) -> Option<Health> {
        if *node == self.me {
            return Some(Health::Up);
        }
        self.others.get(node).map(|peer| peer.health)
    }

    /// Every member with its health, in ascending order.
    pub fn members(&self) -> impl Iterator<Item = (&NodeId, Health)> {
        let mut members: Vec<(&NodeId, Health)> =
            self.others.iter().map(|(node, peer)| (node, peer.health)).collect();
        members.push((&self.me, Health::Up));
        members.sort_unstable();
        members.into_iter()
    }

    /// The members that suspect `node` since the last heartbeat known here, in ascending order.
    pub fn observers(&self, node: &NodeId) -> Vec<NodeId> {
        self.suspected_ms.get(node).into_iter().flat_map(BTreeMap::keys).cloned().collect()
    }

    /// Returns the members that suspect `node` to be down, in ascending order, and for how long this
    /// node has known it.
    pub fn suspicions(&self, node: &NodeId, now_ms: u64) -> Vec<Suspicion> {
        let suspicion = |(by, since): (&NodeId, &u64)| Suspicion {
            by: by.clone(),
            for_ms: now_ms.saturating_sub(*since),
        };
        self.suspected_ms.get(node).into_iter().flatten().map(suspicion).collect()
    }

    fn known(&self) -> impl Iterator<Item = &Rumour> {
        let others = self.others.values().map(|peer| &peer.rumour);
        let (before, after): (Vec<_>, Vec<_>) = others.partition(|rumour| rumour.node < self.me);
        before.into_iter().chain([&self.own]).chain(after)
    }

    /// Decides anew who is down. Each message leads here, so the cost must not grow faster than the number
    /// of members and suspicions.
    fn judge(&mut self, now_ms: u64) -> Vec<Change> {
        self.suspected_ms = self.suspected(now_ms);
        // All members except the node itself can observe it, and this node is one of them.
        let enough = OBSERVERS.min(self.others.len());
        let mut changes = Vec::new();
        for (node, peer) in &mut self.others {
            let to = match self.suspected_ms.get(node) {
                Some(observers) if observers.len() >= enough => Health::Down,
                Some(observers) if observers.contains_key(&self.me) => Health::Suspected,
                _ => Health::Up,
            };
            let from = std::mem::replace(&mut peer.health, to);
            if from != to {
                Mark::BelievedDown.hit_if(|| to == Health::Down);
                Mark::BelievedUpAgain.hit_if(|| from == Health::Down);
                changes.push(Change { node: node.clone(), from, to });
            }
        }
        changes
    }

    /// Returns the observers that suspect each node, with the time since when. Suspicions that a later
    /// heartbeat has cancelled are left out.
    fn suspected(&self, now_ms: u64) -> BTreeMap<NodeId, BTreeMap<NodeId, u64>> {
        let mut suspected = BTreeMap::<NodeId, BTreeMap<NodeId, u64>>::new();
        let rumours = self.others.values().map(|peer| &peer.rumour).chain([&self.own]);
        for Rumour { node: by, suspects, .. } in rumours {
            for (node, at) in suspects.iter().filter(|(node, _)| *node != by) {
                let Some(peer) = self.others.get(node) else { continue };
                if *at >= peer.rumour.heartbeat {
                    let known = self.suspected_ms.get(node).and_then(|observers| observers.get(by));
                    let since = known.copied().unwrap_or(now_ms);
                    suspected.entry(node.clone()).or_default().insert(by.clone(), since);
                }
            }
        }
        suspected
    }
}

fn silent(node: NodeId, heartbeat: Heartbeat) -> Rumour {
    Rumour { node, heartbeat, suspects: BTreeMap::new() }
}

#[cfg(test)]
mod tests;
