//! Tests `schism crash-points` on recordings. Each mistake comes with the correct version of its program.

mod commands;
mod coverage;
mod known;
mod live;
mod servers;
mod system_calls;

use serde_json::Value;

use crate::require;
use crate::workspace::Workspace;

/// Runs a search, which must end with `code`, and returns its JSON report. Its directory is then `result`.
#[track_caller]
fn search(here: &Workspace, arguments: &str, code: i32) -> Value {
    require::namespaces();
    require::fuse();
    // A state that two points share is described by the worker that reaches it first.
    let jobs = if arguments.contains("--jobs") { "" } else { "--jobs 1" };
    let output =
        here.schism(&format!("crash-points {arguments} {jobs} --no-call-stacks"), code).out;
    let (_, report) = output.trim().rsplit_once("Report  ").unwrap();
    let _ = std::fs::remove_file(here.path("result"));
    std::os::unix::fs::symlink(here.path(report).parent().unwrap(), here.path("result")).unwrap();
    assert!(!here.path("result/scratch").exists());
    serde_json::from_str(&here.read("result/crash-points.json")).unwrap()
}

/// Returns the first cause whose title starts with `title`.
#[track_caller]
fn cause<'r>(report: &'r Value, title: &str) -> &'r Value {
    let mut causes = report["causes"].as_array().unwrap().iter();
    causes
        .find(|it| it["title"].as_str().unwrap().starts_with(title))
        .unwrap_or_else(|| panic!("no cause {title:?} in {report:#}"))
}
