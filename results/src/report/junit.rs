//! Renders `junit.xml` for CI servers: one test case for each finding.
//!
//! | verdict | JUnit | because |
//! |---|---|---|
//! | `Valid` | success | |
//! | `Invalid` | `failure` | a promise was broken |
//! | `Unknown` | `error`, type `unknown` | the promise could not be judged |
//!
//! `Unknown` is not reported as *skipped*, because servers count that as success, and a run that was not judged would
//! pass unnoticed. It is no failure either, because that means that the store has a bug.

use std::time::Duration;

use checker::{Finding, Verdict};
use quick_junit::{NonSuccessKind, Property, Report, TestCase, TestCaseStatus, TestSuite};

use crate::counterexample::levels::LevelTable;
use crate::run::command::CommandResult;
use crate::run::summary::Summary;
use crate::text::gaps;
use crate::text::plain::Style;
use crate::text::printable::is_unprintable;
use crate::text::wording;
use checker::WaiverSyntax;

/// An error of the encoder. The message continues "failed to …".
#[derive(Debug, thiserror::Error)]
#[error("encode the JUnit report: {0}")]
pub struct JunitError(#[from] quick_junit::SerializeError);

/// Renders the content of `junit.xml`.
pub fn junit(summary: &Summary, findings: &[Finding]) -> Result<String, JunitError> {
    let run = &summary.run;
    let mut suite = TestSuite::new(run.suite.as_str());
    suite.set_time(Duration::from_millis(summary.duration_ms));
    suite.add_property(Property::new("seed", run.seed.to_string()));
    suite.add_property(Property::new("network-mode", run.network_mode.as_str()));
    suite.add_property(Property::new("started", run.started.to_string()));
    suite.add_property(Property::new("repeat", run.repeat.as_str()));
    if let Some(exercised) = &summary.exercised {
        suite.add_property(Property::new("exercised", exercised.to_string()));
    }
    let gaps = summary.not_checked.iter().map(|gap| format!("Not checked: {gap}\n"));
    // The findings beside a sole command have no cases in which to show their waivers.
    let hidden = findings.iter().filter(|_| summary.sole_command().is_some());
    let gaps = gaps.chain(hidden.flat_map(|it| gaps::waived(&it.waived)).map(|it| it + "\n"));
    if let Some(text) = gaps.reduce(|text, line| text + &line) {
        suite.set_system_out(text);
    }
    if run.interrupted {
        suite.add_property(Property::new("interrupted", "true"));
    }
    if summary.sole_command().is_none() {
        suite.add_test_cases(
            findings.iter().map(|finding| test_case(&run.suite, finding, summary.waiver_syntax())),
        );
    }
    suite.add_test_cases(summary.command.iter().map(|it| command_case(&run.suite, it)));
    encode([suite])
}

fn command_case(suite: &str, command: &CommandResult) -> TestCase {
    let mut status = TestCaseStatus::success();
    if !command.has_passed() {
        status = TestCaseStatus::non_success(NonSuccessKind::Failure);
        status.set_type("failed command").set_message(command.sentence());
    }
    let mut case = TestCase::new(command.name(), status);
    case.set_classname(format!("schism.{suite}"));
    case
}

/// Renders a `junit.xml` for findings that belong to no run.
pub fn junit_of_findings(
    name: &str,
    duration_ms: u64,
    findings: &[Finding],
) -> Result<String, JunitError> {
    let mut suite = TestSuite::new(name);
    suite.set_time(Duration::from_millis(duration_ms));
    suite.add_test_cases(
        findings.iter().map(|finding| test_case(name, finding, WaiverSyntax::Option)),
    );
    encode([suite])
}

/// Encodes `suites` as a file.
pub(crate) fn encode(suites: impl IntoIterator<Item = TestSuite>) -> Result<String, JunitError> {
    let mut report = Report::new("schism");
    report.add_test_suites(suites);
    // The schema of Jenkins allows this attribute of a test suite, but not of the root.
    let xml = report.to_string()?.replacen(r#" skipped="0""#, "", 1);
    // The encoder keeps U+FFFE and U+FFFF, which XML forbids.
    Ok(xml.replace(|it: char| is_unprintable(it) && !it.is_ascii_whitespace(), "\u{fffd}"))
}

fn test_case(suite: &str, finding: &Finding, syntax: WaiverSyntax) -> TestCase {
    let mut case = TestCase::new(wording::checker(finding), status(finding, syntax));
    case.set_classname(format!("schism.{suite}"));
    case.set_system_out(output(finding));
    case
}

/// Returns the summary of a finding, and its table of isolation levels if it has one.
fn output(finding: &Finding) -> String {
    let tables = LevelTable::all(std::slice::from_ref(finding));
    let text = std::iter::once(finding.summary_with_reasons())
        .chain(gaps::waived(&finding.waived))
        .collect::<Vec<_>>()
        .join("\n");
    tables.iter().fold(text, |text, it| text + "\n\n" + &it.text(Style::PLAIN))
}

fn status(finding: &Finding, syntax: WaiverSyntax) -> TestCaseStatus {
    let kind = match finding.verdict() {
        Verdict::Valid => return TestCaseStatus::success(),
        Verdict::Unknown => NonSuccessKind::Error,
        Verdict::Invalid => NonSuccessKind::Failure,
    };
    let mut status = TestCaseStatus::non_success(kind);
    let first = finding.anomalies.first();
    let named = || first.map_or("violation", |anomaly| anomaly.name.as_str());
    status.set_type(if finding.verdict() == Verdict::Unknown { "unknown" } else { named() });
    status.set_message(first.map_or_else(|| finding.summary_with_reasons(), wording::anomaly));
    status.set_description(description(finding, syntax));
    status
}

/// Returns a paragraph for each anomaly, or else the summary and any remedies.
fn description(finding: &Finding, syntax: WaiverSyntax) -> String {
    if finding.verdict() == Verdict::Unknown && finding.anomalies.is_empty() {
        return format!(
            "{}\n{}",
            finding.summary_with_reasons(),
            gaps::remedies(&finding.undecided, syntax).join("\n")
        );
    }
    let paragraphs: Vec<_> = finding
        .anomalies
        .iter()
        .map(|anomaly| format!("{}\n{}", wording::anomaly(anomaly), anomaly.because))
        .collect();
    if paragraphs.is_empty() { finding.summary_with_reasons() } else { paragraphs.join("\n\n") }
}
