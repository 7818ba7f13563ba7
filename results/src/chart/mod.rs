//! The charts of a report, written as SVG without scripts, external resources or fonts.
//!
//! ```text
//! scale     converts values to coordinates, and chooses round numbers for ticks
//! svg       writes elements and attributes, and escapes all text
//! label_row places labels in a row without overlap
//! frame     what all charts over time share: axis, fault bands, phases
//! throughput, latency, faults     charts over the whole run
//! interval  the operations of one witness
//! cycle     the transactions of a cycle and their dependencies, placed by `ring`
//! curves    small charts of sweeps and benchmarks
//! spectrum  latency by percentile
//! ```
//!
//! Colours are CSS classes that the page's style sheet defines, so that a chart fits light mode, dark mode and print.
//! Charts of a run are [`WIDTH`] units wide, and the browser scales them.
//!
//! Source: Heckbert, "Nice Numbers for Graph Labels", Graphics Gems, 1990; Tufte, "The Visual
//! Display of Quantitative Information", 1983 (label the line, erase the box).

mod curves;
mod cycle;
mod faults;
mod frame;
mod interval;
mod label_row;
mod latency;
mod ring;
mod scale;
#[cfg(test)]
mod snapshot_tests;
mod spectrum;
mod svg;
mod throughput;

pub(crate) use curves::{Axis, Curve, curves};
pub(crate) use cycle::cycle_diagram;
pub(crate) use faults::{fault_timeline, kind_class};
pub(crate) use frame::Run;
pub(crate) use interval::interval_diagram;
pub(crate) use latency::latency_over_time;
pub(crate) use ring::Shape;
pub(crate) use spectrum::{percentile_axis, spectrum, spectrum_curve};
pub(crate) use throughput::throughput_over_time;

/// Width of every chart of a run, in SVG units.
const WIDTH: f64 = 1000.0;

/// Space left of every plot, for the names of lanes and the numbers of the axis.
const LEFT: f64 = 64.0;

/// Space right of every plot, for half of the last number of the axis.
const RIGHT: f64 = 14.0;
