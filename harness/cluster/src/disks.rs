//! Injects faults into the data directory of a node: erasure, rollback, corruption, power loss and I/O errors.
//!
//! A *crash point* is a step of the server's work at which it kills itself. A *breakpoint* is a file operation at which
//! the harness kills it. The parameter `fault` is always the number of a fault in the plan. The node's `runner` carries
//! out each request on the machine that has the directory, which may be a remote host.

use std::sync::Arc;

use anyhow::Result;
use checker::notes::NodeWrites;
use plan::Plan;
use plan::fault::{Breakpoint, CorruptionMode, FilePattern};
use plan::seed::Seed;
use plan::targets::NodeContext;
use rand::RngExt;
use sandbox::disk::recording::Model;
use sandbox::disk::{
    DataSize, DiskFaultCounts, DiskFaultSettings, LossReport, RestoredState, Trace,
};
use sandbox::process::ExitEvidence;

use crate::instance::{DataLocation, MachineRequest, ProcessCommand};
use crate::node::{ExpectedExit, Node};

/// The data directory of one node.
pub struct Disk<'a> {
    pub(super) node: &'a mut Node,
    pub(super) plan: Arc<Plan>,
}

impl Disk<'_> {
    /// Deletes all data of a killed node. Leaves a file `wiped`, so that its start command can tell that it lost data.
    pub fn erase(&mut self) -> Result<DataSize> {
        assert!(!self.node.is_running(), "a node must be stopped before its disk is erased");
        self.node.has_new_disk = true;
        self.node.has_corrupted_disk = false; // Set if a fault corrupted the disk and will replace it when it ends.
        self.node.runs_on_corrupt_data = false; // Set if a fault corrupted a file while the node kept running.
        self.node.may_refuse_data = false;
        self.node.runner.request(MachineRequest::Erase)
    }

    /// Returns the node's addresses and directories.
    pub fn node(&self) -> &NodeContext {
        &self.node.probe.node
    }

    /// Allows the node to reject its data and exit, without that counting as a crash, until its disk is erased.
    pub fn allow_exit_on_bad_data(&mut self) {
        self.node.may_refuse_data = true;
    }

    /// Copies the data directory of a paused node, and returns the size of the copy.
    pub fn save_copy(&mut self) -> Result<DataSize> {
        self.node.runner.request(MachineRequest::CopyDisk)
    }

    /// Replaces the data of a killed node with the copy from [`Disk::save_copy`], and returns how many files had
    /// changed. Until [`Disk::end_rollback`], the node may exit without that counting as a crash.
    pub fn roll_back(&mut self) -> Result<u64> {
        self.node.may_refuse_data = true;
        self.node.runner.request(MachineRequest::RollBackDisk)
    }

    /// Returns the exit status if the node has rejected rolled-back or corrupted data. It can then be restarted.
    pub fn poll_exit_on_bad_data(&mut self) -> Result<Option<ExitEvidence>> {
        if let Some(exit) = self.node.poll_exit()?
            && self.node.classify_exit(exit)? == Some(ExpectedExit::BadDisk)
        {
            self.node.is_started = false;
        }
        Ok(self.node.exit_on_bad_data)
    }

    /// Makes an exit of the node count as a crash again, after [`Disk::roll_back`].
    pub fn end_rollback(&mut self) {
        self.node.may_refuse_data = false;
    }

    /// Discards a random part of a killed node's unsynced writes. Also returns warnings about the simulation's limits.
    pub fn lose_power(&mut self, fault: u64) -> Result<(LossReport, Vec<String>)> {
        // With `append_holes`, any sector of an append can be lost on its own. `stream` names a random number stream.
        let (seed, append_holes) =
            (Seed(self.plan.seed), self.plan.suite.cluster.has_append_holes());
        let stream = format!("power/{fault}/{}", self.node.probe.node.name);
        self.node.runner.request(MachineRequest::LosePower { seed, stream, append_holes })
    }

    /// Replaces a killed node's data with the `number`th state that a crash could leave, under the file system `model`.
    pub fn restore_crash_state(&mut self, model: Model, number: usize) -> Result<RestoredState> {
        self.node.runner.request(MachineRequest::RestoreCrashState(model, number))
    }

    /// Backs up the data of a killed node before it is corrupted.
    pub fn save_backup(&mut self) -> Result<()> {
        self.node.runner.request(MachineRequest::SaveBackup)
    }

    /// Restores the backup from [`Disk::save_backup`]. Returns false if there is none, or it was restored before.
    pub fn restore_backup(&mut self) -> Result<bool> {
        self.node.runner.request(MachineRequest::RestoreBackup)
    }

    /// Finds out whether the server keeps its data on this disk, or outside it.
    pub fn locate_data(&mut self) -> Result<DataLocation> {
        self.node.runner.request(MachineRequest::LocateData)
    }

    /// Records that the node has started up. If this was its first start on an erased disk, and `syncs_new_disks` is
    /// set, makes the files that it has created durable, so that a simulated power loss keeps them.
    pub fn mark_ready(&mut self) -> Result<()> {
        if std::mem::take(&mut self.node.has_new_disk) && self.node.syncs_new_disks {
            let mark_writes_durable = MachineRequest::Settle;
            self.node.runner.request::<()>(mark_writes_durable)?;
        }
        self.node.runner.request(MachineRequest::MarkReady)
    }

    /// Sets which file operations fail from now on (the request `OrderDisk`). When this returns, the previous settings
    /// have no further effect, and `fault_counts` includes all operations that they affected.
    pub fn set_faults(&mut self, fault: u64, config: &DiskFaultSettings) -> Result<()> {
        let seed = Seed(self.plan.seed).stream(&format!("disk/{fault}")).random();
        self.node.runner.request(MachineRequest::OrderDisk(DiskFaultSettings { seed, ..*config }))
    }

    /// Sets whether the node pauses at its crash point, so that a power loss can follow. Returns whether it will pause.
    pub fn set_pause_at_crash_point(&mut self, should_pause: bool) -> Result<bool> {
        self.node.runner.request(MachineRequest::StopAtPoint(should_pause))
    }

    /// Disarms the crash point. Returns the node's exit status if it had already reached that point.
    pub async fn cancel_crash(
        &mut self,
        fault: u64,
        cuts_power: bool,
    ) -> Result<Option<ExitEvidence>> {
        self.set_faults(fault, &DiskFaultSettings::default())?;
        let kill = if cuts_power { ProcessCommand::PowerOff } else { ProcessCommand::Kill };
        self.node.exit_at_crash_point(kill).await
    }

    /// Returns how many file operations the injected faults have affected since the start of the run.
    pub fn fault_counts(&mut self) -> Result<DiskFaultCounts> {
        self.node.disk_fault_counts()
    }

    /// Returns how many matching file operations a node has begun since the first call with `pattern`. *Requires* that
    /// the plan has a fault that intercepts file operations, and that the target supports this.
    pub fn count_operations(&mut self, pattern: &FilePattern) -> Result<u64> {
        self.node.runner.request(MachineRequest::CountFileOperations(pattern.clone()))
    }

    /// Returns what the server has written since the start of the run, or `None` if the harness does not see that.
    pub fn writes(&mut self) -> Result<Option<NodeWrites>> {
        let counts: Option<_> = self.node.runner.request(MachineRequest::CountWrites)?;
        Ok(counts.map(|(bytes, replaced_files)| NodeWrites { bytes, replaced_files }))
    }

    /// Kills a node when it hits `breakpoint`. The node need not be running yet.
    pub fn set_breakpoint(
        &mut self,
        fault: u64,
        breakpoint: Breakpoint,
        cuts_power: bool,
    ) -> Result<()> {
        self.node.runner.request(MachineRequest::Arm { fault, breakpoint, cuts_power })
    }

    /// Removes the breakpoint of `fault`, and returns its trace. After a hit, call `exit_at_breakpoint`.
    pub fn remove_breakpoint(&mut self, fault: u64, only_if_hit: bool) -> Result<Option<Trace>> {
        self.node.runner.request(MachineRequest::Disarm { fault, only_if_hit })
    }

    /// Waits until a node that hit a breakpoint has exited. Returns `None` if it had exited for another reason.
    pub async fn exit_at_breakpoint(&mut self) -> Result<Option<ExitEvidence>> {
        self.node.exit_at_crash_point(ProcessCommand::Kill).await
    }

    /// Corrupts a file of a killed node, and describes the change. Until its disk is erased, an exit is then no crash.
    /// With `is_kept`, the node keeps running on the corrupted file, and its disk is erased only after such an exit.
    pub fn corrupt(
        &mut self,
        fault: u64,
        files: String,
        mode: CorruptionMode,
        is_kept: bool,
    ) -> Result<Option<String>> {
        let (seed, stream) = (Seed(self.plan.seed), format!("file-corruption/{fault}"));
        let change: Option<String> =
            self.node.runner.request(MachineRequest::Corrupt { files, mode, seed, stream })?;
        self.node.runs_on_corrupt_data |= change.is_some() && is_kept;
        self.node.has_corrupted_disk = change.is_some() && !is_kept;
        Ok(change)
    }

    /// Records which files the server writes, to detect data outside this disk. Call it before a disk fault.
    pub fn record_written_files(&mut self) -> Result<()> {
        self.node.runner.request(MachineRequest::SurveyFiles)
    }

    /// Returns the number of entries in a node's data directory.
    pub fn count_entries(&mut self) -> Result<usize> {
        self.node.runner.request(MachineRequest::CountOnDisk)
    }
}
