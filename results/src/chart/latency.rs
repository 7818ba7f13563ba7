//! The overview's panel of latencies: median, 99th percentile and maximum, on a logarithmic scale.

use super::frame::{HEIGHT, Panel, Run, Strip, Tick, tooltip};
use super::scale::{Log, label};
use super::svg::polyline;
use crate::run::series::{BucketLatency, Series};
use crate::text::quantity;

const LEVELS_MAX: usize = 5;
type Pick = fn(BucketLatency) -> u64;
/// Name and value of each line, from front to back.
const LINES: [(&str, Pick); 3] = [("p50", |it| it.p50), ("p99", |it| it.p99), ("max", |it| it.max)];

/// Draws the panel of one workload. Returns `None` if it has no latencies.
pub(super) fn panel(workload: &str, series: &Series, run: Run<'_>) -> Option<Panel> {
    let latencies = || series.buckets.iter().filter_map(|bucket| bucket.latency);
    let lowest = latencies().map(|latency| latency.p50).min()?;
    let highest = latencies().map(|latency| latency.max).max()?;
    let scale = Log::new((milliseconds(lowest), milliseconds(highest)), (HEIGHT, 0.0));
    let mut levels = Vec::new();
    let ticks = scale.ticks();
    for &tick in ticks.iter().rev().step_by(ticks.len().div_ceil(LEVELS_MAX)) {
        let text = if tick < 1e3 { label(tick) + " ms" } else { label(tick / 1e3) + " s" };
        levels.push(Tick { percent: scale.at(tick), label: text });
    }
    let mut svg = run.plot("Latency over time, logarithmic", &levels);
    for (name, pick) in LINES.into_iter().rev() {
        svg.path(&format!("line {name}"), &path(series, run, scale, pick));
    }
    for (index, bucket) in series.buckets.iter().enumerate() {
        let Some(latency) = bucket.latency else { continue };
        let period = series.span(index);
        let lines = LINES.map(|(name, pick)| {
            format!("{name} {}", quantity::microseconds(pick(latency).div_ceil(1000)))
        });
        svg.rect("hover", run.column(period), Some(&tooltip(period, &lines.join("\n"))));
    }
    Some(Panel {
        class: "tall",
        title: format!("Latency of {workload}"),
        note: "without refused operations".to_owned(),
        legend: LINES.map(|(name, _)| (format!("stroke {name}"), name.to_owned())).into(),
        strips: vec![Strip { plot: svg.finish(), levels, ..Strip::default() }],
    })
}

/// Returns a line through the middles of the buckets, with a gap at each without latencies. Each part starts at the
/// left edge of its bucket, because a single point would be invisible.
fn path(series: &Series, run: Run<'_>, scale: Log, pick: Pick) -> String {
    let mut path = String::new();
    let mut points = Vec::new();
    for (index, bucket) in series.buckets.iter().enumerate() {
        let Some(latency) = bucket.latency else {
            path.push_str(&polyline(&std::mem::take(&mut points)));
            continue;
        };
        let column = run.column(series.span(index));
        let y = scale.at(milliseconds(pick(latency)));
        if points.is_empty() {
            points.push((column.x, y));
        }
        points.push((column.x + column.width / 2.0, y));
    }
    path + &polyline(&points)
}

/// Converts nanoseconds to milliseconds. Returns at least one nanosecond, because 0 has no logarithm.
fn milliseconds(nanoseconds: u64) -> f64 {
    nanoseconds.max(1) as f64 / 1e6
}
