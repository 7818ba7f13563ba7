//! Tests what a recording learns from system calls, with the programs of `engines.c`.

use serde_json::{Value, json};

use super::{cause, search};
use crate::require;
use crate::workspace::{Workspace, assert_has, expect};

const ENGINES: &str = include_str!("engines.c");

fn compile_engines() -> Workspace {
    let here = Workspace::empty();
    here.write("engines.c", ENGINES);
    expect(here.program("cc").args(["-g", "-pthread", "-o", "engines", "engines.c"]), 0);
    here
}

fn select(here: &Workspace, engine: &str, variant: &str) {
    let step = |step: &str| json!(["./engines", engine, variant, step]);
    let mut test =
        json!({"setup": step("setup"), "workload": step("workload"), "check": step("check")});
    if engine.contains("resume") || engine.contains("clear-tail") {
        test["write"] = step("write");
    }
    here.write("test.yaml", &test.to_string());
}

/// Requires that each engine is valid, and that its broken variant has the cause `title`.
#[track_caller]
fn find(engines: &[&str], title: &str) {
    let here = compile_engines();
    for engine in engines {
        select(&here, engine, "correct");
        search(&here, "test.yaml", 0);
        select(&here, engine, "broken");
        cause(&search(&here, "test.yaml", 1), title);
    }
}

#[test]
#[ignore = "slow tier"]
fn a_sync_does_not_cover_what_another_thread_writes_meanwhile() {
    find(&["group-commit", "mapped-group-commit"], "lost `write db`");
}

#[test]
#[ignore = "slow tier"]
fn msync_and_synchronous_writes_cover_only_their_pages() {
    find(&["range-msync", "range-dsync", "range-rwf"], "lost `write db`");
}

#[test]
#[ignore = "slow tier"]
fn a_mapped_page_can_reach_the_disk_before_the_log() {
    find(&["mapped-write-ahead", "mapped-write-ahead-dsync"], "lost `write log`");
}

#[test]
#[ignore = "slow tier"]
fn a_mapped_store_stays_unsynced_across_a_kill() {
    find(&["mapped-resume"], "lost `write db`");
}

#[test]
#[ignore = "slow tier"]
fn a_recovery_must_clear_stale_records_durably() {
    find(&["clear-tail", "synced-clear-tail", "logged-clear-tail"], "lost `write db`");
    find(&["truncate-clear-tail"], "torn `resize db`");
}

#[test]
#[ignore = "slow tier"]
fn either_the_check_or_the_write_may_clear_stale_records() {
    find(&["readonly-clear-tail", "separate-clear-tail"], "lost `write db`");
}

#[test]
#[ignore = "slow tier"]
fn a_page_fault_in_the_buffer_does_not_split_a_sector() {
    let here = compile_engines();
    select(&here, "split", "correct");
    search(&here, "test.yaml", 0);
    assert_has(&here.read("result/trace-1.txt"), "write db (offset 4096, 512 bytes)");
}

#[test]
#[ignore = "slow tier"]
fn a_file_from_o_tmpfile_needs_an_fsync() {
    find(&["tmpfile"], "lost `write (O_TMPFILE)`");
}

#[test]
#[ignore = "slow tier"]
fn a_syncfs_of_another_file_system_makes_nothing_durable() {
    find(&["syncfs", "syncfs-parent"], "lost `write db`");
}

#[test]
#[ignore = "slow tier"]
fn signals_do_not_make_file_calls_fail() {
    find(&["timer", "timer-group-commit"], "lost `write db`");
}

#[test]
#[ignore = "slow tier"]
fn limits_are_listed_only_if_the_program_meets_them() {
    let here = compile_engines();
    let [with, without] = ["mapped-unobservable", "range-dsync"].map(|engine| {
        select(&here, engine, "correct");
        search(&here, "test.yaml", 0)["not_checked"].to_string()
    });
    for limit in ["memory map", "AIO", "changes of modes"] {
        assert_has(&with, limit);
        assert!(!without.contains(limit), "{without}");
    }
    assert!(!without.contains("intercepted"), "{without}");
}

/// Runs a search with call stacks, and returns its output and the frames of the lost operation.
fn search_with_stacks(here: &Workspace) -> (String, Vec<Value>) {
    require::target(&["gdb"]);
    require::fuse();
    let output = here.schism("crash-points test.yaml --jobs 1", 1).out;
    let (_, page) = output.trim().rsplit_once("Report  ").unwrap();
    let report: Value =
        serde_json::from_str(&here.read(&page.replace("report.html", "crash-points.json")))
            .unwrap();
    let frames = report["causes"][0]["call_stacks"][0]["frames"].as_array();
    (output, frames.unwrap_or_else(|| panic!("no stack in {report:#}")).clone())
}

#[test]
#[ignore = "slow tier"]
fn the_stack_of_an_unsynced_write_in_c_has_its_lines() {
    let here = compile_engines();
    select(&here, "range-rwf", "broken");
    let (output, frames) = search_with_stacks(&here);
    let line = |text: &str| ENGINES.lines().position(|it| it.contains(text)).unwrap() + 1;
    assert_has(&output, &format!("engines.c:{}", line("the record's write")));
    assert_has(&output, &format!("engines.c:{}", line("pwritev2")));
    let caller = frames.iter().find(|it| it["function"] == "range").unwrap();
    assert_eq!(caller["line"], line("the range's call"));
}

#[test]
#[ignore = "slow tier"]
fn the_stack_of_an_unsynced_write_in_a_rust_thread_has_its_line() {
    let source = r#"use std::io::Write;
        fn commit() -> std::io::Result<()> {
            let mut log = std::fs::File::create(std::env::var("DATA").unwrap() + "/log")?;
            log.write_all(b"1\n")?;
            log.sync_all()?;
            log.write_all(b"2\n")?;
            Ok(println!("2"))
        }
        fn main() { std::thread::spawn(commit).join().unwrap().unwrap() }"#;
    let here = Workspace::empty();
    here.write("store.rs", source);
    let mut rustc = here.program(require::program("rustc"));
    // The project's directory selects the toolchain.
    rustc.current_dir(crate::workspace::project("")).args(["-g", "-o"]);
    expect(rustc.args([here.path("store"), here.path("store.rs")]), 0);
    let check = "while read n; do grep -qax $n \"$DATA/log\"; done";
    here.write("test.yaml", &json!({"workload": ["./store"], "check": check}).to_string());
    assert_has(&search_with_stacks(&here).0, "store.rs:6");
}
