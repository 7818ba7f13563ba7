//! A small chart of curves between two axes, for everything that is not drawn over the time of a run.

use super::frame::headroom;
use super::scale::{Linear, Log, label};
use super::svg::{Anchor, Rect, Svg, polyline};

const WIDTH: f64 = 380.0;
const HEIGHT: f64 = 220.0;
/// Edges of the area in which the data is drawn.
const LEFT: f64 = 48.0;
const RIGHT: f64 = WIDTH - 22.0;
const TOP: f64 = 28.0;
const BOTTOM: f64 = HEIGHT - 42.0;
const TICKS: usize = 5;

/// An axis that reaches from its first tick to its last.
pub(crate) struct Axis {
    title: &'static str,
    is_logarithmic: bool,
    /// Values and their labels, ascending.
    ticks: Vec<(f64, String)>,
}

/// A line through some points.
pub(crate) struct Curve {
    /// CSS classes for colour and dashes.
    pub(crate) class: String,
    /// Both values of each point, and its tooltip. A point without a tooltip gets no dot.
    pub(crate) points: Vec<(f64, f64, String)>,
}

/// A shaded range of the horizontal axis, with a name as its tooltip.
pub(crate) struct Band {
    pub(crate) from: f64,
    pub(crate) to: f64,
    pub(crate) name: String,
}

impl Axis {
    /// Returns an axis with these labels at 0, 1, 2 and so on.
    pub(crate) fn labelled(title: &'static str, labels: impl Iterator<Item = String>) -> Axis {
        let ticks = (0..).map(f64::from).zip(labels).collect();
        Axis { title, is_logarithmic: false, ticks }
    }

    /// Returns a linear axis from zero that has room for all `values`.
    pub(crate) fn linear(title: &'static str, values: impl Iterator<Item = f64>) -> Axis {
        let highest = headroom(values.fold(0.0, f64::max), TICKS);
        Axis::at(title, false, Linear::new((0.0, highest), (0.0, 1.0)).ticks(TICKS))
    }

    /// Returns a logarithmic axis that has room for all `values`. *Requires* positive ones.
    pub(crate) fn logarithmic(title: &'static str, values: impl Iterator<Item = f64>) -> Axis {
        let domain = values.map(|it| (it, it)).reduce(|a, b| (a.0.min(b.0), a.1.max(b.1)));
        Axis::at(title, true, Log::new(domain.unwrap_or((1.0, 1.0)), (0.0, 1.0)).ticks())
    }

    fn at(title: &'static str, is_logarithmic: bool, ticks: Vec<f64>) -> Axis {
        let short =
            |tick: f64| if tick >= 1e4 { format!("{}k", label(tick / 1e3)) } else { label(tick) };
        Axis { title, is_logarithmic, ticks: ticks.into_iter().map(|it| (it, short(it))).collect() }
    }

    /// Returns the coordinate of `value`, if the axis is drawn over `range`.
    fn place(&self, value: f64, range: (f64, f64)) -> f64 {
        let bent = |value: f64| if self.is_logarithmic { value.log10() } else { value };
        let [low, high] =
            [self.ticks.first(), self.ticks.last()].map(|it| it.map_or(0.0, |it| bent(it.0)));
        Linear::new((low, high), range).at(bent(value))
    }
}

/// Draws `curves`, the last in front.
pub(crate) fn curves(x: &Axis, y: &Axis, curves: &[Curve]) -> String {
    draw_curves(x, y, curves).finish()
}

/// Draws `curves` with shaded `bands`.
pub(crate) fn banded_curves(x: &Axis, y: &Axis, bands: &[Band], curves: &[Curve]) -> String {
    let mut svg = draw_curves(x, y, curves);
    for band in bands {
        let [from, to] = [band.from, band.to].map(|it| x.place(it, (LEFT, RIGHT)));
        let rect = Rect { x: from, y: TOP, width: (to - from).max(1.0), height: BOTTOM - TOP };
        svg.rect("band", rect, Some(&band.name));
    }
    svg.finish()
}

/// Returns the coordinates of a pair of values.
pub(super) fn position(x: &Axis, y: &Axis, point: (f64, f64)) -> (f64, f64) {
    (x.place(point.0, (LEFT, RIGHT)), y.place(point.1, (BOTTOM, TOP)))
}

/// Returns an unfinished image of the axes and `curves`.
pub(super) fn draw_curves(x: &Axis, y: &Axis, curves: &[Curve]) -> Svg {
    let mut svg = Svg::sized(WIDTH, HEIGHT, &format!("{} by {}", y.title, x.title));
    let (across, up) = (|it| x.place(it, (LEFT, RIGHT)), |it| y.place(it, (BOTTOM, TOP)));
    for (tick, words) in &y.ticks {
        svg.line("grid", (LEFT, up(*tick)), (RIGHT, up(*tick)));
        svg.text("tick", (LEFT - 8.0, up(*tick) + 4.0), Anchor::End, words);
    }
    for (tick, words) in &x.ticks {
        svg.line("axis", (across(*tick), BOTTOM), (across(*tick), BOTTOM + 4.0));
        svg.text("tick", (across(*tick), BOTTOM + 18.0), Anchor::Middle, words);
    }
    svg.line("axis", (LEFT, BOTTOM), (RIGHT, BOTTOM));
    svg.text("unit", (0.0, 12.0), Anchor::Start, y.title);
    svg.text("unit", (f64::midpoint(LEFT, RIGHT), HEIGHT - 5.0), Anchor::Middle, x.title);
    for Curve { class, points } in curves.iter().filter(|curve| !curve.points.is_empty()) {
        let placed: Vec<_> = points.iter().map(|(x, y, _)| (across(*x), up(*y))).collect();
        svg.path(&format!("line {class}"), &polyline(&placed));
        for (centre, (_, _, tooltip)) in placed.into_iter().zip(points) {
            if !tooltip.is_empty() {
                svg.dot(&format!("dot {class}"), centre, tooltip);
            }
        }
    }
    svg
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_value_lies_on_its_axis() {
        for value in (0..400).map(|step| 0.003 * 1.05_f64.powi(step)) {
            let values = || [value, value / 7.0].into_iter();
            for axis in [Axis::linear("", values()), Axis::logarithmic("", values())] {
                let is_on_it = |it| (0.0..=1.0).contains(&axis.place(it, (0.0, 1.0)));
                assert!(values().all(is_on_it), "{value}: {:?}", axis.ticks);
            }
        }
    }
}
