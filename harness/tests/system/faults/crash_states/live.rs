//! Tests the syncs of a disk without a recording, with `paged_server.py`.

use serde_json::json;

use super::servers::prepare;
use crate::require;
use crate::workspace::assert_has;

/// Requires that the server is valid with this way to sync, and that its broken variant loses an element.
fn find(sync: &str) {
    require::fuse();
    // The server has one set, so the key must outlast the backlog after the power loss.
    let workload = json!({"set": {"keys": 1, "ops-per-key": 1000, "read-ratio": 0.1}});
    let fault = json!({"disk": {"error": {"slow-syncs": "40ms"}, "power-loss": true, "at": "0s", "lasting": "900ms"}});
    let [correct, broken] = ["correct", "broken"].map(|variant| {
        let start = format!("paged_server.py {{{{ip}}}} {{{{data}}}} {sync} {variant}");
        let here = prepare(&start, &workload, &fault);
        here.write("paged_server.py", include_str!("paged_server.py"));
        here
    });
    // Half of all seeds lose everything that was unsynced.
    let mut commands = (1..=12).map(|seed| format!("run suite.yaml --seed {seed}"));
    let command = commands.find(|it| broken.try_schism(it).0 == Some(1)).unwrap();
    assert_has(&broken.read("runs/test/latest/findings.json"), "lost acknowledged write");
    // On a busy machine, the fault may end before any fsync, which makes the run unknown.
    let mut codes = (0..5).filter_map(|_| correct.try_schism(&command).0);
    assert_eq!(codes.find(|it| *it != 2), Some(0));
}

#[test]
#[ignore = "slow tier"]
fn a_live_msync_covers_only_its_pages() {
    find("msync");
}

#[test]
#[ignore = "slow tier"]
fn a_live_synchronous_write_covers_only_its_pages() {
    find("dsync");
}

#[test]
#[ignore = "slow tier"]
fn a_write_can_overtake_a_live_fsync() {
    find("group-commit");
}
