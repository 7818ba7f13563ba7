//! The machine of a node, for work that background tasks must do there.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Result;

use crate::cluster::control;
use crate::cluster::hosts::{Agent, NodeCall};
use crate::cluster::process::command;
use crate::cluster::skew::Reading;

/// The machine on which a node runs.
#[derive(Clone, Debug)]
pub(crate) enum Machine {
    /// That of the harness.
    Local,
    /// A host of the user.
    Host(Agent),
}

impl Machine {
    /// Runs a command of a target, which may use the node's files. *Errors*: it does not end with exit
    /// code 0 within `patience`.
    pub(crate) async fn run(&self, words: &[String], patience: Duration) -> Result<()> {
        match self {
            Machine::Local => command::run(words, patience).await,
            Machine::Host(agent) => {
                agent.ask(NodeCall::Run { words: words.to_vec(), patience }).await
            }
        }
    }

    /// Returns how far the time of the server at `client` is from that of this machine. Compared with
    /// another machine, a clock that is right would seem wrong.
    pub(super) async fn read_clock(
        &self,
        client: SocketAddr,
        patience: Duration,
    ) -> Result<Reading> {
        match self {
            Machine::Local => control::clock(client, patience).await,
            Machine::Host(agent) => agent.ask(NodeCall::ReadClock { client, patience }).await,
        }
    }
}
