//! Tests the example with its own operations, a multiplexing client and a checker command.

use std::fs;

use crate::require;
use crate::workspace::{Workspace, assert_has, project};

#[test]
#[ignore = "slow tier"]
fn a_checker_command_decides_a_run_and_is_repeated_only_on_request() {
    require::target(&["python3"]);
    let example = project("ci/examples/own-server");
    let workspace = Workspace::empty();
    for file in ["server.py", "document_client.py", "check.py", "custom.yaml"] {
        // A longer race, which a busy machine cannot hide.
        let text = fs::read_to_string(example.join(file))
            .expect("the example has this file")
            .replace("sleep(0.01)", "sleep(1)");
        workspace.write(file, &text);
    }
    for (arguments, code, text) in [
        ("run custom.yaml --seed 1", 1, "missing document"),
        ("check runs/own-operations/latest", 2, "`python3 check.py` was not run"),
        ("report runs/own-operations/latest", 254, "add --run-checkers"),
        ("check runs/own-operations/latest --run-checkers", 1, "missing document"),
        ("report runs/own-operations/latest --run-checkers", 1, "missing document"),
    ] {
        assert_has(&workspace.schism(arguments, code).both(), text);
    }
}
