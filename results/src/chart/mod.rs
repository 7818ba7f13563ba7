//! The charts of a report, written as SVG without scripts, external resources or fonts.
//!
//! ```text
//! scale     converts values to coordinates, and chooses round numbers for ticks
//! svg       writes elements and attributes, and escapes all text
//! overview  the whole run on one time axis, built from the parts in `frame`
//! faults, availability, latency, repair     its panels
//! interval  the operations of one witness
//! cycle     the transactions of a cycle and their dependencies, placed by `ring`
//! estimates measured points with confidence intervals
//! curves    small charts of sweeps and benchmarks
//! spectrum  latency by percentile
//! ```
//!
//! Colours are CSS classes that the page's style sheet defines, so that a chart fits light mode, dark mode and print.
//! Charts of a run are [`WIDTH`] units wide, and the browser scales them.
//!
//! Source: Heckbert, "Nice Numbers for Graph Labels", Graphics Gems, 1990; Tufte, "The Visual
//! Display of Quantitative Information", 1983 (label the line, erase the box).

mod availability;
mod curves;
mod cycle;
mod estimates;
mod faults;
mod frame;
mod interval;
mod latency;
mod overview;
mod repair;
mod ring;
mod scale;
#[cfg(test)]
mod snapshot_tests;
mod spectrum;
mod svg;

pub(crate) use curves::{Axis, Band, Curve, banded_curves, curves};
pub(crate) use cycle::cycle_diagram;
pub(crate) use estimates::{Estimate, estimates};
pub(crate) use frame::Run;
pub(crate) use interval::interval_diagram;
pub(crate) use overview::Overview;
pub(crate) use ring::Shape;
pub(crate) use spectrum::{percentile_axis, spectrum, spectrum_curve};

/// Width of every chart of a run, in SVG units.
const WIDTH: f64 = 1000.0;

/// Space left of every plot, for the names of lanes and the numbers of the axis.
const LEFT: f64 = 64.0;
