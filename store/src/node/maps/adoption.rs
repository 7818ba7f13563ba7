//! Takes a decided map into use.

use std::sync::Arc;
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::{End, Maps, TICK, blocking};
use crate::background::in_turns;
use crate::bug::Bug;
use crate::cluster::identity::{Identity, State};
use crate::cluster::map::ClusterMap;
use crate::cluster::topology::{Topology, name};
use crate::config::{Config, Member};
use crate::mark::Mark;
use crate::node::directory;
use crate::replication::coordinator::Coordinator;
use crate::replication::replica::ReplicaError;

/// How long a map waits for the rewrite of a corrupt table that it must read.
const REWRITE_TIMEOUT: Duration = Duration::from_secs(30);

impl Maps {
    /// Uses a decided map from now on, if it is later than the current one.
    pub(super) async fn adopt(self: &Arc<Self>, map: ClusterMap) {
        let (maps, turn) = (self.clone(), self.adopting.clone().lock_owned().await);
        // The thread holds the lock, so that a caller which times out cannot let a second one start.
        let adopted = blocking(move || {
            let _turn = turn;
            maps.switch_to(map).inspect_err(|error| {
                maps.end(if error.is_corruption() {
                    End::Corrupt
                } else {
                    End::Failed(error.to_string())
                });
            })
        });
        if let Err(why) = adopted.await {
            self.end(End::Failed(why));
        }
    }

    fn switch_to(&self, map: ClusterMap) -> Result<(), ReplicaError> {
        let (epoch, phase) = (map.epoch, map.change.as_ref().map(|it| it.phase.to_string()));
        if epoch <= self.current().epoch || self.volatile().end.is_some() {
            return Ok(());
        }
        if !map.has_member(self.me().as_str()) {
            tracing::info!(epoch, "this node has left the cluster");
            // The next start with this directory is refused.
            if let Err(error) = self.identity.leave(map) {
                tracing::warn!("failed to store that this node has left: {error}");
            }
            self.end(End::Left);
            return Ok(());
        }
        let Coordinator { placement, replica, hints, limits, .. } = &*self.coordinator;
        let keyspaces =
            map.active_keyspaces().or_else(|| self.identity.read(|it| it.keyspaces_with(&map)));
        let keyspaces = keyspaces.expect("each start stores the keyspaces");
        let config = keyspaces.applied_to(&self.file);
        let topology = map.topology(&Topology::of(&config));
        if self.must_reopen(&keyspaces) {
            tracing::warn!(
                epoch,
                "the node reopens its directory to convert it to the cluster's keyspaces"
            );
            self.end(End::Reopen(Box::new(map)));
            return Ok(());
        }
        self.requests.add_keyspaces(config.keyspaces.keys());
        let next = placement.now().after(&config, &topology).expect("names were validated");
        let deadline = Instant::now() + REWRITE_TIMEOUT;
        let ahead = loop {
            match in_turns(|| replica.read_ahead(&next)) {
                Err(error) if error.is_corruption() && Instant::now() < deadline => sleep(TICK),
                ahead => break ahead?,
            }
        };
        self.identity.adopt(map, topology, |identity| {
            self.dial(identity);
            let catch_up = directory::catch_up_since(identity, *limits, &next, replica.age());
            replica.replace_placement(Arc::new(next), catch_up, ahead)?;
            if identity.state == State::Settled {
                // Only addresses have changed, or the direction of a change.
                replica.has_settled();
            }
            if !Bug::HintsNotReaddressed.is_planted() {
                hints.readdress();
            }
            let mut volatile = self.volatile();
            (volatile.adopted, volatile.ballot_ends) = (Some(Instant::now()), None);
            Ok::<_, ReplicaError>(())
        })?;
        Mark::MapChanged.hit();
        tracing::info!(epoch, phase, "adopted the next cluster map");
        Ok(())
    }

    /// Updates the links.
    fn dial(&self, identity: &Identity) {
        let Coordinator { peers, view, .. } = &*self.coordinator;
        let members = dialled_members(&self.file, identity);
        view.set_members(members.iter().map(name));
        peers.set_epoch(identity.epoch());
        peers.set_members(&members).expect("names were validated");
    }
}

/// The live members, each with its address in the `file`, or else in the map.
pub(in crate::node) fn dialled_members(file: &Config, identity: &Identity) -> Vec<Member> {
    let map = identity.map.clone().unwrap_or_else(|| ClusterMap::first(file.members.clone()));
    let live = map.members.iter().filter(|member| !map.dead.contains(&name(member)));
    let with_address = |member: &Member| {
        let listed = file.members.iter().find(|it| it.node == member.node).unwrap_or(member);
        Member { peer: listed.peer, peer_host: listed.peer_host.clone(), ..member.clone() }
    };
    live.map(with_address).collect()
}
