//! The imports and helper functions that most faults need.

pub use std::time::Duration;

pub use anyhow::Result;
pub use async_trait::async_trait;
pub use checker::FaultWindow;
pub use plan::fault::{
    Act, ActInfo, Affected, AtOnce, CommonOptions, DrawContext, ExplorePreset, Fault, FaultInfo,
    FaultOptions, FaultSpec, FaultTag, MembershipSnapshot, NodeSelection, OptionsInfo, Targeting,
    TimedAct, fault_options, impl_affected, selector,
};
pub use plan::grudge::Grudge;
pub use plan::schema::values::{DurationText, Selectors};
pub use plan::shuffled;
pub use plan::suite::{
    PathSegment, Suite, ValidationError, ValidationResult, missing_capability_message,
};
pub use plan::targets::Capability;
pub use rand::RngExt;
pub use rand::rngs::ChaCha8Rng;
pub use run::nemesis::fault::{
    Evidence, FaultContext, FaultProgress, Healed, NOT_RUNNING, Nemesis, millis,
};
pub use schemars::JsonSchema;
pub use serde::{Deserialize, Serialize};

/// What [`Fault::draw`] returns: the acts (planned injections) of the fault `F`, each with its time and duration.
pub type TimedActs<F> = Vec<TimedAct<<F as Fault>::Act>>;

/// Returns a validation error for the option `key` of the fault that is at `path` in the suite file.
pub fn invalid_key(path: &[PathSegment], key: &str, message: impl Into<String>) -> ValidationError {
    ValidationError::at(&[path, &[key.into()]].concat(), message)
}

/// Kills `node`, records its exit as evidence that the fault took effect, and returns whether it was running.
pub async fn kill_node(cx: &mut FaultContext<'_>, node: &str) -> Result<bool> {
    let exit = cx.cluster.kill(&[node.to_owned()]).await?.into_values().next().flatten();
    cx.evidence.note("exit", exit.map_or_else(|| NOT_RUNNING.to_owned(), |exit| exit.to_string()));
    Ok(exit.is_some())
}
