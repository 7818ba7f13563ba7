//! The sandbox in which `crash-points` and `replay` check crash states.

use cluster::network_mode::NetworkMode;
use crash::UsageError;
use plan::Plan;
use plan::references::require_secrets;
use run::pipeline::setup;
use store_cli::Failure;

use crate::output::Terminal;

/// Returns the failure for an error of a search or of a crash state.
pub(crate) fn failure(error: anyhow::Error) -> Failure {
    if error.is::<UsageError>() { Failure::usage(error) } else { Failure::harness(error) }
}

/// Builds the target if there is one, and enters a sandbox.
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
