//! Recovers the findings of crash states that earlier releases saved.

use std::path::Path;

use checker::notes::CrashState;
use checker::{Finding, History, Verdict};
use crash::SavedCause;

/// Whether `history` says how the recovery went, without which it cannot be checked again.
pub fn can_be_rechecked(history: &History) -> bool {
    history.has_note::<CrashState>()
}

/// Returns the findings of the crash state in `directory`. Only failing states are saved, but `schism report` used to
/// overwrite their `saved` findings with valid ones.
pub fn findings(directory: &Path, saved: Vec<Finding>) -> Vec<Finding> {
    if saved.iter().any(|it| it.verdict() == Verdict::Invalid) {
        return saved;
    }
    let cause = SavedCause::read(directory);
    vec![cause.finding(&Some(cause.symptom()))]
}
