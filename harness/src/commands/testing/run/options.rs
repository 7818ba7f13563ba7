//! The options of `schism run` that apply both to a single run and to a batch (several suites or seeds).
//! A *planted bug* is a deliberate bug in the server that a suite switches on, to prove that the checkers find it.

use std::path::PathBuf;

use clap::Args;
use cluster::network_mode::NetworkMode;
use plan::suite::Suite;
use store_cli::{Failure, bail_usage};

use crate::options::{CheckerOptions, VariableOptions, WaiveOption, load_suite, preflight};

#[derive(Debug, Default, Args)]
#[expect(clippy::struct_excessive_bools, reason = "independent options")]
pub(crate) struct RunOptions {
    /// Suite files, or names of embedded suites
    #[arg(value_name = "SUITE", default_value = "smoke")]
    pub(super) suites: Vec<String>,
    /// Random seed; generated if omitted, and always printed
    #[arg(long, value_parser = parse_seed, conflicts_with = "seeds")]
    pub(super) seed: Option<u64>,
    /// Directory for runs; each run gets a directory of its own below it
    #[arg(long, value_name = "DIR", default_value = "runs", conflicts_with = "results")]
    pub(super) runs: PathBuf,
    /// Do a control run: disable the suite's planted bug; the run must then be valid
    #[arg(long = "control")]
    pub(super) is_control: bool,
    #[command(flatten)]
    pub(super) variables: VariableOptions,
    /// Print the plan, and start nothing
    #[arg(long, visible_alias = "dry-run")]
    pub(super) plan_only: bool,
    /// Capture the traffic of each node, in pcap/ of the run directory
    #[arg(long)]
    pub(super) pcap: bool,
    /// Run in QEMU, and keep a recording for `replay --exact`
    #[arg(long, conflicts_with = "plan_only")]
    pub(super) record: bool,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long = "network-mode", value_name = "MODE", value_enum, default_value_t)]
    pub(super) network_mode: NetworkMode,
    #[command(flatten)]
    pub(super) checkers: CheckerOptions,
    #[command(flatten)]
    pub(super) waive: WaiveOption,
}

impl RunOptions {
    pub(super) fn load_suite(&self, source: &str) -> Result<Suite, Failure> {
        let mut suite = load_suite(source, &self.variables.values())?;
        suite.pcap |= self.pcap;
        suite.waive.extend_from_slice(&self.waive.waivers);
        if self.record {
            preflight::check_recordable(&suite)?;
        }
        if self.is_control && suite.bug.is_none() {
            bail_usage!("--control disables a planted bug, but {} has none", suite.suite);
        }
        let suite = if self.is_control { suite.without_planted_bug() } else { suite };
        preflight::check(&suite, self.network_mode).map(|()| suite)
    }
}

fn parse_seed(text: &str) -> Result<u64, &'static str> {
    text.parse().map_err(|_| "a seed is a non-negative integer; for several, use --seeds 1..20")
}
