//! Decides whether a run with an unknown verdict may be retried.
//!
//! Retries would let a server that fails intermittently pass in the end. So a run is retried only if the cause was
//! clearly the harness or its machine, such as a fault that happened to have no effect, or too little CPU time.

use checker::{FaultWindow, Finding, Reason, Verdict};

/// Whether a run with these `findings` and `faults` is unknown only because of the harness or the machine.
/// `had_light_load` means that the servers used little CPU and disk, so they cannot have overloaded the machine.
pub(super) fn is_transient(
    findings: &[Finding],
    faults: &[FaultWindow],
    had_light_load: bool,
) -> bool {
    let is_environmental = |reason| match reason {
        // The server may be to blame if a fault never began, for example because there was no leader to hit. The same
        // holds if a membership change never finished, which `incomplete` reports.
        Reason::FaultWithoutEffect | Reason::FaultNotScheduled => faults.iter().all(|fault| {
            fault.begin.is_some()
                && fault.incomplete().is_none()
                && (fault.took_effect || missed_by_chance(fault, faults))
        }),
        // The harness got too little CPU time, or ran out of time for the reads at the end of the run.
        Reason::Starved | Reason::FinalReadsCutShort => had_light_load,
        _ => false,
    };
    Verdict::worst(findings.iter().map(Finding::verdict)) == Verdict::Unknown
        && findings.iter().flat_map(Finding::reasons).all(is_environmental)
}

/// Whether `fault` had no effect by chance, and not because the server had hung. It was chance if the same fault later
/// took effect on the same nodes. For a `command` fault it always is, because the user's script reports the effect.
fn missed_by_chance(fault: &FaultWindow, all: &[FaultWindow]) -> bool {
    let identity =
        |fault: &FaultWindow| (fault.kind.clone(), fault.nodes.clone(), fault.description.clone());
    let mut later_hits = all.iter().filter(|other| other.took_effect && other.begin > fault.begin);
    fault.kind == "command" || later_hits.any(|later| identity(later) == identity(fault))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unknown(reason: Reason) -> Finding {
        Finding::unknown("a", &reason.because("so"))
    }

    #[test]
    fn any_other_reason_or_a_violation_rules_a_retry_out() {
        let no_effect = unknown(Reason::FaultWithoutEffect);
        let retried = |had_light_load| {
            let all = Reason::ALL.iter().copied();
            let all = all
                .filter(|it| is_transient(&[no_effect.clone(), unknown(*it)], &[], had_light_load));
            all.map(Reason::name).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(retried(false), "fault-not-scheduled fault-without-effect");
        assert_eq!(retried(true), retried(false) + " final-reads-cut-short starved");
        let anomaly = checker::Anomaly::named("a", None, Vec::new(), String::new());
        assert!(!is_transient(&[no_effect.with_anomalies(vec![anomaly])], &[], true));
    }

    fn fault(kind: &str, node: &str, begin: Option<u64>, took_effect: bool) -> FaultWindow {
        let fault = serde_json::json!({
            "fault": 1, "kind": kind, "nodes": [node], "description": "", "evidence": {},
            "begin": begin, "recalled": 9, "end": 9, "took_effect": took_effect, // `recalled`: healing began.
        });
        serde_json::from_value(fault).unwrap()
    }

    fn is_retried(faults: &[FaultWindow]) -> bool {
        is_transient(&[unknown(Reason::FaultWithoutEffect)], faults, true)
    }

    #[test]
    fn a_fault_that_never_began_rules_a_retry_out() {
        assert!(is_retried(&[fault("command", "n1", Some(1), false)]));
        assert!(!is_retried(&[fault("command", "n1", None, false)]));
    }

    #[test]
    fn a_server_that_fell_silent_rules_a_retry_out() {
        for kind in ["partition", "disk"] {
            let missed = || fault(kind, "n1", Some(5), false);
            assert!(!is_retried(&[missed()]));
            assert!(!is_retried(&[fault(kind, "n1", Some(1), true), missed()]));
            assert!(!is_retried(&[missed(), fault(kind, "n2", Some(7), true)]));
            assert!(is_retried(&[missed(), fault(kind, "n1", Some(7), true)]));
        }
    }
}
