//! Checks that the cluster recovered by itself after the last fault.
//!
//! [`Quiescence`](crate::Quiescence) leaves a run undecided whose replicas never came to rest. For a store that
//! promises to recover within the time that the run waits, that is a violation, even if all copies are equal. So is a
//! node that refuses an operation although the cluster is at rest, which the nemesis records like this:
//!
//! ```text
//! info unserved {"node":"n2","operation":"update","key":"register:7","error":"UNAVAILABLE …"}
//! ```
//!
//! A single server must likewise start, read and write on a crash state, unless its files were corrupted:
//!
//! ```text
//! info crash-state    {"corrupted":false}
//! info crash-recovery {"error":"the server did not start: …"}
//! ```

use super::starvation::stalled;
use crate::AnomalyKind;
use crate::finding::{Anomaly, Checker, Finding};
use crate::gaps::reason::Reason;
use crate::history::History;
use crate::notes::{CrashRecovery, CrashState, Limits, Probe, Quiesce, StarvedDeadline, Unserved};

/// Checks that the cluster came to rest after the last fault, and serves clients again.
#[derive(Clone, Copy, Debug, Default)]
pub struct Recovery;

impl Checker for Recovery {
    fn name(&self) -> &'static str {
        "recovery"
    }

    fn check(&self, history: &History) -> Finding {
        if history.has_note::<CrashState>() || history.has_note::<CrashRecovery>() {
            return after_crash_state(history).unless_malformed::<CrashRecovery>(history);
        }
        let rest = history.notes_of::<Quiesce>().next_back();
        let unrest = rest.as_ref().filter(|note| !note.is_quiescent);
        let unserved = history.notes_of().map(unserved);
        let anomalies: Vec<Anomaly> = unrest.map(restless).into_iter().chain(unserved).collect();
        if let Some(overload) = overload(history).filter(|_| !anomalies.is_empty()) {
            let summary = format!("the cluster missed its deadline, but {overload}");
            return Finding::unknown(self.name(), &Reason::Starved.because(summary));
        }
        if !anomalies.is_empty()
            && history.faults().iter().any(|it| it.kind == "command" && it.incomplete().is_some())
        {
            let summary = "the cluster did not recover, but a `command` may still be in effect";
            return Finding::unknown(self.name(), &Reason::FaultIncomplete.because(summary));
        }
        let gaps = history.notes_of::<Limits>().flat_map(|it| it.undecided);
        let silent: Vec<_> = gaps.filter(|it| it.reason == Reason::SilentNode).collect();
        let result = match (rest, anomalies.is_empty()) {
            (None, _) => Reason::Interrupted.unknown("recovery was not observed"),
            (_, true) if history.notes_of::<Probe>().any(|it| it.error.is_some()) => {
                Reason::NotRecovered.unknown("not every workload was served after the last fault")
            }
            (_, true) if !silent.is_empty() => Ok("not every node answered at the end".into()),
            (_, true) => Ok("the cluster recovered after the last fault".into()),
            (_, false) => Ok("the cluster did not recover after the last fault".into()),
        };
        Finding::of(self.name(), result)
            .with_anomalies(anomalies)
            .with_undecided(silent)
            .unless_malformed::<Quiesce>(history)
            .unless_malformed::<Probe>(history)
    }
}

/// Describes an overload of the machine that can explain a missed deadline.
fn overload(history: &History) -> Option<String> {
    let starved = history.notes_of().next().map(|StarvedDeadline { waited_ms, elapsed_ms }| {
        format!(
            "its nodes waited for a CPU during {waited_ms} of {elapsed_ms} ms; the machine is \
             overloaded, or the servers are spinning"
        )
    });
    starved.or_else(|| stalled(history, crate::migration::excused_period(history)?))
}

fn after_crash_state(history: &History) -> Finding {
    let finding = |summary: &str| Finding::new(Recovery.name(), summary);
    match history.notes_of::<CrashRecovery>().find_map(|it| it.error) {
        None if history.has_note::<CrashRecovery>() => finding("the server started and served"),
        None => Finding::unknown(
            Recovery.name(),
            &Reason::Interrupted.because("the check of the crash state ended early"),
        ),
        Some(error) if history.notes_of::<CrashState>().any(|it| it.corrupted) => {
            finding(&format!("the corruption was detected: {error}"))
        }
        Some(error) => finding(&error).with_anomalies(vec![Anomaly::new(
            AnomalyKind::FailedRecovery,
            None,
            Vec::new(),
            error,
        )]),
    }
}

fn restless(note: &Quiesce) -> Anomaly {
    let because = format!(
        "All faults were healed, and the recovery timeout had passed, but {}.",
        note.because.as_deref().unwrap_or("unknown")
    );
    Anomaly::new(AnomalyKind::ConvergenceTimeout, None, Vec::new(), because)
}

fn unserved(Unserved { node, operation, key, error }: Unserved) -> Anomaly {
    let because =
        format!("The cluster was quiescent, but every {operation} through {node} failed: {error}");
    Anomaly::new(AnomalyKind::PostRecoveryOutage, Some(key), Vec::new(), because)
}
