//! Enters the namespaces in which `crash-points` and `replay` test recovery from the files that a crash has left.

use cluster::network_mode::NetworkMode;
use crash::UsageError;
use plan::Plan;
use plan::references::require_secrets;
use run::pipeline::setup;
use store_cli::Failure;

use crate::output::Terminal;

/// Classifies an error from the crate `crash` as wrong usage or a harness failure, which decides the exit code.
pub(crate) fn failure(error: anyhow::Error) -> Failure {
    if error.is::<UsageError>() { Failure::usage(error) } else { Failure::harness(error) }
}

/// Moves this process into new namespaces. With a `plan`, it first builds the server that the plan tests.
pub(crate) fn enter_sandbox(plan: Option<&Plan>) -> Result<(), Failure> {
    match plan {
        Some(plan) => {
            require_secrets(&plan.suite).map_err(Failure::usage)?;
            setup::enter(plan, NetworkMode::Namespaces, &Terminal)
                .map(drop)
                .map_err(Failure::harness)
        }
        None => NetworkMode::Namespaces.enter().map(drop).map_err(Failure::harness),
    }
}
