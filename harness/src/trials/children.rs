//! The processes of running trials, which are killed when SIGINT or SIGTERM arrives.
//!
//! Without this a signal would end only the command that started them, before it could report what
//! it has, or remove the directories of unfinished runs. A later signal ends it at once.

use std::collections::BTreeSet;
use std::io::Read;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::{Mutex, MutexGuard, Once, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::run::signals::{Interrupted, interrupted};

/// The exit code after a later signal: there is no verdict.
const NO_VERDICT: i32 = 255;
/// Signals within this time count as one.
pub(super) const SAME_SIGNAL: Duration = Duration::from_secs(1);

struct Children {
    is_interrupted: bool,
    running: BTreeSet<i32>,
}

static CHILDREN: Mutex<Children> =
    Mutex::new(Children { is_interrupted: false, running: BTreeSet::new() });

fn children() -> MutexGuard<'static, Children> {
    CHILDREN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs `command` to its end. Returns its exit status and its standard error.
///
/// # Errors
///
/// [`Interrupted`] if a signal arrived before or meanwhile.
pub(super) fn finished(command: &mut Command) -> Result<(ExitStatus, String)> {
    static WATCHED: Once = Once::new();
    WATCHED.call_once(|| drop(std::thread::spawn(watch)));
    let stopped = || Interrupted("interrupted");
    let mut child = {
        let mut children = children();
        if children.is_interrupted {
            return Err(stopped().into());
        }
        let child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
        children.running.insert(child.id().cast_signed());
        child
    };
    let mut said = Vec::new();
    let read = child.stderr.take().map_or(Ok(0), |mut stderr| stderr.read_to_end(&mut said));
    // The number stays taken until `wait`, so that no other process can be killed for it.
    children().running.remove(&(child.id().cast_signed()));
    let status = child.wait()?;
    read.context("failed to read standard error")?;
    if children().is_interrupted {
        return Err(stopped().into());
    }
    Ok((status, String::from_utf8_lossy(&said).into_owned()))
}

/// Kills all children, and lets no more start.
pub(super) fn stop() {
    let mut children = children();
    children.is_interrupted = true;
    for &child in &children.running {
        // It may have ended by itself.
        let _ = kill(Pid::from_raw(child), Signal::SIGKILL);
    }
}

/// Whether a signal or [`stop`] has ended the children.
pub(super) fn are_stopped() -> bool {
    children().is_interrupted
}

/// Kills all children at the first signal, and ends this process at a later one.
fn watch() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let Ok(runtime) = runtime else { return };
    runtime.block_on(async {
        interrupted().await;
        stop();
        // Some programs send a signal to the process and then to its group, which counts as one.
        let first = Instant::now();
        while first.elapsed() < SAME_SIGNAL {
            interrupted().await;
        }
        std::process::exit(NO_VERDICT);
    });
}
