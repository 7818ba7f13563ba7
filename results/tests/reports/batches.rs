//! Tests the reports of batches: what they say, and that no batch makes them too large.

use std::collections::BTreeMap;

use quick_junit::TestCaseStatus;
use results::batch::{Conclusion, Report, Run, Scope, Status, Totals};
use results::{Style, Summary};

use crate::sample;

const MEBIBYTE: usize = 1024 * 1024;

fn run(suite: &str, seed: u64, status: Status, message: &str) -> Run {
    let repeat = format!("schism run {suite}.yaml --seed {seed}");
    let (message, file) = (message.to_owned(), Some(format!("{suite}.yaml")));
    Run { message, file, duration_ms: 1500, ..Run::new(suite, seed, status, &repeat) }
}

fn report(conclusion: Conclusion, runs: Vec<Run>) -> Report {
    let mut suites = BTreeMap::<String, Totals>::new();
    for run in &runs {
        suites.entry(run.suite.clone()).or_default().add(run.status);
    }
    Report { conclusion, shard: None, suites, runs, problems: Vec::new(), notes: Vec::new() }
}

/// Returns a batch with a run of each status.
fn mixed() -> Report {
    let explained = |seed, status, it: sample::Run| {
        let mut run = run("accounts", seed, status, "");
        run.explain(&Summary::new(&it.info, &it.history, &it.findings), &it.findings);
        Run { directory: Some(format!("out/accounts/seed-{seed}").into()), ..run }
    };
    let runs = vec![
        explained(1, Status::Invalid, sample::invalid(1, 6, 200)),
        run("queue", 1, Status::Error, "The harness failed: n1 said <no licence> & \"ended\""),
        explained(2, Status::Unknown, sample::unknown(2, 6, 200)),
        run("queue", 2, Status::CutShort, "The run was interrupted."),
        run("accounts", 3, Status::Valid, ""),
    ];
    let mut report = report(Conclusion::Invalid, runs);
    report.suites.get_mut("queue").unwrap().add(Status::NotStarted);
    report.suites.get_mut("queue").unwrap().add(Status::Missing);
    report.problems.push("Shard 2/2 is missing.".to_owned());
    report.notes.push("Shard 1/2 reached its time limit.".to_owned());
    report
}

fn parsed_junit(report: &Report) -> quick_junit::Report {
    quick_junit::Report::deserialize_from_str(&report.junit().unwrap()).unwrap()
}

#[test]
fn every_form_names_each_failure_with_the_command_that_repeats_it() {
    let report = mixed();
    insta::assert_snapshot!("text", report.text(Style::PLAIN));
    insta::assert_snapshot!("markdown", report.markdown());
    insta::assert_snapshot!("junit", report.junit().unwrap());
    insta::assert_snapshot!("annotations", itertools::join(report.annotations(), "\n"));
}

#[test]
fn a_run_that_was_not_judged_names_its_output_only_if_that_is_kept() {
    let failed = run("queue", 1, Status::Error, "The harness failed.");
    assert!(!failed.failure_text(true).contains("output.log"));
    let kept = Run { directory: Some("out/queue/seed-1".into()), ..failed };
    assert!(kept.failure_text(true).contains("Output  out/queue/seed-1/output.log"));
    assert!(report(Conclusion::Incomplete, vec![kept]).markdown().contains("output.log"));
}

#[test]
fn a_ci_server_counts_only_valid_runs_as_passed_and_skips_none() {
    let junit = parsed_junit(&mixed());
    assert_eq!((junit.tests, junit.failures, junit.errors, junit.skipped), (8, 1, 6, 0));
    for suite in &junit.test_suites {
        assert_eq!(suite.tests, suite.test_cases.len());
        for case in &suite.test_cases {
            assert!(case.classname.is_some(), "{case:?}");
            let is_passed = matches!(case.status, TestCaseStatus::Success { .. });
            assert_eq!(is_passed, case.name.as_str() == "seed 3", "{case:?}");
        }
    }
}

#[test]
fn no_report_reaches_a_mebibyte_and_each_says_what_it_leaves_out() {
    // Characters that grow when they are escaped, that lengthen a fence, and that XML does not allow.
    for filler in ["\"", "&", "`", "\u{1d11e}", "\u{ffff}", "\u{1}", "x"] {
        let (name, long) = (filler.repeat(120), filler.repeat(9_000));
        let mut scope = Scope::default();
        scope.checked.push(name.clone());
        scope.not_checked.push(name.clone());
        let failed = |seed| Run {
            scope: scope.clone(),
            details: long.clone(),
            fingerprint: Some(format!("{seed:016x}")),
            ..run(&format!("{name}{seed}"), seed, Status::Invalid, &long[..long.len() / 10])
        };
        let valid = (0..4_000).map(|seed| run(&format!("valid-{seed}"), seed, Status::Valid, ""));
        let mut report = report(Conclusion::Invalid, (0..700).map(failed).chain(valid).collect());
        (report.problems, report.notes) = (vec![long.clone(); 50], vec![long.clone(); 50]);
        let junit = report.junit().unwrap();
        assert!(!junit.contains(['\u{ffff}', '\u{1}']));
        for text in [junit, report.markdown(), report.text(Style::PLAIN)] {
            assert!(text.len() < MEBIBYTE, "{} bytes with {filler:?}", text.len());
            assert!(text.contains("Left out for lack of room"));
        }
        assert_eq!(report.annotations().len(), 10);
    }
}

#[test]
fn a_violation_that_does_not_fit_still_fails_the_junit_file() {
    let huge = Run { repeat: "x".repeat(MEBIBYTE), ..run("a", 1, Status::Invalid, "broken") };
    let report = report(Conclusion::Invalid, vec![huge]);
    assert!(report.markdown().len() < MEBIBYTE && report.junit().unwrap().len() < MEBIBYTE);
    assert_eq!(parsed_junit(&report).failures, 1);
}

#[test]
fn a_valid_batch_says_what_its_runs_have_exercised_together() {
    let runs = ["[ invoke:n1 ok:n1 ] leaders:1", "[ invoke:n2 fail:n2 ] leaders:2"].map(|steps| {
        let exercised = Some(crate::exercised::exercised(&format!("phase:faults {steps}")));
        Run { exercised, ..run("a", 1, Status::Valid, "") }
    });
    let report = report(Conclusion::Valid, runs.into());
    let line = "Exercised by a: 3 leader changes · 1 of 2 operations succeeded during faults · no traffic to n3 \
                · nothing succeeded on n2";
    for text in [report.text(Style::PLAIN), report.markdown()] {
        assert!(text.replace('\n', " ").contains(line), "{text}");
    }
}

fn forms(report: &Report) -> [String; 4] {
    [
        report.text(Style::PLAIN),
        report.markdown(),
        report.junit().unwrap(),
        itertools::join(report.annotations(), "\n"),
    ]
}

#[test]
fn a_frequent_failure_does_not_hide_a_rare_one() {
    let frequent = (1..=300)
        .map(|seed| run("a", seed, Status::Invalid, &format!("n{seed} ran out of memory")));
    let rare = run("a", 301, Status::Invalid, "n1 divided by zero");
    let report = report(Conclusion::Invalid, frequent.chain([rare]).collect());
    for text in forms(&report) {
        assert!(text.contains("divided by zero") && text.contains("The same failure "), "{text}");
    }
    assert_eq!((report.annotations().len(), parsed_junit(&report).failures), (3, 301));
}

#[test]
fn a_gap_is_listed_once_with_the_number_of_its_runs() {
    let runs =
        ["kill: 1 of 3 had no effect", "kill: 2 of 5 had no effect", "<b>n1</b>"].map(|gap| {
            let mut run = run("a", 1, Status::Valid, "");
            run.scope.not_checked.push(gap.to_owned());
            run
        });
    let markdown = report(Conclusion::Valid, runs.into()).markdown();
    let list = "\n- Not checked by a (2 of 3 runs): kill: 1 of 3 had no effect\n\
                - Not checked by a (1 of 3 runs): &lt;b&gt;n1&lt;/b&gt;\n";
    assert!(markdown.ends_with(list), "{markdown}");
}
