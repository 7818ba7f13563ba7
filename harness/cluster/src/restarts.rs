//! Graceful restarts, for the `restart` fault: sends the stop signal, and starts the node again when it has exited,
//! optionally with another binary. A shutdown can take minutes, so it is polled while faults on other nodes go on.
//! A node's `runner` executes each `MachineRequest` (an operation on its process) locally or on its remote host.

use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::Result;
use sandbox::process::ExitEvidence;
use tokio::time::{Instant, sleep};

use super::Cluster;
use super::instance::{MachineRequest, ProcessCommand, StopResult};
use super::node::ShutdownScope;

const DEFAULT_STOP_TIMEOUT: Duration = Duration::from_secs(30);
/// `begin_restart` waits this long for the exit, so that a fast server restarts without waiting for the next poll.
const QUICK_SHUTDOWN: Duration = Duration::from_millis(200);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A restart whose node is shutting down.
pub(super) struct PendingRestart {
    /// Identifies the fault that restarts the node.
    fault_id: u64,
    began: Instant,
    /// The length of the node's log when the shutdown began. The lines after that belong to the shutdown.
    log_length: u64,
    program: Option<String>,
}

/// The result of a shutdown. `exit` says how the process ended.
pub struct Shutdown {
    pub exit: ExitEvidence,
    /// The timeout, if the node exceeded it and was killed.
    pub killed_after: Option<Duration>,
}

impl Cluster {
    /// Begins to restart the node, with `program` or else its original binary. Returns false if the node is down.
    pub async fn begin_restart(
        &mut self,
        fault_id: u64,
        name: &str,
        program: Option<String>,
    ) -> Result<bool> {
        self.advance_restart(name, Duration::MAX).await?; // Completes an earlier restart first.
        let node = self.node(name)?;
        node.skip_backoff().await?; // Starts the node now if it has crashed and awaits an automatic restart.
        if !node.is_running() {
            return Ok(false);
        }
        let log_length = node.log_length();
        node.runner.request::<()>(MachineRequest::BeginShutdown)?;
        node.is_started = false;
        // Tell the node's `probe`, the client for status queries, that the server is shutting down.
        node.probe.is_stopping.store(true, Ordering::Relaxed);
        node.pending_restart =
            Some(PendingRestart { fault_id, began: Instant::now(), log_length, program });
        self.advance_restart(name, QUICK_SHUTDOWN).await.map(|()| true)
    }

    /// Advances the restart by the fault `fault_id`. Returns the shutdown's result once the node has started again.
    pub async fn poll_restart(&mut self, fault_id: u64, name: &str) -> Result<Option<Shutdown>> {
        self.advance_restart(name, Duration::ZERO).await?;
        Ok(self.node(name)?.shutdowns.remove(&fault_id))
    }

    /// Completes any pending restarts of these nodes.
    pub async fn finish_restarts(&mut self, names: &[String]) -> Result<()> {
        for name in names {
            self.advance_restart(name, Duration::MAX).await?;
        }
        Ok(())
    }

    /// Starts a stopping node again once it has exited. Returns early if the shutdown has lasted `wait_max`.
    async fn advance_restart(&mut self, name: &str, wait_max: Duration) -> Result<()> {
        let stops_by_sigkill = self.local_instance(name).is_ok_and(|local| local.stops_by_kill());
        let Some(node) = self.nodes.get_mut(name) else { return Ok(()) };
        let Some(PendingRestart { fault_id, began, log_length, .. }) = node.pending_restart else {
            return Ok(());
        };
        let timeout = node.launch.stop_timeout.unwrap_or(DEFAULT_STOP_TIMEOUT);
        let shutdown = loop {
            if let Some(exit) = node.runner.request(MachineRequest::PollShutdown)? {
                break Shutdown { exit, killed_after: None };
            } else if began.elapsed() >= timeout {
                let StopResult { was_running, exit } =
                    node.runner.control(ProcessCommand::Kill).await?;
                break Shutdown { exit, killed_after: was_running.then_some(timeout) };
            } else if began.elapsed() >= wait_max {
                return Ok(());
            }
            sleep(POLL_INTERVAL).await;
        };
        node.record_exit(shutdown.exit);
        if shutdown.killed_after.is_none() && !stops_by_sigkill {
            // Report an unclean exit. `Alone` says that no other node stopped with this one, which could excuse errors.
            node.check_shutdown(shutdown.exit, log_length, ShutdownScope::Alone)?;
        }
        node.shutdowns.insert(fault_id, shutdown);
        node.probe.is_stopping.store(false, Ordering::Relaxed);
        let program = node.pending_restart.take().and_then(|restart| restart.program);
        let plan = self.plan.clone();
        self.node(name)?.set_program(&plan, program)?;
        self.restart(&[name.to_owned()]).await
    }
}
