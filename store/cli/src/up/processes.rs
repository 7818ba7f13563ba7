//! The node processes of a local cluster.

use std::fs::File;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tokio::time::sleep;

use super::files::NodeFile;
use super::log::LogForwarder;
use crate::host::host;
use crate::members;

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long the nodes may take to catch up, before their addresses are printed anyway.
const START_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a node may take to shut down, before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);

pub(super) struct NodeProcess<'a> {
    pub(super) file: &'a NodeFile,
    child: Child,
    log: LogForwarder,
}

impl NodeProcess<'_> {
    /// Starts a node that shuts down when its standard input closes, so that it never outlives this process.
    pub(super) fn start(file: &NodeFile) -> Result<NodeProcess<'_>> {
        let log = File::options().append(true).create(true).open(file.log());
        let log = log.with_context(|| format!("failed to open {}", file.log().display()))?;
        let child = Command::new(std::env::current_exe()?)
            .args(["node", "--supervised", "--config"])
            .arg(&file.path)
            .args(file.is_new.then_some("--new-cluster"))
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            // Keeps Ctrl-C from reaching it first, which would be reported as an exit.
            .process_group(0)
            .spawn();
        let mut child = child.context("failed to start a node")?;
        let output = child.stderr.take().expect("it is piped");
        let log = LogForwarder::start(file.member.node.clone(), output, log);
        Ok(NodeProcess { file, child, log })
    }

    pub(super) fn pid(&self) -> Pid {
        Pid::from_raw(self.child.id().cast_signed())
    }

    /// Whether it can reach a quorum. A node that asks for a password or TLS cannot tell, and counts as ready.
    async fn is_ready(&self, others: usize) -> bool {
        match members::info(&self.file.member.client.into()).await {
            Ok(info) => {
                let number =
                    |name: &str| info.lines().find_map(|it| it.strip_prefix(name)?.parse().ok());
                number("catching_up:") == Some(0) && number("nodes_connected:") >= Some(others)
            }
            Err(error) => {
                ["NOAUTH", "NOPERM", "TLS"].iter().any(|it| error.to_string().contains(it))
            }
        }
    }

    /// Describes its exit, if it has exited.
    fn exit_report(&mut self) -> Option<String> {
        let status = self.child.try_wait().ok()??;
        let last_line = self.log.finish();
        let has_failed = status.code().is_some_and(|code| code != 0);
        let error = has_failed.then(|| format!("\n  {last_line}"));
        let path = self.file.path.to_string_lossy();
        Some(format!(
            "{} has exited ({status}). To start it again: schism node --config {}{}",
            self.file.member.node,
            shlex::try_quote(&path).unwrap_or_default(),
            error.unwrap_or_default()
        ))
    }
}

/// Prints and removes the nodes that have exited.
pub(super) fn report_exits(nodes: &mut Vec<NodeProcess<'_>>) {
    nodes.retain_mut(|node| {
        node.exit_report().inspect(|report| host().print_error(report)).is_none()
    });
}

/// Waits until all nodes serve or have exited.
pub(super) async fn await_start(nodes: &mut Vec<NodeProcess<'_>>) {
    let deadline = Instant::now() + START_TIMEOUT;
    while let Some(file) = first_unready(nodes).await {
        if Instant::now() > deadline {
            let (node, log) = (&file.member.node, file.log());
            return host()
                .print_error(&format!("{node} does not serve yet: see {}", log.display()));
        }
        sleep(POLL_INTERVAL).await;
        report_exits(nodes);
    }
}

async fn first_unready<'a>(nodes: &[NodeProcess<'a>]) -> Option<&'a NodeFile> {
    for node in nodes {
        if !node.is_ready(nodes.len() - 1).await {
            return Some(node.file);
        }
    }
    None
}

/// Shuts all nodes down, and waits for them.
pub(super) async fn stop(nodes: &mut [NodeProcess<'_>]) {
    let deadline = Instant::now() + STOP_TIMEOUT;
    for node in &*nodes {
        // The user may have paused it.
        let _ = kill(node.pid(), Signal::SIGTERM).and_then(|()| kill(node.pid(), Signal::SIGCONT));
    }
    for node in nodes {
        while matches!(node.child.try_wait(), Ok(None)) {
            if Instant::now() > deadline {
                let _ = node.child.kill();
            }
            sleep(POLL_INTERVAL).await;
        }
        node.log.finish();
    }
}
