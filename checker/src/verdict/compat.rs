//! The defaults of [`crate::Checker`]. A wrapper that forwards only `name` and `check` must keep the
//! final reads of the built-in checker inside it. These lists never grow.

use super::finding::{AwaitedData, Finding};

pub(super) fn awaited_data(checker: &str) -> Option<AwaitedData> {
    match checker {
        "at-least-once" => Some(AwaitedData::Messages),
        "log" => Some(AwaitedData::Records),
        "lost-writes" => Some(AwaitedData::Writes),
        _ => None,
    }
}

pub(super) fn is_missing_data(checker: &str, finding: &Finding) -> Option<bool> {
    awaited_data(checker).or(awaited_data(&finding.checker))?;
    Some(finding.anomalies.iter().all(|anomaly| anomaly.name.starts_with("lost ")))
}

pub(super) fn needs_all_replicas(checker: &str) -> bool {
    matches!(checker, "convergence" | "lost-writes")
}

pub(super) fn checks_activity(checker: &str) -> bool {
    checker == "activity"
}
