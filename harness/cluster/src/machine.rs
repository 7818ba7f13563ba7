//! Runs commands and reads server clocks on a node's machine, which is this one or a remote host. [`Machine`] is
//! cloneable, so background tasks can use it without borrowing the node.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Result;
use plan::targets::Shell;
use sandbox::clock::Reading;
use sandbox::process::command;
use workloads::BoxFuture;

use crate::clocks;
use crate::hosts::{Agent, NodeCall};

#[derive(Clone, Debug)]
pub(crate) enum Machine {
    Local,
    /// A remote host, reached through the agent process that runs the node there.
    Host(Agent),
}

impl Shell for Machine {
    fn run<'a>(&'a self, argv: &'a [String], timeout: Duration) -> BoxFuture<'a, Result<String>> {
        let environment = workloads::exported::environment();
        match self {
            Machine::Local => {
                Box::pin(async move { command::run(argv, &environment, timeout).await })
            }
            Machine::Host(agent) => Box::pin(agent.call_node(NodeCall::Run {
                environment,
                words: argv.to_vec(),
                timeout,
            })),
        }
    }
}

impl Machine {
    /// Measures the clock skew of the server that listens for clients at the address `client`. The query runs on the
    /// server's machine, so that an offset between that machine's clock and the harness's does not count as skew.
    pub(super) async fn read_clock(
        &self,
        client: SocketAddr,
        timeout: Duration,
    ) -> Result<Reading> {
        match self {
            Machine::Local => clocks::measure_clock_offset(client, timeout).await,
            Machine::Host(agent) => agent.call_node(NodeCall::ReadClock { client, timeout }).await,
        }
    }
}
