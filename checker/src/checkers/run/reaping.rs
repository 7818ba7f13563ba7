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

use crate::event::{Function, Note, Process, Value};
use crate::finding::{Checker, Finding, Verdict};
use crate::histories::prose::count;
use crate::history::History;

/// Checks that tombstones were reaped.
#[derive(Clone, Copy, Debug, Default)]
pub struct Reaping;

impl Checker for Reaping {
    fn name(&self) -> &'static str {
        "reaping"
    }

    fn check(&self, history: &History) -> Finding {
        let (verdict, summary) = match noted(history).map(reaped) {
            None => (Verdict::Unknown, "tombstone reaping was not observed".to_owned()),
            Some(0) => (Verdict::Unknown, "no tombstone was reaped".to_owned()),
            Some(reaped) => (Verdict::Valid, format!("{} reaped", count(reaped, "tombstone"))),
        };
        Finding::new(self.name(), verdict, summary)
    }
}

/// Returns the last `reaped` note of the nemesis.
fn noted(history: &History) -> Option<&Note> {
    history.nemesis().iter().rev().find_map(|event| {
        match (&event.process, &event.f, &event.value) {
            (Process::Nemesis, Function::Other(f), Value::Note(note)) if f == "reaped" => {
                Some(note)
            }
            _ => None,
        }
    })
}

/// Returns how many tombstones all nodes together have reaped.
fn reaped(note: &Note) -> usize {
    let nodes = note.get("tombstones").and_then(serde_json::Value::as_object);
    let counts = nodes.into_iter().flat_map(|nodes| nodes.values());
    let counts = counts.filter_map(|count| usize::try_from(count.as_u64()?).ok());
    counts.fold(0, usize::saturating_add)
}
