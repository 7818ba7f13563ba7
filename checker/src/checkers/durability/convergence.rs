//! Checks that all replicas of a key hold the same data at the end, and measures since when.
//!
//! Every replica is read directly. A read through a coordinator would trigger read repair, which
//! removes the difference it should find. Values and versions must be equal: equal values with
//! different versions will be merged differently by the next write. For a deleted key, one replica
//! may still hold a tombstone that another has already reaped, because each replica reaps at its
//! own time and neither shows a value. Copies that were read while clients were still writing may
//! differ, and prove nothing.
//!
//! Copies must be equal once that is due: see `durability/equality`. If they were read repeatedly
//! after the last fault had healed, the reads also show when they began to agree: see `durability/agreement`.
//!
//! Source: Vogels, "Eventually Consistent", 2009; DeCandia et al., "Dynamo", SOSP 2007, §4.7.

use crate::AnomalyKind;
use crate::algorithms::durability::{
    Act, Agreement, Copies, Decision, Equality, Key, agree, obligations,
};
use crate::finding::{Anomaly, Checker, Finding, Needs, ReplicaReads, Verdict};
use crate::gaps::reason::Reason;
use crate::histories::prose::{LabelledOperations, enumerate, ms, shorten};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::operation::Operation;
use crate::verdict::obligation::{Obligation, Requirement};
use crate::verdict::tally::{KeyResult, Tally};

/// The first word of the version of a copy that its client did not read, but inferred from an answer
/// for the whole cluster. Such copies can show a loss, but not that replicas agree.
const INFERRED: &str = "INFERRED";

/// Checks that all replicas of each key hold the same data.
pub struct Convergence {
    keyspace: Keyspace,
    replicas: Option<usize>,
}

impl Convergence {
    /// Checks the keys of `keyspace`. Every node that was read must answer, or say that it is no
    /// replica.
    pub fn new(keyspace: impl Into<Keyspace>) -> Convergence {
        Convergence { keyspace: keyspace.into(), replicas: None }
    }

    /// Also requires at least this many answers for each key.
    #[must_use]
    pub fn with_replicas(self, replicas: usize) -> Convergence {
        Convergence { replicas: Some(replicas), ..self }
    }

    /// Returns for each key the obligation that its copies have equal values, whatever their versions.
    #[doc(hidden)]
    pub fn obligations_of_values(&self, history: &History) -> Vec<Obligation> {
        obligations(&Key::all(history, &self.keyspace), |key| Equality::Values.decide(key))
    }

    fn judge(&self, key: &Key<'_>, decision: &Decision<'_>) -> KeyResult {
        if decision.is_pending() {
            return Decision::not_due();
        }
        let copies = &decision.copies;
        match (divergence(copies, key.was_deleted()), copies.lack(key, self.replicas)) {
            (Some(_), _) if are_disturbed(&copies.held, key) => KeyResult::Open(
                Reason::NoFinalRead
                    .because("its copies differ, but it was updated while they were read"),
            ),
            (Some(anomaly), _) => KeyResult::Broken(vec![anomaly]),
            (None, Some(lack)) => KeyResult::Open(lack),
            (None, None) if copies.held.iter().any(is_inferred) => KeyResult::Open(
                Reason::NoLocalReads.because("its replicas were not read individually"),
            ),
            (None, None) => KeyResult::Kept,
        }
    }
}

impl Checker for Convergence {
    fn name(&self) -> &'static str {
        "convergence"
    }

    fn needs(&self) -> Needs {
        Needs {
            replicas: ReplicaReads::AllLocal,
            obligations: Some(Requirement::EqualCopies.in_keyspace(&self.keyspace)),
            ..Needs::default()
        }
    }

    fn check(&self, history: &History) -> Finding {
        let healed = history.faults().iter().filter_map(|fault| fault.end).max();
        let mut latest: Option<(u64, &str)> = None;
        let (mut judged, mut has_compared) = (Vec::new(), false);
        for key in Key::all(history, &self.keyspace) {
            let decision = Equality::ValuesAndVersions.decide(&key);
            let decision = decision.unwrap_or_else(|| Decision::by_last_reads(&key));
            has_compared |= decision.copies.held.len() > 1;
            let judgement = self.judge(&key, &decision);
            if let (Some(healed), KeyResult::Kept) = (healed, &judgement) {
                let took = Agreement::of(&key).map(|agreement| agreement.took(&key, healed));
                latest = latest.max(took.map(|took| (took, key.name())));
            }
            judged.push((key.name().to_owned(), key.replica_reads().count(), judgement));
        }
        let tally = Tally::of(judged);
        let valid =
            if has_compared { "equal on all replicas" } else { "read from their only replica" };
        let mut finding = tally.finding(self.name(), &self.keyspace, valid);
        let has_converged = has_compared && finding.verdict() == Verdict::Valid;
        if let Some((took, key)) = latest.filter(|_| has_converged) {
            let (summary, took) = (finding.summary, ms(took));
            finding.summary = format!(
                "{summary}; converged at most {took} after the last fault had ended or the key \
                 had changed ({key})"
            );
        }
        finding
    }
}

/// Returns the obligation of each key that local reads have compared.
pub(super) fn evaluate(history: &History, keyspace: &Keyspace) -> Vec<Obligation> {
    obligations(&Key::all(history, keyspace), |key| Equality::ValuesAndVersions.decide(key))
}

fn is_inferred(copy: &Act<'_>) -> bool {
    copy.version().is_some_and(|version| version.starts_with(INFERRED))
}

/// Whether an update was still running while `copies` were read, so that they may legitimately
/// differ. An update that had ended as `info` by then does not count, although it could still take
/// effect: replicas are read only after they came to rest, and otherwise nothing could be checked.
fn are_disturbed(copies: &[Act<'_>], key: &Key<'_>) -> bool {
    let first = copies.iter().map(|copy| copy.entry.invoked).min().unwrap_or_default();
    let last = copies.iter().map(|copy| copy.entry.completed).max().unwrap_or_default();
    // An update without a completion never ended, so it does not end after the first copy was read.
    let overlaps = |update: &Act<'_>| {
        let ended = update.entry.completed_at().map(|_| update.entry.completed);
        update.entry.invoked < last && ended.is_some_and(|line| line > first)
    };
    key.acts().any(|act| act.is_update() && act.may_have_happened() && overlaps(&act))
}

/// Returns an anomaly for the first two copies that differ, in the order of the nodes.
fn divergence(copies: &Copies<'_>, was_deleted: bool) -> Option<Anomaly> {
    let (first, other) = copies.held.iter().enumerate().find_map(|(at, one)| {
        let mut others = copies.held[at + 1..].iter();
        others.find(|other| !agree(one, other, was_deleted)).map(|other| (one, other))
    })?;
    let differ = if first.entry.reply == other.entry.reply { "versions" } else { "values" };
    let (first, other) = (first.operation(), other.operation());
    let cast = LabelledOperations::new([&first, &other]);
    let held: Vec<String> = copies.held.iter().map(|copy| holding(&copy.operation())).collect();
    Some(Anomaly::new(
        AnomalyKind::DivergentReplicas,
        first.key.clone(),
        cast.witness(),
        format!(
            "{} In the end {}. However all replicas of a key must hold the same data: their \
             {differ} differ.",
            cast.introduction(),
            enumerate(&held)
        ),
    ))
}

/// Describes a copy: `n1 holds {1 2} (version a)`.
fn holding(copy: &Operation) -> String {
    let value = copy.reply().map_or_default(shorten);
    let version = copy.version.as_deref().filter(|version| !version.is_empty());
    let version = version.map(|version| format!(" (version {version})"));
    let node = copy.node.as_deref().unwrap_or("a node");
    format!("{node} holds {value}{}", version.unwrap_or_default())
}
