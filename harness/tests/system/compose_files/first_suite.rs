//! Tests the suites that `init --compose` writes.

use std::collections::BTreeMap;

use regex_lite::{Captures, Regex};
use serde::Deserialize;

use super::Project;
use super::plans::saved;
use crate::workspace::{assert_has, expect, project};

#[derive(Deserialize)]
struct Case {
    services: serde_json::Value,
    has: Vec<String>,
    #[serde(default)]
    lacks: Vec<String>,
}

fn fixture(name: &str) -> String {
    std::fs::read_to_string(project("harness/tests/system/compose_files").join(name)).unwrap()
}

#[test]
#[ignore = "slow tier"]
fn init_chooses_servers_login_and_faults_and_copies_no_password() {
    let cases: BTreeMap<String, Case> =
        serde_yaml::from_str(&fixture("first_suites.yaml")).unwrap();
    for (name, case) in cases {
        let here = saved(case.services);
        here.write("password", "made-up\n");
        let output = here.schism("init --compose saved.json", 0).both().replace('"', "");
        for part in &case.has {
            assert!(output.contains(part), "{name} lacks `{part}`:\n{output}");
        }
        for part in case.lacks.iter().map(String::as_str).chain(["made-up"]) {
            assert!(!output.contains(part), "{name} has `{part}`:\n{output}");
        }
        here.schism("run suite.yaml --plan-only", 0);
    }
}

const SHOP: &str = "
x-shop: &shop { image: shell.tar, volumes: [./shop.pl:/shop.pl:ro] }
services:
  db: { <<: *shop, restart: always, command: [exec perl /shop.pl db], expose: [8000] }
  mail: { <<: *shop, command: [exec perl /shop.pl db], expose: [8000] }
  web: { <<: *shop, restart: always, command: [exec perl /shop.pl web], ports: ['8000'], depends_on: [db] }
";

/// Writes the shop and its first suite, with a shorter schedule.
fn init_shop(project: &Project) {
    project.0.write("shop.pl", &fixture("shop.pl"));
    project.0.write("compose.yaml", SHOP);
    std::fs::remove_file(project.0.path("suite.yaml")).unwrap();
    expect(&mut project.command("init --compose compose.yaml"), 0);
    let times = Regex::new(r"(at|lasting|faults|warm-up|recovery): (\d+)s").unwrap();
    let shorten =
        |it: &Captures<'_>| format!("{}: {}ms", &it[1], it[2].parse::<u32>().unwrap() * 200);
    project.0.write("suite.yaml", &times.replace_all(&project.0.read("suite.yaml"), shorten));
    project.edit_suite("rate: 10", "rate: 50");
}

#[test]
#[ignore = "slow tier"]
fn an_application_that_never_reconnects_is_invalid_although_its_restart_cures_it() {
    let project = Project::new();
    init_shop(&project);
    project.edit_suite("recovery-seconds: 60", "recovery-seconds: 5");
    assert_has(&project.run(1), "After fault 1 (kill db) was healed");
}

#[test]
#[ignore = "slow tier"]
fn an_application_that_its_override_file_repairs_is_valid_for_recovery_only() {
    let project = Project::new();
    project.0.write(
        "compose.override.yaml",
        "services: { web: { command: [exec perl /shop.pl web reconnect] } }",
    );
    init_shop(&project);
    assert_has(
        &project.run(0),
        "covers recovery only: the application served again after each of 7 faults",
    );
}
