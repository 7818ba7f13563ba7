//! Asks a workload's checkers what the latest round has missed.
//!
//! The checkers of single keys state an [`Obligation`] for each. Any other says only that it awaits data,
//! and checks the latest reads. Its stage therefore ends with the first miss that is due.

use std::collections::BTreeSet;

use checker::notes::{RoundKind, TargetState};
use checker::{Convergence, Obligation, Obligations, Reason, Status, Verdict};

use super::answers::RoundAnswers;
use super::differences::excused_until;
use super::{CheckedWorkload, RuleContext};

/// What the latest round has missed.
#[derive(Default)]
pub(super) struct MissedObligations {
    /// The keys that are pending, each with the time at which it is due.
    pub(super) keys: Vec<(String, u64)>,
    /// Whether data is missing that no key is named for. Only the latest round shows that.
    pub(super) lacks_data: bool,
    /// Whether an obligation on a key is violated.
    pub(super) is_violated: bool,
    /// Whether an obligation that is not violated has held and then failed.
    pub(super) went_back: bool,
    /// A key whose copies have different values.
    pub(super) differing: Option<String>,
}

impl MissedObligations {
    pub(super) fn of(
        cx: &RuleContext<'_>,
        checked: &CheckedWorkload,
        rounds: &[RoundAnswers<'_>],
    ) -> MissedObligations {
        let Some(last) = rounds.last() else { return MissedObligations::default() };
        let note = &last.round.note;
        let mut misses = MissedObligations::default();
        let of_checker = |it| undecided_obligations(cx, it, note.reads);
        let mut obligations: Vec<_> = checked.obligations().flat_map(of_checker).collect();
        // Whatever its checkers are, a run must show that its replicas converge.
        if note.reads == RoundKind::Local && cx.facts.target == TargetState::Ready {
            let equal = Convergence::new(checked.keyspace()).obligations_of_values(cx.history);
            // Isolated reads may end before a difference is due.
            let mut differing = equal.iter().filter(|it| match it.status {
                Status::Pending { .. } => cx.isolated_reads.is_none(),
                status => status == Status::Violated,
            });
            misses.differing = differing.next().map(|it| it.key.clone());
            obligations.extend(equal);
        }
        for Obligation { key, status, went_back, .. } in obligations {
            misses.is_violated |= status == Status::Violated;
            misses.went_back |= went_back && status != Status::Violated;
            // A sample says nothing new about the other keys, and a round of all keys follows it.
            if let Status::Pending { due } = status
                && last.keys.contains(&key)
            {
                misses.keys.push((key, due));
            }
        }
        if let Some(comparison) = &last.comparison {
            misses.differing.clone_from(&comparison.differing);
            match excused_until(cx, checked, rounds).filter(|due| *due > last.round.began) {
                Some(due) => misses.keys.extend(comparison.differing.clone().map(|key| (key, due))),
                None => misses.lacks_data = comparison.differing.is_some(),
            }
        }
        misses.lacks_data |= checked.awaiting(note.reads).any(|(checker, needs)| {
            let finding = checker.check(cx.history);
            // An early crash state is often too short to decide, and no wait changes that.
            let is_missing = match finding.verdict() {
                Verdict::Valid => false,
                Verdict::Unknown if cx.is_crash_state() => {
                    finding.reasons().contains(&Reason::FinalReadsCutShort)
                }
                Verdict::Unknown | Verdict::Invalid => true,
            };
            is_missing && needs.is_missing_data(&finding)
        });
        misses.went_back |= note.went_back || misses.lacks_data && note.held > 0;
        misses
    }
}

/// Returns the obligations of one checker, except those of ordinary reads on a key whose copies have already
/// violated it. Waiting for these could not change its finding.
fn undecided_obligations(
    cx: &RuleContext<'_>,
    required: &Obligations,
    kind: RoundKind,
) -> Vec<Obligation> {
    let mut obligations = required.evaluate(cx.history, kind);
    let is_open = |it: &Obligation| it.went_back || it.status != Status::Met;
    if kind == RoundKind::Ordinary && obligations.iter().any(is_open) {
        let local = required.evaluate(cx.history, RoundKind::Local).into_iter();
        let violated: BTreeSet<_> =
            local.filter(|it| it.status == Status::Violated).map(|it| it.key).collect();
        obligations.retain(|it| !violated.contains(&it.key));
    }
    obligations
}
