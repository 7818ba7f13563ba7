//! Chooses the keys that a workload uses: a few at a time, each for a limited number of operations.
//!
//! The cost of checking a key grows faster than linearly with its operations, and with those left
//! open by an `info`. So a key is *retired* after its share of operations and replaced by a new
//! one: a longer run has more keys, not longer histories. All workers share a few keys at a time,
//! so the operations on each are concurrent, which is where anomalies occur.
//!
//! If keys are deleted, a key can have several *lives*. Each ends with a delete. Then the key rests
//! until [`REST`] lives of other keys have ended, and is used again. A store that reaps tombstones
//! does so while the key rests. If it reaps one too early, the old value returns, or interferes
//! with the next life. Values keep ascending through all lives.
//!
//! Source: Horn and Kroening, "Faster linearizability checking via P-compositionality", 2015 (a
//! history is linearizable if and only if its part for each key is); Jepsen's `independent` keys.
//!
//! The idle period is counted in lives, not in time. At a high rate, or with a long `reap-every`, it can be too
//! short for a tombstone to be collected.

use std::collections::VecDeque;

use checker::{Event, Kind};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

/// The number of other keys' lives that end while a deleted key rests.
const REST: usize = 24;

#[derive(Debug)]
pub(crate) struct ActiveKeys {
    keyspace: String,
    ops_per_key: u64,
    lives: u64,
    slots: Vec<ActiveKey>,
    /// Deleted keys with lives left, the longest at rest first.
    resting: VecDeque<ActiveKey>,
    next: u64,
}

#[derive(Debug)]
pub(crate) struct ActiveKey {
    /// `keyspace:number`.
    pub(crate) name: String,
    /// Operations so far in this life.
    operations: u64,
    /// Lives so far, including this one.
    lives: u64,
    /// Whether the last pick was the final one of this life, so that the key must be deleted.
    pub(crate) ends_life: bool,
    /// The last value handed out. Values of a key ascend from one.
    last_value: i64,
    infos: u64,
}

impl ActiveKeys {
    /// Starts with the first `count` of the keys `keyspace:0`, `keyspace:1`, ….
    pub(crate) fn new(keyspace: &str, count: usize, ops_per_key: u64) -> ActiveKeys {
        let (keyspace, slots, resting) = (keyspace.to_owned(), Vec::new(), VecDeque::new());
        let mut keys = ActiveKeys { keyspace, ops_per_key, lives: 1, slots, resting, next: 0 };
        keys.slots = (0..count).map(|_| keys.fresh()).collect();
        keys
    }

    pub(crate) fn with_lives(self, lives: u64) -> ActiveKeys {
        ActiveKeys { lives, ..self }
    }

    /// Picks a random key in use and counts an operation for it. A key that has had its share is
    /// replaced first.
    pub(crate) fn pick(&mut self, rng: &mut ChaCha8Rng) -> &mut ActiveKey {
        let at = rng.random_range(0..self.slots.len());
        if self.slots[at].operations >= self.ops_per_key {
            let next = self.reborn().unwrap_or_else(|| self.fresh());
            let past = std::mem::replace(&mut self.slots[at], next);
            if past.lives < self.lives {
                self.resting.push_back(past);
            }
        }
        let key = &mut self.slots[at];
        key.operations += 1;
        key.ends_life = self.lives > 1 && key.operations == self.ops_per_key;
        key
    }

    pub(crate) fn find(&mut self, name: &str) -> Option<&mut ActiveKey> {
        self.slots.iter_mut().find(|key| key.name == name)
    }

    /// Counts `event` if its outcome is unknown, and retires its key at `limit` of those.
    pub(crate) fn count_info(&mut self, event: &Event, limit: u64) {
        let name = event.key.as_deref().filter(|_| event.kind == Kind::Info);
        let Some(key) = name.and_then(|name| self.find(name)) else { return };
        key.infos += 1;
        if key.infos >= limit {
            key.retire();
        }
    }

    /// Returns the key that has rested long enough, for its next life.
    fn reborn(&mut self) -> Option<ActiveKey> {
        let key = if self.resting.len() > REST { self.resting.pop_front()? } else { return None };
        Some(ActiveKey { operations: 0, ends_life: false, lives: key.lives + 1, ..key })
    }

    fn fresh(&mut self) -> ActiveKey {
        let name = format!("{}:{}", self.keyspace, self.next);
        self.next += 1;
        ActiveKey { name, operations: 0, lives: 1, ends_life: false, last_value: 0, infos: 0 }
    }
}

impl ActiveKey {
    /// Returns a value that this key never had.
    pub(crate) fn next_value(&mut self) -> i64 {
        self.last_value += 1;
        self.last_value
    }

    /// Retires the key: the next pick replaces it.
    pub(crate) fn retire(&mut self) {
        (self.operations, self.lives) = (u64::MAX, u64::MAX);
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    #[test]
    fn a_key_is_picked_its_share_and_never_again() {
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        let mut keys = ActiveKeys::new("k", 3, 10);
        let mut picks = std::collections::BTreeMap::<String, u64>::new();
        for _ in 0..1000 {
            *picks.entry(keys.pick(&mut rng).name.clone()).or_default() += 1;
        }
        let in_work = keys.slots.iter().map(|key| key.name.clone()).collect::<Vec<_>>();
        for (name, count) in &picks {
            assert!(*count == 10 || in_work.contains(name), "{name} was picked {count} times");
            assert!(*count <= 10, "{name} was picked {count} times");
        }
        assert!(picks.len() >= 100);
    }

    #[test]
    fn a_retired_key_is_not_picked_again() {
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        let mut keys = ActiveKeys::new("k", 1, 10);
        assert_eq!(keys.pick(&mut rng).name, "k:0");
        keys.find("k:0").unwrap().retire();
        assert_eq!(keys.pick(&mut rng).name, "k:1");
        assert!(keys.find("k:0").is_none());
    }
}
