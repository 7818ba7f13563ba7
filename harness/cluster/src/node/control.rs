//! What faults do to the process of one node, besides killing and pausing it.

use std::time::Duration;

use anyhow::{Context, Result};
use plan::Plan;
use plan::targets::{Capability, Launch};
use sandbox::process::{Connections, ExitEvidence, FilesEvidence, ResetEvidence};

use super::{ExpectedExit, Node};
use crate::READY_CHECK_TIMEOUT;
use crate::instance::{MachineRequest, ProcessOrder};

impl Node {
    /// Resets connections of the node, if it is running.
    pub async fn reset_connections(
        &mut self,
        selected: Connections,
        stall: Duration,
    ) -> Result<Option<ResetEvidence>> {
        if !self.is_running() {
            return Ok(None);
        }
        let result = self.runner.order(ProcessOrder::Reset(selected, stall)).await;
        result.context("failed to reset connections; that needs Linux 5.6, and in a container the capability SYS_PTRACE")
    }

    /// Silences a killed node until its next start. Returns why its connections remain, if they do.
    pub fn discard_connections(&mut self) -> Result<Option<String>> {
        self.runner.ask(MachineRequest::DiscardConnections)
    }

    /// Prevents the node from opening further files and connections. Returns `None` if it has exited, or does not
    /// serve clients yet: it could not start without files, and that would be no bug.
    pub async fn exhaust_descriptors(&mut self) -> Result<Option<FilesEvidence>> {
        if !self.is_started
            || !self.runner.ask::<bool>(MachineRequest::LacksFiles)?
                && !self.answers_new_client().await
        {
            return Ok(None);
        }
        self.runner.ask(MachineRequest::DenyFiles)
    }

    /// Restores the limit of open files. Returns false if the node has exited meanwhile.
    pub fn restore_descriptors(&mut self) -> Result<bool> {
        Ok(self.is_started && self.runner.ask(MachineRequest::AllowFiles)?)
    }

    pub async fn answers_new_client(&self) -> bool {
        self.probe.answers(READY_CHECK_TIMEOUT).await.is_ok()
    }

    /// Returns how the node has exited after `Cluster::allow_exit`. The caller must restart it.
    pub fn take_allowed_exit(&mut self) -> Result<Option<ExitEvidence>> {
        self.update_state()?;
        if let Some(exit) = self.ended()?
            && self.explain_exit(exit)? == Some(ExpectedExit::Command)
        {
            self.is_started = false;
        }
        Ok(self.allowed_exit)
    }

    /// Returns the executables of the node's processes, as the kernel reports them.
    pub fn executables(&mut self) -> Result<Vec<String>> {
        self.runner.ask(MachineRequest::Executables)
    }

    /// Sets the program for the next start. `None` is the first one, or for `schism node` the build of this run.
    pub(crate) fn set_program(&mut self, plan: &Plan, program: Option<String>) -> Result<()> {
        self.upgrade.clone_from(&program);
        let target = &self.probe.target;
        if target.info.relaunches {
            let mut node = (*self.probe.node).clone();
            node.program = program;
            let launch = target.launch(plan, &node)?;
            return self.relaunch(launch);
        }
        if !target.supports(Capability::Upgrade) {
            return Ok(());
        }
        let first = self.launch.command.first().filter(|_| target.info.needs_sandbox);
        self.runner.ask(MachineRequest::SetProgram(program.or(first.cloned())))
    }

    /// Applies the differences between `launch` and the last one. The server may have rewritten its other files.
    fn relaunch(&mut self, launch: Launch) -> Result<()> {
        let Launch { command, mut environment, mut files, program, .. } = launch.clone();
        environment.retain(|name, value| self.launch.environment.get(name) != Some(&*value));
        files.retain(|name, text| self.launch.files.get(name) != Some(&*text));
        files.into_iter().try_for_each(|(name, text)| self.write(&name, text))?;
        self.launch =
            Launch { fail_on_log: std::mem::take(&mut self.launch.fail_on_log), ..launch };
        self.runner.ask(MachineRequest::SetCommand { command, environment, program })
    }
}
