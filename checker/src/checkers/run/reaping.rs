//! Checks that tombstones were reaped at all.
//!
//! A store that keeps every tombstone for ever never resurrects a value, so a run without any
//! reaped tombstone does not show whether they are reaped too early. When the replicas are at rest,
//! the nemesis records how many tombstones each node has reaped since its last start:
//!
//! ```text
//! info reaped {"tombstones":{"n1":12,"n2":0,"n3":9}}
//! ```
//!
//! If a suite asks for reaping and none happened, the run is `Unknown`. It is never a violation by
//! the store.

use crate::finding::{Checker, Finding};
use crate::gaps::reason::Reason;
use crate::histories::prose::count;
use crate::history::History;
use crate::notes::Reaped;

/// Checks that tombstones were reaped.
#[derive(Clone, Copy, Debug, Default)]
pub struct Reaping;

impl Checker for Reaping {
    fn name(&self) -> &'static str {
        "reaping"
    }

    fn check(&self, history: &History) -> Finding {
        let result = match reaped(history) {
            None => Reason::Interrupted.unknown("tombstone reaping was not observed"),
            Some(0) => Reason::NotExercised.unknown("no tombstone was reaped"),
            Some(reaped) => Ok(format!("{} reaped", count(reaped, "tombstone"))),
        };
        Finding::of(self.name(), result)
    }
}

/// Returns how many tombstones all nodes together have reaped, by the last note.
fn reaped(history: &History) -> Option<usize> {
    let Reaped { tombstones } = history.notes_of().next_back()?;
    Some(tombstones.into_values().fold(0, u64::saturating_add) as usize)
}
