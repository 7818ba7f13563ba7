//! The identity of a data directory: which node it belongs to, and for which keys it holds every
//! acknowledged write.
//!
//! ```yaml
//! # DIR/identity.yaml, written by every start
//! format: 8
//! cluster: demo
//! origin: { id: 6f1c0a93d27be458, founders: 3 }
//! node: n1
//! born: 1766268000000000
//! boot: 1766271600000000
//! state: settled
//! topologies:
//! - members: { n1: 1, n2: 1, n3: 1 }
//!   keyspaces: { default: { n: 1, r: 1, w: 1 }, carts: { n: 3, r: 2, w: 2 } }
//! ```
//!
//! The file is text, so that an operator who renames the cluster can edit it.
//!
//! `topologies` lists those the directory was used with since the cluster was last
//! [settled](State::Settled), the current one last. While there are several, acknowledged writes
//! may still be on nodes that were replicas of their keys in an earlier one.
//!
//! A member that was removed from the cluster must not return with its old directory. Tombstones
//! may have been reaped without asking it, so older values in its directory would bring deleted
//! keys back. So each directory records the [departed](Identity::departed) members, and refuses a
//! node whose directory was created before its departure. A member has departed when the cluster
//! has settled without it; no tombstone is reaped before that. New members learn of departures from
//! the others. The comparison uses the wall clocks of both nodes: a new directory is refused too if
//! its node's clock is behind by more than the time since the departure.
//!
//! This module is pure: the node that owns a directory reads and writes the files.

mod error;
mod file;
mod maps;
mod origin;
mod spare;
mod text;

pub use error::IdentityError;
pub(crate) use file::read_text;
pub use file::{IdentityFile, NAME as FILE_NAME, ReadError};
pub(crate) use spare::read_spare_text;
pub use text::is_corrupt;

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use crate::cluster::agreement::Votes;
use crate::cluster::keyspaces::StoredKeyspaces;
use crate::cluster::map::ClusterMap;
use crate::cluster::origin::Origin;
use crate::cluster::ring::NodeId;
use crate::cluster::roster::{Checkpoint, Roster};
use crate::cluster::topology::{Loss, Topology};

/// The format in which data directories are written.
pub const FORMAT: u32 = 8;

/// The identity of a data directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields of a file")]
pub struct Identity {
    /// The format of the directory.
    pub format: u32,
    /// The name of the cluster it belongs to.
    pub cluster: String,
    /// Which cluster of that name.
    #[serde(default)]
    pub origin: Origin,
    /// The node it belongs to.
    pub node: NodeId,
    /// The number of the node's first start with this directory; 1 if that is unknown.
    #[serde(default = "long_ago")]
    pub born: u64,
    /// The number of the node's last start. It rises with every start, and is the time in
    /// microseconds since 1970 unless the clock was set back.
    pub boot: u64,
    /// How complete the data is known to be.
    #[serde(default)]
    pub state: State,
    /// The topologies it was used with since the cluster was last settled, the current one last.
    #[serde(default)]
    pub topologies: Vec<Topology>,
    /// How often the topology has changed, as far as this node knows: lower than on other members
    /// if this node was down while another topology was in use.
    #[serde(default)]
    pub changes: u64,
    /// Former members, each with the number of the start of a node that settled without it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub departed: BTreeMap<NodeId, u64>,
    /// Set by an operator: data that only departed members held is lost, and the next start must
    /// accept this.
    #[serde(rename = "accept-loss", default, skip_serializing_if = "is_false")]
    pub accept_loss: bool,
    /// The map of the cluster, if it was changed while the cluster worked. Its members count then, and
    /// not those of the configuration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub map: Option<ClusterMap>,
    /// The votes on the next map.
    #[serde(default, skip_serializing_if = "Votes::is_empty")]
    pub votes: Votes,
    /// Whether votes may have been lost. The node then does not vote until it has
    /// [merged](Votes::merge) those of all other members.
    #[serde(default, skip_serializing_if = "is_false")]
    pub abstains: bool,
    /// The keyspaces; `None` until a start has recorded them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keyspaces: Option<StoredKeyspaces>,
    /// How far it has got with removing records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<Checkpoint>,
    /// The checkpoint at which it was copied. Members that only the original has met compare this one,
    /// because the copy may have counted on by itself.
    #[serde(rename = "copied-at", default, skip_serializing_if = "Option::is_none")]
    pub copied_at: Option<Checkpoint>,
    /// Rises with each checkpoint and clean shutdown, in the engine first. Older data files have a lower one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub generation: Option<u64>,
    /// The start before this one, while the directory is trusted to have seen all of them.
    #[serde(skip)]
    pub previous_boot: Option<u64>,
    /// The `ctime` of the lock file in nanoseconds, which reveals a copy of a directory without a
    /// [seal](crate::node::SEAL_FILE).
    #[serde(rename = "lock-ctime", default, skip_serializing_if = "Option::is_none")]
    pub lock_ctime: Option<i64>,
    /// The addresses at which the node has listened for other nodes, the current one last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub addresses: Vec<SocketAddr>,
    /// What the node remembers of the other members.
    #[serde(default, skip_serializing_if = "Roster::is_empty")]
    pub roster: Roster,
    /// Whether the directory began empty and has only had the settings of its file, which may be outdated.
    #[serde(default, skip_serializing_if = "is_false")]
    pub provisional: bool,
    /// Whether the directory is a copy that its cluster has yet to admit. It serves no node and no client.
    #[serde(default, skip_serializing_if = "is_false")]
    pub restored: bool,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde calls it with a reference")]
fn is_false(it: &bool) -> bool {
    !it
}

fn long_ago() -> u64 {
    1
}

/// For which keys a directory holds every acknowledged write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    /// For none: it is new, or replaces a lost one.
    #[default]
    New,
    /// For keys that the node was a replica of in every topology listed.
    Changed,
    /// For all keys that the node is a replica of in the last topology.
    Complete,
    /// As [`State::Complete`], and the same holds for all other members: no node has misplaced
    /// records that may be the only copies.
    Settled,
}

impl Identity {
    /// The identity of a directory that has none yet; `state` is known for the current topology.
    pub fn first(cluster: &str, node: NodeId, state: State, now: Topology) -> Identity {
        let (cluster, topologies) = (cluster.to_owned(), vec![now]);
        let (born, boot, changes, departed) = (long_ago(), 0, 0, BTreeMap::new());
        let accept_loss = false;
        Identity {
            map: None,
            votes: Votes::default(),
            abstains: true,
            keyspaces: None,
            checkpoint: None,
            copied_at: None,
            generation: None,
            previous_boot: None,
            lock_ctime: None,
            addresses: Vec::new(),
            roster: Roster::default(),
            provisional: false,
            restored: false,
            origin: Origin::default(),
            format: FORMAT,
            cluster,
            node,
            born,
            boot,
            state,
            topologies,
            changes,
            departed,
            accept_loss,
        }
    }

    /// Checks that this node of this cluster may use the directory.
    pub fn check(&self, cluster: &str, node: &NodeId) -> Result<(), IdentityError> {
        if self.format > FORMAT {
            return Err(IdentityError::Newer(self.format));
        }
        if self.cluster != cluster || self.node != *node {
            let asked = format!("node `{node}` of cluster `{cluster}`");
            let (node, cluster) = (self.node.clone(), self.cluster.clone());
            return Err(IdentityError::Other { node, cluster, asked });
        }
        Ok(())
    }

    /// Records that the start with the number `boot` uses the directory with the topology `now`.
    /// `is_used` tells whether a keyspace may contain data.
    ///
    /// # Errors
    ///
    /// If so many members were removed that an acknowledged write may have no copy left.
    pub fn enter(
        &mut self,
        now: Topology,
        boot: u64,
        is_used: impl Fn(&str) -> bool,
    ) -> Result<(), IdentityError> {
        let is_changed = self.topologies.last() != Some(&now);
        // A new directory knows of the members that it has not met only from a file, which may be outdated.
        let is_correction = self.is_unproven()
            && self
                .roster
                .members
                .iter()
                .all(|(node, it)| it.boots.is_empty() || now.members.contains_key(node));
        // An accepted loss stays accepted until the topology changes, even if an empty keyspace has
        // data by now.
        if is_changed
            && !self.accept_loss
            && !is_correction
            && let Some(loss) = self.loss(&now, is_used)
        {
            return Err(IdentityError::Irreplaceable(loss));
        }
        if std::mem::take(&mut self.accept_loss) {
            // The other replicas may have newer records than this directory.
            self.state = State::New;
            // Members take it for a new directory, also if it is an old copy.
            (self.checkpoint, self.copied_at) = (None, None);
            self.restored = false;
            self.origin.restored_from = None;
            self.provisional = false;
        }
        self.boot = boot;
        if is_changed {
            self.record(now);
        }
        Ok(())
    }

    /// Records that the directory may lack writes and votes that its node has acknowledged.
    pub fn distrust(&mut self) {
        (self.state, self.abstains, self.previous_boot) = (State::New, true, None);
        self.provisional = false;
    }

    /// Records that the directory has lost records or hints. With sloppy quorums, writes may then have too few
    /// copies until old hints are delivered and all members have exchanged data. *Returns* whether it has any.
    pub fn note_corruption(&mut self) -> bool {
        let has_sloppy_quorums = self.topologies.last().is_some_and(Topology::has_sloppy_quorums);
        if has_sloppy_quorums {
            self.state = self.state.min(State::Complete);
        }
        has_sloppy_quorums
    }

    /// Whether the directory is provisional, and has yet to catch up with the members of its file.
    pub(crate) fn is_unproven(&self) -> bool {
        self.provisional && self.state == State::New
    }

    /// Whether the directory has ever shared a cluster with `node`. Otherwise that is new, or forgotten.
    pub(crate) fn remembers(&self, node: &NodeId) -> bool {
        self.topologies.first().is_some_and(|it| it.members.contains_key(node))
            || self.roster.members.get(node).is_some_and(|it| !it.boots.is_empty())
            || self.departed.contains_key(node)
    }

    /// Records that the topology was changed to `now` while the node worked.
    pub fn adopt(&mut self, now: Topology) {
        if self.topologies.last() != Some(&now) {
            self.record(now);
        }
    }

    fn record(&mut self, now: Topology) {
        self.state = self.state.min(State::Changed);
        self.topologies.push(now);
        self.changes += 1;
    }

    /// Members whose copies of an acknowledged write may have been the only ones. A member that was
    /// removed and added again counts as gone, because it may have returned with an empty
    /// directory.
    pub(crate) fn loss(&self, now: &Topology, is_used: impl Fn(&str) -> bool) -> Option<Loss> {
        let mut stayed = now.clone();
        for earlier in self.topologies.iter().rev() {
            if let Some(loss) = earlier.irreplaceable(&stayed, &is_used) {
                return Some(loss);
            }
            stayed.members.retain(|node, _| earlier.members.contains_key(node));
        }
        None
    }

    /// Whether the directory of `node`, created by the start with the number `born`, is older than
    /// the node's removal from the cluster.
    pub fn is_outdated(&self, node: &NodeId, born: u64) -> bool {
        self.departed.get(node).is_some_and(|departed| born < *departed)
    }

    /// Learns of the topologies that another member has used since the cluster was last settled,
    /// the current one last, and of the number of changes it knows. If that is higher than here,
    /// this node was down while some of these topologies were in use. *Returns* whether it was.
    pub fn learn(&mut self, topologies: &[Topology], changes: u64) -> bool {
        let is_news = topologies.last() == self.topologies.last() && changes > self.changes;
        if is_news {
            self.changes = changes;
            self.topologies = self.topologies.iter().chain(topologies).cloned().collect();
            self.topologies.dedup();
            self.state = self.state.min(State::Changed);
        }
        is_news
    }

    /// The earlier topologies in each of which the directory held every acknowledged write of the
    /// node's keys, as far as they differ from the current one. `None`: the directory was never
    /// complete.
    pub fn earlier(&self) -> Option<&[Topology]> {
        match self.state {
            State::New => None,
            State::Changed => Some(&self.topologies),
            State::Complete | State::Settled => Some(&[]),
        }
    }

    /// Records that the data is more complete `now`, a wall-clock time in microseconds, and drops
    /// history that no longer matters.
    pub fn advance(&mut self, state: State, now: u64) {
        self.state = state;
        if state == State::Settled
            && let Some(last) = self.topologies.pop()
        {
            let members = self.topologies.drain(..).flat_map(|earlier| earlier.members.into_keys());
            let gone = members.filter(|node| !last.members.contains_key(node));
            // A member that joined after this node's start is departed too.
            let since = self.boot.max(now);
            self.departed.extend(gone.map(|node| (node, since)));
            self.topologies.push(last);
        }
    }

    /// Learns of departures, and of the number of changes, from another member.
    pub fn learn_departures(&mut self, departed: BTreeMap<NodeId, u64>, changes: u64) {
        self.changes = self.changes.max(changes);
        for (node, since) in departed {
            let known = self.departed.entry(node).or_default();
            *known = since.max(*known);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::cluster::ring::Sites;
    use crate::cluster::topology::Replication;
    use crate::config::Quorum;
    use crate::replication::version::test_records::node;

    /// Members of weight 1, and one keyspace with W=2 of N=3.
    fn topology<const N: usize>(members: [&str; N]) -> Topology {
        let replication = Replication { n: 3, r: 2.into(), w: 2.into(), quorum: Quorum::Strict };
        Topology {
            members: members.map(|name| (node(name), 1)).into(),
            keyspaces: BTreeMap::from([("a".to_owned(), replication)]),
            other: None,
            dead: BTreeSet::new(),
            sites: Sites::default(),
            ..Topology::default()
        }
    }

    fn identity(state: State) -> Identity {
        Identity::first("demo", node("n1"), state, topology(["n1", "n2", "n3"]))
    }

    fn enter<const N: usize>(identity: &mut Identity, members: [&str; N]) -> Result<(), String> {
        let entered = identity.enter(topology(members), 7, |_| true);
        entered.map_err(|error| error.to_string())
    }

    #[test]
    fn a_directory_of_another_node_cluster_or_time_is_refused_with_what_to_do() {
        let mut identity = identity(State::Settled);
        assert_eq!(identity.check("demo", &node("n1")), Ok(()));
        for (cluster, name) in [("live", "n1"), ("demo", "n2")] {
            let why = identity.check(cluster, &node(name)).unwrap_err().to_string();
            assert!(why.contains("belongs to node `n1` of cluster `demo`"), "{why}");
            assert!(why.contains("give this node its own directory or an empty one"), "{why}");
        }
        identity.format = FORMAT + 1;
        let why = identity.check("demo", &node("n1")).unwrap_err().to_string();
        assert!(why.contains("format 9, and this release knows formats up to 8"), "{why}");
    }

    #[test]
    fn what_a_directory_holds_is_known_of_each_topology_since_the_cluster_was_settled() {
        let mut identity = identity(State::Settled);
        assert_eq!(enter(&mut identity, ["n1", "n2", "n3"]), Ok(()));
        assert_eq!((identity.state, identity.earlier()), (State::Settled, Some(&[][..])));
        for members in [vec!["n1", "n2", "n3", "n4"], vec!["n1", "n2", "n3", "n4", "n5"]] {
            let now = Topology {
                members: members.iter().map(|it| (node(it), 1)).collect(),
                ..topology([])
            };
            identity.enter(now, 7, |_| true).unwrap();
        }
        assert_eq!((identity.state, identity.earlier().unwrap().len()), (State::Changed, 3));
        identity.advance(State::Complete, 0);
        assert_eq!((identity.earlier(), identity.topologies.len()), (Some(&[][..]), 3));
        identity.advance(State::Settled, 0);
        assert_eq!(identity.topologies.len(), 1);
    }

    #[test]
    fn a_new_directory_is_complete_in_no_topology_however_often_it_is_started() {
        let mut identity = identity(State::New);
        assert_eq!(enter(&mut identity, ["n1", "n2", "n3", "n4"]), Ok(()));
        assert_eq!((identity.state, identity.earlier()), (State::New, None));
    }

    #[test]
    fn members_may_go_one_by_one_and_not_together_before_the_cluster_has_settled() {
        let mut settled = identity(State::Settled);
        let why = enter(&mut settled, ["n3", "n4", "n5"]).unwrap_err();
        assert!(why.contains("n1, n2, of keyspace `a` with w=2"), "{why}");
        let mut directory = identity(State::Settled);
        assert_eq!(enter(&mut directory, ["n4", "n2", "n3"]), Ok(()));
        directory.advance(State::Complete, 0);
        let hasty = enter(&mut directory.clone(), ["n4", "n5", "n3"]).unwrap_err();
        assert!(hasty.contains("may hold the only copies"), "{hasty}");
        directory.advance(State::Settled, 0);
        assert_eq!(enter(&mut directory, ["n4", "n5", "n3"]), Ok(()));
    }

    #[test]
    fn a_member_that_was_taken_out_and_is_back_brings_no_copies() {
        let mut directory = identity(State::Settled);
        assert_eq!(enter(&mut directory, ["n2", "n3", "n4"]), Ok(()));
        let why = enter(&mut directory, ["n1", "n3", "n4"]).unwrap_err();
        assert!(why.contains("n1, n2, of keyspace `a` with w=2"), "{why}");
        assert_eq!(enter(&mut directory, ["n1", "n2", "n3", "n4"]), Ok(()));
    }

    #[test]
    fn a_new_directory_may_drop_members_that_it_has_never_met() {
        let mut new = Identity { provisional: true, ..identity(State::New) };
        assert_eq!(enter(&mut new.clone(), ["n1", "n4", "n5"]), Ok(()));
        new.roster.members.entry(node("n2")).or_default().boots.push(1);
        assert!(enter(&mut new, ["n1", "n4", "n5"]).is_err());
    }

    #[test]
    fn a_keyspace_in_which_nothing_is_kept_holds_nobody_back() {
        let mut identity = identity(State::Settled);
        assert_eq!(identity.enter(topology(["n3", "n4", "n5"]), 7, |_| false), Ok(()));
        assert_eq!(
            enter(&mut identity, ["n3", "n4", "n5"]),
            Ok(()),
            "also once the keyspace has data"
        );
    }

    #[test]
    fn a_member_that_comes_back_with_the_directory_it_left_with_is_refused() {
        let mut identity = identity(State::Settled);
        enter(&mut identity, ["n1", "n2"]).unwrap();
        identity.advance(State::Settled, 0);
        enter(&mut identity, ["n1", "n2", "n3"]).unwrap();
        assert!(identity.is_outdated(&node("n3"), 6));
        assert!(!identity.is_outdated(&node("n3"), 7), "the directory is new");
        assert!(!identity.is_outdated(&node("n2"), 1), "n2 was never removed");
        let mut later = Identity::first("demo", node("n4"), State::New, topology(["n4"]));
        later.learn_departures(identity.departed, identity.changes);
        assert!(later.is_outdated(&node("n3"), 6), "a new member must learn of the departure");
    }

    #[test]
    fn a_member_that_is_left_out_by_mistake_has_not_departed() {
        let mut identity = identity(State::Settled);
        enter(&mut identity, ["n1", "n2"]).unwrap();
        enter(&mut identity, ["n1", "n2", "n3"]).unwrap();
        assert!(!identity.is_outdated(&node("n3"), 1), "the cluster has not settled without n3");
    }

    #[test]
    fn a_node_that_slept_through_a_change_learns_of_it() {
        let (all, few) = (topology(["n1", "n2", "n3", "n4"]), topology(["n1", "n2", "n3"]));
        let mut slept = Identity::first("demo", node("n4"), State::Settled, all.clone());
        assert!(!slept.learn(&[few.clone(), all.clone()], 0), "the other member has settled since");
        assert!(
            !slept.learn(&[all.clone(), few.clone()], 1),
            "the other member has another topology"
        );
        assert!(slept.learn(&[all.clone(), few.clone(), all.clone()], 2));
        assert!(
            !slept.learn(&[all.clone(), few.clone(), all.clone()], 2),
            "the change is known already"
        );
        assert_eq!(
            (slept.state, slept.earlier()),
            (State::Changed, Some(&[all.clone(), few, all][..]))
        );
    }

    #[test]
    fn an_operator_may_accept_a_loss_once_and_the_lost_do_not_come_back() {
        let text =
            serde_yaml::to_string(&identity(State::Settled)).unwrap() + "accept-loss: true\n";
        let mut identity: Identity = serde_yaml::from_str(&text).unwrap();
        assert_eq!(enter(&mut identity, ["n3", "n4", "n5"]), Ok(()));
        assert_eq!((identity.state, identity.earlier()), (State::New, None));
        assert!(
            enter(&mut identity.clone(), ["n5", "n6", "n7"]).is_err(),
            "only one loss was accepted"
        );
        identity.advance(State::Settled, 0);
        assert!(identity.is_outdated(&node("n2"), 6));
    }
}
