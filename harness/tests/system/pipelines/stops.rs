//! Tests batches that stop early: at the time limit, at the first failure, and by a signal.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::process::{Child, Stdio};
use std::sync::mpsc;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::sys::stat::Mode;
use nix::unistd::{Pid, mkfifo};

use crate::workspace::{Workspace, assert_has};

const DEADLINE: Duration = Duration::from_mins(1);

/// Starts a batch with two seeds of `good` and of `long`, one run at a time. Returns when the first of `good` has ended,
/// and the first of `long`, which would take an hour, has recorded that its client ended with `code`.
fn under_way(here: &Workspace, code: u8) -> Child {
    mkfifo(&here.path("calls"), Mode::S_IRWXU).unwrap();
    // Open for writing too, so that no end of file comes between two calls.
    let calls = File::options().read(true).write(true).open(here.path("calls")).unwrap();
    here.suite("long", "1h", &format!("echo >calls; exit {code}"));
    let mut command = here.command("run good.yaml long.yaml --seeds 2 --jobs 1 --results out");
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let (called, call) = mpsc::channel();
    // A client records the end of a call before it begins the next.
    std::thread::spawn(move || called.send(BufReader::new(calls).lines().nth(1)));
    if call.recv_timeout(DEADLINE).is_err() {
        child.kill().unwrap();
        panic!("the long run did not begin: {}", here.read("out/report.md"));
    }
    child
}

fn signalled(mut child: Child, signal: Signal) -> Option<i32> {
    kill(Pid::from_raw(child.id().cast_signed()), signal).unwrap();
    child.wait().unwrap().code()
}

#[test]
fn an_interrupted_batch_counts_no_unfinished_run_as_valid() {
    let here = Workspace::new();
    assert_eq!(signalled(under_way(&here, 0), Signal::SIGINT), Some(255));
    assert_eq!(here.totals("out"), "1 cut-short, 2 not-started, 1 valid");
    assert_has(&here.read("out/report.md"), "The batch was interrupted.");
    assert_has(&here.read("out/junit.xml"), r#"tests="3" failures="0" errors="2""#);
}

#[test]
fn a_run_that_is_stopped_after_a_violation_is_invalid() {
    let here = Workspace::new();
    assert_eq!(signalled(under_way(&here, 3), Signal::SIGTERM), Some(1));
    assert_eq!(here.totals("out"), "1 invalid, 2 not-started, 1 valid");
}

#[test]
fn a_killed_batch_leaves_its_reports_and_merges_as_incomplete() {
    let here = Workspace::new();
    assert_eq!(signalled(under_way(&here, 0), Signal::SIGKILL), None);
    assert_eq!(here.totals("out"), "1 cut-short, 2 not-started, 1 valid");
    assert_has(&here.read("out/report.md"), "or it was killed");
    assert_has(&here.read("out/junit.xml"), r#"errors="2""#);
    here.schism("merge out", 255);
}

#[test]
fn the_time_limit_leaves_a_batch_unknown_also_in_a_merge() {
    let here = Workspace::new();
    here.suite("long", "1h", "true");
    let printed = here.schism("run long.yaml --seeds 5 --jobs 1 --time-limit 1s --results out", 2);
    assert_has(&printed.out, "The batch reached its time limit.");
    assert_eq!(here.totals("out"), "1 cut-short, 4 not-started");
    here.schism("merge out", 2);
}

#[test]
fn fail_fast_stops_the_runs_under_way_and_starts_no_more() {
    let here = Workspace::new();
    here.suite("a-long", "1h", "true");
    here.schism("run a-long.yaml bad.yaml --seeds 3 --jobs 2 --fail-fast --results out", 1);
    assert_eq!(here.totals("out"), "1 cut-short, 1 invalid, 4 not-started");
}
