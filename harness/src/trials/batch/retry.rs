//! Which unknown runs a retry may replace.
//!
//! A server that fails only sometimes would pass in the end, so a run is retried only if nothing in it points at the
//! server. In doubt, it is not.

use checker::{FaultWindow, Finding, Reason, Verdict};

/// Whether a run with these `findings` and `faults` is unknown only because of the test or the machine.
/// `had_light_load` says that its own servers cannot have made the machine busy.
pub(super) fn is_transient(
    findings: &[Finding],
    faults: &[FaultWindow],
    had_light_load: bool,
) -> bool {
    let is_not_the_server = |reason| match reason {
        // A fault that was cancelled or failed may have waited for the server in vain, such as for a leader.
        Reason::FaultWithoutEffect | Reason::FaultNotScheduled => {
            faults.iter().all(|it| it.begin.is_some() && it.incomplete().is_none())
        }
        Reason::Starved | Reason::FinalReadsCutShort => had_light_load,
        _ => false,
    };
    Verdict::worst(findings.iter().map(|it| it.verdict())) == Verdict::Unknown
        && findings.iter().flat_map(Finding::reasons).all(is_not_the_server)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unknown(reason: Reason) -> Finding {
        Finding::unknown("a", &reason.because("so"))
    }

    #[test]
    fn any_other_reason_or_a_violation_rules_a_retry_out() {
        let idle = unknown(Reason::FaultWithoutEffect);
        let retried = |had_light_load| {
            let all = Reason::ALL.iter().copied();
            let all =
                all.filter(|it| is_transient(&[idle.clone(), unknown(*it)], &[], had_light_load));
            all.map(Reason::name).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(retried(false), "fault-not-scheduled fault-without-effect");
        assert_eq!(retried(true), retried(false) + " final-reads-cut-short starved");
        assert!(!is_transient(
            &[idle.with_anomalies(vec![checker::Anomaly::named(
                "a",
                None,
                Vec::new(),
                String::new()
            )])],
            &[],
            true
        ));
    }

    #[test]
    fn a_fault_that_never_began_rules_a_retry_out() {
        let is_retried = |begin: Option<u64>| {
            let fault = serde_json::json!({
                "fault": 1, "kind": "kill", "nodes": [], "description": "", "evidence": {},
                "begin": begin, "recalled": 2, "end": 2, "took_effect": false,
            });
            is_transient(
                &[unknown(Reason::FaultWithoutEffect)],
                &[serde_json::from_value(fault).unwrap()],
                true,
            )
        };
        assert!(is_retried(Some(1)) && !is_retried(None));
    }
}
