//! Stops the writes of a node whose keyspaces differ from those of most members, or that they do not list.
//!
//! Neither side knows whose file is wrong, so the larger one goes on, and in a tie both do. New
//! directories have only their files, and count only in a tie of the others.

use std::collections::BTreeMap;

use tokio::time::timeout;

use super::{Maps, TICK, Volatile};
use crate::cluster::identity::Identity;
use crate::cluster::ring::NodeId;

/// The keyspaces of a member, compared with those of this node.
#[derive(Clone, Copy)]
pub(super) struct Opinion {
    /// Their digest, if they differ.
    pub(super) other_keyspaces: Option<u64>,
    pub(super) is_unproven: bool,
}

impl Maps {
    /// Notes a handshake or a report of `member`, and refuses or allows writes.
    pub(super) fn record_opinion(&self, member: &NodeId, opinion: Opinion) {
        let own = Opinion {
            other_keyspaces: None,
            is_unproven: self.identity.read(Identity::is_unproven),
        };
        let Volatile { opinions, roster, .. } = &mut *self.volatile();
        opinions.insert(member.clone(), opinion);
        opinions.retain(|node, _| self.coordinator.peers.has(node.as_str()));
        roster.other_keyspaces = opinions.values().filter_map(|it| it.other_keyspaces).collect();
        self.coordinator.placement.set_outvoted(is_outvoted(opinions.values().chain([&own])));
    }

    /// Refuses writes while this directory is new, a listed node denies its membership, and only other new
    /// directories accept it. That is the state of several nodes that were started without `join: true`.
    pub(super) async fn watch_denials(&self) {
        let peers = &self.coordinator.peers;
        let mut denials = peers.denials();
        loop {
            let is_denied = denials.borrow_and_update().iter().any(|node| peers.has(node));
            let is_new = self.identity.read(Identity::is_unproven);
            let is_accepted = self.volatile().opinions.values().any(|it| !it.is_unproven);
            self.coordinator.placement.set_denied(is_denied && is_new && !is_accepted);
            timeout(TICK, denials.changed()).await.ok();
        }
    }
}

fn is_outvoted<'a>(opinions: impl Iterator<Item = &'a Opinion>) -> bool {
    let mut sides = BTreeMap::<Option<u64>, (usize, usize)>::new();
    for opinion in opinions {
        let (proven, all) = sides.entry(opinion.other_keyspaces).or_default();
        *proven += usize::from(!opinion.is_unproven);
        *all += 1;
    }
    sides.values().max() > sides.get(&None)
}
