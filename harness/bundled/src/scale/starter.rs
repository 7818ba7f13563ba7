//! Starts the process of a new node for the autoscaler, and tracks whether it has joined the cluster.
//!
//! A node holds data, so it must outlive the autoscaler. It gets its own process group, which Ctrl-C does not reach,
//! and its output goes to a file. Its start command comes from the autoscaler's configuration, the *policy file*. That
//! command can use a supervisor, such as `systemd-run`, to restart the node after a crash or a reboot.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use plan::targets::Launch;
use store::cluster::map::ClusterMap;
use store_cli::PASSWORD_VARIABLE;
use targets::yaml::{Addresses, TemplateNode, YamlTarget};
use tokio::process::{Child, Command};

use super::policy_file::template_variables;

/// The timeout of the connection attempt that tests whether a node's address is already in use.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// How long a node may take to join if its start command has exited successfully, as `systemd-run` does at once.
const JOIN_TIMEOUT: Duration = Duration::from_mins(1);
/// How many bytes from the end of a node's log an error message shows.
const LOG_TAIL_BYTES: u64 = 400;

pub(super) struct JoiningNode {
    pub(super) node: String,
    child: Child,
    started_at: Instant,
    log: PathBuf,
}

/// Starts `node`, the `number`-th in the policy file, with an empty directory. It will serve clients at the address
/// `client`, and join the members listed in `map`. `definition` holds the templates of its command and files.
pub(super) fn start(
    definition: &YamlTarget,
    directory: &Path,
    (node, number, client): (&str, usize, SocketAddr),
    map: &ClusterMap,
) -> Result<JoiningNode> {
    if TcpStream::connect_timeout(&client, CONNECT_TIMEOUT).is_ok() {
        bail!("another process uses its address, {client}");
    }
    let absolute_dir =
        std::path::absolute(directory).context("failed to find the working directory")?;
    let variables = template_variables(node, number, client, &absolute_dir, template_members(map));
    let Launch { command, environment, files, .. } =
        definition.render_launch(variables.clone(), /* program */ None)?;
    archive_directory(&variables.home)?;
    for (name, text) in files {
        batch::write_text(&text, &variables.home.join(name))?;
    }
    let log = variables.home.join("node.log");
    let output =
        open_for_append(&log).with_context(|| format!("failed to open {}", log.display()))?;
    let [program, arguments @ ..] = &command[..] else { bail!("`start` has no program") };
    let child = Command::new(program)
        .args(arguments)
        .env_remove(PASSWORD_VARIABLE)
        .envs(environment)
        .stdin(Stdio::null())
        .stdout(output.try_clone().context("failed to share the log")?)
        .stderr(output)
        .process_group(0)
        .spawn()
        .with_context(|| format!("failed to start {program}"))?;
    Ok(JoiningNode { node: node.to_owned(), child, started_at: Instant::now(), log })
}

/// The state of a node that was started. The strings are messages for the autoscaler's log.
pub(super) enum JoinProgress {
    Joining(String),
    Joined,
    Failed(String),
}

impl JoiningNode {
    /// Returns the progress of the join. `map` is the latest list of members that the cluster has reported.
    pub(super) fn poll(&mut self, map: &ClusterMap) -> Result<JoinProgress> {
        if map.has_member(&self.node) {
            return Ok(JoinProgress::Joined);
        }
        let (node, log, elapsed) = (&self.node, self.log.display(), self.started_at.elapsed());
        match self.child.try_wait().context("failed to ask for the state of a process")? {
            Some(status) if !status.success() || elapsed > JOIN_TIMEOUT => {
                let tail = logs::tail(&self.log, LOG_TAIL_BYTES).unwrap_or_default();
                let end = tail.trim().replace('\n', " | ");
                Ok(JoinProgress::Failed(format!("has not joined ({status}); end of {log}: {end}")))
            }
            _ => Ok(JoinProgress::Joining(format!(
                "{node} was started and has yet to join, see {log}"
            ))),
        }
    }
}

fn template_members(map: &ClusterMap) -> Vec<TemplateNode> {
    let members = map.members.iter().map(|member| TemplateNode {
        node: member.node.clone(),
        ip: member.client.ip(),
        addresses: Some(Addresses {
            client: member.client_address().to_string(),
            peer: member.peer_address().to_string(),
        }),
    });
    members.collect()
}

/// A node must join empty, so this renames an existing `node_dir` to `NAME.old`. An older `NAME.old` is deleted.
fn archive_directory(node_dir: &Path) -> Result<()> {
    if !node_dir.exists() {
        return Ok(());
    }
    let old = node_dir.with_extension("old");
    let removed = if old.exists() { fs::remove_dir_all(&old) } else { Ok(()) };
    let renamed = removed.and_then(|()| fs::rename(node_dir, &old));
    renamed.with_context(|| format!("failed to rename {} to {}", node_dir.display(), old.display()))
}

pub(super) fn open_for_append(path: &Path) -> io::Result<File> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    OpenOptions::new().create(true).append(true).open(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_directory_of_a_node_that_left_is_kept_until_it_leaves_again() {
        let directory = tempfile::tempdir().expect("a directory");
        let home = directory.path().join("n4");
        let read = |path: &str| fs::read_to_string(directory.path().join(path)).ok();
        archive_directory(&home).expect("there is nothing to do");
        for time in ["first", "second"] {
            batch::write_text(time, &home.join("data/log")).expect("it can be written");
            archive_directory(&home).expect("it can be renamed");
            assert_eq!(
                (read("n4/data/log"), read("n4.old/data/log").as_deref()),
                (None, Some(time))
            );
        }
    }
}
