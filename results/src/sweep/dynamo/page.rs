//! Renders the page: the recommendations, and a picture for each question. It has no scripts or external resources.

use askama::Template;
use itertools::Itertools as _;

use super::freshness::{Cost, Group};
use super::text::QUESTIONS;
use super::{Share, Tradeoffs};
use crate::chart::{Axis, Curve, Estimate, estimates};
use crate::sweep::Sweep;
use crate::text::quantity::{counted, duration};

#[derive(Template)]
#[template(path = "dynamo.html")]
struct Page<'a> {
    results: &'a Tradeoffs,
    repeat: &'a str,
    effort: String,
    questions: [&'static str; 4],
    cost_chart: String,
    freshness_charts: Vec<Chart>,
    cart_charts: Vec<BarChart>,
}

struct Chart {
    title: String,
    remark: String,
    svg: String,
}

struct BarChart {
    title: String,
    bars: Vec<Bar>,
}

struct Bar {
    label: String,
    policy: &'static str,
    share: Share,
}

pub(super) fn html(results: &Tradeoffs, sweep: &Sweep) -> askama::Result<String> {
    let page = Page {
        results,
        repeat: &sweep.repeat,
        effort: format!("{} in {}", counted(sweep.runs as u64, "run"), duration(sweep.duration_ms)),
        questions: QUESTIONS,
        cost_chart: cost_chart(results),
        freshness_charts: results
            .costs
            .iter()
            .filter(|it| !it.freshness.is_empty())
            .map(freshness_chart)
            .collect(),
        cart_charts: cart_charts(results),
    };
    page.render()
}

impl Share {
    fn at(self, x: f64, class: &'static str, label: String) -> Estimate {
        Estimate {
            x,
            y: self.value() * 100.0,
            interval: self.interval.map(|it| it * 100.0),
            class,
            label,
            tooltip: format!("{x:.1} ms: {self} of {}", counted(self.total, "read")),
        }
    }
}

fn cost_chart(results: &Tradeoffs) -> String {
    let points = results.costs.iter().filter(|it| it.stale.total > 0).filter_map(|cost| {
        let class = if results.setup.overlaps(cost.keyspace) { "overlapping" } else { "partial" };
        Some(cost.stale.at(cost.total_us()? as f64 / 1e3, class, cost.keyspace.quorum_label()))
    });
    let points = points.collect_vec();
    // The last point needs room for its label.
    let room = |it: &Estimate| it.x * (1.0 + it.label.len() as f64 / 60.0);
    let x = Axis::linear("median read + median write, ms", points.iter().map(room));
    let y =
        Axis::linear("stale reads right after a write, %", points.iter().map(|it| it.interval[1]));
    estimates(&x, &y, &[], &points)
}

fn freshness_chart(cost: &Cost) -> Chart {
    let groups = cost.freshness.iter().filter(|it| it.fresh.total > 0).collect_vec();
    let points =
        groups.iter().map(|it| it.fresh.at(it.mean_ms, "partial", String::new())).collect_vec();
    let line = |class: &str, share: fn(&Group) -> Option<f64>| Curve {
        class: class.to_owned(),
        points: groups
            .iter()
            .filter_map(|it| Some((it.mean_ms, share(it)? * 100.0, String::new())))
            .collect(),
    };
    let predictions =
        [line("max dashed", |it| it.predicted_as_published), line("p50", |it| it.predicted)];
    let x = Axis::linear("ms after the write was acknowledged", points.iter().map(|it| it.x));
    let y = Axis::linear("fresh reads, %", [100.0].into_iter());
    Chart {
        title: cost.keyspace.quorum_label(),
        remark: cost
            .model_error()
            .map_or_default(|it| format!("at most {it:.1} points from the model")),
        svg: estimates(&x, &y, &predictions, &points),
    }
}

fn cart_charts(results: &Tradeoffs) -> Vec<BarChart> {
    let Some(first) = results.carts.first() else { return Vec::new() };
    let charts = first.headings().into_iter().enumerate().map(|(index, title)| {
        let bars = results.carts.iter().map(|it| Bar {
            label: it.label(),
            policy: it.keyspace.policy(),
            share: it.shares()[index],
        });
        BarChart { title, bars: bars.collect() }
    });
    charts.collect()
}
