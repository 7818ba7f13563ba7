//! Runs a short command of a target, such as the one that shows whether a node is ready.

use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use tokio::time::timeout;

/// Runs `words` on this machine. *Errors*: it does not end with exit code 0 within `patience`.
pub(crate) async fn run(words: &[String], patience: Duration) -> Result<()> {
    let [program, arguments @ ..] = words else { bail!("there is no command") };
    let mut command = tokio::process::Command::new(program);
    command.args(arguments).kill_on_drop(true).stdin(Stdio::null());
    let done = timeout(patience, command.output()).await;
    let done = done.map_err(|_| anyhow!("{program} did not end within {patience:?}"))?;
    let done = done.with_context(|| format!("failed to start {program}"))?;
    let said =
        String::from_utf8_lossy(if done.stderr.is_empty() { &done.stdout } else { &done.stderr });
    ensure!(done.status.success(), "{program}: {}: {}", done.status, said.trim());
    Ok(())
}
