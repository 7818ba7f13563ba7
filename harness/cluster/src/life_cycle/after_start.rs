//! Runs the target's `after-start` command each time a node starts, and retries it in the background until it succeeds.
//! Until then, the node's health checks fail.

use std::ops::ControlFlow;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Result, bail};
use plan::targets::NodeContext;
use tokio::time::sleep;

use crate::tasks::JoinSet;

const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// The state of the command, shared between its background task and the node's health checks.
#[derive(Clone, Default)]
pub(crate) struct AfterStart(Arc<Mutex<Progress>>);

#[derive(Default)]
struct Progress {
    /// Counts the node's starts, so that a late result for an earlier process is ignored.
    generation: u64,
    failed_attempts: u32,
    /// Why the command has not yet succeeded since the node's latest start. `None` once it has.
    error: Option<String>,
}

impl AfterStart {
    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs and retries `command` in the background, unless it is empty. Dropping the returned task kills the command.
    pub(super) fn begin(&self, node: Arc<NodeContext>, command: Vec<String>) -> JoinSet<()> {
        let mut task = JoinSet::default();
        if command.is_empty() {
            return task;
        }
        let generation = self.progress().generation + 1;
        *self.progress() =
            Progress { generation, failed_attempts: 0, error: Some("it still runs".to_owned()) };
        let shared = self.clone();
        task.spawn(async move {
            let timeout = node.timeouts.setup();
            while shared.store_result(generation, node.run(&command, timeout).await).is_continue() {
                sleep(RETRY_PAUSE).await;
            }
        });
        task
    }

    /// Stores the result of an attempt. Returns `Break` if it succeeded, or if the node has restarted meanwhile.
    fn store_result(&self, generation: u64, result: Result<()>) -> ControlFlow<()> {
        let mut progress = self.progress();
        if progress.generation != generation {
            return ControlFlow::Break(());
        }
        progress.failed_attempts += u32::from(result.is_err());
        progress.error = result.err().map(|error| secrets::mask(&format!("{error:#}")));
        if progress.error.is_some() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    }

    pub(super) fn failed_attempts(&self) -> u32 {
        self.progress().failed_attempts
    }

    pub(crate) fn ensure_succeeded(&self) -> Result<()> {
        let Some(error) = self.progress().error.clone() else { return Ok(()) };
        bail!("`after-start` has not succeeded: {error}")
    }
}
