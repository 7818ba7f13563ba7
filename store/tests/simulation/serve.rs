//! Simulated nodes as servers: answer requests, and write to their disks.

use rand::RngExt;

use store::peer::CallError;
use store::replication::handoff::address;
use store::replication::hint::Hint;
use store::replication::request::{Call, Reply};
use store::replication::version::{Context, Encoded, Record, Siblings};

use crate::agenda::{Event, MS, Micros};
use crate::disk::{Change, Then};
use crate::flaw::Flaw;
use crate::letter::{Answer, Ask, Key, Letter, Return};
use crate::node::Node;
use crate::world::World;

impl World {
    /// Answers a request, at once or when its disk write is durable.
    pub(crate) fn serve(&mut self, letter: Letter) {
        let Letter { from: back, to: me, key, ask, left, .. } = letter;
        let reads_own = matches!(
            ask,
            Ask::Forget(_) | Ask::Fetch | Ask::Call(Call::Store(_) | Call::Update { .. })
        );
        if reads_own && let Err(refusal) = self.check_readable(me, key) {
            return self.answer(me, back, Err(refusal));
        }
        match ask {
            Ask::Forget(digest) => {
                self.forget(me, key, digest);
                self.answer(me, back, Ok(Answer::Reply(Reply::Done)));
            }
            Ask::Holdings(needs) => {
                let now = self.agenda.now();
                if let Some(age) = needs {
                    self.nodes[me].catch_up.want_exchanges(age, now);
                }
                self.answer(me, back, Ok(self.holdings(me)));
            }
            Ask::Fetch => {
                let copy = self.nodes[me].disk.copies.get(&key).cloned();
                self.answer(me, back, Ok(Answer::Reply(Reply::Copy(copy.map(Encoded::of)))));
            }
            Ask::Call(Call::Read { known }) => {
                let reply = self.read(me, key, known);
                self.answer(me, back, reply.map(Answer::Reply));
            }
            Ask::Call(Call::Propose(message)) => self.serve_vote(me, back, key, message),
            Ask::Call(Call::ReadHeld { owner }) => {
                let held = self.nodes[me].hints.held(&owner, &self.keys[key]);
                self.answer(me, back, Ok(Answer::Reply(Reply::Copy(held.map(Encoded::of)))));
            }
            Ask::Call(Call::Store(_)) if !self.nodes[me].takes(key) => {
                self.answer(me, back, Err(CallError::Refused("NOTREPLICA of this key".into())));
            }
            Ask::Call(Call::Store(record)) => {
                let mut then = Then::Reply(back, Reply::Done);
                if self.has(Flaw::AckBeforeDurable) {
                    self.answer(me, back, Ok(Answer::Reply(Reply::Done)));
                    then = Then::Nothing;
                }
                self.join(me, key, record.into_record(), then);
            }
            Ask::Call(Call::Hold { owner, .. })
                if !self.nodes[me].cluster.members.contains(&Node::place(&owner)) =>
            {
                self.answer(me, back, Err(CallError::Refused("ERR no other member".into())));
            }
            Ask::Call(Call::Hold { owner, record }) => {
                if self.has(Flaw::StandInForgets) {
                    return self.answer(me, back, Ok(Answer::Reply(Reply::Done)));
                }
                let record = record.into_record();
                let hint = Hint { owner, key: self.keys[key].clone(), record };
                self.keep(me, hint, Then::Reply(back, Reply::Done));
            }
            Ask::Call(Call::Update { context, value }) => {
                self.update(me, back, key, &context, value);
            }
            Ask::Call(Call::Forward { context, value, w }) => {
                // Nine tenths, so that the primary's own error arrives before the deadline.
                let deadline = self.agenda.now() + left * 9 / 10;
                self.begin_forwarded(me, back, key, (context, value, w), deadline);
            }
        }
    }

    /// What a node answers to a read of its own copy.
    pub(crate) fn read(&self, me: usize, key: Key, known: Option<u64>) -> Result<Reply, CallError> {
        self.check_intact(me, key, Flaw::LostRangeReadsAbsent)?;
        self.read_stored(me, key, known)
    }

    /// [`World::read`], also of a key that may be lost to corruption.
    pub(crate) fn read_stored(
        &self,
        me: usize,
        key: Key,
        known: Option<u64>,
    ) -> Result<Reply, CallError> {
        let node = &self.nodes[me];
        if self.plan.is_under_consensus(key) && !node.cluster.is_owner(me, key) {
            return Err(CallError::Refused("NOTREPLICA of this key".into()));
        }
        let is_hasty = self.has(Flaw::WipedAnswersAtOnce) || self.has(Flaw::MovedServedEarly);
        if !node.catch_up.answers(node.cluster.home(key)) && !is_hasty {
            return Err(CallError::Refused("CATCHINGUP this node may lack data".into()));
        }
        let copy = node.disk.copies.get(&key);
        if known.is_some() && copy.map(Record::digest) == known {
            return Ok(Reply::Same);
        }
        let nothing = Reply::Nothing { floor: node.floor };
        Ok(copy.map_or(nothing, |copy| Reply::Copy(Some(Encoded::of(copy.clone())))))
    }

    /// Joins `record` with the node's own copy.
    pub(crate) fn join(&mut self, me: usize, key: Key, record: Record, then: Then) {
        if self.plan.is_careless() && !self.nodes[me].takes(key) {
            // Maps may follow each other faster than a fetch is answered.
            return;
        }
        assert!(self.nodes[me].takes(key), "n{} is no replica of key {key}", me + 1);
        let disk = &self.nodes[me].disk;
        let own = disk.newest(key).cloned();
        let joined = Record::join_held(own.clone(), Some(record)).expect("one of the two exists");
        if own.as_ref() == Some(&joined) && !disk.is_flying(key) {
            return self.then(me, then);
        }
        self.write(me, Change::Copy(key, joined, None), then);
    }

    fn update(
        &mut self,
        me: usize,
        back: Return,
        key: Key,
        context: &Context,
        value: Option<bytes::Bytes>,
    ) {
        let node = &self.nodes[me];
        let mut siblings = match node.disk.newest(key).cloned() {
            Some(Record::Siblings(siblings)) => siblings,
            _ => Siblings::default(),
        };
        siblings.number_above(node.floor, &node.actor);
        let dot = siblings.update(context, node.actor.clone(), value);
        let after = siblings.context_of_writer(&dot);
        let record = Record::Siblings(siblings);
        let then = Then::Reply(back, Reply::Updated(Encoded::of(record.clone()), after));
        self.write(me, Change::Copy(key, record, Some(dot)), then);
    }

    /// Stores a hint.
    pub(crate) fn keep(&mut self, me: usize, hint: Hint, then: Then) {
        let addressed = address(self.nodes[me].cluster.placement(me), hint);
        let Some((hint, heirs)) = addressed else { return self.then(me, then) };
        let heirs = heirs.filter(|_| !self.has(Flaw::HintForOne));
        let now = self.agenda.now();
        let number = self.nodes[me].take(hint.clone(), heirs, now);
        self.write(me, Change::Hint(number, hint), then);
    }

    /// Queues `change` on the disk, behind all earlier ones.
    pub(crate) fn write(&mut self, me: usize, change: Change, then: Then) {
        let (now, takes) = (self.agenda.now(), self.sync_takes());
        let node = &mut self.nodes[me];
        node.disk.hand_over(change, then);
        node.disk_busy_until = node.disk_busy_until.max(now + takes);
        let life = node.life;
        self.agenda.enter(node.disk_busy_until - now, Event::Durable { node: me, life });
    }

    fn sync_takes(&mut self) -> Micros {
        let is_slow = self.disks.random_range(0..1000) < self.plan.slow;
        // Without anti-entropy, the disk is never slower than a request: an update whose own
        // coordinator has timed out has no hint, and would never reach the other replicas.
        let slowest = if self.plan.has_crashes { 1_500 } else { 300 };
        if is_slow {
            self.disks.random_range(20..slowest) * MS
        } else {
            self.disks.random_range(MS / 2..8 * MS)
        }
    }

    /// Completes the oldest disk write in progress.
    pub(crate) fn land(&mut self, me: usize, life: u64) {
        let node = &mut self.nodes[me];
        if !node.is_up || node.life != life {
            return;
        }
        let (change, then) = node.disk.land().expect("each write has one completion event");
        self.witness.see(&change);
        self.store_in_files(me, &change);
        self.note(|| format!("n{} has durable {change:?}", me + 1));
        if let Change::Forgotten(..) | Change::Removed(..) = change {
            self.advance_checkpoint(me);
        }
        if let Change::Hint(number, hint) = &change {
            self.nodes[me].confirm(*number, &hint.owner);
        }
        self.then(me, then);
    }

    fn then(&mut self, me: usize, then: Then) {
        match then {
            Then::Nothing => {}
            Then::Reply(back, reply) => self.answer(me, back, Ok(Answer::Reply(reply))),
            Then::TookOver(id) => self.took_over(me, id),
            Then::Fetched { other, key, theirs, began } => {
                self.has_joined(me, other, key, theirs.as_ref(), began);
            }
        }
    }
}
