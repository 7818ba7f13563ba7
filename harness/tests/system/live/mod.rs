//! `schism up`, `ctl` and `exec`. Most tests are shell scripts that run inside a cluster.

mod applications;
mod calls;
mod external;
mod gaps;
mod lifetime;
mod mechanisms;
mod power;
mod several_targets;
mod verdicts;

use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use crate::workspace::{SCHISM, Workspace, expect};

/// Three nodes without a workload. Its own schedule must not run.
const SMALL: &str = "suite: small
cluster:
  nodes: 3
  sync: 1s
  timeout: 5s
  keyspaces: { register: { policy: register, n: 3, r: 1, w: 1 } }
timeouts: { startup: 2m }
faults: [{ kill: { at-once: all, at: 0s, lasting: 1s } }]
";

fn workspace() -> Workspace {
    let workspace = Workspace::empty();
    workspace.write("small.yaml", SMALL);
    workspace.write("prelude.sh", include_str!("prelude.sh"));
    workspace
}

/// Returns a command that sees only the clusters of this workspace. Their paths are too long for a socket address.
fn program(workspace: &Workspace, name: impl AsRef<std::ffi::OsStr>) -> Command {
    let mut command = workspace.program(name);
    command.env("SCHISM_SOCKETS", workspace.path(&socket_directory())).env_remove("SCHISM_CLUSTER");
    command
}

fn socket_directory() -> String {
    "sockets-".repeat(20)
}

fn schism(workspace: &Workspace, line: &str) -> Command {
    let mut command = program(workspace, SCHISM);
    command.args(line.split_whitespace());
    command
}

/// Returns the last arguments of `up` or `exec`, which run `script` after `prelude.sh`.
fn bash(script: &str) -> [String; 4] {
    ["--", "bash", "-c", format!(". ./prelude.sh\n{script}").as_str()].map(str::to_owned)
}

/// Runs `script` in a cluster, which must end with `code`. Returns both output streams.
#[track_caller]
fn up(workspace: &Workspace, options: &str, script: &str, code: i32) -> String {
    expect(schism(workspace, &format!("up {options}")).args(bash(script)), code).both()
}

/// An `up` or `exec` in a process group of its own, whose command waits for the end of its input.
struct Running(Child);

impl Running {
    /// Returns once `script` has run.
    fn start(command: &mut Command, script: &str) -> Running {
        command.args(bash(&format!("{{ {script}\n}} >&2; echo ready; exec cat")));
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).process_group(0);
        let mut running = Running(command.spawn().unwrap());
        let line = BufReader::new(running.0.stdout.take().unwrap()).lines().next();
        assert_eq!(line.unwrap().unwrap(), "ready");
        running
    }

    /// Waits without ending the command's input.
    fn exit_code(&mut self) -> Option<i32> {
        let input = self.0.stdin.take();
        let code = self.0.wait().unwrap().code();
        self.0.stdin = input;
        code
    }

    fn finish(mut self) {
        assert_eq!(self.0.wait().unwrap().code(), Some(0));
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
