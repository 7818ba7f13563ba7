//! Supports servers built for the Antithesis testing platform. Its SDKs write assertions and the event `setup_complete`
//! to a file, which the harness collects. Its *test commands* are workload programs that run in a node's container.

use std::fs;

use anyhow::Result;
use sandbox::antithesis::{library, pause_flag, shared_directory};
use workloads::antithesis::{AssertionLog, OUTPUT_VARIABLE};
use workloads::test_template::QuietRequests;

use super::{Instance, ProcessCommand};

impl Instance {
    /// Gives the node's next process a new file for its SDK's output. Does nothing for a node without a container.
    /// A container with its own image writes to a directory shared with the harness. Others use the node's directory.
    pub(super) fn redirect_assertions(&mut self) -> Result<()> {
        if self.assertions.is_none() && self.has_image() {
            let shared_dir = shared_directory(&self.directory);
            // Create the executable that a test command calls to request a *quiet* period, which has no faults.
            QuietRequests::below(&shared_dir).create_executable()?;
            self.assertions = Some(AssertionLog::watch_container(&shared_dir, &self.directory)?);
        } else if self.assertions.is_none() && self.start_options.container.is_some() {
            self.assertions = Some(AssertionLog::watch(&self.directory)?);
        }
        let Some(log) = &self.assertions else { return Ok(()) };
        let path = log.next_path()?.display().to_string();
        // For a node that runs in a container image, the sandbox sets these environment variables itself.
        if !self.has_image() {
            self.start_options.environment.insert(OUTPUT_VARIABLE.to_owned(), path);
            // Programs without an SDK append to `sdk.jsonl` in this directory, which is the file at `path`.
            let directory = self.directory.display().to_string();
            self.start_options.environment.insert("ANTITHESIS_OUTPUT_DIR".to_owned(), directory);
        }
        Ok(())
    }

    pub fn has_image(&self) -> bool {
        self.rootfs.is_some()
    }

    /// Whether the node's only process is a placeholder, such as `sleep infinity`, that keeps the container running.
    pub fn is_idle(&self) -> bool {
        self.process.as_ref().is_some_and(sandbox::antithesis::is_idle)
    }

    /// Whether a process has reported `setup_complete`.
    pub(crate) fn has_completed_setup(&self) -> bool {
        self.assertions.as_ref().is_some_and(AssertionLog::has_completed_setup)
    }

    /// Returns why the SDK's assertions cannot reach the harness, if there is evidence of that.
    pub fn find_assertion_loss(&self) -> Option<String> {
        self.assertions.as_ref()?;
        match &self.rootfs {
            Some(rootfs) => {
                library::find_assertion_loss_in_image(&self.directory, &rootfs.overlay().root)
            }
            None => library::find_assertion_loss_on_machine(),
        }
    }

    /// Creates a flag file on pause, and removes it on resume or start. While it exists, no test command can start.
    pub(super) fn update_pause_flag(&self, command: &ProcessCommand) -> Result<()> {
        let flag = pause_flag(&self.directory);
        match command {
            ProcessCommand::Pause if self.has_image() => fs::write(flag, "")?,
            ProcessCommand::Start | ProcessCommand::Resume if flag.exists() => {
                fs::remove_file(flag)?;
            }
            _ => {}
        }
        Ok(())
    }
}
