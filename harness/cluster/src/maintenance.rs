//! Actions that faults perform as an operator would: stop a node gracefully, swap data directories, or start a node and
//! see if it comes up. A node may *refuse* its *disk* (its data directory), which means that it exits with an error.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result};
use sandbox::process::ExitEvidence;
use tokio::time::{Instant, sleep};

use super::node::{Node, PANIC_EXIT_CODE};
use super::{Cluster, ExitsByNode};
use crate::tasks::join_all;

/// How long a started node may take to answer or exit. After that, its outcome is unknown.
const START_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a node may take to answer one readiness check.
const REPLY_TIMEOUT: Duration = Duration::from_millis(250);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// How a node reacted to the disk that it was started on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StartOutcome {
    /// The node answers clients.
    Running,
    /// The node exited with an error code. The string is the end of its log.
    Refused(String),
    /// The node is still starting, or it has crashed. A crash is reported separately, by the usual crash detection.
    Unknown,
}

impl Cluster {
    /// Stops nodes concurrently with their stop signal. The exit status is `None` for nodes that were not running.
    pub async fn stop_gracefully(&mut self, names: &[String]) -> Result<ExitsByNode> {
        self.finish_restarts(names).await?;
        let selected = self.nodes.iter_mut().filter(|(name, _)| names.contains(name));
        let stops =
            selected.map(|(name, node)| async { Ok((name.clone(), node.terminate().await?)) });
        join_all(stops).await.into_iter().collect()
    }

    /// Declares that fault number `fault` may make exactly these nodes exit. Their next exit does not count as a crash.
    pub fn allow_exit(&mut self, fault: u64, names: &[String]) {
        for (name, node) in &mut self.nodes {
            node.faults_allowing_exit.remove(&fault);
            node.faults_allowing_exit.extend(names.contains(name).then_some(fault));
        }
    }

    /// Waits until each of these nodes answers or has exited. On a timeout, returns a node that is still starting.
    pub async fn wait_for_starts(&mut self, names: &[String]) -> Result<Option<String>> {
        let deadline = Instant::now() + START_TIMEOUT;
        for name in names {
            let node = self.node(name)?;
            while node.is_running() && node.probe.check_ready(REPLY_TIMEOUT).await.is_err() {
                if Instant::now() >= deadline {
                    return Ok(Some(name.clone()));
                }
                sleep(POLL_INTERVAL).await;
            }
        }
        Ok(None)
    }

    /// Gives each of two stopped nodes the data directory of the other.
    pub fn swap_disks(&mut self, a: &str, b: &str) -> Result<()> {
        for name in [a, b] {
            assert!(
                !self.node(name)?.is_running(),
                "{name} must be stopped before its disk is moved"
            );
        }
        let disk_of = |name: &str| {
            self.nodes[name].runner.local_disk().context("disks cannot be moved between hosts")
        };
        disk_of(a)?.swap(disk_of(b)?)
    }

    /// Starts stopped nodes, and waits until each has accepted or refused its disk.
    pub async fn start_and_watch(
        &mut self,
        names: &[String],
    ) -> Result<BTreeMap<String, StartOutcome>> {
        self.restart(names).await?;
        let deadline = Instant::now() + START_TIMEOUT;
        let watched = self.nodes.iter_mut().filter(|(name, _)| names.contains(name));
        let outcomes = watched.map(|(name, node)| async {
            Ok((name.clone(), await_start_outcome(node, deadline).await?))
        });
        join_all(outcomes).await.into_iter().collect()
    }
}

async fn await_start_outcome(node: &mut Node, deadline: Instant) -> Result<StartOutcome> {
    while Instant::now() < deadline {
        match node.poll_exit()? {
            Some(exit) if is_error_exit(exit) => {
                node.is_started = false; // Keeps this exit from being reported as a crash.
                return Ok(StartOutcome::Refused(node.log_excerpt()));
            }
            Some(_) => return Ok(StartOutcome::Unknown),
            None if node.probe.check_ready(REPLY_TIMEOUT).await.is_ok() => {
                return Ok(StartOutcome::Running);
            }
            None => sleep(POLL_INTERVAL).await,
        }
    }
    Ok(StartOutcome::Unknown)
}

/// Whether `exit` is a deliberate error exit: a nonzero code, but neither a Rust panic nor a signal.
pub(super) fn is_error_exit(exit: ExitEvidence) -> bool {
    exit.code.is_some_and(|code| code != 0 && code != PANIC_EXIT_CODE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_an_exit_with_an_error_that_is_no_panic() {
        let exit = |code, signal| ExitEvidence { code, signal };
        assert!(is_error_exit(exit(Some(255), None)));
        for crash in [exit(Some(0), None), exit(Some(PANIC_EXIT_CODE), None), exit(None, Some(6))] {
            assert!(!is_error_exit(crash), "{crash}");
        }
    }
}
