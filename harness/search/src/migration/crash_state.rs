//! Restores the findings that earlier releases saved for *crash states*: disk contents on which a restart failed.

use std::path::Path;

use checker::notes::CrashState;
use checker::{Finding, History, Verdict};
use crash::SavedCause;

/// Whether `history` can be checked again. That needs the `CrashState` event, which marks the restart.
pub fn can_be_rechecked(history: &History) -> bool {
    history.has_note::<CrashState>()
}

/// Returns `saved` if it has a violation. Otherwise an earlier release's `schism report` has wrongly overwritten it,
/// as only failing states are saved. The finding is then rebuilt from the cause of failure stored in `directory`.
pub fn restore_findings(directory: &Path, saved: Vec<Finding>) -> Vec<Finding> {
    if saved.iter().any(|finding| finding.verdict() == Verdict::Invalid) {
        return saved;
    }
    let cause = SavedCause::read(directory);
    vec![cause.finding(&Some(cause.symptom()))] // The symptom is how the restart failed. `None` would mean success.
}
