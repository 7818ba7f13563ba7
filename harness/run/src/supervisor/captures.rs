//! Captures each node's packets into a pcap file, if the suite sets `pcap`.

use anyhow::{Context, Result, bail};
use cluster::Cluster;
use cluster::network::Network;
use results::RunDirectory;
use sandbox::network::fabric::Capture;

use crate::progress::ProgressDisplay;

pub(crate) struct PacketCaptures(Vec<(String, Capture)>);

impl PacketCaptures {
    pub(crate) fn start(cluster: &mut Cluster, directory: &RunDirectory) -> Result<PacketCaptures> {
        let mut captures = Vec::new();
        if cluster.plan.suite.pcap {
            let Network::Namespaces(fabric) = &cluster.links().network else {
                bail!("--pcap needs network namespaces, not relays or hosts; see `schism doctor`");
            };
            for node in fabric.nodes() {
                let path = directory.captures().join(format!("{node}.pcap"));
                let started = std::fs::create_dir_all(directory.captures())
                    .and_then(|()| Capture::start(fabric, node, &path));
                let capture =
                    started.with_context(|| format!("failed to capture to {}", path.display()))?;
                captures.push((node.to_owned(), capture));
            }
        }
        Ok(PacketCaptures(captures))
    }

    /// Stops the captures, and tells the user about missing packets. An incomplete capture does not affect the verdict.
    pub(crate) fn finish(self, progress: &ProgressDisplay) {
        for (node, capture) in self.0 {
            let problem = match capture.finish() {
                Ok(0) => continue,
                Ok(missed) => format!("lacks {missed} packets"),
                Err(error) => format!("is incomplete: {error}"),
            };
            progress.print_note(&format!("the capture of {node} {problem}"));
        }
    }
}
