//! Calls `schism bench` and `schism store up` for the benchmarks, which include this module by its path.

#![allow(dead_code, reason = "each benchmark uses a part")]

pub(crate) mod bench;
pub(crate) mod local_cluster;
pub(crate) mod process;

use std::path::Path;

use anyhow::{Context, Result, bail};
use tempfile::TempDir;
use tokio::signal::unix::{SignalKind, signal};

/// The binary that was built with the benchmark.
pub(crate) const SCHISM: &str = env!("CARGO_BIN_EXE_schism");

/// Runs `benchmark`. SIGINT and SIGTERM drop it, which stops its processes and removes its directories.
pub(crate) fn block_on<T>(benchmark: impl Future<Output = Result<T>>) -> Result<T> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        let mut terminate = signal(SignalKind::terminate())?;
        tokio::select! {
            biased;
            _ = tokio::signal::ctrl_c() => bail!("interrupted"),
            _ = terminate.recv() => bail!("terminated"),
            result = benchmark => result,
        }
    })
}

pub(crate) fn temporary_directory(parent: &Path) -> Result<TempDir> {
    tempfile::tempdir_in(parent)
        .with_context(|| format!("failed to create a directory in {}", parent.display()))
}
