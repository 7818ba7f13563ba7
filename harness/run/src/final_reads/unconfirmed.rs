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
    let mut unfinished_keyspaces = too_early.map(|round| round.note.keyspace.clone()).collect_vec();
    // Older histories record no rounds. There, the last note with `awaits_data` names the keyspace still being read.
    let still_read = history.notes_of::<Limits>().rev().find_map(|note| note.awaits_data);
    unfinished_keyspaces.extend(still_read.flatten());
    for (checker, finding) in checkers.iter().zip(findings) {
        // `needs` says which data the checker expects, and by when. A checker with `obligations` has a deadline for
        // each key. If the history records rounds, it has already compared them with those deadlines.
        let needs = checker.needs();
        let is_checked = |name: &String| finding.keyspace.as_ref().is_none_or(|own| own == name);
        let is_before_deadline = (rounds.all().is_empty() || needs.obligations.is_none())
            && unfinished_keyspaces.iter().any(is_checked);
        // Set checkers await `Elements`. Without final reads, a missing element may only mean that a read was stale.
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
