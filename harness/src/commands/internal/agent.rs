//! `schism agent`: runs on a remote host, and manages one node there for the harness on another machine.

use std::path::PathBuf;

use clap::Args;
use cluster::hosts::agent;
use store_cli::{Failure, bail_usage};

/// Arguments of `schism agent`
#[derive(Debug, Args)]
pub(crate) struct AgentArguments {
    /// Empty directory for the node, which is removed at the end
    #[arg(long, value_name = "DIR")]
    home: PathBuf,
    /// Value of SSH_CONNECTION, if the agent was started over SSH
    #[arg(long, value_name = "TEXT", default_value = "")]
    ssh_connection: String,
}

/// Answers the harness's requests on standard input and output, until the harness disconnects.
pub(crate) fn agent(arguments: &AgentArguments) -> Result<u8, Failure> {
    let AgentArguments { home: node_dir, ssh_connection } = arguments;
    if !std::fs::read_dir(node_dir).is_ok_and(|mut entries| entries.next().is_none()) {
        bail_usage!("--home must be an empty directory, but {} is not", node_dir.display());
    }
    agent::serve(node_dir, ssh_connection).map(|()| 0).map_err(Failure::harness)
}
