//! What the history says of a fault, besides its evidence.

use checker::Note;
use serde_json::json;

use crate::plan::schedule::PlannedFault;

/// Returns the last state of a node that did not come back in time.
pub(super) fn given_up(standing: Option<&Result<u64, String>>) -> String {
    match standing {
        Some(Ok(0)) => {
            "not within `timeouts.startup` after all faults healed: its copy is behind".to_owned()
        }
        Some(Ok(replicas)) => format!(
            "not within `timeouts.startup` after all faults healed: {replicas} replicas left"
        ),
        Some(Err(why)) => format!("never: it does not answer: {why}"),
        None => "never: its state is unknown".to_owned(),
    }
}

/// Returns the fields that every event of a fault has.
pub(super) fn describe(fault: &PlannedFault) -> Note {
    let mut note = Note::from([
        ("fault".to_owned(), json!(fault.fault)),
        ("kind".to_owned(), json!(fault.act.kind())),
        ("entry".to_owned(), json!(fault.spec)),
        ("nodes".to_owned(), json!(fault.act.nodes())),
        ("description".to_owned(), json!(fault.act.to_string())),
    ]);
    if let Some(sides) = fault.act.sides() {
        note.insert("sides".to_owned(), json!(sides));
    }
    note
}

/// Describes a fault before its injection. If it follows the leader, its planned nodes are only placeholders.
pub(super) fn describe_request(fault: &PlannedFault) -> Note {
    let mut note = describe(fault);
    if fault.leader.is_some() {
        note.remove("sides");
        note.insert("nodes".to_owned(), json!([]));
        note.insert("description".to_owned(), json!("of nodes that depend on the leader"));
    }
    note
}
