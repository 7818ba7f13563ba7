//! Simulated overload: links of limited bandwidth, and a crowd of clients that exceeds it.
//!
//! The store's [`Traffic`] measures each link, and its [`Demand`] decides which requests are refused and
//! which replicas a write leaves out. A message waits for the link, and is dropped if its deadline passes
//! meanwhile.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use store::cluster::ring::NodeId;
use store::peer::backlog::Fill;
use store::peer::traffic::{Class, Sent, Traffic};
use store::replication::request::{Call, Failure};
use store::replication::shedding::Demand;

use crate::agenda::{MS, Micros};
use crate::letter::{Ask, CallNumber, Key, Letter};
use crate::node::{Errand, Node};
use crate::operation::Asked;
use crate::plan::DEADLINE;
use crate::world::World;

/// The size that every record is taken to have, so that a few clients fill a link.
const RECORD_BYTES: usize = 32 << 10;
/// The time for which a record occupies a link.
const RECORD_TIME: Micros = 120 * MS;

/// One direction between two nodes.
struct Link {
    traffic: Traffic,
    /// When the last queued message has been sent.
    busy_until: Micros,
}

/// The bounded links of a run, and what they have caused.
pub(crate) struct Overload {
    /// The start of the run, for the store's code that takes an `Instant`.
    origin: Instant,
    links: BTreeMap<(usize, usize), Link>,
    open: BTreeMap<CallNumber, Sent>,
    /// Requests that were refused before anything was sent.
    pub(crate) refused: u64,
    /// Replicas that got a hint instead of a write.
    pub(crate) skipped: u64,
    /// Messages whose deadline passed in a queue.
    pub(crate) expired: u64,
}

impl Overload {
    pub(crate) fn new() -> Overload {
        let (links, open) = Default::default();
        Overload { origin: Instant::now(), links, open, refused: 0, skipped: 0, expired: 0 }
    }
}

impl World {
    fn instant(&self) -> Instant {
        self.overload.origin + Duration::from_micros(self.agenda.now())
    }

    /// Queues a message for its link. Returns how long it waits there; `None` if it is dropped.
    pub(crate) fn queue(&mut self, letter: &Letter) -> Option<Micros> {
        if !self.plan.has_overload() {
            return Some(0);
        }
        let from = letter.from.node;
        let has_record = matches!(
            letter.ask,
            Ask::Call(Call::Store(_) | Call::Hold { .. } | Call::Forward { .. })
        );
        let class = match self.nodes[from].waiting[&letter.from.call].errand {
            Errand::Holdings(_) => Class::Control,
            Errand::Request(..) | Errand::Acknowledge(..) if has_record => Class::Write,
            Errand::Request(..) | Errand::Agree(..) => Class::Read,
            _ => Class::Background,
        };
        let instant = self.instant();
        let now = self.agenda.now();
        let link = self.overload.links.entry((from, letter.to)).or_insert_with(|| Link {
            traffic: Traffic::new(Duration::from_micros(DEADLINE), instant),
            busy_until: 0,
        });
        let sent = link.traffic.enter(class, if has_record { RECORD_BYTES } else { 0 }, instant);
        self.overload.open.insert(letter.from.call, sent);
        let wait = link.busy_until.saturating_sub(now);
        if wait > letter.left {
            self.overload.expired += 1;
            return None;
        }
        if has_record && !self.network.is_calm() {
            link.busy_until = now + wait + RECORD_TIME;
        }
        Some(wait)
    }

    /// Tells the link from `from` to `to` that a call has ended.
    pub(crate) fn dequeue(
        &mut self,
        (from, to): (usize, usize),
        call: CallNumber,
        is_answered: bool,
    ) {
        let now = self.instant();
        if let Some(sent) = self.overload.open.remove(&call)
            && let Some(Link { traffic, .. }) = self.overload.links.get_mut(&(from, to))
        {
            if is_answered { traffic.answered(sent, now) } else { traffic.timed_out(sent, now) }
        }
    }

    /// Forgets the links of a node that has stopped.
    pub(crate) fn close_links(&mut self, node: usize) {
        self.overload.links.retain(|(from, _), _| *from != node);
    }

    /// Whether a hint may be sent now.
    pub(crate) fn has_background_room(&self, from: usize, to: usize) -> bool {
        let link = self.overload.links.get(&(from, to));
        link.is_none_or(|it| it.traffic.has_background_room(self.instant()))
    }

    /// Refuses an operation that would wait too long.
    pub(crate) fn check_load(
        &mut self,
        node: usize,
        key: Key,
        asked: &Asked,
    ) -> Result<(), Failure> {
        if !self.plan.has_overload() {
            return Ok(());
        }
        let home = self.home_seen_by(node, key);
        let levels = self.nodes[node].cluster.levels(key);
        let (replicas, level, class) = match asked {
            Asked::Read => (&home.primaries, levels.r, Class::Read),
            Asked::Write { .. } => (&home.owners, levels.w, Class::Write),
        };
        let demand = Demand { replicas, fallbacks: &home.stand_ins, level };
        let Some(full) = demand.bottleneck(self.fills(node, class)) else { return Ok(()) };
        self.overload.refused += 1;
        Err(Failure::Backlogged(full))
    }

    /// Whether `node` leaves `replica` out of a write.
    pub(crate) fn skips(&mut self, node: usize, key: Key, replica: usize) -> bool {
        if !self.plan.has_overload() {
            return false;
        }
        let home = self.home_seen_by(node, key);
        let level = self.nodes[node].cluster.levels(key).w;
        let demand = Demand { replicas: &home.owners, fallbacks: &[], level };
        let skips = demand.skips(&Node::name(replica), self.fills(node, Class::Write));
        self.overload.skipped += u64::from(skips);
        skips
    }

    fn fills(&self, from: usize, class: Class) -> impl Fn(&NodeId) -> Option<Fill> {
        move |node| {
            let to = Node::place(node);
            let link = self.overload.links.get(&(from, to));
            let fill = link.map_or(Fill::Open, |it| it.traffic.fill(class, self.instant()));
            (to == from || self.nodes[from].links[to].is_some()).then_some(fill)
        }
    }
}
