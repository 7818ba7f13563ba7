//! A running QEMU, and the requests of its guest.

mod channel;
pub(crate) mod initramfs;
mod kernel;
mod qemu;

use std::fs::File;
use std::io::{Seek, Write};
use std::path::Path;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Error, Result, anyhow, ensure};
use rustix::fs::{MemfdFlags, memfd_create};
use sandbox::isolation::fork_setup;

use self::channel::{Channel, WAIT_INTERVAL};
pub(crate) use self::kernel::Kernel;
use self::qemu::Devices;
pub(crate) use self::qemu::Qemu;
use crate::Console;
use crate::files::Files;
use crate::format::Boot;
use crate::gdb::Debugger;
use crate::protocol::{Frame, Memory};

/// Overrides [`HANG_TIMEOUT_SECONDS`].
const HANG_VARIABLE: &str = "SCHISM_GUEST_TIMEOUT";
/// A working guest is silent longest while it boots.
const HANG_TIMEOUT_SECONDS: u64 = 300;
const LOG_LINES: usize = 6;

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Mode<'a> {
    Record,
    Replay,
    /// A replay that waits for a debugger, on a socket in this directory.
    Debug(&'a Path),
}

/// QEMU is killed when this is dropped, and when the thread that started it ends.
pub(crate) struct Machine {
    process: Child,
    channel: Channel,
    /// The messages of QEMU and of the kernel.
    log: File,
    debugger: Option<Debugger>,
    is_recording: bool,
    booting_since: Option<Instant>,
    hang_timeout: Duration,
}

impl Machine {
    pub(crate) fn start(
        qemu: &Qemu,
        boot: &Boot,
        files: &Files,
        execution: &File,
        mode: Mode<'_>,
    ) -> Result<Machine> {
        let seconds =
            std::env::var(HANG_VARIABLE).map_or(Ok(HANG_TIMEOUT_SECONDS), |it| it.parse());
        let seconds =
            seconds.with_context(|| format!("{HANG_VARIABLE} must be a number of seconds"))?;
        let (channel, doorbell) = Channel::create()?;
        let log = memory_file(&[])?;
        let devices = Devices {
            kernel: &memory_file(&files.read(&boot.kernel, 0, u64::MAX)?)?,
            initramfs: &memory_file(&initramfs::pack(boot, files)?)?,
            memory: &channel.memory,
            doorbell: &doorbell,
            execution,
        };
        let mut command = qemu.command(boot, &devices, mode)?;
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log.try_clone()?);
        fork_setup::prepare(&mut command, None);
        Ok(Machine {
            process: command.spawn().context("failed to start QEMU")?,
            channel,
            log,
            debugger: None,
            is_recording: mode == Mode::Record,
            booting_since: Some(Instant::now()),
            hang_timeout: Duration::from_secs(seconds),
        })
    }

    /// Lets a machine in [`Mode::Debug`] run to the debugger's stop point.
    pub(crate) fn attach(&mut self, mut debugger: Debugger) -> Result<()> {
        debugger.run_to_stop_point().map_err(|error| self.explain(&format!("{error:#}")))?;
        self.debugger = Some(debugger);
        Ok(())
    }

    /// Waits for the next request. The guest is then blocked until the next call.
    pub(crate) fn receive(&mut self, console: &dyn Console) -> Result<Frame> {
        // Counted in waits, so that the time in which this process is suspended does not count.
        let mut silence = Duration::ZERO;
        while silence < self.hang_timeout {
            // The first signal lets a recording end in order.
            let signals_max = u8::from(self.is_recording && self.booting_since.is_none());
            ensure!(console.signal_count() <= signals_max, "interrupted");
            if let Some(frame) = self.channel.receive()? {
                self.booting_since = None;
                return Ok(frame);
            }
            if let Some(status) = self.process.try_wait()? {
                return Err(self.explain(&format!("QEMU ended before the run ({status})")));
            }
            if let Some(start) = self.booting_since {
                console.status(
                    Duration::from_secs(5),
                    &format!("{:6.1} s  booting", start.elapsed().as_secs_f64()),
                );
            }
            if !self.debugger.as_mut().map_or(Ok(false), |it| it.poll_handover(console))? {
                silence += WAIT_INTERVAL;
            }
        }
        let seconds = silence.as_secs();
        Err(self.explain(&format!(
            "the guest hangs: it has been silent for {seconds} s (see {HANG_VARIABLE})"
        )))
    }

    pub(crate) fn reply(&mut self, message: &str, data: &[u8]) -> Result<()> {
        self.channel.memory.write_frame(message.as_bytes(), data)
    }

    /// Waits until QEMU has completed its log of the execution.
    pub(crate) fn wait_for_shutdown(&mut self) -> Result<()> {
        let start = Instant::now();
        while self.process.try_wait()?.is_none() && start.elapsed() < self.hang_timeout {
            self.channel.receive()?;
        }
        // QEMU only prints a message when it cannot write the log.
        if self.process.try_wait()?.is_some_and(|it| it.success())
            && !self.read_log().contains("replay write error")
        {
            return Ok(());
        }
        Err(self.explain("QEMU failed to complete the recording"))
    }

    /// Returns the cause of `symptom` if the log shows it, and otherwise adds the end of the log.
    fn explain(&mut self, symptom: &str) -> Error {
        let log = self.read_log();
        if log.contains("Out of memory")
            || log.contains("deadlocked on memory")
            || log.contains("unpacking failed")
        {
            return anyhow!(
                "the guest ran out of memory, which also holds its files; raise `record.memory-mb` in the suite"
            );
        }
        let lines: Vec<_> = log.lines().collect();
        // A stack trace follows the reason for a panic.
        let end = lines
            .iter()
            .position(|it| it.contains("Kernel panic"))
            .map_or(lines.len(), |it| it + 1);
        anyhow!([&[symptom], &lines[end.saturating_sub(LOG_LINES)..end]].concat().join("\n  "))
    }

    fn read_log(&self) -> String {
        // The log only explains another error.
        self.log.try_clone().and_then(|it| logs::tail_of(it, 0, 1 << 20)).unwrap_or_default()
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.process.kill().and_then(|()| self.process.wait());
    }
}

/// Returns a file without a name, of which nothing remains after SIGKILL.
fn memory_file(content: &[u8]) -> Result<File> {
    let mut file = File::from(memfd_create("schism", MemfdFlags::CLOEXEC)?);
    file.write_all(content)?;
    file.rewind()?;
    Ok(file)
}
