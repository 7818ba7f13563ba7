//! The decisions of the fast paths that most reads and writes take.
//!
//! A [`Request`](super::request::Request) handles every case. These values handle the usual ones, in
//! which all replicas are up and agree, or this node is the only replica, and say when a request must
//! take over. Like requests they have no sockets, no clock and no randomness, so the same code serves
//! clients on real nodes ([`DigestRead`](super::coordinator::DigestRead),
//! [`Broadcast`](super::coordinator::Broadcast), `node::alone`) and runs in the simulated cluster.

use bytes::BufMut;

use crate::bug::Bug;
use crate::cluster::placement::Home;
use crate::cluster::ring::NodeId;
use crate::config::{Level, Policy};
use crate::mark::Mark;
use crate::replication::quorum::{Progress, WriteQuorum};
use crate::replication::request::{Goal, Write, counter_to_exceed};
use crate::replication::version::{Context, Encoded, Kind, Nonce, Plain, Record};

/// Finds out whether other replicas have the same copy as this node.
#[derive(Clone, Debug)]
pub struct Agreement {
    /// The number of replicas that are asked.
    asked: usize,
    /// The number of confirmations still needed.
    missing: usize,
    is_refuted: bool,
    failed: Vec<NodeId>,
}

impl Agreement {
    /// For a read from `r` replicas. `None` if this node has no copy, a replica to be asked is down,
    /// the key moves to other nodes, or a register would need a write-back before the answer.
    pub fn for_read(
        home: &Home,
        r: Level,
        are_up: impl Fn(&[NodeId]) -> bool,
    ) -> Option<Agreement> {
        if !home.is_mine || home.owners.are_changing() {
            return None;
        }
        let asked = home.readers_needed(r)?;
        let must_last =
            home.settings.policy == Policy::Register && !Bug::ReadBeforeWriteBack.is_planted();
        if must_last && asked < home.readers_needed(write_back_level(r, home.settings.w))? {
            return None;
        }
        are_up(&home.readers[..asked]).then(|| Agreement::of(asked))
    }

    /// For a register's write that must exceed the highest tag of `r` replicas. `None` if this node
    /// has no copy, or if the record could not be sent to all replicas after that.
    pub fn for_write(
        home: &Home,
        (r, w): (Level, Level),
        are_up: impl Fn(&[NodeId]) -> bool,
    ) -> Option<Agreement> {
        let asked = home.readers_needed(r).filter(|asked| *asked > 0)?;
        can_send_to_all(home, w, are_up).then(|| Agreement::of(asked))
    }

    fn of(asked: usize) -> Agreement {
        Agreement { asked, missing: asked, is_refuted: false, failed: Vec::new() }
    }

    /// The replicas that are asked whether their copy has the same digest.
    pub fn asked<'h>(&self, home: &'h Home) -> &'h [NodeId] {
        &home.readers[..self.asked]
    }

    /// Adds the answer of a replica: whether its copy is the same, or `None` for an error.
    pub fn hear(&mut self, from: &NodeId, is_same: Option<bool>) {
        Mark::DigestMismatch.hit_if(|| is_same == Some(false));
        match is_same {
            Some(true) if Bug::FirstDigestDecides.is_planted() => self.missing = 0,
            Some(true) => self.missing -= 1,
            Some(false) if Bug::DigestOfStalePair.is_planted() => self.missing -= 1,
            Some(false) => self.is_refuted = true,
            None => {
                self.is_refuted = true;
                Mark::DigestUnanswered.hit();
                self.failed.push(from.clone());
            }
        }
    }

    /// Whether all replicas agree; `None` while this is open. If they do not, a request takes over.
    pub fn verdict(&self) -> Option<bool> {
        (self.is_refuted || self.missing == 0).then_some(!self.is_refuted)
    }

    /// The replicas that a request asks last, because they failed to answer. None if they have
    /// stand-ins: those may know nothing of the last writes, and are asked only for replicas that are
    /// silent for long.
    pub fn asked_last(&self, home: &Home) -> &[NodeId] {
        if home.stand_ins.is_empty() { &self.failed } else { &[] }
    }
}

/// Counts the acknowledgements of a record that was sent to all replicas at once.
#[derive(Clone, Debug)]
pub struct Acknowledgements {
    /// Knows the replicas that have acknowledged. All others are silent in it, so that a request
    /// sends them the record again.
    quorum: WriteQuorum,
    is_refused: bool,
}

impl Acknowledgements {
    /// For a write that `w` replicas must acknowledge. `None` if it cannot be sent to all.
    pub fn for_write(
        home: &Home,
        w: Level,
        are_up: impl Fn(&[NodeId]) -> bool,
    ) -> Option<Acknowledgements> {
        can_send_to_all(home, w, are_up)
            .then(|| Acknowledgements::of(WriteQuorum::of(home.owners.clone(), w)))
    }

    pub(super) fn of(quorum: WriteQuorum) -> Acknowledgements {
        Acknowledgements { quorum, is_refused: false }
    }

    /// Adds the answer of a replica: whether it has stored the record.
    pub fn hear(&mut self, from: &NodeId, is_taken: bool) {
        if is_taken {
            self.quorum.add(from);
        } else {
            Mark::BroadcastRefused.hit();
            self.is_refused = true;
        }
    }

    /// Whether the quorum is met; `None` while this is open. One refusal decides it as not met: the
    /// quorum might then need the local engine, which reports no timeouts.
    pub fn verdict(&self) -> Option<bool> {
        let is_met = self.quorum.progress() == Progress::Met;
        (is_met || self.is_refused).then_some(is_met)
    }

    /// Whether a replica refused the record or did not answer in time, so that a request must take
    /// the record over.
    pub fn is_refused(&self) -> bool {
        self.is_refused
    }

    /// The replicas that have acknowledged.
    pub fn quorum(&self) -> &WriteQuorum {
        &self.quorum
    }

    /// The goal of the request that takes `record` over: the replicas that have not acknowledged it.
    pub fn rest(&self, record: Encoded) -> Goal {
        if Bug::RetryWritesAnew.is_planted()
            && let Record::Register { tag, value } = record.record().into_owned()
        {
            let (context, nonce) = (Context::default(), tag.nonce);
            return Goal::Write(Write { value, context, nonce, wall_micros: 0 });
        }
        Goal::Again(record, self.quorum.clone())
    }
}

/// The level at which the result of a register's read at level `r` must be stored before the read
/// returns it, in a keyspace that writes at level `w`. A local read does not wait for other data
/// centres: it makes sure that later reads of its own see the result.
pub(super) fn write_back_level(r: Level, w: Level) -> Level {
    match (r, w) {
        (r, _) if Bug::WriteBackToR.is_planted() => r,
        (r, w) if !r.is_local() => w,
        (_, Level::One | Level::Count(1) | Level::LocalOne) => Level::LocalOne,
        // Then any replica may be the one that a later read asks.
        (Level::LocalOne, Level::Count(_) | Level::All | Level::LocalAll) => Level::LocalAll,
        _ => Level::LocalQuorum,
    }
}

/// Whether this node can serve a key without other nodes: it is the only replica, and `answers`
/// reads of the key. While it catches up, another node may hold a later write than this one knows,
/// and a new tag would be below that.
#[inline]
pub fn is_local(home: &Home, answers: impl FnOnce() -> bool) -> bool {
    home.is_only_replica && answers()
}

/// Whether this node's copy of an `lww` key is a read quorum by itself.
pub(crate) fn is_local_read(home: &Home) -> bool {
    home.settings.policy == Policy::Lww
        && Agreement::for_read(home, home.settings.r, <[NodeId]>::is_empty).is_some()
}

/// A new value for a key whose only replica is this node.
#[derive(Clone, Copy, Debug)]
pub struct LocalWrite<'a> {
    /// The name of this node.
    pub me: &'a [u8],
    /// The value.
    pub value: &'a [u8],
    /// Tells this write from all others of the node.
    pub nonce: Nonce,
    /// Microseconds since 1970 by this node's wall clock.
    pub wall_micros: u64,
}

impl LocalWrite<'_> {
    /// Appends to `out` the encoded record that replaces `own`, the newest one of this node, durable
    /// or not. `floor`: no forgotten tombstone had a higher counter. Returns `None`, without having
    /// appended anything, if `own` is of another `kind` than its keyspace's.
    #[inline]
    pub fn put_over(
        &self,
        kind: Kind,
        own: Option<&Encoded>,
        floor: u64,
        out: &mut impl BufMut,
    ) -> Option<()> {
        let own = match own {
            Some(own) => Some(own.plain().filter(|own| own.kind == kind)?),
            None => None,
        };
        let LocalWrite { me, value, nonce, wall_micros } = *self;
        let next = next_local(kind, own, floor, (me, nonce), wall_micros);
        let next = Plain { value: Some(value), ..next };
        match own {
            Some(own) => own.put_join(&next, out),
            None => next.put(out),
        }
        Some(())
    }
}

/// A tombstone with the version that the only replica of a key gives to the write after `own`.
#[inline]
pub(super) fn next_local<'a>(
    kind: Kind,
    own: Option<Plain<'_>>,
    floor: u64,
    (me, nonce): (&'a [u8], Nonce),
    wall_micros: u64,
) -> Plain<'a> {
    if kind == Kind::Register {
        let highest = counter_to_exceed(own.map_or(floor, |own| own.time), nonce, wall_micros);
        return Plain::register(highest + 1, me, nonce, None);
    }
    // The later write must win even if the clock was set back, or increments would be lost.
    let earliest = own.map_or(0, |own| own.time.saturating_add(1));
    Plain::lww(wall_micros.max(earliest), me, nonce, None)
}

/// Whether a record can be sent to all replicas at once: this node has a copy, all others are up and
/// have no stand-ins, the quorum does not need this node, and the key does not move.
fn can_send_to_all(home: &Home, w: Level, are_up: impl Fn(&[NodeId]) -> bool) -> bool {
    home.is_mine
        && !home.owners.are_changing()
        && home.stand_ins.is_empty()
        && home.is_met_by_readers(w)
        && are_up(&home.readers)
}
