//! Evaluates the [`Obligations`] of the checkers of single keys, for the harness.

use super::{convergence, lost_writes, resurrection, set_full};
use crate::history::History;
use crate::notes::RoundKind;
use crate::verdict::obligation::{Obligation, Obligations, Requirement};

impl Obligations {
    /// Whether the rounds of this `kind` observe them.
    #[doc(hidden)]
    pub fn are_observed_by(&self, kind: RoundKind) -> bool {
        match self.requirement {
            Requirement::Writes(_) | Requirement::Removals(_) => {
                matches!(kind, RoundKind::Local | RoundKind::Ordinary)
            }
            Requirement::EqualCopies => kind == RoundKind::Local,
            Requirement::Elements { .. } => set_full::ROUND_KINDS.contains(&kind),
        }
    }

    /// Returns the obligation of each key that the rounds of this `kind` have read.
    #[doc(hidden)]
    pub fn evaluate(&self, history: &History, kind: RoundKind) -> Vec<Obligation> {
        let keyspace = &self.keyspace;
        match self.requirement {
            _ if !self.are_observed_by(kind) => Vec::new(),
            Requirement::Writes(conflicts) => {
                lost_writes::evaluate(history, keyspace, conflicts, kind)
            }
            Requirement::Removals(conflicts) => {
                resurrection::evaluate(history, keyspace, conflicts, kind)
            }
            Requirement::EqualCopies => convergence::evaluate(history, keyspace),
            Requirement::Elements { is_inserted } => {
                set_full::evaluate(history, keyspace, is_inserted, kind)
            }
        }
    }
}
