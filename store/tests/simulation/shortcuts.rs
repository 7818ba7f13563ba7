//! Simulated fast paths of coordinators: the only replica of a key serves it alone, other replicas
//! confirm a copy, or a record is sent to all at once. If anything else happens, a request takes over,
//! as on real nodes.

use std::sync::Arc;

use store::Policy;
use store::cluster::placement::Home;
use store::cluster::ring::NodeId;
use store::peer::CallError;
use store::replication::quorum::WriteQuorum;
use store::replication::request::{Call, Failure, Goal, Outcome, Reply, Shortfall, Target, Write};
use store::replication::shortcut::{Acknowledgements, Agreement, LocalWrite, is_local};
use store::replication::version::{Context, Encoded, Kind};

use crate::coordinate::HEDGE_SHARE;
use crate::flaw::Flaw;
use crate::letter::{Ask, Key};
use crate::node::{Asker, Errand, Node, Running, Task, Work};
use crate::plan::{DEADLINE, KEYS};
use crate::world::World;

impl World {
    /// Serves an operation on a key whose only replica is this node. Returns false if a request must
    /// serve it. Like real nodes, it leaves deletes to requests.
    pub(crate) fn serve_alone(&mut self, node: usize, task: Task, goal: &Goal) -> bool {
        let Task { asker: Asker::Client(operation), key, deadline, .. } = task else {
            return false;
        };
        let home = self.home_seen_by(node, key);
        let answers = || {
            (self.has(Flaw::WritesAloneAtOnce) && !matches!(goal, Goal::Read))
                || self.nodes[node].catch_up.answers(&home)
        };
        if !self.plan.has_shortcuts() || !is_local(&home, answers) {
            return false;
        }
        let record = match goal {
            Goal::Read => {
                let own = self.nodes[node].disk.copies.get(&key).cloned().map(Encoded::of);
                self.client_hears(operation, Ok(Outcome::Read(own)));
                return true;
            }
            Goal::Write(write) => self.overwritten(node, key, write),
            _ => None,
        };
        let Some(record) = record else { return false };
        self.shortcuts.written_alone += 1;
        let request = self.number();
        self.note(|| format!("n{} writes alone as request {request}", node + 1));
        let running = Running { work: Work::Alone, task, is_read: false };
        self.nodes[node].running.insert(request, running);
        let ask = (key, Ask::Call(Call::Store(record)));
        self.call((node, Errand::Alone(request)), node, ask, deadline);
        true
    }

    /// The record that replaces the copy of `node`, the only replica; `None` for a delete.
    fn overwritten(&self, node: usize, key: Key, write: &Write) -> Option<Encoded> {
        let Node { id, disk, floor, .. } = &self.nodes[node];
        let Write { value, nonce, wall_micros, .. } = write;
        let (me, nonce, wall_micros) = (id.as_bytes(), *nonce, *wall_micros);
        let next = LocalWrite { me, value: value.as_ref()?, nonce, wall_micros };
        let own = disk.newest(key).cloned().map(Encoded::of);
        let (kind, mut bytes) = (Kind::of(&self.cluster.home(key).settings), Vec::new());
        let put = next.put_over(kind, own.as_ref(), *floor, &mut bytes);
        put.expect("all records of a simulated key are of one kind");
        Some(Encoded::read(bytes.into()).expect("the record has just been encoded"))
    }

    /// Handles the end of a write that this node made alone.
    pub(crate) fn has_written_alone(
        &mut self,
        node: usize,
        request: u64,
        heard: Result<Reply, CallError>,
    ) {
        let told = heard.map(|_| Outcome::Written(Context::default())).map_err(|error| {
            let me = self.nodes[node].id.clone();
            let quorum = WriteQuorum::new([me.clone()], 1);
            Failure::Uncertain(Shortfall::new(&quorum, &[(me, error)]))
        });
        self.tell(node, request, told);
        self.nodes[node].running.remove(&request);
    }

    /// Begins to compare the copies of a key. Returns false if a request must serve the operation.
    pub(crate) fn begin_agreement(
        &mut self,
        node: usize,
        task: Task,
        goal: &Goal,
        target: &Target,
    ) -> bool {
        let Task { asker: Asker::Client(operation), key, .. } = task else { return false };
        if !self.plan.has_shortcuts() {
            return false;
        }
        let home = self.home_seen_by(node, key);
        let are_up = |nodes: &[NodeId]| !nodes.iter().any(|it| target.down.contains(it));
        let agreement = match goal {
            Goal::Read => Agreement::for_read(&home, target.r, are_up),
            Goal::Write(_) | Goal::WriteUntil(..) if KEYS[key].policy == Policy::Register => {
                Agreement::for_write(&home, (target.r, target.w), are_up)
            }
            _ => None,
        };
        let Some(agreement) = agreement else { return false };
        let Ok(Reply::Copy(Some(own))) = self.read(node, key, None) else { return false };
        self.shortcuts.agreements += 1;
        if agreement.verdict() == Some(true) {
            self.client_hears(operation, Ok(Outcome::Read(Some(own))));
            return true;
        }
        let number = self.number();
        self.note(|| format!("n{} compares its copy as request {number}", node + 1));
        let (asked, known) = (agreement.asked(&home).to_vec(), Some(own.digest()));
        let work = Work::Agreement { agreement, own, goal: goal.clone() };
        let is_read = matches!(goal, Goal::Read);
        self.nodes[node].running.insert(number, Running { work, task, is_read });
        let patience = self.agenda.now() + DEADLINE / HEDGE_SHARE;
        for to in asked {
            let (place, ask) = (Node::place(&to), Ask::Call(Call::Read { known }));
            self.call((node, Errand::Agree(number, to)), place, (key, ask), patience);
        }
        true
    }

    /// Handles the answer of a replica that was asked whether it has the same copy.
    pub(crate) fn hears_copy(
        &mut self,
        node: usize,
        request: u64,
        from: &NodeId,
        heard: &Result<Reply, CallError>,
    ) {
        let running = self.nodes[node].running.get_mut(&request);
        let Some(Running { work: Work::Agreement { agreement, .. }, .. }) = running else { return };
        agreement.hear(from, heard.as_ref().ok().map(|reply| *reply == Reply::Same));
        let Some(is_agreed) = agreement.verdict() else { return };
        let running = self.nodes[node].running.remove(&request);
        let Some(Running { work: Work::Agreement { agreement, own, goal }, task, .. }) = running
        else {
            unreachable!("it was there just now")
        };
        let mut target = self.target(node, task.key, self.cluster.levels(task.key).w);
        match (&goal, task.asker) {
            (Goal::Read, Asker::Client(operation)) if is_agreed => {
                return self.client_hears(operation, Ok(Outcome::Read(Some(own))));
            }
            (Goal::Write(write) | Goal::WriteUntil(write, _), _) if is_agreed => {
                let highest = own.tag_counter().expect("a register has a tag");
                let record = goal.add_expiry(write.tagged(&target.me, highest));
                if self.send_to_all(node, request, task, &record, &target) {
                    return;
                }
            }
            _ => {}
        }
        let home = self.home_seen_by(node, task.key);
        target.down.extend_from_slice(agreement.asked_last(&home));
        let number = self.number();
        self.begin_request(node, number, task, goal, target);
    }

    /// Sends `record` to all replicas at once. Returns false if that is not possible.
    fn send_to_all(
        &mut self,
        node: usize,
        request: u64,
        task: Task,
        record: &Encoded,
        target: &Target,
    ) -> bool {
        let home = self.home_seen_by(node, task.key);
        let are_up = |nodes: &[NodeId]| !nodes.iter().any(|it| target.down.contains(it));
        let Some(acknowledgements) = Acknowledgements::for_write(&home, target.w, are_up) else {
            return false;
        };
        self.shortcuts.sent_to_all += 1;
        self.note(|| format!("n{} sends the record of request {request} to all", node + 1));
        let work = Work::Acknowledgements { acknowledgements, record: record.clone() };
        self.nodes[node].running.insert(request, Running { work, task, is_read: false });
        for to in home.readers.iter().chain([&target.me]) {
            let ask = (task.key, Ask::Call(Call::Store(record.clone())));
            let errand = Errand::Acknowledge(request, to.clone());
            self.call((node, errand), Node::place(to), ask, task.deadline);
        }
        true
    }

    /// Handles the answer of a replica to a record that was sent to all.
    pub(crate) fn hears_stored(
        &mut self,
        node: usize,
        request: u64,
        from: &NodeId,
        is_stored: bool,
    ) {
        let running = self.nodes[node].running.get_mut(&request);
        let Some(Running {
            work: Work::Acknowledgements { acknowledgements, record }, task, ..
        }) = running
        else {
            return;
        };
        acknowledgements.hear(from, is_stored);
        let is_told_now = !task.is_answered && acknowledgements.verdict() == Some(true);
        task.is_answered |= is_told_now;
        let rest = acknowledgements.is_refused().then(|| acknowledgements.rest(record.clone()));
        let is_over = acknowledgements.quorum().unacknowledged().is_empty();
        let mut task = *task;
        if rest.is_some() || is_over {
            self.nodes[node].running.remove(&request);
        }
        if is_told_now && let Asker::Client(operation) = task.asker {
            self.client_hears(operation, Ok(Outcome::Written(Context::default())));
        }
        if let Some(goal) = rest {
            self.shortcuts.taken_over += 1;
            if task.is_answered {
                task = Task { asker: Asker::Nobody, is_answered: false, ..task };
            }
            let target = self.target(node, task.key, self.cluster.levels(task.key).w);
            self.begin_request(node, request, task, goal, target);
        }
    }

    /// The replicas and settings of a key as `node` sees them.
    pub(crate) fn home_seen_by(&self, node: usize, key: Key) -> Arc<Home> {
        self.nodes[node].cluster.placement(node).home(&self.keys[key]).clone()
    }
}

/// How often fast paths were taken.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Shortcuts {
    /// Writes by the only replica of a key.
    pub(crate) written_alone: u64,
    pub(crate) agreements: u64,
    pub(crate) sent_to_all: u64,
    /// How often a request took a record over that was sent to all.
    pub(crate) taken_over: u64,
}
