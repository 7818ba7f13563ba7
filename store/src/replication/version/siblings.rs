//! Concurrent values of a key with their causal history: a dotted version vector set.
//!
//! For each actor the set keeps the last counter it knows and the values of that actor's *last*
//! dots: `x: 3 [b c]` knows the writes x:1, x:2 and x:3, of which x:1 has been superseded and x:2
//! and x:3 are the live siblings b and c. So one counter an actor represents both the causal
//! history and the dots of the values, and a vector is as long as the number of actors, not of
//! clients.
//!
//! This corrects the plain `[server, counter]` clock as it is usually taught. There, two clients
//! that write through one server without having read each other's value get `[Sx,1]` and `[Sx,2]`,
//! and the second falsely dominates the first. Here the context of the second write does not cover
//! x:1, so both values stay; a later write whose client has read both removes both.
//!
//! A delete writes a tombstone, a sibling without a value. It removes what its context covers and
//! nothing else, and leaves a dot from which replicas learn of the delete.
//!
//! Invariants: an actor's live values are those of its last dots, oldest first, without gaps; a dot
//! is live in the join of two sets if it is live in both, or live in one and unknown to the other.
//! Source: Preguiça, Baquero, Almeida, Fonte and Gonçalves, "Brief Announcement: Efficient
//! Causality Tracking in Distributed Storage Systems With Dotted Version Vectors", PODC 2012;
//! Almeida et al., "Scalable and accurate causality tracking for eventually consistent stores",
//! DAIS 2014, §5.
//! Departure: there are no anonymous values, because the node that takes a write assigns its dot at
//! once.
//!
//! The limits on the number and size of siblings apply to a write before it gets a dot, and to the hints of
//! fallback replicas. A join of replicas is never refused, because that would drop siblings.

use std::collections::BTreeMap;
use std::fmt;

use bytes::Bytes;

use super::context::Context;
use super::dot::{Actor, Dot};
use crate::bug::Bug;
use crate::mark::Mark;

/// Concurrent values of a key with their causal history.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Siblings {
    entries: BTreeMap<Actor, Entry>,
}

/// The known writes of one actor.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Entry {
    /// The counter of its last known dot.
    pub(super) counter: u64,
    /// The values of its last `live.len()` dots, oldest first; `None` is a tombstone.
    pub(super) live: Vec<Option<Bytes>>,
}

impl Siblings {
    /// The first write of a key.
    pub fn new(actor: Actor, value: Option<Bytes>) -> Siblings {
        let mut siblings = Siblings::default();
        siblings.update(&Context::default(), actor, value);
        siblings
    }

    /// Writes `value` (`None` deletes) for a client that has read `context`: removes the siblings
    /// that the context covers, keeps the others, and gives the value the next dot of `actor`.
    /// Returns that dot.
    ///
    /// *Requires* that this set knows every dot `actor` has assigned for this key. So a node must
    /// update its own copy, one write at a time, and store it before other nodes may see it; or the
    /// actor must assign this one dot only.
    pub fn update(&mut self, context: &Context, actor: Actor, value: Option<Bytes>) -> Dot {
        let is_late = || !context.vector().covers(self.context().vector());
        if !(Bug::ServerVectorSiblings.is_planted() && is_late()) {
            self.discard(context);
        }
        let entry = self.entries.entry(actor.clone()).or_default();
        if Bug::ServerVectorOverwrites.is_planted() {
            entry.live.clear();
        }
        entry.counter += 1;
        entry.live.push(value);
        Dot { actor, counter: entry.counter }
    }

    /// Makes the next dot of `actor` higher than `floor`, unless one of its dots is live. Dots up
    /// to the floor may have been assigned for this key and forgotten with its tombstone.
    ///
    /// *Requires* the same as [`Siblings::update`], so that no dot up to `floor` is live on any
    /// replica.
    pub fn number_above(&mut self, floor: u64, actor: &Actor) {
        if floor > 0 {
            let entry = self.entries.entry(actor.clone()).or_default();
            if entry.live.is_empty() || Bug::FloorRenumbersLive.is_planted() {
                entry.counter = entry.counter.max(floor);
            }
        }
    }

    /// The highest counter known of any actor; 0 if there is none.
    pub fn counter(&self) -> u64 {
        self.entries.values().map(|entry| entry.counter).max().unwrap_or(0)
    }

    /// Removes the values that `context` covers, and adds the context to the causal history.
    pub fn discard(&mut self, context: &Context) {
        for (actor, seen) in context.vector().iter() {
            if Bug::UnknownActorSkipped.is_planted() && !self.entries.contains_key(actor) {
                continue;
            }
            let entry = self.entries.entry(actor.clone()).or_default();
            entry.keep_newest(entry.counter.saturating_sub(seen));
            entry.counter = entry.counter.max(seen);
        }
        self.discard_older_conversions();
    }

    /// Removes the values of all [converted](super::converted) versions but the latest.
    fn discard_older_conversions(&mut self) {
        let converted = self.entries.iter_mut().filter(|(actor, _)| actor.is_converted());
        converted.rev().skip(1).for_each(|(_, entry)| entry.live.clear());
    }

    /// The lattice join: keeps the siblings that neither set knows to be superseded.
    #[must_use]
    pub fn join(mut self, other: Siblings) -> Siblings {
        for (actor, entry) in other.entries {
            let mine = self.entries.entry(actor).or_default();
            *mine = std::mem::take(mine).join(entry);
        }
        self.discard_older_conversions();
        Mark::SiblingsJoined.hit_if(|| self.len() > 1);
        if Bug::MergePicksOne.is_planted() {
            self.keep_one();
        }
        self
    }

    /// Implements [`Bug::MergePicksOne`]: keeps only the greatest of the actors' newest values.
    fn keep_one(&mut self) {
        let newest = self.entries.values().filter_map(|entry| entry.live.last());
        let greatest = newest.max().cloned();
        for entry in self.entries.values_mut() {
            entry.keep_newest(u64::from(entry.live.last() == greatest.as_ref()));
        }
    }

    /// Implements [`Bug::VectorPruned`]: above `limit` actors, forgets those with the fewest writes
    /// and no live value.
    pub(super) fn prune(&mut self, limit: usize) {
        while self.entries.len() > limit {
            let idle = self.entries.iter().filter(|(_, entry)| entry.live.is_empty());
            let least = idle.min_by_key(|(_, entry)| entry.counter);
            let Some(actor) = least.map(|(actor, _)| actor.clone()) else { return };
            self.entries.remove(&actor);
        }
    }

    /// The whole causal history; a client sends it back with its next write.
    pub fn context(&self) -> Context {
        self.entries.iter().map(|(actor, entry)| (actor.clone(), entry.counter)).collect()
    }

    /// The causal history without the siblings of `dot`: the context returned to the client that
    /// wrote `dot`. That client has not read those siblings, so its next write must not remove
    /// them.
    ///
    /// A vector has no gaps: if an older sibling of the same actor is live, the context cannot
    /// cover `dot` either, and the client's next write becomes a sibling of its last. Reading
    /// before the next write avoids that.
    pub fn context_of_writer(&self, dot: &Dot) -> Context {
        let seen = |(actor, entry): (&Actor, &Entry)| {
            let is_alone = *actor == dot.actor
                && (entry.live.len() == 1 || Bug::ContextCoversUnread.is_planted());
            let counter = if is_alone { entry.counter } else { entry.first_live() - 1 };
            (counter > 0).then(|| (actor.clone(), counter))
        };
        self.entries.iter().filter_map(seen).collect()
    }

    /// The live values in ascending order, without tombstones. Equal values of concurrent writes
    /// both appear.
    pub fn values(&self) -> Vec<Bytes> {
        let live = self.entries.values().flat_map(|entry| entry.live.iter().flatten());
        let mut values: Vec<Bytes> = live.cloned().collect();
        values.sort_unstable();
        values
    }

    /// The number of live siblings, tombstones included.
    pub fn len(&self) -> usize {
        self.entries.values().map(|entry| entry.live.len()).sum()
    }

    /// Whether no sibling is live.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The live dots with their values, ascending by dot.
    pub fn live(&self) -> impl Iterator<Item = (Dot, Option<&Bytes>)> {
        self.entries.iter().flat_map(|(actor, entry)| {
            entry
                .live
                .iter()
                .zip(entry.first_live()..)
                .map(|(value, counter)| (Dot { actor: actor.clone(), counter }, value.as_ref()))
        })
    }

    /// The same dots with empty values.
    pub(super) fn outline(mut self) -> Siblings {
        let live = self.entries.values_mut().flat_map(|entry| entry.live.iter_mut().flatten());
        live.for_each(|value| *value = Bytes::new());
        self
    }

    pub(super) fn entries(&self) -> &BTreeMap<Actor, Entry> {
        &self.entries
    }

    /// *Requires* that [`Entry::is_sound`] holds for each entry.
    pub(super) fn from_entries(entries: BTreeMap<Actor, Entry>) -> Siblings {
        assert!(entries.values().all(Entry::is_sound), "an entry has more live values than dots");
        Siblings { entries }
    }
}

impl Entry {
    /// Whether there are at least as many dots as live values, and at least one dot.
    pub(super) fn is_sound(&self) -> bool {
        self.counter > 0 && self.live.len() as u64 <= self.counter
    }

    /// The counter of the oldest live dot; one above the last counter if none is live.
    fn first_live(&self) -> u64 {
        self.counter - self.live.len() as u64 + 1
    }

    fn keep_newest(&mut self, count: u64) {
        let stale = (self.live.len() as u64).saturating_sub(count);
        self.live.drain(..stale as usize);
    }

    /// Takes the entry with the higher counter, and removes the dots that the other knows to be
    /// superseded.
    fn join(self, other: Entry) -> Entry {
        let (mut more, less) =
            if self.counter >= other.counter { (self, other) } else { (other, self) };
        more.keep_newest(more.counter - less.counter + less.live.len() as u64);
        more
    }
}

/// Prints each actor with its last counter and the number of live dots: `n1/1:3(2),n2/1:1(0)`.
impl fmt::Display for Siblings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, (actor, entry)) in self.entries.iter().enumerate() {
            let comma = if i > 0 { "," } else { "" };
            write!(f, "{comma}{actor}:{}({})", entry.counter, entry.live.len())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod simulation;
#[cfg(test)]
mod tests;
