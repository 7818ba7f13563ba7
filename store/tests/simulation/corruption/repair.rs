//! Repairs the corruption of a simulated node: the shell around the engine's rewrites and the store's rule.

use std::time::Duration;

use rand::RngExt;
use store::node::lost_ranges;
use store::peer::CallError;
use store::replication::range_repair::{RangeRepair, Remaining, SourceState};
use store::replication::replica::{ReplicaError, next_rewrite};
use store::replication::version::{Actor, Record};
use store::storage::lsm::{KeyRanges, Losses, Tree};

use super::NodeDamage;
use super::files::{hint_place, near_keys, record_place};
use crate::agenda::Micros;
use crate::disk::Change;
use crate::flaw::Flaw;
use crate::letter::Key;
use crate::node::Node;
use crate::plan::{DEADLINE, KEYS};
use crate::witness::number;
use crate::world::World;

fn refusal(error: &ReplicaError) -> CallError {
    CallError::Refused(error.to_string())
}

impl World {
    fn tree(&self, me: usize) -> Option<&Tree> {
        self.corruption.nodes[me].files.as_ref().map(super::Files::tree)
    }

    /// Writes a change that has become durable to the files of the node.
    pub(crate) fn store_in_files(&self, me: usize, change: &Change) {
        if let Some(files) = &self.corruption.nodes[me].files {
            files.store(change, self.nodes[me].disk.floor);
        }
    }

    /// Ends the engine of a node that stops.
    pub(crate) fn close_files(&mut self, me: usize, is_orderly: bool) {
        self.corruption.nodes[me].files.iter_mut().for_each(|it| it.close(is_orderly));
    }

    /// Opens the files of a node that is about to start, and takes its data from them.
    pub(crate) fn open_files(&mut self, me: usize) {
        if self.plan.corruption.is_none() {
            return;
        }
        let (node, damage) = (&mut self.nodes[me], &mut self.corruption.nodes[me]);
        let (is_wiped, is_latent) = (node.identity.is_none(), damage.is_latent);
        let mut files = damage.files.take().filter(|_| !is_wiped).unwrap_or_default();
        let floor = files.open(node.life + 1);
        let mut losses = (*files.tree().losses()).clone();
        if self.plan.flaw == Some(Flaw::CorruptTailIgnored) {
            losses.has_corrupt_tail = false;
            files.tree().set_losses(losses.clone()).expect("the disk does not fail");
        }
        let is_set_aside = floor.is_none() && node.life > 0 && !is_wiped;
        node.disk.floor = floor.unwrap_or(0);
        if let Some(identity) = &mut node.identity {
            if is_set_aside || losses.has_corrupt_tail {
                identity.distrust();
            }
            if !losses.ranges.is_empty() {
                identity.note_corruption();
            }
        }
        let lost =
            lost_ranges(files.tree(), node.cluster.placement(me)).expect("the disk does not fail");
        let (mut repair, changed) = (RangeRepair::default(), self.agenda.now());
        repair.note_deadline(Duration::from_micros(DEADLINE));
        repair.lose(&near_keys(&lost), Duration::ZERO);
        let is_cut = damage.is_cut || is_set_aside || losses.has_corrupt_tail;
        *damage = NodeDamage {
            files: Some(files),
            repair,
            is_latent,
            is_cut,
            changed,
            ..NodeDamage::default()
        };
        for (happened, what) in
            [(is_set_aside, "set aside"), (losses.has_corrupt_tail, "corrupt tail")]
        {
            happened.then(|| self.corruption.count(what));
        }
        self.reload(me);
    }

    /// Takes the records and hints from the files. They differ only by what is gone, unless the log was cut.
    fn reload(&mut self, me: usize) {
        let damage = &mut self.corruption.nodes[me];
        let (tree, is_cut) = (damage.files.as_ref().expect("it is up").tree(), damage.is_cut);
        damage.is_cut &= (0..KEYS.len()).any(|key| tree.get(&record_place(key)).is_err());
        let (disk, mut has_lost) = (&mut self.nodes[me].disk, false);
        for key in 0..KEYS.len() {
            let Ok(stored) = tree.get(&record_place(key)) else { continue };
            let stored = stored.map(|it| Record::decode(&it).expect("a stored record is valid"));
            let before = disk.copies.remove(&key);
            if stored != before && stored.is_some() && !is_cut && self.plan.flaw.is_none() {
                self.witness
                    .accuse(key, format!("n{} has {stored:?} instead of {before:?}", me + 1));
            }
            has_lost |= stored != before;
            disk.copies.extend(stored.map(|record| (key, record)));
        }
        let gone = disk
            .hints
            .extract_if(.., |number, _| matches!(tree.get(&hint_place(*number)), Ok(None)));
        for (place, hint) in gone.collect::<Vec<_>>() {
            has_lost = true;
            self.nodes[me].forget_hint(place);
            let key = number(&hint.key[hint.key.len() - 1..]) as Key;
            self.corruption.forfeited.extend(KEYS[key].is_sloppy.then_some(key));
            self.corruption.count("lost hint");
        }
        self.nemesis.lost.extend(has_lost.then_some(self.agenda.now()));
    }

    /// Reads the stored record of `key`, as a write or a fetch does first.
    pub(crate) fn check_readable(&self, me: usize, key: Key) -> Result<(), CallError> {
        let Some(tree) = self.tree(me) else { return Ok(()) };
        let stored = tree.get(&record_place(key)).map_err(|_| refusal(&ReplicaError::Lost))?;
        let durable = self.nodes[me].disk.copies.get(&key).map(Record::encode);
        assert!(
            stored == durable || self.plan.flaw.is_some(),
            "seed {}: the engine of n{} has {stored:?} instead of {durable:?}",
            self.plan.seed,
            me + 1
        );
        Ok(())
    }

    /// Refuses a read or a vote of `key` if it may be lost, unless the store has the flaw `ignored_by`.
    pub(crate) fn check_intact(
        &self,
        me: usize,
        key: Key,
        ignored_by: Flaw,
    ) -> Result<(), CallError> {
        self.check_readable(me, key)?;
        let lost = self.corruption.nodes[me].repair.lost();
        let is_lost =
            !lost.is_empty() && lost.contains(&record_place(key)) && !self.has(ignored_by);
        if is_lost { Err(refusal(&ReplicaError::Lost)) } else { Ok(()) }
    }

    /// Sometimes scrubs, removes what was found, and continues the repair.
    pub(crate) fn repair_corruption(&mut self, me: usize) {
        if self.plan.corruption.is_none() {
            return;
        }
        let scrubs = self.corruption.nodes[me].is_latent && self.random.random_range(0..12) == 0;
        match self.remove_corruption(me, scrubs) {
            Ok(lost) if !lost.is_empty() => self.lose_ranges(me, &lost),
            Ok(_) if self.corruption.nodes[me].is_cut => self.reload(me),
            Ok(_) => {}
            Err(error) => {
                assert!(matches!(error, ReplicaError::CorruptDirectory(_)), "{error}");
                self.stop(me, true);
                return self.start(me);
            }
        }
        self.corruption.nodes[me].is_latent &= !scrubs;
        let (remaining, age) = (self.record_repairs(me), self.nodes[me].age(self.agenda.now()));
        let due = self.corruption.nodes[me].repair.due(remaining.awaited, age);
        for other in due.map(|it| Node::place(&it)).collect::<Vec<_>>() {
            self.compare_with(me, other);
        }
    }

    fn remove_corruption(&self, me: usize, scrubs: bool) -> Result<KeyRanges, ReplicaError> {
        let (tree, mut lost) = (self.tree(me).expect("it is up"), KeyRanges::new());
        if scrubs {
            tree.scrub()?;
            while tree.flush_one()? {}
        }
        while let Some(rewrite) = next_rewrite(tree)? {
            lost.extend(rewrite.lost().iter().cloned());
            rewrite.finish()?;
        }
        Ok(lost)
    }

    fn lose_ranges(&mut self, me: usize, lost: &KeyRanges) {
        self.note(|| format!("n{} loses {lost:?}", me + 1));
        self.corruption.count("lost range");
        self.add_losses(me, lost);
        self.reload(me);
        if !self.has(Flaw::ActorKeptAfterLoss) {
            let epoch = self.number() << 16;
            self.nodes[me].actor = Actor::new(Node::name(me), epoch);
        }
        if self.nodes[me].identity_mut().note_corruption() {
            self.restart_catch_up(me);
        }
    }

    fn add_losses(&mut self, me: usize, lost: &KeyRanges) {
        let (damage, now) = (&mut self.corruption.nodes[me], self.agenda.now());
        damage.repair.lose(&near_keys(lost), self.nodes[me].age(now));
        damage.changed = now;
        self.store_losses(me, self.corruption.nodes[me].repair.lost().clone());
    }

    fn store_losses(&mut self, me: usize, ranges: KeyRanges) {
        self.corruption.nodes[me].repair.narrow_to(ranges.clone());
        let tree = self.tree(me).expect("it is up");
        if tree.losses().ranges != ranges {
            let losses = Losses { ranges, has_corrupt_tail: false };
            tree.set_losses(losses).expect("the disk does not fail");
        }
    }

    /// Returns the lost ranges of a node that are not repaired yet.
    fn remaining(&self, me: usize) -> Remaining {
        let (repair, node) = (&self.corruption.nodes[me].repair, &self.nodes[me]);
        if repair.lost().is_empty() {
            return Remaining::default();
        }
        let mut remaining = repair.remaining(node.cluster.placement(me));
        if node.identity().topologies.len() == 1 {
            remaining.foreign.clear();
        }
        remaining
    }

    /// Whether a lost range of the node waits for other replicas.
    pub(crate) fn is_repairing(&self, me: usize) -> bool {
        !self.remaining(me).pending.is_empty()
    }

    fn record_repairs(&mut self, me: usize) -> Remaining {
        let remaining = self.remaining(me);
        self.store_losses(me, &(&remaining.pending | &remaining.unrepairable) | &remaining.foreign);
        remaining
    }

    /// Forgets the exchanges of a node whose keys have other replicas now.
    pub(crate) fn restart_range_repair(&mut self, me: usize) {
        self.corruption.nodes[me].repair.restart(self.nodes[me].age(self.agenda.now()));
    }

    /// The ranges that a node reports as lost.
    pub(crate) fn lost_by(&self, me: usize) -> &KeyRanges {
        self.corruption.nodes[me].repair.lost()
    }

    /// Counts what `source` has `lost` as lost on `me` too, where that has yet to catch up.
    pub(crate) fn inherit(&mut self, me: usize, source: usize, lost: &KeyRanges) {
        let node = &self.nodes[me];
        if lost.is_empty() || node.catch_up.is_complete() || self.has(Flaw::LossesNotInherited) {
            return;
        }
        let (repair, source) = (&self.corruption.nodes[me].repair, Node::name(source));
        let is_incomplete = |home: &_| !node.catch_up.answers(home);
        let inherited =
            repair.inheritable(node.cluster.placement(me), (&source, lost), is_incomplete);
        if !inherited.is_empty() {
            self.note(|| format!("n{} inherits losses of {source}", me + 1));
            self.add_losses(me, &inherited);
        }
    }

    /// Notes the state of `other` at the start of a comparison.
    pub(crate) fn begin_comparison(&mut self, me: usize, other: usize) {
        if self.plan.corruption.is_none() {
            return;
        }
        let (lost, now) = (self.lost_by(other).clone(), self.agenda.now());
        self.inherit(me, other, &lost);
        let is_behind = !self.nodes[other].catch_up.is_whole();
        let state = SourceState { lost, is_behind, deadline: Duration::from_micros(DEADLINE) };
        let state =
            if self.has(Flaw::SourcesAssumedIntact) { SourceState::default() } else { state };
        self.corruption.nodes[me].comparisons.insert((other, now), state);
        self.end_exchange(me, other, now);
    }

    /// Notes that `me` has the record of `key` which `other` held in the comparison that `began` then.
    pub(crate) fn has_fetched(&mut self, me: usize, other: usize, key: Key, began: Micros) {
        if self.plan.corruption.is_some() {
            if self.corruption.nodes[other].changed >= began {
                return;
            }
            self.corruption.nodes[me].fetched.entry(other).or_default().insert(key, began);
            self.end_exchange(me, other, began);
        }
        self.nodes[me].catch_up.fetched(other, key, began);
    }

    /// Reports an exchange if all shared keys were fetched. Without any, it is the comparison that `began` then.
    fn end_exchange(&mut self, me: usize, other: usize, began: Micros) {
        let (damage, node) = (&mut self.corruption.nodes[me], &self.nodes[me]);
        let fetched = damage.fetched.entry(other).or_default();
        let times = node.cluster.shared(me, other).map(|key| fetched.get(&key).copied());
        let Some(mut times) = times.collect::<Option<Vec<_>>>() else { return };
        times.extend(times.is_empty().then_some(began));
        let mut all = SourceState::default();
        for state in times.iter().map(|began| &damage.comparisons[&(other, *began)]) {
            (all.lost, all.is_behind) = (&all.lost | &state.lost, all.is_behind || state.is_behind);
        }
        let first = times.into_iter().min().expect("there is one");
        damage.repair.exchanged(&Node::name(other), node.age(first), &all);
    }

    /// Describes corruption that is neither repaired nor known to be unrepairable.
    pub(crate) fn unfinished_repair(&self, me: usize) -> Option<String> {
        let is_unfinished = self.corruption.nodes[me].is_latent || self.is_repairing(me);
        is_unfinished.then(|| {
            format!("n{} has yet to repair corruption: {:?}", me + 1, self.remaining(me).awaited)
        })
    }

    /// Accepts the loss of all ranges that are left. Returns whether there were any.
    pub(crate) fn accept_losses(&mut self) -> bool {
        let mut has_accepted = false;
        for me in self.cluster.members.clone() {
            let lost = self.remaining(me).unrepairable;
            self.corruption
                .forfeited
                .extend((0..KEYS.len()).filter(|it| lost.contains(&record_place(*it))));
            has_accepted |= !lost.is_empty();
            self.store_losses(me, KeyRanges::new());
        }
        has_accepted
    }
}
