//! Downgrades "lost write" findings to Unknown if the run ended before the deadline for convergence. An eventually
//! consistent system may show a write late, so the final reads are repeated in rounds until that deadline. Data that is
//! missing from an earlier round, as in an interrupted run, may still have been on its way.

use checker::notes::Limits;
use checker::{AwaitedData, Checker, Finding, History, Reason, Rounds};
use itertools::Itertools as _;

/// Downgrades the `findings` that report nothing but such missing data. `findings[i]` comes from `checkers[i]`.
pub(crate) fn downgrade_unconfirmed_losses(
    history: &History,
    checkers: &[Box<dyn Checker>],
    findings: &mut [Finding],
) {
    let rounds = Rounds::of(history);
    let last_rounds = rounds.all().iter().rev().unique_by(|round| &round.note.keyspace);
    // A history without rounds lists the keyspaces that still await data in a `Limits` note.
    let mut unconfirmed = last_rounds
        .filter(|it| !it.is_past_deadline())
        .map(|it| it.note.keyspace.clone())
        .collect_vec();
    unconfirmed.extend(history.notes_of::<Limits>().rev().find_map(|it| it.awaits_data).flatten());
    for (checker, finding) in checkers.iter().zip(findings) {
        let needs = checker.needs();
        // A checker with `obligations` tracks a deadline for each key in the rounds itself, and needs no correction.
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
