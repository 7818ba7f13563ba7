//! Adds, alters and drops keyspaces in a running cluster. The steps are those of [`KeyspaceChange`].

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde_yaml::Mapping;

use super::{ChangeError, Maps, blocking, text};
use crate::cluster::keyspaces::Keyspaces;
use crate::cluster::map::{ClusterMap, KeyspaceChange, Phase, Wish};
use crate::cluster::topology::{DEFAULT_KEYSPACE, Fence, Replication};
use crate::config::{Keyspace, Level, Policy, Quorum};
use crate::node::check;
use crate::operation::has_expired;
use crate::peer::message::TellMap;
use crate::replication::coordinator::Coordinator;
use crate::replication::replica::ReplicaError;
use crate::replication::version::Encoded;

/// Timeout for a member to read or purge a whole keyspace.
const SCAN_TIMEOUT: Duration = Duration::from_hours(1);
/// How many bytes of a key an error shows.
const KEY_BYTES_SHOWN: usize = 80;

impl Maps {
    /// The keyspaces of the cluster, as of the last complete change.
    pub(in crate::node) fn keyspaces(&self) -> Keyspaces {
        self.identity
            .read(|it| it.keyspaces.clone())
            .expect("each start stores the keyspaces")
            .current
    }

    pub(super) fn add_keyspace(&self, name: &str, settings: &str) -> Result<Wish, ChangeError> {
        let from = self.keyspaces();
        if let Some(known) = from.get(name) {
            return invalid(format!("keyspace `{name}` exists already, as {known}"));
        }
        let to = from.clone().with(name, Some(parse(settings)?));
        Ok(Wish::Keyspaces(KeyspaceChange::new(from, to)))
    }

    /// Begins to alter a keyspace. If it has values, they are converted where that is possible.
    pub(super) async fn alter_keyspace(
        self: &Arc<Self>,
        name: &str,
        settings: &str,
    ) -> Result<ClusterMap, ChangeError> {
        let change = self.alteration(name, settings)?;
        match (self.change(Wish::Keyspaces(change.clone()), false).await, change.into_conversion())
        {
            (Err(ChangeError::NotEmpty(_)), Some(conversion)) => {
                self.change(Wish::Keyspaces(conversion), false).await
            }
            (result, _) => result,
        }
    }

    fn alteration(&self, name: &str, settings: &str) -> Result<KeyspaceChange, ChangeError> {
        let (from, changes) = (self.keyspaces(), parse::<Mapping>(settings)?);
        let old = existing(&from, name)?;
        let sets_quorums = ["r", "w", "quorum"].iter().any(|key| changes.contains_key(key));
        let mut fields: Mapping = parse(&text(old))?;
        fields.extend(changes);
        let mut new: Keyspace = parse(&text(&fields))?;
        if new.policy == Policy::Consensus
            && !sets_quorums
            && (old.policy, old.n) != (new.policy, new.n)
        {
            let majority = |level: Level| {
                if level.of(new.n) == Level::Quorum.of(new.n) { level } else { Level::Quorum }
            };
            new =
                Keyspace { r: majority(new.r), w: majority(new.w), quorum: Quorum::Strict, ..new };
        }
        let topology = self.identity.topology();
        let overlaps =
            |it: &Keyspace| Replication::from(it).is_consistent(&topology.replicas(it.n));
        if new == *old {
            return invalid(format!("keyspace `{name}` is {old} already"));
        }
        if overlaps(old) && !overlaps(&new) && !sets_quorums {
            return invalid(format!(
                "the quorums of {new} would not overlap: give r and w too, such as QUORUM"
            ));
        }
        Ok(KeyspaceChange::new(from.clone(), from.with(name, Some(new))))
    }

    pub(super) fn drop_keyspace(&self, name: &str, accept_loss: bool) -> Result<Wish, ChangeError> {
        let from = self.keyspaces();
        existing(&from, name)?;
        if name == DEFAULT_KEYSPACE {
            return invalid(format!("keyspace `{name}` cannot be dropped"));
        }
        Ok(Wish::Keyspaces(KeyspaceChange {
            accept_loss,
            ..KeyspaceChange::new(from.clone(), from.with(name, None))
        }))
    }

    /// Begins the change to the keyspaces of this node's file, once all members run with the same edit.
    pub(super) async fn apply_edited_files(
        self: &Arc<Self>,
        map: &ClusterMap,
    ) -> Result<(), ChangeError> {
        let edit = self.identity.read(|it| it.keyspaces.as_ref()?.pending_edit.clone());
        let Some(edit) = edit.filter(|_| self.is_my_turn(map, Duration::ZERO)) else {
            return Ok(());
        };
        if !self.all_report(|status| status.pending_edit == Some(edit.digest())) {
            return Ok(());
        }
        let change = KeyspaceChange::new(self.keyspaces(), edit);
        match self.change(Wish::Keyspaces(change), false).await {
            Err(error) if error.may_pass() => return Err(error),
            Err(error) => {
                tracing::warn!("failed to apply the keyspaces of the edited files: {error}");
            }
            Ok(_) => tracing::info!(
                "all members run with the same edit of the keyspaces, which is applied now"
            ),
        }
        // One attempt only, or it would begin again after a cancellation.
        let done = self
            .update_identity(|it| it.keyspaces.iter_mut().for_each(|it| it.pending_edit = None));
        done.await.map_err(ChangeError::Storage)
    }

    /// Refuses invalid settings, and a change that would make values unreadable.
    pub(super) async fn check_keyspace_change(
        self: &Arc<Self>,
        change: &KeyspaceChange,
    ) -> Result<(), ChangeError> {
        if change.from != self.keyspaces() {
            return Err(ChangeError::Overtaken);
        }
        check::keyspaces_of(&change.to.applied_to(&self.file), self.current().members)
            .or_else(|error| invalid(error.0.join("; ")))?;
        if change.accept_loss { Ok(()) } else { self.require_empty(change.incompatible()).await }
    }

    /// Before the step after `map`: has all members confirm that the closed keyspaces are empty. Returns
    /// the map that cancels the change if a value was written just before they closed.
    pub(super) async fn cancel_unless_empty(
        self: &Arc<Self>,
        map: &ClusterMap,
    ) -> Result<Option<ClusterMap>, ChangeError> {
        let Some((change, keyspaces)) = map.change.as_ref().zip(map.keyspace_change()) else {
            return Ok(None);
        };
        let is_before_purge = change.phase == Phase::Copy && !keyspaces.accept_loss;
        let names = if is_before_purge { keyspaces.incompatible() } else { change.purged() };
        match self.require_empty(names).await {
            Err(error @ ChangeError::NotEmpty(_)) => {
                tracing::warn!("the change of keyspaces is cancelled: {error}");
                Ok(Some(map.cancel(BTreeSet::new(), &self.identity.topology())?))
            }
            result => result.map(|()| None),
        }
    }

    async fn require_empty(self: &Arc<Self>, names: BTreeSet<String>) -> Result<(), ChangeError> {
        if names.is_empty() {
            return Ok(());
        }
        let names = Vec::from_iter(names);
        let request = TellMap { must_be_empty: names.clone(), ..TellMap::default() };
        let others = self.exchange_with(self.coordinator.peers.nodes(), request, SCAN_TIMEOUT);
        let (own, others) = tokio::join!(self.find_value(names), others);
        let mut found = own?;
        for (node, answer) in others {
            found = found.or(answer.map_err(|_| ChangeError::Away(node))?.found_key);
        }
        found.map_or(Ok(()), |key| Err(ChangeError::NotEmpty(key)))
    }

    /// See [`TellMap::must_be_empty`].
    pub(super) async fn find_value(
        self: &Arc<Self>,
        names: Vec<String>,
    ) -> Result<Option<String>, ChangeError> {
        for name in names {
            self.purge().await?;
            let replica = self.coordinator.replica.clone();
            let now_ms = replica.now_ms();
            let is_live =
                move |it: &Encoded| it.has_value() && !has_expired(it.expires_ms(), now_ms);
            let found = blocking(move || replica.find_key(&name, is_live)).await;
            if let Some(key) = found.map_err(ChangeError::Storage)? {
                return Ok(Some(key[..key.len().min(KEY_BYTES_SHOWN)].escape_ascii().to_string()));
            }
        }
        Ok(None)
    }

    /// Deletes the records and hints of the keyspaces that the current map purges, durably.
    pub(super) async fn purge(self: &Arc<Self>) -> Result<(), ChangeError> {
        // With a later map, the same keys may get new values.
        let (maps, turn) = (self.clone(), self.adopting.clone().lock_owned().await);
        let (placement, epoch) = (self.coordinator.placement.now(), self.current().epoch);
        if !placement.fences().values().any(|fence| *fence == Fence::Purging) {
            return Ok(());
        }
        let purge = move || {
            let (_turn, Coordinator { replica, hints, .. }) = (turn, &*maps.coordinator);
            hints.discard(|hint| placement.fence(&hint.key).is_some());
            if maps.volatile().purged_epoch != epoch {
                replica.purge()?;
                maps.volatile().purged_epoch = epoch;
            }
            maps.identity.sync_data().map_err(ReplicaError::from)
        };
        blocking(purge).await.map_err(ChangeError::Storage)
    }
}

fn existing<'a>(keyspaces: &'a Keyspaces, name: &str) -> Result<&'a Keyspace, ChangeError> {
    let unknown = || format!("there is no keyspace {name:?}: see `schism store keyspace list`");
    keyspaces.get(name).ok_or_else(|| ChangeError::Invalid(unknown()))
}

fn parse<T: serde::de::DeserializeOwned>(settings: &str) -> Result<T, ChangeError> {
    crate::yaml::parse(settings)
        .or_else(|error| invalid(format!("invalid settings of a keyspace: {error}")))
}

fn invalid<T>(why: String) -> Result<T, ChangeError> {
    Err(ChangeError::Invalid(why))
}
