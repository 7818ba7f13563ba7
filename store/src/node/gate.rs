//! Checks the [origin](crate::cluster::origin) of the other node in every handshake, as the dialler and as
//! the listener, before anything else that it says has an effect.
//!
//! A handshake must not wait for an fsync. If one side has to store something first, it is refused with
//! [`NOT_YET`], and a later dial succeeds.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use tokio::sync::Notify;

use super::maps::dialled_members;
use crate::bug::Bug;
use crate::clock::Clock;
use crate::cluster::identity::{Identity, IdentityFile};
use crate::cluster::origin::contacts::Contacts;
use crate::cluster::origin::credentials::Relation;
use crate::cluster::origin::{Credentials, Origin};
use crate::cluster::ring::NodeId;
use crate::config::Config;
use crate::peer::frame::{Hello, NOT_YET, OUTDATED, Welcome};

/// The refusal of a listener that has no other objection. A restored dialler counts it as an approval.
const NOT_ADMITTED: &str = "NOTYET a restored data directory has yet to be admitted";

/// The refusal of a node that does not say which cluster its directory belongs to.
pub(super) const UNIDENTIFIED: &str = "the handshake does not identify a data directory";

const FROM_OLD_COPY: &str = "its data directory is an old copy, or was filled from one, and would bring back \
    keys that were deleted since. Stop all such nodes, and start them with empty directories. To keep their \
    records all the same, run `schism store recover`";

/// The checks of one start of a node.
pub(super) struct Gate {
    config: Config,
    /// Links end some time after their node, so they must not keep its directory open.
    identity: Weak<IdentityFile>,
    clock: Arc<dyn Clock>,
    /// Its lock is taken after that of the identity.
    state: Mutex<GateState>,
    /// Notified when the node may have to store something, or to end.
    pub(super) news: Notify,
}

#[derive(Default)]
struct GateState {
    contacts: Contacts,
    adoption: Option<Adoption>,
    /// Why this node must end.
    expulsion: Option<String>,
}

/// A change of this directory's origin that has yet to be stored.
#[derive(Clone)]
pub(super) struct Adoption {
    pub(super) from: Origin,
    pub(super) to: Origin,
}

impl Gate {
    pub(super) fn new(
        config: &Config,
        identity: &Arc<IdentityFile>,
        clock: Arc<dyn Clock>,
    ) -> Gate {
        Gate {
            config: config.clone(),
            identity: Arc::downgrade(identity),
            clock,
            state: Mutex::default(),
            news: Notify::new(),
        }
    }

    fn state(&self) -> MutexGuard<'_, GateState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// This node's credentials for the node `to`; `None` if that is no name, or this node has closed.
    pub(super) fn credentials(&self, to: &str) -> Option<Credentials> {
        let to = NodeId::new(to).ok()?;
        self.identity.upgrade()?.read(|identity| {
            let mut credentials = Credentials::of(identity, &to, self.clock.micros());
            credentials.may_rejoin &= !self.config.is_new_cluster;
            if !credentials.is_established {
                let mut members = possible_members(&self.config, identity);
                members.remove(to.as_str());
                credentials.defers_to = self.state().contacts.defers_to(&members);
            }
            Some(credentials)
        })
    }

    /// Compares this directory with that of `node`, and records nothing.
    pub(super) fn relation_to(&self, node: &str, other: &Credentials) -> Option<Relation> {
        Some(self.credentials(node)?.relation_to(other))
    }

    /// Checks a dialler. Returns the refusal that is due if it passes all other checks.
    ///
    /// # Errors
    ///
    /// If it has no credentials, belongs to another cluster, or has the records of an old copy.
    pub(super) fn check_hello(&self, hello: &Hello) -> Result<Option<String>, String> {
        let own = self.credentials(&hello.from).ok_or("this is no name of a node")?;
        let other = hello.credentials().ok_or(UNIDENTIFIED)?;
        // A stranger without a later map is no member until the operator lists it.
        let epoch = self.identity.upgrade().map_or(0, |it| it.read(Identity::epoch));
        let has_later_map = hello.epoch > epoch;
        let relation = self.compare(&hello.from, &own, other)?;
        if self.outdates_source_of(other) {
            return Err(format!("{OUTDATED}{FROM_OLD_COPY}"));
        }
        if relation == Relation::Follows
            && !own.lists_you
            && has_later_map
            && self.may_follow_stranger(other)
        {
            self.request_adoption(&own, other);
        }
        Ok(delay(relation, &own, other))
    }

    /// Whether every member that this node lists has shown that it knows of no other cluster, or has left the
    /// stranger's. Until then one of them may know the real cluster, and the stranger may be a leftover.
    fn may_follow_stranger(&self, stranger: &Credentials) -> bool {
        let Some(identity) = self.identity.upgrade() else { return false };
        let members = identity.read(|it| possible_members(&self.config, it));
        let agrees = |member: &String| {
            matches!(self.current_relation(member), Some(Relation::Same | Relation::Leads))
                || stranger.has_seen_leave(member)
        };
        members.iter().all(agrees) || Bug::StrangerCapturesDisk.is_planted()
    }

    /// Compares this directory, as it is now, with that of `node` at its last handshake.
    pub(super) fn current_relation(&self, node: &str) -> Option<Relation> {
        let other = self.state().contacts.last(node).cloned()?;
        self.relation_to(node, &other)
    }

    /// Returns why this node must not use a connection that it has dialled to `node`.
    pub(super) fn check_welcome(&self, node: &str, welcome: &Welcome) -> Option<String> {
        let Some(own) = self.credentials(node) else { return Some(NOT_YET.to_owned()) };
        let refusal = welcome.refusal();
        let Some(other) = &welcome.credentials else {
            return Some(refusal.unwrap_or_else(|| UNIDENTIFIED.to_owned()));
        };
        let delay = match self.compare(node, &own, other) {
            Ok(relation) => delay(relation, &own, other),
            Err(foreign) => return Some(foreign),
        };
        if self.outdates_source_of(other) {
            return Some(FROM_OLD_COPY.to_owned());
        }
        if refusal.as_ref().is_some_and(|it| it.starts_with(NOT_YET))
            && let Some(member) = self.awaited_partner(&own)
        {
            return Some(format!(
                "this new data directory has taken writes with `{member}`, and joins a cluster only together \
                 with that node: start it, or empty this directory if it belongs to another cluster"
            ));
        }
        if own.is_restored && refusal.as_ref().is_none_or(|it| it == NOT_ADMITTED) {
            self.state().contacts.record_approval(node, other);
            self.news.notify_one();
        }
        refusal.or(delay)
    }

    /// Records a handshake with `node`, and returns an error if that belongs to another cluster.
    fn compare(
        &self,
        node: &str,
        own: &Credentials,
        other: &Credentials,
    ) -> Result<Relation, String> {
        let relation = own.relation_to(other);
        let members = self.identity.upgrade().map_or(0, |it| it.topology().members.len());
        // A copy has no followers before it is admitted, because it may be the foreign one.
        if relation == Relation::Follows && own.lists_you && other.lists_you && !other.is_restored {
            self.request_adoption(own, other);
        }
        let mut state = self.state();
        let was_foreign = state.contacts.is_foreign(node);
        state.contacts.record(node, other, relation);
        if relation != Relation::Foreign {
            return Ok(relation);
        }
        let refusal = describe_foreign(&self.config.node, &own.origin, node, &other.origin);
        if !own.lists_you && !was_foreign {
            // The link to a member logs its own refusals.
            tracing::warn!("refused: {refusal}");
        }
        if own.lists_you && state.contacts.is_outnumbered(members) {
            state.expulsion = Some(refusal.clone());
            self.news.notify_one();
        }
        Err(refusal)
    }

    fn outdates_source_of(&self, other: &Credentials) -> bool {
        self.identity.upgrade().is_some_and(|it| it.read(|it| it.outdates_source_of(other)))
    }

    /// A member with which this blank directory has taken writes, and that has not shown itself related. Only
    /// that member can tell two replaced disks from two nodes of a cluster that never was complete.
    fn awaited_partner(&self, own: &Credentials) -> Option<NodeId> {
        let identity =
            self.identity.upgrade().filter(|_| own.origin.is_blank() && own.has_records)?;
        identity.read(|it| {
            it.met_members().find(|it| !self.state().contacts.is_related(it.as_str())).cloned()
        })
    }

    fn request_adoption(&self, own: &Credentials, other: &Credentials) {
        if self.awaited_partner(own).is_some() {
            return;
        }
        let adoption =
            Adoption { from: own.origin.clone(), to: own.origin.adopting(&other.origin) };
        self.state().adoption.get_or_insert(adoption);
        self.news.notify_one();
    }

    /// The change that a handshake has asked for, unless the `current` origin has overtaken it.
    pub(super) fn adoption_from(&self, current: &Origin) -> Option<Adoption> {
        let adoption = &mut self.state().adoption;
        adoption.take_if(|it| it.from != *current);
        adoption.clone()
    }

    /// Why this node must end, if most members belong to another cluster.
    pub(super) fn expulsion(&self) -> Option<String> {
        self.state().expulsion.clone()
    }

    /// Whether `node` belonged to another cluster at its last handshake.
    pub(super) fn is_foreign(&self, node: &NodeId) -> bool {
        self.state().contacts.is_foreign(node.as_str())
    }

    /// See [`Contacts::has_witness`].
    pub(super) fn has_witness(&self) -> bool {
        self.state().contacts.has_witness()
    }

    /// The nodes that have yet to approve the restored directory of `identity`.
    pub(super) fn missing_approvals(&self, identity: &Identity) -> BTreeSet<String> {
        let members = possible_members(&self.config, identity);
        self.state().contacts.missing_approvals(&members, |node| has_left(identity, node))
    }
}

/// Returns why two nodes of one cluster cannot connect yet.
fn delay(relation: Relation, own: &Credentials, other: &Credentials) -> Option<String> {
    if own.is_restored || other.is_restored {
        return Some(NOT_ADMITTED.to_owned());
    }
    (relation != Relation::Same).then(|| format!("{NOT_YET}a node has yet to store the cluster ID"))
}

/// The other live members of the map, and those of the file, which may be newer than a restored map.
pub(super) fn possible_members(config: &Config, identity: &Identity) -> BTreeSet<String> {
    let listed = config.members.iter().map(|it| it.node.clone());
    let listed = listed.filter(|node| !has_left(identity, node));
    let dialled = dialled_members(config, identity).into_iter().map(|it| it.node);
    dialled.chain(listed).filter(|node| *node != config.node).collect()
}

fn has_left(identity: &Identity, node: &str) -> bool {
    let dead = identity.map.iter().flat_map(|map| &map.dead);
    identity.departed.keys().chain(dead).any(|it| it.as_str() == node)
}

/// The refusal between the node `me` and a `node` of another cluster.
pub(super) fn describe_foreign(me: &str, own: &Origin, node: &str, other: &Origin) -> String {
    format!(
        "the data directory of `{me}` ({}) belongs to another cluster than that of `{node}` ({}). Stop the \
         node that has the wrong one, and start it with its own directory or an empty one",
        own.describe(),
        other.describe()
    )
}
