//! Fault injection: network cuts of several shapes, crashes, and lost disks, one after the other.

use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use crate::agenda::{Event, MS, Micros};
use crate::cluster::NODES;
use crate::corruption::Extent;
use crate::flaw::Flaw;
use crate::node::Asker;
use crate::plan::{Plan, Stream, stream};
use crate::world::World;

/// The state of fault injection.
pub(crate) struct Nemesis {
    random: ChaCha8Rng,
    /// When disks were lost.
    pub(crate) lost: Vec<Micros>,
    /// Whether a disk was lost, or a member removed, and not every node has caught up since.
    pub(crate) is_short: bool,
    /// Whether the last such event was a lost disk.
    pub(crate) has_lost_disk: bool,
}

impl Nemesis {
    /// The state before the first fault.
    pub(crate) fn new(plan: &Plan) -> Nemesis {
        let random = stream(plan.seed, Stream::Nemesis);
        Nemesis { random, lost: Vec::new(), is_short: false, has_lost_disk: false }
    }

    /// A random number below `lots`.
    pub(crate) fn lot(&mut self, lots: usize) -> usize {
        self.random.random_range(0..lots)
    }

    pub(crate) fn ms(&mut self, from: u64, to: u64) -> Micros {
        self.random.random_range(from..to) * MS
    }
}

impl World {
    /// Schedules the first fault and the first change of settings.
    pub(crate) fn start_nemesis(&mut self) {
        let later = self.nemesis.ms(50, 1_000) * self.plan.slowdown();
        self.agenda.enter(later, Event::Strike);
        if self.plan.is_careless() {
            self.careless.script = self.plan.mistakes.clone().into();
            let later = self.nemesis.ms(500, 2_000);
            return self.agenda.enter(later, Event::OperatorAction);
        }
        let later = self.nemesis.ms(500, 3_000);
        self.agenda.enter(later, Event::Restart);
        if self.plan.is_reshaped {
            let later = self.nemesis.ms(100, 1_500);
            self.agenda.enter(later, Event::Reshape);
        }
    }

    /// Injects a random fault, if the run has time left.
    pub(crate) fn strike(&mut self) {
        if self.agenda.now() >= self.plan.until {
            return;
        }
        let node = self.cluster.members[self.nemesis.lot(self.cluster.members.len())];
        let may_lose_disk = self.may_lose_disk();
        if self.cluster.centres > 1 && self.nemesis.lot(3) == 0 {
            let centre = self.cluster.centre(node);
            if self.plan.has_crashes && self.nemesis.lot(3) == 0 {
                self.lose_centre(centre, may_lose_disk);
            } else {
                let cluster = self.cluster.clone();
                let is_in = |node| cluster.centre(node) == centre;
                self.cut_where(|from, to| is_in(from) != is_in(to));
            }
        }
        match self.nemesis.lot(10) {
            _ if self.corrupt_some(node) => {}
            0..=2 => self.cut_halves(),
            3 => self.cut_one_way(node),
            4 => self.isolate(node),
            fault @ 5..=8 if self.plan.has_crashes => {
                if may_lose_disk && fault > 8 - self.plan.lost_disks {
                    self.lose_disk(node);
                } else {
                    self.crash(node);
                }
            }
            _ => self.mend(),
        }
        let later = self.nemesis.ms(50, 1_200) * self.plan.slowdown();
        self.agenda.enter(later, Event::Strike);
    }

    fn cut_halves(&mut self) {
        let sides: Vec<bool> = (0..NODES).map(|_| self.nemesis.random.random()).collect();
        self.cut_where(|from, to| sides[from] != sides[to]);
    }

    fn isolate(&mut self, node: usize) {
        self.cut_where(|from, to| (from == node) != (to == node));
    }

    fn cut_one_way(&mut self, node: usize) {
        let other = self.cluster.members[self.nemesis.lot(self.cluster.members.len())];
        self.cut_where(|from, to| from == node && to == other);
    }

    fn cut_where(&mut self, is_cut: impl Fn(usize, usize) -> bool) {
        self.network.mend();
        for from in 0..NODES {
            for to in (0..NODES).filter(|to| is_cut(from, *to)) {
                self.network.cut(from, to);
                self.journal
                    .note(self.agenda.now(), || format!("cut: n{} to n{}", from + 1, to + 1));
            }
        }
        let later = self.nemesis.ms(100, 2_500);
        self.agenda.enter(later, Event::Mend);
    }

    /// Ends all cuts.
    pub(crate) fn mend(&mut self) {
        self.note(|| "all cuts end".to_owned());
        self.network.mend();
    }

    /// Crashes a node, and schedules its restart.
    pub(crate) fn crash(&mut self, node: usize) {
        if self.nodes[node].is_up {
            self.stop(node, false);
            let later = self.nemesis.ms(20, 1_500);
            self.agenda.enter(later, Event::Start(node));
        }
    }

    /// Crashes all nodes of a data centre. If writes are on the disks of others too, theirs may be lost.
    fn lose_centre(&mut self, centre: usize, may_lose_disks: bool) {
        let is_safe = may_lose_disks && self.plan.clients_in.is_none() && self.cluster.centres > 2;
        let loses_disks = is_safe && self.nemesis.lot(2) == 0;
        let cluster = self.cluster.clone();
        let is_there = |node: &&usize| cluster.centre(**node) == centre;
        for &node in cluster.members.iter().filter(is_there) {
            if loses_disks { self.lose_disk(node) } else { self.crash(node) }
        }
    }

    /// Crashes a node, and deletes its disk.
    fn lose_disk(&mut self, node: usize) {
        if !self.nodes[node].is_up {
            return;
        }
        self.stop(node, false);
        self.note(|| format!("the disk of n{} is lost", node + 1));
        self.nemesis.lost.push(self.agenda.now());
        (self.nemesis.is_short, self.nemesis.has_lost_disk) = (true, true);
        let actor = self.nodes[node].actor.clone();
        self.nodes[node].wipe();
        if self.has(Flaw::EpochReused) {
            self.nodes[node].actor = actor;
        }
        // Restarts soon, while answers from before the loss are still on their way.
        let later = self.nemesis.ms(20, 150);
        self.agenda.enter(later, Event::Start(node));
    }

    /// Whether another disk may be lost. An acknowledged write has two copies; after one is lost,
    /// it has two again only when every node has caught up.
    pub(crate) fn may_lose_disk(&mut self) -> bool {
        if self.is_whole() {
            (self.nemesis.is_short, self.nemesis.has_lost_disk) = (false, false);
        }
        let is_tolerable = self.plan.corruption != Some(Extent::Tolerable)
            || self
                .cluster
                .members
                .iter()
                .all(|it| !self.is_damaged(*it) && self.nodes[*it].catch_up.is_done());
        self.plan.is_safe && !self.nemesis.is_short && is_tolerable
    }

    /// Whether every member is up and has caught up.
    fn is_whole(&self) -> bool {
        let mut members = self.cluster.members.iter().map(|node| &self.nodes[*node]);
        let epoch = self.cluster.map.epoch;
        members.all(|node| node.is_up && node.catch_up.is_done() && node.cluster.map.epoch == epoch)
    }

    /// Stops a node. `is_orderly`: all its disk writes in progress are completed.
    pub(crate) fn stop(&mut self, node: usize, is_orderly: bool) {
        if !self.nodes[node].is_up {
            return;
        }
        self.note(|| format!("n{} {}", node + 1, if is_orderly { "ends" } else { "crashes" }));
        let running = self.nodes[node].running.values();
        let left: Vec<usize> = running
            .filter(|running| !running.task.is_answered)
            .filter_map(|running| match running.task.asker {
                Asker::Client(operation) => Some(operation),
                Asker::Node(_) | Asker::Nobody => None,
            })
            .collect();
        let disk = &mut self.nodes[node].disk;
        for change in if is_orderly { disk.close() } else { disk.crash(&mut self.disks) } {
            self.witness.see(&change);
            self.store_in_files(node, &change);
        }
        self.close_files(node, is_orderly);
        self.nodes[node].stop();
        self.close_links(node);
        self.abandon_proposals(node);
        for operation in left {
            self.client_is_left(operation);
        }
    }

    /// Starts a member that is down.
    pub(crate) fn start(&mut self, node: usize) {
        if self.nodes[node].is_up || !self.cluster.members.contains(&node) {
            return;
        }
        if self.plan.is_careless() && !self.prepare_start(node) {
            return;
        }
        self.open_files(node);
        let (identity, now) = (self.enter(node), self.agenda.now());
        self.nodes[node].start(now);
        self.restart_catch_up(node);
        self.note(|| format!("n{} starts, {:?}", node + 1, identity.state));
    }
}
