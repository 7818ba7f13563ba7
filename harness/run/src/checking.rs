//! Runs a plan's checkers on a history, and returns their findings. The history comes from a run or a *crash state*:
//! one server restarted on the disk that a simulated crash left. A *note* is an observation that the harness adds to
//! the history. The *final reads* read all data back at the end.

use std::path::Path;

use checker::notes::{
    Assertions, CommandExit, CrashState, FinalReadsBegin, FinalReadsEnd, RunNote as _,
};
use checker::{Budget, Checker, Finding, History, Reason, Verdict};
use plan::{Plan, applicable_checkers, configuration};
use results::known::find_hidden_anomalies;
use workloads::CheckerCommand;

use crate::clients::local_reads;
use crate::empty_disk::account_for_empty_disks;
use crate::evidence;
use crate::final_reads::unconfirmed::downgrade_unconfirmed_losses;
use crate::full_disk::downgrade_full_disk_failures;
pub use crate::history::notes::read_history;

/// Checks the history of a run or a crash state against its plan. `budget` limits a checker's search for each key.
/// *Checker commands* (the user's own programs) are not run, as the plan may be untrusted. Their findings are Unknown.
pub fn derive_findings(plan: &Plan, history: &History, budget: &Budget) -> Vec<Finding> {
    // Faults may have reconfigured the cluster, so use the settings that it had at the end of the run.
    let mut suite = configuration::at_end(plan, history).applied_to(&plan.suite);
    if history.has_note::<CrashState>() {
        // The one restarted server must serve requests again. No time limit for elections applies to it.
        suite.must_recover = true;
        suite.must_elect_within = None;
        // Without final reads, the workloads' checkers would report all data as lost, so skip them.
        if history.start_of_final_reads().is_none() {
            suite.workloads.clear();
        }
    }
    // In these keyspaces a node's own copy could not be read, so replicas cannot be compared.
    let without_local_reads = local_reads::unsupported_keyspaces(history);
    let checkers = applicable_checkers(&suite, budget, &without_local_reads);
    let mut findings = checker::check_all(history, &checkers);
    // A violation becomes Unknown if the data may still have been in transit, or if the harness's disk was full.
    downgrade_unconfirmed_losses(history, &checkers, &mut findings);
    downgrade_full_disk_failures(history, &mut findings);
    // Servers may report assertions through the Antithesis SDK. Include the finding on them only if some server did.
    let assertions = checker::Assertions::default().check(history);
    findings.retain(|finding| *finding != assertions);
    findings.extend(history.has_note::<Assertions>().then_some(assertions));
    findings.extend(checker::CorruptValues::violation(history));
    findings.extend(checker::MalformedNotes::find(history));
    // An expected violation (`known-failures`) can mask a new one, so look for those too.
    find_hidden_anomalies(&plan.suite.known_failures, &checkers, history, budget, &mut findings);
    if history.has_note::<CrashState>() {
        // Another checker reports an exit as a failed recovery. A passing "no node exited" would contradict it.
        findings.retain(|it| it.checker != checker::Crashes.name() || !it.anomalies.is_empty());
    }
    if plan.suite.workloads.is_empty() {
        // Without a workload, a pass proves nothing, so drop passing findings. If a user's command generated load
        // instead, keep those on crashes and assertions.
        let has_command = history.has_note::<CommandExit>();
        let names = [checker::Crashes.name(), checker::Assertions::default().name()];
        findings.retain(|finding| {
            finding.verdict() != Verdict::Valid || has_command && names.contains(&&*finding.checker)
        });
    }
    findings.extend(check_final_reads_finished(history));
    findings.extend(evidence::check_evidence(plan, history));
    // The bundled store is known to rejoin by itself.
    if suite.cluster.target().info.needs_sandbox {
        account_for_empty_disks(history, &mut findings);
    }
    for finding in &mut findings {
        finding.waive(&plan.suite.waive);
    }
    findings
}

/// Returns an unknown finding, under the checker name `activity`, if the final reads of a run were cut short.
fn check_final_reads_finished(history: &History) -> Option<Finding> {
    let names = [FinalReadsBegin::NAME, FinalReadsEnd::NAME];
    let last = history.nemesis().iter().map(|it| it.f.name()).rfind(|name| names.contains(name))?;
    let why =
        Reason::FinalReadsCutShort.because("the run ended before its final reads were complete");
    (last == FinalReadsBegin::NAME && !history.has_note::<CrashState>())
        .then(|| Finding::unknown("activity", &why))
}

/// Returns the checker commands that `plan` names.
pub fn checker_commands(plan: &Plan) -> Vec<CheckerCommand> {
    plan.suite.workloads.iter().flat_map(|config| config.workload.checker_commands()).collect()
}

/// Runs the checker commands of a plan that the user trusts. `file` holds `history`.
pub fn run_checker_commands(plan: &Plan, history: &History, file: &Path) -> Vec<Finding> {
    checker_commands(plan).iter().map(|command| command.run(history, file)).collect()
}

/// Like [`derive_findings`], but takes the checker commands' findings from `saved`, or else runs them on `file`.
pub fn check_with_commands(
    plan: &Plan,
    saved: Option<&[Finding]>,
    history: &History,
    file: &Path,
    budget: &Budget,
) -> Vec<Finding> {
    let mut findings = derive_findings(plan, history, budget);
    for (index, command) in checker_commands(plan).iter().enumerate() {
        let mut placeholder = command.check(history); // The Unknown finding that `derive_findings` gave it.
        placeholder.waive(&plan.suite.waive);
        if let Some(finding) = findings.iter_mut().find(|finding| **finding == placeholder) {
            *finding = match saved {
                Some(saved) => saved.get(index).cloned().unwrap_or(placeholder),
                None => command.run(history, file),
            };
            finding.waive(&plan.suite.waive);
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use checker::Verdict;
    use plan::suite::{EmbeddedSuite, STORE_SUITES, Suite};

    use super::*;

    /// Returns the verdict on two planned faults, if the nemesis recorded their ends like this.
    fn faults(ends: [&str; 2]) -> Verdict {
        let suite =
            Suite::parse("smoke", STORE_SUITES[0].text).expect("the embedded suite is valid");
        let mut plan = Plan::resolve(suite, 1);
        plan.faults.truncate(2);
        let event = |fault: usize, kind: &str, f: &str, more: &str| {
            format!(
                r#"{{"time":{fault},"process":"nemesis","type":"{kind}","f":"{f}","value":{{"fault":{fault},"kind":"kill"{more}}}}}"#
            ) + "\n"
        };
        let fault = |(fault, end)| {
            [
                ("invoke", "begin", ""),
                ("info", "begin", ""),
                ("invoke", "end", ""),
                ("info", "end", end),
            ]
            .map(|(kind, f, more)| event(fault, kind, f, more))
            .concat()
        };
        let lines: String = (1..).zip(ends).map(fault).collect();
        let history = History::parse(lines.as_bytes()).expect("a history");
        let findings = derive_findings(&plan, &history, &Budget::default());
        findings
            .iter()
            .find(|finding| finding.checker == "faults")
            .expect("this checker judges every such run")
            .verdict()
    }

    #[test]
    fn a_run_with_a_fault_that_left_no_evidence_is_unknown() {
        let effect = ",\"took effect\":true";
        assert_eq!(faults([effect, effect]), Verdict::Valid);
        assert_eq!(faults([effect, ",\"took effect\":false"]), Verdict::Unknown);
        assert_eq!(faults(["", effect]), Verdict::Unknown);
    }

    #[test]
    fn a_message_is_lost_only_after_the_last_drain() {
        let text = EmbeddedSuite::named("rabbitmq-quorum").unwrap().text;
        let plan = Plan::resolve(Suite::parse("queue", text).unwrap(), 1);
        let lines = r#"{"time":1,"process":0,"type":"invoke","f":"enqueue","key":"queue:0","value":1}
            {"time":2,"process":0,"type":"ok","f":"enqueue","key":"queue:0","value":1}
            {"time":3,"process":"nemesis","type":"info","f":"phase","value":{"phase":"final reads"}}
            {"time":4,"process":"nemesis","type":"info","f":"limits","value":{"awaits data":"queue"}}
            {"time":5,"process":1,"type":"invoke","f":"dequeue","key":"queue:0","value":null}
            {"time":6,"process":1,"type":"ok","f":"dequeue","key":"queue:0","value":null}
            {"time":7,"process":"nemesis","type":"info","f":"limits","value":{"awaits data":null}}"#;
        let verdicts = [lines.rsplit_once('\n').unwrap().0, lines].map(|lines| {
            let findings = derive_findings(
                &plan,
                &History::parse(lines.as_bytes()).unwrap(),
                &Budget::default(),
            );
            findings.iter().find(|it| it.checker == "at-least-once").unwrap().verdict()
        });
        assert_eq!(verdicts, [Verdict::Unknown, Verdict::Invalid]);
    }

    #[test]
    fn a_crash_state_is_valid_only_with_its_final_reads_and_all_its_notes() {
        let text = EmbeddedSuite::named("rabbitmq-quorum").unwrap().text;
        let plan = Plan::resolve(Suite::parse("queue", text).unwrap(), 1);
        let lines = r#"{"time":1,"process":0,"type":"invoke","f":"enqueue","key":"queue:0","value":1}
            {"time":2,"process":0,"type":"ok","f":"enqueue","key":"queue:0","value":1}
            {"time":3,"process":"nemesis","type":"info","f":"crash-state","value":{"corrupted":false}}
            {"time":3,"process":"nemesis","type":"info","f":"phase","value":{"phase":"final reads"}}
            {"time":4,"process":1,"type":"invoke","f":"dequeue","key":"queue:0"}
            {"time":5,"process":1,"type":"ok","f":"dequeue","value":1,"key":"queue:0"}
            {"time":6,"process":"nemesis","type":"info","f":"limits","value":{"not checked":[]}}
            {"time":7,"process":"nemesis","type":"info","f":"crash-recovery","value":{}}"#;
        for (from, to, verdict) in [
            ("", "", Verdict::Valid),
            ("{}", r#"{"error":"every update failed"}"#, Verdict::Invalid),
            (r#""value":1,"#, "", Verdict::Invalid),
            ("final reads", "faults", Verdict::Unknown),
            ("crash-recovery", "other", Verdict::Unknown),
            ("crash-state", "other", Verdict::Unknown),
            ("not checked", "no evidence", Verdict::Unknown),
        ] {
            let history = History::parse(lines.replace(from, to).as_bytes()).unwrap();
            let findings = derive_findings(&plan, &history, &Budget::default());
            assert_eq!(
                Verdict::worst(findings.iter().map(Finding::verdict)),
                verdict,
                "{findings:?}"
            );
        }
    }

    #[test]
    fn a_run_that_nobody_saw_at_rest_is_unknown() {
        let suite =
            Suite::parse("smoke", STORE_SUITES[0].text).expect("the embedded suite is valid");
        let history = History::parse(&b""[..]).expect("an empty history");
        let findings = derive_findings(&Plan::resolve(suite, 1), &history, &Budget::default());
        let of = |name| findings.iter().find(|f| f.checker == name).map(Finding::verdict);
        assert_eq!(of("quiescence"), Some(Verdict::Unknown));
        assert_eq!(of("faults"), Some(Verdict::Unknown));
        assert_eq!(of("reaping"), None, "the suite does not ask for reaping");
    }

    #[test]
    fn a_run_that_asks_for_reaping_and_saw_none_is_unknown() {
        let text = EmbeddedSuite::named("tombstones").expect("it is embedded").text;
        let suite = Suite::parse("tombstones", text).expect("the embedded suite is valid");
        let plan = Plan::resolve(suite, 1);
        let reaping = |lines: &str| {
            let history = History::parse(lines.as_bytes()).expect("a history");
            let findings = derive_findings(&plan, &history, &Budget::default());
            findings
                .iter()
                .find(|finding| finding.checker == "reaping")
                .expect("this checker judges every such run")
                .verdict()
        };
        let reaped = |count: u64| {
            format!(
                "{{\"time\":1,\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"reaped\",\
                 \"value\":{{\"tombstones\":{{\"n1\":{count}}}}}}}\n"
            )
        };
        assert_eq!(reaping(""), Verdict::Unknown);
        assert_eq!(reaping(&reaped(0)), Verdict::Unknown);
        assert_eq!(reaping(&reaped(3)), Verdict::Valid);
    }
}
