//! The names that nearly every fault needs.

pub use anyhow::Result;
pub use async_trait::async_trait;
pub use plan::fault::{
    Act, ActInfo, Affected, Aim, AtOnce, CommonOptions, Fault, FaultInfo, FaultSpec, Membership,
    Offer, OptionsInfo, ProcessSpec, Scene, Selects, Tag, TimedAct, affects, fault_options,
    selector,
};
pub use plan::schema::values::{DurationText, Selectors};
pub use plan::shuffled;
pub use plan::suite::{Step, Suite, ValidationError, lacks};
pub use plan::targets::Capability;
pub use rand::rngs::ChaCha8Rng;
pub use run::nemesis::fault::{
    Evidence, FaultAction, FaultContext, FaultProgress, Healed, NOT_RUNNING, millis,
};
pub use schemars::JsonSchema;
pub use serde::{Deserialize, Serialize};
