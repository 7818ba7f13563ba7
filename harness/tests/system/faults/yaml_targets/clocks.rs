//! Tests clock skew in servers that are linked statically, or lose their environment.

use serde_json::json;

use super::{assert_has, prepare, require, shell, suite};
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
    assert_eq!(log.replace("[2]", "").replace("[-5]", ""), "[0]\n");
}

#[test]
#[ignore = "slow tier"]
fn every_wall_clock_function_is_skewed_however_the_server_starts() {
    require::namespaces();
    for (linkage, launcher, libraries) in [
        ("-static", "exec ./server", "skewed"),
        ("-pie", "exec ./server", "clock.so:libm.so.6\n"),
        ("-pie", "LD_PRELOAD=libdl.so.2 exec ./server", "clock.so:libdl.so.2\n"),
        ("-pie", "exec env -i ./server", "clock.so\n"),
        // The library does not intercept fexecve(3).
        (
            "-pie",
            "exec python3 -c \"import os; os.execve(os.open('server', 0), ['server'], {})\"",
            "no library",
        ),
    ] {
        let mut suite =
            suite(1, "", "clock: { skews: [{ offset: { by: 2h } }], at: 0s, lasting: 1s }");
        suite["cluster"]["target"]["start"] = shell(launcher);
        suite["cluster"]["target"]["environment"] = json!({ "LD_PRELOAD": "libm.so.6" });
        let workspace = prepare(&suite);
        workspace.write("server.c", include_str!("clock_functions.c"));
        expect(
            workspace
                .program(require::program("cc"))
                .args([linkage, "-fPIE", "-o", "server", "server.c"]),
            0,
        );
        workspace.schism("run suite.yaml", 0);
        assert_has(&workspace.read("runs/test/latest/nodes/n1/node.log"), libraries);
    }
}
