//! Routes requests from the harness to the [`Instance`] of a node.

use std::time::Duration;

use anyhow::Result;
use sandbox::disk::DataDirectory;
use sandbox::process::ExitEvidence;
use serde::de::DeserializeOwned;

use crate::hosts::{Agent, NodeCall};
use crate::instance::{Instance, MachineRequest, ProcessOrder};
use crate::machine::Machine;

/// Where requests for a node are carried out.
pub(crate) enum NodeRunner {
    /// In this process.
    Local(Box<Instance>),
    /// By the agent on a host.
    Remote(Agent),
}

impl NodeRunner {
    /// Carries out `request`. `T` is the answer that its documentation names.
    pub(crate) fn ask<T: DeserializeOwned>(&mut self, request: MachineRequest) -> Result<T> {
        let answer = match self {
            NodeRunner::Local(instance) => instance.answer(request),
            NodeRunner::Remote(agent) => agent.ask_blocking(NodeCall::Request(request)),
        };
        Ok(serde_json::from_value(answer?)?)
    }

    /// Carries out `order`. `T` is the answer that its documentation names.
    pub(crate) async fn order<T: DeserializeOwned>(&mut self, order: ProcessOrder) -> Result<T> {
        let answer = match self {
            NodeRunner::Local(instance) => instance.execute(order).await,
            NodeRunner::Remote(agent) => agent.ask(NodeCall::Order(order)).await,
        };
        Ok(serde_json::from_value(answer?)?)
    }

    /// Returns how the last process ended, or `None` if it runs or none was started.
    pub(super) fn exit(&mut self) -> Result<Option<ExitEvidence>> {
        match self {
            NodeRunner::Local(instance) => instance.exit(),
            NodeRunner::Remote(agent) => Ok(agent.status()?.exit),
        }
    }

    /// Returns the id of the running process, and how long it has waited for a CPU.
    pub(crate) fn waited(&self) -> Option<(i32, Duration)> {
        match self {
            NodeRunner::Local(instance) => instance.waited(),
            NodeRunner::Remote(agent) => agent.status().ok()?.waited,
        }
    }

    /// Returns the data directory, if it is on this machine.
    pub(crate) fn local_disk(&self) -> Option<&DataDirectory> {
        match self {
            NodeRunner::Local(instance) => Some(&instance.data),
            NodeRunner::Remote(_) => None,
        }
    }

    /// Kills a process on this machine without waiting for its end.
    pub(crate) fn abandon(&mut self) {
        if let NodeRunner::Local(instance) = self {
            instance.abandon();
        }
    }

    pub(crate) fn machine(&self) -> Machine {
        match self {
            NodeRunner::Local(_) => Machine::Local,
            NodeRunner::Remote(agent) => Machine::Host(agent.clone()),
        }
    }

    pub(crate) fn is_remote(&self) -> bool {
        matches!(self, NodeRunner::Remote(_))
    }
}
