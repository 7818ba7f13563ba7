//! Checks that no client has reported a corrupt value: data that no client can have written.
//!
//! Such data has no form in a history, so its operation ends with a marked error. For a request that
//! is not in the history, such as a probe, the nemesis records the error:
//!
//! ```text
//! info corrupt-value {"node":"n2","operation":"read","key":"register:7","error":"CORRUPT_VALUE …"}
//! ```

use crate::AnomalyKind;
use crate::finding::{Anomaly, Checker, Finding, Verdict};
use crate::histories::prose::count;
use crate::history::History;
use crate::notes::CorruptValue;
use crate::operation::Operation;

/// Further corrupt values are only counted.
const ANOMALIES_MAX: usize = 10;

/// Checks that no client has reported a corrupt value.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct CorruptValues;

impl CorruptValues {
    /// The beginning of the error with which a client reports a corrupt value.
    pub const ERROR_PREFIX: &str = "CORRUPT_VALUE ";

    /// Returns the finding only if it is a violation, because not every client looks for corrupt values.
    pub fn violation(history: &History) -> Option<Finding> {
        Some(CorruptValues.check(history)).filter(|it| it.verdict() == Verdict::Invalid)
    }
}

impl Checker for CorruptValues {
    fn name(&self) -> &'static str {
        "corrupt-values"
    }

    fn check(&self, history: &History) -> Finding {
        let ledger = history.ledger();
        let is_corrupt = |number: &u32| {
            !ledger.entry(*number).is_ok()
                && ledger.error(*number).is_some_and(|it| it.starts_with(Self::ERROR_PREFIX))
        };
        let operations = (0..ledger.entries().len() as u32).filter(is_corrupt);
        let mut reports = operations
            .map(|number| of_operation(ledger.operation(number)))
            .chain(history.notes_of().map(|note| of_probe(&note)));
        let anomalies: Vec<_> = reports.by_ref().take(ANOMALIES_MAX).collect();
        let total = count(anomalies.len() + reports.count(), "corrupt value");
        Finding::new(self.name(), format!("clients reported {total}")).with_anomalies(anomalies)
    }
}

fn of_operation(operation: Operation) -> Anomaly {
    let node = operation.node.as_deref().unwrap_or("a node");
    let error = operation.error.as_deref().unwrap_or_default();
    let anomaly = anomaly(operation.f.name(), operation.key.as_deref(), node, error);
    Anomaly { witness: vec![operation], ..anomaly }
}

fn of_probe(note: &CorruptValue) -> Anomaly {
    anomaly(&note.operation, Some(&note.key), &note.node, &note.error)
}

fn anomaly(function: &str, key: Option<&str>, node: &str, error: &str) -> Anomaly {
    let report = error.trim_start_matches(CorruptValues::ERROR_PREFIX);
    Anomaly::new(
        AnomalyKind::CorruptValue,
        key.map(str::to_owned),
        Vec::new(),
        format!(
            "The client reports that {node} answered `{function}` with data that no client can have \
             written: {report}"
        ),
    )
}
