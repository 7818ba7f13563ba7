//! Tests that input beyond the documented limits is refused, with little memory.

use crate::workspace::{SCHISM, Workspace, assert_has, expect};

/// Calls `schism` with 512 MiB of memory and the output of the shell command `input`. Returns its refusal.
fn refusal(workspace: &Workspace, input: &str, arguments: &str) -> String {
    let script = format!("ulimit -d 524288; ({input}) | \"$0\" {arguments}");
    let mut shell = workspace.program("sh");
    shell.args(["-c", &script, SCHISM]).env("RAYON_NUM_THREADS", "2");
    expect(&mut shell, 254).err
}

#[test]
fn an_endless_event_is_refused_in_every_format() {
    let workspace = Workspace::new();
    for start in [r#"{"value":""#, r#"[{"value":""#, r#"{:value ""#, r"0 :invoke :read nil\n"] {
        let input = format!(r"printf '{start}'; tr '\0' a </dev/zero");
        assert_has(&refusal(&workspace, &input, "check -"), "limit of 16 MiB");
    }
}

#[test]
fn every_command_refuses_deep_and_endless_yaml() {
    let workspace = Workspace::new();
    workspace.write("deep.yaml", &format!("suite: deep\nfaults: {}", "[".repeat(100_000)));
    for command in ["run", "replay", "bench", "sweep", "matrix", "scale", "node --config"] {
        let error = refusal(&workspace, "true", &format!("{command} deep.yaml"));
        assert_has(&error, "nested deeper than the limit of 64");
        assert!(error.len() < 1000, "{error}");
    }
    assert_has(&refusal(&workspace, "true", "run /dev/zero"), "larger than the limit");
}
