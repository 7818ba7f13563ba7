//! Upgrades `explore.json`, the saved state of `schism explore`. Format 2 added optional fields; 3 renamed faults. A
//! *symptom* is one kind of failure in a run. A bug's *fingerprint* is a hash of its first symptom.

use std::path::Path;

use anyhow::Result;
use batch::read_plan;
use checker::migration::{FAULTS as RENAMED_FAULTS, objects, rename_value};
use checker::{Anomaly, Finding};
use results::explore::{Bug, BugSymptom};
use results::{RunDirectory, Symptom};
use serde_json::Value;

use crate::explore::target_name_for_bugs;

/// Renames the faults in a state of format 1 or 2, and in `base`, the saved state from which that search started.
pub(crate) fn migrate(state: &mut Value) -> Result<()> {
    // `space` holds the faults and suites from which the search draws its runs.
    rename_value(state.pointer_mut("/space/faults"), RENAMED_FAULTS);
    let suites = state.pointer_mut("/space/suites").and_then(Value::as_array_mut);
    for suite in suites.into_iter().flatten() {
        let mut document = serde_yaml::to_value(&*suite)?;
        plan::migration::migrate_suite(&mut document);
        *suite = serde_json::to_value(document)?;
    }
    // Each coverage point (*mark*) has a list of JSON objects (*recipes*): earlier runs' choices, which name faults.
    let marks = state.pointer_mut("/corpus/marks").and_then(Value::as_object_mut);
    for mark in marks.into_iter().flat_map(|map| map.values_mut()) {
        for option in objects(mark.get_mut("recipes")).flat_map(|recipe| recipe.values_mut()) {
            if let Value::String(label) = option {
                *label = results::migration::option_label(label);
            }
        }
    }
    state.get_mut("base").map_or(Ok(()), migrate)
}

/// Older states lack `first_run`, the symptoms of a bug's first failing run. Recomputes it from the runs in `runs_dir`.
pub(crate) fn add_first_run_symptoms(bugs: &mut [Bug], runs_dir: &Path) {
    for bug in bugs.iter_mut().filter(|bug| bug.first_run.is_empty()) {
        recompute_symptoms(bug, &runs_dir.join(&bug.directory));
    }
}

/// Recomputes the bug's symptoms and fingerprint. If its run was deleted, uses the saved explanation, `bug.because`.
fn recompute_symptoms(bug: &mut Bug, run_path: &Path) {
    let run = RunDirectory::open(run_path).ok();
    let history = run.as_ref().and_then(|run| results::load_history(&run.history()).ok());
    let plan = run.as_ref().and_then(|run| read_plan(&run.plan()).ok());
    let target_name = plan.map(|plan| target_name_for_bugs(&plan));
    let saved = run.and_then(|run| results::load_findings(&run).ok()).unwrap_or_default();
    let mut anomalies = saved.into_iter().flat_map(|finding| finding.anomalies);
    let anomaly = anomalies.find(|anomaly| anomaly.because == bug.because).unwrap_or_else(|| {
        let (key, operations) = (None, Vec::new());
        Anomaly::named(bug.anomaly.clone(), key, operations, bug.because.clone())
    });
    let findings = [Finding::new(&bug.checker, /* summary */ "").with_anomalies(vec![anomaly])];
    let symptoms = Symptom::all(&findings, history.as_ref(), /* known failures */ None);
    bug.first_run = BugSymptom::all(&target_name.unwrap_or_default(), &symptoms, &findings);
    // `bug.symptoms` maps fingerprints to names. Move the first symptom's name to its new fingerprint.
    let name = bug.symptoms.remove(&bug.fingerprint).unwrap_or_default();
    bug.fingerprint.clone_from(&bug.first_run[0].fingerprint);
    bug.symptoms.insert(bug.fingerprint.clone(), name);
}
