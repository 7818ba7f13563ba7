//! Renders `junit.xml` of a batch: a test suite for each suite, and a test case for each run that was started.
//!
//! An invalid run is a `failure`, and any other that is not valid an `error`: servers count `skipped` as success. The
//! test suite `schism batch` holds what has no case of its own: a case for each problem, and one for each status of the
//! runs that were not started or did not fit. So a file without failures and errors always means that all is valid.

use std::collections::BTreeMap;
use std::time::Duration;

use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};

use super::{FAILURES_BYTES, NAME_CHARS, Report, Run, Status, Totals, abridged, fitting};
use crate::report::junit::{JunitError, encode};
use crate::text::plain::shorten;
use crate::text::quantity::counted;

/// The name of the test suite for the batch as a whole. No suite has it, because of the space.
const WHOLE: &str = "schism batch";
/// Size of the cases with details, of the other failures, and of the valid runs.
const DETAILED_BYTES: usize = FAILURES_BYTES / 2;
const BRIEF_BYTES: usize = FAILURES_BYTES - DETAILED_BYTES;
const VALID_BYTES: usize = 250_000;
/// More than the tags and numbers of a test case and of its test suite take.
const MARKUP_BYTES: usize = 330;

impl Report {
    /// Renders the content of `junit.xml`.
    pub fn junit(&self) -> Result<String, JunitError> {
        let mut suites = BTreeMap::<&str, TestSuite>::new();
        let mut listed = Totals::default();
        for (run, case) in self.cases() {
            let new = || TestSuite::new(shorten(&run.suite, NAME_CHARS));
            suites.entry(&run.suite).or_insert_with(new).add_test_case(case);
            listed.add(run.status);
        }
        encode(suites.into_values().chain(self.whole(listed)))
    }

    /// Returns the runs that fit, each with its case.
    fn cases(&self) -> Vec<(&Run, TestCase)> {
        let failures = self.failures();
        let mut cases = fitting(&failures, DETAILED_BYTES, |run| case(run, true));
        cases.extend(fitting(&failures[cases.len()..], BRIEF_BYTES, |run| case(run, false)));
        let valid: Vec<&Run> = self.runs.iter().filter(|run| run.status == Status::Valid).collect();
        let passed = fitting(&valid, VALID_BYTES, |run| case(run, false));
        failures.into_iter().zip(cases).chain(valid.into_iter().zip(passed)).collect()
    }

    /// Returns the test suite with the problems, and with the runs besides those `listed`, if there are any.
    fn whole(&self, listed: Totals) -> Option<TestSuite> {
        let mut cases = Vec::new();
        for (status, all) in self.totals().occurring().filter(|&(it, all)| all > listed.of(it)) {
            let (runs, word) = (counted(all - listed.of(status), "run"), status.word());
            let message = match status {
                Status::NotStarted | Status::Missing => format!("{runs} {word}."),
                _ => format!("Left out for lack of room: {runs} ({word}). See batch.json."),
            };
            let mut case = TestCase::new(format!("runs: {word}"), outcome(status, &message));
            case.set_system_out(message);
            cases.push(case);
        }
        for (number, problem) in (1..).zip(abridged(&self.problems)) {
            cases
                .push(TestCase::new(format!("problem {number}"), outcome(Status::Error, &problem)));
        }
        let mut suite = TestSuite::new(WHOLE);
        for mut case in cases {
            case.set_classname("schism");
            suite.add_test_case(case);
        }
        (suite.tests > 0).then_some(suite)
    }
}

/// Returns the case of a run, and a size that it does not exceed in the file.
fn case(run: &Run, with_details: bool) -> (TestCase, usize) {
    let (suite, message) = (shorten(&run.suite, NAME_CHARS), run.short_message());
    let account =
        if run.status == Status::Valid { String::new() } else { run.account(with_details) };
    let bytes = MARKUP_BYTES
        + [&suite, &suite, &message, &account].map(|it| encoded_bytes(it)).iter().sum::<usize>();
    let mut status = outcome(run.status, &message);
    status.set_description(account);
    let mut case = TestCase::new(format!("seed {}", run.seed), status);
    case.set_classname(format!("schism.{suite}")).set_time(Duration::from_millis(run.duration_ms));
    (case, bytes)
}

fn outcome(status: Status, message: &str) -> TestCaseStatus {
    let mut outcome = TestCaseStatus::non_success(match status {
        Status::Valid => return TestCaseStatus::success(),
        Status::Invalid => NonSuccessKind::Failure,
        _ => NonSuccessKind::Error,
    });
    outcome.set_type(status.word()).set_message(message);
    outcome
}

/// Returns the most bytes that `text` takes in XML, where `&quot;` is the longest entity.
fn encoded_bytes(text: &str) -> usize {
    text.bytes().map(|byte| if b"<>&'\"\n\r\t".contains(&byte) { 6 } else { 1 }).sum()
}
