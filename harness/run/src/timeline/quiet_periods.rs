//! Grants quiet periods: pauses in the faults, which Antithesis test commands request with `$ANTITHESIS_STOP_FAULTS`. A
//! request heals all faults, and cancels those planned within its period. A test that asks all the time would then meet
//! no fault. So the first fault of each entry in the suite's `faults` is postponed until the period ends instead, and
//! no further test command starts until then.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use itertools::Itertools as _;
use plan::schedule::PlannedFault;
use tokio::time::Instant;
use workloads::Workload;
use workloads::test_template::{QuietRequest, QuietRequests};

/// How long a fault may last before a request heals it, so that it can take effect.
const FAULT_LENGTH_MIN: Duration = Duration::from_secs(1);
/// How long the first fault of an entry waits for a quiet period to end, before it is cancelled too.
const WAIT_MAX: Duration = Duration::from_mins(2);

/// The quiet periods of a run. Dropping this releases all test commands that wait for one.
pub(crate) struct QuietPeriods {
    workloads: Vec<Arc<dyn Workload>>,
    quiet_until: Instant,
    /// Before this time no request is granted.
    no_grant_before: Instant,
    /// The indexes of the entries in the suite's `faults` that have injected a fault.
    begun_entries: BTreeSet<usize>,
}

impl QuietPeriods {
    pub(crate) fn listen(workloads: &[Arc<dyn Workload>]) -> Result<QuietPeriods> {
        let (workloads, now, begun) = (workloads.to_vec(), Instant::now(), BTreeSet::new());
        let periods = QuietPeriods {
            workloads,
            quiet_until: now,
            no_grant_before: now,
            begun_entries: begun,
        };
        let result = periods.channels().try_for_each(|channel| channel.set_listening(true));
        result.context("failed to create the program for ANTITHESIS_STOP_FAULTS")?;
        Ok(periods)
    }

    fn channels(&self) -> impl Iterator<Item = &QuietRequests> {
        self.workloads.iter().filter_map(|workload| workload.hooks()?.quiet_requests())
    }

    fn pending(&self) -> Result<Vec<QuietRequest>> {
        let requests = self.channels().map(QuietRequests::pending).flatten_ok().try_collect();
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

    /// Whether `fault`, planned for `waited` ago, should wait for the period to end. If so, holds back test commands.
    pub(crate) fn postpones(&self, fault: &PlannedFault, waited: Duration) -> bool {
        let left = self.quiet_until.saturating_duration_since(Instant::now());
        let waits = !left.is_zero()
            && waited + left < WAIT_MAX
            && !self.begun_entries.contains(&fault.spec);
        self.channels().for_each(|channel| channel.hold_commands(waits));
        waits
    }

    /// Returns whether `fault` may begin now.
    pub(crate) fn admit(&mut self, fault: &PlannedFault) -> Result<bool> {
        let now = Instant::now();
        if now < self.quiet_until {
            return Ok(false);
        }
        // Frequent faults must not keep a request waiting for ever.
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
        for channel in self.channels() {
            channel.hold_commands(false);
            // If this fails, a waiting command ends by its timeout.
            let _ = channel.set_listening(false);
        }
    }
}
