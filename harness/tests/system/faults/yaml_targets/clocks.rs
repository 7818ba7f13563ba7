//! Tests clock skew in a statically linked server.

use serde_json::json;

use super::{assert_has, prepare, require, suite};
use crate::workspace::expect;

#[test]
#[ignore = "slow tier"]
fn a_static_server_sees_a_strobing_clock_until_the_fault_ends() {
    require::namespaces();
    let mut suite = suite(
        1,
        "",
        "clock: { skews: [{ strobe: { by: 2h, back-to: -5h, every: 50ms } }], at: 0s, lasting: 2s }",
    );
    suite["phases"]["faults"] = json!("3s");
    suite["cluster"]["target"]["start"] = json!(["./hours"]);
    let workspace = prepare(&suite);
    workspace.write("hours.c", include_str!("hours.c"));
    expect(
        workspace.program(require::program("cc")).args(["-static", "-o", "hours", "hours.c"]),
        0,
    );
    workspace.schism("run suite.yaml", 0);
    let log = workspace.read("runs/test/latest/nodes/n1/node.log");
    assert_has(&log, "[2][-5][2]");
    assert_eq!(log.replace("[2]", "").replace("[-5]", ""), "[0]");
}
