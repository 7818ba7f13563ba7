//! The reasons for which an executor (a pool of runs in child processes) cancels its runs, and the signal handler.
//!
//! The first SIGINT or SIGTERM stops all runs gracefully, the second kills them, and the third exits this process.

use std::sync::atomic::AtomicU8;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use cluster::tasks::block_on;
use futures_util::FutureExt as _;
use run::progress::signals::interrupted;

const FORCED_EXIT_CODE: i32 = 255;
/// Signals within this time count as one, because some programs signal a process and then its group.
const DEBOUNCE: Duration = Duration::from_secs(1);

static SIGNAL_COUNT: AtomicU8 = AtomicU8::new(0);

/// The error of work that was cancelled before it finished, with the cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Cancelled {
    /// The command's time limit has passed.
    #[error("the time limit is reached")]
    TimeLimit,
    /// A run failed under `--fail-fast`, or its result could not be handled.
    #[error("stopping at the first failure")]
    Failure,
    /// SIGINT or SIGTERM arrived.
    #[error("interrupted")]
    Signal,
}

/// Returns how many signals have arrived since `watch_signals`.
pub fn signal_count() -> u8 {
    SIGNAL_COUNT.load(Relaxed)
}

/// Counts SIGINT and SIGTERM from now on, instead of being killed by them.
pub(crate) fn watch_signals() -> Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.context("failed to start the runtime")?;
    let mut watch = Box::pin(async {
        interrupted().await;
        for count in 1..=2 {
            SIGNAL_COUNT.store(count, Relaxed);
            let counted_at = Instant::now();
            // Wait for the next signal that arrives after the debounce time.
            while counted_at.elapsed() < DEBOUNCE {
                interrupted().await;
            }
        }
        std::process::exit(FORCED_EXIT_CODE);
    });
    // Poll the future once now, so that its signal handlers are installed before this function returns.
    block_on(&runtime, async { (&mut watch).now_or_never() });
    std::thread::spawn(move || block_on(&runtime, watch));
    Ok(())
}
