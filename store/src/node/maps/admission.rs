//! Decides which nodes may connect, and which may join.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::dissent::Opinion;
use super::protection::UNPROTECTED;
use super::{Maps, introduction, text};
use crate::cluster::identity::Identity;
use crate::cluster::map::{ClusterMap, Wish};
use crate::cluster::ring::NodeId;
use crate::cluster::topology::name;
use crate::config::Member;
use crate::node::gate::UNIDENTIFIED;
use crate::node::join::ClusterState;
use crate::node::warnings;
use crate::peer::frame::{DUPLICATE, Hello, NOT_YET, OUTDATED};
use crate::peer::message::{Ask, Introduction, Ping};

/// Timeout for the answer of a running process whose name another one claims. The other waits a little longer.
const PING_TIMEOUT: Duration = Duration::from_millis(300);

pub(in crate::node) const OTHER_KEYSPACES: &str = "its keyspaces have other names or settings; copy those of `schism store keyspace list` into its file";

const OLD_COPY: &str = "its data directory is an old copy, and would bring back keys that were deleted since. \
    Start it with an empty directory, which the other replicas fill. To keep its records all the same, run \
    `schism store recover`";

impl Maps {
    /// Returns why a member must not connect, or else records its introduction.
    /// `delay` is the refusal that is due if there is no other.
    pub(in crate::node) fn vet(&self, hello: &Hello, delay: Option<String>) -> Option<String> {
        let from = NodeId::new(&hello.from).ok()?;
        let Some(introduction) = &hello.introduction else {
            return Some(UNIDENTIFIED.to_owned());
        };
        if self.is_open_newcomer(&from, introduction)
            || self.end_if_unprotected(&from, introduction)
        {
            return Some(UNPROTECTED.to_owned());
        }
        if self.is_old_copy(&from, introduction) {
            // Not final, because later reports may overtake a handshake. The node ends once it is dialled.
            return Some(OLD_COPY.to_owned());
        }
        let has_forgotten = self.has_forgotten(&from, introduction);
        let own = self.identity.read(|it| it.copied_at.filter(|_| has_forgotten).or(it.checkpoint));
        if own.is_some_and(|own| own.is_behind(&introduction.your_checkpoints)) {
            self.coordinator.peers.declare_outdated(OLD_COPY.to_owned());
            return Some(OLD_COPY.to_owned());
        }
        let address =
            self.volatile().roster.members.get(&from).and_then(|it| it.addresses.last().copied());
        let has_moved = address.zip(introduction.peer()).is_some_and(|(known, new)| known != new);
        if has_moved && self.coordinator.peers.is_connected(&from) {
            return Some(duplicate(&from));
        }
        let differs = self.identity.read(|it| has_other_keyspaces(it, hello.epoch, introduction));
        let other_keyspaces = differs.then_some(introduction.keyspaces);
        self.record_opinion(
            &from,
            Opinion { other_keyspaces, is_unproven: introduction.is_unproven },
        );
        if differs {
            return Some(format!(
                "`{from}` and `{}` run with different keyspaces: compare `schism store keyspace list` of both, \
                 and restart the wrong one with a corrected file",
                self.me()
            ));
        }
        if delay.is_some() {
            // Copies of different ages must find out who the members are.
            self.note_later_map(hello);
            return delay;
        }
        self.record_introduction(&from, introduction);
        if let Some(node) = self.rolled_back(&from, introduction) {
            return Some(format!(
                "`{node}` has run with another directory since, and connects once it has noticed that"
            ));
        }
        self.confirm_settings(hello.epoch);
        None
    }

    /// Returns the side of a handshake that must not count in quorums before it distrusts its directory.
    fn rolled_back<'a>(&'a self, from: &'a NodeId, other: &Introduction) -> Option<&'a NodeId> {
        let own = self.identity.read(|it| introduction(it, from.as_str()));
        let has_forgotten = own.previous_boot.is_some()
            && self.identity.map().is_none()
            && self.has_forgotten(from, other);
        if has_forgotten || own.has_missed(&other.your_boots) {
            self.volatile().is_rolled_back = true;
            return Some(self.me());
        }
        other.has_missed(&own.your_boots).then_some(from)
    }

    fn is_old_copy(&self, node: &NodeId, introduction: &Introduction) -> bool {
        let volatile = self.volatile();
        let history = volatile.roster.members.get(node);
        history
            .zip(introduction.checkpoint)
            .is_some_and(|(history, it)| it.is_behind(&history.checkpoints))
    }

    /// Tells a node that is not connected the state of the cluster, or why it must not start.
    pub(in crate::node) async fn answer_query(&self, hello: &Hello) -> Result<String, String> {
        let map = self.identity.map();
        let introduction = hello.introduction.as_ref().ok_or(UNIDENTIFIED)?;
        let from = NodeId::new(&hello.from).map_err(|error| error.to_string())?;
        // A node that has no boot number yet does not listen either, so any answer is from another process.
        let ping =
            self.coordinator.peers.call(&from, Ask::Ping(Ping {}), Instant::now() + PING_TIMEOUT);
        if introduction.boot == 0 && ping.await.is_ok() {
            return Err(duplicate(&from));
        }
        if self.is_old_copy(&from, introduction) {
            return Err(format!("{OUTDATED}{OLD_COPY}"));
        }
        if self.is_open_newcomer(&from, introduction) {
            return Err(format!("{OUTDATED}{UNPROTECTED}"));
        }
        let (keyspaces, topology) = (self.keyspaces(), self.identity.topology().digest());
        let is_unproven = self.identity.read(Identity::is_unproven);
        let denies_membership = !self.coordinator.peers.has(&hello.from);
        let credentials = self.gate.credentials(&hello.from);
        Ok(text(&ClusterState {
            map,
            keyspaces,
            topology,
            is_unproven,
            denies_membership,
            credentials,
        }))
    }

    /// Lets the sender of `hello` join. Returns the map with it, as YAML.
    pub(in crate::node) async fn admit(self: &Arc<Self>, hello: &Hello) -> Result<String, String> {
        let entry = hello.joins.as_deref().unwrap_or_default();
        let member: Member = crate::yaml::parse(entry).map_err(|error| error.to_string())?;
        NodeId::new(&member.node).map_err(|error| error.to_string())?;
        // A certificate proves only the name in the handshake.
        if member.node != hello.from {
            return Err(format!("`{}` cannot join as `{}`", hello.from, member.node));
        }
        let introduction = hello.introduction.as_ref().ok_or(UNIDENTIFIED)?;
        if self.may_be_more_open(introduction) {
            return Err(UNPROTECTED.to_owned());
        }
        let current = self.current();
        if introduction.keyspaces != self.keyspaces().digest() {
            return Err(OTHER_KEYSPACES.to_owned());
        }
        if has_joined(&current, &member) {
            // The answer to an earlier request was lost, or the member has lost its disk since.
            return Ok(text(&current));
        }
        let _turn =
            self.admitting.try_lock().map_err(|_| format!("{NOT_YET}a join is being decided"))?;
        let wish = match &hello.replaces {
            None => Wish::Join(member.clone()),
            Some(dead) => {
                Wish::Replace(NodeId::new(dead).map_err(|it| it.to_string())?, member.clone())
            }
        };
        match self.change(wish, hello.accepts_loss).await {
            Ok(map) => {
                if current.members.len() == 1 {
                    warnings::log_growth(&self.keyspaces());
                }
                Ok(text(&map))
            }
            // Its request to another member may have been decided meanwhile.
            Err(error) if error.may_pass() || has_joined(&self.current(), &member) => {
                Err(format!("{NOT_YET}{error}"))
            }
            Err(error) => Err(error.to_string()),
        }
    }
}

/// Whether `map` has a live member with the name and the addresses of `member`.
pub(in crate::node) fn has_joined(map: &ClusterMap, member: &Member) -> bool {
    let is_same = |it: &Member| {
        it.node == member.node
            && it.client_address() == member.client_address()
            && it.peer_address() == member.peer_address()
    };
    map.members.iter().any(is_same) && !map.dead.contains(&name(member))
}

/// Whether a member with the map of `epoch` has other keyspaces, and no later map can explain that.
fn has_other_keyspaces(own: &Identity, epoch: u64, other: &Introduction) -> bool {
    let has_changed_online = own.map.as_ref().is_some_and(|map| map.keyspaces.is_some());
    let must_agree = epoch == own.epoch() || (epoch < own.epoch() && !has_changed_online);
    must_agree && own.keyspaces.as_ref().is_some_and(|it| it.current.digest() != other.keyspaces)
}

fn duplicate(node: &NodeId) -> String {
    format!(
        "{DUPLICATE}`{node}` is a member already, and is running. Stop that process to move the member; or \
         add this node under a new name, with an empty directory and `join: true`"
    )
}
