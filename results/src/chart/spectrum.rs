//! The percentile spectrum: latency by percentile, on an axis that gives each further nine the same width.
//!
//! The curve of n samples ends with their maximum, at the percentile 1 − 1/n.
//!
//! Source: the percentile plots of HdrHistogram (Gil Tene).

use itertools::Itertools as _;

use super::curves::{Axis, Curve, curves};
use super::svg::escape;
use crate::latency::percentiles::Latencies;
use crate::text::quantity::latency;

const POINTS_PER_NINE: u32 = 24;
/// More labels than this would overlap.
const LABELS_MAX: u32 = 6;
/// The number of `series-N` classes in `curves.css`.
const COLOURS: usize = 8;

/// Overlays the spectra of named histograms, and returns a `<figure>` with a legend. The page needs `curves.css`.
pub(crate) fn spectrum(series: &[(String, &Latencies)]) -> String {
    let class = |index: usize| {
        format!("series-{}{}", index % COLOURS, ["", " dashed"][index / COLOURS % 2])
    };
    let drawn = || series.iter().enumerate().filter(|(_, it)| it.1.count() > 0);
    let lines: Vec<Curve> =
        drawn().map(|(index, (name, it))| spectrum_curve(&class(index), name, it)).collect();
    let x = percentile_axis(series.iter().map(|it| it.1.count()).max().unwrap_or(0));
    let values = lines.iter().flat_map(|line| &line.points).map(|point| point.1);
    let chart = curves(&x, &Axis::logarithmic("latency in ms", values), &lines);
    let mut keys = drawn().map(|(index, (name, _))| {
        format!(
            r#"<span class="key"><i class="stroke {}"></i>{}</span>"#,
            class(index),
            escape(name)
        )
    });
    format!(
        r#"<figure><div class="curves">{chart}</div><figcaption>{}</figcaption></figure>"#,
        keys.join(" ")
    )
}

/// Returns an axis in nines, with room for the maximum of `count` samples.
pub(crate) fn percentile_axis(count: u64) -> Axis {
    let last = (count.max(2) - 1).ilog10() + 1;
    let stride = last / LABELS_MAX + 1;
    let label =
        |nines: u32| if nines.is_multiple_of(stride) { percentile(nines) } else { String::new() };
    Axis::labelled("percentile", (0..=last).map(label))
}

/// Returns the spectrum in milliseconds over a [`percentile_axis`], with a tooltip at each nine and at the maximum.
pub(crate) fn spectrum_curve(class: &str, name: &str, latencies: &Latencies) -> Curve {
    let point = |nines: f64, nanoseconds: u64, label: Option<String>| {
        let us = nanoseconds.div_ceil(1000).max(1);
        let tooltip = label.map(|label| format!("{name}\n{label} {}", latency(Some(us))));
        (nines, us as f64 / 1e3, tooltip.unwrap_or_default())
    };
    let mut points = Vec::new();
    if latencies.count() > 0 {
        let end = (latencies.count() as f64).log10();
        for index in 0..(end * f64::from(POINTS_PER_NINE)).ceil() as u32 {
            let nines = f64::from(index) / f64::from(POINTS_PER_NINE);
            let is_marked = index > 0 && index.is_multiple_of(POINTS_PER_NINE);
            let label = is_marked.then(|| format!("p{}", percentile(index / POINTS_PER_NINE)));
            let value = latencies.0.value_at_quantile(1.0 - 10_f64.powf(-nines));
            points.push(point(nines, value, label));
        }
        points.push(point(end, latencies.0.max(), Some("max".to_owned())));
    }
    Curve { class: class.to_owned(), points }
}

/// Formats the percentile with this many nines: `0`, `90`, `99`, `99.9`.
fn percentile(nines: u32) -> String {
    let decimals = nines.saturating_sub(2) as usize;
    format!("{:.decimals$}", 100.0 - 100.0 / 10_f64.powf(nines.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_spectrum_marks_each_nine_and_ends_with_the_maximum() {
        let mut latencies = Latencies::default();
        for (us, count) in [(10, 1900), (20, 90), (30, 9), (40, 1)] {
            latencies.record_many(us * 1000 - 500, count);
        }
        let points = spectrum_curve("", "", &latencies).points;
        let marked = points.iter().filter(|point| !point.2.is_empty());
        let marked = marked.map(|(nines, ms, _)| format!("{nines:.1}: {ms}")).join(", ");
        assert_eq!(marked, "1.0: 0.01, 2.0: 0.02, 3.0: 0.03, 3.3: 0.04");

        let empty = Latencies::default();
        let figure = spectrum(&[("<b>".to_owned(), &latencies), ("empty".to_owned(), &empty)]);
        assert!(figure.contains(">99.99<") && !figure.contains(">99.999<"), "{figure}");
        assert!(figure.contains("</i>&lt;b&gt;") && !figure.contains("empty"), "{figure}");
    }
}
