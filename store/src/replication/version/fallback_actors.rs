//! The actors by which a coordinator numbers writes while it reaches no primary of their keys.
//!
//! An actor may assign its next dot only if it knows which of its earlier ones are still live. So the
//! coordinator remembers, for each such key, its last dot and the values that no context has covered. A
//! key's history then gets one entry for each coordinator, however many writes there are.
//!
//! ```text
//! live values known                    the actor goes on, and the record repeats those that are uncovered
//! only the last dot known, and covered the actor goes on
//! otherwise                            a new actor
//! ```
//!
//! Forgetting is always safe, and costs at most one more entry. The values *must* be forgotten before
//! tombstones are reaped or dropped, because repeating one would bring it back.

use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::Bytes;

use super::siblings::Entry;
use super::{Actor, Context, Dot, Siblings};
use crate::cluster::ring::Token;
use crate::recent::Recent;

/// The memory for the last dots, enough for about 130,000 keys, and for the live values.
const DOTS_BYTES: usize = 16 << 20;
const VALUES_BYTES: usize = 4 << 20;
/// The size of the values that one record repeats.
const REPEATED_BYTES_MAX: usize = 256 << 10;

/// The actors of one start of a coordinator.
#[derive(Debug)]
pub struct FallbackActors(Mutex<Memory>);

#[derive(Debug)]
struct Memory {
    /// The epoch of each key's actor, and its last counter. Keys with one token replace each other.
    dots: Recent<Token, (u64, u64)>,
    /// The epoch of each key's actor, and its writes.
    values: Recent<Bytes, (u64, Entry)>,
}

impl Default for FallbackActors {
    fn default() -> FallbackActors {
        let memory = Memory { dots: Recent::new(DOTS_BYTES), values: Recent::new(VALUES_BYTES) };
        FallbackActors(Mutex::new(memory))
    }
}

impl FallbackActors {
    /// Numbers a write of `key`, and returns its record and dot. The record has at most `siblings_max`
    /// siblings. *Requires* an `unused` actor of this node.
    pub(crate) fn number(
        &self,
        key: &[u8],
        (context, value): (&Context, Option<&[u8]>),
        siblings_max: usize,
        unused: &Actor,
    ) -> (Siblings, Dot) {
        let key = Bytes::copy_from_slice(key);
        let token = Token::of(&key);
        let mut memory = self.lock();
        let actor = |epoch| Actor::new(unused.node.clone(), epoch);
        let last = memory.dots.take(&token);
        let covered =
            last.filter(|(epoch, last)| context.vector().counter(&actor(*epoch)) >= *last);
        let known = memory.values.take(&key).map(|(epoch, entry)| {
            let mut siblings = Siblings::from_entries([(actor(epoch), entry)].into());
            siblings.discard(context);
            (epoch, siblings)
        });
        let has_room = |(_, siblings): &(u64, Siblings)| {
            siblings.len() < siblings_max && value_bytes(siblings) <= REPEATED_BYTES_MAX
        };
        let without_values = || (covered.map_or(unused.epoch, |it| it.0), Siblings::default());
        let (epoch, mut siblings) = known.filter(has_room).unwrap_or_else(without_values);
        let dot = siblings.update(context, actor(epoch), value.map(Bytes::copy_from_slice));
        memory.dots.put(token, (epoch, dot.counter), 0);
        let bytes = key.len() + value_bytes(&siblings) + siblings.len() * size_of::<Bytes>();
        memory.values.put(key, (epoch, siblings.entries()[&dot.actor].clone()), bytes);
        (siblings, dot)
    }

    /// Makes sure that no later write repeats the value of an earlier one.
    pub fn forget_values(&self) {
        self.lock().values.clear();
    }

    fn lock(&self) -> MutexGuard<'_, Memory> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn value_bytes(siblings: &Siblings) -> usize {
    siblings.live().filter_map(|(_, value)| value).map(Bytes::len).sum()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rand::rngs::ChaCha8Rng;
    use rand::{RngExt, SeedableRng};

    use super::*;
    use crate::replication::version::test_records::node;

    /// Eight clients read and write one key through two coordinators, which forget their values after
    /// every so many steps. Checks each record against the values that no writer has read.
    fn actors_after_writes(forget_every: u64) -> usize {
        let mut random = ChaCha8Rng::seed_from_u64(forget_every);
        let coordinators = ["n4", "n5"].map(|name| (node(name), FallbackActors::default()));
        let mut stored = Siblings::default();
        let mut reads = vec![Siblings::default(); 8];
        let mut expected = BTreeSet::new();
        for step in 1..=2000_u64 {
            let (name, actors) = &coordinators[random.random_range(0..2)];
            if step % forget_every == 0 {
                actors.forget_values();
            }
            let read = &mut reads[random.random_range(0..8)];
            let value = Bytes::from(step.to_string());
            let unused = Actor::new(name.clone(), step);
            let (record, _) = actors.number(b"k", (&read.context(), Some(&value)), 100, &unused);
            expected.retain(|it| !read.values().contains(it));
            expected.insert(value);
            stored = stored.join(record);
            assert_eq!(
                stored.values(),
                expected.iter().cloned().collect::<Vec<_>>(),
                "step {step}"
            );
            read.clone_from(&stored);
        }
        stored.context().vector().iter().len()
    }

    #[test]
    fn concurrent_writers_need_one_actor_for_each_coordinator() {
        assert_eq!(actors_after_writes(u64::MAX), 2);
    }

    #[test]
    fn forgetting_values_loses_no_write() {
        assert!(actors_after_writes(100) <= 22);
    }

    #[test]
    fn a_forgotten_value_is_not_repeated_and_a_covered_actor_goes_on() {
        let actors = FallbackActors::default();
        let write = |context: &Context, value: &str, epoch| {
            actors.forget_values();
            let unused = Actor::new(node("n4"), epoch);
            actors.number(b"k", (context, Some(value.as_bytes())), 100, &unused).0
        };
        let first = write(&Context::default(), "a", 1);
        assert_eq!(write(&first.context(), "b", 2).to_string(), "n4/1:2(1)");
        assert_eq!(write(&Context::default(), "c", 3).values(), ["c"]);
    }
}
