//! Checks that a disk fault hit the server's data. Disk faults affect only the node's data directory (`{{data}}`), so a
//! server that keeps its data elsewhere would pass without being tested.

use anyhow::Result;
use async_trait::async_trait;
use checker::FaultWindow;
use cluster::off_disk::{describe_outside_read, remedy};
use cluster::{Cluster, DataLocation};
use plan::targets::Capability;

use super::{Evidence, FaultContext, FaultProgress, Healed, Nemesis};

/// Wraps the nemesis (injector) of a fault that affects the disks of `nodes`, and checks its effect when it ends.
pub(super) struct DiskFaultVerifier {
    pub(super) nemesis: Box<dyn Nemesis>,
    pub(super) nodes: Vec<String>,
}

impl DiskFaultVerifier {
    /// Marks the fault as ineffective in two cases: a restarted node read back a file from outside `{{data}}`, or none
    /// of the nodes keeps its data in `{{data}}`. A node may make such a read later, so it stays in `watched_disks`.
    fn verify(&self, cluster: &mut Cluster, evidence: &mut Evidence) -> Result<()> {
        let mut misses = Vec::new();
        for node in &self.nodes {
            // Both `written_*` are files outside `{{data}}`; `written_instead` implies that the data never changed.
            let DataLocation { is_disk_used, written_elsewhere, written_instead, recovered_from } =
                cluster.disk(node)?.locate_data()?;
            if let Some(file) = recovered_from {
                cluster.watched_disks.remove(node);
                evidence
                    .note(FaultWindow::NOT_COMPLETE, describe_outside_read(cluster, node, &file));
                evidence.set_effective(false);
                continue;
            }
            cluster.watched_disks.insert(node.clone());
            let remedy =
                remedy(cluster, node, written_instead.as_deref().or(written_elsewhere.as_deref()));
            if !is_disk_used && (written_elsewhere.is_some() || !has_storage_role(cluster)?) {
                let instead = written_elsewhere.map_or_default(|it| format!(", but wrote {it}"));
                misses.push(format!(
                    "{node} had written nothing to {{{{data}}}} except logs, PID or configuration files{instead}; \
                     {remedy}. For a server without files, use `kill`"
                ));
            } else if let Some(file) = written_instead
                && !has_storage_role(cluster)?
            {
                misses.push(format!("{node} changed nothing in {{{{data}}}} while it served, but wrote {file}; {remedy}"));
            } else if let Some(file) = written_elsewhere {
                evidence.note_unchecked(&format!(
                    "disk faults did not reach files outside {{{{data}}}}, such as {file}"
                ));
            }
        }
        if let Some(why) = misses.first().filter(|_| misses.len() == self.nodes.len()) {
            evidence.note(FaultWindow::REASON, why);
            evidence.set_effective(false);
        }
        Ok(())
    }
}

/// Whether the nodes have several roles, and some node uses its disk. A node such as a router may then store nothing.
fn has_storage_role(cluster: &mut Cluster) -> Result<bool> {
    if cluster.groups.len() > 1 {
        for node in cluster.addresses().keys() {
            if cluster.disk(node)?.locate_data()?.is_disk_used {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

#[async_trait]
impl Nemesis for DiskFaultVerifier {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        cx.cluster.finish_restarts(&self.nodes).await?;
        // Skip the check for the bundled store: it injects disk faults in its own file layer, so they always hit data.
        if !cx.cluster.plan.suite.cluster.supports(Capability::FileOperations) {
            self.nodes.clear();
        }
        self.nodes.iter().try_for_each(|node| cx.cluster.disk(node)?.record_written_files())?;
        self.nemesis.inject(cx).await
    }

    async fn poll(&mut self, cx: FaultContext<'_>) -> Result<()> {
        self.nemesis.poll(cx).await
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        let FaultContext { fault, cluster, evidence } = cx;
        let healed = self.nemesis.heal(FaultContext { fault, cluster, evidence }).await?;
        if matches!(healed, Healed::Over) {
            self.verify(cluster, evidence)?;
        }
        Ok(healed)
    }

    fn progress(&self) -> FaultProgress {
        self.nemesis.progress()
    }

    fn is_over(&self) -> bool {
        self.nemesis.is_over()
    }

    fn give_up(&mut self, cx: FaultContext<'_>) -> Result<()> {
        self.verify(cx.cluster, cx.evidence)
    }

    async fn measure(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let FaultContext { fault, cluster, evidence } = cx;
        self.nemesis.measure(FaultContext { fault, cluster, evidence }).await?;
        self.verify(cluster, evidence)?;
        self.nodes.iter().try_for_each(|node| cluster.disk(node)?.mark_ready())
    }
}
