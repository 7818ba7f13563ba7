//! The one definition of "the same failure".
//!
//! Two anomalies are the same failure if their checker, their name and their cause are equal. Keys, nodes, times and
//! counts differ from run to run, and a release may reword its sentences, so none of these counts. A cause is what
//! the server or a user's program has printed, and comes from the history.

use std::fmt;

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::crash_cause::{CrashCause, constant_words, last_line};
use crate::AnomalyKind;
use crate::finding::{Anomaly, Finding};
use crate::history::History;
use crate::notes::{Assertions, Crash, CrashRecovery, Quiesce, RunNote as _, Unserved};

/// Identifies a failure across runs, for grouping and deduplication.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(remote = "Self")]
#[non_exhaustive]
pub struct Signature {
    /// The checker that has found it.
    pub checker: String,
    /// The name of the anomaly.
    pub anomaly: String,
    /// A hash of the cause, for a crash and the like. The text could hold parts of a secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
}

/// The facts of one anomaly.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Occurrence {
    /// Which failure it is.
    pub signature: Signature,
    /// The nodes that its counterexample used, or that failed.
    pub nodes: Vec<String>,
    /// When the node crashed, or the last operation began, in nanoseconds since the run began.
    pub time: Option<u64>,
}

impl Signature {
    /// Returns the signature of an anomaly without a cause.
    pub fn new(checker: &str, anomaly: &str) -> Signature {
        Signature { checker: checker.to_owned(), anomaly: anomaly.to_owned(), cause: None }
    }

    /// Returns the kind of the anomaly, or `None` if a custom checker has named it.
    pub fn kind(&self) -> Option<AnomalyKind> {
        AnomalyKind::from_name(&self.anomaly)
    }

    /// Whether `anomaly` has its name, whatever its cause is.
    pub fn has_name_of(&self, anomaly: &Anomaly) -> bool {
        self.anomaly == anomaly.name
    }

    /// Returns eight hexadecimal digits that stand for this failure of the servers `target`.
    pub fn fingerprint(&self, target: &str) -> String {
        let cause = self.cause.as_deref().unwrap_or_default();
        let anomaly = crate::migration::original_anomaly_name(&self.anomaly);
        hash(&format!("{target} {anomaly} ({}) {cause}", self.checker))
    }
}

/// `stale read (linearizability)`.
impl fmt::Display for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.anomaly, self.checker)
    }
}

impl Finding {
    /// Returns the facts of each anomaly. Without the `history`, some causes and nodes are unknown.
    pub fn occurrences(&self, history: Option<&History>) -> Vec<Occurrence> {
        let notes = history.map_or_default(History::nemesis).iter();
        let crashes: Vec<_> =
            notes.filter_map(|it| Some((it.time, Crash::from_event(it)?))).collect();
        // Its checker reports each crash of the history, in order.
        let crashes = if crashes.len() == self.anomalies.len() { &crashes[..] } else { &[] };
        let occurrence = |(index, anomaly): (usize, &Anomaly)| {
            let mut signature = Signature::new(&self.checker, &anomaly.name);
            let crash = crashes.get(index).filter(|_| anomaly.kind == AnomalyKind::NodeCrash);
            if let Some((time, crash)) = crash {
                signature.cause = Some(hash(&CrashCause::of(crash).words()));
                return Occurrence {
                    signature,
                    nodes: vec![crash.node.clone()],
                    time: Some(*time),
                };
            }
            signature.cause = cause(anomaly, history).as_deref().map(hash);
            let time = anomaly.witness.iter().filter(|it| !it.untimed).map(|it| it.began).max();
            Occurrence { signature, nodes: nodes(anomaly, history), time }
        };
        self.anomalies.iter().enumerate().map(occurrence).collect()
    }
}

/// Returns what tells two failures of one kind apart, if anything does.
fn cause(anomaly: &Anomaly, history: Option<&History>) -> Option<String> {
    let words = |text: &str| constant_words(last_line(text)).collect::<Vec<_>>().join(" ");
    match anomaly.kind {
        AnomalyKind::NodeCrash => {
            CrashCause::from_explanation(&anomaly.because).map(CrashCause::words)
        }
        AnomalyKind::FailedAssertion => anomaly.key.clone(),
        AnomalyKind::FailedTestCommand => {
            let error = anomaly.witness.first()?.error.as_deref().unwrap_or_default();
            Some(format!("{} {}", anomaly.key.as_ref()?, words(error)))
        }
        AnomalyKind::ConvergenceTimeout => {
            history?.notes_of::<Quiesce>().next_back()?.because.as_deref().map(words)
        }
        AnomalyKind::FailedRecovery => {
            history?.notes_of::<CrashRecovery>().find_map(|it| it.error).as_deref().map(words)
        }
        // This is the user's own text.
        AnomalyKind::Custom => anomaly.witness.is_empty().then(|| words(&anomaly.because)),
        _ => None,
    }
}

fn nodes(anomaly: &Anomaly, history: Option<&History>) -> Vec<String> {
    let has_key = |key: &String| anomaly.key.as_ref() == Some(key);
    let mut nodes: Vec<String> = match (anomaly.kind, history) {
        (AnomalyKind::FailedAssertion, Some(history)) => {
            let notes = history.notes_of::<Assertions>();
            notes.filter(|it| it.failed.keys().any(has_key)).map(|it| it.node).collect()
        }
        (AnomalyKind::PostRecoveryOutage, Some(history)) => {
            history.notes_of::<Unserved>().filter(|it| has_key(&it.key)).map(|it| it.node).collect()
        }
        _ => anomaly.witness.iter().filter_map(|it| it.node.clone()).collect(),
    };
    nodes.sort();
    nodes.dedup();
    nodes
}

fn hash(text: &str) -> String {
    format!("{:08x}", xxh3_64(text.as_bytes()) >> 32)
}
