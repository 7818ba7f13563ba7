//! Simulates a power loss for a node's process and network; `MachineRequest::LosePower` then discards unsynced writes.
//! To *silence* a node is to drop all its packets, so that peers see no FIN or RST, as if it were switched off.

use std::time::Duration;

use anyhow::{Context, Result};
use sandbox::disk::DiskFaultSettings;
use sandbox::network::silence::Silence;
use sandbox::process::ExitEvidence;

use super::Instance;

/// How long fsyncs are blocked before the kill. Otherwise few power losses would interrupt an fsync on a fast disk.
const FSYNC_STALL: Duration = Duration::from_millis(20);

impl Instance {
    /// Silences and kills the process. An exited process is not silenced, because no restart would undo that.
    pub(super) async fn power_off(&mut self) -> Result<ExitEvidence> {
        let is_running = self.process()?.is_running()?;
        let silence = self.packet_blocker.as_deref().filter(|_| is_running);
        let (Some(disk), Some(process)) = (self.data.mounted(), &mut self.process) else {
            begin_silence(silence, &self.name)?;
            return Ok(self.process()?.kill().await?);
        };
        // No fsync completes from here on. `outage.cut()` fails the blocked ones after the kill.
        let outage = disk.stall();
        // The network still works, so a server that acknowledges a write before its fsync completes is caught.
        tokio::time::sleep(FSYNC_STALL).await;
        begin_silence(silence, &self.name)?;
        process.killer().kill_each().with_context(|| format!("failed to kill {}", self.name))?;
        outage.cut();
        Ok(process.kill().await?)
    }

    /// Silences a killed node until its next start, and destroys its sockets. Returns the error text if they remain.
    pub(super) fn discard_connections(&self) -> Result<Option<String>> {
        let Some(silence) = self.packet_blocker.as_deref() else { return Ok(None) };
        begin_silence(Some(silence), &self.name)?;
        Ok(silence.discard_connections().err().map(|error| error.to_string()))
    }

    /// Makes the node pause at its injected crash point instead of killing itself, so that it can be silenced first.
    /// Returns whether it will pause, which requires that it can be silenced.
    pub(super) fn set_pause_at_crash_point(&self, stops: bool) -> Result<bool> {
        let (Some(dir), Some(_)) = (&self.fault_dir, &self.packet_blocker) else {
            return Ok(false);
        };
        DiskFaultSettings::set_stop_at_point(dir, stops)
            .with_context(|| format!("failed to configure the crash point of {}", self.name))?;
        Ok(stops)
    }

    pub(super) fn power_on(&self) -> Result<()> {
        let result = self.packet_blocker.as_deref().map_or(Ok(()), Silence::end);
        result.with_context(|| format!("failed to reconnect {} after a power loss", self.name))
    }
}

fn begin_silence(silence: Option<&Silence>, node: &str) -> Result<()> {
    let result = silence.map_or(Ok(()), Silence::begin);
    result.with_context(|| format!("failed to silence {node} for a power loss"))
}
