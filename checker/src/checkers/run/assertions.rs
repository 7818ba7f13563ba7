//! Checks that no assertion inside a server failed.
//!
//! The harness records the assertions of each node that has any, by message:
//!
//! ```text
//! info assertions {"node":"n1","passed":12,"failed":{"terms grow":"assertion \"terms grow\" failed"}}
//! ```

use std::collections::BTreeMap;

use crate::AnomalyKind;
use crate::finding::{Anomaly, Checker, Finding};
use crate::histories::prose::count;
use crate::history::History;
use crate::notes;

/// Checks that no assertion inside a server failed.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Assertions;

impl Checker for Assertions {
    fn name(&self) -> &'static str {
        "assertions"
    }

    fn check(&self, history: &History) -> Finding {
        let (mut passed, mut anomalies) = (0_u64, BTreeMap::new());
        for note in history.notes_of::<notes::Assertions>() {
            passed = passed.max(note.passed);
            for (message, text) in note.failed {
                anomalies.entry(message).or_insert_with_key(|message| {
                    Anomaly::new(
                        AnomalyKind::FailedAssertion,
                        Some(message.clone()),
                        Vec::new(),
                        format!("On {}, {text}", note.node),
                    )
                });
            }
        }
        let summary = match anomalies.len() {
            0 => format!("none failed; a node evaluated up to {passed}"),
            failed => format!("{} failed", count(failed, "assertion")),
        };
        Finding::new(self.name(), summary)
            .with_anomalies(anomalies.into_values().collect())
            .unless_malformed::<notes::Assertions>(history)
    }
}
