//! Runs with corruption. Each node keeps its durable data in the store's engine on a modelled disk, and the nemesis
//! changes bytes of its tables, log, manifest and identity, while it runs or before it restarts.
//!
//! The engine finds and removes the damage, and the store's [`RangeRepair`] decides when a node answers again. A
//! `Tolerable` run corrupts fewer nodes at a time than a write quorum, and must end repaired. An `Unlimited` one
//! must serve nothing wrong, and serves all keys again once the operator has accepted the loss.
//!
//! *Not simulated*: the summary, the hashes of buckets, and `SEAL`, which notices a truncated log.

mod files;
mod nemesis;
mod reads;
mod repair;
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use store::replication::range_repair::{RangeRepair, SourceState};
use store::{Level, Policy};

use self::files::Files;
use crate::agenda::Micros;
use crate::cluster::{Levels, NODES, Settings};
use crate::flaw::Flaw;
use crate::letter::Key;
use crate::operator::{counts, usual};
use crate::plan::{KEYS, KEYSPACES, Plan};

/// How many nodes may be corrupt at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Extent {
    /// Fewer than a write quorum.
    Tolerable,
    /// Any number.
    Unlimited,
}

/// The files and losses of all nodes.
#[derive(Default)]
pub(crate) struct Corruption {
    nodes: [NodeDamage; NODES],
    /// Keys that may have lost a write, as a node has reported or the operator has accepted.
    pub(crate) forfeited: BTreeSet<Key>,
    /// How often each kind of file was corrupted, and each kind of repair was made.
    counts: BTreeMap<&'static str, u64>,
}

#[derive(Default)]
struct NodeDamage {
    /// `None` before the first start, and in a run without corruption.
    files: Option<Files>,
    repair: RangeRepair,
    /// Whether the files may have corruption that the node has not found yet.
    is_latent: bool,
    /// Whether the log has lost its end, and some record could not be read since.
    is_cut: bool,
    /// When it last started or lost a range.
    changed: Micros,
    /// The state of the other replica in each comparison, by its index and the time at which it began.
    comparisons: BTreeMap<(usize, Micros), SourceState>,
    /// For each other replica, the comparison in which each key was last fetched.
    fetched: BTreeMap<usize, BTreeMap<Key, Micros>>,
}

impl Corruption {
    fn count(&mut self, what: &'static str) {
        *self.counts.entry(what).or_default() += 1;
    }
}

impl Plan {
    /// The faults of [`Plan::new`], with corruption. The seeds take the policies of registers in turn.
    fn with_corruption(seed: u64, flaw: Option<Flaw>) -> Plan {
        let (policy, shape) = (seed % 3, seed / 3 % 4);
        let extent =
            if (seed / 12).is_multiple_of(2) { Extent::Tolerable } else { Extent::Unlimited };
        let (nodes, levels) = match shape {
            0 => (3, counts(3, 2, 2)),
            1 => (5, counts(3, 2, 2)),
            2 => (5, counts(5, 3, 3)),
            _ => (4, counts(3, 1, 3)),
        };
        let mut settings = Settings { levels: [levels; KEYSPACES.len()], ..usual(nodes) };
        let (has_consensus, has_lww) = (policy == 1, policy == 2);
        if has_consensus {
            settings.levels[0] = Levels { r: Level::Quorum, w: Level::Quorum, ..levels };
        }
        let plan = Plan::new(seed, None);
        Plan {
            flaw,
            settings,
            changes: [].into(),
            clients_in: None,
            is_reshaped: extent == Extent::Unlimited && shape == 1 && (seed / 24).is_multiple_of(2),
            is_safe: true,
            has_crashes: true,
            has_consensus,
            has_lww,
            corruption: Some(extent),
            until: plan.until.max(8_000_000),
            ..plan
        }
    }

    /// The policy of the requests for `key`.
    pub(crate) fn policy(&self, key: Key) -> Policy {
        if self.has_lww && KEYS[key].policy == Policy::Register {
            Policy::Lww
        } else {
            KEYS[key].policy
        }
    }
}
