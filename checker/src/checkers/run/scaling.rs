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

use crate::event::{Function, Note, Process, Value};
use crate::finding::{Checker, Finding, Verdict};
use crate::histories::prose::count;
use crate::history::History;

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
            faults.iter().filter(|fault| fault.bit).map(|fault| fault.fault).collect();
        let (mut joined, mut left) = (0, 0);
        for note in decisions(history) {
            let fault = note.get("fault").and_then(serde_json::Value::as_u64);
            if fault.is_some_and(|fault| changed.contains(&fault)) {
                let is_growth = note.get("decision").is_some_and(|it| it == "grow");
                *(if is_growth { &mut joined } else { &mut left }) += 1;
            }
        }
        let (verdict, summary) = if joined + left == 0 {
            (Verdict::Unknown, "the cluster neither grew nor shrank".to_owned())
        } else {
            let (joined, left) = (count(joined, "time"), count(left, "time"));
            (Verdict::Valid, format!("the cluster grew {joined} and shrank {left}"))
        };
        Finding::new(self.name(), verdict, summary)
    }
}

/// Returns every decision that the nemesis recorded.
fn decisions(history: &History) -> impl Iterator<Item = &Note> {
    history.nemesis().iter().filter_map(|event| match (&event.process, &event.f, &event.value) {
        (Process::Nemesis, Function::Other(f), Value::Note(note)) if f == "scale" => Some(note),
        _ => None,
    })
}
