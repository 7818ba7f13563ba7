//! The entry of a scenario in suites and plans. `plan::scenario` defines its steps, and `run::scenario` runs them.

use std::time::Duration;

use itertools::Itertools as _;
use jiff::fmt::serde::unsigned_duration::friendly::compact::optional as maybe_duration;
use rand::RngExt;

use super::prelude::*;
use crate::plan::scenario::{self, LIBRARY, ScenarioStep};
use crate::plan::suite::different_nodes;

timed! {
    /// Parameters of a scenario.
    pub struct ScenarioSpec {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        name: Option<String>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        steps: Vec<ScenarioStep>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(with = "Vec<NodeOrRole>")]
        nodes: Vec<String>,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        repeat: bool,
        #[serde(default, with = "maybe_duration", skip_serializing_if = "Option::is_none")]
        #[schemars(with = "DurationText")]
        timeout: Option<Duration>,
    }
}

/// A scenario in a plan. It has its own copy of the steps, so that a changed library does not affect replays.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ScenarioAct {
    name: String,
    /// The nodes that it reserves, which are all, because any step may target any node.
    reserved: Vec<String>,
    pub(crate) nodes: Vec<String>,
    pub(crate) seed: u64,
    #[serde(default)]
    pub(crate) repeat: bool,
    #[serde(default, with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    pub(crate) timeout: Option<Duration>,
    pub(crate) steps: Vec<ScenarioStep>,
}

affects!(ScenarioAct.reserved);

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
            steps: self.steps().to_vec(),
        }
    }
}

impl ScenarioAct {
    pub(super) fn steps(&self) -> &[ScenarioStep] {
        &self.steps
    }
}

pub(super) struct Scenario;

impl Fault for Scenario {
    type Options = ScenarioSpec;
    type Act = ScenarioAct;

    const ENTRY: Entry = Entry {
        kind: "scenario",
        what: "A sequence of steps that start and stop other faults, and wait for events such as a new \
            leader or a log line. It ends after its last step, or after `lasting`. No other entry kills \
            or pauses a node meanwhile.",
        parameters: &[
            Parameter {
                name: "name",
                takes: "text",
                means: "without `steps`, selects a built-in scenario",
            },
            Parameter {
                name: "steps",
                takes: "list of start, stop, sleep, sleep-up-to, await, pause-clients, resume-clients",
                means: "the steps of one round",
            },
            Parameter {
                name: "nodes",
                takes: "list of nodes",
                means: "the nodes that `leader`, `follower`, `first`, `second`, `others` and `all` select from; default: all",
            },
            Parameter {
                name: "repeat",
                takes: "true or false",
                means: "begins another round once the nodes have recovered; default: false",
            },
            Parameter {
                name: "timeout",
                takes: "duration",
                means: "abandons a round when one `await` takes this long; default: none",
            },
        ],
        evidence: "rounds that reached their last step, and the evidence of each fault that it started",
        example: "scenario: { name: disk-loss-before-repair, at: 1s, lasting: 10s }",
    };
    const TAGS: &[Tag] = &[Tag::HoldsNodes, Tag::NeedsOneMachine];

    fn validate(spec: &ScenarioSpec, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        if spec.steps().is_empty() {
            return Err(Mistake::at(at, "needs `steps`, or the `name` of a built-in scenario")
                .help(format!("there are: {}", LIBRARY.keys().join(", "))));
        }
        let result = Self::validate_act(&spec.act(suite, 0), suite, at);
        result.map_err(|mistake| if spec.steps.is_empty() { mistake.up_to(at) } else { mistake })
    }

    fn validate_act(act: &ScenarioAct, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        different_nodes(suite, &act.nodes, &[at, &["nodes".into()]].concat())?;
        if suite.cluster.scale.is_some() {
            return Err(Mistake::at(at, "cannot be combined with `cluster.scale`"));
        }
        if act.steps.iter().all(|step| step.fault().is_none()) {
            return Err(Mistake::at(at, "starts no fault"));
        }
        scenario::validate(&act.steps, act.nodes.clone(), suite).map_err(|(index, why)| {
            Mistake::at(&[at, &["steps".into(), index.into()]].concat(), why)
        })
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

    fn action(_: ScenarioAct) -> impl FaultAction {
        Scenario
    }
}

/// Only callers that drive a `Nemesis` themselves get here.
#[async_trait]
impl FaultAction for Scenario {
    async fn inject(&mut self, _: FaultContext<'_>) -> Result<()> {
        anyhow::bail!("a scenario needs the clients of a run; use `run::run`")
    }

    async fn heal(&mut self, _: FaultContext<'_>) -> Result<Healed> {
        Ok(Healed::Over)
    }
}
