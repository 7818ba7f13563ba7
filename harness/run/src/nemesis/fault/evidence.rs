//! The evidence of a fault: named measurements of its effect, which are recorded in the history when the fault ends.
//!
//! The checker uses them to decide whether the fault had any effect, and the report shows how strong it was. Only
//! observations count: sending a signal is no evidence, but the process's wait status is.

use std::collections::BTreeMap;
use std::time::Duration;

use checker::{FaultWindow, Note};
use serde::Serialize;
use serde_json::{Value, json};

/// The value of a measurement that could not be taken, because the node was not running.
pub const NOT_RUNNING: &str = "not running";

/// The measurements of a fault. The default has none, and shows no effect.
#[derive(Debug, Default)]
pub struct Evidence {
    notes: Note, // The measurements, as JSON values by name.
    is_effective: bool,
}

impl Evidence {
    /// The name of the measurement that says how a node reacted when it was started on corrupted files.
    pub const ON_CORRUPTED_DISK: &str = "on the corrupted disk";

    /// Returns evidence with one measurement, which proves that the fault took effect.
    pub fn effect(name: &str, value: impl Into<Value>) -> Evidence {
        Evidence { is_effective: true, ..Evidence::default() }.with(name, value)
    }

    /// Adds a measurement for the report. It does not count as an effect.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<Value>) -> Evidence {
        self.note(name, value.into());
        self
    }

    /// Adds the measurements of `later`, replacing those with the same name. The result shows an effect if either did.
    pub fn merge(&mut self, later: Evidence) {
        self.notes.extend(later.notes);
        self.is_effective |= later.is_effective;
    }

    /// Records a measurement. Replaces an earlier one with the same name.
    pub fn note(&mut self, name: &str, value: impl Serialize) {
        self.notes.insert(name.to_owned(), json!(value));
    }

    /// Records a map from node names to values under `name`. If there is only one node, records just its value.
    pub fn note_each<T: Serialize>(&mut self, name: &str, by_node: &BTreeMap<String, T>) {
        let single = if by_node.len() == 1 { by_node.values().next() } else { None };
        self.notes.insert(name.to_owned(), single.map_or_else(|| json!(by_node), |it| json!(it)));
    }

    /// Adds a sentence to the report's list of things that the run could not check, unless it is already listed.
    pub fn note_unchecked(&mut self, sentence: &str) {
        let list =
            self.notes.entry(FaultWindow::NOT_CHECKED.to_owned()).or_insert_with(|| json!([]));
        if let Some(list) = list.as_array_mut().filter(|list| !list.contains(&json!(sentence))) {
            list.push(json!(sentence));
        }
    }

    /// Sets whether the measurements show an effect.
    pub fn set_effective(&mut self, is_effective: bool) {
        self.is_effective = is_effective;
    }

    /// Returns all measurements, as JSON values by name.
    pub fn notes(&self) -> &Note {
        &self.notes
    }

    /// Returns whether the measurements show an effect.
    pub fn shows_effect(&self) -> bool {
        self.is_effective
    }
}

/// Converts a duration to a JSON number of milliseconds, as the history stores it.
pub fn millis(duration: Duration) -> Value {
    json!(crate::millis(duration))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_alone_is_not_named_twice() {
        let mut evidence = Evidence::default();
        let by_node = |nodes: &[&str]| nodes.iter().map(|node| ((*node).to_owned(), "T")).collect();
        evidence.note_each("one", &by_node(&["n1"]));
        evidence.note_each("two", &by_node(&["n1", "n2"]));
        assert_eq!(json!(evidence.notes()), json!({ "one": "T", "two": { "n1": "T", "n2": "T" } }));
    }
}
