//! Withdraws the losses that a run reported before they were due.

use checker::notes::Limits;
use checker::{AwaitedData, Checker, Finding, History, Reason, Rounds};
use itertools::Itertools as _;

/// Makes missing data unknown if it was not due yet, for checkers that check only the latest reads.
pub(crate) fn withdraw_unconfirmed_losses(
    history: &History,
    checkers: &[Box<dyn Checker>],
    findings: &mut [Finding],
) {
    let rounds = Rounds::of(history);
    let latest = rounds.all().iter().rev().unique_by(|it| &it.note.keyspace);
    let mut pending =
        latest.filter(|it| !it.is_due()).map(|it| it.note.keyspace.clone()).collect_vec();
    pending.extend(history.notes_of::<Limits>().rev().find_map(|it| it.awaits_data).flatten());
    for (checker, finding) in checkers.iter().zip(findings) {
        let needs = checker.needs();
        let is_pending =
            pending.iter().any(|it| finding.keyspace.as_ref().is_none_or(|checked| checked == it))
                && (rounds.all().is_empty() || needs.obligations.is_none());
        // The last reads of clients may only have lagged.
        let is_unread = needs.awaited_data == Some(AwaitedData::Elements)
            && history.start_of_final_reads().is_none();
        if (is_pending || is_unread)
            && finding.verdict() == checker::Verdict::Invalid
            && needs.is_missing_data(finding)
        {
            let why = "data is missing, but the run ended before its last final read";
            *finding = finding.clone().into_unknown(&Reason::FinalReadsCutShort.because(why));
        }
    }
}
