//! Runs a user's command in the network of a running cluster, for `schism exec` and `schism up`.

use std::env;
use std::ffi::OsString;
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::process::Command;

use itertools::Itertools as _;
use run::nemesis::control::ConnectionInfo;
use sandbox::clock::find_program;
use sandbox::isolation::attach;
use store_cli::Failure;

use super::client::{CLUSTER_ENV_VAR, ControlClient};
use super::sockets::SOCKET_DIR_ENV_VAR;

pub(super) fn command_or_shell(argv: &[OsString]) -> Command {
    let shell =
        || env::var_os("SHELL").filter(|shell| !shell.is_empty()).unwrap_or_else(|| "sh".into());
    let mut command = Command::new(argv.first().cloned().unwrap_or_else(shell));
    command.args(argv.iter().skip(1));
    command
}

/// Runs `command` until it exits or `connection`, the socket to the process that runs the cluster, closes. `attachment`
/// is that process's reply on how to reach the cluster: its network, its nodes, and environment variables to set.
pub(super) fn run_attached(
    command: &mut Command,
    client: &ControlClient,
    attachment: &ConnectionInfo,
    connection: &UnixStream,
) -> Result<attach::Exit, Failure> {
    command.env(CLUSTER_ENV_VAR, &client.name).env(SOCKET_DIR_ENV_VAR, &client.sockets.path);
    command.envs(path_with_this_program().map(|path| ("PATH", path)));
    command.envs(&attachment.connection).envs(&attachment.exported);
    set_node_variables(command, attachment);
    attach::run(command, attachment.network.as_ref(), connection.as_fd()).map_err(Failure::harness)
}

fn set_node_variables(command: &mut Command, attachment: &ConnectionInfo) {
    let ConnectionInfo { nodes, serving, run_directory, .. } = attachment;
    for (name, address) in nodes {
        let name = name.to_ascii_uppercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_");
        // A node may have any name, such as `log`, but must not overwrite a reserved variable such as `SCHISM_LOG`.
        if !["CLUSTER", "SOCKETS", "RUN", "LOG"].contains(&name.as_str()) {
            command.env(format!("SCHISM_{name}"), address.to_string());
        }
        command.env(format!("SCHISM_{name}_HOST"), address.ip().to_string());
        command.env(format!("SCHISM_{name}_PORT"), address.port().to_string());
    }
    let serving_nodes = nodes.iter().filter(|(name, _)| serving.contains(name));
    command.env("SCHISM_NODE_NAMES", serving_nodes.clone().map(|(name, _)| name).join(","));
    command.env("SCHISM_NODES", serving_nodes.map(|(_, address)| address).join(","));
    command.env("SCHISM_RUN_DIRECTORY", run_directory);
}

/// Returns `PATH` with this executable's directory in front, or `None` if `PATH` already finds this executable.
fn path_with_this_program() -> Option<OsString> {
    let exe = env::current_exe().ok()?;
    let found = find_program(exe.file_name()?).and_then(|path| path.canonicalize().ok());
    if found.as_ref() == Some(&exe) {
        return None;
    }
    let path = env::var_os("PATH").unwrap_or_else(|| "/usr/bin:/bin".into());
    env::join_paths(std::iter::once(exe.parent()?.to_owned()).chain(env::split_paths(&path))).ok()
}
