//! Tells the notes of schism's harness from the events of another tool's nemesis.
//!
//! To schism, `crash` is a node that exited by itself; to Jepsen it may be a planned fault. A history
//! that schism did not record therefore gets a colon before such names, and no reader of notes finds
//! them. `begin` and `end` are exempt, because users may record faults with them.

use crate::event::{Event, Function, Value};

/// The names of the notes that checkers and reports read.
const NAMES: &[&str] = &[
    "arrivals",
    "assertions",
    "corrupt-value",
    "crash",
    "failover",
    "followers",
    "leaders",
    "limits",
    "marks",
    "phase",
    "probe",
    "quiesce",
    "reaped",
    "scale",
    "starved",
    "unserved",
];

/// Whether `event` identifies a run of any release. Every run has the phase `warm-up`, unless a node
/// crashes before it; the others identify excerpts.
pub(super) fn identifies_run(event: &Event) -> bool {
    let Value::Note(note) = &event.value else { return false };
    match event.f.name() {
        "phase" => note.get("phase").is_some_and(|name| {
            matches!(name.as_str(), Some("warm-up" | "faults" | "final reads"))
        }),
        "crash" => ["node", "status", "last words"].iter().all(|field| note.contains_key(*field)),
        "quiesce" => note.contains_key("at rest"),
        _ => false,
    }
}

/// Renames an event of a foreign nemesis if it has the name of a note.
pub(super) fn escape(event: &mut Event) {
    if NAMES.contains(&event.f.name()) {
        event.f = Function::Other(format!(":{}", event.f));
    }
}
