//! Turns the commands of an operator into the next map. Each result passes the same
//! [check](ClusterMap::checked).

use std::collections::BTreeSet;
use std::mem::swap;

use super::{Change, ClusterMap, Phase, Refusal, Wish};
use crate::cluster::keyspaces::Keyspaces;
use crate::cluster::ring::NodeId;
use crate::cluster::token_seed::seeded;
use crate::cluster::topology::{Topology, name};
use crate::config::Member;

/// A recovery continues at the next multiple of this epoch. So survivors agree on it without talking,
/// and it outranks whatever the lost members had decided.
const RECOVERY_EPOCHS: u64 = 1_000_000;

impl ClusterMap {
    /// The first map of the change that fulfils `wish`; `keyspaces` count if the map has none.
    /// *Requires* that all members have settled in this map, unless a change is under way or a member
    /// is only to be removed.
    pub fn begin(&self, wish: Wish, keyspaces: &Topology) -> Result<ClusterMap, Refusal> {
        let mut next = self.successor();
        let mut change = Change::new(self.weights(), self.final_weights());
        match (wish, &self.change) {
            (Wish::Remove(node), _) => return self.remove(node, keyspaces),
            (Wish::Replace(node, member), Some(_)) => {
                return self.replace_later(node, member, keyspaces);
            }
            (_, Some(change)) => return Err(Refusal::UnderWay(change.phase)),
            (Wish::Join(member), None) => {
                next.admit(member, None)?;
                change.to = next.final_weights();
            }
            (Wish::Replace(node, member), None) => {
                next.admit(member, Some(node))?;
                change.to = next.final_weights();
            }
            (Wish::Leave(node), None) => {
                self.require_live(&node)?;
                change.to.remove(&node);
            }
            (Wish::Reweigh(node, weight), None) => {
                self.require_live(&node)?;
                if change.to.insert(node.clone(), weight) == Some(weight) {
                    return Err(Refusal::Same(node, weight));
                }
            }
            (Wish::Keyspaces(wanted), None) => {
                next.keyspaces = Some(wanted.from.clone());
                change.keyspaces = Some(wanted);
            }
        }
        next.pending.clear();
        next.change = Some(change);
        self.checked(next, keyspaces, false)
    }

    /// Declares `dead` so, and adds `member` to take its keys once the others have settled without it.
    /// This is possible at any time.
    pub fn replace_later(
        &self,
        dead: NodeId,
        member: Member,
        keyspaces: &Topology,
    ) -> Result<ClusterMap, Refusal> {
        let mut next = self.successor();
        next.admit(member, Some(dead))?;
        self.checked(next, keyspaces, false)
    }

    /// The map with which the change is undone; `keyspaces` count if the map has none. Members that
    /// `are_dead` are declared so.
    ///
    /// # Errors
    ///
    /// If there is nothing to undo, if it is too late, or if too few members would hold keys: one that
    /// was replaced stays dead.
    pub fn cancel(
        &self,
        are_dead: BTreeSet<NodeId>,
        keyspaces: &Topology,
    ) -> Result<ClusterMap, Refusal> {
        let mut next = self.successor();
        next.withdraw_unused_settings();
        let change = next.change.as_mut().ok_or(Refusal::Nothing)?;
        if !change.cancelled {
            change.reverse()?;
        } else if are_dead.is_subset(&self.dead) {
            return Err(Refusal::Cancelled);
        }
        for node in are_dead {
            next.declare_dead(node);
        }
        self.checked(next, keyspaces, false)
    }

    /// The map with which `survivors` go on after the majority was lost. It replaces any change.
    #[must_use]
    pub fn recovered(&self, mut survivors: Vec<Member>, keyspaces: Keyspaces) -> ClusterMap {
        for survivor in &mut survivors {
            if let Some(known) = self.members.iter().find(|it| it.node == survivor.node) {
                survivor.token_seed.clone_from(&known.token_seed);
            }
        }
        let epoch = (self.epoch + 1).next_multiple_of(RECOVERY_EPOCHS);
        ClusterMap { epoch, keyspaces: Some(keyspaces), ..ClusterMap::first(survivors) }
    }

    /// Whether a recovery made this map, so that it may be corrected by another.
    pub(crate) fn is_recovered(&self) -> bool {
        self.epoch > 0 && self.epoch.is_multiple_of(RECOVERY_EPOCHS)
    }

    /// Declares a member dead. If it was joining, its keys return to their former replicas.
    fn remove(&self, node: NodeId, keyspaces: &Topology) -> Result<ClusterMap, Refusal> {
        self.require_live(&node)?;
        let mut next = self.successor();
        if let Some(change) = &mut next.change
            && change.adds(&node)
            && !change.cancelled
            && change.phase != Phase::Leave
            && change.purged().is_empty()
        {
            change.reverse()?;
        }
        next.declare_dead(node);
        self.checked(next, keyspaces, true)
    }

    /// Adds a pending member, and declares the one dead that it `replaces`.
    fn admit(&mut self, member: Member, replaces: Option<NodeId>) -> Result<(), Refusal> {
        if let Some(unknown) = replaces.as_ref().filter(|it| !self.has_member(it.as_str())) {
            return Err(Refusal::Unknown(unknown.clone()));
        }
        if self.has_member(&member.node) {
            return Err(Refusal::Known(member.node));
        }
        if member.datacentre.is_empty() && self.members.iter().all(|it| !it.datacentre.is_empty()) {
            return Err(Refusal::Nowhere(member.node));
        }
        let member = seeded(member, replaces.as_ref(), &self.members);
        if let Some(dead) = replaces {
            self.declare_dead(dead.clone());
            let is_heir =
                |it: &Member| it.seed() == member.seed() && !self.dead.contains(&name(it));
            if let Some(heir) = self.members.iter().find(|it| is_heir(it)) {
                return Err(Refusal::Replaced(dead, name(heir)));
            }
        }
        self.pending.insert(name(&member), member.weight);
        self.members.push(Member { weight: 0, ..member });
        Ok(())
    }

    fn declare_dead(&mut self, node: NodeId) {
        self.pending.remove(&node);
        self.dead.insert(node);
    }

    fn require_live(&self, node: &NodeId) -> Result<(), Refusal> {
        if !self.has_member(node.as_str()) {
            return Err(Refusal::Unknown(node.clone()));
        }
        if self.dead.contains(node) { Err(Refusal::Dead(node.clone())) } else { Ok(()) }
    }
}

impl Change {
    /// Exchanges the old and the new state. Reads and writes go to the same nodes as before.
    fn reverse(&mut self) -> Result<(), Refusal> {
        if let Some(keyspace) = self.purged().pop_first() {
            return Err(Refusal::Purging(keyspace));
        }
        self.phase = match self.phase {
            Phase::Copy => Phase::Switch,
            Phase::Switch => Phase::Copy,
            Phase::Leave => return Err(Refusal::Late),
        };
        swap(&mut self.from, &mut self.to);
        if let Some(keyspaces) = &mut self.keyspaces {
            swap(&mut keyspaces.from, &mut keyspaces.to);
        }
        self.cancelled = true;
        Ok(())
    }
}
