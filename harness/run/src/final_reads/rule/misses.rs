//! Finds the expected data that is missing from the latest round of final reads, which go to each node after the
//! faults. Some checkers state an [`Obligation`] for each key: the data that reads must return by a deadline. An unmet
//! obligation is *pending* until then, and *violated* afterwards. Other checkers tell only whether any data is missing.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use checker::notes::{RoundKind, TargetState};
use checker::{Convergence, Obligation, Obligations, OperationRef, Reason, Status, Verdict};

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
        let round = &last.round.note;
        let mut misses = MissedObligations::default();
        let undecided = |required| undecided_obligations(cx, required, round.reads);
        let mut obligations: Vec<_> = workload.obligations().flat_map(undecided).collect();
        // `TargetState::Ready` means that the target cannot compare its replicas. Compare the nodes' own copies here.
        if round.reads == RoundKind::Local && cx.cluster_state.target == TargetState::Ready {
            let equality = Convergence::new(workload.keyspace()).obligations_of_values(cx.history);
            // Some targets show a node's own copy only while it is partitioned off (`isolated_reads`). Such reads may
            // stop before the deadline, so a pending difference proves nothing there.
            let mut differing = equality.iter().filter(|obligation| match obligation.status {
                Status::Pending { .. } => cx.isolated_reads.is_none(),
                status => status == Status::Violated,
            });
            misses.differing_key = differing.next().map(|obligation| obligation.key.clone());
            obligations.extend(equality);
        }
        let read_keys: LazyCell<BTreeSet<_>, _> =
            LazyCell::new(|| last.round.reads(cx.history).filter_map(OperationRef::key).collect());
        for Obligation { key, status, went_back, .. } in obligations {
            misses.is_violated |= status == Status::Violated;
            misses.has_regressed |= went_back && status != Status::Violated;
            // A round that reads only a sample says nothing new about the other keys, and a full round follows it.
            if let Status::Pending { due } = status
                && read_keys.contains(key.as_str())
            {
                misses.pending_keys.push((key, due));
            }
        }
        if let Some(comparison) = &last.comparison {
            misses.differing_key.clone_from(&comparison.differing);
            match propagation_deadline(cx, workload, rounds).filter(|due| *due > last.round.began) {
                Some(due) => {
                    misses.pending_keys.extend(comparison.differing.clone().map(|key| (key, due)));
                }
                None => misses.lacks_data = comparison.differing.is_some(),
            }
        }
        misses.lacks_data |=
            workload.checkers_awaiting_data(round.reads).any(|(checker, needs)| {
                let finding = checker.check(cx.history);
                // Unknown usually means missing data. After a simulated crash, it often means only a short history.
                let is_missing = match finding.verdict() {
                    Verdict::Valid => false,
                    Verdict::Unknown if cx.is_crash_state() => {
                        finding.reasons().contains(&Reason::FinalReadsCutShort)
                    }
                    Verdict::Unknown | Verdict::Invalid => true,
                };
                is_missing && needs.is_missing_data(&finding)
            });
        let previous_round_passed = round.held > 0;
        misses.has_regressed |= round.went_back || misses.lacks_data && previous_round_passed;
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
