//! Groups equal failures, so that a frequent bug does not push a rare one out of a report.

use std::collections::{BTreeSet, HashMap};

use checker::{Finding, Signature};
use itertools::Itertools as _;
use serde::Serialize;

use super::{Report, Run, Status};
use crate::run::symptom::Symptom;

/// Largest number of a group's further runs that are named.
const NAMED_MAX: usize = 20;

/// Runs of one suite that failed in the same way.
pub(super) struct Group<'r> {
    /// The run that reports show in full.
    pub(super) first: &'r Run,
    pub(super) others: Vec<&'r Run>,
}

impl Group<'_> {
    /// Returns a sentence that names the other runs, if there are any.
    pub(super) fn recurrence(&self) -> Option<String> {
        let count = self.others.len();
        let names = self.others.iter().take(NAMED_MAX).map(|run| run.name()).unique();
        let names = names.chain((count > NAMED_MAX).then(|| "…".to_owned())).join(", ");
        (count > 0).then(|| format!("The same failure in {count} more: {names}."))
    }
}

impl Report {
    /// Returns the groups of failed runs, the worst first.
    pub(super) fn groups(&self) -> Vec<Group<'_>> {
        let mut groups = Vec::<Group<'_>>::new();
        let mut indices = HashMap::new();
        for run in self.runs.iter().filter(|run| !run.status.is_success()) {
            // Errors have no fingerprint.
            let symptom = match &run.fingerprint {
                Some(fingerprint) => fingerprint.clone(),
                None => without_digits(&run.message) + &without_digits(&run.details),
            };
            let key = (run.subject(), run.status.word(), symptom);
            let index = *indices.entry(key).or_insert(groups.len());
            match groups.get_mut(index) {
                Some(group) => group.others.push(run),
                None => groups.push(Group { first: run, others: Vec::new() }),
            }
        }
        groups
    }

    /// Returns the groups of equal failures, as `batch.json` lists them.
    pub fn failures(&self) -> impl Serialize {
        #[derive(Serialize)]
        struct Entry<'r> {
            suite: String,
            status: Status,
            message: &'r str,
            repeat: &'r str,
            runs: Vec<String>,
            anomalies: &'r [Symptom],
            reasons: &'r [String],
        }
        let entries = self.groups().into_iter().map(|Group { first, others }| Entry {
            suite: first.subject(),
            status: first.status,
            message: &first.message,
            repeat: &first.repeat,
            runs: [first].into_iter().chain(others).map(Run::name).collect(),
            anomalies: &first.anomalies,
            reasons: &first.reasons,
        });
        entries.collect_vec()
    }
}

/// Hashes the signatures of a run's failures, and the checkers and reasons of its `findings` without an anomaly.
pub(super) fn fingerprint<'s>(
    signatures: impl Iterator<Item = &'s Signature>,
    findings: &[Finding],
) -> String {
    let others = findings.iter().filter(|it| it.anomalies.is_empty());
    let others = others.map(|it| Signature::new(&it.checker, &it.reasons().iter().join(" ")));
    let all: BTreeSet<_> = signatures.cloned().chain(others).collect();
    all.iter().fold(String::new(), |earlier, it| it.fingerprint(&earlier))
}

fn without_digits(text: &str) -> String {
    text.replace(|letter: char| letter.is_ascii_digit(), "")
}
