//! Tells the notes of schism's harness from the events of another tool's nemesis.
//!
//! To schism, `crash` is a node that exited by itself; to Jepsen it may be a planned fault. A history
//! that schism did not record therefore gets a colon before such names, and no reader of notes finds
//! them. `begin` and `end` are exempt, because users may record faults with them.

use super::{Crash, DECISIVE, INFORMATIVE, Phase, Quiesce, RunNote};
use crate::event::{Event, Function, Value};

/// Whether `event` identifies a run of any release. Every run has the phase `warm-up`, unless a node
/// crashes before it; the others identify excerpts.
pub(crate) fn identifies_run(event: &Event) -> bool {
    let Value::Note(note) = &event.value else { return false };
    match event.f.name() {
        Phase::NAME => Phase::from_event(event).is_some_and(|phase| {
            matches!(&*phase.name, Phase::WARM_UP | Phase::FAULTS | Phase::FINAL_READS)
        }),
        Crash::NAME => Crash::default().to_fields().keys().all(|field| note.contains_key(field)),
        Quiesce::NAME => Quiesce::from_event(event).is_some(),
        _ => false,
    }
}

/// Renames an event of a foreign nemesis if it has the name of a note.
pub(crate) fn escape(event: &mut Event) {
    let name = event.f.name();
    if DECISIVE.iter().any(|kind| kind.name == name) || INFORMATIVE.contains(&name) {
        event.f = Function::Other(format!(":{}", event.f));
    }
}
