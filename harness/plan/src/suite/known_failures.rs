//! Validates `known-failures`, a suite's list of expected violations that do not fail a CI job. The copy in a saved
//! plan is not validated, because `schism shrink` or `schism explore` may have removed a workload that an entry names.

use std::collections::BTreeSet;

use checker::Budget;
use itertools::Itertools as _;
use results::known::KnownFailure;
use workloads::WorkloadSpec;

use super::{Suite, ValidationError, ValidationResult, yaml_path};

/// The checkers that run for any workload. An entry may list them in `allow-unknown`, to accept their unknown verdicts.
const HARNESS_CHECKERS: [&str; 7] =
    ["activity", "evidence", "faults", "quiescence", "reaping", "recovery", "scaling"];

/// The prefix that an interactive session (`schism up`) adds to the keyspace (key prefix) of each workload.
pub const KEYSPACE_PREFIX: &str = "workload-";

/// Makes entries that were copied from the output of `schism up` work in normal runs, by removing [`KEYSPACE_PREFIX`].
pub(super) fn strip_keyspace_prefixes(suite: &mut Suite) {
    let exists = |name: &str| suite.workloads.iter().any(|entry| entry.workload.keyspace() == name);
    for name in suite.known_failures.iter_mut().filter_map(|entry| entry.keyspace.as_mut()) {
        if !exists(name) && name.strip_prefix(KEYSPACE_PREFIX).is_some_and(exists) {
            name.replace_range(..KEYSPACE_PREFIX.len(), "");
        }
    }
}

pub(crate) fn validate(suite: &Suite) -> ValidationResult {
    let workloads =
        || suite.workloads.iter().chain(&suite.explore_workloads).map(|entry| &entry.workload);
    for (index, entry) in suite.known_failures.iter().enumerate() {
        let error_at = |key: &str, message: String| {
            ValidationError::at(yaml_path!["known-failures", index, key], message)
        };
        let has_custom_checkers = workloads().any(|spec| {
            matches!(spec, WorkloadSpec::Registered(_)) || !spec.checker_commands().is_empty()
        });
        entry.validate(has_custom_checkers).map_err(|error| error_at(error.key, error.message))?;
        if suite.known_failures[..index].contains(entry) {
            return Err(error_at("reason", "this entry is listed twice".to_owned()));
        }
        let require_known = |key, noun: &str, names: &[String], choices: BTreeSet<&str>| {
            names.iter().find(|name| !choices.contains(name.as_str())).map_or(Ok(()), |name| {
                Err(error_at(key, format!("no {noun} of this suite is called `{name}`"))
                    .help(format!("there are: {}", choices.iter().join(", "))))
            })
        };
        let keyspaces = workloads().map(WorkloadSpec::keyspace).collect();
        require_known("keyspace", "keyspace", entry.keyspace.as_slice(), keyspaces)?;
        let checkers =
            workloads().flat_map(|spec| spec.checkers(suite.cluster.nodes, &Budget::default()));
        let checkers = checkers.map(|checker| checker.name()).chain(HARNESS_CHECKERS).collect();
        require_known("allow-unknown", "checker", &entry.allow_unknown, checkers)?;
    }
    Ok(())
}

/// Validates the entries for a `schism crash-points` test that crashes plain commands instead of a server. Such a test
/// has no clients, and so no anomalies. Each entry must name a `cause`: why a crash left bad files.
pub fn validate_without_server(entries: &[KnownFailure]) -> ValidationResult {
    for (index, entry) in entries.iter().enumerate() {
        let error_at = |key: &str, message: &str| {
            ValidationError::at(yaml_path!["known-failures", index, key], message)
        };
        if !entry.is_cause() {
            let message = "a test without a server has no anomalies; list a `cause`";
            return Err(error_at("anomaly", message));
        }
        let has_custom_checkers = false;
        entry.validate(has_custom_checkers).map_err(|error| error_at(error.key, &error.message))?;
    }
    Ok(())
}
