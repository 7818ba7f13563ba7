//! Data directories that are copied, restored or partly deleted, and starts of nodes with them.

use std::sync::Arc;

use store::cluster::identity::{Identity, State};
use store::cluster::keyspaces::{self, Keyspaces};
use store::replication::version::{Actor, Record};

use crate::agenda::{Event, MS};
use crate::cluster::{Cluster, NODES};
use crate::disk::Disk;
use crate::flaw::Flaw;
use crate::plan::KEYS;
use crate::world::World;

/// What happens to the directory of a stopped node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Accident {
    /// It is deleted.
    Emptied,
    /// It is replaced by the backup.
    Restored,
    /// The node goes on with a clone of it. The original becomes the backup.
    Cloned,
    /// The engine's files are deleted, and `identity.yaml` stays.
    DataDeleted,
    /// `identity.yaml` is deleted.
    IdentityDeleted,
}

/// An earlier state of a data directory.
#[derive(Clone)]
pub(super) struct Backup {
    disk: Disk,
    identity: Identity,
    cluster: Arc<Cluster>,
    actor: Actor,
    /// Whether these are the original files, which a node cannot tell from current ones.
    is_original: bool,
    /// If the node has removed a record since: the members to which it has reported after that.
    pub(super) known_outdated_by: Option<[bool; NODES]>,
}

impl World {
    /// Sometimes copies the directory of a running node.
    pub(crate) fn sometimes_back_up(&mut self, node: usize) {
        let ticks = if self.careless.backups.contains_key(&node) { 60 } else { 6 };
        if self.nemesis.lot(ticks) == 0 {
            self.back_up(node, false);
        }
    }

    fn back_up(&mut self, node: usize, is_original: bool) {
        let it = &self.nodes[node];
        let backup = Backup {
            disk: it.disk.durable(),
            identity: it.identity().clone(),
            cluster: it.cluster.clone(),
            actor: it.actor.clone(),
            is_original,
            known_outdated_by: None,
        };
        self.careless.backups.insert(node, backup);
    }

    /// Stops `node`, lets the accident happen, and starts it again soon.
    pub(super) fn mishandle(&mut self, node: usize, accident: Accident) {
        if !self.may_lose(node) {
            return;
        }
        self.note(|| format!("the directory of n{}: {accident:?}", node + 1));
        self.restart(node);
        if !matches!(accident, Accident::Cloned | Accident::IdentityDeleted) {
            self.record_lost_disk(node);
        }
        match (accident, self.careless.backups.get(&node).cloned()) {
            (Accident::Restored, Some(backup)) => self.restore(node, backup),
            (Accident::Emptied | Accident::Restored, _) => self.nodes[node].wipe(),
            (Accident::Cloned, _) => {
                self.back_up(node, true);
                self.nodes[node].identity_mut().distrust();
            }
            (Accident::DataDeleted, _) => {
                self.nodes[node].disk = Disk::default();
                self.nodes[node].identity_mut().checkpoint = None;
                if !self.has(Flaw::IdentityVouchesForNoData) {
                    self.nodes[node].identity_mut().distrust();
                }
            }
            (Accident::IdentityDeleted, _) => self.nodes[node].identity = None,
        }
    }

    fn restore(&mut self, node: usize, backup: Backup) {
        let is_informed = |other: &usize| {
            let has_memory = self.nodes[*other].state() > State::New;
            *other == node || (has_memory && backup.known_outdated_by.is_some_and(|it| it[*other]))
        };
        if !self.cluster.members.iter().all(is_informed) {
            // A member that has missed the report of a removal cannot recognize the copy as old.
            for key in 0..KEYS.len() {
                let is_deleted =
                    self.nodes[node].disk.copies.get(&key).is_some_and(Record::is_tombstone);
                let is_reaped = (0..NODES).any(|any| !self.witness.forgotten(any, key).is_empty());
                if is_deleted || is_reaped {
                    self.careless.may_be_stale.insert(key);
                }
            }
        }
        let it = &mut self.nodes[node];
        (it.disk, it.identity) = (backup.disk, Some(backup.identity));
        (it.cluster, it.actor) = (backup.cluster, backup.actor);
        if backup.is_original {
            // The node answers reads until a member tells it of the clone's start.
            self.careless.may_be_stale.extend(0..KEYS.len());
            self.careless.seen.insert("original after its clone");
        } else {
            it.identity_mut().distrust();
        }
        // By its old map, the node may be a whole quorum of other keys.
        self.exempt_lost_quorums(node);
    }

    /// Kills `node`, and starts it again soon.
    pub(super) fn restart(&mut self, node: usize) {
        self.stop(node, false);
        let later = self.nemesis.ms(20, 400);
        self.agenda.enter(later, Event::Start(node));
    }

    /// Follows the advice to a node with an old copy: starts it with an empty directory.
    pub(super) fn refuse_directory(&mut self, node: usize) {
        self.note(|| format!("the directory of n{} is refused", node + 1));
        self.careless.seen.insert("old copy refused");
        self.record_lost_disk(node);
        self.provide_machine(node);
    }

    /// Finds the map and the keyspaces with which `node` starts. *Returns* whether it starts now.
    pub(crate) fn prepare_start(&mut self, node: usize) -> bool {
        if self.careless.destroyed.contains(&node) {
            return false;
        }
        let running = self.diallers(node);
        let is_recovered = self.nodes[node].identity.as_ref().is_some_and(|it| it.accept_loss);
        if !is_recovered && running.iter().any(|member| self.is_old_copy(node, *member)) {
            self.refuse_directory(node);
            return false;
        }
        let running: Vec<_> = running.iter().map(|it| self.nodes[*it].cluster.clone()).collect();
        let it = &mut self.nodes[node];
        let stored = it.identity.as_ref().and_then(|identity| identity.keyspaces.as_ref());
        let is_edited = stored.is_some_and(|stored| stored.file != it.file);
        match running.iter().max_by_key(|cluster| cluster.map.epoch) {
            Some(latest) if it.identity.is_none() => {
                it.cluster = latest.clone();
                it.identity = Some(latest.identity(node, State::New));
            }
            // Alone, the node would have to believe its file.
            None if it.identity.is_none() || (is_edited && !self.network.is_calm()) => {
                self.agenda.enter(200 * MS, Event::Start(node));
                return false;
            }
            // After the last mistake, the operator undoes the edit instead.
            None => it.file = stored.map_or(&it.file, |stored| &stored.file).clone(),
            Some(_) => {}
        }
        self.choose_keyspaces(node, running.iter().map(|it| it.keyspaces.clone()).collect());
        true
    }

    fn choose_keyspaces(&mut self, node: usize, mut running: Vec<Keyspaces>) {
        let is_flawed = self.has(Flaw::FileOverridesCluster);
        let it = &mut self.nodes[node];
        let stored = it.identity().keyspaces.as_ref();
        let is_changing = it.cluster.map.change.as_ref().is_some_and(|it| it.keyspaces.is_some());
        if is_changing || (stored.is_none() && it.cluster.map.keyspaces.is_some()) {
            running = vec![it.cluster.keyspaces.clone()];
        } else if is_flawed {
            running.clear();
        }
        let chosen = keyspaces::choose(&it.file, stored, &running);
        if chosen.pending_edit.is_some() {
            self.careless.seen.insert("edited file overruled");
        }
        if chosen.current != it.cluster.keyspaces {
            it.cluster = Cluster::new(it.cluster.map.clone(), chosen.current.clone(), 1);
        }
        it.identity_mut().keyspaces = Some(chosen);
    }
}
