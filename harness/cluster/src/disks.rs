//! The disk of a node, and the faults that change it.

use std::sync::Arc;

use anyhow::Result;
use plan::Plan;
use plan::fault::{Breakpoint, CorruptionMode, FilePattern};
use plan::seed::Seed;
use plan::targets::NodeContext;
use rand::RngExt;
use sandbox::disk::recording::Model;
use sandbox::disk::{Erased, Hits, LossReport, Orders, RestoredState, Trace};
use sandbox::process::ExitEvidence;

use crate::instance::{DataLocation, MachineRequest, ProcessOrder};
use crate::node::{ExpectedExit, Node};

/// The data directory of one node.
pub struct Disk<'a> {
    pub(super) node: &'a mut Node,
    pub(super) plan: Arc<Plan>,
}

impl Disk<'_> {
    /// Deletes all data of a killed node, and leaves the file `wiped` in its directory, so that the
    /// command that starts it can tell this from a first start.
    pub fn erase(&mut self) -> Result<Erased> {
        assert!(!self.node.is_running(), "a node must be stopped before its disk is erased");
        let node = &mut *self.node;
        node.has_new_disk = true;
        node.has_corrupted_disk = false;
        node.keeps_corruption = false;
        node.is_rolled_back = false;
        node.runner.ask(MachineRequest::Erase)
    }

    /// Returns the node's addresses and directories.
    pub fn node(&self) -> &NodeContext {
        &self.node.probe.node
    }

    /// Lets the node refuse to run without that being a crash, until its disk is erased.
    pub fn allow_refusal(&mut self) {
        self.node.is_rolled_back = true;
    }

    /// Copies the data directory of a paused node, and returns the size of the copy.
    pub fn save_copy(&mut self) -> Result<Erased> {
        self.node.runner.ask(MachineRequest::CopyDisk)
    }

    /// Replaces the data of a killed node with its copy, and returns how many files had changed.
    /// Until [`Disk::end_rollback`], the node may exit without that being a crash.
    pub fn roll_back(&mut self) -> Result<u64> {
        let node = &mut *self.node;
        node.is_rolled_back = true;
        node.runner.ask(MachineRequest::RollBackDisk)
    }

    /// Returns how a node ended by itself on an old copy of its data. It can then be started again.
    pub fn exit_on_old_copy(&mut self) -> Result<Option<ExitEvidence>> {
        let node = &mut *self.node;
        if let Some(exit) = node.ended()?
            && node.explain_exit(exit)? == Some(ExpectedExit::BadDisk)
        {
            node.is_started = false;
        }
        Ok(node.exit_on_old_copy)
    }

    /// Counts further exits of a node as crashes again.
    pub fn end_rollback(&mut self) {
        self.node.is_rolled_back = false;
    }

    /// Discards what a killed node had not synced, except for a part drawn from the run's seed. Also
    /// returns the limits of the simulation that bear on the result.
    pub fn lose_power(&mut self, fault: u64) -> Result<(LossReport, Vec<String>)> {
        let (seed, stream) =
            (Seed(self.plan.seed), format!("power/{fault}/{}", self.node.probe.node.name));
        let request = MachineRequest::LosePower {
            seed,
            stream,
            append_holes: self.plan.suite.cluster.append_holes,
        };
        self.node.runner.ask(request)
    }

    /// Leaves one of the systematic crash states on the disk of a killed node. *Requires* a recording.
    pub fn restore_crash_state(&mut self, model: Model, number: usize) -> Result<RestoredState> {
        self.node.runner.ask(MachineRequest::RestoreCrashState(model, number))
    }

    /// Copies the data of a killed node before it is corrupted.
    pub fn save_backup(&mut self) -> Result<()> {
        self.node.runner.ask(MachineRequest::SaveBackup)
    }

    /// Restores that copy, unless it was restored before. Returns whether it did.
    pub fn restore_backup(&mut self) -> Result<bool> {
        self.node.runner.ask(MachineRequest::RestoreBackup)
    }

    /// Finds out whether the server keeps its data on this disk, or outside it.
    pub fn locate_data(&mut self) -> Result<DataLocation> {
        self.node.runner.ask(MachineRequest::LocateData)
    }

    /// Notes that a node is ready, and settles its disk if that is new.
    pub fn mark_ready(&mut self) -> Result<()> {
        let node = &mut *self.node;
        if std::mem::take(&mut node.has_new_disk) && node.settles_new_disks {
            node.runner.ask::<()>(MachineRequest::Settle)?;
        }
        node.runner.ask(MachineRequest::MarkReady)
    }

    /// Orders which operations of a node's disk fail from now on.
    ///
    /// `fault` determines the random numbers that decide which operations are affected. When this
    /// returns, earlier orders have no further effect, and `hits` includes all operations they
    /// affected.
    pub fn set_faults(&mut self, fault: u64, orders: &Orders) -> Result<()> {
        let seed = Seed(self.plan.seed).stream(&format!("disk/{fault}")).random();
        self.node.runner.ask(MachineRequest::OrderDisk(Orders { seed, ..*orders }))
    }

    /// Sets whether the node stops at its point, so that its power can be cut there. Returns whether it will.
    pub fn set_stop_at_point(&mut self, stops: bool) -> Result<bool> {
        self.node.runner.ask(MachineRequest::StopAtPoint(stops))
    }

    /// Withdraws the order to end at a point. Returns how the node ended, if it has reached the
    /// point.
    pub async fn cancel_crash(
        &mut self,
        fault: u64,
        cuts_power: bool,
    ) -> Result<Option<ExitEvidence>> {
        self.set_faults(fault, &Orders::default())?;
        self.node
            .end_at_point(if cuts_power { ProcessOrder::PowerOff } else { ProcessOrder::Kill })
            .await
    }

    /// Returns how many operations of a node's disk were affected by orders since the start of the
    /// run.
    pub fn hits(&mut self) -> Result<Hits> {
        self.node.hits()
    }

    /// Returns how many matching file operations a node has begun since the first call with `pattern`.
    /// *Requires* `Capability::FileOperations`, and a fault with `Tag::InterceptsDisk` in the plan.
    pub fn count_operations(&mut self, pattern: &FilePattern) -> Result<u64> {
        self.node.runner.ask(MachineRequest::CountFileOperations(pattern.clone()))
    }

    /// Kills a node when it hits `breakpoint`. The node need not be running yet.
    pub fn arm(&mut self, fault: u64, breakpoint: Breakpoint, cuts_power: bool) -> Result<()> {
        self.node.runner.ask(MachineRequest::Arm { fault, breakpoint, cuts_power })
    }

    /// Removes the breakpoint of `fault`, and returns its trace. After a hit, call `exit_at_breakpoint`.
    pub fn disarm(&mut self, fault: u64, only_if_hit: bool) -> Result<Option<Trace>> {
        self.node.runner.ask(MachineRequest::Disarm { fault, only_if_hit })
    }

    /// Waits for the end of a node that hit a breakpoint. Returns `None` if something else ended it first.
    pub async fn exit_at_breakpoint(&mut self) -> Result<Option<ExitEvidence>> {
        self.node.end_at_point(ProcessOrder::Kill).await
    }

    /// Corrupts a file of a killed node, and describes the change. Until its disk is erased, the node may then exit
    /// without that being a crash. If it `is_kept`, the nemesis erases it after such an exit.
    pub fn corrupt(
        &mut self,
        fault: u64,
        files: String,
        mode: CorruptionMode,
        is_kept: bool,
    ) -> Result<Option<String>> {
        let (seed, stream) = (Seed(self.plan.seed), format!("file-corruption/{fault}"));
        let change: Option<String> =
            self.node.runner.ask(MachineRequest::Corrupt { files, mode, seed, stream })?;
        self.node.keeps_corruption |= change.is_some() && is_kept;
        self.node.has_corrupted_disk = change.is_some() && !is_kept;
        Ok(change)
    }

    /// Notes where the server writes, before a disk fault.
    pub fn survey_files(&mut self) -> Result<()> {
        self.node.runner.ask(MachineRequest::SurveyFiles)
    }

    /// Returns the number of entries in a node's data directory.
    pub fn count_entries(&mut self) -> Result<usize> {
        self.node.runner.ask(MachineRequest::CountOnDisk)
    }
}
