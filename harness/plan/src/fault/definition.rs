//! The trait that every kind of fault implements. A suite gives a fault *options*. Planning draws *acts* from them,
//! which are concrete injections such as "kill n2". At run time, a *nemesis* injects and heals each act.

use std::fmt::Debug;

use rand::rngs::ChaCha8Rng;
use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{
    ActInfo, Affected, DrawContext, FaultInfo, FaultOptions, MembershipSnapshot, OptionsInfo,
    TimedAct,
};
use crate::suite::{PathSegment, Suite, ValidationResult};

/// Plain data that suites and plans can hold.
pub trait PlanData:
    Clone + Debug + PartialEq + Serialize + DeserializeOwned + Send + Sync + 'static
{
}

impl<T: Clone + Debug + PartialEq + Serialize + DeserializeOwned + Send + Sync + 'static> PlanData
    for T
{
}

/// A kind of fault. Only `draw` and `nemesis` are required. `_path` is the fault's YAML location, for error messages.
pub trait Fault: 'static {
    /// The fault's options in a suite, declared with `fault_options!`.
    type Options: FaultOptions + JsonSchema + PlanData;
    /// One injection in a plan, with every random choice made.
    type Act: Affected + PlanData;
    /// The state that injects an act, heals it and collects its evidence. It implements the run's trait `Nemesis`.
    type Nemesis;

    /// The fault's name, documentation and required target capabilities.
    const INFO: FaultInfo;

    /// Validates the options specific to this fault. The caller checks timing, node selectors and capabilities.
    fn validate(_: &Self::Options, _: &Suite, _path: &[PathSegment]) -> ValidationResult {
        Ok(())
    }

    /// Returns the facts about the fault that depend on its options, unlike those in [`Fault::INFO`].
    fn describe_options(_: &Self::Options) -> OptionsInfo {
        OptionsInfo::default()
    }

    /// Draws the acts for one time slot of the fault schedule. Returns none if other faults use all eligible nodes
    /// during that slot. In `options`, selectors such as `leader` have already been replaced by node names.
    fn draw(
        options: &Self::Options,
        context: &DrawContext<'_>,
        rng: &mut ChaCha8Rng,
    ) -> Vec<TimedAct<Self::Act>>;

    /// Checks an act in a plan that was read from a file. The caller checks that its nodes exist.
    fn validate_act(_: &Self::Act, _: &Suite, _path: &[PathSegment]) -> ValidationResult {
        Ok(())
    }

    /// Returns a summary of the act for reports, and the nodes and network links that it affects.
    fn describe_act(act: &Self::Act) -> ActInfo {
        ActInfo::new(act, act.named_nodes().join(" "))
    }

    /// An act that changes the membership lists several candidate nodes, because the members at run time are not known
    /// in advance. Returns the act for the first candidate that is eligible now, or the reason why none is.
    fn narrow_to_eligible(act: &Self::Act, _now: &MembershipSnapshot) -> Result<Self::Act, String> {
        Ok(act.clone())
    }

    /// Creates the nemesis that injects and heals `act`.
    fn nemesis(act: Self::Act) -> Self::Nemesis;
}
