//! Tests the translations of Jepsen suites in `ci/examples/jepsen`.

use std::fs;

use crate::require;
use crate::workspace::{Workspace, assert_has, expect, project};

#[test]
fn every_translated_suite_has_a_plan_with_all_its_faults() {
    let workspace = Workspace::new();
    let guide = fs::read_to_string(project("docs/guides/jepsen.md")).unwrap();
    let files = fs::read_dir(project("ci/examples/jepsen")).unwrap().map(|it| it.unwrap().path());
    let suites: Vec<_> = files.filter(|it| it.extension().is_some_and(|it| it == "yaml")).collect();
    assert!(suites.len() >= 16, "{suites:?}");
    for suite in suites {
        let printed = expect(workspace.command("run --plan-only --seed 1").arg(&suite), 0);
        let plan: serde_yaml::Value = serde_yaml::from_str(&printed.out).unwrap();
        for entry in 0..plan["suite"]["faults"].as_sequence().unwrap().len() {
            let mut planned = plan["faults"].as_sequence().unwrap().iter();
            assert!(planned.any(|it| it["spec"] == entry), "{}: fault {entry}", suite.display());
        }
        assert_has(&guide, &format!("`{}`", suite.file_stem().unwrap().display()));
    }
}

#[test]
fn the_checkers_of_the_translated_suites_pass_their_tests() {
    require::program("python3");
    let tests = project("ci/examples/jepsen/test_checkers.py");
    expect(Workspace::new().program("python3").arg("-B").arg(tests), 0);
}
