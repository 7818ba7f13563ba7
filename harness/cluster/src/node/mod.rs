//! The harness's state for one node. It starts and stops the node's process, and decides whether an exit is a crash or
//! the expected result of a fault. A *crash point* is a step of the node's work at which a fault has it killed.
//! Each fault that a run injects has a *number*, which identifies it.

mod control;
mod full_disk;
mod identity;
mod last_output;
mod runner;
mod server;
mod shutdown;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::{Context, Result};
use nix::sys::signal::Signal;
use plan::targets::Launch;
use results::events::{EventKind, Journal, STORE_EVENTS_FILE};
pub(super) use runner::NodeRunner;
use sandbox::disk::DiskFaultCounts;
use sandbox::process::ExitEvidence;
pub(super) use server::node_setup;
pub use shutdown::has_fatal_signal;
pub(super) use shutdown::{PANIC_EXIT_CODE, ShutdownScope};

use crate::instance::{MachineRequest, ProcessCommand, StopResult, write_file};
use crate::life_cycle::Supervision;
use crate::marks;
use crate::members::MemberState;
use crate::probe::NodeProbe;
use crate::restarts::{PendingRestart, Shutdown};
use crate::tasks::JoinSet;

/// One node of a cluster. Its `runner` carries out requests on the machine that hosts it.
#[expect(clippy::struct_excessive_bools, reason = "independent faults set them")]
pub struct Node {
    /// The local directory for the node's log and files, inside the run directory.
    pub directory: PathBuf,
    pub(super) runner: NodeRunner,
    /// A client for status queries to the server. It also holds the node's name and addresses.
    pub probe: NodeProbe,
    /// The server's command, environment and files.
    pub launch: Launch,
    /// The name and digest of the node's container image.
    pub(super) image: Option<String>,
    upgraded_program: Option<String>, // The binary that an upgrade has put in place of the original one.
    version_task: JoinSet<()>,        // Queries the server's version in the background.
    /// The length of the log when the current process was started.
    log_start: u64,
    /// Whether the disk was erased, and the node has not been ready since.
    pub(super) has_new_disk: bool,
    /// Whether to fsync the files that the node creates on an erased disk, once it is ready.
    pub(super) syncs_new_disks: bool,
    /// Set while the node shuts down for a graceful restart. `is_started` is false during that time.
    pub(super) pending_restart: Option<PendingRestart>,
    /// The results of graceful shutdowns, keyed by the number of the fault that requested each.
    pub(super) shutdowns: BTreeMap<u64, Shutdown>,
    /// Unclean shutdowns that the run has yet to record as reasons for the verdict `Unknown`.
    unclean_shutdowns: Vec<checker::Undecided>,
    /// Whether a fault has corrupted the disk. The disk is replaced when that fault ends.
    pub(super) has_corrupted_disk: bool,
    /// Whether a fault corrupted a file while the node kept running. The disk is then replaced only if the node exits.
    pub runs_on_corrupt_data: bool,
    /// Whether the node may reject its data and exit without that being a crash, as after a rollback to an old copy.
    pub(super) may_refuse_data: bool,
    /// The exit status of the last process, if it rejected rolled-back or corrupted data.
    pub(super) exit_on_bad_data: Option<ExitEvidence>,
    /// The counts of injected disk faults when the current process started, which are the baseline for later counts.
    pub(super) fault_counts_at_start: DiskFaultCounts,
    freed_space: Option<full_disk::FreedSpace>,
    /// Whether the process is running, or has exited and the exit has not been handled yet.
    pub(super) is_started: bool,
    pub(super) member_state: MemberState, // Whether the node is in the cluster, joining, leaving, or outside it.
    /// The numbers of the faults that may make the node exit, so that its next exit is no crash.
    pub(super) faults_allowing_exit: BTreeSet<u64>,
    /// The exit status of the last process, if `faults_allowing_exit` allowed the exit.
    pub(super) allowed_exit: Option<ExitEvidence>,
    pub supervision: Supervision, // The node's starts and exits, and the state of its restart policy.
}

/// The fault that explains an exit, which therefore is not a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ExpectedExit {
    CrashPoint,
    /// The disk was corrupted or rolled back, or an injected I/O error occurred. A server may exit then.
    BadDisk,
    /// A fault that runs a user's command has declared that it may make the node exit, for example at a failpoint.
    AllowedByFault,
}

impl Node {
    pub(super) fn new(
        probe: NodeProbe,
        launch: Launch,
        runner: NodeRunner,
        directory: PathBuf,
    ) -> Node {
        Node {
            directory,
            runner,
            probe,
            launch,
            image: None,
            upgraded_program: None,
            version_task: JoinSet::default(),
            log_start: 0,
            has_new_disk: false,
            syncs_new_disks: false,
            pending_restart: None,
            shutdowns: BTreeMap::new(),
            unclean_shutdowns: Vec::new(),
            has_corrupted_disk: false,
            runs_on_corrupt_data: false,
            may_refuse_data: false,
            exit_on_bad_data: None,
            fault_counts_at_start: DiskFaultCounts::default(),
            freed_space: None,
            is_started: false,
            member_state: MemberState::default(),
            faults_allowing_exit: BTreeSet::new(),
            allowed_exit: None,
            supervision: Supervision::default(),
        }
    }

    /// Starts the process, without waiting for it to answer.
    pub(super) async fn start(&mut self) -> Result<()> {
        // Read the counts anew: a killed process may not have saved its crash point count, and a new one starts at 0.
        self.fault_counts_at_start = self.disk_fault_counts().unwrap_or_default();
        self.freed_space = None;
        self.log_start = self.log_length();
        // Pass on the environment variables that the target's `setup` command has exported.
        let exported = workloads::exported::environment();
        if !exported.is_empty() {
            self.runner.request::<()>(MachineRequest::Export(exported))?;
        }
        self.record_event(EventKind::Start, "");
        self.runner.control::<()>(ProcessCommand::Start).await?;
        self.record_version();
        self.is_started = true;
        self.begin_supervision();
        self.exit_on_bad_data = None;
        if self.allowed_exit.take().is_some() {
            self.faults_allowing_exit.clear();
        }
        Ok(())
    }

    pub fn receives_faults(&self) -> bool {
        self.probe.node.group().receives_faults()
    }

    /// Returns whether its process runs, paused or not.
    pub(super) fn is_running(&mut self) -> bool {
        self.is_started && matches!(self.poll_exit(), Ok(None))
    }

    /// Kills the node. Returns `None` if it had exited by itself, even just before the signal arrived.
    pub(super) async fn kill(&mut self) -> Result<Option<ExitEvidence>> {
        self.kill_by(ProcessCommand::Kill).await
    }

    /// Kills the node, and suspends its restart policy. Returns `None` if it had exited with no restart scheduled.
    pub(super) async fn kill_by(
        &mut self,
        command: ProcessCommand,
    ) -> Result<Option<ExitEvidence>> {
        if !self.is_started {
            return self.suspend_restarts();
        }
        let StopResult { was_running, exit } = self.end_process(command).await?;
        let is_our_kill = was_running && exit.signal == Some(Signal::SIGKILL as i32);
        if is_our_kill {
            self.is_started = false;
        } else if self.classify_exit(exit)? == Some(ExpectedExit::BadDisk) {
            self.accept_exit_on_bad_disk(exit)?;
        }
        Ok(self.suspend_restarts()?.or(is_our_kill.then_some(exit)))
    }

    /// Stops the node gracefully, or kills it after a timeout. Returns `None` if it had already exited by itself.
    pub async fn terminate(&mut self) -> Result<Option<ExitEvidence>> {
        if !self.is_started {
            return self.suspend_restarts();
        }
        let StopResult { was_running, exit } = self.shut_down(ShutdownScope::WithPeers).await?;
        self.is_started = !was_running;
        Ok(self.suspend_restarts()?.or(was_running.then_some(exit)))
    }

    async fn shut_down(&mut self, scope: ShutdownScope) -> Result<StopResult> {
        let log_length = self.log_length();
        let stopped = self.end_process(ProcessCommand::Terminate).await?;
        if stopped.was_running {
            self.check_shutdown(stopped.exit, log_length, scope)?;
        }
        Ok(stopped)
    }

    /// Kills or terminates the process. An error fails the run, so a late exit must not be reported as a crash too.
    async fn end_process(&mut self, command: ProcessCommand) -> Result<StopResult> {
        let stopped: StopResult =
            self.runner.control(command).await.inspect_err(|_| self.is_started = false)?;
        self.record_exit(stopped.exit);
        Ok(stopped)
    }

    /// Returns the exit status if the node has reached its crash point. If it is still alive there, `command` kills it.
    /// *Requires* that the crash point is disarmed, so that the node cannot reach it later.
    pub(super) async fn exit_at_crash_point(
        &mut self,
        command: ProcessCommand,
    ) -> Result<Option<ExitEvidence>> {
        if !self.is_started
            || self.disk_fault_counts()?.crashes <= self.fault_counts_at_start.crashes
        {
            return Ok(None);
        }
        let StopResult { exit, .. } = self.end_process(command).await?;
        let has_reached_point = self.classify_exit(exit)? == Some(ExpectedExit::CrashPoint);
        self.is_started = !has_reached_point;
        Ok(has_reached_point.then_some(exit))
    }

    /// Returns the kind of fault that explains `exit`, or `None` if the exit is a crash.
    ///
    /// A disk fault counts only if it has affected an operation since the process started. Whether it is still active
    /// is irrelevant: it may heal just before the node exits, or be active without any effect.
    pub(super) fn classify_exit(&mut self, exit: ExitEvidence) -> Result<Option<ExpectedExit>> {
        let is_killed = exit.signal == Some(Signal::SIGKILL as i32);
        if is_killed && self.disk_fault_counts()?.crashes > self.fault_counts_at_start.crashes {
            return Ok(Some(ExpectedExit::CrashPoint));
        }
        // Some targets reject bad data with code 254 or 255. For others any exit counts, because etcd, for one, panics.
        let is_refusal = !self.probe.target.info.rejects_foreign_data_dir
            || matches!(exit.code, Some(254 | 255));
        if (self.may_refuse_data || self.runs_on_corrupt_data) && is_refusal {
            self.exit_on_bad_data = Some(exit);
            return Ok(Some(ExpectedExit::BadDisk));
        }
        let has_bad_disk = self.has_corrupted_disk || self.has_disk_failed()?;
        if !has_bad_disk && !self.faults_allowing_exit.is_empty() {
            self.allowed_exit = Some(exit);
            return Ok(Some(ExpectedExit::AllowedByFault));
        }
        Ok(has_bad_disk.then_some(ExpectedExit::BadDisk))
    }

    /// Returns the disk fault counters since the start of the run. They are zero if the plan has no disk faults.
    pub(super) fn disk_fault_counts(&mut self) -> Result<DiskFaultCounts> {
        self.runner.request(MachineRequest::Hits)
    }

    /// Shuts the node down for good, and writes how it ended beside its log.
    pub(super) async fn stop(&mut self, scope: ShutdownScope) -> Result<()> {
        if std::mem::take(&mut self.is_started) || self.pending_restart.take().is_some() {
            let StopResult { exit, .. } = self.shut_down(scope).await?;
            let result = std::fs::write(self.directory.join("exit"), format!("{exit}\n"));
            result.context("failed to record the node's exit status")?;
        }
        while self.version_task.join_next().await.is_some() {}
        if let Some(shapes) = self.runner.request::<Option<String>>(MachineRequest::FileShapes)? {
            write_file(&self.directory.join("file-operations"), &shapes)?;
        }
        if self.runner.is_remote() {
            for file in [marks::FILE, STORE_EVENTS_FILE] {
                let text: Option<String> =
                    self.runner.request(MachineRequest::Read { file: file.to_owned() })?;
                text.map_or(Ok(()), |text| write_file(&self.directory.join(file), &text))?;
            }
        }
        Ok(())
    }

    /// Writes a file into the node's directory. The run directory keeps a copy of what is on a host.
    pub(super) fn write_file(&mut self, file: &str, text: String) -> Result<()> {
        if self.runner.is_remote() {
            write_file(&self.directory.join(file), &text)?;
        }
        self.runner.request(MachineRequest::Write { file: file.to_owned(), text })
    }

    /// Returns the exit status if the process has exited and that is not handled yet. Records the exit as an event.
    pub(super) fn poll_exit(&mut self) -> Result<Option<ExitEvidence>> {
        Ok(self
            .runner
            .exit_status()?
            .filter(|_| self.is_started)
            .inspect(|exit| self.record_exit(*exit)))
    }

    pub(super) fn record_event(&self, kind: EventKind, text: &str) {
        self.probe.journal.record(&self.probe.node.name, kind, text);
    }

    pub(super) fn record_exit(&self, exit: ExitEvidence) {
        let has_completed = exit.code == Some(0) && !self.receives_faults();
        let remark = if has_completed { Journal::COMPLETED } else { "" };
        self.record_event(EventKind::Exit, &format!("{exit}{remark}"));
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use bundled::BundledStore;
    use sandbox::process::StartOptions;

    use super::*;
    use crate::instance::{FaultControls, Instance, NodeSetup};

    const KILLED: ExitEvidence = ExitEvidence { code: None, signal: Some(Signal::SIGKILL as i32) };
    const PANIC_EXIT_CODE: ExitEvidence =
        ExitEvidence { code: Some(super::PANIC_EXIT_CODE), signal: None };

    /// Returns a node whose process is a shell that runs `script`, with a disk that takes orders.
    async fn node(home: &Path, script: &str) -> Node {
        let arguments = vec!["-c".to_owned(), script.to_owned()];
        let start =
            StartOptions { program: "/bin/sh".into(), arguments, ..StartOptions::default() };
        let instance = NodeSetup {
            records_disk: false,
            name: "n1".to_owned(),
            home: home.to_owned(),
            start,
            files: BTreeMap::new(),
            controls: FaultControls::Options,
            has_clock_faults: false,
            has_disk_faults: true,
        };
        let runner = NodeRunner::Local(Box::new(Instance::create(instance, None, None).unwrap()));
        let probe = NodeProbe::for_address(Arc::new(BundledStore), ([127, 0, 0, 1], 1).into());
        let mut node = Node::new(probe, Launch::new(["sh"]), runner, home.to_owned());
        node.start().await.unwrap();
        node
    }

    #[tokio::test]
    async fn a_node_may_end_by_itself_only_for_what_its_disk_did_since_its_start() {
        let home = tempfile::tempdir().unwrap();
        let mut node = node(home.path(), "exit").await;
        let excuses = |node: &mut Node| {
            [KILLED, PANIC_EXIT_CODE].map(|exit| node.classify_exit(exit).unwrap())
        };
        assert_eq!(excuses(&mut node), [None, None]);
        let reached = DiskFaultCounts { crashes: 1, slow_syncs: 9, ..DiskFaultCounts::default() };
        reached.save(&home.path().join("disk-faults")).unwrap();
        assert_eq!(excuses(&mut node), [Some(ExpectedExit::CrashPoint), None]);
        node.fault_counts_at_start = reached;
        assert_eq!(excuses(&mut node), [None, None], "the point was reached by an earlier process");
        DiskFaultCounts { full: 1, ..reached }.save(&home.path().join("disk-faults")).unwrap();
        assert_eq!(excuses(&mut node), [Some(ExpectedExit::BadDisk); 2]);
        node.fault_counts_at_start = DiskFaultCounts { full: 1, ..reached };
        assert_eq!(excuses(&mut node), [None, None], "an earlier process was refused the write");
        node.has_corrupted_disk = true;
        assert_eq!(excuses(&mut node), [Some(ExpectedExit::BadDisk); 2]);
    }

    #[tokio::test]
    async fn a_node_that_got_to_its_point_is_on_its_way_to_its_end_even_if_it_still_runs() {
        let home = tempfile::tempdir().unwrap();
        let mut node = node(home.path(), "while :; do sleep 1; done").await;
        assert_eq!(
            node.exit_at_crash_point(ProcessCommand::Kill).await.unwrap(),
            None,
            "the node has not reached the point"
        );
        assert_eq!(node.poll_exit().unwrap(), None, "the node must still run");
        DiskFaultCounts { crashes: 1, ..DiskFaultCounts::default() }
            .save(&home.path().join("disk-faults"))
            .unwrap();
        assert_eq!(node.exit_at_crash_point(ProcessCommand::Kill).await.unwrap(), Some(KILLED));
        assert!(!node.is_started, "the end must not be reported as a crash later");
    }

    #[tokio::test]
    async fn a_node_that_gave_up_on_a_bad_disk_is_gone_once_it_was_to_be_killed() {
        let home = tempfile::tempdir().unwrap();
        let mut node = node(home.path(), "exit 101").await;
        while node.is_running() {
            tokio::task::yield_now().await;
        }
        assert_eq!(node.kill().await.unwrap(), None);
        assert_eq!(
            node.poll_exit().unwrap(),
            Some(PANIC_EXIT_CODE),
            "the crash must remain to be reported"
        );
        node.has_corrupted_disk = true;
        assert_eq!(node.kill().await.unwrap(), None);
        assert!(!node.is_started, "the process must be gone before its disk is replaced");
    }
}
