//! The options of `matrix` and `selftest`, which rerun a suite with new seeds until an expected violation appears.

use std::path::PathBuf;
use std::time::Duration;

use batch::seed_search::SeedSearch;
use clap::Args;
use cluster::network_mode::NetworkMode;
use plan::words::duration_or_seconds;
use store_cli::Failure;

use super::execution::ExecutorOptions;
use crate::output::{Reporter, ResultOptions};

#[derive(Debug, Args)]
#[command(mut_arg("jobs", |arg| arg.default_value("2")))]
pub(crate) struct SearchOptions {
    #[command(flatten)]
    execution: ExecutorOptions,
    /// Time to repeat a suite until its expected violation appears; a number alone is seconds
    #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = duration_or_seconds)]
    timeout: Duration,
    /// Directory for runs that do not end as expected
    #[arg(long, value_name = "DIR", required = false, conflicts_with = "results")]
    runs: PathBuf,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long = "network-mode", value_name = "MODE", value_enum, default_value_t)]
    network_mode: NetworkMode,
    #[command(flatten)]
    pub(crate) result: ResultOptions,
}

impl SearchOptions {
    pub(crate) fn start(&self, reporter: &mut Reporter) -> Result<SeedSearch, Failure> {
        Ok(SeedSearch {
            seeds: self.execution.seeds(),
            timeout: self.timeout,
            runs_dir: reporter.create_output_dir(&self.runs)?,
            executor: self.execution.executor(self.network_mode)?,
        })
    }
}
