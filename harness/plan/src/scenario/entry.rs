//! Implements the fault `scenario`: a script of steps that start and stop other faults, and wait for events. A *round*
//! is one pass through the steps. An *entry* is one item of a suite's `faults`. Planning turns the entry's options
//! (`ScenarioSpec`) into an *act* (`ScenarioAct`), which the run then executes.

use std::time::Duration;

use itertools::Itertools as _;
use jiff::fmt::serde::unsigned_duration::friendly::compact::optional as maybe_duration;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use super::{BUILT_IN_SCENARIOS, Rotation, ScenarioAct, ScenarioStep};
use crate::fault::{
    ActInfo, AtOnce, CommonOptions, DrawContext, Fault, FaultInfo, FaultOptions, FaultSpec,
    FaultTag, NodeSelection, OptionsInfo, TimedAct, fault_options,
};
use crate::schema::values::DurationText;
use crate::suite::{
    PathSegment, Suite, ValidationError, ValidationResult, bail_at, require_distinct_nodes,
};
use crate::targets::Capability;

fault_options! {
    /// Parameters of a scenario.
    pub struct ScenarioSpec {
        /// Without `steps`, selects a built-in scenario.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        name: Option<String>,
        /// The steps of one round.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        steps: Vec<ScenarioStep>,
        /// Begins another round once the nodes have recovered; default: false.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        repeat: bool,
        /// Blocks all other faults during the scenario, even network and clock faults; default: false.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        exclusive: bool,
        /// Skips this entry if the target cannot report its leader; default: false.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        if_leader: bool,
        /// Runs this entry only with some seeds: `2/3` means 2, 5, 8 and so on; default: all.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        rotation: Option<Rotation>,
        /// Abandons a round when one `await` takes this long; default: none.
        #[serde(default, with = "maybe_duration", skip_serializing_if = "Option::is_none")]
        #[schemars(with = "DurationText")]
        timeout: Option<Duration>,
        /// Extra time after `lasting` to complete a first round, which delays the rest of the run; default: none.
        #[serde(default, with = "maybe_duration", skip_serializing_if = "Option::is_none")]
        #[schemars(with = "DurationText")]
        overtime: Option<Duration>,
    }
}

impl ScenarioSpec {
    /// Returns the steps written in the suite, or else those of the built-in scenario `name`.
    pub fn steps(&self) -> &[ScenarioStep] {
        let named = self.name.as_ref().and_then(|name| BUILT_IN_SCENARIOS.get(name));
        named.filter(|_| self.steps.is_empty()).unwrap_or(&self.steps)
    }

    fn name(&self) -> String {
        self.name.clone().unwrap_or_else(|| format!("of {} steps", self.steps.len()))
    }

    fn act(&self, suite: &Suite, seed: u64) -> ScenarioAct {
        ScenarioAct {
            name: self.name(),
            reserved: suite.node_names(), // A step may target any node, so other faults may kill or pause none.
            nodes: suite.nodes_or_all(&self.nodes),
            seed,
            repeat: self.repeat,
            timeout: self.timeout,
            overtime: self.overtime,
            round: None, // If set, all rounds would repeat the random choices of that round.
            live_tags: None, // Only `schism up` sets this, to the kinds of faults that its running cluster supports.
            steps: self.steps().to_vec(),
        }
    }
}

impl FaultSpec {
    /// If this entry is a scenario that only other seeds run, returns a description that names them.
    pub fn left_to_other_seeds(&self, seed: u64) -> Option<String> {
        let scenario = self.options::<Scenario>()?;
        let seeds = scenario.rotation.filter(|it| !it.includes(seed))?.describe_seeds();
        let time = scenario.at.map_or_default(|at| format!(" at {at:?}"));
        Some(format!("the scenario {}{time}, which runs with the seeds {seeds}", scenario.name()))
    }

    /// Returns this entry for every seed.
    #[must_use]
    pub fn without_rotation(&self) -> FaultSpec {
        match self.options::<Scenario>() {
            Some(scenario) => {
                FaultSpec::new::<Scenario>(ScenarioSpec { rotation: None, ..scenario.clone() })
            }
            None => self.clone(),
        }
    }
}

/// The fault `scenario`, whose steps start and stop other faults.
pub struct Scenario;

impl Fault for Scenario {
    type Options = ScenarioSpec;
    type Act = ScenarioAct;
    type Nemesis = ScenarioAct;

    const INFO: FaultInfo = FaultInfo {
        name: "scenario",
        about: "A sequence of steps that start and stop other faults, and wait for events such as a new \
            leader or a log line. It ends after its last step, or after `lasting`. No other entry kills \
            or pauses a node meanwhile.",
        evidence: "rounds that reached their last step, and the evidence of each fault that it started",
        example: "scenario: { name: disk-loss-before-repair, at: 1s, lasting: 10s }",
        node_selection: NodeSelection::One(
            "belongs in a step, because each step selects its own nodes", // The error for the option `at-once`.
        ),
        nodes_help: "The nodes that `leader`, `follower`, `first`, `second`, `others` and `all` select from; default: all.",
        tags: &[FaultTag::ReservesNodes, FaultTag::IsScenario],
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &ScenarioSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        if spec.steps().is_empty() {
            let message = "needs `steps`, or the `name` of a built-in scenario";
            return Err(ValidationError::at(path, message)
                .help(format!("there are: {}", BUILT_IN_SCENARIOS.keys().join(", "))));
        }
        let result = Self::validate_act(&spec.act(suite, 0), suite, path); // Any seed will do.
        // A built-in scenario's steps are not in the suite's file, so its errors point at the entry itself.
        result.map_err(|error| if spec.steps.is_empty() { error.truncated_to(path) } else { error })
    }

    fn validate_act(act: &ScenarioAct, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        require_distinct_nodes(suite, &act.nodes, &[path, &["nodes".into()]].concat())?;
        if suite.cluster.scale.is_some() {
            bail_at!(path, "cannot be combined with `cluster.scale`");
        }
        if act.steps.iter().all(|step| step.fault().is_none()) {
            bail_at!(path, "starts no fault");
        }
        super::validate(&act.steps, act.nodes.clone(), suite).map_err(|error| error.within(path))
    }

    fn draw(
        spec: &ScenarioSpec,
        context: &DrawContext<'_>,
        rng: &mut ChaCha8Rng,
    ) -> Vec<TimedAct<Self::Act>> {
        let act = spec.act(context.suite, rng.random::<u32>().into());
        // A step may target any node, so the act is planned only if no other fault has reserved a node.
        let all_nodes = CommonOptions::new(spec.timing(), Vec::new(), AtOnce::All);
        all_nodes.draw_group_act(context, rng, |_| act)
    }

    fn describe_act(act: &ScenarioAct) -> ActInfo {
        let step_tags = act.steps.iter().flat_map(ScenarioStep::tags);
        let tags = step_tags.chain(act.live_tags.iter().flatten().copied()).collect();
        ActInfo { tags, ..ActInfo::new(act, act.name.clone()) }
    }

    fn describe_options(spec: &ScenarioSpec) -> OptionsInfo {
        OptionsInfo {
            leader_is_sole_target: true,
            targets_random_nodes: Some(false),
            is_exclusive: spec.exclusive,
            skipped_without: spec.if_leader.then_some(Capability::Leader),
            tags: spec.steps().iter().flat_map(ScenarioStep::tags).collect(),
            ..OptionsInfo::default()
        }
    }

    fn nemesis(act: ScenarioAct) -> ScenarioAct {
        act
    }
}
