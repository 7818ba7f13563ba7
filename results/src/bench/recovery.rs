//! Finds when latency is back to normal after a disturbance, and whether the server was overloaded.
//!
//! The time before the first disturbance defines what is normal. Each rule allows a share of bad operations. Latency is
//! abnormal up to the bin at which the running sum of the excess over that share is largest. So a short hiccup after a
//! long normal time does not count, but a relapse does.
//!
//! Source: Page, "Continuous Inspection Schemes", 1954 (CUSUM).

use std::ops::Range;
use std::time::Duration;

use itertools::Itertools as _;
use serde::{Deserialize, Serialize};

use super::KEEPS_UP;
use super::timeline::{Bin, Period, Timeline};
use crate::latency::percentiles::{Percentile, Percentiles};
use crate::run::load;

/// An operation is slow if it takes twice as long as this percentile of the time before, and [`MARGIN_US`] more. Such
/// operations may have this share.
const SLOW_SHARES: [(Percentile, f64); 2] = [(Percentile::P90, 0.5), (Percentile::P99, 0.05)];
const MARGIN_US: u64 = 1000;
const UNSUCCESSFUL_SHARE: f64 = 0.01;
/// The slowest operations of the time before are left out, because they may have been in flight when the fault began.
const OUTLIERS: u64 = 10;
/// Latency must be seen to be normal for this long.
const NORMAL_MIN: Duration = Duration::from_secs(1);

/// The figures of a fault or a spike, or of several that overlap.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Disturbance {
    /// The faults, such as `kill n1`, or the spike.
    pub name: String,
    /// When it began, since the end of the warm-up.
    pub begin_ms: u64,
    /// When it ended, or else the step.
    pub end_ms: u64,
    /// Whether it includes the spike.
    pub is_spike: bool,
    /// Whether operations failed meanwhile, or their queue grew or was long.
    pub saturated: bool,
    /// Measured and estimated latencies of the operations that were due meanwhile. Only the first 12 have them.
    pub latency_us: Option<Percentiles>,
    /// For how long after its begin latency was abnormal, at most until its end. `None` if what is normal is not known.
    pub abnormal_ms: Option<u64>,
    /// For how long after its end latency was abnormal, with the same `None`.
    pub recovery_ms: Option<u64>,
    /// Whether latency was then normal for at least a second. Otherwise `recovery_ms` is a lower bound.
    pub recovered: bool,
}

/// The latencies in microseconds above which an operation is slow, each with the share that may be.
struct Normal([(u64, f64); 2]);

impl Normal {
    /// Returns `None` if there were too few operations before the first disturbance, or the server did not keep up.
    fn of(timeline: &Timeline) -> Option<Normal> {
        let before = timeline.sample(Period::Before).answered;
        let count = before.count();
        if count < Percentile::P90.samples_needed() || timeline.is_saturated_before() {
            return None;
        }
        Some(Normal(SLOW_SHARES.map(|(percentile, share)| {
            let us = before.microseconds_at(percentile.rank(count).min(count - OUTLIERS));
            (2 * us.unwrap_or_default() + MARGIN_US, share)
        })))
    }

    /// Returns for how long after the start of `span` latency was abnormal.
    fn abnormal_time(&self, timeline: &Timeline, span: &Range<Duration>) -> Duration {
        let indices = timeline.bins_within(span);
        let bins = &timeline.bins[indices.clone()];
        let slow = self.0.map(|(limit_us, share)| {
            let is_slow = |bin: &Bin| {
                let steps = bin.latencies.iter_recorded();
                let above = steps.filter(|it| {
                    bin.latencies.lowest_equivalent(it.value_iterated_to()) > limit_us
                });
                above.map(|it| it.count_at_value()).sum()
            };
            abnormal_bins(bins, share, &is_slow)
        });
        let failing = abnormal_bins(bins, UNSUCCESSFUL_SHARE, &|bin| bin.unsuccessful);
        match slow.into_iter().fold(failing, usize::max) {
            0 => Duration::ZERO,
            count if count == bins.len() => span.end.saturating_sub(span.start),
            count => timeline.bin_span(indices.start + count).start.saturating_sub(span.start),
        }
    }
}

/// Returns the length of the prefix of `bins` in which the `bad` operations exceed their `share` by the most.
fn abnormal_bins(bins: &[Bin], share: f64, bad: &dyn Fn(&Bin) -> u64) -> usize {
    let mut excess = 0.0;
    let mut largest = (0, 0.0);
    for (index, bin) in bins.iter().enumerate() {
        excess += bad(bin) as f64 - share * bin.due() as f64;
        if excess > largest.1 {
            largest = (index + 1, excess);
        }
    }
    largest.0
}

fn has_notable_failures(bins: &[Bin]) -> bool {
    load::is_notable(bins.iter().map(|it| it.unsuccessful).sum(), bins.iter().map(Bin::due).sum())
}

impl Timeline {
    /// Whether the server did not keep up even before the first disturbance.
    pub(super) fn is_saturated_before(&self) -> bool {
        self.is_saturated(&self.segment(0))
    }

    /// Whether over 1 % of the operations failed or were shed before the first disturbance.
    pub fn fails_before(&self) -> bool {
        self.fails_within(&self.segment(0))
    }

    /// Whether they did in the step's last second. The first second after a disturbance does not count.
    pub fn fails_at_end(&self) -> bool {
        let last = self.segment(2 * self.disturbances());
        let start = (last.start + NORMAL_MIN).max(last.end.saturating_sub(NORMAL_MIN));
        has_notable_failures(&self.bins[self.bins_within(&(start..last.end))])
    }

    fn fails_within(&self, span: &Range<Duration>) -> bool {
        let bins = &self.bins[self.bins_within(span)];
        // The last operations may have been in flight when a fault began.
        has_notable_failures(&bins[..bins.len() - bins.len().div_ceil(10)])
    }

    /// Whether operations that were due within `span` failed, or even the fastest of them waited ever longer.
    fn is_saturated(&self, span: &Range<Duration>) -> bool {
        self.fails_within(span)
            || self.queue_growth(span) > span.end.saturating_sub(span.start).mul_f64(1.0 - KEEPS_UP)
    }

    /// Returns by how much the wait of the fastest operations grew over `span`.
    pub(super) fn queue_growth(&self, span: &Range<Duration>) -> Duration {
        let bins = &self.bins[self.bins_within(span)];
        let tenth = bins.len().div_ceil(10);
        let fastest = |bins: &[Bin]| {
            bins.iter().filter(|it| !it.latencies.is_empty()).map(|it| it.latencies.min()).min()
        };
        let ends = fastest(&bins[bins.len() - tenth..]).zip(fastest(&bins[..tenth]));
        let growth =
            Duration::from_micros(ends.map_or(0, |(last, first)| last.saturating_sub(first)));
        growth * bins.len() as u32 / (bins.len() - tenth).max(1) as u32
    }

    /// Whether a tenth of the operations of a segment waited longer than before by a tenth of its length. That shows
    /// an overload even if the server serves the latest requests first.
    fn has_long_waits(&self, segment: usize) -> bool {
        let p90 = |segment| self.sample_of_segment(segment)?.plotted().percentiles().p90;
        let Range { start, end } = self.segment(segment);
        let longer = p90(segment).zip(p90(0)).map(|(now, before)| now.saturating_sub(before));
        longer.is_some_and(|us| Duration::from_micros(us) > end.saturating_sub(start) / 10)
    }

    /// Returns the figures of each disturbance.
    pub(super) fn figures(&self) -> Vec<Disturbance> {
        let normal = Normal::of(self);
        let abnormal_time = |span| normal.as_ref().map(|it| it.abnormal_time(self, &span));
        let ms = |time: Duration| time.as_millis() as u64;
        let figures = (0..self.disturbances()).map(|index| {
            let during = self.segment(2 * index + 1);
            let after = self.segment(2 * index + 2);
            let faults = || {
                let all = self.faults.iter();
                all.filter(|(_, it)| during.start <= it.span.start && it.span.end <= during.end)
            };
            let recovery = abnormal_time(after.clone());
            Disturbance {
                name: faults().map(|(_, it)| &it.name).unique().join(", "),
                begin_ms: ms(during.start),
                end_ms: ms(during.end),
                is_spike: faults().any(|(number, _)| *number == Timeline::SPIKE),
                saturated: self.is_saturated(&during) || self.has_long_waits(2 * index + 1),
                latency_us: self
                    .sample_of_segment(2 * index + 1)
                    .map(|it| it.plotted().percentiles()),
                abnormal_ms: abnormal_time(during).map(ms),
                recovery_ms: recovery.map(ms),
                recovered: recovery.is_some_and(|it| {
                    after.start + it + NORMAL_MIN <= after.end
                        && !self.bins_within(&after).is_empty()
                }),
            }
        });
        figures.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::Outcome;
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// Returns the recovery from a fault between 5 s and 7 s, in a step of 20 s. `latency_ms` gets the time at which an
    /// operation is due, and returns `None` if it fails.
    fn recovery(latency_ms: impl Fn(u32) -> Option<u32>) -> (Option<u64>, bool) {
        let mut timeline = Timeline::new(MS * 20_000, 1000);
        timeline.begin(1, "kill".to_owned(), MS * 5000);
        timeline.end(1, MS * 7000);
        for due in 0..20_000 {
            let outcome = latency_ms(due).map(|it| Outcome::Answered(MS * it));
            timeline.record(MS * due, outcome.unwrap_or(Outcome::Unsuccessful));
        }
        let figures = timeline.figures().remove(0);
        (figures.recovery_ms, figures.recovered)
    }

    fn slow_within(times: &[Range<u32>]) -> impl Fn(u32) -> Option<u32> {
        |due| Some(if times.iter().any(|it| it.contains(&due)) { 100 } else { 2 + due % 3 })
    }

    #[test]
    fn a_late_hiccup_does_not_prolong_the_recovery_but_a_relapse_does() {
        assert_eq!(recovery(slow_within(&[])), (Some(0), true));
        assert_eq!(recovery(slow_within(&[5000..9000, 15_000..15_100])), (Some(2000), true));
        assert_eq!(recovery(slow_within(&[5000..9000, 12_000..14_000])), (Some(7000), true));
        assert_eq!(recovery(slow_within(&[5000..9000, 14_000..20_000])), (Some(13_000), false));
    }

    #[test]
    fn a_server_has_not_recovered_while_a_few_operations_stay_slow_or_fail() {
        let is_hit = |due: u32, one_in: u32| due >= 5000 && due.is_multiple_of(one_in);
        assert_eq!(
            recovery(|due| Some(if is_hit(due, 10) { 100 } else { 2 })),
            (Some(13_000), false)
        );
        assert_eq!(recovery(|due| (!is_hit(due, 50)).then_some(2)), (Some(13_000), false));
    }

    #[test]
    fn a_heavy_tail_is_normal_if_it_was_there_before_and_hides_no_slower_median() {
        let tail = |due: u32| Some(if due.is_multiple_of(20) { 200 } else { 1 });
        assert_eq!(recovery(tail), (Some(0), true));
        assert_eq!(
            recovery(|due| if due < 5000 { tail(due) } else { Some(50) }),
            (Some(13_000), false)
        );
    }

    #[test]
    fn a_server_that_did_not_keep_up_before_has_no_normal_latency() {
        assert_eq!(recovery(|due| Some(1 + due / 5)), (None, false));
        assert_eq!(recovery(|due| (due % 10 > 0).then_some(1)), (None, false));
        let in_flight = 4900..5000;
        assert_eq!(recovery(|due| (!in_flight.contains(&due)).then_some(1)), (Some(0), true));
    }
}
