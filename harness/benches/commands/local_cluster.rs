//! The directory and addresses of a bundled store that outlives one `schism bench`.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::AtomicU16;
use std::sync::atomic::Ordering::Relaxed;

use anyhow::Result;
use itertools::Itertools as _;
use serde_json::json;
use tempfile::TempDir;

use super::bench::BenchRun;
use super::process::Process;
use super::{SCHISM, temporary_directory};

/// The number of initial members. Nodes are numbered from 1.
pub(crate) const MEMBERS: u8 = 3;

/// A cluster with N=3, R=2 and W=2. It must outlive its processes.
pub(crate) struct LocalCluster {
    directory: TempDir,
    port: u16,
    policy: store::Policy,
    sync: store::Sync,
}

impl LocalCluster {
    pub(crate) fn new(
        parent: &Path,
        policy: store::Policy,
        sync: store::Sync,
    ) -> Result<LocalCluster> {
        static CLUSTERS: AtomicU16 = AtomicU16::new(0);
        let port = 20_000 + CLUSTERS.fetch_add(2, Relaxed) % 1000;
        Ok(LocalCluster { directory: temporary_directory(parent)?, port, policy, sync })
    }

    pub(crate) fn path(&self) -> &Path {
        self.directory.path()
    }

    pub(crate) fn data(&self, node: u8) -> PathBuf {
        self.path().join(format!("n{node}"))
    }

    /// Returns a node's client address. It contains the process id, so that benchmarks can run concurrently.
    pub(crate) fn address(&self, node: u8) -> SocketAddr {
        let [.., high, low] = std::process::id().to_be_bytes();
        ([127, high, low, node], self.port).into()
    }

    /// Writes a node's configuration, and returns its path. A node that is not an initial member joins.
    pub(crate) fn configure(&self, node: u8) -> Result<PathBuf> {
        let members = (1..=MEMBERS.max(node)).map(|number| {
            let client = self.address(number);
            let peer = SocketAddr::new(client.ip(), self.port + 1);
            store::Member::new(format!("n{number}"), client, peer)
        });
        let config = json!({
            "cluster": "bench",
            "node": format!("n{node}"),
            "data": self.data(node),
            "sync": self.sync,
            "join": node > MEMBERS,
            "members": members.collect_vec(),
            "default": { "policy": self.policy, "n": 3, "r": 2, "w": 2 },
        });
        let path = self.data(node).with_extension("yaml");
        fs::write(&path, config.to_string())?;
        Ok(path)
    }

    /// Starts the initial members.
    pub(crate) async fn start(&self, schism: &mut Command) -> Result<Process> {
        (1..=MEMBERS).try_for_each(|node| self.configure(node).map(drop))?;
        Process::store_up(schism, self.path()).await
    }

    /// Writes the records that `options` describe.
    pub(crate) async fn load(&self, options: &str) -> Result<()> {
        // A benchmark needs a step, so it ends with a single read.
        let step = "--pipeline 4 --mix c --rates 1 --warm-up 0s --duration 1ms";
        self.bench(&format!("{options} {step}"))?.finish().await.map(drop)
    }

    /// Starts `schism bench` against the initial members.
    pub(crate) fn bench(&self, options: &str) -> Result<BenchRun> {
        let addresses = (1..=MEMBERS).map(|node| self.address(node)).join(",");
        BenchRun::start(SCHISM, "bench", &format!("--address {addresses} {options}"), self.path())
    }
}
