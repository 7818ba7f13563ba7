//! The trait that every kind of fault implements.

use std::fmt::Debug;

use rand::rngs::ChaCha8Rng;
use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{
    ActInfo, Affected, DrawContext, FaultInfo, FaultOptions, MembershipSnapshot, OptionsInfo,
    TimedAct,
};
use crate::suite::{PathSegment, Suite, ValidationError};

/// Plain data that suites and plans can hold.
pub trait PlanData:
    Clone + Debug + PartialEq + Serialize + DeserializeOwned + Send + Sync + 'static
{
}

impl<T: Clone + Debug + PartialEq + Serialize + DeserializeOwned + Send + Sync + 'static> PlanData
    for T
{
}

/// A kind of fault. Only `draw` and `nemesis` are required. In validation, `at` is the path of its keys in the file.
pub trait Fault: 'static {
    /// The keys in a suite, declared with `fault_options!`.
    type Options: FaultOptions + JsonSchema + PlanData;
    /// One injection in a plan, with every random choice made.
    type Act: Affected + PlanData;
    /// The state that injects an act, heals it and collects its evidence. It implements the run's trait `Nemesis`.
    type Nemesis;

    /// The name, documentation and needs.
    const INFO: FaultInfo;

    /// Checks the fault's own keys. The caller checks the schedule, the selectors and the capabilities.
    fn validate(_: &Self::Options, _: &Suite, _at: &[PathSegment]) -> Result<(), ValidationError> {
        Ok(())
    }

    /// Returns the facts that follow from the options.
    fn describe_options(_: &Self::Options) -> OptionsInfo {
        OptionsInfo::default()
    }

    /// Draws the acts for one window of time. Returns none if all eligible nodes are taken. Selectors have been
    /// replaced by names of nodes.
    fn draw(
        options: &Self::Options,
        context: &DrawContext<'_>,
        rng: &mut ChaCha8Rng,
    ) -> Vec<TimedAct<Self::Act>>;

    /// Checks an act in a plan that was read from a file. The caller checks that its nodes exist.
    fn validate_act(_: &Self::Act, _: &Suite, _at: &[PathSegment]) -> Result<(), ValidationError> {
        Ok(())
    }

    /// Returns the facts about an act.
    fn describe_act(act: &Self::Act) -> ActInfo {
        ActInfo::new(act, act.named().join(" "))
    }

    /// Narrows a membership change to its first candidate that is possible `now`, or says why none is.
    fn choose(act: &Self::Act, _now: &MembershipSnapshot) -> Result<Self::Act, String> {
        Ok(act.clone())
    }

    /// Returns the state that carries out `act`.
    fn nemesis(act: Self::Act) -> Self::Nemesis;
}
