//! Hinted handoff: the queue of writes that a node keeps for replicas that missed them.
//!
//! A coordinator that could not reach a primary takes a [`Hint`]. Once the owner is up, its hints
//! are replayed in the order in which they were taken. A hint is removed only when the owner has
//! acknowledged it, because a replay may be lost. One that the owner refuses goes to the end of the
//! queue, as the owner may refuse it forever. Replays may be repeated or reordered, because records
//! join.
//!
//! A hint that a sloppy quorum counted is one of the *copies* that its write was promised. If it
//! were removed once the owner has it, the write would have one copy less, or be on a single disk.
//! So it is passed on to the key's other replicas, one after the other, and removed when all of
//! them have acknowledged it.
//!
//! The queue is limited in bytes and in age. A hint that does not fit, or whose owner has not
//! returned in time, is dropped and counted. Otherwise an outage could fill this node's memory, and
//! an endless one would keep the tombstones of the whole cluster. Anti-entropy later finds what is
//! missing. With a sloppy quorum, whose acknowledgements may be hints, a dropped hint may be the
//! last copy; set an age longer than any outage that such a keyspace must survive. Age counts only
//! while the holder is up, because wall clocks may jump; it starts again at a restart.
//!
//! A node keeps the keys and records on disk, and only their places in its queue: about 80 bytes for a hint
//! of any size.
//!
//! Invariants: hints never count toward a strict quorum; the hints of an owner are sent in the
//! order in which they were taken.
//! Source: DeCandia et al., "Dynamo", SOSP 2007, §4.6.

mod in_memory;
mod line;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use indexmap::IndexSet;

use crate::cluster::ring::{NodeId, Token};
use crate::replication::version::Record;
use line::{Entry, Line};

/// A write kept for a replica that missed it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hint {
    /// The replica that missed the write.
    pub owner: NodeId,
    /// The key, with its keyspace.
    pub key: Bytes,
    /// The record that the owner joins with its own.
    pub record: Record,
}

/// Identifies a hint in its queue; ascends in the order in which hints were taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HintId(u64);

/// The effect of an acknowledgement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acknowledged {
    /// The hint was not in the queue any more: the acknowledgement came twice.
    Unknown,
    /// The hint was removed.
    Dropped,
    /// Another replica must have the hint too; it is now queued for that one, with this id.
    PassedOn(HintId),
}

/// What a queue holds of each hint: the hint itself, or where it is stored.
pub trait Payload {
    /// Notes that the hint now goes to another node.
    fn set_owner(&mut self, _owner: &NodeId) {}
}

/// The facts about a new hint that the queue needs.
pub(super) struct Arrival {
    pub(super) owner: NodeId,
    pub(super) token: Token,
    /// The size of its key and encoded record.
    pub(super) bytes: usize,
    /// Replicas that must have the hint after its owner, if it counts as a copy. `None`: enough
    /// other nodes hold the write.
    pub(super) heirs: Option<Vec<NodeId>>,
    /// The time since the start of the holder. `None` for a durable hint of an earlier start.
    pub(super) taken: Option<Duration>,
}

/// The hints of one node, by owner, in the order they were taken.
pub struct HintQueue<T = Hint> {
    owners: BTreeMap<NodeId, Line<T>>,
    /// The distinct lists of heirs, which entries refer to by index.
    heirs: IndexSet<Option<Vec<NodeId>>>,
    next: u64,
    bytes: usize,
    limit_bytes: usize,
    dropped: u64,
}

impl<T: Payload> HintQueue<T> {
    pub(super) fn with_limit(limit_bytes: usize) -> HintQueue<T> {
        let heirs = IndexSet::from([None]);
        HintQueue { owners: BTreeMap::new(), heirs, next: 0, bytes: 0, limit_bytes, dropped: 0 }
    }

    /// Adds a hint behind those of its owner. *Returns* `None`, and counts a drop, if it does not fit.
    pub(super) fn put(&mut self, arrival: Arrival, payload: T) -> Option<HintId> {
        let Arrival { owner, token, bytes, heirs, taken } = arrival;
        let fits = self.bytes + bytes <= self.limit_bytes;
        let Some(bytes) = u32::try_from(bytes).ok().filter(|_| fits) else {
            self.dropped += 1;
            return None;
        };
        self.bytes += bytes as usize;
        let entry = Entry {
            id: self.next_id(),
            token,
            bytes,
            taken_nanos: taken.map_or(0, |it| it.as_nanos() as u64),
            is_loaded: taken.is_none(),
            is_durable: taken.is_none(),
            heirs: self.heirs.insert_full(heirs).0 as u32,
            payload,
        };
        Some(self.push(owner, entry))
    }

    fn next_id(&mut self) -> HintId {
        self.next += 1;
        HintId(self.next - 1)
    }

    fn push(&mut self, owner: NodeId, mut entry: Entry<T>) -> HintId {
        let id = entry.id;
        entry.payload.set_owner(&owner);
        self.owners.entry(owner).or_default().push(entry);
        id
    }

    /// Marks a hint as durable, so that readers see it. `owner` is the one it was taken for; it may
    /// have been [addressed](HintQueue::readdress) to another since.
    pub fn confirm(&mut self, owner: &NodeId, id: HintId) {
        if !self.owners.get_mut(owner).is_some_and(|line| line.confirm(id)) {
            self.owners.values_mut().any(|line| line.confirm(id));
        }
    }

    /// The durable hints of `owner`, in the order in which to replay them.
    pub fn of(&self, owner: &NodeId) -> impl Iterator<Item = (HintId, &T)> {
        let entries = self.owners.get(owner).into_iter().flat_map(Line::iter);
        entries.filter(|entry| entry.is_durable).map(|entry| (entry.id, &entry.payload))
    }

    /// The hints of `owner` from the id `from` on whose keys have this token, in order. The payload is
    /// `None` for one that is not durable yet.
    pub(super) fn at_token(
        &self,
        owner: &NodeId,
        token: Token,
        from: Option<HintId>,
    ) -> impl Iterator<Item = (HintId, Option<&T>)> {
        let lines = self.owners.get(owner).into_iter();
        let entries = lines.flat_map(move |line| line.at_token(token, from.unwrap_or(HintId(0))));
        entries.map(|entry| (entry.id, entry.is_durable.then_some(&entry.payload)))
    }

    /// Handles the owner's acknowledgement: removes the hint, or passes it on to the next replica
    /// that must have it.
    pub fn acknowledge(&mut self, owner: &NodeId, id: HintId) -> Acknowledged {
        self.acknowledge_with(owner, id, drop)
    }

    /// [`HintQueue::acknowledge`], which passes a hint that it removes to `removed`.
    pub(super) fn acknowledge_with(
        &mut self,
        owner: &NodeId,
        id: HintId,
        removed: impl FnOnce(T),
    ) -> Acknowledged {
        let Some(entry) = self.remove(owner, id) else { return Acknowledged::Unknown };
        let mut heirs = self.heirs[entry.heirs as usize].clone();
        let Some(next) = heirs.as_mut().and_then(Vec::pop) else {
            self.bytes -= entry.bytes as usize;
            removed(entry.payload);
            return Acknowledged::Dropped;
        };
        let heirs = self.heirs.insert_full(heirs).0 as u32;
        let id = self.next_id();
        Acknowledged::PassedOn(self.push(next, Entry { id, heirs, ..entry }))
    }

    fn remove(&mut self, owner: &NodeId, id: HintId) -> Option<Entry<T>> {
        let line = self.owners.get_mut(owner)?;
        let entry = line.remove(id)?;
        if line.len() == 0 {
            self.owners.remove(owner);
        }
        Some(entry)
    }

    /// Handles the owner's refusal: moves the hint behind its others, so that these need not wait
    /// for one that the owner may never accept. *Returns* the new id if the hint is still kept.
    pub fn postpone(&mut self, owner: &NodeId, id: HintId) -> Option<HintId> {
        let refused = self.remove(owner, id)?;
        let id = self.next_id();
        Some(self.push(owner.clone(), Entry { id, ..refused }))
    }

    /// Drops and counts the hints taken before `then`. *Returns* their ids.
    pub fn expire(&mut self, then: Duration) -> Vec<HintId> {
        self.take_expired(then).into_iter().map(|(id, _)| id).collect()
    }

    pub(super) fn take_expired(&mut self, then: Duration) -> Vec<(HintId, T)> {
        self.drop_where(|entry| Duration::from_nanos(entry.taken_nanos) < then)
    }

    /// Drops and counts the hints that are `unwanted`, and returns them.
    pub(super) fn discard(&mut self, unwanted: impl Fn(HintId, &T) -> bool) -> Vec<(HintId, T)> {
        self.drop_where(|entry| unwanted(entry.id, &entry.payload))
    }

    /// Drops and counts a hint that could not be stored.
    pub(super) fn discard_one(&mut self, owner: &NodeId, id: HintId) {
        if let Some(entry) = self.remove(owner, id) {
            self.bytes -= entry.bytes as usize;
            self.dropped += 1;
        }
    }

    fn drop_where(&mut self, unwanted: impl Fn(&Entry<T>) -> bool) -> Vec<(HintId, T)> {
        let lines = self.owners.values_mut();
        let dropped: Vec<Entry<T>> = lines.flat_map(|line| line.extract(&unwanted)).collect();
        self.owners.retain(|_, line| line.len() > 0);
        self.bytes -= dropped.iter().map(|entry| entry.bytes as usize).sum::<usize>();
        self.dropped += dropped.len() as u64;
        dropped.into_iter().map(|entry| (entry.id, entry.payload)).collect()
    }

    /// The age of the oldest hint that counts as a copy, if there is one. Hints from an earlier
    /// start have an unknown age and count as infinitely old.
    pub fn oldest_copy(&self, now: Duration) -> Option<Duration> {
        let entries = self.owners.values().flat_map(Line::iter);
        let copies = entries.filter(|entry| self.heirs[entry.heirs as usize].is_some());
        let age = |entry: &Entry<T>| {
            let taken = Duration::from_nanos(entry.taken_nanos);
            if entry.is_loaded { Duration::MAX } else { now.saturating_sub(taken) }
        };
        copies.map(age).max()
    }

    /// Addresses all hints anew: `readdress` returns the owner of each, and its heirs.
    pub(super) fn readdress_with(
        &mut self,
        readdress: impl Fn(NodeId, Token, &mut T) -> (NodeId, Option<Vec<NodeId>>),
    ) {
        let mut all = Vec::with_capacity(self.len());
        for (owner, line) in std::mem::take(&mut self.owners) {
            all.extend(line.into_entries().map(|entry| (owner.clone(), entry)));
        }
        all.sort_by_key(|(_, entry)| entry.id);
        self.heirs.truncate(1);
        for (owner, mut entry) in all {
            let (owner, heirs) = readdress(owner, entry.token, &mut entry.payload);
            entry.heirs = self.heirs.insert_full(heirs).0 as u32;
            self.push(owner, entry);
        }
    }

    /// The nodes that have hints, in ascending order.
    pub fn owners(&self) -> impl Iterator<Item = &NodeId> {
        self.owners.keys()
    }

    /// The number of hints of each owner that has any.
    pub fn count_by_owner(&self) -> BTreeMap<NodeId, usize> {
        self.owners.iter().map(|(owner, line)| (owner.clone(), line.len())).collect()
    }

    /// The number of hints.
    pub fn len(&self) -> usize {
        self.owners.values().map(Line::len).sum()
    }

    /// Whether there are no hints.
    pub fn is_empty(&self) -> bool {
        self.owners.is_empty()
    }

    /// The size of the queued keys and encoded records in bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// The number of hints dropped since the start, because they did not fit or were too old.
    pub fn dropped(&self) -> u64 {
        self.dropped
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;

    use super::*;
    use crate::replication::version::test_records::{node, register};

    fn hint(owner: &str, counter: u64) -> Hint {
        let record = register(counter, "n1", counter, Some("v"));
        Hint { owner: node(owner), key: format!("k{counter}").into(), record }
    }

    /// Takes a hint and makes it durable at once.
    fn take(queue: &mut HintQueue, hint: Hint) -> HintId {
        take_at(queue, hint, Duration::ZERO)
    }

    fn take_at(queue: &mut HintQueue, hint: Hint, now: Duration) -> HintId {
        let owner = hint.owner.clone();
        let id = queue.take(hint, now).expect("the hint fits into the queue");
        queue.confirm(&owner, id);
        id
    }

    fn keys(queue: &HintQueue, owner: &str) -> Vec<Bytes> {
        queue.of(&node(owner)).map(|(_, hint)| hint.key.clone()).collect()
    }

    #[test]
    fn hints_are_replayed_in_the_order_they_were_taken() {
        let mut queue = HintQueue::new(10_000);
        for (owner, counter) in [("n2", 3), ("n3", 9), ("n2", 1), ("n2", 2)] {
            take(&mut queue, hint(owner, counter));
        }
        assert_eq!(keys(&queue, "n2"), ["k3", "k1", "k2"]);
        assert_eq!(keys(&queue, "n3"), ["k9"]);
        assert_eq!(queue.owners().collect::<Vec<_>>(), [&node("n2"), &node("n3")]);
    }

    #[test]
    fn a_hint_is_dropped_only_after_its_owner_has_acked() {
        let mut queue = HintQueue::new(10_000);
        let first = take(&mut queue, hint("n2", 1));
        let second = take(&mut queue, hint("n2", 2));
        // The owner went away before it acknowledged: the replay starts over with the same hints.
        assert_eq!(queue.of(&node("n2")).next().unwrap().0, first);
        assert_eq!(keys(&queue, "n2"), ["k1", "k2"]);
        // An acknowledgement of another node does not count.
        assert_eq!(queue.acknowledge(&node("n3"), first), Acknowledged::Unknown);
        assert_eq!(keys(&queue, "n2"), ["k1", "k2"]);
        // Acknowledgements may be reordered; each removes its own hint only.
        assert_eq!(queue.acknowledge(&node("n2"), second), Acknowledged::Dropped);
        assert_eq!(keys(&queue, "n2"), ["k1"]);
        assert_eq!(queue.acknowledge(&node("n2"), second), Acknowledged::Unknown);
        assert_eq!(queue.acknowledge(&node("n2"), first), Acknowledged::Dropped);
        assert!(queue.is_empty());
    }

    #[test]
    fn a_hint_that_is_refused_goes_behind_the_others() {
        let mut queue = HintQueue::new(10_000);
        let ids = [1, 2, 3].map(|counter| take(&mut queue, hint("n2", counter)));
        let bytes = queue.bytes();
        let postponed = queue.postpone(&node("n2"), ids[0]).unwrap();
        assert_eq!(keys(&queue, "n2"), ["k2", "k3", "k1"]);
        assert_eq!((queue.len(), queue.bytes()), (3, bytes), "a refused hint stays queued");
        assert_eq!(queue.postpone(&node("n2"), ids[0]), None, "a postponed hint gets a new id");
        assert_eq!(queue.acknowledge(&node("n2"), postponed), Acknowledged::Dropped);
        assert_eq!(keys(&queue, "n2"), ["k2", "k3"]);
    }

    #[test]
    fn a_hint_that_does_not_fit_is_counted_and_those_kept_stay() {
        let size = hint("n2", 1).key.len() + hint("n2", 1).record.encode().len();
        let mut queue = HintQueue::new(2 * size);
        let first = take(&mut queue, hint("n2", 1));
        take(&mut queue, hint("n3", 2));
        assert_eq!((queue.take(hint("n2", 3), Duration::ZERO), queue.dropped()), (None, 1));
        assert_eq!((queue.len(), queue.bytes()), (2, 2 * size));
        queue.acknowledge(&node("n2"), first);
        assert_eq!(queue.bytes(), size);
        take(&mut queue, hint("n2", 4));
        assert_eq!((keys(&queue, "n2"), queue.dropped()), (vec!["k4".into()], 1));
    }

    #[test]
    fn an_id_is_never_given_twice() {
        let mut queue = HintQueue::new(10_000);
        let mut given = Vec::new();
        for counter in 1..5 {
            given.push(take(&mut queue, hint("n2", counter)));
            queue.acknowledge(&node("n2"), given[0]);
        }
        assert!(given.is_sorted_by(|a, b| a < b), "{given:?}");
        assert_eq!(queue.len(), 3, "a late acknowledgement dropped another hint");
    }

    #[test]
    fn what_is_held_of_a_key_is_the_join_of_its_hints() {
        let mut queue = HintQueue::new(10_000);
        let of = |counter| Hint { key: "k".into(), ..hint("n2", counter) };
        let held = |queue: &mut HintQueue| queue.held(&node("n2"), &"k".into());
        assert_eq!(held(&mut queue), None);
        let ids = [2, 9, 5].map(|counter| take(&mut queue, of(counter)));
        take(&mut queue, hint("n3", 77));
        assert_eq!(held(&mut queue), Some(of(9).record));
        assert_eq!(queue.held(&node("n3"), &"k".into()), None);
        queue.postpone(&node("n2"), ids[0]);
        queue.acknowledge(&node("n2"), ids[1]);
        assert_eq!(held(&mut queue), Some(of(5).record));
        take(&mut queue, of(7));
        assert_eq!(
            held(&mut queue),
            Some(of(7).record),
            "the cached join must include the new hint"
        );
    }

    #[test]
    fn a_reader_sees_a_hint_once_it_is_durable() {
        let mut queue = HintQueue::new(10_000);
        let of = |counter| Hint { key: "k".into(), ..hint("n2", counter) };
        let held = |queue: &mut HintQueue| queue.held(&node("n2"), &"k".into());
        let ids = [9, 5].map(|counter| queue.take(of(counter), Duration::ZERO).unwrap());
        assert_eq!(held(&mut queue), None);
        queue.confirm(&node("n2"), ids[1]);
        assert_eq!(held(&mut queue), Some(of(5).record));
        queue.confirm(&node("n2"), ids[0]);
        assert_eq!(held(&mut queue), Some(of(9).record));
    }

    #[test]
    fn a_copy_is_dropped_only_after_every_replica_has_acked() {
        let mut queue = HintQueue::new(10_000);
        let heirs = ["n4", "n3"].map(node).to_vec();
        let id = queue.take_copy(hint("n2", 1), heirs, Duration::from_secs(5)).unwrap();
        queue.confirm(&node("n2"), id);
        let bytes = queue.bytes();
        let Acknowledged::PassedOn(id) = queue.acknowledge(&node("n2"), id) else {
            panic!("two replicas lack it");
        };
        assert_eq!((keys(&queue, "n2").len(), keys(&queue, "n3")), (0, vec!["k1".into()]));
        assert_eq!(queue.oldest_copy(Duration::from_secs(9)), Some(Duration::from_secs(4)));
        let Acknowledged::PassedOn(id) = queue.acknowledge(&node("n3"), id) else {
            panic!("one replica lacks it");
        };
        assert_eq!((queue.len(), queue.bytes()), (1, bytes));
        assert_eq!(queue.acknowledge(&node("n4"), id), Acknowledged::Dropped);
        assert_eq!((queue.bytes(), queue.oldest_copy(Duration::MAX)), (0, None));
    }

    #[test]
    fn the_age_of_a_copy_that_an_earlier_start_has_taken_is_beyond_all_bounds() {
        let mut queue = HintQueue::new(10_000);
        queue.load(hint("n2", 1), None);
        assert_eq!(
            queue.oldest_copy(Duration::ZERO),
            None,
            "a hint that is no copy does not count"
        );
        queue.load(hint("n2", 2), Some(Vec::new()));
        assert_eq!(queue.oldest_copy(Duration::ZERO), Some(Duration::MAX));
    }

    #[test]
    fn a_hint_its_owner_has_not_come_for_is_dropped_and_counted_also_where_it_was_put_off() {
        let mut queue = HintQueue::new(10_000);
        let hour = |hours: u64| Duration::from_secs(3600 * hours);
        let ids = [0, 1, 2].map(|at| take_at(&mut queue, hint("n2", at + 1), hour(at)));
        let later = queue.postpone(&node("n2"), ids[0]).unwrap();
        assert_eq!(queue.expire(hour(0)), [], "no hint is older");
        assert_eq!(queue.expire(hour(1)), [later]);
        assert_eq!((keys(&queue, "n2"), queue.dropped()), (vec!["k2".into(), "k3".into()], 1));
        queue.expire(hour(9));
        assert_eq!((queue.is_empty(), queue.bytes(), queue.dropped()), (true, 0, 3));
    }

    /// A time in seconds, as `@5`.
    fn at(text: &str) -> Duration {
        Duration::from_secs(text.strip_prefix('@').unwrap().parse().unwrap())
    }

    #[test]
    fn hints_by_script() {
        let mut queue = HintQueue::new(0);
        let told = |queue: &HintQueue| {
            let mut lines = String::new();
            for owner in queue.owners() {
                let kept = queue.of(owner).map(|(HintId(id), hint)| {
                    format!("{id}:{}={}", String::from_utf8_lossy(&hint.key), hint.record.version())
                });
                writeln!(lines, "{owner}: {}", kept.collect::<Vec<_>>().join(" ")).unwrap();
            }
            write!(lines, "({} bytes, {} dropped)", queue.bytes(), queue.dropped()).unwrap();
            lines
        };
        crate::script::replay("hints/queue.txt", |verb, arguments| {
            match (verb, arguments) {
                ("room", [bytes]) => queue = HintQueue::new(bytes.parse().unwrap()),
                ("take", [owner, key, counter, now]) => {
                    let counter = counter.parse().unwrap();
                    let record = register(counter, "n1", counter, Some("v"));
                    let key = Bytes::copy_from_slice(key.as_bytes());
                    let owner = node(owner);
                    let taken = queue.take(Hint { owner: owner.clone(), key, record }, at(now));
                    if let Some(id) = taken {
                        queue.confirm(&owner, id);
                    }
                }
                ("acknowledged", [owner, id]) => {
                    queue.acknowledge(&node(owner), HintId(id.parse().unwrap()));
                }
                ("refused", [owner, id]) => {
                    queue.postpone(&node(owner), HintId(id.parse().unwrap()));
                }
                ("expire", [then]) => drop(queue.expire(at(then))),
                ("held", [owner, key]) => {
                    let held = queue.held(&node(owner), &Bytes::copy_from_slice(key.as_bytes()));
                    return held.map_or("nothing".into(), |record| record.version());
                }
                _ => panic!("no command: {verb} {arguments:?}"),
            }
            told(&queue)
        });
    }
}
