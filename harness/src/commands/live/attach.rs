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

/// Runs `command` in the cluster's network. Another process runs the cluster: `client` identifies it, and `cluster` is
/// its description of the nodes. If `control_socket` to that process closes, the command is ended.
pub(super) fn run_attached(
    command: &mut Command,
    client: &ControlClient,
    cluster: &ConnectionInfo,
    control_socket: &UnixStream,
) -> Result<attach::Exit, Failure> {
    command.env(CLUSTER_ENV_VAR, &client.name).env(SOCKET_DIR_ENV_VAR, &client.sockets.path);
    command.envs(path_with_this_program().map(|path| ("PATH", path)));
    let (connection_strings, setup_variables) = (&cluster.connection, &cluster.exported);
    command.envs(connection_strings).envs(setup_variables);
    set_node_variables(command, cluster);
    attach::run(command, cluster.network.as_ref(), control_socket.as_fd()).map_err(Failure::harness)
}

fn set_node_variables(command: &mut Command, cluster: &ConnectionInfo) {
    let ConnectionInfo { nodes, serving: client_facing, run_directory, .. } = cluster;
    for (name, address) in nodes {
        let name = name.to_ascii_uppercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_");
        // A node may have any name, such as `log`, but must not overwrite a reserved variable such as `SCHISM_LOG`.
        if !["CLUSTER", "SOCKETS", "RUN", "LOG"].contains(&name.as_str()) {
            command.env(format!("SCHISM_{name}"), address.to_string());
        }
        command.env(format!("SCHISM_{name}_HOST"), address.ip().to_string());
        command.env(format!("SCHISM_{name}_PORT"), address.port().to_string());
    }
    let client_nodes = nodes.iter().filter(|(name, _)| client_facing.contains(name));
    command.env("SCHISM_NODE_NAMES", client_nodes.clone().map(|(name, _)| name).join(","));
    command.env("SCHISM_NODES", client_nodes.map(|(_, address)| address).join(","));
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
