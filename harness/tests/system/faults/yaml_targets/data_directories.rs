//! Tests that disk faults change only the run's files, and count only if they reach the server's data.

use super::{Workspace, assert_has, history, require, run, suite};

/// Runs `fault` on n1, which runs `script` at each start. `$d` is its data directory, and `$h` its home.
#[track_caller]
fn run_fault(fault: &str, script: &str, code: i32) -> Workspace {
    let script = format!(
        "d={{{{data|quote}}}} h={{{{home|quote}}}}
        append() {{ while echo entry >> \"$1\"; do sleep 0.05; done & }}
        recover() {{ [ ! -e \"$1\" ] || read entry < \"$1\" || :; append \"$1\"; }}
        if [ {{{{node}}}} = n1 ]; then {script}; fi"
    );
    run(&suite(2, &script, &format!("{fault}: {{ nodes: [n1], at: 300ms, lasting: 300ms }}")), code)
}

#[test]
#[ignore = "slow tier"]
fn no_link_carries_a_fault_out_of_the_run() {
    for (fault, link, code) in [
        ("wipe", "rmdir $d; ln -s $PWD/mine/data $d", 255),
        ("corruption", "rmdir $d; ln -s $PWD/mine/data $d", 255),
        ("wipe", "mv $h $h.old; ln -s $PWD/mine $h", 255),
        ("rollback", "ln -s $PWD/mine/data $d.copy", 255),
        ("wipe", "ln mine/data/file $d", 255),
        ("wipe", "echo 1 > $d/db; ln -s $PWD/mine $d; ln -s $PWD/mine/data/file $h/wiped", 0),
    ] {
        let script = format!(
            "if mkdir mine mine/data; then sleep 0.1; echo mine > mine/data/file; {link}; fi"
        );
        assert_eq!(run_fault(fault, &script, code).read("mine/data/file"), "mine\n", "{link}");
    }
}

#[test]
#[ignore = "slow tier"]
fn a_wipe_does_not_cross_a_mount_point() {
    require::program("mount");
    let mut suite = suite(2, "", "wipe: { nodes: [n1], at: 0s, lasting: 1s }");
    suite["cluster"]["target"]["setup"] = super::shell(
        "mkdir mine '{{data}}/a b'; echo mine > mine/file; mount --bind mine '{{data}}/a b'",
    );
    assert_eq!(run(&suite, 255).read("mine/file"), "mine\n");
}

#[test]
#[ignore = "slow tier"]
fn a_fault_that_misses_the_data_names_the_file() {
    require::fuse();
    for (fault, script, file) in [
        ("power-loss", "echo $$ > $d/pid; echo hello >> $d/db.log; append db", "/db; keep"),
        (
            "power-loss",
            "echo 1 > $d/version; append $d/requests.log; recover db.log",
            "/db.log, which",
        ),
        ("power-loss", "recover $d/db; exec 3>> wal; recover wal", "/wal, which"),
        ("power-loss", "echo 1 > $d/id; append $h/wal.log", "/n1/wal.log; keep"),
        ("rollback", "recover $d/db; recover $h/wal", "/n1/wal, which"),
        (
            "wipe",
            "recover $d/db; mkdir -p wal; ln -s $PWD/wal $d; recover $d/wal/1",
            "/wal/1, which",
        ),
    ] {
        assert_has(&history(&run_fault(fault, script, 2)), file);
    }
}

#[test]
#[ignore = "slow tier"]
fn logs_and_scratch_files_may_be_elsewhere() {
    require::fuse();
    let script =
        "recover $d/log; exec 3>> trace; append trace; echo new > $h/scratch; recover $h/scratch";
    run_fault("power-loss", script, 0);
}
