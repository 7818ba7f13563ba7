//! Cuts and restores the power of a node. What its disk loses is a separate request.

use std::time::Duration;

use anyhow::{Context, Result};
use sandbox::disk::Orders;
use sandbox::network::silence::Silence;
use sandbox::process::ExitEvidence;

use super::Instance;

/// How long a mounted disk completes no fsync before its server is killed in a power loss. Without
/// this, few power losses would hit an fsync on a fast disk.
const FSYNC_STALL: Duration = Duration::from_millis(20);

impl Instance {
    /// Kills the process. One that has ended by itself is not silenced, because no fault would start it again.
    pub(super) async fn power_off(&mut self) -> Result<ExitEvidence> {
        let is_running = self.process()?.is_running()?;
        let silence = self.silence.as_deref().filter(|_| is_running);
        let (Some(disk), Some(process)) = (self.data.mounted(), &mut self.process) else {
            begin_silence(silence, &self.name)?;
            return Ok(self.process()?.kill().await?);
        };
        let outage = disk.stall();
        // Replies still leave, such as the acknowledgement of a write whose fsync is stalled.
        tokio::time::sleep(FSYNC_STALL).await;
        begin_silence(silence, &self.name)?;
        process.killer().kill_each().with_context(|| format!("failed to kill {}", self.name))?;
        outage.cut();
        Ok(process.kill().await?)
    }

    /// Silences a node whose process has ended until its next start. Returns why its connections remain, if they do.
    pub(super) fn discard_connections(&self) -> Result<Option<String>> {
        let Some(silence) = self.silence.as_deref() else { return Ok(None) };
        begin_silence(Some(silence), &self.name)?;
        Ok(silence.discard_connections().err().map(|error| error.to_string()))
    }

    /// Returns whether the node will stop at its crash point, which it need not if it cannot be silenced.
    pub(super) fn set_stop_at_point(&self, stops: bool) -> Result<bool> {
        let (Some(orders), Some(_)) = (&self.orders, &self.silence) else { return Ok(false) };
        Orders::set_stop_at_point(orders, stops)
            .with_context(|| format!("failed to configure the crash point of {}", self.name))?;
        Ok(stops)
    }

    pub(super) fn power_on(&self) -> Result<()> {
        let result = self.silence.as_deref().map_or(Ok(()), Silence::end);
        result.with_context(|| format!("failed to reconnect {} after a power loss", self.name))
    }
}

fn begin_silence(silence: Option<&Silence>, node: &str) -> Result<()> {
    let result = silence.map_or(Ok(()), Silence::begin);
    result.with_context(|| format!("failed to silence {node} for a power loss"))
}
