//! Checks that every acknowledged write is still on every replica at the end.
//!
//! At the end of a run, replicas are read directly, and then through every node as clients read them.
//! `durability/deadline` says which of these reads decide. For a **set**, every final read that began
//! after an add was acknowledged must contain its element. For a **register**, a replica must hold
//! the value of a write that no acknowledged write certainly followed, where write B follows write
//! A if B began after A was acknowledged, and the [`Conflicts`] of the store let it win. It may hold nil only if no write was acknowledged at all,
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

use crate::algorithms::durability::{
    Act, Classes, Conflicts, Copies, Decision, Elements, Fates, Held, Key, Observation, Origins,
    RequiredWrites, Usage, decide_superseded, lost_write, obligations,
};
use crate::finding::{Anomaly, AwaitedData, Checker, Finding, Needs, ReplicaReads};
use crate::gaps::reason::Undecided;
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::notes::RoundKind;
use crate::verdict::obligation::{Obligation, Requirement, Status};
use crate::verdict::tally::{KeyResult, Tally};

/// Checks that acknowledged writes survived.
pub struct LostWrites {
    keyspace: Keyspace,
    replicas: Option<usize>,
    conflicts: Conflicts,
    reports_each_replica: bool,
}

impl LostWrites {
    /// Checks the registers, siblings and sets of `keyspace`. Every node that was read must answer,
    /// or say that it is no replica.
    pub fn new(keyspace: impl Into<Keyspace>) -> LostWrites {
        LostWrites {
            keyspace: keyspace.into(),
            replicas: None,
            conflicts: Conflicts::RealTime,
            reports_each_replica: false,
        }
    }

    /// Sets how many replicas each key has. With fewer answers the verdict is unknown, because a
    /// write may be missing on an unread replica.
    #[must_use]
    pub fn with_replicas(self, replicas: usize) -> LostWrites {
        LostWrites { replicas: Some(replicas), ..self }
    }

    /// Sets which updates of a register must win over earlier ones. By default all do.
    #[must_use]
    pub fn with_conflicts(self, conflicts: Conflicts) -> LostWrites {
        LostWrites { conflicts, ..self }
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

    fn needs(&self) -> Needs {
        Needs {
            awaited_data: Some(AwaitedData::Writes),
            missing_as: Some(crate::AnomalyKind::LostAcknowledgedWrite),
            replicas: ReplicaReads::All,
            obligations: Some(Requirement::Writes(self.conflicts).in_keyspace(&self.keyspace)),
            ..Needs::default()
        }
    }

    fn check(&self, history: &History) -> Finding {
        let mut sums = Sums::default();
        let mut judged = Vec::new();
        for key in Key::resolving(history, &self.keyspace, self.conflicts) {
            let copies = Copies::of(&key);
            let updates = key.acts().filter(Act::is_update).count();
            let judgement = self.judge(&key, &mut sums);
            let is_broken = matches!(judgement, KeyResult::Broken(_));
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

/// Returns the obligation of each key that the rounds of one `kind` have read.
pub(super) fn evaluate(
    history: &History,
    keyspace: &Keyspace,
    conflicts: Conflicts,
    kind: RoundKind,
) -> Vec<Obligation> {
    let keys = Key::resolving(history, keyspace, conflicts);
    let mut all = obligations(&keys, |key| {
        let updates = Updates::of(key).ok()?;
        Decision::of_replies(key, kind, |read| updates.are_missed_by(read))
    });
    if kind == RoundKind::Ordinary {
        all.extend(obligations(&keys, |key| Some(Updates::of(key).ok()?.superseded()?.0)));
    }
    all
}

/// The fates of elements of sets and of values of siblings, over all keys.
#[derive(Default)]
struct Sums {
    elements: Classes,
    values: Fates,
}

impl LostWrites {
    fn judge(&self, key: &Key<'_>, sums: &mut Sums) -> KeyResult {
        let updates = match Updates::of(key) {
            Ok(updates) => updates,
            Err(why) => return KeyResult::Open(why),
        };
        let origins = Origins::of(key);
        let mut decisions = Decision::all(key, |read| updates.are_missed_by(read));
        let violated = decisions.iter().find(|it| it.status == Status::Violated);
        updates.count(&violated.unwrap_or(&decisions[0]).copies, sums);
        let mut found = Vec::from_iter(origins.first_fault(key.acts().filter(Act::is_sight)));
        for Decision { copies, .. } in decisions.iter().filter(|it| !it.is_pending()) {
            let faults = copies.held.iter().map(|copy| origins.fault_of(copy));
            let both = faults.zip(updates.lost(copies));
            found.extend(both.flat_map(|(fault, lost)| [fault, lost]).flatten());
        }
        // No lag explains a value without an origin, so that counts in any round.
        let rounds = [RoundKind::Local, RoundKind::Ordinary].map(|it| Observation::all(key, it));
        let reads = rounds.into_iter().flatten().flat_map(|it| it.copies.held);
        found.extend(origins.first_fault(reads).filter(|it| !found.contains(it)));
        if let Some((decision, anomaly)) = updates.superseded() {
            decisions.push(decision);
            found.extend(anomaly);
        }
        if found.is_empty() {
            return Decision::without_violation(key, &decisions, self.replicas);
        }
        KeyResult::Broken(if self.reports_each_replica { found } else { first_of_each_name(found) })
    }
}

/// The acknowledged updates of a key, in the form that its usage needs.
enum Updates<'k, 'h> {
    Register(&'k Key<'h>),
    Siblings(RequiredWrites<'h>),
    Set(Elements<'k, 'h>),
}

impl<'k, 'h> Updates<'k, 'h> {
    /// Fails if the operations of `key` cannot be explained.
    fn of(key: &'k Key<'h>) -> Result<Updates<'k, 'h>, Undecided> {
        let usage = Usage::of(key);
        if let Some(why) = usage.unknown(key) {
            return Err(why);
        }
        Ok(match usage {
            Usage::Register => Updates::Register(key),
            Usage::Siblings => Updates::Siblings(RequiredWrites::of(key)),
            Usage::Set => Updates::Set(Elements::of(key)),
        })
    }

    fn are_missed_by(&self, read: &Act<'h>) -> bool {
        match self {
            Updates::Register(key) => lost_write(key, read).is_some(),
            Updates::Siblings(required) => required.missed_by(read).is_some(),
            Updates::Set(elements) => Held::is_incomplete(elements, read),
        }
    }

    fn superseded(&self) -> Option<(Decision<'h>, Option<Anomaly>)> {
        let Updates::Register(key) = self else { return None };
        decide_superseded(key)
    }

    /// Returns for each copy what it has lost, if anything.
    fn lost(&self, copies: &Copies<'h>) -> Vec<Option<Anomaly>> {
        let held = &copies.held;
        match self {
            Updates::Register(key) => held.iter().map(|copy| lost_write(key, copy)).collect(),
            Updates::Siblings(required) => held.iter().map(|copy| required.lost(copy)).collect(),
            Updates::Set(elements) => {
                let marked = Held::of(elements, copies);
                (0..held.len()).map(|at| marked.lost(at, elements)).collect()
            }
        }
    }

    fn count(&self, copies: &Copies<'h>, sums: &mut Sums) {
        match self {
            _ if copies.held.is_empty() => {}
            Updates::Register(_) => {}
            Updates::Siblings(required) => sums.values.count(required, &copies.held),
            Updates::Set(elements) => sums.elements.count(elements, &Held::of(elements, copies)),
        }
    }
}

/// Returns the first anomaly of each name. Reads by clients come before replica reads.
fn first_of_each_name(found: Vec<Anomaly>) -> Vec<Anomaly> {
    let mut anomalies = BTreeMap::<String, Anomaly>::new();
    for anomaly in found {
        anomalies.entry(anomaly.name.clone()).or_insert(anomaly);
    }
    anomalies.into_values().collect()
}
