//! An [`Instance`] owns the process, directory, clock and disk of one node, on the machine where that node runs.
//!
//! The harness controls it with two kinds of message, both answered in JSON: a [`ProcessCommand`] starts or signals the
//! process and awaits the effect, and a [`MachineRequest`] is any other, synchronous operation. Both are serializable,
//! so the same code runs on remote hosts. An *external* server is any database other than schism's own.

mod antithesis;
mod clock;
mod power;
mod request;
mod setup;

use std::os::fd::{AsFd, OwnedFd};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
pub(super) use clock::{ClockRequest, ClockState};
use nix::sys::signal::Signal;
pub(super) use request::MachineRequest;
use sandbox::clock::{ClockController, VdsoClock};
use sandbox::disk::DataDirectory;
pub use sandbox::footprint::DataLocation;
use sandbox::footprint::Footprint;
pub(super) use sandbox::home::{LOG_FILE, data_directory_of, write_file};
use sandbox::image::Rootfs;
use sandbox::isolation::private_tmp;
use sandbox::network::silence::PacketBlocker;
use sandbox::process::{Connections, ExitEvidence, NodeProcess, StartOptions, WrappedShutdown};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
pub(super) use setup::{FaultControls, NodeSetup};
use workloads::antithesis::AssertionLog;

/// How long `ProcessCommand::Terminate` waits for the process to exit before it sends SIGKILL.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// A node on this machine. Dropping it kills its process.
pub struct Instance {
    name: String,
    directory: PathBuf,
    /// The program, arguments and environment for the next start.
    start_options: StartOptions,
    /// The node's network namespace, or `None` if the node shares the harness's.
    network: Option<OwnedFd>,
    /// Drops the node's packets in a simulated power loss. If it is `None`, peers see the connections close.
    packet_blocker: Option<Arc<PacketBlocker>>,
    /// The root file system, if the node runs in a container image.
    rootfs: Option<Rootfs>,
    clock: Option<ClockController>,
    /// Skews time by patching the vDSO, for servers that bypass the preloaded clock library, as Go programs do.
    vdso_clock: Option<VdsoClock>,
    /// Holds a link to `directory`, if the clock library cannot be preloaded by its real path.
    link_directory: Option<tempfile::TempDir>,
    /// The assertions that an external server has reported through the SDK of the Antithesis testing platform.
    assertions: Option<AssertionLog>,
    /// The directory with the control files for disk faults, if the plan has any.
    fault_dir: Option<PathBuf>,
    /// The most recent process. It is declared before `data`, so that it is killed before the disk is unmounted.
    process: Option<NodeProcess>,
    pub data: DataDirectory,
    /// Whether the node has not been started since its disk was created or erased.
    is_disk_new: bool,
    /// Tracks which files the server writes, to detect data outside its data directory.
    footprint: Footprint,
    /// The client port of an external server.
    port: Option<u16>,
    stop_signal: Signal,
    /// The graceful shutdown in progress. It is set only if a wrapper, such as a shell script, has started the server.
    shutdown: Option<WrappedShutdown>,
    /// The entries of the node's directory before its first start.
    initial_files: Vec<PathBuf>,
}

/// Starts or signals a node's process. The reply is sent once the kernel shows the effect.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum ProcessCommand {
    Start,
    /// Sends SIGKILL. Returns a [`StopResult`].
    Kill,
    /// Sends SIGKILL, and lets no fsync in progress complete and no packet leave. Returns a [`StopResult`].
    PowerOff,
    /// Sends the stop signal, and SIGKILL after a timeout. Returns a [`StopResult`].
    Terminate,
    /// Sends SIGSTOP. Returns each thread's state in `/proc` as evidence, or `None` if the process has exited.
    Pause,
    /// Sends SIGCONT. Returns each thread's state in `/proc` as evidence, or `None` if the process has exited.
    Resume,
    /// Stalls TCP connections for the duration, and resets them. Returns `ResetEvidence`, or `None` after an exit.
    Reset(Connections, Duration),
}

/// The result of killing or terminating a process.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct StopResult {
    /// False if the process had already exited by itself.
    pub(super) was_running: bool,
    pub(super) exit: ExitEvidence,
}

impl Instance {
    /// Executes `command`. All commands except `Start` fail if the node was never started.
    pub(super) async fn execute(&mut self, command: ProcessCommand) -> Result<Value> {
        self.update_pause_flag(&command)?; // Keeps the user's programs from starting in a paused container.
        if let ProcessCommand::Start = command {
            self.redirect_assertions().context("failed to collect the server's assertions")?;
            self.populate_new_disk()?;
            self.power_on()?; // Lets packets through again after a power loss.
            self.footprint.watch_start(); // Watches whether this start reads back the files written earlier.
            let (network, log) =
                (self.network.as_ref().map(AsFd::as_fd), self.directory.join(LOG_FILE));
            let container_start =
                self.rootfs.as_ref().map(|it| it.container_start_options(&self.start_options));
            let container_start = container_start.transpose()?;
            let start = container_start.as_ref().unwrap_or(&self.start_options);
            // A *spawner* is a thread from which processes are started. The simulated disk intercepts sync(2) and
            // syncfs(2) only in processes that its own spawner has started, so prefer that one to the image's.
            let spawner = self.data.mounted().map(|disk| &disk.spawner);
            let spawner = spawner.or(self.rootfs.as_ref().and_then(Rootfs::spawner));
            let process = NodeProcess::spawn_on(spawner, &self.name, start, network, &log).await?;
            if let Some(disk) = self.data.mounted() {
                disk.observer.attach(process.killer());
            }
            if let Some(rootfs) = &mut self.rootfs {
                rootfs.attach(process.killer());
            }
            self.process = Some(process);
            return Ok(Value::Null);
        }
        let (signal, process) = (self.stop_signal, self.process()?);
        let was_running = process.is_running()?;
        let to_reply = |exit| json!(StopResult { was_running, exit });
        match command {
            ProcessCommand::Kill => Ok(to_reply(process.kill().await?)),
            ProcessCommand::PowerOff => Ok(to_reply(self.power_off().await?)),
            ProcessCommand::Terminate => Ok(to_reply(process.stop(signal, STOP_TIMEOUT).await?)),
            ProcessCommand::Reset(selected, stall) => {
                evidence_unless_exited(process.reset_connections(&selected, stall).await, process)
            }
            ProcessCommand::Pause => evidence_unless_exited(process.pause().await, process),
            _ => evidence_unless_exited(process.resume().await, process),
        }
    }

    /// Whether the node's container shares a host name with other containers, and has received no traffic.
    pub fn is_idle_replica(&mut self) -> Result<bool> {
        self.rootfs.as_mut().map_or(Ok(false), Rootfs::is_idle_replica)
    }

    /// Returns advice on moving `file` to the node's own disk, if the file is on a mount that several nodes write.
    pub(crate) fn remedy_for(&self, file: &str) -> Option<String> {
        self.rootfs.as_ref()?.remedy_for(file.as_ref())
    }

    pub(crate) fn stops_by_kill(&self) -> bool {
        self.stop_signal == Signal::SIGKILL
    }

    /// Returns how the last process ended, or `None` if it runs or none was started.
    pub(super) fn exit_status(&mut self) -> Result<Option<ExitEvidence>> {
        let Some(process) = &mut self.process else { return Ok(None) };
        process.is_running()?;
        Ok(process.exit())
    }

    /// Returns the id of the running process, and how long it has waited for a CPU.
    pub(super) fn cpu_wait(&self) -> Option<(i32, Duration)> {
        let process = self.process.as_ref().filter(|process| process.exit().is_none())?;
        Some((process.pid(), process.waited().ok()?))
    }

    pub(super) fn kill_without_wait(&mut self) {
        self.process = None;
        private_tmp::remove_links(&self.directory);
    }

    fn process(&mut self) -> Result<&mut NodeProcess> {
        self.process.as_mut().with_context(|| format!("node {} was never started", self.name))
    }
}

/// Serializes the `evidence` that an operation took effect, or `null` if it failed because the process has exited.
fn evidence_unless_exited(
    evidence: Result<impl Serialize, impl Into<anyhow::Error>>,
    process: &mut NodeProcess,
) -> Result<Value> {
    match evidence {
        Err(_) if !process.is_running()? => Ok(Value::Null),
        evidence => Ok(json!(evidence.map_err(Into::into)?)),
    }
}

pub(super) fn schism_binary() -> Result<PathBuf> {
    std::env::current_exe().context("failed to find the schism binary")
}
