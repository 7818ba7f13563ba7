//! Collects the anomalies of each key, and counts what a checker excused.

use std::collections::BTreeMap;

use super::values::operation;
use crate::AnomalyKind;
use crate::finding::{Anomaly, Finding};
use crate::gaps::reason::{Reason, Undecided};
use crate::histories::prose::{LabelledOperations, grouped};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Entry, Ledger};
use crate::verdict::tally::{KeyResult, Tally};

/// An error is the reason why a key is unknown, unless it has an anomaly.
pub(crate) type Decided<T = ()> = Result<T, Undecided>;

/// The results of one checker so far.
pub(crate) struct Report<'h> {
    pub(super) history: &'h History,
    pub(super) ledger: &'h Ledger,
    /// When the final reads began, if the history is that of a run.
    final_phase: Option<u64>,
    /// The first anomaly of each kind on the current key.
    anomalies: Vec<Anomaly>,
    keys: Vec<(String, usize, KeyResult)>,
    counts: BTreeMap<&'static str, usize>,
}

impl<'h> Report<'h> {
    pub(crate) fn new(history: &'h History) -> Report<'h> {
        Report {
            history,
            ledger: history.ledger(),
            final_phase: history.start_of_final_reads(),
            anomalies: Vec::new(),
            keys: Vec::new(),
            counts: BTreeMap::new(),
        }
    }

    /// Adds an anomaly. `explain` receives the labels of `entries`, and returns the contradiction.
    pub(crate) fn add<const N: usize>(
        &mut self,
        kind: AnomalyKind,
        entries: [&Entry; N],
        explain: impl Fn([&str; N]) -> String,
    ) {
        self.add_many(kind, &entries, &|labels| {
            explain(labels.try_into().expect("each entry has a label"))
        });
    }

    /// Adds an anomaly whose counterexample has any number of operations.
    pub(super) fn add_many(
        &mut self,
        kind: AnomalyKind,
        entries: &[&Entry],
        explain: &dyn Fn(&[&str]) -> String,
    ) {
        self.add_named(kind, kind.name(), entries, explain);
    }

    /// Adds an anomaly whose `name` is more specific than its `kind`. A key gets one of each kind.
    pub(super) fn add_named(
        &mut self,
        kind: AnomalyKind,
        name: &str,
        entries: &[&Entry],
        explain: &dyn Fn(&[&str]) -> String,
    ) {
        if self.anomalies.iter().any(|anomaly| anomaly.kind == kind) {
            return;
        }
        let operations: Vec<_> =
            entries.iter().map(|entry| operation(self.ledger, entry)).collect();
        let labelled = LabelledOperations::new(&operations);
        let labels: Vec<_> = operations.iter().map(|operation| labelled.label(operation)).collect();
        let because = format!("{} {}: a contradiction.", labelled.introduction(), explain(&labels));
        let anomaly = Anomaly::new(kind, None, labelled.witness(), because);
        self.anomalies.push(Anomaly { name: name.to_owned(), ..anomaly });
    }

    /// Whether the current key has an anomaly.
    pub(crate) fn has_anomaly(&self) -> bool {
        !self.anomalies.is_empty()
    }

    /// Adds `number` to the total of `what`, which the summary shows unless it is zero.
    pub(super) fn count(&mut self, what: &'static str, number: usize) {
        if number > 0 {
            *self.counts.entry(what).or_default() += number;
        }
    }

    /// Counts what indeterminate operations excuse. Fails if that is most of what was acknowledged.
    pub(super) fn excuse(&mut self, what: &'static str, excused: usize, acked: usize) -> Decided {
        if 2 * excused > acked {
            return Err(Reason::TooManyIndeterminate.because(format!(
                "too many {what}: {} of {}",
                grouped(excused),
                grouped(acked)
            )));
        }
        self.count(what, excused);
        Ok(())
    }

    /// Whether the harness recorded the history, and reached its final reads.
    pub(crate) fn is_run(&self) -> bool {
        self.final_phase.is_some()
    }

    /// Whether `entry` ran after all faults and updates had ended.
    pub(super) fn is_final(&self, entry: &Entry) -> bool {
        self.ledger.is_final(entry) || self.final_phase.is_some_and(|begin| entry.began_at >= begin)
    }

    /// Assigns the anomalies since the last call to `key`.
    pub(crate) fn finish_key(&mut self, key: &str, operations: usize, decided: Decided) {
        let mut anomalies = std::mem::take(&mut self.anomalies);
        for anomaly in &mut anomalies {
            anomaly.key = (!key.is_empty()).then(|| key.to_owned());
        }
        let result = match decided {
            _ if !anomalies.is_empty() => KeyResult::Broken(anomalies),
            Ok(()) => KeyResult::Kept,
            Err(why) => KeyResult::Open(why),
        };
        self.keys.push((key.to_owned(), operations, result));
    }

    /// Returns the finding of `checker`, whose summary calls the keys without an anomaly `good`.
    pub(crate) fn finding(self, checker: &str, keyspace: &Keyspace, good: &str) -> Finding {
        let mut finding = Tally::of(self.keys).finding(checker, keyspace, good);
        let counts = self.counts.into_iter();
        finding.summary.extend(counts.map(|(what, total)| format!("; {what}: {}", grouped(total))));
        finding
    }
}
