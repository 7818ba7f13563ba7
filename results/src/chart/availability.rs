//! The overview's panel of availability: the operations of clients per second, stacked by outcome.

use super::frame::{HEIGHT, Panel, Run, Strip, Tick, headroom, tooltip};
use super::scale::{Linear, label};
use super::svg::Rect;
use crate::run::phrases;
use crate::run::series::Series;
use crate::run::summary::Counts;
use crate::text::quantity;

const LEGEND: [(&str, &str); 3] =
    [("ok", "ok"), ("info", "info: outcome unknown"), ("fail", "fail: no effect")];

/// Draws the panel of one workload. `unsent` operations were due, and found no free client.
pub(super) fn panel(workload: &str, unsent: u64, series: &Series, run: Run<'_>) -> Panel {
    let rates = series.buckets.iter().map(|bucket| series.per_second(bucket.counts.total()));
    let scale = Linear::new((0.0, headroom(rates.fold(0.0, f64::max), 8)), (HEIGHT, 0.0));
    let level = |rate| Tick { percent: scale.at(rate), label: rate_label(rate) };
    let levels: Vec<Tick> = scale.ticks(3).into_iter().map(level).collect();
    let mut svg = run.plot("Operations per second over time", &levels);
    let mut total = Counts::default();
    for (index, bucket) in series.buckets.iter().enumerate() {
        let counts = bucket.counts;
        let period = series.span(index);
        let column = run.column(period);
        let mut y = HEIGHT;
        for (class, count) in [("ok", counts.ok), ("info", counts.info), ("fail", counts.fail)] {
            let height = HEIGHT - scale.at(series.per_second(count));
            y -= height;
            if count > 0 {
                svg.rect(class, Rect { y, height, ..column }, None);
            }
        }
        svg.rect("hover", column, Some(&tooltip(period, &phrases::counts(counts))));
        total += counts;
    }
    Panel {
        class: "tall",
        title: format!("Availability of {workload}"),
        note: note(total, unsent),
        legend: LEGEND.map(|(class, text)| (class.to_owned(), text.to_owned())).into(),
        strips: vec![Strip { plot: svg.finish(), levels, ..Strip::default() }],
    }
}

fn note(counts: Counts, unsent: u64) -> String {
    let sent = quantity::counted(counts.total(), "client operation");
    let succeeded = format!("{} of {sent} succeeded", quantity::count(counts.ok));
    match unsent {
        0 => succeeded,
        _ => format!("{succeeded}; {} more never sent", quantity::count(unsent)),
    }
}

fn rate_label(rate: f64) -> String {
    if rate >= 1e3 { format!("{}k/s", label(rate / 1e3)) } else { format!("{}/s", label(rate)) }
}
