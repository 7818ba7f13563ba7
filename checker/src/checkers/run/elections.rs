//! Checks that a connected majority settles on one leader within a deadline.
//!
//! Only the harness knows which nodes run, reach each other and claim to lead. It records each
//! period that exceeded the suite's deadline:
//!
//! ```text
//! info election-timeout {"majority":["n2","n3"],"leaders":[],"since ms":4100,"for ms":10250}
//! ```

use crate::AnomalyKind;
use crate::finding::{Anomaly, Checker, Finding};
use crate::histories::prose::count;
use crate::history::History;
use crate::notes::ElectionTimeout;

/// Checks that no connected majority had no leader, or several, for longer than its deadline.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Elections;

impl Checker for Elections {
    fn name(&self) -> &'static str {
        "elections"
    }

    fn check(&self, history: &History) -> Finding {
        let anomalies: Vec<_> = history.notes_of().map(|note| anomaly(&note)).collect();
        let summary = format!("{} missed the deadline", count(anomalies.len(), "election"));
        Finding::new(self.name(), summary).with_anomalies(anomalies)
    }
}

fn anomaly(note: &ElectionTimeout) -> Anomaly {
    let (kind, claims) = if note.leaders.is_empty() {
        (AnomalyKind::NoLeaderElected, "none of them claimed to lead".to_owned())
    } else if note.have_leaders_changed {
        let last = note.leaders.join(" and ");
        (
            AnomalyKind::TwoLeaders,
            format!("it had changing rivals (last {last}) and no single leader"),
        )
    } else {
        (AnomalyKind::TwoLeaders, format!("{} each claimed to lead", note.leaders.join(" and ")))
    };
    let seconds = |ms: u64| format!("{}.{} s", ms / 1000, ms % 1000 / 100);
    Anomaly::new(
        kind,
        None,
        Vec::new(),
        format!(
            "A majority ({}) was running and connected, but {claims} for {}, from {} into the \
             run. That exceeds `must-elect-within`.",
            note.majority.join(", "),
            seconds(note.duration_ms),
            seconds(note.since_ms),
        ),
    )
}
