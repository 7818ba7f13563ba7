//! Checks that the cluster grew or shrank with its load at all.
//!
//! A run in which the number of members stays the same does not show whether the store keeps its promises
//! while it scales. The nemesis records each decision with its reason and the load. One that changes the
//! members has the number of the `join` or `leave` that carries it out:
//!
//! ```text
//! info scale {"decision":"grow","reason":"…, above 100","load":{"members":4,…},"fault":7}
//! ```
//!
//! If a suite asks for scaling and no change took effect, the run is `Unknown`. It is never a violation by
//! the store.

use std::collections::BTreeSet;

use crate::finding::{Checker, Finding};
use crate::gaps::reason::Reason;
use crate::histories::prose::count;
use crate::history::History;
use crate::notes::{Scale, ScaleDecision};

/// Checks that the cluster grew or shrank.
#[derive(Clone, Copy, Debug, Default)]
pub struct Scaling;

impl Checker for Scaling {
    fn name(&self) -> &'static str {
        "scaling"
    }

    fn check(&self, history: &History) -> Finding {
        let faults = history.faults();
        let changed: BTreeSet<u64> =
            faults.iter().filter(|fault| fault.took_effect).map(|fault| fault.fault).collect();
        let (mut joined, mut left) = (0, 0);
        for note in history.notes_of::<Scale>() {
            if note.fault.is_some_and(|fault| changed.contains(&fault)) {
                let is_growth = note.decision == ScaleDecision::Grow;
                *(if is_growth { &mut joined } else { &mut left }) += 1;
            }
        }
        let result = if joined + left == 0 {
            Reason::NotExercised.unknown("the cluster neither grew nor shrank")
        } else {
            let (joined, left) = (count(joined, "time"), count(left, "time"));
            Ok(format!("the cluster grew {joined} and shrank {left}"))
        };
        Finding::of(self.name(), result)
    }
}
