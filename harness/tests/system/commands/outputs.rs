//! Tests that no output option of a command overwrites an input, or another file of the user's.

use crate::workspace::{Workspace, assert_has, expect, project};

const STALE: &str = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read nil\n";

/// Calls `schism`, which must refuse to change `file`.
#[track_caller]
fn assert_spared(here: &Workspace, line: &str, file: &str) {
    let before = std::fs::read(here.path(file)).unwrap();
    assert_has(&here.schism(line, 254).err, "name another file");
    assert_eq!(std::fs::read(here.path(file)).unwrap(), before, "{line}");
}

#[test]
fn check_replaces_only_its_own_earlier_files() {
    let here = Workspace::empty();
    for file in ["h.log", "other.log", "keys/without-key.edn", "drawn/1-stale-read.svg"] {
        here.write(file, STALE);
    }
    std::os::unix::fs::symlink("h.log", here.path("symbolic")).unwrap();
    std::fs::hard_link(here.path("h.log"), here.path("hard")).unwrap();
    for option in ["--certificate", "--export"] {
        for file in ["h.log", "./h.log", "symbolic", "hard", "other.log"] {
            assert_spared(&here, &format!("check h.log {option} {file}"), file);
        }
    }
    assert_spared(&here, "check h.log --export keys", "keys/without-key.edn");
    assert_spared(&here, "check h.log --pictures drawn", "drawn/1-stale-read.svg");
    for _ in 0..2 {
        here.schism("check h.log --certificate proof --export h.edn --pictures new", 1);
    }
    assert_spared(&here, "check h.edn --export h.edn", "h.edn");
    here.schism("check h.log --certificate /dev/null", 1);
}

#[test]
fn other_commands_spare_their_inputs() {
    let here = Workspace::empty();
    expect(here.program("cp").arg("-r").arg(project("harness/tests/compat/4289224/.")).arg("."), 0);
    here.write("password", "secret\n");
    for file in ["run/plan.yaml", "run/history.jsonl", "password"] {
        assert_spared(&here, &format!("shrink run --out {file}"), file);
    }
    assert_spared(&here, "store export store.backup ./store.backup --force", "store.backup");
    assert_spared(
        &here,
        "store export store.backup password --password-file password --force",
        "password",
    );
}
