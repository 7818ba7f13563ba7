//! Measures for how long the harness itself did not run, as in a paused container or virtual machine.
//!
//! Clients get no replies during such a stall, and the kernel does not count it as a wait for a CPU.

use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

use anyhow::Result;
use tokio::task::{JoinHandle, spawn_blocking};

const TICK: Duration = Duration::from_millis(50);

/// A measurement in progress. Dropping it ends the measurement.
pub(crate) struct StallWatch {
    running: Sender<()>,
    thread: JoinHandle<Duration>,
}

impl StallWatch {
    pub(crate) fn start() -> StallWatch {
        let (running, stopped) = channel();
        let (mut longest, mut last) = (Duration::ZERO, Instant::now());
        let thread = spawn_blocking(move || {
            loop {
                let is_last = stopped.recv_timeout(TICK) != Err(RecvTimeoutError::Timeout);
                let now = Instant::now();
                (longest, last) = (longest.max((now - last).saturating_sub(TICK)), now);
                if is_last {
                    return longest;
                }
            }
        });
        StallWatch { running, thread }
    }

    /// Returns the longest stall.
    pub(crate) async fn finish(self) -> Result<Duration> {
        drop(self.running);
        Ok(self.thread.await?)
    }
}
