//! Groups equal failures, so that a frequent bug does not push a rare one out of a report.

use std::collections::{BTreeSet, HashMap};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use checker::{Crashes, Finding};
use itertools::Itertools as _;
use serde::Serialize;

use super::{Report, Run, Status};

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
            // Errors have no fingerprint, and neither have the runs of earlier releases.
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
        }
        let entries = self.groups().into_iter().map(|Group { first, others }| Entry {
            suite: first.subject(),
            status: first.status,
            message: &first.message,
            repeat: &first.repeat,
            runs: [first].into_iter().chain(others).map(Run::name).collect(),
        });
        entries.collect_vec()
    }
}

/// Hashes what `findings` report, apart from how often and where. Builds that hash differently only group less.
pub(super) fn fingerprint(findings: &[Finding]) -> String {
    let mut symptoms = BTreeSet::new();
    for finding in findings {
        let checker = (&finding.checker, &finding.keyspace);
        if finding.anomalies.is_empty() {
            symptoms.insert((checker, "", without_digits(&finding.summary)));
        }
        for anomaly in &finding.anomalies {
            // Only their text tells assertions and failed commands apart.
            let text = if anomaly.witness.len() <= 1 { &anomaly.because } else { "" };
            let signature = Crashes::signature(text).unwrap_or_else(|| without_digits(text));
            symptoms.insert((checker, &anomaly.name, signature));
        }
    }
    format!("{:016x}", BuildHasherDefault::<DefaultHasher>::new().hash_one(symptoms))
}

fn without_digits(text: &str) -> String {
    text.replace(|letter: char| letter.is_ascii_digit(), "")
}
