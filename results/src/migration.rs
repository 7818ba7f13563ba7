//! Reads the summaries, benchmarks, sweeps, explorations and snapshots of earlier releases as today's types.
//!
//! Most of these types are embedded in several files, so they are migrated whenever they are deserialized.

mod bench;

use checker::migrate_on_read;
use checker::migration::{ANOMALIES, FAULTS, Fields, Renames, objects, rename_keys, rename_value};
use itertools::Itertools as _;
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

/// How the entries of the sorted lists in a snapshot begin.
const SNAPSHOT_LISTS: [&str; 4] = ["  ", "anomaly: ", "known: ", "missing: "];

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
    if fields.get("format").is_none_or(|it| it != 1) {
        return;
    }
    // The columns of a user's table keep their names, as they do in new sweeps.
    let columns = objects(fields.get_mut("faults")).collect_vec();
    let named = |name: &str| columns.iter().find(|it| it.get("name").is_some_and(|it| it == name));
    let is_renamed = |(former, current): &&(&str, &str)| {
        let about = named(former).and_then(|it| it.get("about")?.as_str());
        about.is_some_and(is_built_in) && named(current).is_none()
    };
    let renames = COLUMNS.iter().filter(is_renamed).copied().collect_vec();
    for column in columns {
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

/// Returns a stored snapshot with today's names of anomalies, in the order of those names.
pub(crate) fn snapshot(stored: &str) -> String {
    let lines = stored.lines().map(snapshot_line).collect_vec();
    if lines.iter().eq(stored.lines()) {
        return stored.to_owned();
    }
    // An entry is a line with the indented lines of its counterexample.
    let mut entries =
        lines.chunk_by(|_, next| next.starts_with("    ") || next.is_empty()).collect_vec();
    let list = |entry: &[String]| SNAPSHOT_LISTS.iter().position(|it| entry[0].starts_with(it));
    for entries in entries.chunk_by_mut(|one, next| list(one).is_some() && list(one) == list(next))
    {
        entries.sort_by_key(|entry| without_count(&entry[0]));
    }
    entries.into_iter().flatten().join("\n")
}

fn snapshot_line(line: &str) -> String {
    let renamed = SNAPSHOT_LISTS.into_iter().find_map(|prefix| {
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

/// Removes the ending ` (3 times)`, which is added after sorting.
fn without_count(heading: &str) -> &str {
    let counted = heading.strip_suffix(" times)").and_then(|it| it.rsplit_once(" ("));
    counted.map_or(heading, |it| it.0)
}

/// Whether the description of a sweep's column is that of a built-in fault, which ends with its duration.
fn is_built_in(about: &str) -> bool {
    let rest =
        about.trim_end_matches(" It targets the leader.").rsplit_once(", for ").map(|it| it.1);
    let is_duration = |it: &str| it.parse::<jiff::SignedDuration>().is_ok();
    about == "The suite has no faults."
        || rest.and_then(|it| it.strip_suffix('.')).is_some_and(is_duration)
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
        // The other names sort between the former ones and today's.
        let findings = |name: &str| -> [Finding; 1] {
            let anomalies = [name, name, "lost acknowledged write", "release of b"]
                .map(|it| json!({"name": it, "counterexample": [], "because": "why"}));
            let finding = json!({"checker": "recovery", "verdict": "invalid", "summary": "", "anomalies": anomalies});
            [serde_json::from_value(finding).unwrap()]
        };
        for form in [Snapshot::full, Snapshot::outline] {
            for (former, current) in ANOMALIES {
                let snapshot = form(&findings(current));
                let text = snapshot.to_string().replace(current, former);
                let lines = text.lines().collect_vec();
                let mut entries = lines.chunk_by(|_, next| next.starts_with("    ")).collect_vec();
                let first_anomaly = entries.len() - 3;
                entries[first_anomaly..].sort();
                let stored = entries.concat().join("\n");
                assert!(stored.contains(former), "{stored}");
                assert_eq!(snapshot.diff(&stored), None);
                assert!(form(&findings("stale read")).diff(&stored).is_some());
            }
        }
    }

    #[test]
    fn only_the_built_in_columns_of_format_1_are_renamed() {
        let first = |format: u32, names: &[&str], about: &str| {
            let columns = names.iter().map(|it| json!({"name": it, "about": about})).collect_vec();
            let sweep = json!({
                "format": format, "repeat": "", "started": "2020-01-01T00:00:00Z", "duration_ms": 0, "jobs": 1,
                "runs": 0, "missing_runs": 0, "configurations": [], "cells": [], "faults": columns,
            });
            serde_json::from_value::<Sweep>(sweep).unwrap().faults.remove(0).name
        };
        let built_in = "The network is partitioned, for 1.5s. It targets the leader.";
        assert_eq!(first(1, &["cut"], built_in), "partition");
        assert_eq!(first(2, &["cut"], built_in), "cut");
        assert_eq!(first(1, &["cut"], "One node is cut off, for good."), "cut");
        assert_eq!(first(1, &["cut", "partition"], built_in), "cut");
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
