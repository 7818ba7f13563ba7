//! Renders `junit.xml` of a batch: a test suite for each suite, and a test case for each run that was started.
//!
//! An invalid run is a `failure`, and any other that is not valid an `error`: servers count `skipped` as success. The
//! test suite `schism batch` holds what has no case of its own: a case for each problem, and one for each status of the
//! runs that were not started or did not fit. So a file without failures and errors always means that the job passes.
//! The output of a case states its scope, with its known failures.

use std::collections::BTreeMap;
use std::time::Duration;

use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestRerun, TestSuite};

use super::{
    FAILURES_BYTES, NAME_CHARS, Report, Run, Status, Totals, abridged, abridged_scope, fitting,
};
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
const MARKUP_BYTES: usize = 370;

impl Report {
    /// Renders the content of `junit.xml`.
    pub fn junit(&self) -> Result<String, JunitError> {
        let mut suites = BTreeMap::<String, TestSuite>::new();
        let mut listed = Totals::default();
        for (run, case) in self.cases() {
            let new = || TestSuite::new(shorten(&run.subject(), NAME_CHARS));
            suites.entry(run.subject()).or_insert_with(new).add_test_case(case);
            listed.add(run.status);
        }
        encode(suites.into_values().chain(self.whole(listed)))
    }

    /// Returns the runs that fit, each with its case.
    fn cases(&self) -> Vec<(&Run, TestCase)> {
        let groups = self.groups();
        let mut cases =
            fitting(&groups, DETAILED_BYTES, |it| case(it.first, it.first.failure_text(true)));
        let distinct = groups[cases.len()..].iter().map(|it| (it.first, String::new()));
        let repeated = groups.iter().flat_map(|group| {
            let remark = format!("The same failure as {}.\n", group.first.name());
            group.others.iter().map(move |&run| (run, remark.clone()))
        });
        let brief: Vec<_> = distinct.chain(repeated).collect();
        cases.extend(fitting(&brief, BRIEF_BYTES, |&(run, ref remark)| {
            case(run, format!("{remark}{}", run.failure_text(false)))
        }));
        let mut passed: Vec<_> = self.runs.iter().filter(|run| run.status.is_success()).collect();
        passed.sort_by_key(|run| {
            (
                !run.is_flaky(),
                run.scope.waived.is_empty(),
                run.scope.not_checked.is_empty(),
                run.status == Status::Valid,
            )
        });
        cases.extend(fitting(&passed, VALID_BYTES, |&run| case(run, String::new())));
        cases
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

/// Returns a run with its case, and a size that the case does not exceed in the file.
fn case(run: &Run, description: String) -> ((&Run, TestCase), usize) {
    let suite = shorten(&run.subject(), NAME_CHARS);
    let message = run.short_message();
    let scope = abridged_scope(&run.scope.lines()).join("\n");
    let texts = [&suite, &suite, &run.name(), &message, &description, &scope];
    let mut bytes = MARKUP_BYTES + texts.iter().map(|it| encoded_bytes(it)).sum::<usize>();
    let mut status = outcome(run.status, &message);
    for attempt in &run.retried {
        let mut rerun = TestRerun::new(NonSuccessKind::Error);
        rerun.set_type(attempt.status.word()).set_message(attempt.short_message());
        bytes += MARKUP_BYTES + encoded_bytes(&attempt.short_message());
        status.add_rerun(rerun);
    }
    status.set_description(description);
    let mut case = TestCase::new(run.name(), status);
    case.set_classname(format!("schism.{suite}")).set_time(Duration::from_millis(run.duration_ms));
    if !scope.is_empty() {
        case.set_system_out(scope);
    }
    ((run, case), bytes)
}

fn outcome(status: Status, message: &str) -> TestCaseStatus {
    let mut outcome = TestCaseStatus::non_success(match status {
        Status::Valid | Status::Known | Status::Passed => return TestCaseStatus::success(),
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
