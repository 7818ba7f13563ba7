//! The distinct failures of a run, as data.

use checker::{FaultWindow, Finding, History, Signature, Verdict};
use itertools::Itertools as _;
use serde::{Deserialize, Serialize};

use crate::faults::windows::active_at;
use crate::known::KnownOutcome;

/// The anomalies of a run that have one signature. Key, nodes and faults are those of one of them, if possible
/// one during a fault.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Symptom {
    /// Which failure it is.
    #[serde(flatten)]
    pub signature: Signature,
    /// The key, or the message of a failed assertion.
    pub key: Option<String>,
    /// The nodes that its counterexample used, or that failed.
    pub nodes: Vec<String>,
    /// The faults that were active when its last operation began, or when the node crashed.
    pub faults: Vec<ActiveFault>,
    /// The number of anomalies.
    pub count: usize,
    /// Whether the suite lists them as a known failure.
    pub known: bool,
    /// The index of the finding, and that of the anomaly in it.
    pub index: [usize; 2],
}

/// A fault at the time of an anomaly.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self")]
#[non_exhaustive]
pub struct ActiveFault {
    /// Its number or label in the reports.
    pub name: String,
    /// Its kind, such as `partition`.
    pub kind: String,
    /// The nodes that it targeted.
    pub nodes: Vec<String>,
}

impl Symptom {
    /// Returns the symptoms of `findings` in their order, but known failures last.
    pub fn all(
        findings: &[Finding],
        history: Option<&History>,
        known: Option<&KnownOutcome>,
    ) -> Vec<Symptom> {
        let faults = history.map_or_default(History::faults);
        let mut symptoms = Vec::<Symptom>::new();
        let mut places = std::collections::BTreeMap::new();
        for (first, finding) in findings.iter().enumerate() {
            if finding.verdict() != Verdict::Invalid {
                continue;
            }
            for (second, occurrence) in finding.occurrences(history).into_iter().enumerate() {
                let anomaly = &finding.anomalies[second];
                let active = occurrence.time.into_iter().flat_map(|it| active_at(it, &faults));
                let symptom = Symptom {
                    signature: occurrence.signature,
                    key: anomaly.key.clone(),
                    nodes: occurrence.nodes,
                    faults: active.map(ActiveFault::of).collect(),
                    count: 1,
                    known: known.is_some_and(|it| it.lists(finding, anomaly)),
                    index: [first, second],
                };
                let identity = (symptom.signature.clone(), symptom.known);
                let place = *places.entry(identity).or_insert(symptoms.len());
                match symptoms.get_mut(place) {
                    Some(earlier) => earlier.add(symptom),
                    None => symptoms.push(symptom),
                }
            }
        }
        symptoms.into_iter().sorted_by_key(|it| it.known).collect()
    }

    fn add(&mut self, other: Symptom) {
        let count = self.count + 1;
        if self.faults.is_empty() && !other.faults.is_empty() {
            *self = other;
        }
        self.count = count;
    }
}

impl ActiveFault {
    fn of(fault: &FaultWindow) -> ActiveFault {
        ActiveFault { name: fault.name(), kind: fault.kind.clone(), nodes: fault.nodes.clone() }
    }
}
