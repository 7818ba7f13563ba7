//! Runs a short command of a target, such as the one that shows whether a node is ready.

use std::collections::BTreeMap;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;

const OUTPUT_BYTES_MAX: usize = 64 << 10;

/// The process group of an unfinished command. Its children must not act later, such as after an `undo`.
struct KillOnDrop(Option<Pid>);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        if let Some(group) = self.0 {
            // The group may be empty by now.
            let _ = killpg(group, Signal::SIGKILL);
        }
    }
}

/// Runs `words` on this machine with further environment variables, and returns its standard output.
///
/// *Errors*: it does not end with exit code 0 within `timeout`.
pub async fn run(
    words: &[String],
    environment: &BTreeMap<String, String>,
    timeout: Duration,
) -> Result<String> {
    let [program, arguments @ ..] = words else { bail!("there is no command") };
    let mut command = tokio::process::Command::new(program);
    command.args(arguments).envs(environment).kill_on_drop(true).stdin(Stdio::null());
    command.stdout(Stdio::piped()).stderr(Stdio::piped()).process_group(0);
    let child = command.spawn().with_context(|| format!("failed to start {program}"))?;
    let mut group = KillOnDrop(child.id().map(|id| Pid::from_raw(id.cast_signed())));
    let done = tokio::time::timeout(timeout, child.wait_with_output()).await;
    let done = done.map_err(|_| anyhow!("{program} did not exit within {timeout:?}"))??;
    group.0.take();
    let said =
        String::from_utf8_lossy(if done.stderr.is_empty() { &done.stdout } else { &done.stderr });
    ensure!(done.status.success(), "{program}: {}: {}", done.status, said.trim());
    Ok(String::from_utf8_lossy(&done.stdout[..done.stdout.len().min(OUTPUT_BYTES_MAX)])
        .into_owned())
}

/// Whether an error of [`run`] means that the program, or one that its shell called, could not be started.
/// It reads the message, which is all that arrives from another host.
pub fn is_start_failure(error: &anyhow::Error) -> bool {
    let message = format!("{error:#}");
    match message.split_once(": exit status: ") {
        Some((_, status)) => status.starts_with("126:") || status.starts_with("127:"),
        None => message.contains("failed to start "),
    }
}
