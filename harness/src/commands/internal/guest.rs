//! The internal command `schism guest`. To make a run exactly replayable, `--record` starts a QEMU virtual machine (the
//! *guest*), which executes this command to carry out the run's plan.

use batch::recording::run_in_guest;
use clap::Args;
use cluster::network_mode::NetworkMode;
use store_cli::Failure;

use crate::options::read_plan;

#[derive(Debug, Args)]
pub(crate) struct GuestArguments {
    /// Connect the nodes through TCP proxies (relays) instead of network namespaces
    #[arg(long)]
    relays: bool,
}

/// Runs the plan in the run directory that the host has prepared, and returns the exit code. Fails outside a guest, or
/// if an environment variable that should hold one of the suite's secrets is unset.
pub(crate) fn guest(arguments: &GuestArguments) -> Result<u8, Failure> {
    let run_directory = vm::guest::enter().map_err(Failure::usage)?;
    let plan = read_plan(&run_directory.plan())?;
    plan::references::require_secrets(&plan.suite).map_err(Failure::usage)?;
    let network_mode = if arguments.relays { NetworkMode::Relays } else { NetworkMode::Namespaces };
    run_in_guest(&plan, &run_directory, network_mode).map(|()| 0).map_err(Failure::harness)
}
