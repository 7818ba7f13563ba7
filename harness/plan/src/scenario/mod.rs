//! A *scenario* is a script whose steps start and stop faults, and wait for events. A *round* is one pass through it.
//!
//! Steps name nodes with *selectors* such as `leader`. The leader is known only at run time, so a plan stores the
//! selectors and a seed. At the start of each round, the run *binds* the selectors to node names (`NodeBindings`).

mod description;
mod entry;
mod fault_step;
pub mod live;
mod rotation;
mod validate;

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use jiff::fmt::serde::unsigned_duration::friendly::compact::{
    optional as maybe_duration, required as duration,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::entry::Scenario;
pub use self::fault_step::FaultStep;
pub use self::rotation::Rotation;
pub use self::validate::{validate, validate_step};
use crate::fault::selector::{NodeBindings, Selector};
use crate::fault::{FaultTag, FilePattern, selector};
use crate::schema::values::{DurationText, Selectors};
use crate::suite::{Suite, ValidationResult, bail_at};

/// A key in a fault's record in the history. Its value is the round in which a scenario started that fault.
pub const ROUND_KEY: &str = "scenario round";
/// A key in a scenario's record in the history. Its value is the number of completed rounds.
pub const ROUNDS_COMPLETED_KEY: &str = "rounds completed";

/// The built-in scenarios by name.
pub static BUILT_IN_SCENARIOS: LazyLock<BTreeMap<String, Vec<ScenarioStep>>> =
    LazyLock::new(|| {
        let yaml = serde_yaml::Deserializer::from_str(include_str!("library.yaml"));
        serde_yaml::with::singleton_map_recursive::deserialize(yaml)
            .expect("tests parse the library")
    });

/// A scenario in a plan. It has its own copy of the steps, so that changes to built-in scenarios do not affect replays.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ScenarioAct {
    /// The name in histories and reports.
    pub name: String,
    /// The nodes that no other fault may kill or pause during the scenario: all of them, because a step may target any.
    pub reserved: Vec<String>,
    /// The nodes that its selectors choose from.
    pub nodes: Vec<String>,
    /// The seed of its random choices.
    pub seed: u64,
    /// Whether another round begins after each one.
    #[serde(default)]
    pub repeat: bool,
    /// How long one `await` may take before its round is abandoned.
    #[serde(default, with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Duration>,
    /// How long the scenario may run past its planned end if it has not yet completed a round.
    #[serde(default, with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    pub overtime: Option<Duration>,
    /// If set, every round repeats the random choices of the round with this number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub round: Option<usize>,
    /// The steps of one round.
    pub steps: Vec<ScenarioStep>,
    /// Set only in an interactive session (`schism up`). Lists the kinds of faults that the running cluster supports.
    #[serde(skip)]
    pub live_tags: Option<Vec<FaultTag>>,
}

/// One step of a scenario.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ScenarioStep {
    /// Injects a fault. `as` gives it a label. With `optional: true`, it need not take effect in every round.
    Start(#[schemars(with = "fault_step::RawStep")] FaultStep),
    /// Heals the oldest active fault of this kind, or the one with this label.
    Stop(String),
    /// Waits for this time.
    Sleep(
        #[serde(with = "duration")]
        #[schemars(with = "DurationText")]
        Duration,
    ),
    /// Waits for a random part of this time.
    SleepUpTo(
        #[serde(with = "duration")]
        #[schemars(with = "DurationText")]
        Duration,
    ),
    /// Waits for an event.
    Await(Trigger),
    /// The clients of these nodes begin no further operation.
    PauseClients(Selection),
    /// The clients of these nodes continue.
    ResumeClients(Selection),
}

// In the help texts below, `leader`, `follower`, `others` and `new-leader` are selectors. A *role* is a named group of
// nodes, such as one shard, which may have its own leader.
/// An event that a scenario waits for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum Trigger {
    /// There is a leader. `leader`, `follower` and `others` are bound again.
    Leader,
    /// A node other than `leader` is the leader. It becomes `new-leader`.
    NewLeader,
    /// This role has a leader.
    LeaderOf(String),
    /// This role's leader differs from the one before the faults. That node becomes `new-leader`.
    NewLeaderOf(String),
    /// All stopped faults are over: their nodes answer, and their commands have ended.
    Recovery,
    /// All members are healthy and connected. Without a workload, their replicas are also equal.
    Convergence,
    /// One of these nodes is not running.
    Exit(Selection),
    /// A node logs a line that matches a regular expression.
    Log {
        pattern: String,
        #[serde(default)]
        nodes: Selection,
    },
    /// A node makes a matching file operation.
    File {
        pattern: FilePattern,
        #[serde(default)]
        nodes: Selection,
    },
    /// Nodes acknowledge `count` client operations that began during this step.
    Operations {
        count: u64,
        /// Names of operations. `update` stands for all but reads. Empty: any.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        names: Vec<String>,
        /// Continues after this time even with fewer operations; default: no limit.
        #[serde(rename = "at-most", default, with = "maybe_duration")]
        #[serde(skip_serializing_if = "Option::is_none")]
        #[schemars(with = "DurationText")]
        at_most: Option<Duration>,
        #[serde(default)]
        nodes: Selection,
    },
}

/// Nodes by name, role or state.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Selection(
    #[serde(deserialize_with = "selector::list")]
    #[schemars(with = "Selectors")]
    Vec<String>,
);

impl Selection {
    /// Returns the selected nodes. An empty selection is an error.
    pub fn nodes(&self, bindings: &NodeBindings, suite: &Suite) -> ValidationResult<Vec<String>> {
        if self.0.is_empty() {
            bail_at!(&[], "names no node");
        }
        bindings.select(&self.0, suite, &[])
    }
}

impl Trigger {
    /// For a step that awaits a leader, returns the nodes whose election ends the wait.
    pub fn candidates(
        &self,
        bindings: &NodeBindings,
        suite: &Suite,
    ) -> ValidationResult<Vec<String>> {
        match self {
            Trigger::LeaderOf(role) => suite.nodes_of_role(role, &[]),
            Trigger::NewLeaderOf(role) => {
                let nodes = suite.nodes_of_role(role, &[])?.into_iter();
                Ok(nodes.filter(|node| !bindings.leaders.contains(node)).collect())
            }
            _ => Ok(bindings.leader_candidates()),
        }
    }
}

impl Default for Selection {
    fn default() -> Selection {
        Selection(vec!["all".to_owned()])
    }
}

impl ScenarioStep {
    /// Returns the fault that this step starts.
    pub fn fault(&self) -> Option<&FaultStep> {
        if let ScenarioStep::Start(fault) = self { Some(fault) } else { None }
    }

    /// Whether this is an `await` or a sleep.
    pub fn is_wait(&self) -> bool {
        matches!(self, ScenarioStep::Await(_) | ScenarioStep::Sleep(_) | ScenarioStep::SleepUpTo(_))
    }

    /// Returns the tags that it adds to its scenario.
    pub fn tags(&self) -> Vec<FaultTag> {
        match self {
            ScenarioStep::Start(fault) => fault.spec.tags(),
            ScenarioStep::Await(Trigger::File { .. }) => vec![FaultTag::InterceptsDisk],
            _ => Vec::new(),
        }
    }

    pub(crate) fn all_selectors(&self) -> Vec<String> {
        let fault_selectors = self.fault().map(|step| step.spec.all_selectors());
        fault_selectors.or_else(|| Some(self.selection()?.0.clone())).unwrap_or_default()
    }

    /// Whether a round can only begin once the leader is known.
    pub fn needs_leader(&self) -> bool {
        matches!(self, ScenarioStep::Await(Trigger::Leader | Trigger::NewLeader))
            || self.awaited_role().is_some()
            || self.all_selectors().iter().any(|text| selector::refers_to_leader(text))
    }

    /// Returns the role for whose leader this step waits.
    pub fn awaited_role(&self) -> Option<&str> {
        match self {
            ScenarioStep::Await(Trigger::LeaderOf(role) | Trigger::NewLeaderOf(role)) => Some(role),
            _ => None,
        }
    }

    fn selection(&self) -> Option<&Selection> {
        match self {
            ScenarioStep::PauseClients(nodes)
            | ScenarioStep::ResumeClients(nodes)
            | ScenarioStep::Await(
                Trigger::Exit(nodes)
                | Trigger::Log { nodes, .. }
                | Trigger::File { nodes, .. }
                | Trigger::Operations { nodes, .. },
            ) => Some(nodes),
            _ => None,
        }
    }
}

/// Returns the bindings for `steps` up to the next `await: leader`, assuming that the first eligible node leads.
pub fn initial_bindings(steps: &[ScenarioStep], nodes: Vec<String>, suite: &Suite) -> NodeBindings {
    let steps = steps.iter().take_while(|step| **step != ScenarioStep::Await(Trigger::Leader));
    let selectors: Vec<_> = steps.flat_map(ScenarioStep::all_selectors).collect();
    let mut bindings = NodeBindings::new(nodes, &selectors, suite);
    // If the steps begin with a named node of a role that runs a built-in target, as in `kill: { nodes: n4 }`, put that
    // role's nodes first, so that `await: new-leader` refers to them.
    if let Some(Selector::Node(node)) = selectors.first().map(|text| Selector::parse(text))
        && selector::are_fixed_selectors(&selectors)
        && let Some(role) = suite.roles().iter().find(|role| role.contains(node))
        && role.ready_made.is_some()
    {
        bindings.ranked_nodes.sort_by_key(|node| !role.contains(node));
    }
    bindings
}
