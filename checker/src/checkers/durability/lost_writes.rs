//! Checks that every acknowledged write is still on every replica at the end.
//!
//! Replicas are read directly at the end of the run. For a **set**, every final read that began
//! after an add was acknowledged must contain its element. For a **register**, a replica must hold
//! the value of a write that no acknowledged write certainly followed, where write B follows write
//! A if B began after A was acknowledged. It may hold nil only if no write was acknowledged at all,
//! or if the last one is a delete, which counts as a write of nil. For **siblings**, a replica must
//! hold the value of every acknowledged write, unless an update had read the value and so replaced
//! it. A write without an answer may have happened at any time, so its value is always allowed. A
//! value that no operation wrote never is, neither on a replica nor in the reply to a client.
//!
//! The summary classifies the elements of sets as Jepsen does: *stable* (acknowledged, and in every
//! final read that began later), *stale* (stable, but missed for a while by a read that began after
//! the acknowledgement), *lost*, *recovered* (never acknowledged, present), *never read* (never
//! acknowledged, absent).
//!
//! Source: Jepsen's `set-full` checker.
//! Difference: an element that was read but never acknowledged is no violation.

use std::collections::BTreeMap;

use crate::algorithms::durability::LOST_WRITE;
use crate::algorithms::durability::{
    Act, Classes, Copies, Elements, Fates, Held, Key, Origins, RequiredWrites, Usage, lost_write,
};
use crate::finding::{Anomaly, AwaitedData, Checker, Finding};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::verdict::tally::{Judgement, Tally};

/// Checks that acknowledged writes survived.
pub struct LostWrites {
    keyspace: Keyspace,
    replicas: Option<usize>,
    reports_each_replica: bool,
}

impl LostWrites {
    /// Checks the registers, siblings and sets of `keyspace`. Every node that was read must answer,
    /// or say that it is no replica.
    pub fn new(keyspace: impl Into<Keyspace>) -> LostWrites {
        LostWrites { keyspace: keyspace.into(), replicas: None, reports_each_replica: false }
    }

    /// Sets how many replicas each key has. With fewer answers the verdict is unknown, because a
    /// write may be missing on an unread replica.
    #[must_use]
    pub fn with_replicas(self, replicas: usize) -> LostWrites {
        LostWrites { replicas: Some(replicas), ..self }
    }

    /// Reports the anomalies of every replica of a key, instead of only the first of each name.
    #[must_use]
    pub fn for_each_replica(self) -> LostWrites {
        LostWrites { reports_each_replica: true, ..self }
    }
}

impl Checker for LostWrites {
    fn name(&self) -> &'static str {
        "lost-writes"
    }

    fn awaited_data(&self) -> Option<AwaitedData> {
        Some(AwaitedData::Writes)
    }

    fn is_missing_data(&self, finding: &Finding) -> bool {
        finding.has_only(LOST_WRITE)
    }

    fn needs_all_replicas(&self) -> bool {
        true
    }

    fn check(&self, history: &History) -> Finding {
        let mut sums = Sums::default();
        let mut judged = Vec::new();
        for key in Key::all(history, &self.keyspace) {
            let copies = Copies::of(&key);
            let updates = key.acts().filter(Act::is_update).count();
            let judgement = self.judge(&key, &copies, &mut sums);
            let is_broken = matches!(judgement, Judgement::Broken(_));
            if updates > 0 || copies.were_asked() || is_broken {
                judged.push((key.name().to_owned(), updates, judgement));
            }
        }
        let mut finding =
            Tally::of(judged).finding(self.name(), &self.keyspace, "with every acknowledged write");
        for sorted in [sums.elements.summary(), sums.values.summary()].into_iter().flatten() {
            finding.summary = format!("{}; {sorted}", finding.summary);
        }
        finding
    }
}

/// The fates of elements of sets and of values of siblings, over all keys.
#[derive(Default)]
struct Sums {
    elements: Classes,
    values: Fates,
}

impl LostWrites {
    fn judge(&self, key: &Key<'_>, copies: &Copies<'_>, sums: &mut Sums) -> Judgement {
        let usage = Usage::of(key);
        if let Some(why) = usage.unknown(key) {
            return Judgement::Open(why);
        }
        let origins = Origins::of(key);
        let clients = origins.first_fault(key.acts().filter(Act::is_sight));
        let lost = lost(usage, key, copies, sums);
        let faults = copies.held.iter().map(|copy| origins.fault_of(copy));
        let of_replicas = faults.zip(lost).flat_map(|(fault, lost)| [fault, lost]).flatten();
        let found = clients.into_iter().chain(of_replicas);
        let anomalies =
            if self.reports_each_replica { found.collect() } else { first_of_each_name(found) };
        if !anomalies.is_empty() {
            return Judgement::Broken(anomalies);
        }
        copies.lack(self.replicas).map_or(Judgement::Kept, Judgement::Open)
    }
}

/// Returns for each copy what it has lost, if anything.
fn lost(usage: Usage, key: &Key<'_>, copies: &Copies<'_>, sums: &mut Sums) -> Vec<Option<Anomaly>> {
    let held = &copies.held;
    match usage {
        Usage::Register => held.iter().map(|copy| lost_write(key, copy)).collect(),
        Usage::Siblings => {
            let owed = RequiredWrites::of(key);
            if !held.is_empty() {
                sums.values.count(&owed, held);
            }
            held.iter().map(|copy| owed.lost(copy)).collect()
        }
        Usage::Set => {
            let elements = Elements::of(key);
            let marked = Held::of(&elements, copies);
            if !held.is_empty() {
                sums.elements.count(&elements, &marked);
            }
            (0..held.len()).map(|at| marked.lost(at, &elements)).collect()
        }
    }
}

/// Returns the first anomaly of each name. Reads by clients come before replica reads.
fn first_of_each_name(found: impl Iterator<Item = Anomaly>) -> Vec<Anomaly> {
    let mut anomalies = BTreeMap::<String, Anomaly>::new();
    for anomaly in found {
        anomalies.entry(anomaly.name.clone()).or_insert(anomaly);
    }
    anomalies.into_values().collect()
}
