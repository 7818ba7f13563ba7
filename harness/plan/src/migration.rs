//! Migrates plans of format 1, which have no key `format`, and the suites in them.

use checker::migration::{ANOMALIES, FAULTS, Renames, current_name};
use serde_yaml::{Mapping, Value};

use crate::plan::Plan;
use crate::plan::fault::Tag;
use crate::plan::targets::Capability;

/// The keys of faults that were renamed, by the fault's former name.
const FAULT_KEYS: [(&str, &Renames); 2] =
    [("disk", &[("trouble", "error")]), ("damage", &[("decay", "mode")])];

/// The values of a workload's `checkers` and `model` that were renamed.
const CHECKERS: &Renames = &[
    ("durable", "lost-writes"),
    ("deleted", "resurrection"),
    ("convergent", "convergence"),
    ("live", "liveness"),
];
const MODELS: &Renames = &[("queue", "fifo-queue")];

/// A plan of format 1 in today's format.
pub(crate) struct Migrated {
    /// The plan as YAML.
    pub(crate) text: String,
    had_todays_power_losses: bool,
}

/// Returns `None` unless `text` is a plan of format 1.
pub(crate) fn migrate(text: &str) -> Option<Migrated> {
    let mut plan: Mapping = yaml::parse_within(text.as_bytes(), Plan::BYTES_MAX).ok()?;
    if plan.contains_key("format") {
        return None;
    }
    let suite = plan.get_mut("suite")?;
    let cluster = suite.get("cluster")?;
    let had_todays_power_losses =
        cluster["disk-model"] == "v2" && cluster["silent-power-loss"] == true;
    migrate_suite(suite);
    for fault in items(plan.get_mut("faults")) {
        fault.get_mut("act").into_iter().for_each(migrate_fault);
    }
    plan.insert("format".into(), Plan::FORMAT.into());
    Some(Migrated { text: serde_yaml::to_string(&plan).ok()?, had_todays_power_losses })
}

impl Migrated {
    /// Completes the `plan` that was parsed from its text.
    pub(crate) fn complete(&self, plan: &mut Plan) {
        if plan.suite.cluster.supports(Capability::FileOperations) {
            // Releases that settled the first start said so in the plan.
            plan.suite.cluster.settle.get_or_insert(false);
        }
        let loses_power = plan.faults.iter().any(|it| it.act.has(Tag::InterceptsDisk));
        plan.replay_note = (loses_power && !self.had_todays_power_losses).then_some(
            "this plan was recorded with milder power losses (disk model v1, or closed connections), \
             and is replayed with today's, so its result may differ",
        );
    }
}

/// Migrates a suite as plans and explorations stored it.
pub(super) fn migrate_suite(suite: &mut Value) {
    if let Some(cluster) = suite.get_mut("cluster").and_then(Value::as_mapping_mut) {
        cluster.shift_remove("disk-model");
        cluster.shift_remove("silent-power-loss");
    }
    items(suite.get_mut("faults")).for_each(migrate_fault);
    for entry in items(suite.get_mut("known-failures")) {
        rename_value(entry.get_mut("anomaly"), ANOMALIES);
    }
    for key in ["workloads", "explore-workloads"] {
        for load in items(suite.get_mut(key)) {
            let workload = load.get_mut("workload").and_then(Value::as_mapping_mut);
            for (name, options) in workload.into_iter().flatten() {
                if name == "append" || name == "predicate" {
                    keep_fixed_shape(options);
                }
                rename_value(options.get_mut("checkers"), CHECKERS);
                rename_value(options.get_mut("model"), MODELS);
            }
        }
    }
}

/// Format 1 omitted `varying: false`, which any of the three limits implied, even with its default value.
fn keep_fixed_shape(options: &mut Value) {
    if let Value::Mapping(options) = options
        && ["keys", "writes-per-key", "max-length"].iter().any(|it| options.contains_key(it))
    {
        options.entry("varying".into()).or_insert(false.into());
    }
}

/// Migrates a map from a fault's name to its keys.
fn migrate_fault(fault: &mut Value) {
    let Value::Mapping(fault) = fault else { return };
    for (name, renames) in FAULT_KEYS {
        if let Some(Value::Mapping(keys)) = fault.get_mut(name) {
            rename_keys(keys, renames);
        }
    }
    rename_keys(fault, FAULTS);
    fault.get_mut("scenario").into_iter().for_each(migrate_steps);
}

/// Migrates the faults that the steps of a scenario start, at any depth.
fn migrate_steps(value: &mut Value) {
    match value {
        Value::Sequence(steps) => steps.iter_mut().for_each(migrate_steps),
        Value::Mapping(keys) => {
            if let Some(fault) = keys.get_mut("start") {
                // A later step stops the fault by its label, which is its name by default.
                for (former, _) in FAULTS {
                    if let Some(Value::Mapping(keys)) = fault.get_mut(former) {
                        keys.entry("as".into()).or_insert((*former).into());
                    }
                }
                migrate_fault(fault);
            } else {
                keys.values_mut().for_each(migrate_steps);
            }
        }
        _ => {}
    }
}

fn items(list: Option<&mut Value>) -> impl Iterator<Item = &mut Value> {
    list.and_then(Value::as_sequence_mut).into_iter().flatten()
}

fn rename_keys(keys: &mut Mapping, renames: &Renames) {
    for (former, current) in renames {
        if let Some(value) = keys.shift_remove(former) {
            keys.insert((*current).into(), value);
        }
    }
}

fn rename_value(value: Option<&mut Value>, renames: &Renames) {
    match value {
        Some(Value::String(name)) => *name = current_name(renames, name).to_owned(),
        list => items(list).for_each(|it| rename_value(Some(it), renames)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::plan::suite::{Suite, smoke_with};

    /// Returns a plan with `faults`, and its text in format 1.
    fn plan_and_former_text(faults: &[&str]) -> (Plan, String) {
        let plan = Plan::resolve(smoke_with("", faults).unwrap(), 1);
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
            Plan::parse("plan.yaml", &format!("format: {format}\n{former}"))
                .unwrap_err()
                .to_string()
        };
        assert!(error(2).contains("storm"), "{}", error(2));
        assert!(error(3).contains("has format 3"), "{}", error(3));
    }
}
