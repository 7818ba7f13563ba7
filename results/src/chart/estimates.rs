//! A small chart of measured points with confidence intervals, in front of the lines that models predict.

use itertools::Itertools as _;

use super::curves::{Axis, Curve, draw_curves, position};
use super::svg::Anchor;
use crate::text::columns;

/// The room that a label takes, and each of its characters.
const CHARACTER_WIDTH: f64 = 5.5;
const LABEL_HEIGHT: f64 = 11.0;

/// A measured point.
pub(crate) struct Estimate {
    pub(crate) x: f64,
    pub(crate) y: f64,
    /// The confidence interval of `y`.
    pub(crate) interval: [f64; 2],
    pub(crate) class: &'static str,
    /// A short name, or empty.
    pub(crate) label: String,
    pub(crate) tooltip: String,
}

/// Draws the chart. A label moves up until it covers no point and no other label.
pub(crate) fn estimates(
    x: &Axis,
    y: &Axis,
    predictions: &[Curve],
    estimates: &[Estimate],
) -> String {
    let mut svg = draw_curves(x, y, predictions);
    let place = |point| position(x, y, point);
    let longest = estimates.iter().map(|it| columns::width(&it.label)).max().unwrap_or(0);
    let label_width = (longest + 2) as f64 * CHARACTER_WIDTH;
    let mut taken = Vec::new();
    let mut labels = Vec::new();
    // From right to left, so that no leader crosses a lower label.
    for estimate in estimates.iter().sorted_by(|a, b| b.x.total_cmp(&a.x)) {
        let centre = place((estimate.x, estimate.y));
        if !estimate.label.is_empty() {
            taken.push(centre);
            let spot = free_spot(centre, label_width, &taken);
            taken.push(spot);
            svg.line("leader", centre, spot);
            labels.push(((centre.0 + 3.0, spot.1 + 3.0), &estimate.label));
        }
        let [low, high] = estimate.interval.map(|bound| place((estimate.x, bound)));
        svg.line(&format!("line {}", estimate.class), low, high);
        svg.dot(&format!("dot {}", estimate.class), centre, &estimate.tooltip);
    }
    for (start, label) in labels {
        svg.text("point", start, Anchor::Start, label);
    }
    svg.finish()
}

/// Returns the lowest place above a point where its label can begin, given the places `taken` to its right.
fn free_spot((x, mut y): (f64, f64), width: f64, taken: &[(f64, f64)]) -> (f64, f64) {
    while taken.iter().any(|it| it.0 - x < width && (it.1 - y).abs() < LABEL_HEIGHT) {
        y -= 1.0;
    }
    (x, y)
}
