//! The load during a join: `schism bench` in an open loop, with one step for each second.
//!
//! The steps divide the latencies among the phases of the join. A step waits for its last reply, so a stall that
//! outlasts it shows in the maximum, but delays fewer requests than it would for real clients.

use anyhow::Result;
use hdrhistogram::Histogram;

use super::arguments::Arguments;
use super::joining::DEADLINE;
use crate::commands::bench::{BenchRun, Measurement};
use crate::commands::local_cluster::LocalCluster;

/// Starts the load, with more steps than a join can take.
pub(crate) fn start(cluster: &LocalCluster, arguments: &Arguments) -> Result<BenchRun> {
    let steps = arguments.before_seconds + 2 * DEADLINE.as_secs() as usize;
    cluster.bench(&format!(
        "{} --skip-load --seed {} --mix a --connections 16 --warm-up 0s --duration 1s --rates {}",
        arguments.record_options(),
        arguments.seed,
        vec![arguments.rate.to_string(); steps].join(",")
    ))
}

/// The requests of one phase.
pub(crate) struct Latencies {
    nanos: Histogram<u64>,
    /// The number of requests that failed or were shed.
    pub(crate) failed: u64,
    pub(crate) first_error: Option<String>,
}

impl Latencies {
    pub(crate) fn of(steps: &[Measurement]) -> Result<Latencies> {
        let mut sum = Latencies { nanos: Histogram::new(3)?, failed: 0, first_error: None };
        for Measurement { step, latencies } in steps {
            sum.nanos.add(latencies)?;
            sum.failed += step.troubles.failed + step.troubles.shed;
            sum.first_error = sum.first_error.or_else(|| step.troubles.first_error.clone());
        }
        Ok(sum)
    }

    pub(crate) fn answered(&self) -> u64 {
        self.nanos.len()
    }

    /// Returns a quantile in milliseconds.
    pub(crate) fn millis(&self, quantile: f64) -> f64 {
        self.nanos.value_at_quantile(quantile) as f64 / 1e6
    }
}
