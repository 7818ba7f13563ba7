//! `schism contain`: starts a server in its own sandbox, nested inside the sandbox of the run that calls it.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::Args;
use sandbox::isolation::{RUN_VARIABLE, container};
use store_cli::{Failure, bail_usage};

/// Arguments of `schism contain`
#[derive(Debug, Args)]
pub(crate) struct ContainArguments {
    /// Directory for files of the sandbox
    home: PathBuf,
    /// The node has its own network namespace, whose settings may change
    #[arg(long)]
    own_network: bool,
    /// The server: a program with its arguments
    #[arg(required = true, last = true)]
    words: Vec<OsString>,
}

/// Runs the server in its sandbox. Refuses unless a test run, which sets `RUN_VARIABLE`, started this process.
pub(crate) fn contain(arguments: &ContainArguments) -> Result<u8, Failure> {
    if std::env::var_os(RUN_VARIABLE).is_none() {
        bail_usage!("this command is internal: runs use it to start servers");
    }
    let ContainArguments { home: sandbox_dir, own_network, words: server_argv } = arguments;
    container::run(sandbox_dir, *own_network, server_argv).map_err(Failure::harness)?;
    Ok(0)
}
