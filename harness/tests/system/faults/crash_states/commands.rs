//! Tests programs without a server. They are shell scripts, in which `sync FILE` is an fsync.

use serde_json::{Value, json};

use super::{cause, search};
use crate::require;
use crate::workspace::{Workspace, assert_has, expect, project};

pub(super) const APPEND: &str = "for n in 1 2; do echo $n >> log; sync log; echo $n; done";
pub(super) const HAS_ALL: &str = "while read n; do grep -qax $n log; done";
const REPLACE: &str = "seq 1 > new; sync new; mv new log; sync .";

/// Writes a test whose scripts run in the data directory.
pub(super) fn prepare(mut test: Value) -> Workspace {
    for key in ["setup", "workload", "check", "write"] {
        if let Some(script) = test[key].as_str() {
            test[key] = json!(format!("cd \"$DATA\"; {script}"));
        }
    }
    let here = Workspace::empty();
    here.write("test.yaml", &test.to_string());
    here
}

#[track_caller]
pub(super) fn run(test: Value, options: &str, code: i32) -> Value {
    let depth = if options.contains("--depth") { "" } else { "--depth 2" };
    search(&prepare(test), &format!("test.yaml {depth} {options}"), code)
}

/// Requires that `test` is valid, and invalid with `mistake` in place of `correct`. Returns that report.
#[track_caller]
pub(super) fn find(test: &Value, options: &str, correct: &str, mistake: &str) -> Value {
    run(test.clone(), options, 0);
    run(serde_json::from_str(&test.to_string().replace(correct, mistake)).unwrap(), options, 1)
}

#[test]
fn a_lost_write_is_named_and_its_state_is_kept_untouched() {
    let check = format!("trap ': > checked' EXIT; echo '<b>' >&2; {HAS_ALL}");
    let here =
        prepare(json!({"workload": "seq 1 > new; mv new log; sync .; echo 1", "check": check}));
    let report = search(&here, "test.yaml --depth 1", 1);
    let lost = cause(&report, "lost `write new`");
    assert_eq!(
        json!([
            lost["losses"][0]["file"],
            lost["losses"][0]["offset"],
            lost["losses"][0]["length"]
        ]),
        json!(["new", 0, 2])
    );
    assert_has(&lost["survived"].to_string(), "rename new to log");
    assert_has(&here.schism("replay result/cause-1", 1).out, "the check failed");
    assert_eq!(
        (here.list("result/cause-1/data"), here.read("result/cause-1/data/log")),
        (vec!["log".to_owned()], String::new())
    );
    assert_has(&here.read("result/junit.xml"), "<failure");
    assert_has(&here.read("result/report.html"), "&#60;b&#62;");
    here.write("result/cause-1/data/log", "1\n");
    here.schism("replay result/cause-1", 0);
}

#[test]
fn sync_and_syncfs_make_writes_durable() {
    let workload = "echo 1 >> log; sync; echo 1; echo 2 >> log; sync -f log; echo 2";
    let report = run(json!({"workload": workload, "check": HAS_ALL}), "", 0);
    assert_eq!(report["points"], json!({"checked": 6, "total": 6}));
}

#[test]
#[ignore = "slow tier"]
fn the_overwrite_of_an_only_copy_is_torn() {
    let safe = "cp b new; sync new; mv new page";
    let test = json!({"setup": "seq 1000 1999 | tee a > page; seq 2000 2999 > b", "workload": safe, "check": "grep -q 1000 a; cmp -s a page || cmp b page"});
    cause(&find(&test, "", safe, "dd if=b of=page bs=8k conv=notrunc,fsync"), "torn `write page`");
    cause(
        &run(
            json!({"setup": ": > a; : > b", "workload": "echo 1 >> a; echo 1 >> b", "check": "cmp a b"}),
            "",
            1,
        ),
        "crash after `write a`",
    );
}

#[test]
#[ignore = "slow tier"]
fn a_failure_that_needs_two_losses_is_found_at_random_and_reduced() {
    let workload = "for file in p r s q; do echo new 1<> $file; done";
    let check = "grep -q ... p; case $(cat p q r s | xargs) in 'old new old new') exit 1; esac";
    let here =
        prepare(json!({"setup": "echo old | tee p q r s", "workload": workload, "check": check}));
    search(&here, "test.yaml --depth 1", 0);
    cause(&search(&here, "test.yaml --depth 2", 1), "lost `write p` and lost `write r`");
}

#[test]
#[ignore = "slow tier"]
fn a_missing_directory_fsync_fails_only_under_posix() {
    let test = json!({"workload": format!(": > log; sync .; {APPEND}"), "check": HAS_ALL});
    assert_eq!(
        cause(&find(&test, "--model posix", "sync .;", ""), "lost `create log`")["possible_on_ext4"],
        false
    );
    assert_eq!(
        cause(&find(&test, "--model posix", "sync log;", ""), "lost `write log`")["possible_on_ext4"],
        true
    );
    run(json!({"workload": APPEND, "check": HAS_ALL}), "", 0);
}

#[test]
#[ignore = "slow tier"]
fn holes_and_losses_follow_the_options() {
    let report = find(
        &json!({"setup": ": > log", "workload": APPEND, "check": format!(": accept; {HAS_ALL}")}),
        "",
        ": accept",
        "! od -An -tx1 log | grep -q 00 || exit 1",
    );
    assert_eq!(cause(&report, "hole in `write log`")["file_systems"], json!(["ext4"]));
    let one_block = json!({"setup": "seq 400 > all; : > log", "workload": "dd if=all of=log bs=4k conv=notrunc", "check": "grep -q 1 all; ! grep -qa 1 log || cmp all log"});
    run(one_block.clone(), "", 0);
    assert_eq!(cause(&run(one_block, "--append-holes", 1), "hole in")["file_systems"], json!([]));
    let report =
        run(json!({"workload": APPEND.replace("sync log;", ""), "check": HAS_ALL}), "--by kill", 0);
    assert_has(&report["not_checked"].to_string(), "a kill loses no write");
}

#[test]
#[ignore = "slow tier"]
fn a_cause_names_its_file_systems_and_auto_da_alloc() {
    let test = json!({"setup": "echo 0 > log", "workload": REPLACE, "check": "grep -q [01] log"});
    let report = find(&test, "", "sync new;", "");
    let lost = cause(&report, "lost `write new`");
    assert_eq!(lost["file_systems"], json!(["xfs"]));
    assert_has(&lost["model"].to_string(), "auto_da_alloc");
    let test = json!({"setup": "echo 123 > log", "workload": "truncate -s 1 log", "check": "grep -qax -e 1 -e 123 log"});
    assert_eq!(
        cause(&run(test, "", 1), "torn `resize log`")["file_systems"],
        json!(["ext4", "xfs"])
    );
}

#[test]
#[ignore = "slow tier"]
fn the_repair_of_a_torn_state_is_crashed_and_followed_by_a_write() {
    let (safe, workload) = (
        "sync new; mv new log",
        "for n in 1 2; do printf $n >> log; echo >> log; sync log; echo $n; done",
    );
    let check = format!(
        "if [ $(tail -c1 log | tr '\\0' x) ]; then sed '$d' log > new; {safe}; fi; {HAS_ALL}"
    );
    let test = json!({"setup": ": > log", "workload": workload, "check": check, "write": "echo 3 >> log; sync log; echo 3"});
    cause(&find(&test, "", "sync log; echo 3", "echo 3"), "lost `write log`");
    assert!(
        find(&test, "", safe, "cat new > log; sync log")["causes"][0]["first_crash"].is_string()
    );
    assert_has(
        &find(&test, "", safe, ":")["causes"][0]["symptom"].to_string(),
        "after a further write",
    );
}

#[test]
#[ignore = "slow tier"]
fn failures_before_the_first_acknowledgement_can_be_accepted_but_hide_no_others() {
    let test = json!({"workload": format!("echo 1 > version; sync version; {APPEND}"), "check": format!("[ ! -e version -o -s version ]; {HAS_ALL}")});
    assert_eq!(run(test.clone(), "", 1)["causes"][0]["before_first_acknowledgement"], true);
    cause(
        &find(&test, "--accept-first-start-failures", "sync version;", ""),
        "lost `write version`",
    );
}

#[test]
#[ignore = "slow tier"]
fn a_failed_fsync_must_be_neither_retried_nor_trusted_after_a_restart() {
    let append = "append() { printf '%4096s' $1 >> log; sync log || exit; echo $1; }";
    let rewrite = "cp log new; sync new; mv new log; sync .;";
    let check = "tr -s ' \\0' '\\n!' < log | sed '/!/{s/!//;q}' > list; while read n; do grep -qx $n list; done";
    let test = json!({"setup": ": > log", "workload": format!("{append}; append 1; append 2"), "check": check, "write": format!("{append}; {rewrite} append 3")});
    cause(
        &find(&test, "--by fsync-error", "|| exit", "|| sync log"),
        "failed `fsync log`, and the eviction",
    );
    cause(&find(&test, "--by fsync-error", rewrite, ""), "failed `fsync log`, a restart, and then");
    let test = json!({"workload": format!("{REPLACE}; echo 1"), "check": HAS_ALL});
    cause(
        &find(&test, "--by fsync-error", "sync .", "sync . || :"),
        "failed `fsync .`, and a power loss",
    );
}

#[test]
#[ignore = "slow tier"]
fn corruption_must_be_detected() {
    let verify = "cksum < log | cmp - sum || exit 3;";
    let test = json!({"workload": format!("{APPEND}; cksum < log > sum"), "check": format!("{verify} {HAS_ALL}"), "corruption-exit-code": 3});
    cause(&find(&test, "--by corruption", verify, ""), "undetected flipped bit in `log`");
}

#[test]
#[ignore = "slow tier"]
fn a_check_that_hangs_fails_and_one_that_is_only_slow_does_not() {
    let test = json!({"workload": format!("{REPLACE}; echo 1"), "check": format!("[ ! -s new ] || sleep 1; {HAS_ALL}"), "timeout": "6s"});
    assert_has(
        &find(&test, "", "sleep 1", "sleep 600")["causes"][0]["symptom"].to_string(),
        "did not end within 6.0s",
    );
}

#[test]
#[ignore = "slow tier"]
fn checks_that_disturb_each_other_accuse_no_program() {
    let check = format!("flock -n \"$OLDPWD\" sleep 1; {HAS_ALL}");
    let report =
        run(json!({"workload": APPEND, "check": check, "crash-recovery": false}), "--jobs 4", 2);
    assert_has(&report["unknown"].to_string(), "passed when it ran alone");
}

#[test]
#[ignore = "slow tier"]
fn a_test_that_shows_nothing_is_not_valid() {
    assert_has(
        &run(json!({"workload": APPEND, "check": ":"}), "", 2)["unknown"].to_string(),
        "data is destroyed",
    );
    let linked = json!({"workload": format!("ln -s \"$OLDPWD/outside\" log; sync .; {APPEND}"), "check": HAS_ALL});
    assert_has(&run(linked, "", 2)["unknown"].to_string(), "through a link");
    let buffered = json!({"workload": format!("{APPEND} | sort"), "check": HAS_ALL});
    assert_has(&run(buffered.clone(), "", 2)["unknown"].to_string(), "flush each line");
    run(buffered, "--accept-first-start-failures", 2);
    let unchanged = json!({"setup": REPLACE, "workload": "echo 1", "check": HAS_ALL});
    assert_has(&run(unchanged, "", 2)["unknown"].to_string(), "no matching file operation");
    let slow = json!({"workload": APPEND, "check": format!("sleep 1; {HAS_ALL}")});
    assert_has(
        &run(slow, "--time-limit 5s --jobs 1", 2)["unknown"].to_string(),
        "before the required states",
    );
}

#[test]
fn mistakes_in_a_test_are_usage_errors() {
    require::namespaces();
    require::fuse();
    for (test, options, message) in [
        (
            json!({"workload": APPEND, "check": "echo broken; false"}),
            "",
            "without any crash, the check failed (exit status: 1): broken",
        ),
        (json!({"workload": ["./absent"], "check": ":"}), "", "failed to start ./absent"),
        (
            json!({"workload": "yes > log", "check": ":"}),
            "--trace-limit 1",
            "limit of 1 MiB; shorten",
        ),
        (json!({"workload": ":", "chek": ":"}), "", "unknown field `chek`"),
        (json!({"workload": ":", "check": ":"}), "--by corruption", "corruption-exit-code"),
    ] {
        assert_has(
            &prepare(test).schism(&format!("crash-points test.yaml {options}"), 254).err,
            message,
        );
    }
}

#[test]
#[ignore = "slow tier"]
fn a_saved_state_of_version_1_is_checked_again() {
    require::namespaces();
    let here = Workspace::empty();
    std::fs::create_dir_all(here.path("state/data")).unwrap();
    here.write("state/acknowledged", "1\n");
    here.write("state/crash-state.json", include_str!("crash-state-1.json"));
    std::fs::create_dir(here.path("scratch")).unwrap();
    here.write("scratch/own", "kept");
    assert_has(&here.schism("replay state", 1).err, "was moved");
    assert_eq!((here.list(".").len(), here.read("scratch/own")), (2, "kept".to_owned()));
    here.write("state/data/log", "1\n");
    here.schism("replay state", 0);
}

#[test]
#[ignore = "slow tier"]
fn the_examples_accuse_git_and_clear_sqlite_only_with_extra() {
    require::programs(&["git", "cc"]);
    let (here, read) = (Workspace::empty(), |file| {
        std::fs::read_to_string(project("ci/examples/crash-commands").join(file)).unwrap()
    });
    here.write("git.yaml", &read("git.yaml").replace("in 1 2", "in 1"));
    cause(&search(&here, "git.yaml --depth 1", 1), "lost `write .git/index.lock`");
    here.write("sqlite.yaml", &read("sqlite.yaml"));
    let [_, full] = [("EXTRA", 0), ("FULL", 1)].map(|(level, code)| {
        here.write("sqlite.c", &read("sqlite.c").replace("EXTRA", level));
        crate::workspace::expect(
            here.program("cc").args(["-o", "sqlite", "sqlite.c", "-lsqlite3"]),
            0,
        );
        search(&here, "sqlite.yaml --depth 1", code)
    });
    cause(&full, "lost `remove db-journal`");
}

#[test]
#[ignore = "slow tier"]
fn a_crash_state_with_a_secret_is_withheld_whole_and_still_replays() {
    require::namespaces();
    require::fuse();
    let here = prepare(json!({
        "setup": "echo $TOKEN > key; : > log",
        "workload": APPEND.replace("sync log; ", ""),
        "check": format!("cat key >&2; {HAS_ALL}"),
    }));
    let mut search =
        here.command("crash-points test.yaml --depth 1 --results results --no-call-stacks");
    assert!(!expect(search.env("TOKEN", "madeup-1"), 1).both().contains("madeup"));
    expect(here.program("grep").args(["-rl", "madeup", "results"]), 1);
    here.schism("replay results/crash-points/cause-1", 1);
    assert_has(&here.schism("bundle results/crash-points/cause-1", 254).err, "--include-secrets");
}

#[test]
#[ignore = "slow tier"]
fn a_secret_in_the_file_of_a_crash_test_is_in_no_result() {
    require::namespaces();
    require::fuse();
    let here = prepare(json!({
        "setup": ": > log",
        "workload": APPEND.replace("sync log; ", ""),
        "check": format!("echo --password madeup-1 >&2\n{HAS_ALL}"),
    }));
    let search = "crash-points test.yaml --depth 1 --results results --no-call-stacks";
    assert!(!here.schism(search, 1).both().contains("madeup"));
    expect(here.program("grep").args(["-rl", "madeup", "results"]), 1);
    assert!(!here.schism("replay results/crash-points/cause-1", 1).both().contains("madeup"));
    assert_has(&here.schism("bundle results/crash-points/cause-1", 254).err, "--include-secrets");
}
