//! The operations that led to a counterexample, and how far its damage reaches.
//!
//! A minimal counterexample proves a violation, but often omits its cause: a write that timed out and
//! destroyed the old value is not needed to show that this value is gone. The context is derived from the
//! history for reports and for `shrink`. It changes no verdict, name, snapshot or known failure.

mod extent;
mod losses;
mod reads;
mod text;

use checker::{
    Anomaly, AnomalyKind, FaultWindow, Finding, Function, History, Operation, Outcome, Rounds,
};
use serde::{Deserialize, Serialize};

use self::extent::Extent;
pub use self::losses::Losses;
use self::reads::{Reads, is_read, stored};
use super::anomalies::{ON_A_PAGE, Selection};

/// The anomalies in which a read has missed an acknowledged update.
pub(super) const MISSED_UPDATES: [AnomalyKind; 3] =
    [AnomalyKind::StaleRead, AnomalyKind::LostAcknowledgedWrite, AnomalyKind::LostElement];
const INDETERMINATE_MAX: usize = 4;

/// What happened to the key of a counterexample between its last good read and the violation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct KeyContext {
    anomaly: String,
    key: String,
    /// The invocations of the counterexample.
    lines: Vec<usize>,
    /// The acknowledged update that the bad read should have seen.
    update: Operation,
    last_good_read: Option<Operation>,
    /// The last few updates without a definite outcome.
    indeterminate: Vec<Operation>,
    indeterminate_omitted: usize,
    first_bad_read: Operation,
    extent: Option<Extent>,
}

impl KeyContext {
    /// Returns `None` unless the counterexample ends with an observation of a register, a set or siblings.
    pub fn of(anomaly: &Anomaly, history: &History) -> Option<KeyContext> {
        let operations = history.operations_on(anomaly.key.as_deref());
        KeyContext::among(anomaly, &operations.iter().collect::<Vec<_>>(), history)
    }

    /// *Requires* that `operations` are those on the anomaly's key.
    fn among(
        anomaly: &Anomaly,
        operations: &[&Operation],
        history: &History,
    ) -> Option<KeyContext> {
        let key = anomaly.key.clone()?;
        let last = anomaly.witness.iter().max_by_key(|it| it.invoked)?;
        if !last.is_ok() || last.untimed || !(is_read(last) || last.f == Function::Cas) {
            return None;
        }
        let (update, reads) = classify(anomaly, last, operations)?;
        let lines = lines_of(anomaly);
        let start = update.invoked.min(*lines.iter().min()?);
        let last_good = reads
            .good
            .iter()
            .copied()
            .rfind(|it| it.is_coordinated() && it.precedes(last) && it.completed > Some(start));
        let since = last_good.unwrap_or(update).invoked;
        let first_bad = reads.bad.iter().copied().find(|it| {
            it.is_coordinated()
                && update.precedes(it)
                && (since..last.invoked).contains(&it.invoked)
        });
        let first_bad = first_bad.unwrap_or(last);
        let mut indeterminate = indeterminate_updates(operations, update, since, first_bad);
        let indeterminate_omitted = indeterminate.len().saturating_sub(INDETERMINATE_MAX);
        indeterminate.drain(..indeterminate_omitted);
        let is_missed = MISSED_UPDATES.contains(&anomaly.kind)
            && last.node.is_some()
            && reads.bad.iter().any(|it| it.invoked == last.invoked);
        // Ordinary reads do not show which replicas have the update.
        let extent = (is_missed && (last.is_coordinated() || last.is_local_read())).then(|| {
            if last.is_coordinated() {
                return Extent::after(first_bad, operations, &reads, history);
            }
            let round = Rounds::of(history).of_operation(last).map(|it| it.lines.clone());
            let mut of_round = operations.to_vec();
            of_round.retain(|it| round.as_ref().is_none_or(|lines| lines.contains(&it.invoked)));
            Extent::at_end(&of_round, &reads)
        });
        let has_suspect = last.is_coordinated() && !indeterminate.is_empty();
        (is_missed || has_suspect).then(|| KeyContext {
            anomaly: anomaly.name.clone(),
            key,
            lines,
            update: update.clone(),
            last_good_read: last_good.cloned(),
            indeterminate,
            indeterminate_omitted,
            first_bad_read: first_bad.clone(),
            extent: extent.filter(|it| !it.missed_by.is_empty()),
        })
    }

    /// Returns the contexts of the anomalies that a report shows.
    pub(crate) fn all(
        findings: &[Finding],
        faults: &[FaultWindow],
        history: &History,
    ) -> Vec<KeyContext> {
        let shown = Selection::of(findings, faults, ON_A_PAGE).shown;
        shown.iter().filter_map(|it| KeyContext::of(it.anomaly, history)).collect()
    }

    pub(crate) fn find<'c>(
        contexts: &'c [KeyContext],
        anomaly: &Anomaly,
    ) -> Option<&'c KeyContext> {
        contexts.iter().find(|it| it.anomaly == anomaly.name && it.lines == lines_of(anomaly))
    }

    /// Returns the updates without a definite outcome that may have caused the violation.
    pub fn indeterminate_updates(&self) -> &[Operation] {
        &self.indeterminate
    }

    pub(crate) fn is_gone_everywhere(&self) -> bool {
        self.extent.as_ref().is_some_and(Extent::is_everywhere)
    }

    /// Returns its operations by invocation, each with its role.
    fn operations(&self) -> Vec<(&'static str, &Operation)> {
        let mut operations =
            vec![("acknowledged update", &self.update), ("first bad read", &self.first_bad_read)];
        operations.extend(self.last_good_read.iter().map(|it| ("last good read", it)));
        operations.extend(self.indeterminate.iter().map(|it| ("indeterminate update", it)));
        operations.sort_by_key(|(_, it)| it.invoked);
        operations
    }

    /// Returns the operations that the counterexample lacks, each with its role.
    pub(crate) fn additions(&self) -> Vec<(&'static str, &Operation)> {
        let mut operations = self.operations();
        operations.retain(|(_, it)| !self.lines.contains(&it.invoked));
        operations
    }
}

fn lines_of(anomaly: &Anomaly) -> Vec<usize> {
    anomaly.witness.iter().map(|it| it.invoked).collect()
}

/// Returns the update that `last` should have seen, and the good and bad reads of the key.
fn classify<'h>(
    anomaly: &'h Anomaly,
    last: &Operation,
    operations: &[&'h Operation],
) -> Option<(&'h Operation, Reads<'h>)> {
    if let Some(reads) = Reads::of_register(operations) {
        let update = operations.iter().rfind(|it| stored(it).is_some() && it.precedes(last))?;
        return Some((*update, reads));
    }
    let update = anomaly.witness.iter().rfind(|it| it.is_update() && it.precedes(last))?;
    let reads = Reads::of_element(operations, update)?;
    reads.bad.iter().any(|it| it.invoked == last.invoked).then_some((update, reads))
}

/// Returns the updates without a definite outcome that were open between the line `since` and `bad_read`.
/// Without any, it returns the last one since `update`, on which a server may have gone on working.
fn indeterminate_updates(
    operations: &[&Operation],
    update: &Operation,
    since: usize,
    bad_read: &Operation,
) -> Vec<Operation> {
    let open_after = |line: usize| {
        operations.iter().copied().filter(move |it| {
            it.outcome == Outcome::Info
                && !is_read(it)
                && Some(it.invoked) < bad_read.completed
                && it.completed.is_none_or(|end| end > line)
        })
    };
    let mut updates: Vec<_> = open_after(since).cloned().collect();
    if updates.is_empty() {
        updates.extend(open_after(update.invoked).next_back().cloned());
    }
    updates
}
