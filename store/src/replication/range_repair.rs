//! Decides when a node that has lost ranges of keys to corruption answers reads of them and votes again.
//!
//! For these keys the node is a new disk, and [the same rules](super::catch_up) hold: it takes writes at once, and
//! only exchanges count that began one deadline after the loss. But a new disk relies on the operator to lose one
//! at a time, whereas corruption may have lain on two nodes for weeks. So each replica reports what it lacks
//! itself, and a key is repaired only if **the replicas that were intact during their exchange intersect every
//! write quorum**. Then one of them had each write and each promise that this node has forgotten.
//!
//! ```text
//! n: 3, w: 2     n1 (this node)   ..####......     # lost
//!                n2               ....####....
//!                n3               ............
//!                n1 afterwards    ....##......     unrepairable: only n1 and n2 may have had a write
//! ```
//!
//! A node that catches up [inherits](RangeRepair::inheritable) the losses of its sources, because the writes that
//! it lacks may have been there.
//!
//! This module is pure: time is an argument, measured from the start of the node. Source: Alagappan et al.,
//! "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::layout;
use super::merkle::Bucket;
use crate::cluster::placement::{Home, Placement};
use crate::cluster::ring::{NodeId, Token};
use crate::config::{Level, Policy, may_hold_all_copies};
use crate::storage::lsm::KeyRanges;

/// The pause before another exchange with a replica that was catching up itself.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// The ranges that a node has lost, and the progress of their repair.
#[derive(Clone, Debug, Default)]
pub struct RangeRepair {
    lost: KeyRanges,
    /// The time of the last loss.
    since: Duration,
    /// The longest request deadline that is known of any member.
    deadline: Duration,
    /// For each replica with an exchange that counts, the ranges that it has lacked in all of them.
    sources: BTreeMap<NodeId, KeyRanges>,
    /// When the last exchange began with each replica that was catching up.
    behind: BTreeMap<NodeId, Duration>,
}

/// The state of another replica throughout an exchange.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SourceState {
    /// The ranges that it has lost.
    pub lost: KeyRanges,
    /// Whether it was catching up, and may have lacked any record.
    pub is_behind: bool,
    /// The longest request deadline that it knows of.
    pub deadline: Duration,
}

/// The lost ranges that are not repaired yet. Trees share the buckets at their ends, so the sets may overlap there.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Remaining {
    /// The ranges that wait for an exchange.
    pub pending: KeyRanges,
    /// The replicas that they wait for.
    pub awaited: BTreeSet<NodeId>,
    /// The ranges of which too few replicas are intact.
    pub unrepairable: KeyRanges,
    /// The ranges of keys that this node is no replica of. It may have had misplaced records there.
    pub foreign: KeyRanges,
}

impl RangeRepair {
    /// The ranges in which this node answers no read and does not vote.
    pub fn lost(&self) -> &KeyRanges {
        &self.lost
    }

    /// Adds `ranges` that were lost by `now`. No earlier exchange counts any more.
    pub fn lose(&mut self, ranges: &KeyRanges, now: Duration) {
        self.lost.extend(ranges.iter().cloned());
        self.restart(now);
    }

    /// Forgets all exchanges before `now`, because the replicas of keys have changed.
    pub fn restart(&mut self, now: Duration) {
        (self.since, self.sources, self.behind) = (now, BTreeMap::new(), BTreeMap::new());
    }

    /// Leaves only `ranges` lost. *Requires* that the repair of the others is durable.
    pub fn narrow_to(&mut self, ranges: KeyRanges) {
        self.lost = ranges;
    }

    /// Notes that the requests of some member end after `deadline`.
    pub fn note_deadline(&mut self, deadline: Duration) {
        self.deadline = self.deadline.max(deadline);
    }

    /// The longest request deadline that is known of any member.
    pub fn deadline(&self) -> Duration {
        self.deadline
    }

    /// Those of the `awaited` replicas with which an exchange would count if it began `now`.
    pub fn due(&self, awaited: BTreeSet<NodeId>, now: Duration) -> impl Iterator<Item = NodeId> {
        let has_paused =
            move |node: &NodeId| self.behind.get(node).is_none_or(|it| now >= *it + RETRY_INTERVAL);
        awaited.into_iter().filter(move |node| self.counts(now) && has_paused(node))
    }

    /// Notes a finished exchange: every record that `with` held when it `began` is durable here.
    pub fn exchanged(&mut self, with: &NodeId, began: Duration, state: &SourceState) {
        self.note_deadline(state.deadline);
        if self.lost.is_empty() || !self.counts(began) {
            return;
        }
        if state.is_behind {
            self.behind.insert(with.clone(), began);
        } else {
            let earlier = self.sources.get(with).unwrap_or(&self.lost);
            self.sources.insert(with.clone(), earlier & &state.lost);
        }
    }

    /// Sorts the lost ranges by the exchanges so far. Those that are in no part are repaired.
    pub fn remaining(&self, placement: &Placement) -> Remaining {
        let mut remaining = Remaining::default();
        for (home, lost) in by_home(placement, &self.lost) {
            if !home.is_mine {
                remaining.foreign.extend(lost);
                continue;
            }
            let short = self.short_of_copies(placement, home, lost);
            let is_awaited = |node: &&NodeId| {
                *node != placement.me()
                    && !placement.is_dead(node)
                    && !self.sources.contains_key(node)
            };
            let awaited: Vec<_> = home.primaries.iter().filter(is_awaited).cloned().collect();
            if awaited.is_empty() {
                remaining.unrepairable.extend(short);
            } else if !short.is_empty() {
                remaining.pending.extend(short);
                remaining.awaited.extend(awaited);
            }
        }
        remaining
    }

    /// The part of the ranges which `source` has `lost` that this node must count as lost too, because it
    /// `is_incomplete` for their homes.
    pub fn inheritable(
        &self,
        placement: &Placement,
        (source, lost): (&NodeId, &KeyRanges),
        is_incomplete: impl Fn(&Home) -> bool,
    ) -> KeyRanges {
        // Only a change while the cluster is stopped leaves records on other nodes than the owners.
        let may_have_held =
            |home: &Home| home.owners.contains(source) || !home.owners.are_changing();
        let parts = by_home(placement, lost);
        let parts = parts.filter(|(it, _)| it.is_mine && may_have_held(it) && is_incomplete(it));
        without(parts.flat_map(|(_, ranges)| ranges).collect(), &self.lost)
    }

    /// The part of `lost` in which the replicas that may lack a key form a write quorum.
    fn short_of_copies(&self, placement: &Placement, home: &Home, lost: KeyRanges) -> KeyRanges {
        let mut parts = vec![(lost, Vec::new())];
        for node in home.primaries.iter() {
            let split = |(ranges, lacking): (KeyRanges, Vec<NodeId>)| {
                let lacked =
                    self.sources.get(node).map_or_else(|| ranges.clone(), |it| it & &ranges);
                let with_node = [&lacking[..], std::slice::from_ref(node)].concat();
                [(without(ranges, &lacked), lacking), (lacked, with_node)]
            };
            parts = parts.into_iter().flat_map(split).filter(|(it, _)| !it.is_empty()).collect();
        }
        parts.retain(|(_, lacking)| is_write_quorum(placement, home, lacking));
        parts.into_iter().flat_map(|(ranges, _)| ranges).collect()
    }

    fn counts(&self, began: Duration) -> bool {
        began >= self.since.saturating_add(self.deadline)
    }
}

/// The ranges of this node's keys whose acknowledged writes are on other nodes too.
pub fn replicated_ranges(placement: &Placement) -> KeyRanges {
    let (all, me) = (layout::contents(), [placement.me().clone()]);
    let parts = by_home(placement, &all);
    let parts = parts.filter(|(home, _)| home.is_mine && !is_write_quorum(placement, home, &me));
    parts.flat_map(|(_, ranges)| ranges).collect()
}

/// Returns `ranges` without the `removed` ones.
pub fn without(mut ranges: KeyRanges, removed: &KeyRanges) -> KeyRanges {
    (&ranges & removed).into_iter().for_each(|range| ranges.remove(range));
    ranges
}

/// Whether an acknowledged write of a key of `home` may be on these `nodes` alone.
fn is_write_quorum(placement: &Placement, home: &Home, nodes: &[NodeId]) -> bool {
    let is_consensus = home.settings.policy == Policy::Consensus;
    let level = if is_consensus { Level::Quorum } else { home.settings.w };
    let count = |all: Vec<NodeId>| (all.iter().filter(|it| nodes.contains(it)).count(), all.len());
    let centres = placement.sites().by_centre(home.primaries.iter());
    may_hold_all_copies(level, &centres.into_values().map(count).collect::<Vec<_>>())
}

/// Splits `ranges` by the arcs of the ring and the keyspaces. A bucket in which an arc ends is in both parts.
fn by_home<'a>(
    placement: &'a Placement,
    ranges: &'a KeyRanges,
) -> impl Iterator<Item = (&'a Home, KeyRanges)> {
    let by_keyspace = placement.homes_at(Token(0)).flat_map(|home| {
        let all = ranges.overlapping(layout::keyspace_range(&home.keyspace));
        all.filter_map(move |it| Some((home, it, layout::buckets_in(&home.keyspace, it)?)))
    });
    by_keyspace.flat_map(move |(any, range, buckets)| {
        placement.arcs(buckets.start().start(), buckets.end().end()).map(move |(first, last)| {
            let arc = layout::bucket_range(&any.keyspace, &(Bucket::at(first)..=Bucket::at(last)));
            let part = range.start.clone().max(arc.start)..range.end.clone().min(arc.end);
            (&**placement.home_at(any.keyspace_id, last), KeyRanges::from([part]))
        })
    })
}

/// The names of the keyspaces that have keys in `ranges`.
pub(crate) fn keyspaces_in(placement: &Placement, ranges: &KeyRanges) -> BTreeSet<String> {
    by_home(placement, ranges).map(|(home, _)| home.keyspace.to_string()).collect()
}

#[cfg(test)]
mod tests;
