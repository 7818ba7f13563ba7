//! The steps of a scenario: faults that start and stop relative to each other, and to events.
//!
//! Steps name nodes by their state, such as `leader`. A plan keeps these names, and a seed for all choices.
//! The run binds the names to nodes at the start of each round.

mod bindings;
mod fault_step;
mod validate;

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use jiff::fmt::serde::unsigned_duration::friendly::compact::required as duration;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub(crate) use self::bindings::{Bindings, needs_leader};
pub(crate) use self::fault_step::FaultStep;
pub(crate) use self::validate::validate;
use crate::plan::fault::leader::nodes;
use crate::plan::fault::{FilePattern, Tag};
use crate::plan::schema::values::{DurationText, Selectors};

/// The built-in scenarios by name.
pub(crate) static LIBRARY: LazyLock<BTreeMap<String, Vec<ScenarioStep>>> = LazyLock::new(|| {
    let yaml = serde_yaml::Deserializer::from_str(include_str!("library.yaml"));
    serde_yaml::with::singleton_map_recursive::deserialize(yaml).expect("tests parse the library")
});

/// One step of a scenario.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ScenarioStep {
    /// Injects a fault.
    Start(FaultStep),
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

/// An event that a scenario waits for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Trigger {
    /// A node other than `leader` is the leader. It becomes `new-leader`.
    NewLeader,
    /// All stopped faults are over: their nodes answer, and their commands have ended.
    Recovery,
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
        #[serde(default)]
        nodes: Selection,
    },
}

/// Nodes by name, role or state.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Selection(
    #[serde(deserialize_with = "nodes")]
    #[schemars(with = "Selectors")]
    Vec<String>,
);

impl Default for Selection {
    fn default() -> Selection {
        Selection(vec!["all".to_owned()])
    }
}

impl ScenarioStep {
    /// Returns the fault that this step starts.
    pub(crate) fn fault(&self) -> Option<&FaultStep> {
        if let ScenarioStep::Start(fault) = self { Some(fault) } else { None }
    }

    pub(crate) fn is_wait(&self) -> bool {
        matches!(self, ScenarioStep::Await(_) | ScenarioStep::Sleep(_) | ScenarioStep::SleepUpTo(_))
    }

    pub(crate) fn has(&self, tag: Tag) -> bool {
        let watches_files = matches!(self, ScenarioStep::Await(Trigger::File { .. }));
        watches_files && tag == Tag::InterceptsDisk || self.fault().is_some_and(|it| it.has(tag))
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
