//! Which settings keyspaces have in each step of their change.
//!
//! A change of `n` is a change of replica sets. A keyspace that is added or dropped is closed in `copy`,
//! emptied in `switch`, and gets its new settings in `leave`, so that no node stores a record under the new
//! settings while another has one under the old.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Change, ClusterMap, Phase};
use crate::cluster::keyspaces::Keyspaces;
use crate::cluster::topology::{Fence, replicas, sites};
use crate::config::{Keyspace, Level, Policy, Quorum, overlap};

/// A change of keyspaces.
///
/// ```text
/// phase    other n, r, w or quorum                   added, dropped, or another policy
/// copy     old reads; writes have a quorum of both   closed; cancelled if it has values
/// switch   new reads; writes have a quorum of both   closed; its records and hints are deleted
/// leave    new settings                              closed; new settings
/// ```
///
/// So no node stores a record by the new settings while another still has one by the old.
///
/// A [conversion](KeyspaceChange::converts) follows the first column under the old policy, which puts every
/// acknowledged write on a majority. The keyspace is closed from `switch` on, and converted in `leave`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub struct KeyspaceChange {
    /// All keyspaces before the change.
    pub from: Keyspaces,
    /// All keyspaces after it.
    pub to: Keyspaces,
    /// Whether values may be deleted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accept_loss: bool,
    /// Whether the records are converted to `consensus` instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub converts: bool,
}

impl KeyspaceChange {
    /// Returns a change that deletes no value.
    pub fn new(from: Keyspaces, to: Keyspaces) -> KeyspaceChange {
        KeyspaceChange { from, to, accept_loss: false, converts: false }
    }

    /// The keyspaces that must be empty before they get their new settings.
    pub(crate) fn incompatible(&self) -> BTreeSet<String> {
        if self.converts { BTreeSet::new() } else { self.from.incompatible(&self.to) }
    }

    /// Returns this change as a conversion, if it only turns `register` or `lww` into `consensus`.
    pub(crate) fn into_conversion(self) -> Option<KeyspaceChange> {
        let is_convertible = |name: &String| {
            let policies = [&self.from, &self.to].map(|it| Some(it.get(name)?.policy));
            matches!(policies, [Some(Policy::Register | Policy::Lww), Some(Policy::Consensus)])
        };
        self.incompatible()
            .iter()
            .all(is_convertible)
            .then_some(KeyspaceChange { converts: true, ..self })
    }
}

impl Change {
    /// The keyspaces that are closed in this step, because their records are converted.
    pub(crate) fn converted(&self) -> BTreeSet<String> {
        let is_closed = self.phase != Phase::Copy && !self.cancelled;
        let keyspaces = self.keyspaces.iter().filter(|it| it.converts && is_closed);
        keyspaces.flat_map(|it| it.from.incompatible(&it.to)).collect()
    }

    /// The keyspaces whose records are deleted in this step.
    pub(crate) fn purged(&self) -> BTreeSet<String> {
        let keyspaces =
            self.keyspaces.iter().filter(|_| self.phase == Phase::Switch && !self.cancelled);
        keyspaces.flat_map(KeyspaceChange::incompatible).collect()
    }
}

impl ClusterMap {
    /// The settings with which nodes serve requests in this step; `None` if the map has no keyspaces.
    pub fn active_keyspaces(&self) -> Option<Keyspaces> {
        let mut active = self.keyspaces.clone()?;
        for (name, read, other) in self.altered() {
            let w = self.joint_write_level([read, other]);
            let policy = active.get(name).unwrap_or(read).policy;
            active = active
                .with(name, Some(Keyspace { policy, w, quorum: Quorum::Strict, ..read.clone() }));
        }
        Some(active)
    }

    pub(crate) fn keyspace_change(&self) -> Option<&KeyspaceChange> {
        self.change.as_ref()?.keyspaces.as_ref()
    }

    /// While two rings are in use: the keyspaces of the one that reads use, and of the other.
    pub(super) fn keyspace_sides(&self) -> Option<(&Keyspaces, &Keyspaces)> {
        let KeyspaceChange { from, to, .. } = self.keyspace_change()?;
        match self.change.as_ref()?.phase {
            Phase::Copy => Some((from, to)),
            Phase::Switch => Some((to, from)),
            Phase::Leave => None,
        }
    }

    pub(super) fn other_n(&self) -> BTreeMap<String, usize> {
        self.altered().into_iter().map(|(name, _, other)| (name.clone(), other.n)).collect()
    }

    pub(super) fn fences(&self) -> BTreeMap<String, Fence> {
        let is_purging = self.change.as_ref().is_some_and(|it| !it.purged().is_empty());
        let fence = if is_purging { Fence::Purging } else { Fence::Closed };
        let names = self.keyspace_change().into_iter().flat_map(KeyspaceChange::incompatible);
        names
            .chain(self.change.iter().flat_map(Change::converted))
            .map(|name| (name, fence))
            .collect()
    }

    /// The keyspaces that change and keep their records, with the settings of reads and the other ones.
    fn altered(&self) -> Vec<(&String, &Keyspace, &Keyspace)> {
        let Some((read, other)) = self.keyspace_sides() else { return Vec::new() };
        let incompatible = self.keyspace_change().map_or_default(KeyspaceChange::incompatible);
        let pairs = read.iter().filter_map(|(name, it)| Some((name, it, other.get(name)?)));
        pairs.filter(|(name, read, other)| read != other && !incompatible.contains(*name)).collect()
    }

    /// Prepares a cancellation: returns keyspaces to their old settings at once, where no read relies on the
    /// new write quorum. Otherwise a dead member would keep that quorum from being met.
    pub(super) fn withdraw_unused_settings(&mut self) {
        let (sites, weights) = (sites(&self.members), self.weights());
        let Some(Change { phase, cancelled: false, keyspaces: Some(change), .. }) =
            &mut self.change
        else {
            return;
        };
        let is_unused = |name: &String| match (*phase, change.from.get(name), change.to.get(name)) {
            (Phase::Copy, ..) => true,
            (Phase::Switch, Some(old), Some(new)) if change.incompatible().is_empty() => {
                let centres = replicas(&weights, &sites, old.n);
                old.n == new.n && overlap((new.r, &centres), (old.w, &centres))
            }
            _ => false,
        };
        if change.from.changed(&change.to).iter().all(is_unused) {
            change.to = change.from.clone();
        }
    }

    /// Whether this is the step in which each node converts its records.
    pub(crate) fn converts_records(&self) -> bool {
        self.change
            .as_ref()
            .is_some_and(|it| it.phase == Phase::Leave && !it.converted().is_empty())
    }

    /// A level that waits for at least the replicas that `w` does, on each side.
    fn joint_write_level(&self, both: [&Keyspace; 2]) -> Level {
        let (sites, weights) = (sites(&self.members), self.weights());
        let is_met_by_quorum = |side: &Keyspace| {
            let centres = replicas(&weights, &sites, side.n);
            let all = centres.iter().sum();
            (centres.len() == 1 || !side.w.knows_centres())
                && side.w.of(all) <= Level::Quorum.of(all)
        };
        let is_met_by_each_quorum = |side: &Keyspace| {
            is_met_by_quorum(side)
                || matches!(side.w, Level::LocalOne | Level::LocalQuorum | Level::EachQuorum)
        };
        match both {
            [one, other] if one.w == other.w => one.w,
            _ if both.into_iter().all(is_met_by_quorum) => Level::Quorum,
            _ if both.into_iter().all(is_met_by_each_quorum) => Level::EachQuorum,
            _ => Level::All,
        }
    }
}
