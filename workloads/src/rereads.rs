//! Adds reads of earlier updates (*rereads*) to the operations of a generator.
//!
//! A workload retires its keys, so without rereads only the final reads would see them again. A server could then lose
//! old keys at one restart and get them back at the next, unnoticed. Rereads are frequent just after a node returns,
//! and go through that node. Half of them ask for updates that it may have missed, and half for updates of any age.
//!
//! A reread takes the place of another operation, so the history does not grow. Memory is bounded, because only the
//! latest updates and a uniform sample of all (a reservoir) are kept.

use std::collections::{BTreeMap, VecDeque};

use checker::{Event, Function, Kind, Value};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

use crate::generator::{Generator, Invocation};
use crate::property::KeyProperty;

const RECENT_MAX: usize = 1024;
const SAMPLE_MAX: usize = 4096;
/// The share of rereads, as a part of the workload's `read-ratio`.
const SHARE_OF_READS: f64 = 0.125;
/// How many rereads follow the return of a node, and their share of its operations meanwhile.
const BURST: u32 = 8;
const BURST_SHARE: f64 = 0.75;
/// At most one of so many operations is a reread, however often nodes fail.
const OPERATIONS_PER_REREAD_MIN: u64 = 4;
/// A node counts as absent once other nodes have acknowledged so many updates since its last success. A refused
/// connection is no operation, so an absence need not cause an error.
const ABSENCE_UPDATES: u64 = 32;

/// Returns the read that shows whether the acknowledged update in an event is still there. `None`: it is no update.
pub(crate) type ReadOf = fn(&Event) -> Option<Invocation>;

struct Rereads {
    inner: Box<dyn Generator>,
    rng: ChaCha8Rng,
    read_of: ReadOf,
    share: f64,
    /// The reads of the latest updates, the newest last.
    recent: VecDeque<Invocation>,
    sample: Vec<Invocation>,
    /// The numbers of acknowledged updates, generated operations and rereads so far.
    updates: u64,
    operations: u64,
    drawn: u64,
    nodes: BTreeMap<String, NodeState>,
    /// The node that gets the next operation.
    next_node: String,
}

#[derive(Default)]
struct NodeState {
    /// The number of updates at its last success, and at the last one before its latest absence.
    updates_at_success: u64,
    updates_before_absence: u64,
    is_failing: bool,
    /// The rereads that its latest return still demands.
    burst: u32,
}

/// Returns the generator that `new` builds from `rng`, with rereads. `read_ratio` is its own share of reads. If that is
/// 0, there are no rereads either, because a read may repair a replica.
pub(crate) fn with_rereads<G: Generator + 'static>(
    rng: ChaCha8Rng,
    read_ratio: f64,
    read_of: ReadOf,
    new: impl FnOnce(ChaCha8Rng) -> G,
) -> Box<dyn Generator> {
    // With a stream of their own, rereads do not change the other operations.
    let mut own_rng = ChaCha8Rng::from_seed(rng.get_seed());
    own_rng.set_stream(!rng.get_stream());
    let inner = Box::new(new(rng));
    if read_ratio == 0.0 {
        return inner;
    }
    Box::new(Rereads {
        inner,
        rng: own_rng,
        read_of,
        share: read_ratio * SHARE_OF_READS,
        recent: VecDeque::new(),
        sample: Vec::new(),
        updates: 0,
        operations: 0,
        drawn: 0,
        nodes: BTreeMap::new(),
        next_node: String::new(),
    })
}

/// Returns `read_ratio`, or 0 if none of `properties` checks the reads during a run.
pub(crate) fn checked_share(read_ratio: f64, properties: &[KeyProperty]) -> f64 {
    let checks_reads = |it: &KeyProperty| {
        !it.is_deadline() && !matches!(it, KeyProperty::LostWrites | KeyProperty::Convergence)
    };
    if properties.iter().any(checks_reads) { read_ratio } else { 0.0 }
}

/// The [`ReadOf`] of workloads on single keys.
pub(crate) fn read_of_key(update: &Event) -> Option<Invocation> {
    let key = update.key.clone().filter(|_| update.f != Function::Read)?;
    Some(Invocation { f: Function::Read, key, value: Value::Nil })
}

impl Rereads {
    fn draw(&mut self) -> Option<Invocation> {
        self.operations += 1;
        let returned = self.nodes.get_mut(&self.next_node).filter(|node| node.burst > 0);
        let share = if returned.is_some() { BURST_SHARE } else { self.share };
        if self.sample.is_empty()
            || (self.drawn + 1) * OPERATIONS_PER_REREAD_MIN > self.operations
            || !self.rng.random_bool(share)
        {
            return None;
        }
        self.drawn += 1;
        // A node that kept answering may still have missed the latest updates.
        let missed = returned.map_or(ABSENCE_UPDATES, |node| {
            node.burst -= 1;
            self.updates - node.updates_before_absence
        });
        if missed > 0 && self.rng.random() {
            let age = self.rng.random_range(0..self.recent.len().min(missed as usize));
            return self.recent.iter().nth_back(age).cloned();
        }
        self.sample.get(self.rng.random_range(0..self.sample.len())).cloned()
    }

    fn remember(&mut self, read: Invocation) {
        self.updates += 1;
        if self.sample.len() < SAMPLE_MAX {
            self.sample.push(read.clone());
        } else if let Some(slot) =
            self.sample.get_mut(self.rng.random_range(0..self.updates) as usize)
        {
            slot.clone_from(&read);
        }
        if self.recent.len() == RECENT_MAX {
            self.recent.pop_front();
        }
        self.recent.push_back(read);
    }
}

impl Generator for Rereads {
    fn set_next_node(&mut self, node: &str) {
        node.clone_into(&mut self.next_node);
    }

    fn next(&mut self, worker: u32) -> Option<Invocation> {
        self.draw().or_else(|| self.inner.next(worker))
    }

    fn next_read(&mut self, worker: u32) -> Option<Invocation> {
        self.draw().or_else(|| self.inner.next_read(worker))
    }

    fn observe(&mut self, event: &Event) {
        self.inner.observe(event);
        let Some(name) = event.node.as_ref().filter(|_| event.kind != Kind::Invoke) else { return };
        let node = self.nodes.entry(name.clone()).or_default();
        if event.kind != Kind::Ok {
            // An aborted transaction says nothing about its node.
            node.is_failing |= event.kind == Kind::Info || event.f != Function::Txn;
            return;
        }
        if node.is_failing || self.updates - node.updates_at_success >= ABSENCE_UPDATES {
            (node.burst, node.updates_before_absence) = (BURST, node.updates_at_success);
        }
        (node.is_failing, node.updates_at_success) = (false, self.updates);
        if let Some(read) = (self.read_of)(event) {
            self.remember(read);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Writes the keys 0, 1, 2 and so on.
    struct NewKeys(u64);

    impl Generator for NewKeys {
        fn next(&mut self, _worker: u32) -> Option<Invocation> {
            self.0 += 1;
            Some(Invocation {
                f: Function::Write,
                key: (self.0 - 1).to_string(),
                value: Value::Int(1),
            })
        }
    }

    fn generator(read_ratio: f64, seed: u64) -> Box<dyn Generator> {
        with_rereads(ChaCha8Rng::seed_from_u64(seed), read_ratio, read_of_key, |_| NewKeys(0))
    }

    /// Sends `count` operations to `node`, which all end as `outcome`. Returns the keys that were read.
    fn send(generator: &mut dyn Generator, node: &str, outcome: &str, count: usize) -> Vec<u64> {
        let send_one = |_| {
            generator.set_next_node(node);
            let Invocation { f, key, .. } = generator.next(0)?;
            let event = json!({ "time": 0, "process": 0, "type": outcome, "f": f.name(), "key": key, "node": node });
            generator.observe(&serde_json::from_str(&event.to_string()).unwrap());
            (f == Function::Read).then(|| key.parse().unwrap())
        };
        (0..count).filter_map(send_one).collect()
    }

    #[test]
    fn keys_of_every_age_are_read_throughout_a_long_run() {
        let mut generator = generator(0.5, 1);
        send(&mut *generator, "n1", "ok", 20_000);
        let keys = send(&mut *generator, "n1", "ok", 4000);
        assert!((200..300).contains(&keys.len()), "{}", keys.len());
        for range in [0..4000, 8000..12_000, 19_000..24_000] {
            assert!(keys.iter().any(|key| range.contains(key)), "{range:?}");
        }
    }

    #[test]
    fn a_node_that_returns_is_asked_for_old_keys_and_for_those_that_it_missed() {
        for (errors, updates) in [(0, 50), (1, 20)] {
            let mut keys = Vec::new();
            for seed in 0..10 {
                let mut generator = generator(1e-9, seed);
                send(&mut *generator, "n2", "ok", 1000);
                send(&mut *generator, "n2", "fail", errors);
                send(&mut *generator, "n1", "ok", updates);
                let reads = send(&mut *generator, "n2", "ok", 30);
                assert_eq!(reads.len(), BURST as usize);
                assert_eq!(send(&mut *generator, "n2", "ok", 100), [0; 0]);
                keys.extend(reads);
            }
            let missed = keys.iter().filter(|key| **key >= 1000).count();
            assert!((25..55).contains(&missed), "{keys:?}");
        }
    }

    #[test]
    fn a_node_that_keeps_failing_still_gets_updates() {
        let mut generator = generator(0.5, 1);
        let outcomes = ["ok", "fail"].into_iter().cycle().take(1000);
        let reads: usize = outcomes.map(|it| send(&mut *generator, "n1", it, 1).len()).sum();
        assert!((200..=250).contains(&reads), "{reads}");
    }

    #[test]
    fn a_workload_whose_reads_are_not_checked_gets_none() {
        let share = checked_share(0.5, &[KeyProperty::LostWrites, KeyProperty::Convergence]);
        assert_eq!(send(&mut *generator(share, 1), "n1", "ok", 1000), [0; 0]);
    }
}
