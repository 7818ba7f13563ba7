//! Tests what commands report by themselves on GitHub: annotations, and the job summary.

use std::process::Command;

use crate::workspace::{Printed, Workspace, assert_has, expect};

pub(super) fn on_github(here: &Workspace, line: &str) -> Command {
    let mut command = here.command(line);
    command.env("GITHUB_ACTIONS", "true").env("GITHUB_WORKSPACE", here.path("."));
    command.env("GITHUB_STEP_SUMMARY", here.path("summary"));
    command
}

pub(super) fn annotations(printed: &Printed) -> Vec<&str> {
    printed.err.lines().chain(printed.out.lines()).filter(|line| line.starts_with("::")).collect()
}

#[test]
fn a_batch_and_a_merge_report_once_and_their_runs_never() {
    let here = Workspace::new();
    for (line, results) in
        [("run ./bad.yaml good.yaml --seed 4 --jobs 2", "out"), ("merge out", "merged")]
    {
        here.write("summary", "before\n");
        let printed = expect(&mut on_github(&here, &format!("{line} --results {results}")), 1);
        let [whole, run] = annotations(&printed)[..] else { panic!("{}", printed.err) };
        assert_eq!(whole, "::error title=schism::Invalid. 2 runs: 1 invalid, 1 valid.");
        assert_has(run, "::error file=bad.yaml,line=1,title=bad%2C seed 4%3A invalid::");
        assert!(run.ends_with(" run ./bad.yaml --seed 4"), "{run}");
        assert_eq!(
            here.read("summary"),
            format!("before\n\n{}", here.read(&format!("{results}/report.md")))
        );
    }
    assert!(!here.read("out/bad/seed-4/output.log").contains("::error"));
}

#[test]
fn a_single_run_reports_but_not_as_a_part_of_another_command() {
    let here = Workspace::new();
    let printed = expect(&mut on_github(&here, "run bad.yaml --seed 4"), 1);
    let [run] = annotations(&printed)[..] else { panic!("{}", printed.err) };
    assert_has(run, "::error file=bad.yaml,line=1,");
    let summary = here.read("summary");
    assert_eq!(summary, format!("\n{}", here.read("runs/bad/latest/report.md")));
    assert_eq!(here.list("runs"), ["bad"]);
    expect(&mut on_github(&here, "replay runs/bad/latest --times 2"), 1);
    assert_eq!(here.read("summary").matches("\n## ").count(), 2);
}

#[test]
fn a_mistake_in_a_suite_is_annotated_at_its_line_in_the_repository() {
    let here = Workspace::new();
    here.write("tests/typo.yaml", &here.read("good.yaml").replace("clients:", "clinets:"));
    let printed = expect(on_github(&here, "run typo.yaml").current_dir(here.path("tests")), 254);
    assert_has(annotations(&printed)[0], "::error file=tests/typo.yaml,line=8,");
    assert_has(&here.read("summary"), "clinets");
    let elsewhere =
        expect(on_github(&here, "run tests/typo.yaml").env_remove("GITHUB_ACTIONS"), 254);
    assert!(annotations(&elsewhere).is_empty());
}

#[test]
fn a_summary_that_is_nearly_full_gets_the_headline_and_one_that_cannot_be_written_a_warning() {
    let (here, line) = (Workspace::new(), "run good.yaml --seeds 3 --time-limit 0s");
    here.write("summary", &"x".repeat(1024 * 1024 - 100));
    expect(&mut on_github(&here, line), 2);
    assert!(
        here.read("summary").ends_with("3 not started. The report is left out for lack of room.\n")
    );
    assert_has(&expect(&mut on_github(&here, line), 2).err, "failed to write the job summary");
    assert!(here.read("summary").len() <= 1024 * 1024);
}
