//! Simulates replicas that exchange their whole state, and clients that stay with one replica.
//!
//! The newest version of a key wins. With Lamport timestamps the store is causally convergent. If
//! each key counts its own versions, it still has the session guarantees.

use std::collections::HashMap;

use checker::{Event, History, Process};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use crate::stores::{Act, Deed, history_of};

/// The parameters of a store. Rates are per thousand operations.
#[derive(Clone, Copy, Debug)]
pub(super) struct Store {
    pub(super) operations: usize,
    pub(super) clients: u32,
    pub(super) replicas: usize,
    pub(super) keys: u32,
    /// How often one replica receives the state of another.
    pub(super) syncs: u32,
    pub(super) timeouts: u32,
    pub(super) cas: u32,
    /// How often a read returns any earlier value.
    pub(super) lies: u32,
    pub(super) counts_by_key: bool,
}

impl Store {
    /// Returns operations with unique values, each after its causes.
    pub(super) fn run(self, rng: &mut ChaCha8Rng) -> Vec<Deed> {
        // For each replica and key, the timestamp and the value.
        let mut states = vec![vec![(0, 0); self.keys as usize]; self.replicas];
        let mut written = vec![vec![0]; self.keys as usize];
        let mut sessions: Vec<u32> = (0..self.clients).collect();
        let operation = |value: i64| {
            if rng.random_ratio(self.syncs, 1000) {
                let from = states[rng.random_range(0..self.replicas)].clone();
                let to = &mut states[rng.random_range(0..self.replicas)];
                to.iter_mut().zip(from).for_each(|(own, other)| *own = other.max(*own));
            }
            let (client, key) =
                (rng.random_range(0..sessions.len()), rng.random_range(0..self.keys));
            let (state, written) =
                (&mut states[client % self.replicas], &mut written[key as usize]);
            let (stamp, mut found) = state[key as usize];
            if rng.random_ratio(self.lies, 1000) {
                found = written[rng.random_range(0..written.len())];
            }
            let act = match (rng.random_bool(0.5), rng.random_ratio(self.cas, 1000)) {
                (true, _) => Act::Read(found),
                (false, true) => Act::Cas(found, value),
                (false, false) => Act::Write(value),
            };
            if act != Act::Read(found) {
                let latest = if self.counts_by_key { stamp } else { state.iter().max().unwrap().0 };
                state[key as usize] = (latest + 1, value);
                written.push(value);
            }
            let (session, is_crashed) = (sessions[client], rng.random_ratio(self.timeouts, 1000));
            sessions[client] += if is_crashed { self.clients } else { 0 };
            Deed { session, key, act, is_crashed }
        };
        (1..).take(self.operations).map(operation).collect()
    }
}

/// Returns a history in which each of `deeds` takes effect in turn, and may last for up to `spread`
/// tenths of a turn before and after that.
pub(super) fn overlapping(deeds: &[Deed], spread: u64, rng: &mut ChaCha8Rng) -> History {
    let mut events: Vec<Event> = history_of(deeds).events().to_vec();
    let mut next_turn = HashMap::<Process, u64>::new();
    for (turn, [invocation, completion]) in events.as_chunks_mut().0.iter_mut().enumerate().rev() {
        let moment = spread + 10 * turn as u64;
        let limit = next_turn.insert(completion.process, moment).unwrap_or(u64::MAX);
        invocation.time = moment - rng.random_range(0..=spread);
        completion.time = limit.min(moment + rng.random_range(0..=spread));
    }
    let mut latest = HashMap::<Process, u64>::new();
    for event in &mut events {
        let latest = latest.entry(event.process).or_default();
        *latest = event.time.max(*latest);
        event.time = *latest;
    }
    events.sort_by_key(|event| event.time);
    History::from_events(events).unwrap()
}

/// Returns a history of `deeds` in which real time is wrong, because the clocks of the sessions
/// differ by up to `skew` turns.
pub(super) fn skewed(deeds: &[Deed], skew: usize, rng: &mut ChaCha8Rng) -> History {
    let mut offsets = HashMap::new();
    let mut timed: Vec<(usize, Deed)> = deeds.iter().copied().enumerate().collect();
    for (turn, deed) in &mut timed {
        *turn += *offsets.entry(deed.session).or_insert_with(|| rng.random_range(0..=skew));
    }
    timed.sort_by_key(|(turn, _)| *turn);
    overlapping(&timed.into_iter().map(|(_, deed)| deed).collect::<Vec<_>>(), 20, rng)
}
