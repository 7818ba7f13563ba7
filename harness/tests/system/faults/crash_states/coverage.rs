//! Tests which states a search reaches, what it requires of a check, and what it tells about a cause.

use serde_json::json;

use super::commands::{APPEND, HAS_ALL, find, prepare, run};
use super::{cause, search};
use crate::workspace::assert_has;

#[test]
#[ignore = "slow tier"]
fn what_a_kill_leaves_unsynced_can_be_lost_after_the_restart() {
    let test = json!({
        "setup": ": > log; : > index",
        "workload": APPEND,
        "write": "sync ./log; wc -l < log >> index; sync index",
        "check": format!("for n in $(cat index); do [ $n -le $(wc -l < log) ]; done; {HAS_ALL}"),
    });
    let report = find(&test, "", "sync ./log;", "");
    let lost = cause(&report, "lost `write log`");
    assert_has(&lost["first_crash"].to_string(), "a kill");
    assert_has(&lost["repair"].to_string(), "sync `log` during recovery");
}

#[test]
#[ignore = "slow tier"]
fn the_first_write_after_a_kill_can_overtake_what_the_kill_left_unsynced() {
    let test = json!({
        "setup": "echo 0 > epoch; : > log",
        "workload": "for n in 1 2 3 4; do
            echo $n >> log2; sync log2; echo $n 1<> epoch; sync epoch; echo $n >> log; sync log; echo $n; done",
        "write": "sync ./epoch; cat epoch >> log; sync log; sync epoch",
        "check": format!("for n in $(cat log); do [ $n -le $(cat epoch) ]; done; {HAS_ALL}"),
    });
    // At a greater depth, the random sample would find it too.
    let report = find(&test, "--depth 2", "sync ./epoch;", "");
    assert_has(&cause(&report, "lost `write epoch`")["first_crash"].to_string(), "a kill");
}

#[test]
#[ignore = "slow tier"]
fn an_fsync_after_a_kill_commits_the_earlier_rename_of_its_file() {
    let test = json!({
        "setup": ": > log",
        "workload": "echo 1 > new; sync new; mv new log; sync .; echo 1",
        "write": "sync log; cat log",
        "check": HAS_ALL,
    });
    let report = find(&test, "", "sync log;", "");
    assert_has(&cause(&report, "lost `rename")["repair"].to_string(), "sync the directory `.`");
}

#[test]
#[ignore = "slow tier"]
fn a_write_that_follows_a_repair_loses_power() {
    let test = json!({
        "setup": ": > log",
        "workload": format!("echo 1 > lock; sync .; {APPEND}; rm lock; sync ."),
        "write": "printf '\\n3\\n' >> log; if [ -e lock -a ! -s lock ]; then sync ./log; else sync log; fi; echo 3",
        "check": HAS_ALL,
    });
    let report = find(&test, "", "sync ./log", ":");
    assert!(cause(&report, "lost `write log`")["first_crash"].is_string());
}

#[test]
#[ignore = "slow tier"]
fn a_torn_write_can_be_the_only_one_that_survives() {
    let test = json!({
        "setup": ": > log; seq 1000 1999 | tee old > table; seq 2000 2999 > new",
        "workload": "echo 1 >> log; sync log; dd if=new of=table bs=8k conv=notrunc,fsync; echo 1",
        "check": "[ -s log ] || cmp -s new table || { cmp old table; [ ! -s \"$OUTPUT\" ]; }",
    });
    // At a greater depth, the random sample would find it too.
    let report = find(&test, "--depth 1", "sync log;", "");
    let both = cause(&report, "lost `write log` and torn `write table`");
    assert_has(&both["repair"].to_string(), "sync `log` after");
}

#[test]
#[ignore = "slow tier"]
fn a_check_must_notice_the_loss_of_a_late_acknowledgement() {
    let workload = APPEND.replace("1 2", "1 2 3") + "; echo done";
    let test = |lines: &str| {
        let check = format!("grep -q header log; grep '[0-9]' | {lines} | {HAS_ALL}");
        json!({"setup": "echo header > log", "workload": workload, "check": check})
    };
    run(test("cat"), "", 0);
    for lines in ["sed d", "sed -n 1p", "sed '$d'"] {
        assert_has(&run(test(lines), "", 2)["unknown"].to_string(), "acknowledged with `3`");
    }
    let report = run(test("sed d"), "--consistency-only", 0);
    assert_has(&report["not_checked"].to_string(), "durability");
}

#[test]
#[ignore = "slow tier"]
fn one_commit_may_print_several_lines() {
    let test = |workload: &str| json!({"setup": ": > log", "workload": workload, "check": HAS_ALL});
    find(&test("seq 3 > new; sync new; mv new log; sync .; seq 3"), "", "sync .;", "");
    let buffered =
        test("for n in 1 2 3; do echo $n >> log; echo $n; done > lines; sync log; cat lines");
    assert_has(&run(buffered, "", 2)["unknown"].to_string(), "flush each line");
}

#[test]
#[ignore = "slow tier"]
fn the_trace_has_acknowledgements_and_files_elsewhere_are_named() {
    let elsewhere = tempfile::NamedTempFile::new().unwrap();
    let elsewhere = elsewhere.path().canonicalize().unwrap().display().to_string();
    let here = prepare(json!({
        "setup": ": > log; echo committed > new",
        "workload": format!("mv new log; echo committed; : > other; echo 1 > '{elsewhere}'"),
        "check": HAS_ALL,
    }));
    let report = search(&here, "test.yaml --depth 1", 1);
    assert_has(&report["causes"][0]["trace"].to_string(), "committed");
    assert_has(&here.read("result/junit.xml"), &elsewhere);
    for file in ["result/trace-1.txt", "result/cause-1/trace.txt"] {
        assert_has(&here.read(file), "]\n> committed\n#");
        assert_has(&here.read(file), "thread ");
    }
}

#[test]
#[ignore = "slow tier"]
fn wrong_data_is_reported_in_place_of_an_error_with_the_same_cause() {
    // Every tear is detected, except for the loss of the third sector alone.
    let here = prepare(json!({
        "setup": "seq 1000 1999 | tee old > page; seq 2000 2999 | tee new > undetected
            dd if=old of=undetected skip=2 seek=2 count=1 conv=notrunc",
        "workload": "dd if=new of=page bs=8k conv=notrunc,fsync",
        "check": "if cmp -s page undetected; then echo wrong rows; exit 1; fi
            cmp -s page old || cmp -s page new || { echo cannot open; exit 3; }",
        "corruption-exit-code": 3,
    }));
    let report = search(&here, "test.yaml --depth 1", 1);
    let torn = cause(&report, "torn `write page`");
    assert_has(&torn["symptom"].to_string(), "wrong rows");
    assert_has(&torn["other_symptoms"].to_string(), "cannot open");
    assert_has(&here.schism("replay result/cause-1", 1).out, "wrong rows");
}

#[test]
#[ignore = "slow tier"]
fn large_files_are_outside_the_recording_and_no_check_affects_the_next() {
    let put = "put() { echo $1 | dd of=$2 bs=4k seek=$1 conv=notrunc$3 status=none; }";
    let get = "get() { dd if=$2 bs=4k skip=$1 count=1 status=none | head -n 1; }";
    let test = json!({
        "setup": "for file in db tail idle; do yes | head -c 100000 > $file; done; truncate -s 20M db",
        "workload": format!("{put}; for n in 1 2 3; do put $n db ,fsync; echo $n; done; truncate -s 90001 tail"),
        // A check that follows another on the same files finds the file `used`.
        "check": format!("{put}; {get}; [ -e used ] || [ $(get 9 db)$(get 20 tail)$(get 20 idle) = yyy ]
            : > used; put 9 db; truncate -s 5000 tail; while read n; do [ $(get $n db) = $n ]; done"),
        "crash-recovery": false,
    });
    cause(&find(&test, "", ",fsync", ""), "lost `write db`");
    let setup = ": > log; yes | head -c 2000000 > large";
    run(json!({"setup": setup, "workload": APPEND, "check": HAS_ALL}), "--trace-limit 1", 0);
}

#[test]
#[ignore = "slow tier"]
fn a_check_may_exit_with_many_open_files() {
    let test = json!({
        "setup": ": > log; truncate -s 20M db",
        "workload": APPEND.replace("1 2", "$(seq 20)"),
        "check": format!("{HAS_ALL}; echo used 1<> db; bash -c 'for n in $(seq 500); do exec {{file}}< db; done'"),
    });
    run(test, "--depth 20", 0);
}
