//! Asks a workload's checkers which expected data is missing from the latest round of final reads (the reads that are
//! sent to every node after the faults). Per-key checkers state an [`Obligation`] for each key: the data that reads
//! must return by a deadline (`due`). An unmet obligation is pending until then, and violated afterwards. Other
//! checkers only tell whether any data is missing, and reading stops if some still is after the deadline.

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
        let undecided = |required| undecided_obligations(cx, required, note.reads);
        let mut obligations: Vec<_> = workload.obligations().flat_map(undecided).collect();
        // `Ready` means that the target cannot compare its replicas, so reads of each node's own copy must do that.
        if note.reads == RoundKind::Local && cx.cluster_state.target == TargetState::Ready {
            let equality = Convergence::new(workload.keyspace()).obligations_of_values(cx.history);
            // Reads of nodes that are partitioned off for them may end early, so there only a violation counts.
            let mut differing = equality.iter().filter(|obligation| match obligation.status {
                Status::Pending { .. } => cx.isolated_reads.is_none(),
                status => status == Status::Violated,
            });
            misses.differing_key = differing.next().map(|obligation| obligation.key.clone());
            obligations.extend(equality);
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
            // After a simulated crash early in a run, the history is often too short for a verdict, so do not wait.
            let is_missing = match finding.verdict() {
                Verdict::Valid => false,
                Verdict::Unknown if cx.is_crash_state() => {
                    finding.reasons().contains(&Reason::FinalReadsCutShort)
                }
                Verdict::Unknown | Verdict::Invalid => true,
            };
            is_missing && needs.is_missing_data(&finding)
        });
        misses.has_regressed |= note.went_back || misses.lacks_data && note.held > 0; // `held`: prior rounds passed.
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
    let is_unmet_or_regressed = |it: &Obligation| it.went_back || it.status != Status::Met;
    if kind == RoundKind::Ordinary && obligations.iter().any(is_unmet_or_regressed) {
        let local = required.evaluate(cx.history, RoundKind::Local).into_iter();
        let violated: BTreeSet<_> =
            local.filter(|it| it.status == Status::Violated).map(|it| it.key).collect();
        obligations.retain(|obligation| !violated.contains(&obligation.key));
    }
    obligations
}
