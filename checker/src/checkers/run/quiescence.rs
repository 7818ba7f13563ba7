//! Checks that the replicas were at rest before they were read.
//!
//! A replica that was read while hints were still to be delivered, or while a node was down, does
//! not show the final state. The nemesis records once in a run whether all replicas came to rest:
//!
//! ```text
//! info quiesce {"quiescent":true}
//! info quiesce {"quiescent":true,"compared":false}
//! info quiesce {"quiescent":false,"because":"n2 has 3 hints to hand over"}
//! ```
//!
//! If the replicas never came to rest, or this was not recorded, the run is `Unknown`. Other
//! checkers report differences between replicas, but equal ones may be a coincidence.

use crate::finding::{Checker, Finding};
use crate::gaps::reason::Reason;
use crate::history::History;
use crate::notes::Quiesce;

/// Checks that the replicas came to rest before they were read.
#[derive(Clone, Copy, Debug, Default)]
pub struct Quiescence;

impl Checker for Quiescence {
    fn name(&self) -> &'static str {
        "quiescence"
    }

    fn check(&self, history: &History) -> Finding {
        let result = match history.notes_of().next_back() {
            None => Reason::Interrupted.unknown("quiescence was not observed"),
            Some(Quiesce { is_quiescent: true, compared: Some(false), .. }) => {
                Ok("every node was ready at the end; no replicas were compared".to_owned())
            }
            Some(Quiesce { is_quiescent: true, .. }) => {
                Ok("the replicas were quiescent before they were read".to_owned())
            }
            Some(note) => {
                let why = note.because.as_deref().unwrap_or("unknown why");
                Reason::NotConverged.unknown(format!("the replicas did not converge: {why}"))
            }
        };
        Finding::of(self.name(), result).unless_malformed::<Quiesce>(history)
    }
}
