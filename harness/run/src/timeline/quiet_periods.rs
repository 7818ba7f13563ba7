//! Grants *quiet periods*, in which no fault is active. Tests written for the Antithesis platform consist of programs,
//! called *test commands*. One requests a quiet period by running `$ANTITHESIS_STOP_FAULTS`. That heals all faults, and
//! cancels those planned for the period. A test that asks constantly would never see a fault. So the first injection
//! of each *entry* in the suite's `faults` is only postponed. No test command starts until that injection begins.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use itertools::Itertools as _;
use plan::schedule::PlannedFault;
use tokio::time::Instant;
use workloads::Workload;
use workloads::test_template::{QuietRequest, QuietRequests};

/// A request waits until a new fault has lasted this long, so that the fault can take effect before it is healed.
const FAULT_LENGTH_MIN: Duration = Duration::from_secs(1);
/// The first fault of an entry is postponed by at most this long. If it would have to wait longer, it is cancelled.
const POSTPONEMENT_MAX: Duration = Duration::from_mins(2);

/// The quiet periods of a run. Dropping this releases all test commands that wait for one.
pub(crate) struct QuietPeriods {
    workloads: Vec<Arc<dyn Workload>>,
    quiet_until: Instant,
    no_grant_before: Instant, // The earliest time at which the next quiet period may begin.
    /// The indexes of the entries in the suite's `faults` (`PlannedFault::spec`) that have injected a fault.
    begun_entries: BTreeSet<usize>,
}

impl QuietPeriods {
    pub(crate) fn listen(workloads: &[Arc<dyn Workload>]) -> Result<QuietPeriods> {
        let now = Instant::now();
        let periods = QuietPeriods {
            workloads: workloads.to_vec(),
            quiet_until: now,
            no_grant_before: now,
            begun_entries: BTreeSet::new(),
        };
        let result = periods.request_queues().try_for_each(|queue| queue.set_listening(true));
        result.context("failed to create the program for ANTITHESIS_STOP_FAULTS")?;
        Ok(periods)
    }

    fn request_queues(&self) -> impl Iterator<Item = &QuietRequests> {
        self.workloads.iter().filter_map(|workload| workload.hooks()?.quiet_requests())
    }

    fn pending(&self) -> Result<Vec<QuietRequest>> {
        let requests = self.request_queues().map(QuietRequests::pending).flatten_ok().try_collect();
        requests.context("failed to read the requests of ANTITHESIS_STOP_FAULTS")
    }

    /// Whether a request is waiting, so that the caller should heal all faults and call [`QuietPeriods::grant`].
    pub(crate) fn is_requested(&self) -> Result<bool> {
        Ok(Instant::now() >= self.no_grant_before && !self.pending()?.is_empty())
    }

    /// Begins or extends a quiet period. *Requires* that no fault is active.
    pub(crate) fn grant(&mut self) -> Result<()> {
        for request in self.pending()? {
            self.quiet_until = self.quiet_until.max(Instant::now() + request.length);
            request.grant().context("failed to answer ANTITHESIS_STOP_FAULTS")?;
        }
        Ok(())
    }

    /// Returns whether `fault`, already late by `overdue`, must wait for the period to end. If so, keeps new test
    /// commands from starting.
    pub(crate) fn postpones(&self, fault: &PlannedFault, overdue: Duration) -> bool {
        let remaining = self.quiet_until.saturating_duration_since(Instant::now());
        let waits = !remaining.is_zero()
            && overdue + remaining < POSTPONEMENT_MAX
            && !self.begun_entries.contains(&fault.spec);
        self.request_queues().for_each(|queue| queue.hold_commands(waits));
        waits
    }

    /// Returns whether `fault` may begin now. If so, delays the next quiet period so that it can take effect.
    pub(crate) fn admit(&mut self, fault: &PlannedFault) -> Result<bool> {
        let now = Instant::now();
        if now < self.quiet_until {
            return Ok(false);
        }
        // Only an entry's first fault may overtake a waiting request, or frequent faults would starve the request.
        if self.begun_entries.insert(fault.spec) || self.pending()?.is_empty() {
            self.no_grant_before =
                self.no_grant_before.max(now + fault.lasting.min(FAULT_LENGTH_MIN));
            return Ok(true);
        }
        Ok(false)
    }
}

impl Drop for QuietPeriods {
    fn drop(&mut self) {
        for queue in self.request_queues() {
            queue.hold_commands(false);
            // If this fails, a waiting command ends by its timeout.
            let _ = queue.set_listening(false);
        }
    }
}
