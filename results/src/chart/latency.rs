//! The chart of latencies over time: median, 99th percentile and maximum of operations that ended `ok`, on a
//! logarithmic scale.

use super::LEFT;
use super::frame::{ABOVE, BELOW, Frame, Run, draw_grid};
use super::scale::{Log, label};
use super::svg::{Anchor, Svg, polyline};
use crate::run::series::{BucketLatency, Series};
use crate::text::quantity;

const HEIGHT: f64 = 220.0;
type Pick = fn(BucketLatency) -> u64;
/// CSS class and value of each line, from back to front.
const LINES: [(&str, Pick); 3] = [
    ("line max", |latency| latency.max),
    ("line p99", |latency| latency.p99),
    ("line p50", |latency| latency.p50),
];

/// Draws the chart. The lines are interrupted at buckets in which no operation ended `ok`.
pub(crate) fn latency_over_time(series: &Series, run: Run<'_>) -> String {
    let mut svg = Svg::new(ABOVE + HEIGHT + BELOW, "Latency over time, logarithmic");
    let frame = Frame::new(run.last, ABOVE, ABOVE + HEIGHT);
    let latencies = || series.buckets.iter().filter_map(|bucket| bucket.latency);
    let lowest = latencies().map(|latency| latency.p50).min().unwrap_or(1_000_000);
    let highest = latencies().map(|latency| latency.max).max().unwrap_or(1_000_000);
    let scale = Log::new((milliseconds(lowest), milliseconds(highest)), (frame.bottom, frame.top));

    frame.draw_behind(&mut svg, run);
    draw_grid(&mut svg, scale.ticks().into_iter().map(|tick| (scale.at(tick), label(tick))));
    svg.text("unit", (LEFT - 8.0, frame.top - 22.0), Anchor::End, "ms");
    for (class, pick) in LINES {
        for part in points(series, frame, scale, pick) {
            svg.path(class, &polyline(&part));
        }
    }
    draw_hovers(&mut svg, series, frame);
    svg.finish()
}

/// Returns the continuous parts of a line, with a point in the middle of each bucket. A part of a single bucket is
/// drawn as wide as the bucket, because a single point would be invisible.
fn points(series: &Series, frame: Frame, scale: Log, pick: Pick) -> Vec<Vec<(f64, f64)>> {
    let mut parts: Vec<Vec<(f64, f64)>> = Vec::new();
    let mut broken = true;
    for (at, bucket) in series.buckets.iter().enumerate() {
        let Some(latency) = bucket.latency else {
            broken = true;
            continue;
        };
        let (begin, end) = series.span(at);
        let column = frame.column(begin, end);
        let y = scale.at(milliseconds(pick(latency)));
        if std::mem::take(&mut broken) {
            parts.push(Vec::new());
        }
        let part = parts.last_mut().expect("the first bucket of a part has pushed it");
        part.push((column.x + column.width / 2.0, y));
    }
    let half = (frame.x(series.width) - frame.x(0)) / 2.0;
    for part in &mut parts {
        if let [(x, y)] = part[..] {
            *part = vec![(x - half, y), (x + half, y)];
        }
    }
    parts
}

fn draw_hovers(svg: &mut Svg, series: &Series, frame: Frame) {
    for (at, bucket) in series.buckets.iter().enumerate() {
        let Some(latency) = bucket.latency else { continue };
        let (begin, end) = series.span(at);
        let words = |nanoseconds: u64| quantity::microseconds(nanoseconds.div_ceil(1000));
        let told = format!(
            "{} – {} s\np50 {}\np99 {}\nmax {}",
            quantity::seconds(begin),
            quantity::seconds(end),
            words(latency.p50),
            words(latency.p99),
            words(latency.max),
        );
        svg.rect("hover", frame.column(begin, end), Some(&told));
    }
}

/// Converts nanoseconds to milliseconds. Returns at least one nanosecond, because 0 has no logarithm.
fn milliseconds(nanoseconds: u64) -> f64 {
    nanoseconds.max(1) as f64 / 1e6
}
