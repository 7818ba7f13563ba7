//! Tests the example with its own operations, a multiplexing client and a checker command.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::require;

#[test]
#[ignore = "slow tier"]
fn a_checker_command_decides_a_run_and_is_repeated_only_on_request() {
    require::target(&["python3"]);
    let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("../ci/examples/own-server");
    let scratch = tempfile::tempdir().expect("a scratch directory");
    for file in ["server.py", "document_client.py", "check.py", "custom.yaml"] {
        // A longer race, which a busy machine cannot hide.
        let text = fs::read_to_string(example.join(file))
            .expect("the example has this file")
            .replace("sleep(0.01)", "sleep(1)");
        fs::write(scratch.path().join(file), text).expect("a copy");
    }
    for (arguments, code, text) in [
        ("run custom.yaml --seed 1", 1, "missing document"),
        ("check runs/own-operations/latest", 2, "`python3 check.py` was not run"),
        ("report runs/own-operations/latest", 254, "add --run-checkers"),
        ("check runs/own-operations/latest --run-checkers", 1, "missing document"),
        ("report runs/own-operations/latest --run-checkers", 1, "missing document"),
    ] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_schism"));
        let output = command
            .args(arguments.split(' '))
            .current_dir(&scratch)
            .output()
            .expect("the binary starts");
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
        assert!(
            output.status.code() == Some(code) && printed.contains(text),
            "{arguments}: {printed}"
        );
    }
}
