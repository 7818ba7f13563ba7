//! Tests that no command erases a saved violation, also one of an earlier release.

use super::{copy_of, shell};
use crate::workspace::assert_has;

#[test]
fn report_keeps_a_violation_that_the_history_no_longer_shows() {
    let here = copy_of("run");
    shell(&here, "sed -i 5q saved/history.jsonl");
    here.schism("check saved", 2);
    assert_has(&here.schism("report saved", 1).err, "is kept");
    assert_has(&here.read("saved/junit.xml"), "stale read");
    shell(&here, "rm saved/findings.json");
    here.schism("report saved", 2);
}

#[test]
fn an_old_crash_state_stays_invalid_even_if_its_findings_were_overwritten() {
    for (fixture, symptom) in
        [("crash/cause-1", "Illegal"), ("server-crash/cause-1", "did not start")]
    {
        let here = copy_of(fixture);
        for _ in 0..2 {
            assert_has(&here.schism("check saved", 1).out, symptom);
            here.schism("report saved", 1);
            assert_has(&here.read("saved/junit.xml"), "<failure");
            here.write("saved/findings.json", "[]");
        }
    }
}

#[test]
fn an_old_crash_bundle_is_invalid_and_does_not_replay_as_a_run() {
    let here = copy_of("server-crash/bundle.tar.gz");
    here.schism("check saved", 1);
    here.schism("report saved", 1);
    shell(&here, "tar -xf saved --strip-components=1");
    for line in ["replay saved", "replay replay.yaml --times 6", "bundle recorded"] {
        assert_has(&here.schism(line, 254).err, "lacks its crashed files");
    }
}
