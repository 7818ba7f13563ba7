//! Writes the initial records before a benchmark is measured, as fast as the server accepts them.

use std::time::Duration;

use anyhow::{Result, ensure};
use tokio::time::Instant;
use workloads::bench::{Operations, Response};

use super::connection::{InFlight, OperationSource};

/// Loading fails if no record is stored for this many request timeouts.
const STALL_TIMEOUTS_MAX: u32 = 3;
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// Hands the initial writes to the benchmark's connections, and prints progress through `report`.
pub(super) struct Loading<'o> {
    operations: &'o mut Operations,
    stall_limit: Duration,
    last_stored: Instant,
    last_error: String,
    report: fn(&str),
    next_report: Instant,
}

impl Loading<'_> {
    pub(super) fn new(
        operations: &mut Operations,
        request_timeout: Duration,
        report: fn(&str),
    ) -> Loading<'_> {
        let now = Instant::now();
        let stall_limit = request_timeout.max(Duration::from_secs(1)) * STALL_TIMEOUTS_MAX;
        let last_error = "no connection".to_owned();
        Loading { operations, stall_limit, last_stored: now, last_error, report, next_report: now }
    }

    pub(super) fn finish(self) -> Result<()> {
        let left = self.operations.unloaded();
        ensure!(left == 0, "failed to load {left} records: {}", self.last_error);
        Ok(())
    }
}

impl OperationSource for Loading<'_> {
    fn next_operation(&mut self, node: usize, now: Instant, _: Instant) -> Option<InFlight> {
        let operation = if self.is_over(now) { None } else { self.operations.load() };
        Some(InFlight { operation: operation?, node, scheduled_at: now, sent_at: now })
    }

    fn complete(&mut self, in_flight: InFlight, response: Response, now: Instant) {
        self.operations.complete(in_flight.operation, response == Response::Done);
        match response {
            Response::Done => self.last_stored = now,
            Response::Missing | Response::Mismatch => {
                "a write was answered with nil".clone_into(&mut self.last_error);
            }
            Response::Failed(error) => self.last_error = error,
        }
    }

    fn tick(&mut self, now: Instant) {
        if now >= self.next_report {
            self.next_report = now + PROGRESS_INTERVAL;
            (self.report)(&format!("load    {} records to go", self.operations.unloaded()));
        }
    }

    fn is_over(&self, now: Instant) -> bool {
        self.operations.unloaded() == 0 || now - self.last_stored > self.stall_limit
    }
}
