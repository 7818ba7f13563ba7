//! Checks that a disk fault hit the server's data. Disk faults affect only the node's data directory (`{{data}}`), so a
//! server that keeps its data elsewhere would pass without being tested.

use anyhow::Result;
use async_trait::async_trait;
use checker::FaultWindow;
use cluster::off_disk::{describe_outside_read, remedy};
use cluster::{Cluster, DataLocation};
use plan::targets::Capability;

use super::{Evidence, FaultContext, FaultProgress, Healed, Nemesis};

/// Wraps the nemesis (injector) of a fault that affects the disks of `nodes`, and checks its effect when it ends:
/// in `heal` if that restarts no node, in `measure` once restarted nodes answer, or in `give_up` if they do not.
pub(super) struct DiskFaultVerifier {
    pub(super) nemesis: Box<dyn Nemesis>,
    pub(super) nodes: Vec<String>,
}

impl DiskFaultVerifier {
    /// Marks the fault as ineffective in two cases: a restarted node read back a file from outside `{{data}}`, or none
    /// of the nodes keeps its data in `{{data}}`. The read may also come later, so the other nodes are added to
    /// `watched_disks`, which `off_disk::find_late_outside_read` checks again.
    fn verify(&self, cluster: &mut Cluster, evidence: &mut Evidence) -> Result<()> {
        let mut miss_reasons = Vec::new();
        for node in &self.nodes {
            // `written_elsewhere` is the largest file outside `{{data}}` that the server changed while serving.
            // `written_instead` is also such a file, but is set only if nothing in `{{data}}` changed in that time.
            let DataLocation { is_disk_used, written_elsewhere, written_instead, recovered_from } =
                cluster.disk(node)?.locate_data()?;
            if let Some(file) = recovered_from {
                cluster.watched_disks.remove(node);
                let why = describe_outside_read(cluster, node, &file);
                evidence.note(FaultWindow::NOT_COMPLETE, why); // Reports that the fault could not do its whole job.
                evidence.set_effective(false);
                continue;
            }
            cluster.watched_disks.insert(node.clone());
            let remedy =
                remedy(cluster, node, written_instead.as_deref().or(written_elsewhere.as_deref()));
            if !is_disk_used && (written_elsewhere.is_some() || !has_storage_role(cluster)?) {
                let instead = written_elsewhere.map_or_default(|it| format!(", but wrote {it}"));
                miss_reasons.push(format!(
                    "{node} had written nothing to {{{{data}}}} except logs, PID or configuration files{instead}; \
                     {remedy}. For a server without files, use `kill`"
                ));
            } else if let Some(file) = written_instead
                && !has_storage_role(cluster)?
            {
                miss_reasons.push(format!("{node} changed nothing in {{{{data}}}} while it served, but wrote {file}; {remedy}"));
            } else if let Some(file) = written_elsewhere {
                evidence.note_unchecked(&format!(
                    "disk faults did not reach files outside {{{{data}}}}, such as {file}"
                ));
            }
        }
        if let Some(why) = miss_reasons.first().filter(|_| miss_reasons.len() == self.nodes.len()) {
            evidence.note(FaultWindow::REASON, why);
            evidence.set_effective(false);
        }
        Ok(())
    }
}

/// Whether the nodes have several roles, and some node uses its disk. A node such as a router may then store nothing.
fn has_storage_role(cluster: &mut Cluster) -> Result<bool> {
    if cluster.tested_groups.len() > 1 {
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
        // The check needs the harness to see the node's `FileOperations`. It does not for the bundled store, which
        // injects disk faults in its own file layer, so that they always hit its data.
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
        if matches!(healed, Healed::Done) {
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
