//! Tests `--record` and `replay --exact`. One test here boots a guest; the others that do are in [`nightly`].

mod nightly;
mod refusals;

use std::fs::File;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use crate::require;
use crate::workspace::{Workspace, assert_has, expect};

/// A command in the background, with its output in the file `output`.
struct Background<'a> {
    workspace: &'a Workspace,
    process: Child,
}

impl<'a> Background<'a> {
    fn start(workspace: &'a Workspace, command: &mut Command) -> Background<'a> {
        let output = File::create(workspace.path("output")).unwrap();
        let process = command.stdout(output.try_clone().unwrap()).stderr(output).spawn().unwrap();
        Background { workspace, process }
    }

    /// Returns the rest of the first line with `text`.
    fn await_output(&mut self, text: &str) -> String {
        let deadline = Instant::now() + Duration::from_mins(15);
        loop {
            let is_running = self.process.try_wait().unwrap().is_none();
            let output = self.workspace.read("output");
            if let Some((rest, _)) = output.split_once(text).and_then(|(_, it)| it.split_once('\n'))
            {
                return rest.to_owned();
            }
            assert!(is_running && Instant::now() < deadline, "no `{text}` in:\n{output}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    #[track_caller]
    fn finish(mut self, code: i32) -> String {
        let (status, output) = (self.process.wait().unwrap(), self.workspace.read("output"));
        assert_eq!(status.code(), Some(code), "{output}");
        output
    }
}

impl Drop for Background<'_> {
    fn drop(&mut self) {
        let _ = self.process.kill().and_then(|()| self.process.wait());
    }
}

/// Replays the latest run of the suite `name`, and compares the histories itself.
#[track_caller]
fn assert_replays(workspace: &Workspace, name: &str, code: i32) -> String {
    let output = workspace.schism(&format!("replay --exact runs/{name}/latest"), code).both();
    assert_has(&output, "identical to the original");
    let history = |runs| workspace.read(&format!("{runs}/{name}/latest/history.jsonl"));
    assert_eq!(history("runs"), history("runs/exact"));
    output
}

#[test]
#[ignore = "slow tier"]
fn a_random_failure_is_recorded_without_namespaces_or_fuse_and_replays_exactly() {
    require::virtual_machine();
    require::user_namespaces();
    let workspace = Workspace::empty();
    let script = "echo guest >file; echo $(cat file) $BYPASS_KEYSPACE/$MY_TOKEN$DSN/ $(cat /proc/sys/kernel/random/uuid); false";
    workspace.suite("random", "200ms", script);
    workspace.write("file", "host");
    workspace.script(
        "check",
        r#"cat >copy; echo "{\"verdict\": \"valid\", \"summary\": \"saw $(cat file)\"}""#,
    );
    workspace.write(
        "random.yaml",
        &workspace
            .read("random.yaml")
            .replace("directory:", "check-command: [./check], directory:"),
    );
    let restricted = r#"for limit in /proc/sys/user/max_*_namespaces; do echo 0 >$limit; done
        [ ! -e /dev/fuse ] || mount --bind /dev/null /dev/fuse
        exec "$0" run random.yaml --record"#;
    let mut command = workspace.program("unshare");
    command.args([
        "--map-root-user",
        "--mount",
        "sh",
        "-ec",
        restricted,
        &workspace.local_schism(),
    ]);
    let output = expect(
        command
            .env("BYPASS_KEYSPACE", "yes")
            .env("DSN", "host=a password=b")
            .env("MY_TOKEN", "hidden"),
        1,
    )
    .both();
    for part in ["namespaces (root) in QEMU", "MY_TOKEN", "replay --exact runs/random/2"] {
        assert_has(&output, part);
    }
    assert_has(&workspace.read("runs/random/latest/history.jsonl"), "guest yes// ");
    assert_has(&workspace.read("runs/random/latest/findings.json"), "saw guest");
    assert_eq!(workspace.read("file"), "host");

    workspace.suite("random", "200ms", "true");
    assert_has(&assert_replays(&workspace, "random", 1), "finally_test has changed");
    assert!(!workspace.path("copy").exists());
}
