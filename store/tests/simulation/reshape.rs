//! Changes of members and weights while the simulated cluster works.
//!
//! The store decides which steps a change takes ([`ClusterMap`]) and when a node has settled in one
//! ([`CatchUp`](store::replication::catch_up::CatchUp)). How members agree on the next map is
//! simulated only with the `careless` operator. Otherwise there is one of each epoch, and nodes learn
//! of it from each other.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rand::RngExt;

use store::cluster::identity::State;
use store::cluster::map::{ClusterMap, Wish};
use store::cluster::ring::NodeId;
use store::cluster::topology::Topology;
use store::replication::handoff::readdress;

use crate::agenda::Event;
use crate::cluster::{Cluster, NODES, member};
use crate::flaw::Flaw;
use crate::node::Node;
use crate::world::World;

impl World {
    /// Begins or cancels a random change, if the run has time left.
    pub(crate) fn reshape(&mut self) {
        if self.agenda.now() >= self.plan.until {
            return;
        }
        let members = self.cluster.members.clone();
        let by = members[self.nemesis.lot(members.len())];
        let knows_all = self.nodes[by].cluster.map.epoch == self.cluster.map.epoch;
        if self.nodes[by].is_up && knows_all {
            // Otherwise some nodes may still use the map before the last one.
            let is_settled = self.nodes[by].state() == State::Settled;
            if self.cluster.map.change.is_none() && is_settled {
                self.begin_change(by);
            } else if self.nemesis.lot(4) == 0 {
                // A member may be declared dead at any time.
                let any = self.nemesis.lot(NODES);
                if any != by && self.may_lose_disk() {
                    self.ask_for(by, Wish::Remove(Node::name(any)));
                }
            } else if self.nemesis.lot(4) == 0
                && let Ok(map) = self.cluster.map.cancel(BTreeSet::new(), &self.cluster.topology)
                && self.keeps_clients(&map)
            {
                self.note(|| "the operator cancels the change".to_owned());
                self.changes.cancelled += 1;
                self.decide(by, map);
            }
        }
        let later = self.nemesis.ms(100, 1_500);
        self.agenda.enter(later, Event::Reshape);
    }

    fn begin_change(&mut self, by: usize) {
        let any = self.nemesis.lot(NODES);
        let node = Node::name(any);
        let (weight, centres) = (1 + self.nemesis.lot(2) as u32, self.cluster.centres);
        let newcomer = |at| member(at, weight, centres);
        let is_member = self.cluster.members.contains(&any);
        let other = (0..NODES).find(|other| !self.cluster.members.contains(other));
        let wish = match self.nemesis.lot(4) {
            _ if !is_member => Wish::Join(newcomer(any)),
            0 => Wish::Leave(node),
            1.. if any != by && self.has(Flaw::DeadKeepAcknowledging) => Wish::Remove(node),
            1 if any != by && self.may_lose_disk() => match other {
                Some(other) if self.nemesis.lot(2) == 0 => Wish::Replace(node, newcomer(other)),
                _ => Wish::Remove(node),
            },
            _ => Wish::Reweigh(node, self.nemesis.lot(3) as u32),
        };
        self.ask_for(by, wish);
    }

    fn ask_for(&mut self, by: usize, wish: Wish) {
        let Ok(map) = self.cluster.map.begin(wish.clone(), &self.cluster.topology) else { return };
        if !self.keeps_clients(&map) {
            return;
        }
        self.note(|| format!("the operator asks n{} for {wish:?}", by + 1));
        self.changes.begun += 1;
        if let Wish::Remove(dead) | Wish::Replace(dead, _) = &wish {
            let any = Node::place(dead);
            // A member that is declared dead may work, cut off from the operator.
            (self.nemesis.is_short, self.nemesis.has_lost_disk) = (true, true);
            if self.nemesis.lot(2) == 0 && !self.has(Flaw::DeadKeepAcknowledging) {
                self.stop(any, false);
            }
        }
        if let Wish::Join(member) | Wish::Replace(_, member) = wish {
            let place = Node::place(&member.node.parse().expect("the name is valid"));
            self.stop(place, false);
            self.nodes[place].wipe();
            self.nodes[place].cluster = self.cluster.with(map.clone());
            let later = self.nemesis.ms(1, 800);
            self.agenda.enter(later, Event::Start(place));
        }
        self.decide(by, map);
    }

    /// Whether two members with keys are left in the data centre of the clients, if all are in one. With
    /// fewer, a write may be on one disk only, or on none there.
    fn keeps_clients(&self, map: &ClusterMap) -> bool {
        let weights = map.members.iter().map(|member| {
            (member.node.parse::<NodeId>().expect("the name is valid"), member.weight)
        });
        let weights: BTreeMap<_, _> = weights.collect();
        let weights = map.change.as_ref().map_or(&weights, |change| &change.to);
        let holders =
            weights.iter().filter(|(node, weight)| **weight > 0 && !map.dead.contains(*node));
        let near = holders.filter(|(node, _)| self.is_near_clients(Node::place(node)));
        self.plan.clients_in.is_none() || near.count() >= 2
    }

    /// Makes `map` the one of the next epoch, which the node `by` uses from now on.
    fn decide(&mut self, by: usize, map: ClusterMap) {
        assert_eq!(map.epoch, self.cluster.map.epoch + 1, "there is one map of each epoch");
        let placed = |cluster: &Cluster| {
            // Members that are declared dead keep their keys for now.
            Topology { dead: BTreeSet::new(), ..cluster.topology.clone() }.digest()
        };
        if map.epoch == 1 {
            self.changes.topologies = vec![placed(&self.cluster)];
        }
        self.cluster = self.cluster.with(map);
        self.changes.topologies.push(placed(&self.cluster));
        self.adopt(by, &self.cluster.clone());
    }

    /// Begins the next step of a change, now that `me` has settled in the last one.
    pub(crate) fn take_next_step(&mut self, me: usize) {
        let map = &self.nodes[me].cluster.map;
        if (map.epoch == self.cluster.map.epoch || self.plan.is_careless())
            && let Some(next) = map.next()
            // Otherwise no member might learn of it.
            && next.members.iter().any(|member| member.node == self.nodes[me].id.as_str())
        {
            if self.plan.is_careless() {
                // After a failure, the next tick tries again.
                return drop(self.propose(me, &next, false));
            }
            self.note(|| format!("n{} begins the next step: {next:?}", me + 1));
            self.decide(me, next);
        }
    }

    /// Begins to use the next map if a connected member has a later one.
    pub(crate) fn learn_map(&mut self, me: usize) {
        let epoch = self.nodes[me].cluster.map.epoch;
        let links = self.nodes[me].links.iter().enumerate();
        let linked = links.filter(|(_, link)| link.is_some()).map(|(other, _)| other);
        let is_careless = self.plan.is_careless();
        let linked = linked.filter(|other| !is_careless || self.reach(me, *other));
        let later = linked.map(|it| &self.nodes[it].cluster).find(|it| it.map.epoch > epoch);
        let later = later.map(|later| if is_careless { later } else { &self.cluster }).cloned();
        let is_out = self.has(Flaw::DeadKeepAcknowledging) && !self.cluster.members.contains(&me);
        if let Some(later) = later
            && !is_out
            && self.random.random_range(0..3) > 0
        {
            self.adopt(me, &later);
        }
        if self.has(Flaw::MovedServedEarly) && self.random.random_range(0..5) == 0 {
            self.take_next_step(me);
        }
    }

    /// Lets a node that works use a later map.
    pub(crate) fn adopt(&mut self, me: usize, cluster: &Arc<Cluster>) {
        let now = self.agenda.now();
        if !cluster.members.contains(&me) {
            self.note(|| format!("n{} is no member any more, and ends", me + 1));
            return self.stop(me, true);
        }
        let node = &mut self.nodes[me];
        let before = std::mem::replace(&mut node.cluster, cluster.clone());
        let identity = node.identity.as_mut().expect("a started node has an identity");
        identity.use_map(cluster.map.clone());
        if before.digest == cluster.digest {
            // The change was cancelled: its steps are taken in the other order.
            return;
        }
        if self.plan.flaw.is_none() && !self.plan.is_careless() {
            let (from, to) = (before.map.epoch as usize, cluster.map.epoch as usize);
            let mut passed = self.changes.topologies[from..=to].to_vec();
            passed.dedup();
            assert!(passed.len() <= 2, "n{} misses a step between epochs {from} and {to}", me + 1);
        }
        (node.former, node.adopted) = (Some(before), Some(now));
        identity.adopt(cluster.topology.clone());
        let placement = cluster.placement(me);
        node.hints.readdress(|hint| readdress(placement, hint, false));
        node.given.clear();
        self.restart_catch_up(me);
        self.note(|| format!("n{} uses the map of epoch {}", me + 1, cluster.map.epoch));
    }
}
