//! What the generator records during one step of a benchmark. Its size does not depend on the number of operations.

use std::ops::Range;
use std::time::Duration;

use super::{Estimates, Period, Sample, Slot, Timeline, Troubles};
use crate::latency::percentiles::Latencies;
use crate::latency::unmeasured::Unmeasured;
use crate::run::estimates;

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
    /// Latencies of operations that timed out or were shed.
    pub estimates: Estimates,
    /// By how much the wait of operations grew from the first to the last. The server needed that much longer than
    /// `duration` for them.
    pub queue_growth: Duration,
    /// What each server has answered.
    pub nodes: Vec<NodeShare>,
    /// The periods of a step with faults or a spike.
    pub timeline: Option<Timeline>,
}

/// The part that one server had in a step.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct NodeShare {
    /// The node, or its address.
    pub name: String,
    /// How many of the connections lead to it.
    pub connections: u32,
    /// Successful operations, by [`Period`]. Without faults and a spike, all are in the first.
    pub answered: [u64; 3],
    /// Whether it took no connection or answered nothing for a while, before any fault.
    pub was_unreachable: bool,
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

    /// Returns the operations of a period, or without one those of the whole step.
    pub fn sample(&self, period: Option<Period>) -> Sample {
        match period {
            Some(period) => self.timeline.as_ref().map(|it| it.sample(period)).unwrap_or_default(),
            None => Sample {
                duration: self.duration,
                queue_growth: self.queue_growth,
                answered: self.latencies(),
                unsuccessful: self.troubles.failed + self.troubles.shed,
                estimated: self.estimates.all().sum(),
            },
        }
    }

    /// Returns the latencies that files and plots show: measured and estimated ones.
    pub(super) fn plotted(&self) -> Latencies {
        self.intervals.iter().flat_map(|it| &it.latencies).chain(self.estimates.all()).sum()
    }

    /// Returns the measured and estimated latencies of the interval with this index.
    pub(super) fn plotted_in(&self, index: usize) -> Latencies {
        self.intervals[index].latencies.iter().chain(self.estimates.of_interval(index)).sum()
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
        self.intervals.iter().enumerate().flat_map(move |(index, Interval { span, latencies })| {
            let whole = self.plotted_in(index);
            let mut lines = vec![(String::new(), whole.clone()), (format!("step-{number}"), whole)];
            for (kind, (&name, measured)) in self.kinds.iter().zip(latencies).enumerate() {
                let estimated = self.estimates.of_slot(Slot::new(index, Some(kind)));
                lines.push((name.to_owned(), estimated.into_iter().chain([measured]).sum()));
            }
            let shed = self.estimates.of_slot(Slot::new(index, None));
            lines.extend(shed.map(|it| ("shed".to_owned(), it.clone())));
            lines.push((estimates::TAG.to_owned(), self.estimates.of_interval(index).sum()));
            let lines = lines.into_iter().filter(|(_, it)| it.count() > 0);
            lines.map(move |(tag, latencies)| (span.clone(), tag, latencies))
        })
    }
}

/// Counts the operations of these steps that have no measured latency.
pub(super) fn unmeasured(steps: &[Recording]) -> Unmeasured {
    let estimated: u64 = steps.iter().map(|it| it.estimates.count()).sum();
    let unsuccessful: u64 = steps.iter().map(|it| it.troubles.failed + it.troubles.shed).sum();
    Unmeasured {
        estimated,
        lower_bounds: steps.iter().map(|it| it.estimates.lower_bounds).sum(),
        refused: unsuccessful.saturating_sub(estimated),
    }
}
