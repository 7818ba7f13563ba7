//! The names that nearly every fault needs.

pub(super) use anyhow::Result;
pub(super) use async_trait::async_trait;
pub(super) use rand::rngs::ChaCha8Rng;
pub(super) use schemars::JsonSchema;
pub(super) use serde::{Deserialize, Serialize};

pub(super) use super::catalogue::{AT_ONCE, Entry, NAMED, NODES, Parameter};
pub(super) use super::definition::{Affected, Fault, Offer, Tag, affects};
pub(super) use crate::plan::fault::leader::nodes;
pub(super) use crate::plan::fault::{
    Act, AtOnce, FaultSpec, Membership, ProcessSpec, Scene, TimedAct, timed,
};
pub(super) use crate::plan::schema::values::{DurationText, NodeOrRole, NodesOrLeader};
pub(super) use crate::plan::shuffled;
pub(super) use crate::plan::suite::{Mistake, Step, Suite};
pub(super) use crate::plan::targets::Capability;
pub(super) use crate::run::fault::{
    Evidence, FaultAction, FaultContext, Healed, NOT_RUNNING, millis,
};
