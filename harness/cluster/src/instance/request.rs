//! Synchronous operations on a node's files, clock, disk and start command. They execute on the node's machine, which
//! may be a remote host, so requests and replies are serializable. Some requests use the node's `Footprint`, the record
//! of which files the server writes. It reveals data outside the data directory, which disk faults would miss.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result};
use plan::fault::{Breakpoint, CorruptionMode, FilePattern};
use plan::seed::Seed;
use sandbox::disk::recording::Model;
use sandbox::disk::{DiskFaultCounts, DiskFaultSettings, Observer, count_entries};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use workloads::antithesis::AssertionLog;

use super::clock::ClockRequest;
use super::setup::ensure_installed;
use super::{Instance, evidence_unless_exited, schism_binary};

/// An operation on a node. The reply is `()` unless the variant says what it returns.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum MachineRequest {
    /// Writes a file into the node's directory.
    Write { file: String, text: String },
    /// Returns the text of a file in the node's directory, or `None` if there is none.
    Read { file: String },
    /// Returns the assertions that the server has reported through the Antithesis SDK, or `None` for the bundled store.
    Assertions,
    /// Sets the executable for the next start. `None` means the running `schism` binary.
    SetProgram(Option<String>),
    /// Sets the next start's command, and adds to its environment. Fails unless the executable `program` is installed.
    SetCommand {
        command: Vec<String>,
        environment: BTreeMap<String, String>,
        program: Option<String>,
    },
    /// Adds environment variables for the next start.
    Export(BTreeMap<String, String>),
    /// Returns the executable paths of the node's processes.
    Executables,
    /// Returns whether `DenyFiles` is in effect.
    LacksFiles,
    /// Lowers the file descriptor limit, so that opens fail. Returns `FilesEvidence`, or `None` if the process exited.
    DenyFiles,
    /// Undoes `DenyFiles`. Returns whether the process still runs.
    AllowFiles,
    /// Changes or inspects the wall clock.
    Clock(ClockRequest),
    /// Configures disk faults: sets which file operations fail from now on.
    OrderDisk(DiskFaultSettings),
    /// Returns how many file operations the disk faults have affected since the start of the run.
    Hits,
    /// Returns the number of matching file operations since the first request with this pattern.
    CountFileOperations(FilePattern),
    /// Lists the distinct kinds of file operation that the node has made. Returns `None` if its disk is not on FUSE.
    FileShapes,
    /// Returns the bytes written and the files replaced so far, or `None` if the node's disk is not on FUSE.
    CountWrites,
    /// Kills the node at a file operation that matches `breakpoint`. With `cuts_power`, peers get no FIN or RST.
    /// `fault` is the number of the fault that sets the breakpoint, and identifies it for the later removal.
    Arm { fault: u64, breakpoint: Breakpoint, cuts_power: bool },
    /// Sets whether the node pauses, instead of dying, at an injected crash. Returns whether it will pause.
    StopAtPoint(bool),
    /// Drops a killed node's connections without a FIN or RST, as a power loss does. Returns an error text or `None`.
    DiscardConnections,
    /// Removes the breakpoint of `fault`. With `only_if_hit`, it stays unless the node has reached it. Returns its
    /// `Trace` (the file operations that matched it), or `None` if nothing was removed.
    Disarm { fault: u64, only_if_hit: bool },
    /// Marks all writes so far as durable, so that a simulated power loss keeps them.
    Settle,
    /// Deletes all data. Returns its size.
    Erase,
    /// Copies the data directory for a later `RollBackDisk`. Returns the size of the copy.
    CopyDisk,
    /// Replaces the data with the copy from `CopyDisk`. Returns the number of files that had changed.
    RollBackDisk,
    /// Simulates a power loss: keeps only a random part of the unsynced writes. `stream` names the sequence of
    /// random numbers to derive from `seed`. With `append_holes`, any sector of appended data can be lost on its own.
    /// Returns a `LossReport` of what was lost, and a list of what the simulation could not model.
    LosePower { seed: Seed, stream: String, append_holes: bool },
    /// Replaces the data with crash state number n: one of the disk contents that a crash during the recorded writes
    /// can leave under the file system `Model`. Returns `RestoredState`.
    RestoreCrashState(Model, usize),
    /// Copies the data directory before a corruption.
    SaveBackup,
    /// Restores the copy from `SaveBackup`. Returns whether there was one.
    RestoreBackup,
    /// Tells the `Footprint` that the server has finished starting.
    MarkReady,
    /// Records which files the server writes, to see whether its next start reads them back.
    SurveyFiles,
    /// Returns a [`DataLocation`](super::DataLocation): whether the server keeps its data in its data directory.
    LocateData,
    /// Sends the stop signal.
    BeginShutdown,
    /// Advances the shutdown after `BeginShutdown`. Returns the exit status, or `None` while the process runs.
    PollShutdown,
    /// Corrupts a random file matching `files`, and deletes the copy from `CopyDisk`. Returns the change, if any.
    Corrupt { files: String, mode: CorruptionMode, seed: Seed, stream: String },
    /// Returns the number of entries in the data directory.
    CountOnDisk,
    /// Unmounts the FUSE disk, and leaves its files in the data directory.
    Unmount,
}

impl Instance {
    pub(crate) fn handle_request(&mut self, request: MachineRequest) -> Result<Value> {
        Ok(match request {
            MachineRequest::Write { file, text } => {
                self.footprint.ignore(&file);
                json!(self.data.write_in_node_directory(&file, &text)?)
            }
            MachineRequest::Read { file } => {
                json!(std::fs::read_to_string(self.directory.join(file)).ok())
            }
            MachineRequest::Assertions => {
                json!(self.assertions.as_ref().map(AssertionLog::read).transpose()?)
            }
            MachineRequest::SetProgram(program) => {
                self.start_options.program =
                    program.map_or_else(schism_binary, |path| Ok(path.into()))?;
                Value::Null
            }
            MachineRequest::SetCommand { command, environment, program } => {
                let (first, arguments) =
                    command.split_first().context("the command has no program")?;
                for program in program.iter().chain([first]) {
                    let remedy = "Check `program` of the fault `restart`";
                    ensure_installed(Path::new(program), self.rootfs.as_ref(), remedy)?;
                }
                (self.start_options.program, self.start_options.arguments) =
                    (first.into(), arguments.to_vec());
                self.start_options.environment.extend(environment);
                Value::Null
            }
            MachineRequest::Export(variables) => {
                json!(self.start_options.environment.extend(variables))
            }
            MachineRequest::Executables => json!(self.process()?.executables()),
            MachineRequest::LacksFiles => json!(self.process()?.lacks_files()),
            MachineRequest::DenyFiles => {
                let process = self.process()?;
                evidence_unless_exited(process.exhaust_descriptors(), process)?
            }
            MachineRequest::AllowFiles => {
                let process = self.process()?;
                let restored = process.restore_descriptors().map(|()| true);
                json!(!evidence_unless_exited(restored, process)?.is_null())
            }
            MachineRequest::Clock(request) => self
                .handle_clock_request(&request)
                .with_context(|| format!("failed to control the clock of {}", self.name))?,
            MachineRequest::OrderDisk(config) => json!(self.set_disk_faults(&config)?),
            MachineRequest::MarkReady => json!(self.footprint.mark_ready()),
            MachineRequest::SurveyFiles => json!(self.record_written_files()),
            MachineRequest::LocateData => json!(self.footprint.locate(&self.data)),
            MachineRequest::BeginShutdown => {
                let (signal, port) = (self.stop_signal, self.port);
                self.shutdown = self.process()?.begin_shutdown(signal, port)?;
                Value::Null
            }
            MachineRequest::PollShutdown => {
                let exit = self.exit_status()?;
                let finished = self.shutdown.take_if(|_| exit.is_some());
                if let Some(shutdown) = &mut self.shutdown {
                    shutdown.advance();
                }
                json!(finished.and_then(|it| it.exit).or(exit))
            }
            MachineRequest::Hits => json!(self.disk_fault_counts()?),
            MachineRequest::CountFileOperations(pattern) => json!(self.observer()?.count(pattern)?),
            MachineRequest::FileShapes => json!(self.observer().ok().map(Observer::shapes)),
            MachineRequest::CountWrites => json!(self.observer().ok().map(Observer::writes)),
            MachineRequest::Arm { fault, breakpoint, cuts_power } => {
                let blocker = self.packet_blocker.clone().filter(|_| cuts_power);
                json!(self.observer()?.arm_with(fault, breakpoint, blocker)?)
            }
            MachineRequest::StopAtPoint(stops) => json!(self.set_pause_at_crash_point(stops)?),
            MachineRequest::DiscardConnections => json!(self.discard_connections()?),
            MachineRequest::Disarm { fault, only_if_hit } => {
                json!(self.observer()?.disarm(fault, only_if_hit))
            }
            MachineRequest::RestoreCrashState(model, number) => {
                json!(self.data.restore_crash_state(model, number)?)
            }
            MachineRequest::SaveBackup => json!(self.data.save_backup()?),
            MachineRequest::RestoreBackup => json!(self.data.restore_backup()?),
            MachineRequest::Settle => json!(self.data.settle()?),
            MachineRequest::Erase => {
                self.is_disk_new = true;
                json!(self.data.erase()?)
            }
            MachineRequest::CopyDisk => json!(self.data.save_copy()?),
            MachineRequest::RollBackDisk => json!(self.data.roll_back()?),
            MachineRequest::LosePower { seed, stream, append_holes } => {
                json!(self.data.lose_power(append_holes, &mut seed.stream(&stream))?)
            }
            MachineRequest::Corrupt { files, mode, seed, stream } => {
                json!(self.data.corrupt(&files, mode, &mut seed.stream(&stream))?)
            }
            MachineRequest::CountOnDisk => {
                json!(count_entries(self.data.path()).context("failed to read the data directory")?)
            }
            MachineRequest::Unmount => json!(self.data.unmount()?),
        })
    }

    fn set_disk_faults(&self, config: &DiskFaultSettings) -> Result<()> {
        let directory = self.fault_dir.as_deref();
        let directory = directory
            .context("the plan has no disk faults, so the node runs without the fault layer")?;
        let result = config.write_to(directory);
        result.with_context(|| format!("failed to configure disk faults for {}", self.name))
    }

    fn observer(&self) -> Result<&Observer> {
        let observer = self.data.mounted().map(|disk| &*disk.observer);
        observer.with_context(|| format!("the data directory of {} is not on FUSE", self.name))
    }

    fn disk_fault_counts(&self) -> Result<DiskFaultCounts> {
        let Some(fault_dir) = &self.fault_dir else { return Ok(DiskFaultCounts::default()) };
        let mut hits = DiskFaultCounts::read(fault_dir).with_context(|| {
            format!("failed to read the disk fault counters in {}", fault_dir.display())
        })?;
        hits.crashes += self.data.mounted().map_or(0, |disk| disk.observer.kills());
        Ok(hits)
    }

    /// Records which files a running external server writes, before a disk fault.
    fn record_written_files(&mut self) {
        let process = self.process.as_ref().filter(|it| it.exit().is_none());
        let processes = process.and_then(|it| it.processes().ok()).unwrap_or_default();
        self.footprint.survey(&self.data, &processes);
    }
}
