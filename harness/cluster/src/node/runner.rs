//! The way from the harness to the [`Instance`] of a node.

use std::time::Duration;

use anyhow::Result;
use sandbox::disk::DataDirectory;
use sandbox::process::ExitEvidence;
use serde::de::DeserializeOwned;

use crate::hosts::{Agent, NodeCall};
use crate::instance::{Instance, ProcessOrder, Request};
use crate::machine::Machine;

/// Where requests for a node are carried out.
pub(crate) enum Runner {
    /// In this process.
    Local(Box<Instance>),
    /// By the agent on a host.
    Remote(Agent),
}

impl Runner {
    /// Carries out `request`. `T` is the answer that its documentation names.
    pub(crate) fn ask<T: DeserializeOwned>(&mut self, request: Request) -> Result<T> {
        let answer = match self {
            Runner::Local(instance) => instance.answer(request),
            Runner::Remote(agent) => agent.ask_blocking(NodeCall::Request(request)),
        };
        Ok(serde_json::from_value(answer?)?)
    }

    /// Carries out `order`. `T` is the answer that its documentation names.
    pub(crate) async fn order<T: DeserializeOwned>(&mut self, order: ProcessOrder) -> Result<T> {
        let answer = match self {
            Runner::Local(instance) => instance.carry_out(order).await,
            Runner::Remote(agent) => agent.ask(NodeCall::Order(order)).await,
        };
        Ok(serde_json::from_value(answer?)?)
    }

    /// Returns how the last process ended, or `None` if it runs or none was started.
    pub(super) fn exit(&mut self) -> Result<Option<ExitEvidence>> {
        match self {
            Runner::Local(instance) => instance.exit(),
            Runner::Remote(agent) => Ok(agent.status()?.exit),
        }
    }

    /// Returns the id of the running process, and how long it has waited for a processor.
    pub(crate) fn waited(&self) -> Option<(i32, Duration)> {
        match self {
            Runner::Local(instance) => instance.waited(),
            Runner::Remote(agent) => agent.status().ok()?.waited,
        }
    }

    /// Returns the data directory, if it is on this machine.
    pub(crate) fn local_disk(&self) -> Option<&DataDirectory> {
        match self {
            Runner::Local(instance) => Some(&instance.data),
            Runner::Remote(_) => None,
        }
    }

    /// Kills a process on this machine without waiting for its end.
    pub(crate) fn abandon(&mut self) {
        if let Runner::Local(instance) = self {
            instance.abandon();
        }
    }

    pub(crate) fn machine(&self) -> Machine {
        match self {
            Runner::Local(_) => Machine::Local,
            Runner::Remote(agent) => Machine::Host(agent.clone()),
        }
    }

    pub(crate) fn is_remote(&self) -> bool {
        matches!(self, Runner::Remote(_))
    }
}
