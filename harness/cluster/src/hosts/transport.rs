//! Connects to a remote host through the user's `ssh`, `docker` or `kubectl`, and starts `schism agent` there. The
//! agent runs one node. If the host has no cached copy of this binary, a bootstrap script first asks for an upload.
//!
//! ```text
//! harness                              host: bootstrap.sh
//!   binary name, size, directory ────▶
//!                          ◀────────── "schism: send the program"    only if it is not in the cache
//!   the program ─────────────────────▶
//!                          ◀────────── "schism: ready"               from the agent
//! ```
//!
//! SSH passes its command to a remote shell. That command is constant, so no shell ever interprets text from a suite.

use std::fs::File;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use itertools::Itertools as _;
use plan::suite::{Host, Via};
use sandbox::isolation::fork_setup;
use sandbox::process::spawner;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStdin, ChildStdout};
use tokio::time::timeout;
use xxhash_rust::xxh3::xxh3_128;

use super::protocol::AGENT_READY_LINE;

const UPLOAD_REQUEST: &str = "schism: send the program";
/// How long a host may take to print its next line, or to accept the next chunk of the binary.
const STEP_TIMEOUT: Duration = Duration::from_mins(1);
const CHUNK_BYTES: usize = 256 << 10;

pub(super) struct OwnBinary {
    /// The version and hash of the binary. A host caches it in a directory of this name.
    name: String,
    bytes: Vec<u8>,
}

impl OwnBinary {
    pub(super) fn of_this_process() -> Result<OwnBinary> {
        let bytes = std::fs::read("/proc/self/exe").context("failed to read the schism binary")?;
        let name = format!("{}-{:032x}", env!("CARGO_PKG_VERSION"), xxh3_128(&bytes));
        Ok(OwnBinary { name, bytes })
    }
}

/// The local `ssh`, `docker` or `kubectl` process. It is killed when it is dropped, or when the harness dies.
pub(super) struct Transport {
    pub(super) child: Child,
    pub(super) input: ChildStdin,
    pub(super) output: BufReader<ChildStdout>,
}

impl Transport {
    /// Starts the agent on `host`, and returns when it is ready. Standard error is written to `log`.
    pub(super) async fn open(host: &Host, binary: &OwnBinary, log: &Path) -> Result<Transport> {
        let argv = transport_command(host);
        let log =
            File::create(log).with_context(|| format!("failed to create {}", log.display()))?;
        let mut command = Command::new(&argv[0]);
        command.args(&argv[1..]).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log);
        fork_setup::prepare(&mut command, /* network namespace */ None);
        let child = spawner::spawn(command).await;
        let mut child = child.with_context(|| format!("failed to start {}", argv[0]))?;
        let input = child.stdin.take().expect("it was piped");
        let output = BufReader::new(child.stdout.take().expect("it was piped"));
        let mut transport = Transport { child, input, output };
        transport.bootstrap(host, binary).await?;
        Ok(transport)
    }

    async fn bootstrap(
        &mut self,
        host: &Host,
        OwnBinary { name, bytes }: &OwnBinary,
    ) -> Result<()> {
        let directory = host.directory.as_deref().unwrap_or_default();
        self.send(format!("{name}\n{}\n{directory}\n", bytes.len()).as_bytes()).await?;
        let mut line = Vec::new();
        loop {
            line.clear();
            let read = timeout(STEP_TIMEOUT, self.output.read_until(b'\n', &mut line)).await;
            if read.with_context(|| format!("no answer within {STEP_TIMEOUT:?}"))?? == 0 {
                bail!("the connection ended with {}", self.child.wait().await?);
            }
            // Match only the line's end, because the login shell's startup files may print text without a line break.
            let ends_with_marker = |text: &str| line.trim_ascii_end().ends_with(text.as_bytes());
            if ends_with_marker(AGENT_READY_LINE) {
                return Ok(());
            } else if ends_with_marker(UPLOAD_REQUEST) {
                self.send(bytes).await?;
            }
        }
    }

    /// Sends `bytes`. A write error is ignored, because the next read reports the closed connection with its cause.
    async fn send(&mut self, bytes: &[u8]) -> Result<()> {
        for chunk in bytes.chunks(CHUNK_BYTES) {
            let sent = timeout(STEP_TIMEOUT, self.input.write_all(chunk)).await;
            if sent.with_context(|| format!("it accepted no data for {STEP_TIMEOUT:?}"))?.is_err() {
                break;
            }
        }
        Ok(())
    }
}

fn transport_command(host: &Host) -> Vec<String> {
    let script = script();
    let sudo: &[&str] = if host.sudo { &["sudo", "-n"] } else { &[] };
    let shell_argv = [sudo, &["sh", "-c", &script]].concat();
    let quoted = format!("sh -c '{script}' schism \"$SSH_CONNECTION\"");
    let (for_ssh, login) = ([sudo, &[&quoted]].concat().join(" "), host.via.to_string());
    let options: Vec<&str> = host.options.iter().map(String::as_str).collect();
    let argv = match &host.via {
        // The user's options come first, so they win. `BatchMode` disables password prompts, as there is no terminal.
        Via::Ssh(_) => {
            let defaults =
                ["-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=20", "--", &login, &for_ssh];
            [&["ssh"], &options[..], &defaults].concat()
        }
        Via::Docker(id) => [&["docker", "exec", "-i"], &options[..], &[id], &shell_argv].concat(),
        Via::Kubectl(pod) => {
            [&["kubectl", "exec", "-i"], &options[..], &[pod, "--"], &shell_argv].concat()
        }
        Via::Command(argv) => argv.iter().map(String::as_str).chain(shell_argv).collect(),
    };
    argv.into_iter().map(str::to_owned).collect()
}

/// Returns `bootstrap.sh` as one line, without its comments.
fn script() -> String {
    let lines = include_str!("bootstrap.sh").lines().map(str::trim);
    lines.filter(|line| !line.starts_with('#')).join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn command(host: &str) -> String {
        transport_command(&serde_yaml::from_str(host).unwrap())
            .join("|")
            .replace(&script(), "SCRIPT")
    }

    #[test]
    fn the_script_means_the_same_in_the_single_quotes_of_every_shell() {
        assert!(!script().contains(['\'', '\\', '!', '\n']), "{}", script());
        assert!(script().contains(UPLOAD_REQUEST));
    }

    #[test]
    fn the_program_is_cached_in_the_directory_if_the_home_is_not_writable() {
        let directory = tempfile::tempdir().unwrap();
        let (input, program) = (directory.path().join("input"), "#!/bin/sh\n");
        let lines = format!("build\n{}\n{}\n{program}", program.len(), directory.path().display());
        std::fs::write(&input, lines).unwrap();
        let mut shell = std::process::Command::new("sh");
        // Not even root can create a directory below a file.
        shell.args(["-c", &script()]).env("HOME", &input).env_remove("XDG_CACHE_HOME");
        let output = shell.stdin(std::fs::File::open(&input).unwrap()).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        assert!(directory.path().join("schism-cache/build/schism").exists());
    }

    #[test]
    fn a_program_without_its_loader_is_explained() {
        let directory = tempfile::tempdir().unwrap();
        let input = directory.path().join("input");
        let program = "#!/no/such/loader\n";
        std::fs::write(&input, format!("build\n{}\n\n{program}", program.len())).unwrap();
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", &script()]).env("XDG_CACHE_HOME", directory.path());
        let output = shell.stdin(std::fs::File::open(&input).unwrap()).output().unwrap();
        assert!(
            String::from_utf8_lossy(&output.stderr).contains("use a static build"),
            "{output:?}"
        );
    }

    #[test]
    fn values_of_a_suite_are_arguments_of_their_own() {
        assert_eq!(
            command(
                "{ via: ssh://me@db:22, options: [-F, my config], sudo: true, directory: /a b }"
            ),
            "ssh|-F|my config|-T|-o|BatchMode=yes|-o|ConnectTimeout=20|--|ssh://me@db:22|\
             sudo -n sh -c 'SCRIPT' schism \"$SSH_CONNECTION\""
        );
        assert_eq!(command("docker:web-3"), "docker|exec|-i|web-3|sh|-c|SCRIPT");
        assert_eq!(
            command("{ via: kubectl:pod/db, options: [-n, test] }"),
            "kubectl|exec|-i|-n|test|pod/db|--|sh|-c|SCRIPT"
        );
        assert_eq!(
            command("{ via: [lxc, exec, db, --], sudo: true }"),
            "lxc|exec|db|--|sudo|-n|sh|-c|SCRIPT"
        );
    }
}
