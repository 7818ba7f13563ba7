//! Downgrades "lost write" findings to Unknown if the run ended too early to prove the loss. An eventually consistent
//! system may show a write late, so the *final reads* (of all keys, after the faults) are repeated in *rounds* until a
//! deadline. If the last round came before that deadline, as in an interrupted run, missing data might still have come.

use checker::notes::Limits;
use checker::{AwaitedData, Checker, Finding, History, Reason, Rounds};
use itertools::Itertools as _;

/// Downgrades the `findings` that report only missing data that might still come. `checkers[i]` made `findings[i]`.
pub(crate) fn downgrade_unconfirmed_losses(
    history: &History,
    checkers: &[Box<dyn Checker>],
    findings: &mut [Finding],
) {
    let rounds = Rounds::of(history);
    let last_rounds = rounds.all().iter().rev().unique_by(|round| &round.note.keyspace);
    let too_early = last_rounds.filter(|round| !round.is_past_deadline());
    let mut unconfirmed = too_early.map(|round| round.note.keyspace.clone()).collect_vec();
    // A history that records no rounds has a `Limits` note (a harness entry) that names the keyspace still being read.
    unconfirmed.extend(history.notes_of::<Limits>().rev().find_map(|it| it.awaits_data).flatten());
    for (checker, finding) in checkers.iter().zip(findings) {
        let needs = checker.needs();
        // A checker with `obligations` (per-key deadlines) applies them itself if the history records rounds.
        let is_before_deadline = (rounds.all().is_empty() || needs.obligations.is_none())
            && unconfirmed.iter().any(|it| finding.keyspace.as_ref().is_none_or(|own| own == it));
        // Without any final reads, a missing set element may only mean that the clients' last reads were stale.
        let lacks_final_reads = needs.awaited_data == Some(AwaitedData::Elements)
            && history.start_of_final_reads().is_none();
        if (is_before_deadline || lacks_final_reads)
            && finding.verdict() == checker::Verdict::Invalid
            && needs.is_missing_data(finding)
        {
            let why = "data is missing, but the run ended before its last final read";
            *finding = finding.clone().into_unknown(&Reason::FinalReadsCutShort.because(why));
        }
    }
}
