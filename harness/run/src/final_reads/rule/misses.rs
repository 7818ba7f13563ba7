//! Asks a workload's checkers which expected data the latest round of final reads did not return. Per-key checkers
//! state an [`Obligation`] for each key: what it must show, and the deadline at which that is "due". Until then, an
//! unmet obligation is pending; afterwards it is violated. Other checkers only tell whether the latest reads lack data,
//! so reading stops at the first round that still lacks it after the deadline.

use std::collections::BTreeSet;

use checker::notes::{RoundKind, TargetState};
use checker::{Convergence, Obligation, Obligations, Reason, Status, Verdict};

use super::answers::RoundAnswers;
use super::differences::propagation_deadline;
use super::{CheckedWorkload, RuleContext};

#[derive(Default)]
pub(super) struct MissedObligations {
    /// The keys whose obligations are pending, each with its deadline.
    pub(super) pending_keys: Vec<(String, u64)>,
    /// Whether the latest round lacks data, according to a checker that does not name keys.
    pub(super) lacks_data: bool,
    pub(super) is_violated: bool,
    /// Whether data has regressed: one round returned it and a later one did not, which is not yet a violation.
    pub(super) has_regressed: bool,
    /// A key whose copies have different values.
    pub(super) differing_key: Option<String>,
}

impl MissedObligations {
    pub(super) fn evaluate(
        cx: &RuleContext<'_>,
        workload: &CheckedWorkload,
        rounds: &[RoundAnswers<'_>],
    ) -> MissedObligations {
        let Some(last) = rounds.last() else { return MissedObligations::default() };
        let note = &last.round.note;
        let mut misses = MissedObligations::default();
        let of_checker = |required| undecided_obligations(cx, required, note.reads);
        let mut obligations: Vec<_> = workload.obligations().flat_map(of_checker).collect();
        // Whichever checkers the workload has, reads must show that replicas converge if the target cannot.
        if note.reads == RoundKind::Local && cx.cluster_state.target == TargetState::Ready {
            let equal = Convergence::new(workload.keyspace()).obligations_of_values(cx.history);
            // Isolated reads may end before the deadline, so a pending difference does not count for them.
            let mut differing = equal.iter().filter(|obligation| match obligation.status {
                Status::Pending { .. } => cx.isolated_reads.is_none(),
                status => status == Status::Violated,
            });
            misses.differing_key = differing.next().map(|obligation| obligation.key.clone());
            obligations.extend(equal);
        }
        for Obligation { key, status, went_back, .. } in obligations {
            misses.is_violated |= status == Status::Violated;
            misses.has_regressed |= went_back && status != Status::Violated;
            // A round that reads only a sample says nothing new about the other keys, and a full round follows it.
            if let Status::Pending { due } = status
                && last.keys.contains(&key)
            {
                misses.pending_keys.push((key, due));
            }
        }
        if let Some(comparison) = &last.comparison {
            misses.differing_key.clone_from(&comparison.differing);
            match propagation_deadline(cx, workload, rounds).filter(|due| *due > last.round.began) {
                Some(due) => {
                    misses.pending_keys.extend(comparison.differing.clone().map(|key| (key, due)))
                }
                None => misses.lacks_data = comparison.differing.is_some(),
            }
        }
        misses.lacks_data |= workload.checkers_awaiting(note.reads).any(|(checker, needs)| {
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
        misses.has_regressed |= note.went_back || misses.lacks_data && note.held > 0;
        misses
    }
}

/// Returns one checker's obligations for reads of this `kind`. For ordinary client reads, it omits the keys on which
/// local reads have already shown a violation, because waiting for those could not change the finding.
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
        obligations.retain(|obligation| !violated.contains(&obligation.key));
    }
    obligations
}
