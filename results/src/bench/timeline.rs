//! What became of a step's operations before, during and after its faults and its spike.
//!
//! ```text
//! faults        ├─ kill ─┤          ├─ pause ─┤
//!                                        ├─ partition ─┤
//! periods  before  during    after      during            after
//! ```
//!
//! An operation belongs to the period in which it was due. Faults that overlap form one *disturbance*. The operations
//! are also counted in short bins, for charts and for the [`recovery`](super::recovery). The number of bins and of
//! histograms is bounded, whatever the duration.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::time::Duration;

use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};

use crate::latency::percentiles::Latencies;

const BINS_MAX: u32 = 600;
/// The width of a bin is a multiple of this.
const BIN_UNIT: Duration = Duration::from_millis(50);
/// A bin has room for a median, at rates from [`RATE_MIN`] on. Wider ones would miss short faults.
const BIN_OPERATIONS_MIN: u32 = 20;
const RATE_MIN: u32 = 100;
/// So many disturbances have histograms of their own. Later ones share theirs.
pub(super) const DISTURBANCES_MAX: usize = 12;

/// A part of a step, relative to its faults and its spike.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Period {
    /// Until the first one begins.
    Before,
    /// While any is active.
    During,
    /// Whenever none is active any more.
    After,
}

/// What became of an operation.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Outcome {
    /// It succeeded, with this latency.
    Answered(Duration),
    /// It failed or was shed.
    Unsuccessful,
    /// So many unsuccessful operations have got this estimate.
    Estimated(Duration, u64),
}

/// The operations that were due in some part of a step.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Sample {
    /// The length of that part.
    pub duration: Duration,
    /// By how much longer than that the server needed for them.
    pub queue_growth: Duration,
    /// The latencies of those that succeeded.
    pub answered: Latencies,
    /// How many failed or were shed.
    pub unsuccessful: u64,
    pub(super) estimated: Latencies,
}

/// The operations of one step by the time at which they were due. Times count from the end of the warm-up.
#[derive(Clone, Debug)]
pub struct Timeline {
    duration: Duration,
    pub(super) bin_width: Duration,
    pub(super) bins: Vec<Bin>,
    pub(super) faults: BTreeMap<u64, FaultSpan>,
    active: usize,
    /// The times at which disturbances begin and end, in turn. They divide the step into segments.
    boundaries: Vec<Duration>,
    samples: Vec<Sample>,
}

/// A fault or the spike.
#[derive(Clone, Debug)]
pub(super) struct FaultSpan {
    pub(super) name: String,
    pub(super) span: Range<Duration>,
}

#[derive(Clone, Debug)]
pub(super) struct Bin {
    /// Measured and estimated latencies in microseconds, to about 5 %.
    pub(super) latencies: Histogram<u64>,
    pub(super) answered: u64,
    pub(super) unsuccessful: u64,
}

impl Period {
    /// All periods, in their order.
    pub const ALL: [Period; 3] = [Period::Before, Period::During, Period::After];

    fn of_segment(segment: usize) -> Period {
        match segment {
            0 => Period::Before,
            _ if segment % 2 == 1 => Period::During,
            _ => Period::After,
        }
    }
}

impl fmt::Display for Period {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(["before", "during", "after"][*self as usize])
    }
}

impl Sample {
    /// Returns the number of operations.
    pub fn scheduled_count(&self) -> u64 {
        self.answered.count() + self.unsuccessful
    }

    /// Returns measured and estimated latencies together.
    pub(super) fn plotted(&self) -> Latencies {
        [&self.answered, &self.estimated].into_iter().sum()
    }
}

impl Bin {
    pub(super) fn due(&self) -> u64 {
        self.answered + self.unsuccessful
    }
}

impl Timeline {
    /// The number under which the spike is recorded. Faults are numbered from one.
    pub const SPIKE: u64 = 0;

    /// Creates the timeline of a step with `rate` operations a second.
    pub fn new(duration: Duration, rate: u32) -> Timeline {
        let narrowest = (duration / BINS_MAX)
            .max(Duration::from_secs(1) * BIN_OPERATIONS_MIN / rate.max(RATE_MIN));
        let bin_width = BIN_UNIT * narrowest.div_duration_f64(BIN_UNIT).ceil() as u32;
        let latencies = Histogram::new(1).expect("one digit is supported");
        let bin = Bin { latencies, answered: 0, unsuccessful: 0 };
        Timeline {
            duration,
            bin_width,
            bins: vec![bin; duration.div_duration_f64(bin_width).ceil() as usize],
            faults: BTreeMap::new(),
            active: 0,
            boundaries: Vec::new(),
            samples: vec![Sample::default(); 2 * DISTURBANCES_MAX + 3],
        }
    }

    /// Begins the fault with this number, or renames it. *Requires* that no operation was recorded that is due later.
    pub fn begin(&mut self, number: u64, name: String, at: Duration) {
        if let Some(fault) = self.faults.get_mut(&number) {
            fault.name = name;
            return;
        }
        let at = self.clamp(at);
        self.faults.insert(number, FaultSpan { name, span: at..self.duration });
        self.active += 1;
        if self.active == 1 {
            self.boundaries.push(at);
        }
    }

    /// Ends a fault, under the same condition. *Requires* that it is active.
    pub fn end(&mut self, number: u64, at: Duration) {
        let at = self.clamp(at);
        let Some(fault) = self.faults.get_mut(&number) else { return };
        fault.span.end = at;
        self.active -= 1;
        if self.active == 0 {
            self.boundaries.push(at);
        }
    }

    /// Whether a fault or the spike has begun.
    pub fn has_faults(&self) -> bool {
        !self.faults.is_empty()
    }

    fn clamp(&self, at: Duration) -> Duration {
        at.clamp(self.boundaries.last().copied().unwrap_or_default(), self.duration)
    }

    /// Adds an operation, and returns its period.
    pub fn record(&mut self, due: Duration, outcome: Outcome) -> Period {
        let segment = self.boundaries.partition_point(|it| *it <= due);
        let index = (due.div_duration_f64(self.bin_width) as usize).min(self.bins.len() - 1);
        let bin = &mut self.bins[index];
        let sample = &mut self.samples[sample_index(segment)];
        let (latency, count) = match outcome {
            Outcome::Answered(latency) => {
                sample.answered.record(latency.as_nanos() as u64);
                bin.answered += 1;
                (latency, 1)
            }
            Outcome::Estimated(latency, count) => {
                sample.estimated.record_many(latency.as_nanos() as u64, count);
                (latency, count)
            }
            Outcome::Unsuccessful => {
                sample.unsuccessful += 1;
                bin.unsuccessful += 1;
                return Period::of_segment(segment);
            }
        };
        let microseconds = (latency.as_micros() as u64).max(1);
        bin.latencies.record_n(microseconds, count).expect("the histogram resizes itself");
        Period::of_segment(segment)
    }

    /// Returns the operations of a period, for all disturbances together.
    pub fn sample(&self, period: Period) -> Sample {
        let is_in = |segment: &usize| Period::of_segment(*segment) == period;
        let parts = || (0..self.samples.len()).filter(is_in).map(|it| &self.samples[it]);
        let segments = (0..=self.boundaries.len()).filter(is_in).map(|it| self.segment(it));
        Sample {
            queue_growth: segments.clone().map(|it| self.queue_growth(&it)).sum(),
            duration: segments.map(|it| it.end.saturating_sub(it.start)).sum(),
            answered: parts().map(|it| &it.answered).sum(),
            unsuccessful: parts().map(|it| it.unsuccessful).sum(),
            estimated: parts().map(|it| &it.estimated).sum(),
        }
    }

    pub(super) fn disturbances(&self) -> usize {
        self.boundaries.len().div_ceil(2)
    }

    /// Returns the times of a segment. Disturbance `n` is segment `2n + 1`.
    pub(super) fn segment(&self, segment: usize) -> Range<Duration> {
        let boundary = |index: usize| self.boundaries.get(index).copied().unwrap_or(self.duration);
        segment.checked_sub(1).map_or(Duration::ZERO, boundary)..boundary(segment)
    }

    /// Returns the operations of a segment, unless it shares its histograms.
    pub(super) fn sample_of_segment(&self, segment: usize) -> Option<&Sample> {
        (segment <= 2 * DISTURBANCES_MAX).then(|| &self.samples[segment])
    }

    /// Returns the indices of the bins that lie wholly within `span`.
    pub(super) fn bins_within(&self, span: &Range<Duration>) -> Range<usize> {
        let width = self.bin_width.as_nanos();
        let end = match span.end {
            end if end >= self.duration => self.bins.len(),
            end => (end.as_nanos() / width) as usize,
        };
        (span.start.as_nanos().div_ceil(width) as usize).min(end)..end
    }

    pub(super) fn bin_span(&self, index: usize) -> Range<Duration> {
        let start = self.bin_width * index as u32;
        start..self.duration.min(start + self.bin_width)
    }
}

fn sample_index(segment: usize) -> usize {
    const LAST_OWN: usize = 2 * DISTURBANCES_MAX;
    if segment <= LAST_OWN { segment } else { LAST_OWN + 2 - segment % 2 }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn faults_that_overlap_form_one_disturbance_and_any_number_of_them_takes_bounded_memory() {
        let mut timeline = Timeline::new(SECOND * 100_000, 1000);
        for round in 0..100 {
            let at = |second: u32| SECOND * (round * 1000 + second);
            let number = u64::from(round) * 2 + 1;
            timeline.begin(number, "kill".to_owned(), at(100));
            timeline.begin(number + 1, "pause".to_owned(), at(200));
            timeline.end(number, at(300));
            timeline.end(number + 1, at(400));
            for second in [99, 100, 350, 400] {
                timeline.record(at(second), Outcome::Answered(SECOND));
            }
        }
        let samples = Period::ALL.map(|it| timeline.sample(it));
        assert_eq!(samples.each_ref().map(Sample::scheduled_count), [1, 200, 199]);
        assert_eq!(samples.map(|it| it.duration.as_secs()), [100, 30_000, 69_900]);
        assert_eq!(timeline.disturbances(), 100);
        assert!(timeline.bins.len() <= BINS_MAX as usize);
    }
}
