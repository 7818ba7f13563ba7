//! Tests the translations of Jepsen suites in `ci/examples/jepsen`.

use std::fs;
use std::path::PathBuf;

use regex_lite::Regex;

use crate::require;
use crate::workspace::{Workspace, assert_has, expect, project};

fn suites() -> Vec<PathBuf> {
    let files = fs::read_dir(project("ci/examples/jepsen")).unwrap().map(|it| it.unwrap().path());
    let suites: Vec<_> = files.filter(|it| it.extension().is_some_and(|it| it == "yaml")).collect();
    assert!(suites.len() >= 6, "{suites:?}");
    suites
}

#[test]
fn every_file_that_a_translated_suite_names_exists() {
    let file_name = Regex::new(r"[\w-]+\.(py|sh|sql|cnf|conf|json|toml|yaml)\b").unwrap();
    let built_in = project("harness/targets/src/yaml/built-in");
    for suite in suites() {
        let text = fs::read_to_string(&suite).unwrap();
        let parsed: serde_yaml::Value = serde_yaml::from_str(&text).unwrap();
        let target = &parsed["cluster"]["target"];
        let base = target.as_str().or(target["like"].as_str()).unwrap();
        let inherited = fs::read_to_string(built_in.join(format!("{base}.yaml"))).unwrap();
        for name in file_name.find_iter(&text).map(|it| it.as_str()) {
            let exists = suite.with_file_name(name).exists()
                || target["files"].get(name).is_some()
                || file_name.find_iter(&inherited).any(|it| it.as_str() == name);
            assert!(exists, "{} names {name}, which does not exist", suite.display());
        }
    }
}

#[test]
fn every_translated_suite_has_a_plan_with_all_its_faults() {
    let workspace = Workspace::new();
    let guide = fs::read_to_string(project("docs/guides/jepsen.md")).unwrap();
    for suite in suites() {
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
