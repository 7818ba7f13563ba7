//! Validates `known-failures`, a suite's list of expected violations that do not fail a CI job. Only suites are
//! checked, not plans, because a plan from `shrink` or `explore` may lack the workload that an entry names.

use std::collections::BTreeSet;

use checker::Budget;
use itertools::Itertools as _;
use results::known::KnownFailure;
use workloads::WorkloadSpec;

use super::{Suite, ValidationError, ValidationResult, yaml_path};

/// The checks that the harness runs for any workload. `allow-unknown` may name them, since they can be inconclusive.
const HARNESS_CHECKERS: [&str; 7] =
    ["activity", "evidence", "faults", "quiescence", "reaping", "recovery", "scaling"];

/// The prefix that `schism up` adds to workload keyspaces. It thus appears in the entries that `schism up` suggests.
pub const KEYSPACE_PREFIX: &str = "workload-";

/// Strips [`KEYSPACE_PREFIX`] from an entry's keyspace if the suite has that keyspace only without the prefix.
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
        let require = |key, noun: &str, names: &[String], choices: BTreeSet<&str>| {
            names.iter().find(|name| !choices.contains(name.as_str())).map_or(Ok(()), |name| {
                Err(error_at(key, format!("no {noun} of this suite is called `{name}`"))
                    .help(format!("there are: {}", choices.iter().join(", "))))
            })
        };
        let keyspaces = workloads().map(WorkloadSpec::keyspace).collect();
        require("keyspace", "keyspace", entry.keyspace.as_slice(), keyspaces)?;
        let checkers =
            workloads().flat_map(|spec| spec.checkers(suite.cluster.nodes, &Budget::default()));
        let checkers = checkers.map(|checker| checker.name()).chain(HARNESS_CHECKERS).collect();
        require("allow-unknown", "checker", &entry.allow_unknown, checkers)?;
    }
    Ok(())
}

/// Validates the entries of a `crash-points` test that runs plain commands, and so has no history with anomalies.
pub fn validate_without_server(entries: &[KnownFailure]) -> ValidationResult {
    for (index, entry) in entries.iter().enumerate() {
        let error_at = |key: &str, message: &str| {
            ValidationError::at(yaml_path!["known-failures", index, key], message)
        };
        if !entry.is_cause() {
            let message = "a test without a server has no anomalies; list a `cause`";
            return Err(error_at("anomaly", message));
        }
        entry.validate(false).map_err(|error| error_at(error.key, &error.message))?;
    }
    Ok(())
}
