//! Lists what the verdict on a run does not cover.
//!
//! Any event of the nemesis may add entries, under the key `not checked` of its value or evidence.

use std::collections::BTreeMap;

use checker::{History, Value};

use crate::text::display_name;

pub(crate) const KEY: &str = "not checked";

/// Returns the entries in the order of the history, without duplicates.
pub(crate) fn list(history: &History) -> Vec<String> {
    let mut entries = ineffective_faults(history);
    for event in history.nemesis() {
        let Value::Note(note) = &event.value else { continue };
        let lists = [note.get(KEY), note.get("evidence").and_then(|it| it.get(KEY))];
        let texts = lists.into_iter().filter_map(|it| it?.as_array()).flatten();
        for text in texts.filter_map(|it| it.as_str()) {
            if !entries.iter().any(|known| known == text) {
                entries.push(text.to_owned());
            }
        }
    }
    entries
}

fn ineffective_faults(history: &History) -> Vec<String> {
    let mut kinds = BTreeMap::<String, (usize, usize)>::new();
    for fault in history.faults() {
        let (ineffective, all) =
            kinds.entry(display_name::fault(&fault.kind).to_owned()).or_default();
        *ineffective += usize::from(!fault.bit);
        *all += 1;
    }
    let kinds = kinds.into_iter().filter(|(_, (ineffective, _))| *ineffective > 0);
    kinds
        .map(|(kind, (some, all))| format!("{kind}: {some} of {all} left no evidence of an effect"))
        .collect()
}
