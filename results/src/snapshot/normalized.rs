//! The findings of a run in a versioned form for snapshot tests.
//!
//! It holds only identifiers that no release changes, sorted and without duplicates. Sentences, counts, keys,
//! operations and times are left out, because they differ between releases or between runs of one seed.

use std::collections::{BTreeMap, BTreeSet};

use checker::migration::original_anomaly_name;
use checker::{Finding, Verdict};
use serde::Serialize;

/// Checkers that ask whether a run was a meaningful test, and not whether the database is correct.
const SELF_CHECKS: [&str; 7] =
    ["activity", "evidence", "faults", "quiescence", "reaping", "scaling", "starvation"];

/// Whether the harness checked itself and passed. Brief outputs leave such findings out.
pub(crate) fn is_passed_self_check(finding: &Finding) -> bool {
    finding.verdict() == Verdict::Valid && SELF_CHECKS.contains(&finding.checker.as_str())
}

/// Returns `keyspace/checker`, or `checker` for all keys.
pub(crate) fn qualified_name(finding: &Finding) -> String {
    itertools::join(finding.keyspace.iter().chain([&finding.checker]), "/")
}

/// The verdict of each checker, and the names of the anomalies that it found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct NormalizedFindings {
    version: u32,
    verdict: Verdict,
    /// By `keyspace/checker`, or by `checker` for all keys.
    checkers: BTreeMap<String, Verdict>,
    anomalies: BTreeSet<String>,
}

impl NormalizedFindings {
    /// Returns version 1 of the form. Version 2 is a [`Snapshot`](crate::Snapshot).
    pub fn v1(findings: &[Finding]) -> NormalizedFindings {
        let verdict = Verdict::worst(findings.iter().map(Finding::verdict));
        // Self-checks depend on the machine's load, so they appear only where they decide the verdict.
        let is_included = |it: &&Finding| {
            !is_passed_self_check(it)
                && (it.verdict() == verdict || !SELF_CHECKS.contains(&&*it.checker))
        };
        let mut checkers = BTreeMap::new();
        for finding in findings.iter().filter(is_included) {
            let worst = checkers.entry(qualified_name(finding)).or_insert(Verdict::Valid);
            *worst = finding.verdict().max(*worst);
        }
        let anomalies = findings
            .iter()
            .flat_map(|it| &it.anomalies)
            .map(|it| original_anomaly_name(&it.name).to_owned());
        NormalizedFindings { version: 1, verdict, checkers, anomalies: anomalies.collect() }
    }

    /// Keeps only these anomalies. On a live cluster, timing decides which others accompany them.
    #[must_use]
    pub fn only_anomalies(mut self, names: &[&str]) -> NormalizedFindings {
        self.anomalies.retain(|name| names.iter().any(|it| original_anomaly_name(it) == name));
        self
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn normalize(findings: Value) -> Value {
        json!(NormalizedFindings::v1(&serde_json::from_value::<Vec<Finding>>(findings).unwrap()))
    }

    #[test]
    fn version_1_has_only_identifiers_and_the_worst_verdict_of_each_checker() {
        let anomaly =
            |key| json!({"name": "stale read", "key": key, "counterexample": [], "because": key});
        let findings = json!([
            {"checker": "stale-reads", "keyspace": "a", "verdict": "invalid", "summary": "2 of 9",
             "anomalies": [anomaly("a:1"), anomaly("a:2")]},
            {"checker": "stale-reads", "keyspace": "a", "verdict": "valid", "summary": ""},
            {"checker": "crashes", "verdict": "valid", "summary": ""},
            {"checker": "starvation", "verdict": "unknown", "summary": ""},
        ]);
        let checkers = json!({"a/stale-reads": "invalid", "crashes": "valid"});
        assert_eq!(
            normalize(findings),
            json!({"version": 1, "verdict": "invalid", "checkers": checkers, "anomalies": ["stale read"]})
        );
    }

    #[test]
    fn selecting_anomalies_adds_none() {
        let anomalies = ["a", "b"].map(String::from).into();
        let findings = NormalizedFindings { anomalies, ..NormalizedFindings::v1(&[]) };
        assert_eq!(json!(findings.only_anomalies(&["b", "c"]))["anomalies"], json!(["b"]));
    }

    #[test]
    fn a_self_check_appears_if_it_decides_the_verdict() {
        let checkers = |verdict| {
            normalize(json!([{"checker": "faults", "verdict": verdict, "summary": ""}]))["checkers"]
                .take()
        };
        assert_eq!(checkers("valid"), json!({}));
        assert_eq!(checkers("unknown"), json!({"faults": "unknown"}));
    }
}
