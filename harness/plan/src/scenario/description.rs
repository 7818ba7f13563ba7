//! Describes a step of a scenario (a scripted sequence of faults), to tell the user where the scenario got stuck.

use itertools::Itertools as _;

use super::{ScenarioStep, Selection, Trigger};

impl ScenarioStep {
    /// Returns a past-tense phrase that completes the message "… while it", such as "waited for a leader".
    pub fn describe(&self) -> String {
        match self {
            ScenarioStep::Start(fault) => format!("started the fault `{}`", fault.spec.kind()),
            ScenarioStep::Stop(label) => format!("stopped the fault `{label}`"),
            ScenarioStep::Sleep(time) => format!("slept for {time:?}"),
            ScenarioStep::SleepUpTo(time) => format!("slept for up to {time:?}"),
            ScenarioStep::Await(trigger) => format!("waited for {}", trigger.describe()),
            ScenarioStep::PauseClients(nodes) => {
                format!("paused the clients of {}", nodes.describe())
            }
            ScenarioStep::ResumeClients(nodes) => {
                format!("resumed the clients of {}", nodes.describe())
            }
        }
    }
}

impl Trigger {
    fn describe(&self) -> String {
        match self {
            Trigger::Leader => "a leader".to_owned(),
            Trigger::NewLeader => "another node to become the leader".to_owned(),
            Trigger::LeaderOf(role) => format!("a leader of `{role}`"),
            Trigger::NewLeaderOf(role) => format!("another node to become the leader of `{role}`"),
            Trigger::Recovery => "nodes to answer again and commands to end".to_owned(),
            Trigger::Convergence => "the cluster to converge".to_owned(),
            Trigger::Exit(nodes) => format!("an exit{}", nodes.describe_location()),
            Trigger::Log { pattern, nodes } => {
                format!("a log line that matches `{pattern}`{}", nodes.describe_location())
            }
            Trigger::File { nodes, .. } => {
                format!("a matching file operation{}", nodes.describe_location())
            }
            Trigger::Operations { count, names, nodes, .. } => {
                let kind = if names.is_empty() { "any kind" } else { &names.join(" or ") };
                format!("{count} successful operations ({kind}){}", nodes.describe_location())
            }
        }
    }
}

impl Selection {
    fn describe(&self) -> String {
        self.0.iter().map(|selector| format!("`{selector}`")).join(", ")
    }

    /// Returns " on NODES", or an empty string if all nodes are selected.
    fn describe_location(&self) -> String {
        let selects_all = *self == Selection::default();
        if selects_all { String::new() } else { format!(" on {}", self.describe()) }
    }
}
