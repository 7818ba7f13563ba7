//! The entry of a scenario in suites and plans. `plan::scenario` defines its steps, and the nemesis runs them.

use std::time::Duration;

use itertools::Itertools as _;
use jiff::fmt::serde::unsigned_duration::friendly::compact::optional as maybe_duration;
use rand::RngExt;

use super::prelude::*;
use crate::plan::scenario::{self, LIBRARY, ScenarioAct, ScenarioStep};
use crate::plan::suite::different_nodes;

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
        /// Other entries inject no fault meanwhile, not even of links or clocks; default: false.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub(super) exclusive: bool,
        /// Skips this entry if the target has no `leader` check; default: false.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub(super) if_leader: bool,
        /// Abandons a round when one `await` takes this long; default: none.
        #[serde(default, with = "maybe_duration", skip_serializing_if = "Option::is_none")]
        #[schemars(with = "DurationText")]
        timeout: Option<Duration>,
        /// If no round is complete after `lasting`, the whole schedule waits up to this long for one; default: none.
        #[serde(default, with = "maybe_duration", skip_serializing_if = "Option::is_none")]
        #[schemars(with = "DurationText")]
        overtime: Option<Duration>,
    }
}

impl Affected for ScenarioAct {
    fn named(&self) -> &[String] {
        &self.reserved
    }

    fn rename(&mut self, new_name: &dyn Fn(&str) -> String) {
        self.nodes.rename(new_name);
    }
}

impl ScenarioSpec {
    /// Returns its own steps, or else those in the library.
    pub(crate) fn steps(&self) -> &[ScenarioStep] {
        let named = self.name.as_ref().and_then(|name| LIBRARY.get(name));
        named.filter(|_| self.steps.is_empty()).unwrap_or(&self.steps)
    }

    fn act(&self, suite: &Suite, seed: u64) -> ScenarioAct {
        ScenarioAct {
            name: self.name.clone().unwrap_or_else(|| format!("of {} steps", self.steps.len())),
            reserved: suite.node_names(),
            nodes: if self.nodes.is_empty() { suite.node_names() } else { self.nodes.clone() },
            seed,
            repeat: self.repeat,
            timeout: self.timeout,
            overtime: self.overtime,
            round: None,
            live_tags: None,
            steps: self.steps().to_vec(),
        }
    }
}

pub(super) struct Scenario;

impl Fault for Scenario {
    type Options = ScenarioSpec;
    type Act = ScenarioAct;

    const MANUAL: Manual = Manual {
        kind: "scenario",
        what: "A sequence of steps that start and stop other faults, and wait for events such as a new \
            leader or a log line. It ends after its last step, or after `lasting`. No other entry kills \
            or pauses a node meanwhile.",
        evidence: "rounds that reached their last step, and the evidence of each fault that it started",
        example: "scenario: { name: disk-loss-before-repair, at: 1s, lasting: 10s }",
    };
    const SELECTS: Selects =
        Selects::One("belongs in a step, because each step selects its own nodes");
    const NODES: &str = "The nodes that `leader`, `follower`, `first`, `second`, `others` and `all` select from; default: all.";
    const TAGS: &[Tag] = &[Tag::HoldsNodes, Tag::HasSteps];

    fn validate(spec: &ScenarioSpec, suite: &Suite, at: &[Step]) -> Result<(), ValidationError> {
        if spec.steps().is_empty() {
            return Err(ValidationError::at(
                at,
                "needs `steps`, or the `name` of a built-in scenario",
            )
            .help(format!("there are: {}", LIBRARY.keys().join(", "))));
        }
        let result = Self::validate_act(&spec.act(suite, 0), suite, at);
        result.map_err(|mistake| if spec.steps.is_empty() { mistake.up_to(at) } else { mistake })
    }

    fn validate_act(act: &ScenarioAct, suite: &Suite, at: &[Step]) -> Result<(), ValidationError> {
        different_nodes(suite, &act.nodes, &[at, &["nodes".into()]].concat())?;
        if suite.cluster.scale.is_some() {
            return Err(ValidationError::at(at, "cannot be combined with `cluster.scale`"));
        }
        if act.steps.iter().all(|step| step.fault().is_none()) {
            return Err(ValidationError::at(at, "starts no fault"));
        }
        scenario::validate(&act.steps, act.nodes.clone(), suite)
            .map_err(|it| ValidationError { path: [at, &it.path].concat(), ..it })
    }

    fn draw(spec: &ScenarioSpec, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<TimedAct> {
        let act = spec.act(scene.suite, rng.random::<u32>().into());
        ProcessSpec::at(spec.pace(), Vec::new(), AtOnce::All)
            .draw_group(scene, rng, |_| Act::Scenario(act))
    }

    fn describe(act: &ScenarioAct) -> String {
        act.name.clone()
    }

    fn affects_any(_: &ScenarioSpec) -> bool {
        false
    }

    fn draws_around_leader(_: &ScenarioSpec) -> bool {
        false
    }

    fn action(act: ScenarioAct) -> impl Executable {
        act
    }
}
