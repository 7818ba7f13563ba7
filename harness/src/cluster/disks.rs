//! Faults of the disks of a cluster's nodes.

use std::collections::BTreeMap;

use anyhow::Result;
use futures_util::future::join_all;
use rand::RngExt;
use sandbox::disk::{Erased, Hits, Lost, Orders, Trace};
use sandbox::process::ExitEvidence;

use super::Cluster;
use crate::cluster::instance::{DataLocation, ProcessOrder, Request};
use crate::cluster::node::Excuse;
use crate::plan::fault::{Breakpoint, FileCorruptionAct, FilePattern, Point, Rot};
use crate::plan::targets::Capability;

impl Cluster {
    /// Makes everything written so far to the mounted disks durable. From now on, this also happens when a
    /// node becomes ready on an erased disk.
    pub(crate) async fn settle_disks(&mut self) -> Result<()> {
        for node in self.nodes.values_mut() {
            node.settles_new_disks = true;
            node.runner.ask::<()>(Request::Settle)?;
            // Each writeback blocks this thread.
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    /// Deletes all data of a killed node, and leaves the file `wiped` in its directory, so that the
    /// command that starts it can tell this from a first start.
    pub fn erase(&mut self, name: &str) -> Result<Erased> {
        assert!(!self.is_running(name), "{name} must be stopped before its disk is erased");
        let node = self.node(name)?;
        node.has_new_disk = true;
        node.has_damaged_disk = false;
        node.keeps_corruption = false;
        node.is_rolled_back = false;
        node.runner.ask(Request::Erase)
    }

    /// Copies the data directory of a paused node, and returns the size of the copy.
    pub(crate) fn copy_disk(&mut self, name: &str) -> Result<Erased> {
        self.node(name)?.runner.ask(Request::CopyDisk)
    }

    /// Replaces the data of a killed node with its copy, and returns how many files had changed.
    /// Until [`Cluster::end_rollback`], the node may exit without that being a crash.
    pub(crate) fn roll_back_disk(&mut self, name: &str) -> Result<u64> {
        let node = self.node(name)?;
        node.is_rolled_back = true;
        node.runner.ask(Request::RollBackDisk)
    }

    /// Returns how a node ended by itself on an old copy of its data. It can then be started again.
    pub(crate) fn exit_on_old_copy(&mut self, name: &str) -> Result<Option<ExitEvidence>> {
        let node = self.node(name)?;
        if let Some(exit) = node.ended()?
            && node.excuse(exit)? == Some(Excuse::BadDisk)
        {
            node.is_started = false;
        }
        Ok(node.exit_on_old_copy)
    }

    /// Counts further exits of a node as crashes again.
    pub(crate) fn end_rollback(&mut self, name: &str) -> Result<()> {
        self.node(name)?.is_rolled_back = false;
        Ok(())
    }

    /// Kills nodes at once, and interrupts their fsyncs. Returns how each ended, and `None` for nodes
    /// that had ended by themselves.
    pub(crate) async fn power_off(
        &mut self,
        names: &[String],
    ) -> Result<BTreeMap<String, Option<ExitEvidence>>> {
        self.finish_restarts(names).await?;
        let nodes = self.nodes.iter_mut().filter(|(name, _)| names.contains(name));
        let kills = nodes.map(|(name, node)| async {
            Ok((name.clone(), node.kill_by(ProcessOrder::PowerOff).await?))
        });
        join_all(kills).await.into_iter().collect()
    }

    /// Discards what a killed node had not synced, except for a part drawn from the run's seed. Also
    /// returns the limits of the simulation that bear on the result.
    pub(crate) fn lose_power(&mut self, fault: u64, name: &str) -> Result<(Lost, Vec<String>)> {
        let (seed, stream) = (self.seed, format!("power/{fault}/{name}"));
        let request = Request::LosePower { seed, stream, append_holes: self.append_holes };
        self.node(name)?.runner.ask(request)
    }

    /// Notes where a node writes, before a disk fault. Returns false for an instrumented server, which needs no check.
    pub(crate) fn survey_files(&mut self, name: &str) -> Result<bool> {
        let node = self.node(name)?;
        if node.probe.target.supports(Capability::Instrumented) {
            return Ok(false);
        }
        node.runner.ask(Request::SurveyFiles).map(|()| true)
    }

    pub(crate) fn locate_data(&mut self, name: &str) -> Result<DataLocation> {
        self.node(name)?.runner.ask(Request::LocateData)
    }

    /// Notes that a node is ready, and settles its disk if that is new.
    pub(crate) fn mark_ready(&mut self, name: &str) -> Result<()> {
        let node = self.node(name)?;
        if std::mem::take(&mut node.has_new_disk) && node.settles_new_disks {
            node.runner.ask::<()>(Request::Settle)?;
        }
        node.runner.ask(Request::MarkReady)
    }

    /// Orders which operations of a node's disk fail from now on.
    ///
    /// `fault` determines the random numbers that decide which operations are affected. When this
    /// returns, earlier orders have no further effect, and `disk_hits` includes all operations they
    /// affected.
    pub(crate) fn order_disk(&mut self, fault: u64, name: &str, orders: &Orders) -> Result<()> {
        let seed = self.seed.stream(&format!("disk/{fault}")).random();
        self.node(name)?.runner.ask(Request::OrderDisk(Orders { seed, ..*orders }))
    }

    /// Orders a node to kill itself at a point of its work.
    pub(crate) fn end_at(&mut self, fault: u64, name: &str, point: Point) -> Result<()> {
        self.order_disk(fault, name, &Orders { crash_at: Some(point), ..Orders::default() })
    }

    /// Withdraws the order to end at a point. Returns how the node ended, if it has reached the
    /// point.
    pub(crate) async fn cancel_crash(
        &mut self,
        fault: u64,
        name: &str,
    ) -> Result<Option<ExitEvidence>> {
        self.order_disk(fault, name, &Orders::default())?;
        self.node(name)?.end_at_point().await
    }

    /// Returns how many operations of a node's disk were affected by orders since the start of the
    /// run.
    pub(crate) fn disk_hits(&mut self, name: &str) -> Result<Hits> {
        self.node(name)?.hits()
    }

    /// Returns how many matching file operations a node has begun since the first call with `pattern`.
    /// *Requires* `Capability::FileOperations`, and a fault with `Tag::InterceptsDisk` in the plan.
    pub fn count_file_operations(&mut self, node: &str, pattern: &FilePattern) -> Result<u64> {
        self.node(node)?.runner.ask(Request::CountFileOperations(pattern.clone()))
    }

    /// Kills a node when it hits `breakpoint`. The node need not be running yet.
    pub(crate) fn arm(&mut self, fault: u64, name: &str, breakpoint: Breakpoint) -> Result<()> {
        self.node(name)?.runner.ask(Request::Arm { fault, breakpoint })
    }

    /// Removes the breakpoint of `fault`, and returns its trace. After a hit, call `exit_at_breakpoint`.
    pub(crate) fn disarm(
        &mut self,
        fault: u64,
        name: &str,
        only_if_hit: bool,
    ) -> Result<Option<Trace>> {
        self.node(name)?.runner.ask(Request::Disarm { fault, only_if_hit })
    }

    /// Waits for the end of a node that hit a breakpoint. Returns `None` if something else ended it first.
    pub(crate) async fn exit_at_breakpoint(&mut self, name: &str) -> Result<Option<ExitEvidence>> {
        self.node(name)?.end_at_point().await
    }

    /// Damages the disk of a killed node. Returns a description of the change, or `None` if there
    /// was nothing to damage. After damage, the node may end by itself without that being a crash,
    /// until its disk is replaced.
    pub(crate) fn damage(&mut self, fault: u64, rot: &Rot) -> Result<Option<String>> {
        let (seed, stream) = (self.seed, format!("damage/{fault}"));
        let node = self.node(&rot.node)?;
        let damage: Option<String> =
            node.runner.ask(Request::Damage { rot: rot.clone(), seed, stream })?;
        node.has_damaged_disk = damage.is_some();
        Ok(damage)
    }

    /// Corrupts a file of a killed node, and describes the change. From then on the node may exit as on an old copy.
    pub(crate) fn corrupt_file(
        &mut self,
        fault: u64,
        act: &FileCorruptionAct,
    ) -> Result<Option<String>> {
        let (seed, stream) = (self.seed, format!("file-corruption/{fault}"));
        let node = self.node(&act.node)?;
        let change: Option<String> =
            node.runner.ask(Request::Corrupt { act: act.clone(), seed, stream })?;
        node.keeps_corruption |= change.is_some();
        Ok(change)
    }

    /// Returns the nodes that keep a corrupted file.
    pub(crate) fn corrupted_nodes(&self) -> Vec<String> {
        self.nodes
            .iter()
            .filter(|(_, it)| it.keeps_corruption)
            .map(|(name, _)| name.clone())
            .collect()
    }

    /// Returns the number of entries in a node's data directory.
    pub fn count_on_disk(&mut self, name: &str) -> Result<usize> {
        self.node(name)?.runner.ask(Request::CountOnDisk)
    }
}
