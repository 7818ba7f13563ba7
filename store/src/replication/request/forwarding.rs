//! Forwards an update of siblings to a primary, if the coordinator is none, or numbers it on the
//! coordinator.
//!
//! A primary assigns the dot, because it knows the dots it has assigned before. A second primary is
//! tried only if the first was certainly not reached: otherwise the first may have done the update,
//! and the second would make the client's write its own sibling.
//!
//! If no primary can be reached, a strict quorum fails. With a sloppy quorum the write is still
//! possible, and should not fail for want of a number. So the coordinator assigns the dot, as one of
//! its [`FallbackActors`], and sends an ordinary record. (Server vectors do not allow this, as their
//! counters have a meaning only relative to earlier ones.)

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;

use super::{
    Call, CallId, Event, Failure, Goal, Outcome, Purpose, Reply, Request, Shortfall, Target,
};
use crate::cluster::ring::NodeId;
use crate::config::{Causality, Level};
use crate::mark::Mark;
use crate::peer::CallError;
use crate::replication::quorum::WriteQuorum;
use crate::replication::version::{Actor, Encoded, FallbackActors, Record};

/// What a coordinator needs to number a write itself.
#[derive(Debug, Default)]
pub struct Numbering {
    /// The actors of the coordinator.
    pub actors: Arc<FallbackActors>,
    /// The key of the write.
    pub key: Bytes,
    /// The limit of the keyspace.
    pub siblings_max: usize,
}

/// An update that is being forwarded to a primary.
#[derive(Debug)]
pub(super) struct Forwarding {
    /// Primaries not yet asked, those believed up first.
    left: VecDeque<NodeId>,
    quorum: WriteQuorum,
    missing: Vec<(NodeId, CallError)>,
}

impl Request {
    pub(super) fn forward(&mut self) {
        let Target { primaries, down, w, .. } = &self.target;
        let quorum = WriteQuorum::of(primaries.clone(), *w);
        // A local level is that of the data centre in which the primary is.
        let count = primaries.iter().filter(|node| quorum.tally().counts(node));
        let mut left: Vec<NodeId> = count.cloned().collect();
        left.sort_by_key(|node| (down.contains(node), primaries.is_remote(node)));
        let forwarding = Forwarding { left: left.into(), quorum, missing: Vec::new() };
        self.forwarding = Some(Box::new(forwarding));
        self.count(Event::Forwarded);
        self.forward_to_next();
    }

    pub(super) fn hear_forwarded(&mut self, from: &NodeId, heard: Result<Reply, CallError>) {
        let error = match heard {
            Ok(Reply::Forwarded(context)) => return self.answer(Ok(Outcome::Written(context))),
            Ok(_) => CallError::Confused,
            Err(CallError::Refused(text)) => return self.answer(Err(Failure::Relayed(text))),
            Err(error) => error,
        };
        let forwarding =
            self.forwarding.as_mut().expect("only a forwarded update can get this reply");
        let is_unsent = error.is_unsent();
        forwarding.quorum.refuse(from);
        forwarding.missing.push((from.clone(), error));
        if is_unsent {
            return self.forward_to_next();
        }
        let shortfall = Shortfall::new(&forwarding.quorum, &forwarding.missing);
        self.answer(Err(Failure::Uncertain(shortfall)));
    }

    fn forward_to_next(&mut self) {
        let may_number = self.may_number();
        let (Some(forwarding), Goal::Write(write)) = (&mut self.forwarding, &self.goal) else {
            return;
        };
        let Some(to) = forwarding.left.pop_front() else {
            if may_number {
                return self.number_itself();
            }
            let shortfall = Shortfall::new(&forwarding.quorum, &forwarding.missing);
            return self.answer(Err(Failure::Unavailable(shortfall)));
        };
        let (context, value) = (write.context.clone(), write.value.clone());
        // The primary would count a local level in its own data centre.
        let has_none = self.target.primaries.iter().all(|it| self.target.primaries.is_remote(it));
        let w = if self.target.w.is_local() && has_none { Level::Quorum } else { self.target.w };
        let id = CallId { to, purpose: Purpose::Forward };
        self.call(id, Call::Forward { context, value, w });
    }

    /// Whether the coordinator may number the write: every primary must be unreachable (not just
    /// busy), and enough stand-ins believed up. Otherwise a definite failure could become an
    /// uncertain one.
    fn may_number(&self) -> bool {
        let Target { causality, stand_ins, down, w, primaries, .. } = &self.target;
        let is_up = |node: &&NodeId| !down.contains(*node);
        let missing = self.forwarding.iter().flat_map(|forwarding| &forwarding.missing);
        let are_away = missing.into_iter().all(|(_, error)| *error == CallError::NotConnected);
        // Stand-ins are in this data centre, and replace the primaries there.
        let group = primaries.iter().filter(|node| !w.is_local() || !primaries.is_remote(node));
        let needed = w.of(group.count()).unwrap_or(usize::MAX);
        *causality == Causality::Dotted
            && are_away
            && stand_ins.iter().filter(is_up).count() >= needed
    }

    /// Numbers the write with a dot of this node, and begins the write phase.
    fn number_itself(&mut self) {
        let Goal::Write(write) = &self.goal else { return };
        Mark::NoPrimary.hit();
        let unused = Actor::new(self.target.me.clone(), write.nonce.single_write_epoch());
        // Later writes may repeat the value, even if this one reaches no node.
        self.is_spreading = self.numbering.is_some();
        let Numbering { actors, key, siblings_max } = *self.numbering.take().unwrap_or_default();
        let update = (&write.context, write.value.as_deref());
        let (siblings, dot) = actors.number(&key, update, siblings_max, &unused);
        let then = Outcome::Written(siblings.context_of_writer(&dot));
        self.store_everywhere(Encoded::of(Record::Siblings(siblings)), then);
    }
}
