//! Renders the page of a benchmark: a single file without scripts or external resources.

use askama::Template;

use super::periods::Charts;
use super::{Bench, Recording, Step};
use crate::chart::{Axis, Curve, curves, percentile_axis, spectrum, spectrum_curve};
use crate::latency::percentiles::{Latencies, Percentile};
use crate::text::quantity::{count, latency, rate};

/// The lines of charts over rate and time, from back to front.
const LINES: [Percentile; 3] = [Percentile::Max, Percentile::P99, Percentile::P50];

#[derive(Template)]
#[template(path = "bench.html")]
struct Page<'b> {
    bench: &'b Bench,
    by_rate: String,
    spectrum: String,
    steps: Vec<StepCharts>,
    /// The step with faults or a spike.
    disturbed: Option<(&'b Step, Charts)>,
}

struct StepCharts {
    name: String,
    over_time: String,
    distribution: String,
}

/// A step with latencies to draw.
struct PlottedStep<'b> {
    name: String,
    step: &'b Step,
    recording: &'b Recording,
    latencies: Latencies,
}

pub(super) fn html(bench: &Bench, recordings: &[Recording]) -> askama::Result<String> {
    let plotted = bench.by_rate().into_iter().filter_map(|(number, step)| {
        let recording = recordings.get(number as usize - 1)?;
        let estimated = step.estimated.map(|it| format!(", {} estimated", count(it.count)));
        let name = format!("step {number}: {}{}", step.name(), estimated.unwrap_or_default());
        Some(PlottedStep { name, step, recording, latencies: recording.plotted() })
    });
    let plotted: Vec<_> = plotted.filter(|it| it.latencies.count() > 0).collect();
    let histograms = plotted.iter().flat_map(|it| [&it.latencies, &it.recording.service_times]);
    let extremes = histograms.flat_map(|it| [1, it.count()].map(|rank| it.microseconds_at(rank)));
    let y = Axis::logarithmic("latency in ms", extremes.flatten().map(|us| us as f64 / 1e3));
    let x = percentile_axis(plotted.iter().map(|it| it.latencies.count()).max().unwrap_or(0));
    let charts = plotted.iter().map(|it| {
        let service = spectrum_curve("max dashed", "service time", &it.recording.service_times);
        StepCharts {
            name: it.name.clone(),
            over_time: over_time(it.recording, &y),
            distribution: curves(
                &x,
                &y,
                &[service, spectrum_curve("p50", "latency", &it.latencies)],
            ),
        }
    });
    let steps: Vec<_> = plotted.iter().map(|it| it.step).collect();
    let series: Vec<_> = plotted.iter().map(|it| (it.name.clone(), &it.latencies)).collect();
    Page {
        bench,
        by_rate: by_rate(&steps, &y),
        spectrum: spectrum(&series),
        steps: charts.collect(),
        disturbed: bench.steps.iter().zip(recordings).find_map(|(step, recording)| {
            Some((step, Charts::of(recording.timeline.as_ref()?, step)))
        }),
    }
    .render()
}

/// Draws latencies over the rate. A closed loop is no part of the line, because it measures something else.
fn by_rate(steps: &[&Step], y: &Axis) -> String {
    let offered = |step: &Step| step.asked_per_second.map_or(step.ok_per_second, f64::from);
    let x = Axis::linear("offered load, operations/s", steps.iter().map(|it| offered(it)));
    let lines = steps.chunk_by(|_, next| next.asked_per_second.is_some()).flat_map(|steps| {
        LINES.map(|percentile| {
            let points = steps.iter().filter_map(|step| {
                let us = step.latency_with_estimates_us().at(percentile);
                let (name, ok) = (step.name(), rate(step.ok_per_second));
                Some((
                    offered(step),
                    us? as f64 / 1e3,
                    format!("{name}\n{ok} ok/s\n{percentile} {}", step.latency_text(percentile)),
                ))
            });
            Curve { class: percentile.to_string(), points: points.collect() }
        })
    });
    curves(&x, y, &lines.collect::<Vec<_>>())
}

/// Draws the latencies of each interval of a step. A line has a gap where samples are too few.
fn over_time(recording: &Recording, y: &Axis) -> String {
    let seconds = recording.duration.as_secs_f64();
    let intervals: Vec<_> = (0..recording.intervals.len())
        .map(|index| recording.plotted_in(index).percentiles())
        .collect();
    let width = seconds / intervals.len() as f64;
    let mut lines = Vec::new();
    for percentile in LINES {
        let points = intervals.iter().enumerate().map(|(index, percentiles)| {
            let us = percentiles.at(percentile);
            let middle = (index as f64 + 0.5) * width;
            Some((middle, us? as f64 / 1e3, format!("{middle:.1} s\n{percentile} {}", latency(us))))
        });
        let points: Vec<_> = points.collect();
        lines.extend(points.split(Option::is_none).map(|part| Curve {
            class: percentile.to_string(),
            points: part.iter().flatten().cloned().collect(),
        }));
    }
    curves(&Axis::linear("scheduled time in s", std::iter::once(seconds)), y, &lines)
}
