//! The details of one cell on the page: verdicts beside theory, figures of each side, and curves of staleness.

use checker::Verdict;

use super::figures::{DASH, table};
use super::{Cell, Expected, PropertyVerdict, Samples, Staleness};
use crate::chart::{Axis, Curve, curves};
use crate::text::quantity::{self, percent};
use crate::text::table::Table;

pub(super) struct Detail<'s> {
    pub(super) index: usize,
    pub(super) cell: &'s Cell,
    pub(super) properties: Table,
    pub(super) clients: Table,
    /// Staleness in versions and in time, as SVG. Empty if both would be flat at zero.
    pub(super) charts: Vec<String>,
    pub(super) has_closed_form: bool,
}

impl<'s> Detail<'s> {
    pub(super) fn of(index: usize, cell: &'s Cell, samples: Option<&Samples>) -> Detail<'s> {
        let measured = cell.staleness.as_ref();
        Detail {
            index,
            cell,
            properties: property_table(cell),
            clients: cell.client_table(samples),
            charts: measured.map_or_default(charts),
            has_closed_form: measured.is_some_and(|it| !it.closed_form.is_empty()),
        }
    }
}

/// Returns the verdicts of a cell beside the predictions.
pub(super) fn property_table(cell: &Cell) -> Table {
    let rows = cell.properties.iter().map(|it| promise(it, cell.runs.len()));
    table(&["Property", "Runs", "Theory"], &[], rows.collect())
}

fn promise(promise: &PropertyVerdict, runs: usize) -> Vec<String> {
    let seen = match promise.verdict {
        Verdict::Invalid => format!("violated in {} of {runs}", promise.broken_runs),
        _ => promise.outcome().to_owned(),
    };
    let theory = promise.expected.as_ref().map_or(DASH.to_owned(), |expected| match expected {
        Expected::Holds => expected.name().to_owned(),
        Expected::MayBreak(why) | Expected::Breaks(why) => format!("{}: {why}", expected.name()),
    });
    vec![promise.label().to_owned(), quantity::together(&seen), theory]
}

fn charts(staleness: &Staleness) -> Vec<String> {
    let Staleness { behind_versions, closed_form, behind_ns, .. } = staleness;
    let (times, late): (Vec<u64>, Vec<f64>) = behind_ns.iter().copied().unzip();
    let shares = || behind_versions.iter().chain(closed_form).chain(&late);
    if shares().all(|share| *share == 0.0) {
        return Vec::new();
    }
    let y = Axis::linear("% of reads", shares().map(|share| share * 100.0));
    let versions = (1..=behind_versions.len()).map(|it| it.to_string());
    let versions = Axis::labelled("versions behind, at least", versions);
    let times = times.iter().map(|ns| format!("{:.0}", *ns as f64 / 1e6));
    let times = Axis::labelled("ms behind, more than", times);
    vec![
        curves(&versions, &y, &[curve("max dashed", closed_form), curve("p99", behind_versions)]),
        curves(&times, &y, &[curve("p99", &late)]),
    ]
}

fn curve(class: &str, shares: &[f64]) -> Curve {
    let point = |(at, &share): (usize, &f64)| (at as f64, share * 100.0, percent(Some(share)));
    Curve { class: class.to_owned(), points: shares.iter().enumerate().map(point).collect() }
}
