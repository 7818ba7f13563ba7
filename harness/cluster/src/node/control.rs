//! Process-level faults on one node: connection resets, file descriptor exhaustion, and upgrades to another binary. The
//! node's `runner` executes each operation on the machine where the node runs, which may be a remote host.

use std::time::Duration;

use anyhow::{Context, Result};
use plan::Plan;
use plan::targets::{Capability, Launch};
use sandbox::process::{Connections, ExitEvidence, FilesEvidence, ResetEvidence};

use super::{ExpectedExit, Node};
use crate::READY_CHECK_TIMEOUT;
use crate::instance::{MachineRequest, ProcessCommand};

impl Node {
    /// Stalls the `selected` TCP connections for `stall`, then resets them. Returns `None` if the node is not running.
    pub async fn reset_connections(
        &mut self,
        selected: Connections,
        stall: Duration,
    ) -> Result<Option<ResetEvidence>> {
        if !self.is_running() {
            return Ok(None);
        }
        let result = self.runner.control(ProcessCommand::Reset(selected, stall)).await;
        result.context("failed to reset connections; that needs Linux 5.6, and in a container the capability SYS_PTRACE")
    }

    /// Drops a killed node's connections without sending FIN or RST. Returns `Some(reason)` if that fails.
    pub fn discard_connections(&mut self) -> Result<Option<String>> {
        self.runner.request(MachineRequest::DiscardConnections)
    }

    /// Lowers the node's file descriptor limit, so that it cannot open files or sockets. Returns `None` if it has
    /// exited or is still starting, because failing to start without descriptors would not be a bug.
    pub async fn exhaust_descriptors(&mut self) -> Result<Option<FilesEvidence>> {
        // A node that does not answer counts as still starting, unless its limit is already lowered (`LacksFiles`).
        if !self.is_started
            || (!self.runner.request::<bool>(MachineRequest::LacksFiles)?
                && !self.answers_new_client().await)
        {
            return Ok(None);
        }
        self.runner.request(MachineRequest::DenyFiles) // Lowers the limit until `AllowFiles`.
    }

    /// Restores the file descriptor limit. Returns false if the node has exited meanwhile.
    pub fn restore_descriptors(&mut self) -> Result<bool> {
        Ok(self.is_started && self.runner.request(MachineRequest::AllowFiles)?)
    }

    pub async fn answers_new_client(&self) -> bool {
        self.probe.check_ready(READY_CHECK_TIMEOUT).await.is_ok()
    }

    /// Some faults permit a node to exit. Returns the status of such an exit. The caller must then restart the node.
    pub fn take_allowed_exit(&mut self) -> Result<Option<ExitEvidence>> {
        self.update_member_state()?; // Accounts for exits that a membership change has caused.
        if let Some(exit) = self.poll_exit()?
            && self.classify_exit(exit)? == Some(ExpectedExit::AllowedByFault)
        {
            self.is_started = false;
        }
        Ok(self.allowed_exit)
    }

    /// Returns the executables of the node's processes, as the kernel reports them.
    pub fn executables(&mut self) -> Result<Vec<String>> {
        self.runner.request(MachineRequest::Executables)
    }

    /// Sets the binary for the next start. `None` restores the original: the target's command, or this `schism` binary.
    pub(crate) fn set_program(&mut self, plan: &Plan, program: Option<String>) -> Result<()> {
        self.upgraded_program.clone_from(&program);
        let target = &self.probe.target;
        // Some targets build a new start command for the new binary. For the others, only the executable is replaced.
        if target.info.relaunches_on_upgrade {
            let mut node = (*self.probe.node).clone();
            node.program = program;
            let launch = target.launch(plan, &node)?;
            return self.replace_launch(launch);
        }
        if !target.supports(Capability::Upgrade) {
            return Ok(());
        }
        // Only external servers have `needs_sandbox`. Their original binary is the first word of the launch command.
        // For the bundled store, `SetProgram(None)` selects this `schism` binary.
        let original = self.launch.command.first().filter(|_| target.info.needs_sandbox);
        self.runner.request(MachineRequest::SetProgram(program.or(original.cloned())))
    }

    /// Uses `launch` for the next start. Writes only the files that changed, because the server may have edited others.
    fn replace_launch(&mut self, launch: Launch) -> Result<()> {
        let Launch { command, mut environment, mut files, program, .. } = launch.clone();
        environment.retain(|name, value| self.launch.environment.get(name) != Some(&*value));
        files.retain(|name, text| self.launch.files.get(name) != Some(&*text));
        files.into_iter().try_for_each(|(name, text)| self.write_file(&name, text))?;
        self.launch =
            Launch { fail_on_log: std::mem::take(&mut self.launch.fail_on_log), ..launch };
        self.runner.request(MachineRequest::SetCommand { command, environment, program })
    }
}
