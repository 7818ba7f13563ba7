//! What the generator records during one step of a benchmark. Its size does not depend on the number of operations.

use std::ops::Range;
use std::time::Duration;

use super::Troubles;
use crate::latency::percentiles::Latencies;

/// The measurements of one step, without its warm-up.
#[derive(Clone, Debug, Default)]
pub struct Recording {
    /// Operations a second that were asked for. `None`: a closed loop.
    pub asked_per_second: Option<u32>,
    /// How long was measured.
    pub duration: Duration,
    /// Operations that were answered within that time, whenever they were due.
    pub completed: u64,
    /// Names of the kinds of operations.
    pub kinds: Vec<&'static str>,
    /// Latencies by the interval in which operations were due.
    pub intervals: Vec<Interval>,
    /// Times from sending to the answer.
    pub service_times: Latencies,
    /// Operations that did not go as they should.
    pub troubles: Troubles,
    /// Share of the time in which the generator's thread used a processor.
    pub generator_busy: f64,
    /// Whether a limit on latencies or errors was missed.
    pub missed_threshold: bool,
}

/// A part of a step.
#[derive(Clone, Debug)]
pub struct Interval {
    /// Its time since the benchmark began.
    pub span: Range<Duration>,
    /// Latencies of answered operations, in the order of [`Recording::kinds`].
    pub latencies: Vec<Latencies>,
}

impl Recording {
    /// Returns the number of operations that were due.
    pub fn due(&self) -> u64 {
        self.service_times.count() + self.troubles.failed + self.troubles.shed
    }

    /// Returns the latencies of all answered operations.
    pub fn latencies(&self) -> Latencies {
        self.intervals.iter().flat_map(|interval| &interval.latencies).sum()
    }

    /// Returns the latencies of each kind of which an operation was answered.
    pub(super) fn by_kind(&self) -> impl Iterator<Item = (&str, Latencies)> {
        let of =
            |kind: usize| self.intervals.iter().map(|it| &it.latencies[kind]).sum::<Latencies>();
        self.kinds.iter().copied().zip((0..).map(of)).filter(|(_, it)| it.count() > 0)
    }

    /// Returns the lines of `latency.hlog`, if this is the step with this number.
    pub(super) fn log_lines(
        &self,
        number: u32,
    ) -> impl Iterator<Item = (Range<Duration>, String, Latencies)> {
        self.intervals.iter().flat_map(move |Interval { span, latencies }| {
            let whole =
                [String::new(), format!("step-{number}")].map(|tag| (tag, latencies.iter().sum()));
            let kinds =
                self.kinds.iter().map(|&kind| kind.to_owned()).zip(latencies.iter().cloned());
            let lines = whole.into_iter().chain(kinds).filter(|(_, it)| it.count() > 0);
            lines.map(|(tag, latencies)| (span.clone(), tag, latencies))
        })
    }
}
