//! Hides whether a node runs locally or on a remote host. An [`Instance`] owns the node's process and files. A local
//! one is called directly, and a remote one through the [`Agent`], a schism process on that host.

use std::time::Duration;

use anyhow::Result;
use sandbox::disk::DataDirectory;
use sandbox::process::ExitEvidence;
use serde::de::DeserializeOwned;

use crate::hosts::{Agent, NodeCall};
use crate::instance::{Instance, MachineRequest, ProcessCommand};
use crate::machine::Machine;

pub(crate) enum NodeRunner {
    Local(Box<Instance>),
    Remote(Agent),
}

impl NodeRunner {
    /// Blocks while it operates on the node's files, clock or disk. Each `MachineRequest` documents its reply type `T`.
    pub(crate) fn request<T: DeserializeOwned>(&mut self, request: MachineRequest) -> Result<T> {
        let reply = match self {
            NodeRunner::Local(instance) => instance.handle_request(request),
            NodeRunner::Remote(agent) => agent.call_node_blocking(NodeCall::Request(request)),
        };
        Ok(serde_json::from_value(reply?)?)
    }

    /// Starts or signals the process, and awaits the effect. Each `ProcessCommand` documents its reply type `T`.
    pub(crate) async fn control<T: DeserializeOwned>(
        &mut self,
        command: ProcessCommand,
    ) -> Result<T> {
        let reply = match self {
            NodeRunner::Local(instance) => instance.execute(command).await,
            NodeRunner::Remote(agent) => agent.call_node(NodeCall::Order(command)).await,
        };
        Ok(serde_json::from_value(reply?)?)
    }

    /// Returns how the last process ended, or `None` if it runs or none was started.
    pub(super) fn exit_status(&mut self) -> Result<Option<ExitEvidence>> {
        match self {
            NodeRunner::Local(instance) => instance.exit_status(),
            NodeRunner::Remote(agent) => Ok(agent.status()?.exit),
        }
    }

    /// Returns the id of the running process, and how long it has waited for a CPU.
    pub(crate) fn cpu_wait(&self) -> Option<(i32, Duration)> {
        match self {
            NodeRunner::Local(instance) => instance.cpu_wait(),
            NodeRunner::Remote(agent) => agent.status().ok()?.waited,
        }
    }

    pub(crate) fn local_disk(&self) -> Option<&DataDirectory> {
        match self {
            NodeRunner::Local(instance) => Some(&instance.data),
            NodeRunner::Remote(_) => None,
        }
    }

    /// Kills a local node's process without waiting for it to exit. Does nothing for a remote node.
    pub(crate) fn kill_without_wait(&mut self) {
        if let NodeRunner::Local(instance) = self {
            instance.kill_without_wait();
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
