//! Formats a comparison of two sets of runs, before and after, for `schism compare` and `schism serve`.
//!
//! The text has a table of violated properties, a table of metrics, and the *gaps*: the reasons why the verdict is
//! unknown, if it is. A `Ruling` holds the verdict and its gaps.

use checker::{Ruling, Verdict, WaiverSyntax};
use itertools::Itertools as _;
use results::{Style, align_columns, gaps};

use super::{Comparison, Difference, MetricChange, PropertyChange, Ratio, Statistic};

/// Formats the whole report: the headline, both tables, and the gaps.
pub fn comparison_text(comparison: &Comparison, ruling: &Ruling, style: Style) -> String {
    const RIGHT_ALIGNED: std::ops::Range<usize> = 1..3; // The columns `before` and `after`.
    let mut text = format!("{}\n", headline(comparison, ruling));
    if !comparison.properties.is_empty() {
        let header = ["violated property", "before", "after", ""].map(str::to_owned);
        let rows: Vec<_> =
            [header].into_iter().chain(comparison.properties.iter().map(property_row)).collect();
        let paths = comparison.properties.iter().map(|property| property.example.display());
        let examples = paths.map(|path| format!("  such as {path}\n"));
        text.push('\n');
        let below_rows = [String::new()].into_iter().chain(examples); // The header has no example.
        for (line, example) in align_columns("", &rows, RIGHT_ALIGNED).lines().zip(below_rows) {
            text.extend([line, "\n", &example]);
        }
    }
    if !comparison.metrics.is_empty() {
        let header =
            ["median of the runs", "before", "after", "ratio (interval)", ""].map(str::to_owned);
        let rows: Vec<_> =
            [header].into_iter().chain(comparison.metrics.iter().map(metric_row)).collect();
        text.extend(["\n", &align_columns("", &rows, RIGHT_ALIGNED)]);
    }
    text + "\n" + &gaps::text(ruling, WaiverSyntax::Option, style)
}

/// Formats the verdict and the number of runs as one sentence.
pub fn headline(comparison: &Comparison, ruling: &Ruling) -> String {
    let result = match ruling.verdict() {
        Verdict::Invalid => "Worse".to_owned(),
        Verdict::Unknown => {
            let reasons = ruling.undecided.iter().map(|gap| gap.reason.name().replace('-', " "));
            format!("Unknown: {}", reasons.unique().join(", "))
        }
        Verdict::Valid if comparison.worst_change() == Difference::Better => "Better".to_owned(),
        Verdict::Valid => "No difference found".to_owned(),
    };
    let [before, after] = comparison.runs;
    format!("{result} (runs: {before} before, {after} after).")
}

/// Formats the headline, followed by a line for each gap and for each thing that was not checked.
pub fn summary(comparison: &Comparison) -> String {
    let ruling = comparison.ruling(&[]);
    let gaps = ruling.undecided.iter().map(|gap| format!("Unknown: {}.", gap.detail));
    let omissions = ruling.not_checked.iter().map(|scope| format!("Not checked: {scope}."));
    [headline(comparison, &ruling)].into_iter().chain(gaps).chain(omissions).join("\n")
}

fn property_row(property: &PropertyChange) -> [String; 4] {
    let PropertyChange { runs, change, .. } = property;
    let [before, after] =
        [0, 1].map(|side| format!("{} of {}", property.violating_runs[side], runs[side]));
    let change = match change {
        Difference::None => "",
        Difference::Better => "violated less often",
        Difference::Unclear => "not significant",
        Difference::Worse => "violated more often",
    };
    [property.name.replace('\n', " "), before, after, change.to_owned()]
}

/// Formats a metric's name, such as `register.read p99`, and its medians before and after. Latencies come in µs.
pub fn metric_cells(metric: &MetricChange) -> [String; 3] {
    let name = format!("{} {}", metric.metric.subject, metric.metric.statistic);
    let [before, after] = metric.medians.map(|value| match metric.metric.statistic {
        Statistic::Throughput => format!("{value:.0}"),
        Statistic::SuccessRate => format!("{value:.1} %"),
        Statistic::Median | Statistic::P99 => format!("{:.2} ms", value / 1e3),
    });
    [name, before, after]
}

fn metric_row(metric: &MetricChange) -> [String; 5] {
    let [name, before, after] = metric_cells(metric);
    let ratio = metric
        .ratio
        .map_or_default(|Ratio { value, low, high }| format!("{value:.2} ({low:.2} to {high:.2})"));
    let change = match metric.change {
        Difference::Worse => "worse",
        Difference::Better => "better",
        Difference::Unclear => "not significant",
        Difference::None => "",
    };
    [name, before, after, ratio, change.to_owned()]
}
