//! Reads the summaries, sweeps, explorations and snapshots of earlier releases as today's types.
//!
//! Most of these types are embedded in several files, so they are migrated whenever they are deserialized.

use checker::migrate_on_read;
use checker::migration::{ANOMALIES, FAULTS, Fields, Renames, objects, rename_keys, rename_value};
use serde_json::Value;

use crate::explore::Exploration;
use crate::known::KnownOutcome;
use crate::run::run_info::RunInfo;
use crate::run::summary::WorkloadSummary;
use crate::run::symptom::ActiveFault;
use crate::sweep::Sweep;

/// The options in recorded command lines that were renamed.
const OPTIONS: &Renames = &[("--tier", "--network-mode"), ("--healthy", "--control")];

/// The built-in columns of sweeps in format 1.
const COLUMNS: &Renames = &[("calm", "none"), ("cut", "partition"), ("power", "power-loss")];

/// The labels of the faults that an exploration chooses from.
const LABELS: &Renames = &[
    ("cut in two", "two-way partition"),
    ("uneven cut", "asymmetric partition"),
    ("all links cut", "all nodes isolated"),
    ("wrong clock", "clock skew"),
    ("damaged table", "corrupted SSTable"),
];

migrate_on_read!(RunInfo, |fields| {
    rename_keys(fields, &[("tier", "network_mode")]);
    migrate_command(fields);
});

migrate_on_read!(WorkloadSummary, |fields| {
    if let Some(kinds) = object(fields, "under_faults") {
        rename_keys(kinds, FAULTS);
    }
});

migrate_on_read!(ActiveFault, |fields| rename_value(fields.get_mut("kind"), FAULTS));

migrate_on_read!(KnownOutcome, rename_anomalies);

migrate_on_read!(Sweep, |fields| {
    // Since format 2, a column has the name that its table gives it.
    if fields.get("format").is_none_or(|it| it != 1) {
        return;
    }
    let renames = [COLUMNS, FAULTS].concat();
    for column in objects(fields.get_mut("faults")) {
        rename_value(column.get_mut("name"), &renames);
    }
    for cell in objects(fields.get_mut("cells")) {
        rename_value(cell.get_mut("fault"), &renames);
        rename_keys(cell, &[("promises", "properties")]);
    }
});

migrate_on_read!(Exploration, |fields| {
    for bug in objects(fields.get_mut("bugs")) {
        rename_value(bug.get_mut("anomaly"), ANOMALIES);
        rename_value(bug.get_mut("options"), OPTIONS);
        migrate_command(bug);
    }
    if let Some(overlaps) = object(fields, "overlaps") {
        rename_keys(overlaps, FAULTS);
        overlaps
            .values_mut()
            .filter_map(Value::as_object_mut)
            .for_each(|it| rename_keys(it, FAULTS));
    }
    for options in object(fields, "choices").into_iter().flat_map(Fields::values_mut) {
        if let Value::Object(options) = options {
            *options =
                options.iter().map(|(label, runs)| (option_label(label), runs.clone())).collect();
        }
    }
});

/// Returns today's label for an option of an exploration, such as `wrong clock` or `storm (faults[0] of smoke)`.
pub fn option_label(label: &str) -> String {
    match label.split_once(" (faults[") {
        Some((kind, rest)) => {
            format!("{} (faults[{rest}", checker::migration::current_name(FAULTS, kind))
        }
        None => checker::migration::current_name(LABELS, label).to_owned(),
    }
}

/// Returns a line of a stored snapshot with today's name for its anomaly.
pub(crate) fn snapshot_line(line: &str) -> String {
    let renamed = ["  ", "anomaly: ", "known: ", "missing: "].into_iter().find_map(|prefix| {
        let rest = line.strip_prefix(prefix)?;
        // An entry of the known failures may list several anomalies.
        let is_list = matches!(prefix, "known: " | "missing: ");
        let names = ANOMALIES.iter().filter(|(former, _)| is_list || rest.starts_with(former));
        let rest =
            names.fold(rest.to_owned(), |it, (former, current)| it.replacen(former, current, 1));
        Some(format!("{prefix}{rest}"))
    });
    renamed.unwrap_or_else(|| line.to_owned())
}

/// Whether a shrunk `plan` failed in none of its runs. `schism shrink` used to save such plans.
pub(crate) fn has_never_failed(plan: &str) -> bool {
    plan.starts_with("# 0 of")
}

fn object<'f>(fields: &'f mut Fields, key: &str) -> Option<&'f mut Fields> {
    fields.get_mut(key)?.as_object_mut()
}

fn migrate_command(fields: &mut Fields) {
    if let Some(Value::String(command)) = fields.get_mut("repeat") {
        let words = command.split(' ').map(|it| checker::migration::current_name(OPTIONS, it));
        *command = words.collect::<Vec<_>>().join(" ");
    }
}

/// Renames the values of `anomaly` at any depth.
fn rename_anomalies(fields: &mut Fields) {
    rename_value(fields.get_mut("anomaly"), ANOMALIES);
    for value in fields.values_mut() {
        match value {
            Value::Object(inner) => rename_anomalies(inner),
            list => objects(Some(list)).for_each(rename_anomalies),
        }
    }
}

#[cfg(test)]
mod tests {
    use checker::Finding;
    use serde_json::json;

    use super::*;
    use crate::Snapshot;

    #[test]
    fn a_snapshot_with_a_former_name_matches_only_that_anomaly() {
        let findings = |name: &str| -> [Finding; 1] {
            let anomaly = json!({"name": name, "counterexample": [], "because": ""});
            let finding = json!({"checker": "recovery", "verdict": "invalid", "summary": "", "anomalies": [anomaly]});
            [serde_json::from_value(finding).unwrap()]
        };
        for form in [Snapshot::full, Snapshot::outline] {
            for (former, current) in ANOMALIES {
                let snapshot = form(&findings(current));
                let stored = snapshot.to_string().replace(current, former);
                assert!(stored.contains(former), "{stored}");
                assert_eq!(snapshot.diff(&stored), None);
                assert!(form(&findings("stale read")).diff(&stored).is_some());
            }
        }
    }

    #[test]
    fn only_a_sweep_of_format_1_has_its_columns_renamed() {
        let column = |format: u32| {
            let sweep = json!({
                "format": format, "repeat": "", "started": "2020-01-01T00:00:00Z", "duration_ms": 0, "jobs": 1,
                "runs": 0, "missing_runs": 0, "configurations": [], "cells": [],
                "faults": [{"name": "cut", "about": ""}],
            });
            serde_json::from_value::<Sweep>(sweep).unwrap().faults.remove(0).name
        };
        assert_eq!([column(1), column(2)], ["partition", "cut"]);
    }

    #[test]
    fn an_exploration_counts_its_faults_under_todays_names() {
        let mut former = json!(Exploration::default());
        former["overlaps"] = json!({"storm": {"damage": 2}});
        former["choices"] = json!({"fault": {"wrong clock": 3, "storm (faults[0] of a)": 4}});
        let current = json!(serde_json::from_value::<Exploration>(former).unwrap());
        assert_eq!(current["overlaps"], json!({"crash-loop": {"corruption": 2}}));
        assert_eq!(
            current["choices"]["fault"],
            json!({"clock skew": 3, "crash-loop (faults[0] of a)": 4})
        );
    }

    #[test]
    fn a_recorded_command_can_be_run_again() {
        let former = json!({
            "suite": "a", "seed": 1, "tier": "relays", "started": "2020-01-01T00:00:00Z", "nodes": [],
            "repeat": "schism run a --tier relays",
        });
        let run: RunInfo = serde_json::from_value(former).unwrap();
        assert_eq!(
            [run.network_mode, run.repeat],
            ["relays", "schism run a --network-mode relays"]
        );
    }
}
