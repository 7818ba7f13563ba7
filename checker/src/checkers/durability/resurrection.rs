//! Checks that deleted values do not come back.
//!
//! After a value has certainly been removed, by a delete or by an overwrite that had read it, no
//! client whose read begins later may see it, and no replica may hold it at the end.
//! `durability/removals` defines when a removal is certain, and why. A store breaks this if it
//! reaps a tombstone before every replica has it: a replica that missed the delete then brings the
//! value back, through read repair, anti-entropy, a hint, or an old disk.
//!
//! This requires overlapping quorums (R + W > N, strict). Values need not be unique, but more can
//! be decided about values that were written once. A key from which no value was certainly removed
//! is not checked.
//!
//! Source: DeCandia et al., "Dynamo", SOSP 2007, §4.4; Riak's and Cassandra's names for it
//! (resurrection, zombies).

use crate::AnomalyKind;
use crate::algorithms::durability::{
    Act, Conflicts, Decision, Key, Removals, Return, Usage, obligations, takes_away,
};
use crate::finding::{Anomaly, Checker, Finding, Needs};
use crate::histories::prose::{LabelledOperations, count, shorten};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::notes::RoundKind;
use crate::verdict::obligation::{Obligation, Requirement};
use crate::verdict::tally::{KeyResult, Tally};

/// Checks that deleted values do not come back.
pub struct Resurrection {
    keyspace: Keyspace,
    replicas: Option<usize>,
    conflicts: Conflicts,
}

impl Resurrection {
    /// Checks the registers and siblings of `keyspace`. Every node that was read must answer, or
    /// say that it is no replica. Without replica reads, only the reads of clients are checked.
    pub fn new(keyspace: impl Into<Keyspace>) -> Resurrection {
        Resurrection { keyspace: keyspace.into(), replicas: None, conflicts: Conflicts::RealTime }
    }

    /// Sets how many replicas each key has. With fewer answers the verdict is unknown, because a
    /// value may be back on an unread replica.
    #[must_use]
    pub fn with_replicas(self, replicas: usize) -> Resurrection {
        Resurrection { replicas: Some(replicas), ..self }
    }

    /// Sets which updates of a register must win over earlier ones. By default all do.
    #[must_use]
    pub fn with_conflicts(self, conflicts: Conflicts) -> Resurrection {
        Resurrection { conflicts, ..self }
    }
}

impl Checker for Resurrection {
    fn name(&self) -> &'static str {
        "resurrection"
    }

    fn needs(&self) -> Needs {
        let obligations = Requirement::Removals(self.conflicts).in_keyspace(&self.keyspace);
        Needs { obligations: Some(obligations), ..Needs::default() }
    }

    fn check(&self, history: &History) -> Finding {
        let (mut judged, mut shown, mut removals) = (Vec::new(), 0, 0);
        for key in Key::resolving(history, &self.keyspace, self.conflicts) {
            let here = key.acts().filter(takes_away).count();
            if here == 0 {
                continue;
            }
            let removed = Removals::of(&key);
            let decisions = Decision::all(&key, |read| removed.returned_to(*read).is_some());
            let returns = returns(&key, &removed, &decisions);
            let judgement = self.judge(&key, &decisions, &returns);
            judged.push((key.name().to_owned(), key.len(), judgement));
            shown += returns.len();
            removals += here;
        }
        let mut finding =
            Tally::of(judged).finding(self.name(), &self.keyspace, "free of resurrected values");
        if removals > 0 {
            let (removals, shown) = (count(removals, "removal"), count(shown, "read"));
            finding.summary = format!("{}; {removals}, {shown} of removed values", finding.summary);
        }
        finding
    }
}

impl Resurrection {
    fn judge(
        &self,
        key: &Key<'_>,
        decisions: &[Decision<'_>],
        returns: &[Return<'_>],
    ) -> KeyResult {
        if let Some(why) = Usage::of(key).unknown(key) {
            return KeyResult::Open(why);
        }
        if let Some(first) = returns.first() {
            return KeyResult::Broken(vec![explain(first)]);
        }
        if self.replicas.is_none() && !decisions[0].copies.were_asked() {
            // No replica reads were promised, so the reads of clients are the only evidence.
            return KeyResult::Kept;
        }
        Decision::without_violation(key, decisions, self.replicas)
    }
}

/// Returns the obligation of each key that the rounds of one `kind` have read.
pub(super) fn evaluate(
    history: &History,
    keyspace: &Keyspace,
    conflicts: Conflicts,
    kind: RoundKind,
) -> Vec<Obligation> {
    obligations(&Key::resolving(history, keyspace, conflicts), |key| {
        let removals = Removals::of(key);
        Decision::of_replies(key, kind, |read| removals.returned_to(*read).is_some())
    })
}

/// Returns the reads that show a removed value: those of clients, then those of replicas, each
/// sorted by end.
fn returns<'h>(
    key: &Key<'h>,
    removals: &Removals<'_, 'h>,
    decisions: &[Decision<'h>],
) -> Vec<Return<'h>> {
    let reads = key.acts().filter(Act::is_sight);
    let mut returns: Vec<Return<'_>> =
        reads.filter_map(|read| removals.returned_to(read)).collect();
    returns.sort_by_key(|found| found.read.end());
    let decided = decisions.iter().filter(|it| !it.is_pending());
    returns.extend(
        decided.flat_map(|it| &it.copies.held).filter_map(|copy| removals.returned_to(*copy)),
    );
    returns
}

fn explain(found: &Return<'_>) -> Anomaly {
    let (write, removal) = (found.write.operation(), found.removal.operation());
    let read = found.read.operation();
    let value = found.write.value(found.value);
    let sight = found.winner.map(|it| it.sight.operation());
    let cast = LabelledOperations::new([&write, &removal, &read].into_iter().chain(&sight));
    let (gone, late) = (cast.label(&removal), cast.label(&read));
    let why = if found.by_sight {
        format!("it had read {value}, which only {} wrote", cast.label(&write))
    } else {
        let held = "one of the replicas that it read held that value or a successor";
        let held = removal.replaced().map_or_default(|_| format!("; and {held}"));
        format!("{}{held}", cast.before(&write, &removal))
    };
    Anomaly::new(
        AnomalyKind::Resurrection,
        read.key.clone(),
        cast.witness(),
        format!(
            "{} Then {gone} removed {value}, because {why}; and {gone} comes before {late}, \
             because {}. However {late} shows {}: {value} was resurrected.{}",
            cast.introduction(),
            cast.before(&removal, &read),
            read.reply().map_or_default(shorten),
            found.winner.map_or_default(|it| it.explain(&cast)),
        ),
    )
}
