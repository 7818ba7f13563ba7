//! `schism guest`: runs a plan's cluster inside the QEMU virtual machine that `--record` starts for exact replay.

use batch::recording::run_in_guest;
use clap::Args;
use cluster::network_mode::NetworkMode;
use store_cli::Failure;

use crate::options::read_plan;

#[derive(Debug, Args)]
pub(crate) struct GuestArguments {
    /// Use relays instead of namespaces
    #[arg(long)]
    relays: bool,
}

pub(crate) fn guest(arguments: &GuestArguments) -> Result<u8, Failure> {
    let directory = vm::guest::enter().map_err(Failure::usage)?;
    let plan = read_plan(&directory.plan())?;
    plan::references::require_secrets(&plan.suite).map_err(Failure::usage)?;
    let network_mode = if arguments.relays { NetworkMode::Relays } else { NetworkMode::Namespaces };
    run_in_guest(&plan, &directory, network_mode).map(|()| 0).map_err(Failure::harness)
}
