//! Tests that plans of format 1 are read with their current names and their former meaning.

use checker::migration::FAULTS;
use plan::Plan;
use plan::migration::*;
use plan::suite::{Suite, smoke_suite_with};
use serde_json::json;

/// Returns a plan with `faults`, and its text in format 1.
fn plan_and_former_text(faults: &[&str]) -> (Plan, String) {
    let plan = Plan::resolve(smoke_suite_with("", faults).unwrap(), 1);
    let text = serde_yaml::to_string(&plan).unwrap().replace("format: 2\n", "");
    let renames = FAULT_KEYS.iter().flat_map(|it| it.1).chain(FAULTS);
    let former = renames.fold(text, |text, (former, current)| {
        text.replace(&format!(" {current}:"), &format!(" {former}:"))
    });
    (plan, former)
}

#[test]
fn renamed_faults_are_read_in_the_suite_in_the_schedule_and_in_scenarios() {
    for (fault, former_name) in [
        ("crash-loop: { at: 0s, lasting: 1s }", "storm:"),
        ("corruption: { mode: truncation, at: 0s, lasting: 1s }", "decay:"),
        ("disk: { error: full, at: 0s, lasting: 1s }", "trouble:"),
        (
            "scenario: { steps: [{ start: { crash-loop: { nodes: [n1], as: storm } } }, { stop: storm }], \
                 at: 0s, lasting: 1s }",
            "storm:",
        ),
    ] {
        let (plan, former) = plan_and_former_text(&[fault]);
        assert!(former.contains(former_name), "{former}");
        let lines = former.lines().filter(|it| it.trim() != "as: storm");
        let former: String = lines.flat_map(|it| [it, "\n"]).collect();
        let read = Plan::parse("plan.yaml", &former).unwrap();
        assert_eq!(Plan { replay_note: None, ..read }, plan);
    }
}

#[test]
fn a_replay_says_that_power_losses_have_changed() {
    let has_note = |fault: &str, keys: &str| {
        let (_, former) = plan_and_former_text(&[fault]);
        let former = former.replace("  cluster:\n", &format!("  cluster:\n{keys}"));
        Plan::parse("plan.yaml", &former).unwrap().replay_note.is_some()
    };
    let power_loss = "power-loss: { at: 0s, lasting: 1s }";
    assert!(has_note(power_loss, ""));
    assert!(has_note(power_loss, "    disk-model: v1\n    silent-power-loss: true\n"));
    assert!(has_note(power_loss, "    disk-model: v2\n    silent-power-loss: false\n"));
    assert!(!has_note(power_loss, "    disk-model: v2\n    silent-power-loss: true\n"));
    assert!(!has_note("kill: { at: 0s, lasting: 1s }", ""));
}

#[test]
fn transactions_keep_their_shape_and_crash_states_lose_their_model_version() {
    let suite = "suite: s
cluster: { nodes: 1, target: postgres }
workloads: [{ workload: { append: { varying: false } }, clients: 1 }]
phases: { warm-up: 1s, faults: 2s, recovery: 1s, quiesce: 1s }
faults: [{ crash-point: { by: power-loss, at: 0s, lasting: 1s } }]";
    let plan = Plan::resolve(Suite::parse("s.yaml", suite).unwrap(), 1);
    let mut former = serde_json::to_value(&plan).unwrap();
    former.as_object_mut().unwrap().remove("format");
    let options = &mut former["suite"]["workloads"][0]["workload"]["append"];
    options.as_object_mut().unwrap().remove("varying").unwrap();
    former["faults"][0]["act"]["crash-point"]["model"] = json!({ "version": "v2" });
    assert_eq!(Plan::parse("plan.yaml", &former.to_string()).unwrap().suite, plan.suite);
}

#[test]
fn only_format_1_is_migrated() {
    let (_, former) = plan_and_former_text(&["crash-loop: { at: 0s, lasting: 1s }"]);
    let error = |format| {
        Plan::parse("plan.yaml", &format!("format: {format}\n{former}")).unwrap_err().to_string()
    };
    assert!(error(2).contains("storm"), "{}", error(2));
    assert!(error(3).contains("has format 3"), "{}", error(3));
}
