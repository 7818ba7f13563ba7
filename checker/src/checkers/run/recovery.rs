//! Checks that the cluster recovered by itself after the last fault.
//!
//! [`Quiescence`](crate::Quiescence) leaves a run undecided whose replicas never came to rest. For a store that
//! promises to recover within the time that the run waits, that is a violation, even if all copies are equal. So is a
//! node that refuses an operation although the cluster is at rest, which the nemesis records like this:
//!
//! ```text
//! info unserved {"node":"n2","operation":"update","key":"register:7","error":"UNAVAILABLE …"}
//! ```

use super::starvation::stalled;
use crate::event::Note;
use crate::finding::{Anomaly, Checker, Finding, Verdict};
use crate::history::History;

/// A stall of the harness of this length can explain a missed deadline.
const LONG_STALL_MS: u64 = 1000;

/// Checks that the cluster came to rest after the last fault, and serves clients again.
#[derive(Clone, Copy, Debug, Default)]
pub struct Recovery;

impl Checker for Recovery {
    fn name(&self) -> &'static str {
        "recovery"
    }

    fn check(&self, history: &History) -> Finding {
        let rest = history.notes("quiesce").last();
        let unrest = rest.filter(|note| note.get("at rest").is_some_and(|it| it == false));
        let unserved = history.notes("unserved").map(unserved);
        let anomalies: Vec<Anomaly> = unrest.map(restless).into_iter().chain(unserved).collect();
        if let Some(stall) = stalled(history, LONG_STALL_MS).filter(|_| !anomalies.is_empty()) {
            let summary = format!("the cluster missed its deadline, but {stall}");
            return Finding::new(self.name(), Verdict::Unknown, summary);
        }
        if !anomalies.is_empty()
            && history.faults().iter().any(|it| it.kind == "command" && it.incomplete().is_some())
        {
            let summary = "the cluster did not recover, but a `command` may still be in effect";
            return Finding::new(self.name(), Verdict::Unknown, summary.to_owned());
        }
        let (verdict, summary) = match (rest, anomalies.is_empty()) {
            (None, _) => (Verdict::Unknown, "recovery was not observed"),
            (_, true) if history.notes("probe").any(|it| it.contains_key("error")) => {
                (Verdict::Unknown, "not every workload was served after the last fault")
            }
            (_, true) => (Verdict::Valid, "the cluster recovered after the last fault"),
            (_, false) => (Verdict::Invalid, "the cluster did not recover after the last fault"),
        };
        Finding::new(self.name(), verdict, summary.to_owned()).with_anomalies(anomalies)
    }
}

fn restless(note: &Note) -> Anomaly {
    let because = format!(
        "All faults were healed, and the recovery timeout had passed, but {}.",
        text(note, "because")
    );
    Anomaly {
        name: "never at rest".to_owned(),
        key: None,
        witness: Vec::new(),
        because,
        cycle: Vec::new(),
    }
}

fn unserved(note: &Note) -> Anomaly {
    let [through, key, error] = ["node", "key", "error"].map(|field| text(note, field));
    let operation = note.get("operation").and_then(|it| it.as_str()).unwrap_or("read");
    let because = format!(
        "The cluster was quiescent, but every {operation} through {through} failed: {error}"
    );
    Anomaly {
        name: "lasting refusal".to_owned(),
        key: Some(key.to_owned()),
        witness: Vec::new(),
        because,
        cycle: Vec::new(),
    }
}

fn text<'n>(note: &'n Note, field: &str) -> &'n str {
    note.get(field).and_then(|value| value.as_str()).unwrap_or("unknown")
}
