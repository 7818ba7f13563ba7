//! Restores the findings of crash states (failing cases of `schism crash-points`) that earlier releases saved.

use std::path::Path;

use checker::notes::CrashState;
use checker::{Finding, History, Verdict};
use crash::SavedCause;

/// Whether `history` records the outcome of the restart. Older histories do not, and so cannot be checked again.
pub fn can_be_rechecked(history: &History) -> bool {
    history.has_note::<CrashState>()
}

/// Returns `saved` if it has a violation, or else rebuilds the finding from the failure cause stored in `directory`.
/// Only failing states are saved, but `schism report` of earlier releases overwrote their findings with valid ones.
pub fn findings(directory: &Path, saved: Vec<Finding>) -> Vec<Finding> {
    if saved.iter().any(|finding| finding.verdict() == Verdict::Invalid) {
        return saved;
    }
    let cause = SavedCause::read(directory);
    vec![cause.finding(&Some(cause.symptom()))]
}
