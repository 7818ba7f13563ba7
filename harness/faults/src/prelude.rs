//! The names that nearly every fault needs.

pub(super) use anyhow::Result;
pub(super) use async_trait::async_trait;
pub(super) use rand::rngs::ChaCha8Rng;
pub(super) use schemars::JsonSchema;
pub(super) use serde::{Deserialize, Serialize};

pub(super) use crate::plan::fault::{
    Act, ActInfo, Affected, Aim, AtOnce, CommonOptions, Fault, FaultInfo, FaultSpec, Membership,
    Offer, OptionsInfo, ProcessSpec, Scene, Selects, Tag, TimedAct, affects, fault_options,
    selector,
};
pub(super) use crate::plan::schema::values::{DurationText, Selectors};
pub(super) use crate::plan::shuffled;
pub(super) use crate::plan::suite::{Step, Suite, ValidationError, lacks};
pub(super) use crate::plan::targets::Capability;
pub(super) use crate::run::nemesis::fault::{
    Evidence, FaultAction, FaultContext, FaultProgress, Healed, NOT_RUNNING, millis,
};
