//! The periods of a step with faults or a spike: their figures, tables and charts.

use itertools::Itertools as _;
use serde::{Deserialize, Serialize};

use super::timeline::{Bin, DISTURBANCES_MAX, Period, Timeline};
use super::{Disturbance, Recording, Step};
use crate::chart::{Axis, Band, Curve, banded_curves, spectrum};
use crate::latency::percentiles::{Latencies, Percentile, Percentiles};
use crate::text::quantity::{count, duration, latency, rate};
use crate::text::table::Table;

/// The figures of the operations that were due in one period.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PeriodFigures {
    /// Which period it is.
    pub period: Period,
    /// Its length, for all disturbances together.
    pub duration_ms: u64,
    /// Operations that were due.
    pub due: u64,
    /// Operations that failed or were shed.
    pub unsuccessful: u64,
    /// Operations that have an estimate instead of a measured latency.
    pub estimated: u64,
    /// Measured and estimated latencies.
    pub latency_us: Percentiles,
    /// If the generator was behind its schedule in the step: these latencies without that time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undelayed_us: Option<Percentiles>,
}

/// The charts of a [`Timeline`], as HTML.
pub(super) struct Charts {
    pub(super) latency: String,
    pub(super) throughput: String,
    pub(super) bin_width: String,
    /// The spectra before, during and after each disturbance, with its name.
    pub(super) spectra: Vec<(String, String)>,
}

impl PeriodFigures {
    pub(super) fn of(recording: &Recording, timeline: &Timeline, period: Period) -> PeriodFigures {
        let sample = timeline.sample(period);
        PeriodFigures {
            period,
            duration_ms: sample.duration.as_millis() as u64,
            due: sample.scheduled_count(),
            unsuccessful: sample.unsuccessful,
            estimated: sample.estimated.count(),
            latency_us: sample.plotted().percentiles(),
            undelayed_us: recording.undelayed_percentiles(Some(period)),
        }
    }

    fn latency_text(&self, percentile: Percentile) -> String {
        let us = self.latency_us.at(percentile);
        format!("{}{}", if self.estimated > 0 && us.is_some() { "≈" } else { "" }, latency(us))
    }
}

impl Disturbance {
    /// Formats the time until latency was back to normal, or its lower bound.
    fn recovery_text(&self) -> String {
        match self.recovery_ms {
            Some(ms) if self.recovered => duration(ms),
            Some(ms @ 1..) => format!("over {}", duration(ms)),
            _ => "–".to_owned(),
        }
    }
}

impl Step {
    /// Compares the periods in a sentence, by p99 if each has one. `None` without faults and a spike.
    pub(super) fn periods_headline(&self) -> Option<String> {
        let what = match &self.disturbances[..] {
            [] => return None,
            [only] if only.is_spike => "the spike",
            [_] => "the fault",
            _ => "the faults",
        };
        let periods = || self.periods.iter().filter(|it| it.latency_us.count > 0);
        let has_p99 = periods().all(|it| it.latency_us.p99.is_some());
        let percentile = if has_p99 { Percentile::P99 } else { Percentile::Max };
        let parts = periods().map(|it| format!("{} {}", it.latency_text(percentile), it.period));
        let parts = crate::text::wording::enumerate(&parts.collect_vec());
        let mut text = if parts.is_empty() {
            "No operation succeeded.".to_owned()
        } else {
            format!("At {}, {percentile} was {parts} {what}.", self.name())
        };
        let unsuccessful = self.troubles.failed + self.troubles.shed;
        if unsuccessful > 0 {
            text = format!(
                "{text} {} of {} operations failed or were shed.",
                count(unsuccessful),
                count(self.due)
            );
        }
        Some(text)
    }

    pub(super) fn periods_table(&self) -> Table {
        let rows = self.periods.iter().map(|it| {
            let head = [it.period.to_string(), duration(it.duration_ms), count(it.due)];
            let percentiles = Percentile::ALL.map(|percentile| it.latency_text(percentile));
            [&head[..], &percentiles, &[count(it.unsuccessful)]].concat()
        });
        let numbers = ["length", "due", "p50", "p90", "p99", "p99.9", "max", "failed or shed"];
        Table::new(&["period"], &numbers, rows.collect())
    }

    pub(super) fn disturbances_table(&self) -> Table {
        let rows = self.disturbances.iter().map(|it| {
            let at = |percentile| latency(it.latency_us.and_then(|all| all.at(percentile)));
            vec![
                it.name.clone(),
                duration(it.begin_ms),
                duration(it.end_ms),
                at(Percentile::P99),
                at(Percentile::Max),
                it.abnormal_ms.map_or("–".to_owned(), duration),
                it.recovery_text(),
            ]
        });
        let numbers = ["from", "to", "p99", "max", "abnormal for", "recovery"];
        Table::new(&["fault"], &numbers, rows.collect())
    }
}

impl Charts {
    pub(super) fn of(timeline: &Timeline, step: &Step) -> Charts {
        let bands = timeline.faults.values().map(|it| Band {
            from: it.span.start.as_secs_f64(),
            to: it.span.end.as_secs_f64(),
            name: it.name.clone(),
        });
        let bands = bands.collect_vec();
        let end = timeline.bin_span(timeline.bins.len() - 1).end.as_secs_f64();
        let time = Axis::linear("scheduled time in s", std::iter::once(end));
        let latencies = [Percentile::Max, Percentile::P99, Percentile::P50].map(|percentile| {
            lines(timeline, &percentile.to_string(), &|bin, _| {
                let count = bin.latencies.len();
                let quantile = percentile.rank(count) as f64 / count as f64;
                // One operation beyond the percentile suffices for a point, because its neighbours show the noise.
                let has_samples = count >= percentile.samples_needed().div_ceil(10);
                has_samples.then(|| bin.latencies.value_at_quantile(quantile) as f64 / 1e3)
            })
        });
        let rates = [
            lines(timeline, "series-3", &|bin, seconds| Some(bin.unsuccessful as f64 / seconds)),
            lines(timeline, "series-2", &|bin, seconds| Some(bin.answered as f64 / seconds)),
        ];
        let latencies = latencies.into_iter().flatten().collect_vec();
        let rates = rates.into_iter().flatten().collect_vec();
        let values =
            |all: &[Curve]| all.iter().flat_map(|it| &it.points).map(|it| it.1).collect_vec();
        let latency_axis = Axis::logarithmic("latency in ms", values(&latencies).into_iter());
        let rate_axis = Axis::linear("operations/s", values(&rates).into_iter());
        let named = step.disturbances.iter().take(DISTURBANCES_MAX).enumerate();
        Charts {
            latency: banded_curves(&time, &latency_axis, &bands, &latencies),
            throughput: banded_curves(&time, &rate_axis, &bands, &rates),
            bin_width: format!("{} ms", rate(timeline.bin_width.as_secs_f64() * 1e3)),
            spectra: named.map(|(index, it)| (it.name.clone(), spectra(timeline, index))).collect(),
        }
    }
}

/// Returns lines through the `value` of each bin, which also gets the bin's length in seconds. `None` leaves a gap.
fn lines(timeline: &Timeline, class: &str, value: &dyn Fn(&Bin, f64) -> Option<f64>) -> Vec<Curve> {
    let points = timeline.bins.iter().enumerate().map(|(index, bin)| {
        let span = timeline.bin_span(index);
        let [start, end] = [span.start, span.end].map(|it| it.as_secs_f64());
        Some((start.midpoint(end), value(bin, end - start)?, String::new()))
    });
    let points = points.collect_vec();
    let parts = points.split(Option::is_none).map(|it| it.iter().flatten().cloned().collect());
    parts.map(|points| Curve { class: class.to_owned(), points }).collect()
}

fn spectra(timeline: &Timeline, disturbance: usize) -> String {
    let segments = [0, 2 * disturbance + 1, 2 * disturbance + 2];
    let latencies: [Latencies; 3] =
        segments.map(|it| timeline.sample_of_segment(it).map_or_default(super::Sample::plotted));
    spectrum(&Period::ALL.iter().map(Period::to_string).zip(&latencies).collect_vec())
}
