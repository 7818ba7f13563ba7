//! The parts of the overview, which share one time axis.
//!
//! ```text
//! Panel   Faults
//! Strip     n1    [1 kill]      [3 pause]       bars
//! Panel   Latency
//! Strip     1 ms  ___/\____________/\___        levels, plot
//! ```
//!
//! A plot is SVG without text, which the browser stretches. All text is HTML, placed in percent, so that it keeps its
//! size on a phone.

use checker::FaultWindow;

use super::WIDTH;
use super::scale::nice;
use super::svg::{Rect, Svg};
use crate::faults::windows::{Phase, true_end};
use crate::text::quantity;

/// Height of a plot, so that a vertical coordinate is also a percentage.
pub(super) const HEIGHT: f64 = 100.0;

/// The data of a run that all charts over time show.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Run<'a> {
    /// Time of the last event, in nanoseconds since the run began.
    pub(crate) last: u64,
    /// The faults that were injected.
    pub(crate) faults: &'a [FaultWindow],
    /// The phases, in order.
    pub(crate) phases: &'a [Phase],
}

/// Strips under one heading.
pub(super) struct Panel {
    pub(super) class: &'static str,
    pub(super) title: String,
    pub(super) note: String,
    /// The CSS class and the meaning of each colour.
    pub(super) legend: Vec<(String, String)>,
    pub(super) strips: Vec<Strip>,
}

/// A plot, or rows of bars.
#[derive(Default)]
pub(super) struct Strip {
    pub(super) name: String,
    pub(super) plot: String,
    /// The ticks of the vertical axis.
    pub(super) levels: Vec<Tick>,
    pub(super) rows: Vec<Vec<Bar>>,
}

/// A labelled position on an axis.
pub(super) struct Tick {
    pub(super) percent: f64,
    pub(super) label: String,
}

/// A labelled period.
pub(super) struct Bar {
    pub(super) begin: u64,
    pub(super) end: u64,
    pub(super) class: String,
    pub(super) label: String,
    pub(super) tooltip: String,
}

impl Run<'_> {
    /// Returns the position of a time on the axis.
    pub(super) fn percent(&self, time: u64) -> f64 {
        time.min(self.last) as f64 / self.last.max(1) as f64 * 100.0
    }

    /// Returns the part of a plot between two times.
    pub(super) fn column(&self, (begin, end): (u64, u64)) -> Rect {
        let [x, right] = [begin, end].map(|time| self.percent(time) * WIDTH / 100.0);
        Rect { x, y: 0.0, width: right - x, height: HEIGHT }
    }

    /// Returns when a fault acted, or `None` if it never began. A scenario only encloses the faults that it starts.
    pub(super) fn period_of(&self, fault: &FaultWindow) -> Option<(u64, u64)> {
        let begin = fault.begin.filter(|_| fault.kind != "scenario")?;
        Some((begin, true_end(fault).unwrap_or(self.last).max(begin)))
    }

    /// Begins a plot, with a band for each fault and a line for each level.
    pub(super) fn plot(&self, description: &str, levels: &[Tick]) -> Svg {
        let mut svg = Svg::stretched(HEIGHT, description);
        for period in self.faults.iter().filter_map(|fault| self.period_of(fault)) {
            svg.rect("band", self.column(period), None);
        }
        for level in levels {
            svg.line("grid", (0.0, level.percent), (WIDTH, level.percent));
        }
        svg
    }
}

/// Returns a tooltip that begins with its period.
pub(super) fn tooltip((begin, end): (u64, u64), text: &str) -> String {
    format!("{} – {} s\n{}", quantity::seconds(begin), quantity::seconds(end), text.trim_end())
}

/// Returns the smallest multiple of a round tick distance that is not below `value`.
pub(super) fn headroom(value: f64, ticks: usize) -> f64 {
    let step = nice(value.max(1.0) / ticks as f64);
    (value.max(1.0) / step).ceil() * step
}
