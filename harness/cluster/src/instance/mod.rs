//! A node on the machine where it runs: its directory, its process, its clock and its disk.
//!
//! Everything that the harness does to a node is a [`MachineRequest`] or a [`ProcessOrder`], and is answered
//! by a JSON value. Both are plain data, so that they can be sent to another machine, where the same
//! code carries them out. What an exit or an answer means for the run is decided elsewhere.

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
pub(super) use sandbox::home::{LOG, disk_of, write_file};
use sandbox::image::Rootfs;
use sandbox::isolation::private_tmp;
use sandbox::network::silence::Silence;
use sandbox::process::{Connections, ExitEvidence, NodeProcess, Start, WrappedShutdown};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
pub(super) use setup::{FaultControls, NodeSetup};
use workloads::antithesis::AssertionLog;

/// How long a node may take to shut down before it is killed, except in a `restart`.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// A node on this machine. Dropping it kills its process.
pub struct Instance {
    name: String,
    home: PathBuf,
    start: Start,
    /// Its network namespace. `None`: that of this process.
    network: Option<OwnedFd>,
    /// `None`: a power loss closes its connections, as a kill does.
    silence: Option<Arc<Silence>>,
    /// The files that it sees, if it runs in an image.
    rootfs: Option<Rootfs>,
    clock: Option<ClockController>,
    /// The clock of an external server that ignores the preloaded library.
    vdso: Option<VdsoClock>,
    /// The assertions of an external server, since its first start.
    assertions: Option<AssertionLog>,
    /// Directory of the orders for its disk.
    orders: Option<PathBuf>,
    /// The process that was started last. It is declared before the disk, so that it ends first.
    process: Option<NodeProcess>,
    pub data: DataDirectory,
    /// Whether the node has not been started since its disk was created or erased.
    is_disk_new: bool,
    footprint: Footprint,
    /// The client port of an external server.
    port: Option<u16>,
    stop_signal: Signal,
    shutdown: Option<WrappedShutdown>,
    /// What its directory held before its first start.
    initial_files: Vec<PathBuf>,
}

/// A change of a node's process. It is answered once the kernel shows its effect.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum ProcessOrder {
    /// Starts the process.
    Start,
    /// Sends SIGKILL. Answered by [`ProcessEnd`].
    Kill,
    /// Sends SIGKILL, and lets no fsync in progress complete and no packet leave. Answered by [`ProcessEnd`].
    PowerOff,
    /// Sends the stop signal, and SIGKILL if that does not end it in time. Answered by [`ProcessEnd`].
    Terminate,
    /// Sends SIGSTOP. Answered by the states of its threads, or `None` if it has ended.
    Pause,
    /// Sends SIGCONT. Answered by the states of its threads, or `None` if it has ended.
    Resume,
    /// Resets connections after a stall. Answered by the evidence, or `None` if the process has ended.
    Reset(Connections, Duration),
}

/// How a process ended that was ordered to.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct ProcessEnd {
    /// Whether it still ran when the order came.
    pub(super) was_running: bool,
    pub(super) exit: ExitEvidence,
}

impl Instance {
    /// Carries out `order`. *Requires* a process that was started, unless it is to be started.
    pub(super) async fn execute(&mut self, order: ProcessOrder) -> Result<Value> {
        self.update_pause_flag(&order)?;
        if let ProcessOrder::Start = order {
            self.redirect_assertions().context("failed to collect the server's assertions")?;
            self.seed_new_disk()?;
            self.power_on()?;
            self.footprint.watch_start();
            let (network, log) = (self.network.as_ref().map(AsFd::as_fd), self.home.join(LOG));
            let in_image = self.rootfs.as_ref().map(|it| it.contain(&self.start)).transpose()?;
            let start = in_image.as_ref().unwrap_or(&self.start);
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
        let ended = |exit| json!(ProcessEnd { was_running, exit });
        match order {
            ProcessOrder::Kill => Ok(ended(process.kill().await?)),
            ProcessOrder::PowerOff => Ok(ended(self.power_off().await?)),
            ProcessOrder::Terminate => Ok(ended(process.stop(signal, STOP_TIMEOUT).await?)),
            ProcessOrder::Reset(selected, stall) => {
                evidence_unless_exited(process.reset_connections(&selected, stall).await, process)
            }
            ProcessOrder::Pause => evidence_unless_exited(process.pause().await, process),
            _ => evidence_unless_exited(process.resume().await, process),
        }
    }

    /// Whether it shares a host name with other nodes, and has had no traffic.
    pub fn is_idle_replica(&mut self) -> Result<bool> {
        self.rootfs.as_mut().map_or(Ok(false), Rootfs::is_idle_replica)
    }

    /// Returns how to put `file` on its disk, if that is on a mount that several nodes write.
    pub(crate) fn remedy_for(&self, file: &str) -> Option<String> {
        self.rootfs.as_ref()?.remedy_for(file.as_ref())
    }

    /// Whether its stop signal is SIGKILL.
    pub(crate) fn stops_by_kill(&self) -> bool {
        self.stop_signal == Signal::SIGKILL
    }

    /// Returns how the last process ended, or `None` if it runs or none was started.
    pub(super) fn exit(&mut self) -> Result<Option<ExitEvidence>> {
        let Some(process) = &mut self.process else { return Ok(None) };
        process.is_running()?;
        Ok(process.exit())
    }

    /// Returns the id of the running process, and how long it has waited for a CPU.
    pub(super) fn waited(&self) -> Option<(i32, Duration)> {
        let process = self.process.as_ref().filter(|process| process.exit().is_none())?;
        Some((process.pid(), process.waited().ok()?))
    }

    /// Kills the process without waiting for its end.
    pub(super) fn abandon(&mut self) {
        self.process = None;
        private_tmp::remove_links(&self.home);
    }

    fn process(&mut self) -> Result<&mut NodeProcess> {
        self.process.as_mut().with_context(|| format!("node {} was never started", self.name))
    }
}

/// Returns the evidence of an operation, or `null` if it failed because the process has ended.
fn evidence_unless_exited(
    evidence: Result<impl Serialize, impl Into<anyhow::Error>>,
    process: &mut NodeProcess,
) -> Result<Value> {
    match evidence {
        Err(_) if !process.is_running()? => Ok(Value::Null),
        evidence => Ok(json!(evidence.map_err(Into::into)?)),
    }
}

/// Returns the `schism` that this process runs.
pub(super) fn own_program() -> Result<PathBuf> {
    std::env::current_exe().context("failed to find the schism binary")
}
