//! Moves a process from outside a run into the network of the run's clients.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;

use anyhow::{Context, Result, ensure};
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, setns, unshare};
use nix::unistd::{getegid, geteuid};
use serde::{Deserialize, Serialize};

use crate::isolation::identity::Identity;
use crate::isolation::inside;
use crate::isolation::namespaces::OWN_PROCESS;
use crate::network::names;

/// What another process of the same user needs to join the network of a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NetworkAccess {
    /// The run's outer process, which is in its user and network namespaces.
    process: u32,
    /// The inode of the network namespace. `None`: the nodes are on other machines.
    namespace: Option<u64>,
    /// Lines for `/etc/hosts`.
    hosts: String,
}

impl NetworkAccess {
    /// Describes the network of this run, if it has its own. `process` is the one that entered the sandbox.
    pub fn of_this_run(process: u32, hosts: String) -> Result<Option<NetworkAccess>> {
        let namespace = inside().map(|_| own_namespace("net")).transpose()?;
        Ok(namespace.is_some().then_some(NetworkAccess { process, namespace, hosts }))
    }

    /// Describes nodes on other machines, of which a process lacks only the names.
    pub fn of_hosts(hosts: String) -> NetworkAccess {
        NetworkAccess { process: 0, namespace: None, hosts }
    }

    /// Whether every process that joins can resolve the names of the nodes.
    pub fn guarantees_names(&self) -> bool {
        self.namespace.is_some()
    }

    /// Joins the network. The process keeps its user, working directory and files, except for `/etc/hosts`.
    pub(super) fn join(&self) -> Result<()> {
        let Some(namespace) = self.namespace else {
            // An ordinary user would need a user namespace, in which `sudo` and `ssh` refuse to work.
            let _ = self.mount_names();
            return Ok(());
        };
        if own_namespace("net")? == namespace {
            return Ok(());
        }
        let user =
            Identity { uid: geteuid().as_raw(), gid: getegid().as_raw(), ignores_changes: false };
        let network = self.open("net")?;
        ensure!(network.metadata()?.ino() == namespace, "it runs in another container");
        let owner = self.open("user")?;
        let has_user_namespace = owner.metadata()?.ino() != own_namespace("user")?;
        if has_user_namespace {
            setns(owner, CloneFlags::CLONE_NEWUSER)?;
        }
        setns(network, CloneFlags::CLONE_NEWNET)?;
        self.mount_names()?;
        // In the run's user namespace, every user appears as root.
        if has_user_namespace { user.assume(OWN_PROCESS.as_ref()) } else { Ok(()) }
    }

    fn mount_names(&self) -> Result<()> {
        unshare(CloneFlags::CLONE_NEWNS)?;
        mount(None::<&str>, "/", None::<&str>, MsFlags::MS_REC | MsFlags::MS_SLAVE, None::<&str>)?;
        names::mount_hosts(&self.hosts)
    }

    fn open(&self, kind: &str) -> Result<File> {
        File::open(format!("/proc/{}/ns/{kind}", self.process))
            .context("it cannot be reached from inside another cluster or container")
    }
}

fn own_namespace(kind: &str) -> Result<u64> {
    Ok(fs::metadata(format!("{OWN_PROCESS}/ns/{kind}"))?.ino())
}
