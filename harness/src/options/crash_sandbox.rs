//! Setup shared by `schism crash-points` and `schism replay`, which restart a program on the files that a simulated
//! crash has left. They do so in a sandbox of Linux namespaces.

use cluster::network_mode::NetworkMode;
use crash::UsageError;
use plan::Plan;
use plan::references::require_secrets;
use run::pipeline::setup;
use store_cli::Failure;

use crate::output::Terminal;

/// Classifies an error from the crate `crash` as wrong usage or a harness failure, which decides the exit code.
pub(crate) fn classify_error(error: anyhow::Error) -> Failure {
    if error.is::<UsageError>() { Failure::usage(error) } else { Failure::harness(error) }
}

/// Moves this process into new namespaces. With a `plan`, it first builds the server that the plan tests.
pub(crate) fn enter_sandbox(plan: Option<&Plan>) -> Result<(), Failure> {
    let mode = NetworkMode::Namespaces;
    let Some(plan) = plan else { return mode.enter().map(drop).map_err(Failure::harness) };
    require_secrets(&plan.suite).map_err(Failure::usage)?;
    setup::enter(plan, mode, &Terminal).map(drop).map_err(Failure::harness)
}
