//! `run`, `replay` and `explore` give a plan the same verdict.

use std::process::Stdio;
use std::time::Duration;

use plan::Plan;
use results::explore::Exploration;
use serde_json::Value;

use crate::workspace::Workspace;

const LATEST: &str = "runs/explore/latest";

/// Explores `suite` until a run has ended, or for ten minutes.
fn explore(here: &Workspace, suite: &str) -> Exploration {
    let results = || {
        let text = std::fs::read(here.path(LATEST).join("explore.json")).ok()?;
        let mut state: Value = serde_json::from_slice(&text).unwrap();
        Some(serde_json::from_value::<Exploration>(state["results"].take()).unwrap())
    };
    let mut command = here.command(&format!("explore {suite} --seed 1 --jobs 1 --fail-fast"));
    let mut child = command.stdout(Stdio::null()).spawn().unwrap();
    while results().is_none_or(|it| it.runs() == 0) && child.try_wait().unwrap().is_none() {
        std::thread::sleep(Duration::from_millis(50));
    }
    child.kill().unwrap();
    child.wait().unwrap();
    results().unwrap()
}

/// Asserts that `replay` and `run` of the plan in `file` both exit with `code`.
fn assert_exit_code(here: &Workspace, file: &str, code: i32) {
    let plan: Plan = serde_yaml::from_str(&here.read(file)).unwrap();
    here.write("drawn.yaml", &serde_yaml::to_string(&plan.suite).unwrap());
    std::thread::scope(|scope| {
        scope.spawn(|| here.schism(&format!("replay {file} --runs replayed"), code));
        here.schism(&format!("run drawn.yaml --seed {}", plan.seed), code);
    });
    assert_eq!(here.read(&format!("runs/{}/latest/plan.yaml", plan.suite.suite)), here.read(file));
}

#[test]
fn a_plan_whose_fault_has_no_effect_is_unknown_in_every_command() {
    let here = Workspace::new();
    // The client writes nothing, so there is no fsync to slow down.
    let fault = "faults: [{ disk: { error: { slow-syncs: 1ms }, at: 2500ms, lasting: 10ms } }]";
    here.write("idle.yaml", &(here.read("good.yaml").replace("faults: 0s", "faults: 3s") + fault));
    let found = explore(&here, "idle.yaml");
    assert_eq!((found.valid, found.undecided.len()), (0, 1), "{found:?}");
    assert_exit_code(&here, &format!("{LATEST}/undecided/faults/plan.yaml"), 2);
}

#[test]
#[ignore = "slow tier"]
fn a_plan_with_a_violation_is_invalid_in_every_command() {
    let here = Workspace::new();
    let found = explore(&here, "bad.yaml");
    assert_eq!((found.valid, found.bugs.len()), (0, 1), "{found:?}");
    assert_exit_code(&here, &format!("{LATEST}/{}/plan.yaml", found.bugs[0].directory), 1);
}

#[test]
#[ignore = "slow tier"]
fn a_plan_without_a_violation_is_valid_in_every_command() {
    let here = Workspace::new();
    // An exploration removes its valid runs, so the client saves the plan of the first.
    let save = format!("[ -e plan.yaml ] || cp {LATEST}/scratch/1/plan.yaml .");
    here.suite("good", "200ms", &save);
    let found = explore(&here, "good.yaml");
    assert_eq!(found.valid, found.runs(), "{found:?}");
    assert_exit_code(&here, "plan.yaml", 0);
}
