//! Every fault must expose a defect, and raise no false alarm. `ci/calibration` has the table.

mod case;
mod nightly;
mod objects;
mod table;

use std::collections::HashMap;
use std::sync::Mutex;
use std::{env, fs, thread};

use itertools::Itertools as _;

use self::case::Case;
use self::table::{Row, Table, native_launches};
use crate::require;
use crate::workspace::{Workspace, expect, project};

/// Selects the rows that have all of its words as their fault, defect or launch.
const SELECTION: &str = "SCHISM_TEST_CALIBRATION";
/// Runs mostly wait.
const CONCURRENT_RUNS: usize = 6;
/// These faults touch no disk, clock or start of an external server. All others, and thus new ones,
/// need every native launch.
const NEED_ONE_LAUNCH: &str = "partition impair hold client-partition pause out-of-files command \
    reset port-partition scenario crash-at swap-disks foreign-disk leftover-node \
    reconfigure reweigh join leave remove replace lose-datacentre";

/// Returns a workspace with the Python servers and their client.
pub(super) fn workspace() -> Workspace {
    require::target(&["python3"]);
    let workspace = Workspace::new();
    for file in ["server.py", "objects.py", "replicator.py", "client.py", "objects.yaml"] {
        fs::copy(project("ci/calibration").join(file), workspace.path(file)).unwrap();
    }
    workspace
}

#[test]
fn every_registered_fault_names_a_defect_for_each_launch_that_it_needs() {
    let table = Table::read();
    let reference = Workspace::new().schism("faults --markdown", 0).out;
    let headings = reference.lines().filter_map(|line| line.strip_prefix("## "));
    let registered = headings.filter(|it| !it.contains(' ')).sorted().collect_vec();
    let named = table.rows.iter().filter_map(|row| row.fault.as_deref()).sorted().dedup();
    assert_eq!(named.collect_vec(), registered, "each fault needs a row in table.yaml");
    for fault in registered {
        let covers = |row: &Row| {
            row.fault.as_deref() == Some(fault)
                && if NEED_ONE_LAUNCH.split(' ').contains(&fault) {
                    !row.launches.is_empty()
                } else {
                    native_launches().iter().all(|it| row.launches.contains(it))
                }
        };
        assert!(table.rows.iter().any(covers), "`{fault}` lacks a launch in table.yaml");
    }
}

#[test]
fn the_manual_shows_the_calibration_table() {
    const HEADER: &str =
        "| Fault | Defect | Found by | Survives | Launches |\n|---|---|---|---|---|\n";
    let code = |name: Option<String>| name.map_or_default(|it| format!("`{it}`"));
    let lines = Table::read().rows.into_iter().map(|row| {
        let names = [row.fault, Some(row.defect), Some(row.found_by), row.survives].map(code);
        format!("| {} | {} |", names.join(" | "), row.launches.join(", "))
    });
    let path = project("docs/internals/selftest.md");
    let page = fs::read_to_string(&path).unwrap();
    let (before, rest) = page.split_once(HEADER).unwrap();
    let (_, after) = rest.split_once("\n\n").unwrap();
    let current = format!("{before}{HEADER}{}\n\n{after}", lines.format("\n"));
    if env::var_os("SCHISM_UPDATE_DOCS").is_some() {
        fs::write(path, current).unwrap();
    } else {
        assert!(page == current, "selftest.md is outdated: set SCHISM_UPDATE_DOCS=1");
    }
}

#[test]
#[ignore = "slow tier"]
fn every_defect_is_found_and_every_control_run_is_valid() {
    let here = workspace_with_c_server();
    let table = Table::read();
    let launches = test_size::third(selected_launches(&table));
    let lines =
        launches.map(|(row, launch)| (row.names(launch), table.cases(row, launch))).collect_vec();
    assert!(!lines.is_empty(), "{SELECTION} selects no row");
    let cases = lines.iter().flat_map(|(_, cases)| cases).map(|(_, case)| case);
    // The longest runs are at the end of the table, and start first.
    let cases = cases.rev().unique().collect_vec();
    let results: HashMap<&Case, _> =
        run_all(&cases, |&case, name| (case, case.run(&here, name))).into_iter().collect();
    for ([fault, defect, launch], cases) in &lines {
        let cells = cases.iter().map(|(label, case)| match &results[case] {
            Ok(verdicts) => format!("{label}: {verdicts}"),
            Err(verdicts) => format!("{label}: {verdicts} (FAILED)"),
        });
        eprintln!("{fault:17}{defect:27}{launch:11}{}", cells.format("; "));
    }
    assert!(results.values().all(Result::is_ok), "repeat a row with {SELECTION}='FAULT LAUNCH'");
}

fn workspace_with_c_server() -> Workspace {
    require::fuse();
    require::compose();
    let here = workspace();
    expect(&mut here.program(project("ci/calibration/sets/build.sh")), 0);
    here
}

fn is_selected(names: &[&str]) -> bool {
    env::var(SELECTION).unwrap_or_default().split_whitespace().all(|word| names.contains(&word))
}

fn selected_launches(table: &Table) -> Vec<(&Row, &str)> {
    let all =
        table.rows.iter().flat_map(|row| row.launches.iter().map(move |it| (row, it.as_str())));
    all.filter(|(row, launch)| is_selected(&row.names(launch))).collect()
}

/// Calls `run` with each case and a unique name, and returns the results in any order.
fn run_all<C: Sync, R: Send>(cases: &[C], run: impl Fn(&C, &str) -> R + Sync) -> Vec<R> {
    let queue = Mutex::new(cases.iter().enumerate());
    let work = || {
        let cases = std::iter::from_fn(|| queue.lock().unwrap().next());
        cases.map(|(index, case)| run(case, &format!("case-{index}"))).collect_vec()
    };
    thread::scope(|scope| {
        let workers = [(); CONCURRENT_RUNS].map(|()| scope.spawn(work));
        workers.into_iter().flat_map(|it| it.join().unwrap()).collect()
    })
}
