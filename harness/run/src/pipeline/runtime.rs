//! Runs async work on a new Tokio runtime, and cancels it on SIGINT or SIGTERM.

use anyhow::Context;
use cluster::tasks::block_on;

use crate::progress::signals::interrupted;

/// Runs `work` to completion. On a signal, fails with [`Interrupted`](crate::progress::signals::Interrupted).
pub fn run_until_signal<T>(work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .context("failed to start the runtime")?;
    let result = block_on(&runtime, async {
        tokio::select! {
            // Poll `interrupted` first: that installs the signal handlers, without which a signal kills this process.
            biased;
            signal = interrupted() => Err(signal),
            result = work => result,
        }
    });
    // Checkers on blocking threads cannot be cancelled. They end with the process, so this does not wait for them.
    runtime.shutdown_background();
    result
}

#[cfg(test)]
mod tests {
    use nix::sys::signal::{Signal, raise};

    use super::*;

    #[test]
    fn a_signal_ends_a_checker_that_never_returns() {
        let (_held, never) = std::sync::mpsc::channel::<()>();
        let result = run_until_signal(async {
            let checker = tokio::task::spawn_blocking(move || never.recv());
            raise(Signal::SIGTERM)?;
            Ok(checker.await?)
        });
        assert_eq!(result.expect_err("the signal must end the wait").to_string(), "terminated");
    }
}
