//! A program of a template, on this machine or in a container that faults may pause or kill.

use std::fs::Permissions;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::Duration;

use tokio::process::Child;
use tokio::time::{Instant, timeout};

use super::FIRST;
use super::containers::Container;
use crate::antithesis::AssertionLog;

/// How often a paused container is polled, and how long a client waits after finding one unavailable.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The launcher of a command in a container writes here why the command has no result: the stage (`Join`, `Start` or
/// `Run`), a space and the reason.
pub(super) const EXEC_ERROR: &str = "exec-error";

pub(super) struct Program<'a> {
    pub(super) name: &'a str,
    pub(super) path: PathBuf,
    pub(super) container: Option<&'a Container>,
}

pub(super) enum End {
    Exit(ExitStatus),
    Timeout,
    /// It did not start, because its container was down.
    Unavailable(String),
    /// It ended with its container.
    Interrupted(String),
}

impl Program<'_> {
    pub(super) fn is_paused(&self) -> bool {
        self.container.is_some_and(|it| it.pause_flag.exists())
    }

    pub(super) fn create_scratch(&self) -> io::Result<(AssertionLog, tempfile::TempDir)> {
        let Some(container) = self.container else {
            let scratch = tempfile::tempdir()?;
            return Ok((AssertionLog::watch(scratch.path())?, scratch));
        };
        // The program may change its user.
        let scratch = tempfile::tempdir_in(&container.shared)?;
        std::fs::set_permissions(&scratch, Permissions::from_mode(0o777))?;
        Ok((AssertionLog::watch_container(scratch.path(), scratch.path())?, scratch))
    }

    /// Waits for at most `remaining`. The time in a paused container does not count.
    pub(super) async fn wait(
        &self,
        child: &mut Child,
        scratch: &Path,
        mut remaining: Duration,
    ) -> io::Result<End> {
        while !remaining.is_zero() {
            let start = Instant::now();
            if let Ok(status) = timeout(remaining.min(POLL_INTERVAL), child.wait()).await {
                return self.explain(status?, scratch);
            }
            if !self.is_paused() {
                remaining = remaining.saturating_sub(start.elapsed());
            }
        }
        Ok(End::Timeout)
    }

    fn explain(&self, status: ExitStatus, scratch: &Path) -> io::Result<End> {
        // After an incomplete setup, the other programs would fail for no fault of the servers.
        let may_stop =
            self.container.is_some_and(|it| !it.must_keep_running) && !self.name.starts_with(FIRST);
        let error = std::fs::read_to_string(scratch.join(EXEC_ERROR)).unwrap_or_default();
        match error.split_once(' ') {
            None => Ok(End::Exit(status)),
            Some(("Start", reason)) => Err(io::Error::other(format!(
                "{reason}; it must be executable (`chmod +x`), and the container must have the interpreter of its `#!` line"
            ))),
            Some(("Join", reason)) if may_stop => Ok(End::Unavailable(reason.to_owned())),
            Some((_, reason)) if may_stop => Ok(End::Interrupted(reason.to_owned())),
            Some((_, reason)) => {
                Err(io::Error::other(format!("{reason}; the container must keep running")))
            }
        }
    }
}
