//! The machine of a node, for work that background tasks must do there.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Result;
use plan::targets::Shell;
use sandbox::clock::Reading;
use sandbox::process::command;
use workloads::BoxFuture;

use crate::clocks;
use crate::hosts::{Agent, NodeCall};

/// The machine on which a node runs.
#[derive(Clone, Debug)]
pub(crate) enum Machine {
    /// The machine of the harness.
    Local,
    /// A host of the user.
    Host(Agent),
}

impl Shell for Machine {
    fn run<'a>(&'a self, words: &'a [String], timeout: Duration) -> BoxFuture<'a, Result<String>> {
        let environment = workloads::exported::environment();
        match self {
            Machine::Local => {
                Box::pin(async move { command::run_with(words, &environment, timeout).await })
            }
            Machine::Host(agent) => {
                Box::pin(agent.ask(NodeCall::Run { environment, words: words.to_vec(), timeout }))
            }
        }
    }
}

impl Machine {
    /// Returns how far the time of the server at `client` is from that of this machine. Compared with
    /// another machine, a clock that is right would seem wrong.
    pub(super) async fn read_clock(
        &self,
        client: SocketAddr,
        timeout: Duration,
    ) -> Result<Reading> {
        match self {
            Machine::Local => clocks::read_time(client, timeout).await,
            Machine::Host(agent) => agent.ask(NodeCall::ReadClock { client, timeout }).await,
        }
    }
}
