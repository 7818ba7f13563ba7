//! Does a small run of the benchmark `join`, in which the new node is killed again and again: in the end it
//! holds what the other replicas hold, and was not sent everything anew each time.

#![allow(dead_code, reason = "parts of the benchmark are used by its program only")]

#[path = "../../benches/join/trial/mod.rs"]
mod trial;

use clap::Parser as _;

#[test]
fn a_node_that_is_killed_while_it_joins_goes_on_where_it_stopped() {
    let scratch = tempfile::tempdir().expect("a scratch directory");
    let directory = scratch.path().to_str().expect("a path in UTF-8");
    let line = "join --size 64MB --value-bytes 8000 --rate 50 --before-seconds 1 --kill 4 --dir";
    let arguments = trial::Arguments::parse_from(line.split(' ').chain([directory]));
    let report = trial::perform(&arguments).expect("the new node holds what the others hold");
    assert_eq!(report.joined.kills, 4);
    assert_eq!(report.joined.before.answered() + report.joined.before.failed, 50, "{report}");
    assert!(report.joined.during.answered() > 0, "{report}");
    assert!(report.records > 7000, "{report}");
    // After each kill, some megabytes are sent again that had arrived and were not stored. Without any
    // progress between the kills, it would be three times as much as the node holds.
    assert!(report.joined.sent_bytes < report.bytes as u64 * 2, "{report}");
}
