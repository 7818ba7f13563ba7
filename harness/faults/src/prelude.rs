//! The names that nearly every fault needs.

pub use anyhow::Result;
pub use async_trait::async_trait;
pub use plan::fault::{
    Act, ActInfo, Affected, AtOnce, CommonOptions, DrawContext, ExploredForm, Fault, FaultInfo,
    FaultSpec, FaultTag, MembershipSnapshot, NodeSelection, OptionsInfo, ProcessSpec, Targeting,
    TimedAct, affects, fault_options, selector,
};
pub use plan::schema::values::{DurationText, Selectors};
pub use plan::shuffled;
pub use plan::suite::{PathSegment, Suite, ValidationError, lacks};
pub use plan::targets::Capability;
pub use rand::rngs::ChaCha8Rng;
pub use run::nemesis::fault::{
    Evidence, FaultContext, FaultProgress, Healed, NOT_RUNNING, Nemesis, millis,
};
pub use schemars::JsonSchema;
pub use serde::{Deserialize, Serialize};
