//! The routing of real stores for the WARS model, in one data centre. It differs from the paper's:
//!
//! - A coordinator that is a replica counts its own copy towards the quorum.
//! - A read asks only R replicas, and the others after the hedge delay. The bundled store asks those whose names
//!   follow the coordinator's. Another target is assumed to ask any.
//! - The bundled store sends a write at once to the next W - 1 nodes. For the others it waits to share a packet.
//!   Another target is assumed to send it to all at once.
//! - Messages on one link keep their order, so a read cannot overtake a write there.
//!
//! The inputs are the configuration and the service times of local operations. No outcome of a probe is among them.

use std::collections::BTreeMap;
use std::ops::Range;

use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom as _;
use rand::{RngExt, SeedableRng as _};

use super::wars::{Exchange, Published, Routing, exponential, is_fresh, tail};
use super::{Experiment, Keyspace, Setup};

/// How long the store's outbox holds a message that is not urgent: a timer of 1 ms, which the runtime rounds up to
/// its next tick.
const BATCH_MS: f64 = 2.0;
/// One in a thousand of these trials may be stale.
const TAIL_TRIALS: usize = 20_000;
/// The longest time that is searched for that.
const TAIL_MAX_MS: f64 = 65_536.0;

/// Predicts the freshness of one keyspace.
pub(super) struct Model<'a> {
    pub(super) setup: &'a Setup,
    pub(super) keyspace: Keyspace,
    /// Service times at R=1, which involve no link.
    pub(super) local_reads_ms: &'a [f64],
    /// Service times at W=1.
    pub(super) local_writes_ms: &'a [f64],
}

/// The circumstances of a read. Nodes are numbered from 0.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Read {
    pub(super) writer: u8,
    pub(super) reader: u8,
    /// The time since the write's acknowledgement.
    pub(super) after_ms: f64,
}

struct Trial<'a> {
    model: &'a Model<'a>,
    read: Read,
    /// The nodes that hold the key, in the order in which another target asks them.
    replicas: Vec<u8>,
    random: &'a mut ChaCha8Rng,
    /// When the first message on each link waited for a burst.
    waits: BTreeMap<(u8, u8), Range<f64>>,
}

impl Model<'_> {
    /// Simulates `read` with the store's routing.
    pub(super) fn is_fresh(&self, read: Read, random: &mut ChaCha8Rng) -> bool {
        // The acknowledgement has to reach the client, and the read its coordinator.
        let after_ms = read.after_ms + self.hop(random) + self.hop(random);
        let mut replicas: Vec<u8> = (0..self.nodes()).collect();
        if !self.setup.facts.has_known_placement {
            replicas.shuffle(random);
        }
        replicas.truncate(self.setup.n.into());
        let mut trial = Trial { model: self, read, replicas, random, waits: BTreeMap::new() };
        is_fresh(&mut trial, self.keyspace.r, self.keyspace.w, after_ms)
    }

    /// Simulates `read` with the paper's routing.
    pub(super) fn is_fresh_as_published(&self, read: Read, random: &mut ChaCha8Rng) -> bool {
        let Setup { n, delay_ms, .. } = *self.setup;
        let message = |random: &mut ChaCha8Rng| delay_ms + self.tail(random) + self.hop(random);
        let write = |random: &mut ChaCha8Rng| message(random) + self.commit(random);
        let mut routing = Published { n, write_delay: &write, other_delay: &message, random };
        is_fresh(&mut routing, self.keyspace.r, self.keyspace.w, read.after_ms)
    }

    /// Returns the time after which 99.9 % of the reads through any node are fresh, to within a twentieth.
    pub(super) fn time_until_fresh_ms(&self) -> Option<f64> {
        let is_enough = |after_ms| {
            let mut random = ChaCha8Rng::seed_from_u64(0);
            let mut stale = (0..TAIL_TRIALS).filter(|_| {
                let [writer, reader] = [(); 2].map(|()| random.random_range(0..self.nodes()));
                !self.is_fresh(Read { writer, reader, after_ms }, &mut random)
            });
            stale.nth(TAIL_TRIALS / 1000).is_none()
        };
        // A time that is too short fails after a few trials, so the search ascends.
        let times = std::iter::successors(Some(0.0), |it: &f64| Some((it * 1.05).max(it + 0.1)));
        times.take_while(|it| *it < TAIL_MAX_MS).find(|it| is_enough(*it))
    }

    /// Whether it can predict anything.
    pub(super) fn has_service_times(&self) -> bool {
        !self.local_reads_ms.is_empty() && !self.local_writes_ms.is_empty()
    }

    fn nodes(&self) -> u8 {
        self.setup.probed_nodes.unwrap_or(self.setup.n)
    }

    fn tail(&self, random: &mut ChaCha8Rng) -> f64 {
        tail(self.setup.tail_ms, self.setup.tail_shape, random)
    }

    /// Draws the time to pass a message between processes: half of a local read.
    fn hop(&self, random: &mut ChaCha8Rng) -> f64 {
        choose(self.local_reads_ms, random) / 2.0
    }

    /// Draws the time to make a write durable: a local write without its two hops.
    fn commit(&self, random: &mut ChaCha8Rng) -> f64 {
        (choose(self.local_writes_ms, random) - 2.0 * self.hop(random)).max(0.0)
    }

    /// Draws how long a write waits in the outbox to the node at `distance`. It may join a batch whose timer
    /// is already running, and an urgent message of any keyspace sends the batch early.
    fn batching(&self, distance: u8, random: &mut ChaCha8Rng) -> f64 {
        let messages_per_ms = |sends: &dyn Fn(&Keyspace) -> bool| {
            let all =
                self.setup.keyspaces.iter().filter(|it| it.experiment == Experiment::Freshness);
            let operations: u32 = all.filter(|it| sends(it)).map(|it| it.rate).sum();
            f64::from(operations) / 2.0 / f64::from(self.setup.n) / 1e3
        };
        let urgent =
            messages_per_ms(&|it| distance < it.r) + messages_per_ms(&|it| distance < it.w);
        let followers = messages_per_ms(&|it| distance >= it.w) * BATCH_MS;
        let is_follower = random.random_bool(followers / (1.0 + followers));
        let timer = if is_follower { random.random_range(0.0..BATCH_MS) } else { BATCH_MS };
        timer.min(exponential(urgent.recip(), random))
    }
}

fn choose(samples: &[f64], random: &mut ChaCha8Rng) -> f64 {
    samples[random.random_range(0..samples.len())]
}

impl Trial<'_> {
    /// Returns how many replicas `coordinator` prefers to `replica`.
    fn distance(&self, coordinator: u8, replica: u8) -> u8 {
        let nodes = self.model.nodes();
        let rank = |node: u8| match self.replicas.iter().position(|it| *it == node) {
            _ if self.model.setup.facts.has_known_placement => {
                usize::from((node + nodes - coordinator) % nodes)
            }
            Some(position) if node != coordinator => position + 1,
            _ => 0,
        };
        self.replicas.iter().filter(|it| rank(**it) < rank(replica)).count() as u8
    }

    fn exchange(&mut self, coordinator: u8, replica: u8, sent: f64, work: f64) -> Exchange {
        let applied = self.arrival(coordinator, replica, sent) + work;
        Exchange { applied, answered: self.arrival(replica, coordinator, applied) }
    }

    fn arrival(&mut self, from: u8, to: u8, sent: f64) -> f64 {
        if from == to {
            return sent;
        }
        let ready = sent + self.model.setup.delay_ms;
        self.next_burst((from, to), ready) + self.model.hop(self.random)
    }

    /// Returns when a link delivers a message that is `ready`. A link carries at most two messages in a trial,
    /// and they leave in the same burst if their waits overlap.
    fn next_burst(&mut self, link: (u8, u8), ready: f64) -> f64 {
        let drawn = ready + self.model.tail(self.random);
        let wait = self.waits.entry(link).or_insert(ready..drawn);
        if ready <= wait.end && drawn >= wait.start { wait.end } else { drawn }
    }
}

impl Routing for Trial<'_> {
    fn write(&mut self) -> Vec<Exchange> {
        let exchanges = self.replicas.clone().into_iter().map(|replica| {
            let distance = self.distance(self.read.writer, replica);
            let is_urgent =
                distance < self.model.keyspace.w || !self.model.setup.facts.batches_writes;
            let sent = if is_urgent { 0.0 } else { self.model.batching(distance, self.random) };
            let commit = self.model.commit(self.random);
            self.exchange(self.read.writer, replica, sent, commit)
        });
        exchanges.collect()
    }

    fn read(&mut self, start: f64) -> Vec<Exchange> {
        let exchanges = self.replicas.clone().into_iter().map(|replica| {
            let is_hedged = self.distance(self.read.reader, replica) >= self.model.keyspace.r;
            let sent = if is_hedged { start + self.model.setup.hedge_ms } else { start };
            self.exchange(self.read.reader, replica, sent, 0.0)
        });
        exchanges.collect()
    }
}
