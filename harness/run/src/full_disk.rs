//! Keeps a full disk from being blamed on the servers. The harness ends a run when it notices that the disk for results
//! is full, but a *test command* (a user's program that tests the servers) may fail from it earlier. Such a failure
//! becomes Unknown instead of Invalid. Other violations remain, because a full disk does not excuse a wrong result.

use checker::notes::{Limits, RunNote as _};
use checker::{Anomaly, AnomalyKind, Finding, History, Reason};

/// How long the disk may have been full before the harness noticed.
const MARGIN_NANOS: u64 = 2_000_000_000;

/// Replaces each test command failure that the full disk may have caused with a reason for the verdict Unknown.
pub(super) fn downgrade_full_disk_failures(history: &History, findings: &mut [Finding]) {
    // `nemesis()` returns the harness's own events. A `Limits` event lists the reasons for Unknown in `undecided`.
    let disk_full = history.nemesis().iter().find_map(|event| {
        let mut reasons = Limits::from_event(event)?.undecided.into_iter();
        Some((event.time, reasons.find(|it| it.reason == Reason::ResultsDiskFull)?))
    });
    let Some((noticed_at, disk_full_reason)) = disk_full else { return };
    let is_due_to_disk = |anomaly: &mut Anomaly| {
        let mut end_times = anomaly.witness.iter().map(|run| run.ended.unwrap_or(noticed_at));
        anomaly.kind == AnomalyKind::FailedTestCommand
            && end_times.all(|end| end.saturating_add(MARGIN_NANOS) >= noticed_at)
    };
    for finding in findings {
        if finding.anomalies.extract_if(.., is_due_to_disk).count() > 0 {
            finding.undecided.push(disk_full_reason.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use checker::{Checker as _, Commands, Verdict};

    use super::*;

    #[test]
    fn only_a_command_that_failed_just_before_the_disk_was_found_full_is_excused() {
        for (reason, seconds, expected) in [
            ("results-disk-full", 1, Verdict::Unknown),
            ("results-disk-full", 9, Verdict::Invalid),
            ("starved", 1, Verdict::Invalid),
        ] {
            let lines = format!(
                r#"{{"time":1,"process":0,"type":"invoke","f":"run","key":"commands:a"}}
                {{"time":2,"process":0,"type":"fail","f":"run","key":"commands:a"}}
                {{"time":{seconds}000000000,"process":"nemesis","type":"info","f":"limits","value":{{"undecided":[{{"reason":"{reason}","detail":"so"}}]}}}}"#
            );
            let history = History::parse(lines.as_bytes()).unwrap();
            let mut findings = [Commands.check(&history)];
            downgrade_full_disk_failures(&history, &mut findings);
            assert_eq!(findings[0].verdict(), expected);
        }
    }
}
