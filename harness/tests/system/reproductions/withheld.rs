//! Tests of runs that have lost files with secrets, or are opened from another directory.

use super::{copy_of, shell};
use crate::require;
use crate::workspace::{Workspace, assert_has, expect};

#[test]
fn a_run_keeps_its_violation_with_and_without_its_withheld_files() {
    let here = copy_of("run");
    here.write(
        "saved/withheld.json",
        r#"{"version": 1, "secrets": {"history.jsonl": "A", "plan.yaml": "A"}}"#,
    );
    here.schism("withhold saved", 0);
    here.write(".env", "TOKEN=madeup-1");
    here.write("saved/nodes/n1/data/madeup-1.db", "");
    assert_has(&here.schism("withhold saved", 0).err, "n1/data is withheld");
    assert!(!here.schism("check saved", 1).err.contains("saved result"));
    shell(&here, "rm -r runs");
    for line in ["check saved", "report saved"] {
        assert_has(&here.schism(line, 1).err, "saved result");
    }
}

#[test]
#[ignore = "slow tier"]
fn another_directory_finds_the_template_and_the_secrets_of_a_run() {
    let here = Workspace::empty();
    here.suite("bad", "200ms", "echo madeup-1; false");
    here.schism("run bad.yaml --seed 1", 1);
    here.write(".env", "TOKEN=madeup-1");
    let other = Workspace::empty();
    for line in ["check --results out --pictures out/pictures", "report"] {
        let printed = expect(other.command(line).arg(here.path("runs/bad/latest")), 1);
        assert!(!printed.both().contains("madeup"), "{line}");
    }
    expect(other.program("grep").args(["-r", "madeup", "out"]), 1);
}

#[test]
#[ignore = "slow tier"]
fn a_withheld_crash_state_replays_in_its_own_directory() {
    require::namespaces();
    require::fuse();
    let here = Workspace::empty();
    here.write(".env", "TOKEN=madeup-1");
    here.write("test.yaml", "workload: sh workload.sh\ncheck: sh check.sh\n");
    here.write("workload.sh", "echo 1 > $DATA/file; echo madeup-1");
    here.write("check.sh", "test ! -s $OUTPUT || test -s $DATA/file");
    here.schism("crash-points test.yaml --depth 1 --no-call-stacks --results results", 1);
    here.write("check.sh", "true");
    let other = Workspace::empty();
    expect(other.command("replay").arg(here.path("results/crash-points/cause-1")), 0);
    shell(&here, "rm check.sh");
    here.schism("replay results/crash-points/cause-1", 2);
}

#[test]
#[ignore = "slow tier"]
fn the_replay_of_a_bundle_uses_the_env_file_and_the_runs_of_its_caller() {
    let here = Workspace::new();
    here.write(".env", "TOKEN=madeup-1");
    here.write("bad.yaml", &format!("about: madeup-1\n{}", here.read("bad.yaml")));
    here.schism("run bad.yaml --seed 1", 1);
    here.schism("bundle runs/bad/latest --out bug.tar.gz", 0);
    // The history has this word, so it is withheld.
    here.write(".env", "TOKEN=madeup-1\nOTHER_TOKEN=commands:parallel_driver_test");
    here.schism("replay bug.tar.gz --results out --runs private", 1);
    assert_eq!(here.list("private/withheld").len(), 1);
}
