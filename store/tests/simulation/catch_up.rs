//! Catching up of simulated nodes: the store's [`CatchUp`] decides when a node may answer again.
//!
//! An exchange with another node is simulated as a fetch of each key that both hold, and began when
//! the first of these fetches did. Fetches that were lost, or began too early to count, are
//! repeated.

use std::collections::BTreeMap;
use std::time::Duration;

use store::cluster::identity::{Identity, State};
use store::cluster::placement::Home;
use store::cluster::ring::NodeId;
use store::peer::message::{Holdings, KeyRange};
use store::replication::catch_up::CatchUp;

use crate::agenda::{MS, Micros};
use crate::cluster::Cluster;
use crate::flaw::Flaw;
use crate::letter::{Answer, Ask, Key};
use crate::node::{Errand, Node, Waiting};
use crate::plan::{DEADLINE, Plan};
use crate::world::World;

/// Timeout for another node to report its holdings.
const HOLDINGS: Micros = 500 * MS;

/// The progress of a node that catches up.
#[derive(Debug, Default)]
pub(crate) struct Fetches {
    decides: CatchUp,
    /// When the node started.
    start: Micros,
    /// For each node and key: when the fetch began whose record is durable here.
    fetched: BTreeMap<usize, BTreeMap<Key, Option<Micros>>>,
}

impl Fetches {
    /// The state of `node` if it starts `now` with a directory of this `identity`, or uses the
    /// current topology since `now`, after a start at `start`.
    pub(crate) fn begin(
        plan: &Plan,
        cluster: &Cluster,
        identity: &Identity,
        node: usize,
        (start, now): (Micros, Micros),
    ) -> Fetches {
        let mut gap = cluster.gap(node, identity);
        gap.since = Duration::from_micros(now - start);
        if plan.flaw == Some(Flaw::CompleteForAll) && identity.earlier().is_some() {
            (gap.incomplete, gap.fellows) = Default::default();
        }
        let copies = |fellow: &NodeId| {
            let fellow = Node::place(fellow);
            (fellow, cluster.shared(node, fellow).map(|key| (key, None)).collect())
        };
        let fetched = gap.replicas.iter().map(copies).collect();
        let decides = CatchUp::begin(gap, Duration::from_micros(deadline(plan)));
        Fetches { decides, start, fetched }
    }

    /// Whether reads of keys of `home` are answered.
    pub(crate) fn answers(&self, home: &Home) -> bool {
        self.decides.missing(home.tree, &home.primaries).next().is_none()
    }

    /// Notes that the copy of `other`, requested at `began`, is joined and durable.
    pub(crate) fn fetched(&mut self, other: usize, key: Key, began: Micros) {
        let Some(copies) = self.fetched.get_mut(&other) else { return };
        // The key may have moved since the fetch began.
        if let Some(last) = copies.get_mut(&key) {
            *last = Some(began);
        }
        if let Some(first) = copies.values().min().copied().flatten() {
            self.exchanged(other, first);
        }
    }

    /// Notes that every record that `other` held at `began` is held here too.
    fn exchanged(&mut self, other: usize, began: Micros) {
        if let Some(age) = began.checked_sub(self.start) {
            self.decides.exchanged(&Node::name(other), Duration::from_micros(age));
        }
    }

    /// Notes that another node has needed for `age` that this one exchanges with its fellow
    /// replicas.
    pub(crate) fn want_exchanges(&mut self, age: Duration, now: Micros) {
        let since = Duration::from_micros(now - self.start).saturating_sub(age);
        self.decides.want_exchanges(since);
    }

    /// Whether all reads are answered.
    pub(crate) fn is_complete(&self) -> bool {
        self.decides.is_complete()
    }

    /// Whether the node has every acknowledged write of its keys, but for corruption.
    pub(crate) fn is_whole(&self) -> bool {
        self.decides.is_whole()
    }

    /// Whether an exchange that begins `now` is due and would count.
    pub(crate) fn owes_exchanges(&self, now: Micros) -> bool {
        self.decides.due(Duration::from_micros(now - self.start)).next().is_some()
    }

    /// Whether the node has caught up.
    pub(crate) fn is_done(&self) -> bool {
        self.decides.left() == 0
    }
}

/// The request deadline that nodes report to each other.
fn deadline(plan: &Plan) -> Micros {
    if plan.flaw == Some(Flaw::WipedCatchesUpAtOnce) { 0 } else { DEADLINE }
}

impl World {
    /// Begins to catch up from now on, with what the identity of `me` says it may lack.
    pub(crate) fn restart_catch_up(&mut self, me: usize) {
        let node = &mut self.nodes[me];
        let times = (node.started, self.agenda.now());
        node.catch_up = Fetches::begin(&self.plan, &node.cluster, node.identity(), me, times);
        self.restart_range_repair(me);
    }

    /// Requests the keys and reports that are still missing.
    pub(crate) fn catch_up(&mut self, me: usize) {
        let catch_up = &self.nodes[me].catch_up;
        let age = Duration::from_micros(self.agenda.now() - catch_up.start);
        let due: Vec<usize> = catch_up.decides.due(age).map(Node::place).collect();
        let awaited: Vec<usize> = catch_up.decides.awaited().map(Node::place).collect();
        for other in due {
            if self.nodes[me].cluster.shared(me, other).next().is_some() {
                self.compare_with(me, other);
            } else if self.nodes[me].links[other].is_some() {
                // None of the keys that the two nodes share is simulated.
                let now = self.agenda.now();
                self.begin_comparison(me, other);
                self.nodes[me].catch_up.exchanged(other, now);
            }
        }
        for other in awaited {
            let node = &self.nodes[me];
            let is_asked =
                |call: &Waiting| call.to == other && matches!(call.errand, Errand::Holdings(_));
            if node.links[other].is_some() && !node.waiting.values().any(is_asked) {
                let now = self.agenda.now();
                let errand = Errand::Holdings(now);
                let needs = node.catch_up.decides.needs_exchanges(age);
                let needs = needs.map(|since| age.saturating_sub(since));
                self.call((me, errand), other, (0, Ask::Holdings(needs)), now + HOLDINGS);
            }
        }
    }

    /// The report of a node's holdings.
    pub(crate) fn holdings(&self, me: usize) -> Answer {
        let node = &self.nodes[me];
        let misplaced = self.to_hand_over(me).len() as u64;
        let age = node.hints.oldest_copy(node.age(self.agenda.now()));
        let age = age.filter(|_| !self.has(Flaw::CaughtUpDespiteHints));
        let age_ms = |age: Duration| (age.as_millis() + 1).try_into().unwrap_or(u64::MAX);
        let decides = &node.catch_up.decides;
        let exchanges_age = decides.exchanges_age(node.age(self.agenda.now()));
        Answer::Holdings(Holdings {
            topology: node.cluster.digest,
            misplaced,
            hint_age_ms: age.map(age_ms),
            is_complete: decides.is_whole() && !self.is_repairing(me),
            lost: KeyRange::list(self.lost_by(me)),
            is_settled: misplaced == 0 && node.state() == State::Settled,
            deadline_ms: deadline(&self.plan) / MS,
            exchanges_age_ms: exchanges_age.map(age_ms),
            adopted_ms: node.adopted.map(|at| (self.agenda.now() - at) / MS),
            ..Holdings::default()
        })
    }

    /// Handles the report of another node.
    pub(crate) fn receive_holdings(
        &mut self,
        me: usize,
        member: usize,
        errand: &Errand,
        holdings: &Holdings,
    ) {
        let Errand::Holdings(asked) = errand else {
            unreachable!("only a question for holdings has this answer")
        };
        self.inherit(me, member, &KeyRange::union(&holdings.lost));
        let (asked, now) = (self.nodes[me].age(*asked), self.nodes[me].age(self.agenda.now()));
        self.nodes[me].catch_up.decides.receive(&Node::name(member), holdings, asked, now);
    }

    /// Records in the node's identity how complete its data is.
    pub(crate) fn remember_state(&mut self, me: usize) {
        let is_settled = self.nodes[me].catch_up.is_done()
            && self.to_hand_over(me).is_empty()
            && !self.is_repairing(me);
        let node = &mut self.nodes[me];
        let state = match node.catch_up.is_complete() {
            _ if is_settled => State::Settled,
            true => State::Complete,
            false => return,
        };
        if state > node.state() {
            node.identity_mut().advance(state, 0);
            self.note(|| format!("n{} is {state:?}", me + 1));
        }
        if state == State::Settled {
            self.nodes[me].former = None;
            self.take_next_step(me);
        }
    }
}
