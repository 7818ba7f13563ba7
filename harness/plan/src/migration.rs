//! Upgrades plan files of format 1 (those without the key `format`) by rewriting their YAML, so old runs still replay.

use checker::migration::{ANOMALIES, FAULTS, Renames, current_name};
use serde_yaml::{Mapping, Value};

use crate::Plan;
use crate::fault::FaultTag;
use crate::targets::Capability;

/// The renamed options of faults: each fault's former name, with pairs of the old and the new option name.
pub const FAULT_KEYS: [(&str, &Renames); 2] =
    [("disk", &[("trouble", "error")]), ("damage", &[("decay", "mode")])];

/// The values of a workload's `checkers` and `model` that were renamed.
const CHECKERS: &Renames = &[
    ("durable", "lost-writes"),
    ("deleted", "resurrection"),
    ("convergent", "convergence"),
    ("live", "liveness"),
];
const MODELS: &Renames = &[("queue", "fifo-queue")];

/// A format 1 plan after conversion to the current format. `text` is its YAML.
pub(crate) struct Migrated {
    pub(crate) text: String,
    /// Whether the plan was recorded with the same simulation of power losses that this release uses.
    has_current_disk_model: bool,
}

/// Returns `None` unless `text` is a plan of format 1.
pub(crate) fn migrate(text: &str) -> Option<Migrated> {
    let mut plan: Mapping = yaml::parse_within(text.as_bytes(), Plan::BYTES_MAX).ok()?;
    if plan.contains_key("format") {
        return None;
    }
    let suite = plan.get_mut("suite")?;
    let cluster = suite.get("cluster")?;
    let has_current_disk_model =
        cluster["disk-model"] == "v2" && cluster["silent-power-loss"] == true;
    migrate_suite(suite);
    for fault in items(plan.get_mut("faults")) {
        fault.get_mut("act").into_iter().for_each(migrate_fault);
    }
    plan.insert("format".into(), Plan::FORMAT.into());
    Some(Migrated { text: serde_yaml::to_string(&plan).ok()?, has_current_disk_model })
}

impl Migrated {
    /// Sets the defaults of format 1 in the parsed `plan`, and a warning if its power losses now behave differently.
    pub(crate) fn apply_old_defaults(&self, plan: &mut Plan) {
        if plan.suite.cluster.supports(Capability::FileOperations) {
            // `settle` makes the files from the cluster's first start durable. Releases without that key never did so.
            plan.suite.cluster.settle.get_or_insert(false);
        }
        let loses_power =
            plan.faults.iter().any(|fault| fault.act.has_tag(FaultTag::InterceptsDisk));
        plan.replay_note = (loses_power && !self.has_current_disk_model).then_some(
            "this plan was recorded with milder power losses (disk model v1, or closed connections), \
             and is replayed with today's, so its result may differ",
        );
    }
}

/// Migrates a format 1 suite, as embedded in a plan or saved by `schism explore`.
pub fn migrate_suite(suite: &mut Value) {
    if let Some(cluster) = suite.get_mut("cluster").and_then(Value::as_mapping_mut) {
        cluster.shift_remove("disk-model");
        cluster.shift_remove("silent-power-loss");
    }
    items(suite.get_mut("faults")).for_each(migrate_fault);
    for entry in items(suite.get_mut("known-failures")) {
        rename_value(entry.get_mut("anomaly"), ANOMALIES);
    }
    for key in ["workloads", "explore-workloads"] {
        for entry in items(suite.get_mut(key)) {
            let workload = entry.get_mut("workload").and_then(Value::as_mapping_mut);
            for (name, options) in workload.into_iter().flatten() {
                if name == "append" || name == "predicate" {
                    keep_fixed_sizes(options);
                }
                rename_value(options.get_mut("checkers"), CHECKERS);
                rename_value(options.get_mut("model"), MODELS);
            }
        }
    }
}

/// In format 1, setting a size limit also kept transaction sizes from varying. Today that needs `varying: false`.
fn keep_fixed_sizes(options: &mut Value) {
    if let Value::Mapping(options) = options
        && ["keys", "writes-per-key", "max-length"].iter().any(|key| options.contains_key(key))
    {
        options.entry("varying".into()).or_insert(false.into());
    }
}

/// Renames a fault and its options, which are written as `NAME: { OPTION: VALUE }`.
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
                // Later steps may refer to the fault by its old name, so keep that name as its label (the key `as`).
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
        list => items(list).for_each(|item| rename_value(Some(item), renames)),
    }
}
