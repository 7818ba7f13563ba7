//! Lists what the verdict on a run does not cover.
//!
//! The entries come from `limits` notes and from the evidence of faults.

use std::collections::BTreeMap;

use checker::notes::{Fault, Limits, RunNote as _};
use checker::{Event, FaultWindow, History};
use itertools::Itertools as _;

/// Returns the entries in the order of the history, without duplicates.
pub(crate) fn list(history: &History) -> Vec<String> {
    let recorded = history.nemesis().iter().filter_map(entries).flatten();
    ineffective_faults(history).into_iter().chain(recorded).unique().collect()
}

fn entries(event: &Event) -> Option<Vec<String>> {
    if let Some(limits) = Limits::from_event(event) {
        return Some(limits.not_checked);
    }
    let list = Fault::from_event(event)?.evidence?.remove(FaultWindow::NOT_CHECKED)?;
    serde_json::from_value(list).ok()
}

fn ineffective_faults(history: &History) -> Vec<String> {
    let mut kinds = BTreeMap::<String, (usize, usize)>::new();
    for fault in history.faults() {
        let (ineffective, all) = kinds.entry(fault.kind.clone()).or_default();
        *ineffective += usize::from(!fault.took_effect);
        *all += 1;
    }
    let kinds = kinds.into_iter().filter(|(_, (ineffective, _))| *ineffective > 0);
    kinds
        .map(|(kind, (some, all))| format!("{kind}: {some} of {all} left no evidence of an effect"))
        .collect()
}
