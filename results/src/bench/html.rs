//! Renders the page of a benchmark: a single file without scripts or external resources.

use askama::Template;

use super::{Bench, Step};
use crate::chart::{Axis, Curve, curves};
use crate::latency::percentiles::{Percentile, Percentiles};
use crate::text::quantity::{latency, rate};

#[derive(Template)]
#[template(path = "bench.html")]
struct Page<'b> {
    bench: &'b Bench,
    by_rate: String,
    /// The name of each step, and its chart.
    distributions: Vec<(String, String)>,
}

pub(super) fn html(bench: &Bench) -> askama::Result<String> {
    let steps = bench.by_rate().into_iter().map(|(_, step)| step);
    let steps: Vec<&Step> = steps.filter(|step| step.latency_us.count > 0).collect();
    let all = steps
        .iter()
        .flat_map(|step| [step.latency_us.max, step.service_us.p50, step.service_us.max]);
    let y = Axis::logarithmic("latency in ms", all.flatten().map(|us| us as f64 / 1e3));
    let distributions = steps.iter().map(|step| (step.name(), distribution(step, &y))).collect();
    Page { bench, by_rate: by_rate(&steps, &y), distributions }.render()
}

/// Draws latencies over the rate. A closed loop is no part of the line, because it measures something else.
fn by_rate(steps: &[&Step], y: &Axis) -> String {
    let offered = |step: &Step| step.asked_per_second.map_or(step.ok_per_second, f64::from);
    let x = Axis::linear("offered load, operations/s", steps.iter().map(|it| offered(it)));
    let lines = steps.chunk_by(|_, next| next.asked_per_second.is_some()).flat_map(|steps| {
        [Percentile::Max, Percentile::P99, Percentile::P50].map(|percentile| {
            let points = steps.iter().filter_map(|step| {
                let us = step.latency_us.at(percentile);
                let (name, ok) = (step.name(), rate(step.ok_per_second));
                Some((
                    offered(step),
                    us? as f64 / 1e3,
                    format!("{name}\n{ok} ok/s\n{percentile} {}", latency(us)),
                ))
            });
            Curve { class: percentile.to_string(), points: points.collect() }
        })
    });
    curves(&x, y, &lines.collect::<Vec<_>>())
}

/// Draws latencies and service times of a step by percentile.
fn distribution(step: &Step, y: &Axis) -> String {
    let x = Axis::labelled("percentile", Percentile::ALL.iter().map(ToString::to_string));
    let curve = |class: &str, of: &Percentiles| {
        let values = (0..).map(f64::from).zip(Percentile::ALL.map(|it| of.at(it)));
        let points = values.filter_map(|(x, us)| Some((x, us? as f64 / 1e3, latency(us))));
        Curve { class: class.to_owned(), points: points.collect() }
    };
    curves(&x, y, &[curve("max dashed", &step.service_us), curve("p50", &step.latency_us)])
}
