//! `schism exec`: runs a command in the network of a cluster that `schism up` has started.

use std::ffi::OsString;

use clap::Args;
use run::nemesis::control::ControlRequest;
use store_cli::Failure;

use super::attach::{command_or_shell, run_attached};
use super::client::ClusterOption;

/// Arguments of `schism exec`
#[derive(Debug, Args)]
#[command(after_help = "The exit code is the command's. It is killed when the cluster stops.\n\n\
    Example:\n  schism exec -- redis-cli -h n3")]
pub(crate) struct ExecArguments {
    #[command(flatten)]
    cluster: ClusterOption,
    /// The program and its arguments; default: your shell
    #[arg(trailing_var_arg = true)]
    command: Vec<OsString>,
}

pub(crate) fn exec(arguments: &ExecArguments) -> Result<u8, Failure> {
    // Ask `schism up` for the details of its nodes. The connection stays open, and closes when the cluster stops.
    let control_client = arguments.cluster.find_cluster().map_err(Failure::usage)?;
    let connection = control_client.send(&ControlRequest::Attach)?;
    let cluster_info = control_client.receive_attachment(&connection)?;
    let mut command = command_or_shell(&arguments.command);
    run_attached(&mut command, &control_client, &cluster_info, &connection).map(|exit| exit.code)
}
