//! Simulates a power loss for a node's process and network; `MachineRequest::LosePower` then discards unsynced writes.
//! To *silence* a node is to drop all its packets, so that peers see no FIN or RST, as if it were switched off.

use std::time::Duration;

use anyhow::{Context, Result};
use sandbox::disk::DiskFaultSettings;
use sandbox::network::silence::PacketBlocker;
use sandbox::process::ExitEvidence;

use super::Instance;

/// How long fsyncs are blocked before the kill. On a fast disk, a power loss would otherwise rarely interrupt one.
const FSYNC_STALL: Duration = Duration::from_millis(20);

impl Instance {
    /// Silences and kills the node. A node that has already exited is not silenced, as no restart would reconnect it.
    pub(super) async fn power_off(&mut self) -> Result<ExitEvidence> {
        let is_running = self.process()?.is_running()?;
        let blocker = self.packet_blocker.as_deref().filter(|_| is_running);
        let (Some(disk), Some(process)) = (self.data.mounted(), &mut self.process) else {
            begin_silence(blocker, &self.name)?;
            return Ok(self.process()?.kill().await?);
        };
        // The data is on the fault-injecting disk. Block all fsyncs now; `outage.cut()` makes them fail after the kill.
        let outage = disk.stall();
        // The network still works, so a server that acknowledges a write before its fsync completes is caught.
        tokio::time::sleep(FSYNC_STALL).await;
        begin_silence(blocker, &self.name)?;
        process.killer().kill_each().with_context(|| format!("failed to kill {}", self.name))?;
        outage.cut();
        Ok(process.kill().await?)
    }

    /// Silences a killed node until its next start, and destroys its sockets. Returns `Some(error)` if any remain.
    pub(super) fn discard_connections(&self) -> Result<Option<String>> {
        let Some(blocker) = self.packet_blocker.as_deref() else { return Ok(None) };
        begin_silence(Some(blocker), &self.name)?;
        Ok(blocker.discard_connections().err().map(|error| error.to_string()))
    }

    /// A node with a *crash point* kills itself at a chosen file operation. `should_pause` makes it pause there
    /// instead, so that the harness can silence it before the kill. Returns whether it will pause.
    pub(super) fn set_pause_at_crash_point(&self, should_pause: bool) -> Result<bool> {
        let (Some(control_dir), Some(_)) = (&self.fault_dir, &self.packet_blocker) else {
            return Ok(false);
        };
        DiskFaultSettings::set_stop_at_point(control_dir, should_pause)
            .with_context(|| format!("failed to configure the crash point of {}", self.name))?;
        Ok(should_pause)
    }

    pub(super) fn power_on(&self) -> Result<()> {
        let result = self.packet_blocker.as_deref().map_or(Ok(()), PacketBlocker::end);
        result.with_context(|| format!("failed to reconnect {} after a power loss", self.name))
    }
}

fn begin_silence(blocker: Option<&PacketBlocker>, node: &str) -> Result<()> {
    let result = blocker.map_or(Ok(()), PacketBlocker::begin);
    result.with_context(|| format!("failed to silence {node} for a power loss"))
}
