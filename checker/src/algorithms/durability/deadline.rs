//! The rule for final reads: a miss is pending until it is due, and a violation afterwards.
//!
//! ```text
//! rounds   miss   miss   held │ held   miss   held
//!                         due │        └ decides; no later round clears it
//! ```
//!
//! A checker says what a miss is. The harness says when the obligations are due, in the note of each
//! round. Only an indeterminate update can postpone that, and only for its own value: see `excuses`.

use std::collections::{BTreeMap, BTreeSet};

use hashbrown::HashMap;

use super::copies::Copies;
use super::key::{Act, Key, Role};
use crate::gaps::reason::Reason;
use crate::histories::rounds::RecordedRound;
use crate::notes::RoundKind;
use crate::verdict::obligation::{Obligation, Status};
use crate::verdict::tally::KeyResult;

/// The kinds of rounds whose reads show what a key holds.
const OF_KEYS: [RoundKind; 2] = [RoundKind::Local, RoundKind::Ordinary];

/// The reads of one key in one round.
#[derive(Clone)]
pub(crate) struct Observation<'k, 'h> {
    pub(crate) round: &'k RecordedRound,
    pub(crate) copies: Copies<'h>,
}

/// What the rounds of one kind show of one obligation.
pub(crate) struct Decision<'h> {
    pub(crate) status: Status,
    pub(super) went_back: bool,
    /// The reads of the round that violates the obligation, or else of the latest.
    pub(crate) copies: Copies<'h>,
}

impl<'k, 'h> Observation<'k, 'h> {
    /// Returns the rounds of one `kind` that read `key`, in order.
    pub(crate) fn all(key: &'k Key<'h>, kind: RoundKind) -> Vec<Observation<'k, 'h>> {
        let rounds = key.rounds();
        let mut reads = BTreeMap::<usize, (&RecordedRound, Vec<Act<'h>>)>::new();
        for read in key.final_acts().filter(|it| matches!(it.role, Role::Read | Role::ReplicaRead))
        {
            let round = rounds
                .at(key.name(), read.entry.invoked as usize)
                .filter(|it| it.note.reads == kind);
            let Some(round) = round else { continue };
            if kind != RoundKind::Local || !rounds.lacks_local_reads(&round.note.keyspace) {
                reads.entry(round.lines.start).or_insert((round, Vec::new())).1.push(read);
            }
        }
        let observe = |(round, reads)| Observation { round, copies: Copies::among(reads) };
        reads.into_values().map(observe).collect()
    }
}

impl<'h> Decision<'h> {
    /// Applies the rule. `miss` returns when the earliest miss of a round is due, if it has any.
    pub(crate) fn of<'k>(
        observations: Vec<Observation<'k, 'h>>,
        mut miss: impl FnMut(&Observation<'k, 'h>) -> Option<u64>,
    ) -> Option<Decision<'h>> {
        let mut latest = None;
        for observation in observations {
            let status = match miss(&observation) {
                Some(due) if observation.round.began >= due => Status::Violated,
                Some(due) => Status::Pending { due },
                None if observation.copies.held.is_empty() => Status::Unobserved,
                None => Status::Met,
            };
            latest = Some(Decision { status, went_back: false, copies: observation.copies });
            if status == Status::Violated {
                break;
            }
        }
        latest
    }

    /// Applies the rule to each node's reads. `miss` returns when the miss of a read is due.
    pub(crate) fn of_each_node(
        key: &Key<'h>,
        kind: RoundKind,
        mut miss: impl FnMut(&Act<'h>, &RecordedRound) -> Option<u64>,
    ) -> Option<Decision<'h>> {
        let mut complete = BTreeSet::new();
        let mut went_back = false;
        let decision =
            Decision::of(Observation::all(key, kind), |Observation { round, copies }| {
                let misses = copies.held.iter().filter_map(|copy| {
                    let due = miss(copy, round);
                    if due.is_none() {
                        complete.insert(copy.node());
                    }
                    // A value that an indeterminate update has just added is no step back.
                    went_back |= due == Some(round.note.due) && complete.contains(copy.node());
                    due
                });
                misses.min()
            })?;
        Some(Decision { went_back, ..decision })
    }

    /// Applies the rule to reads of which only the reply matters, because all updates precede them.
    pub(crate) fn of_replies(
        key: &Key<'h>,
        kind: RoundKind,
        is_miss: impl Fn(&Act<'h>) -> bool,
    ) -> Option<Decision<'h>> {
        let mut known = HashMap::new();
        Decision::of_each_node(key, kind, |read, round| {
            known.entry(read.entry.reply).or_insert_with(|| is_miss(read)).then_some(round.note.due)
        })
    }

    /// Returns the decisions on local and on ordinary reads. In a history without rounds, the last read
    /// of each replica decides.
    pub(crate) fn all(key: &Key<'h>, is_miss: impl Fn(&Act<'h>) -> bool) -> Vec<Decision<'h>> {
        let decisions =
            OF_KEYS.iter().filter_map(|kind| Decision::of_replies(key, *kind, &is_miss));
        let decisions: Vec<_> = decisions.collect();
        if decisions.is_empty() { vec![Decision::by_last_reads(key)] } else { decisions }
    }

    pub(crate) fn by_last_reads(key: &Key<'h>) -> Decision<'h> {
        Decision { status: Status::Met, went_back: false, copies: Copies::of(key) }
    }

    pub(crate) fn is_pending(&self) -> bool {
        matches!(self.status, Status::Pending { .. })
    }

    /// Returns the result for a key on which `decisions` show no violation. The first of them needs
    /// answers from this many `replicas`.
    pub(crate) fn without_violation(
        key: &Key<'_>,
        decisions: &[Self],
        replicas: Option<usize>,
    ) -> KeyResult {
        if decisions.iter().any(Decision::is_pending) {
            return Decision::not_due();
        }
        decisions[0].copies.lack(key, replicas).map_or(KeyResult::Kept, KeyResult::Open)
    }

    pub(crate) fn not_due() -> KeyResult {
        let why = "its final reads ended before a missing update was due";
        KeyResult::Open(Reason::FinalReadsCutShort.because(why))
    }
}

/// Returns the obligation of each of `keys` on which `decide` has a decision.
pub(crate) fn obligations<'h>(
    keys: &[Key<'h>],
    decide: impl Fn(&Key<'h>) -> Option<Decision<'h>>,
) -> Vec<Obligation> {
    let obligation = |key: &Key<'h>| {
        let Decision { status, went_back, .. } = decide(key)?;
        Some(Obligation { key: key.name().to_owned(), status, went_back })
    };
    keys.iter().filter_map(obligation).collect()
}
