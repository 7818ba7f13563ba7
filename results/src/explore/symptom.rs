//! Which bug a failing run counts as.

use checker::{AnomalyKind, Finding};
use itertools::Itertools as _;
use serde::{Deserialize, Serialize};

use super::Bug;
use crate::Symptom;

/// One way in which a run of an exploration has failed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct BugSymptom {
    /// The hash of its signature and its target.
    pub fingerprint: String,
    /// The anomaly, with its key, nodes and faults.
    #[serde(flatten)]
    pub symptom: Symptom,
    /// The explanation of the anomaly.
    pub because: String,
    /// Whether it is a new bug even beside a known symptom.
    pub(super) is_distinct: bool,
}

impl BugSymptom {
    /// Returns those `symptoms` of a run on the servers `target` that are no known failures. A crash comes first,
    /// because it explains the others. The bundled store has an empty name.
    pub fn all(target: &str, symptoms: &[Symptom], findings: &[Finding]) -> Vec<BugSymptom> {
        let unlisted = symptoms.iter().filter(|it| !it.known);
        // A crashed node is not restarted, so the cluster cannot recover.
        let has_crash = unlisted.clone().any(is_crash);
        let own = unlisted.filter(|it| !has_crash || it.signature.checker != "recovery");
        let describe = |symptom: &Symptom| BugSymptom {
            fingerprint: symptom.signature.fingerprint(target),
            because: findings[symptom.index[0]].anomalies[symptom.index[1]].because.clone(),
            is_distinct: symptom.signature.cause.is_some() || !target.is_empty(),
            symptom: symptom.clone(),
        };
        own.sorted_by_key(|it| !is_crash(it)).map(describe).collect()
    }

    /// Returns the index of the bug that a run with these `symptoms` counts as, or else the symptom of a new bug.
    /// *Requires* a symptom.
    ///
    /// One cause violates many properties, so one known symptom suffices. But a cause that was not seen before is always
    /// new. So is any new symptom of an external target, whose known bugs stay unfixed and appear in many runs.
    pub fn recognise<'s>(
        symptoms: &'s [BugSymptom],
        bugs: &[Bug],
    ) -> Result<usize, &'s BugSymptom> {
        let known = |it: &BugSymptom| {
            let own = bugs.iter().position(|bug| bug.fingerprint == it.fingerprint);
            let shared = bugs.iter().position(|bug| bug.symptoms.contains_key(&it.fingerprint));
            // Two crashes are two bugs, even if they first occurred in one run.
            own.or(shared.filter(|_| !is_crash(&it.symptom)))
        };
        let index = symptoms.iter().find_map(known).ok_or(&symptoms[0])?;
        symptoms.iter().find(|it| it.is_distinct && known(it).is_none()).map_or(Ok(index), Err)
    }
}

impl Bug {
    /// Returns a bug that is named after `first`, one of the `symptoms` of its first run.
    pub fn named_after(first: &BugSymptom, symptoms: &[BugSymptom]) -> Bug {
        let named =
            symptoms.iter().map(|it| (it.fingerprint.clone(), it.symptom.signature.to_string()));
        Bug {
            fingerprint: first.fingerprint.clone(),
            anomaly: first.symptom.signature.anomaly.clone(),
            checker: first.symptom.signature.checker.clone(),
            because: first.because.clone(),
            symptoms: named.collect(),
            first_run: symptoms.iter().sorted_by_key(|it| *it != first).cloned().collect(),
            directory: format!("bugs/{}", first.fingerprint),
            runs: 1,
            ..Bug::default()
        }
    }
}

fn is_crash(symptom: &Symptom) -> bool {
    symptom.signature.kind() == Some(AnomalyKind::NodeCrash)
}

#[cfg(test)]
pub(super) mod tests {
    use checker::Anomaly;

    use super::*;

    /// Returns the symptoms of a run of the bundled store. Each is the name of an anomaly, or `crash: CAUSE`.
    pub(in crate::explore) fn run(names: &[&str]) -> Vec<BugSymptom> {
        let finding = |name: &&str| {
            let (checker, name, because) = match name.split_once("crash: ") {
                Some((_, cause)) => {
                    let because = format!(
                        "1 s into the run it ended. Cause: {cause}. Its last output was: x"
                    );
                    ("crashes", "node crash", because)
                }
                None if *name == "post-recovery outage" => ("recovery", *name, String::new()),
                None => ("registers", *name, String::new()),
            };
            let anomaly = Anomaly::named(name, None, Vec::new(), because);
            Finding {
                checker: checker.into(),
                keyspace: None,
                undecided: Vec::new(),
                waived: Vec::new(),
                summary: String::new(),
                anomalies: vec![anomaly],
                levels: Vec::new(),
            }
        };
        let findings = names.iter().map(finding).collect_vec();
        BugSymptom::all("", &Symptom::all(&findings, None, None), &findings)
    }

    #[test]
    fn a_failed_recovery_is_a_symptom_only_without_a_crash() {
        let checkers =
            |names| run(names).into_iter().map(|it| it.symptom.signature.checker).join(" ");
        assert_eq!(checkers(&["post-recovery outage"]), "recovery");
        assert_eq!(checkers(&["post-recovery outage", "crash: no room"]), "crashes");
    }

    #[test]
    fn a_new_crash_is_not_hidden_by_a_known_symptom() {
        let first = run(&["stale read", "crash: no room", "crash: out of order"]);
        let bugs = [Bug::named_after(&first[0], &first)];
        assert_eq!(BugSymptom::recognise(&run(&["crash: no room", "stale read"]), &bugs), Ok(0));
        let both = run(&["stale read", "crash: out of order"]);
        assert!(BugSymptom::recognise(&both, &bugs).unwrap_err().because.contains("out of order"));
    }

    #[test]
    fn cycles_of_different_classes_are_different_symptoms() {
        assert!(run(&["G0", "G1c", "G2"]).iter().map(|it| &it.fingerprint).all_unique());
    }
}
