//! A `schism` command in the background, which ends with its handle.

use std::ffi::OsStr;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use nix::sys::signal::{SIGTERM, Signal, kill};
use nix::unistd::Pid;
use tempfile::NamedTempFile;
use tokio::time::sleep;

pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(20);

pub(crate) struct Process {
    child: Child,
    output: NamedTempFile,
}

/// Returns a command that the kernel kills when the thread that starts it ends, and that Ctrl-C does not reach.
pub(crate) fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL", "--"]).arg(program).process_group(0).stdin(Stdio::null());
    command
}

impl Process {
    pub(crate) fn spawn(command: &mut Command) -> Result<Process> {
        let output = NamedTempFile::new()?;
        command.stdout(output.as_file().try_clone()?).stderr(output.as_file().try_clone()?);
        let child = command.spawn().context("failed to start setpriv (Debian: util-linux)")?;
        Ok(Process { child, output })
    }

    /// Runs `schism store up` on the configuration files in `directory`, and waits for the nodes.
    pub(crate) async fn store_up(schism: &mut Command, directory: &Path) -> Result<Process> {
        let mut process = Process::spawn(schism.args(["store", "up", "--dir"]).arg(directory))?;
        process.await_output(|output| output.contains("Connect to any node")).await?;
        Ok(process)
    }

    /// Returns what the process has printed so far, on both streams.
    pub(crate) fn output(&self) -> Result<String> {
        Ok(String::from_utf8_lossy(&std::fs::read(&self.output)?).into_owned())
    }

    pub(crate) fn ensure_running(&mut self) -> Result<()> {
        let Some(status) = self.child.try_wait()? else { return Ok(()) };
        bail!("schism exited unexpectedly, {status}:\n{}", self.output()?)
    }

    pub(crate) async fn await_output(&mut self, is_complete: impl Fn(&str) -> bool) -> Result<()> {
        while !is_complete(&self.output()?) {
            self.ensure_running()?;
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Waits for the exit, which must have one of these `codes`.
    pub(crate) async fn await_exit(&mut self, codes: &[i32]) -> Result<()> {
        while self.child.try_wait()?.is_none() {
            sleep(POLL_INTERVAL).await;
        }
        let is_expected = self.child.wait()?.code().is_some_and(|code| codes.contains(&code));
        ensure!(is_expected, "schism failed:\n{}", self.output()?);
        Ok(())
    }

    /// Sends `signal` unless the process has exited, and waits for its exit.
    pub(crate) fn stop(&mut self, signal: Signal) {
        if let Ok(None) = self.child.try_wait() {
            let _ = kill(Pid::from_raw(self.child.id().cast_signed()), signal);
            let _ = self.child.wait();
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.stop(SIGTERM);
    }
}
