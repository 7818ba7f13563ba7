//! The columns of the list of runs: how each is called, shown and sorted.

use std::cmp::Ordering;

use super::run::{Figures, ListedRun};
use crate::text::quantity;

/// A column of the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Column {
    Verdict,
    Suite,
    Anomalies,
    Started,
    Seed,
    Duration,
    Operations,
    Ok,
    P99,
    Faults,
}

impl Column {
    /// The columns with one figure each, which follow the others.
    pub(super) const FIGURES: [Column; 7] = [
        Column::Started,
        Column::Seed,
        Column::Duration,
        Column::Operations,
        Column::Ok,
        Column::P99,
        Column::Faults,
    ];

    /// Returns all columns from left to right.
    pub(super) fn all() -> impl Iterator<Item = Column> {
        [Column::Verdict, Column::Suite, Column::Anomalies].into_iter().chain(Column::FIGURES)
    }

    /// Returns its heading.
    pub(super) fn title(self) -> &'static str {
        match self {
            Column::Verdict => "Verdict",
            Column::Suite => "Suite",
            Column::Anomalies => "Anomalies",
            Column::Started => "Started",
            Column::Seed => "Seed",
            Column::Duration => "Duration",
            Column::Operations => "Operations",
            Column::Ok => "ok",
            Column::P99 => "p99",
            Column::Faults => "Faults",
        }
    }

    /// Returns its name in URLs.
    pub(super) fn name(self) -> String {
        self.title().to_lowercase()
    }

    /// Returns the text of `run` in this column; empty if the run has none.
    pub(super) fn cell(self, run: &ListedRun) -> String {
        let figures = run.figures.as_ref();
        let cell = match self {
            Column::Verdict => Some(run.state.name().to_owned()),
            Column::Suite => Some(run.suite.clone()),
            Column::Anomalies => Some(run.anomaly_names()),
            Column::Started => run.started.map(|it| it.strftime("%F %T").to_string()),
            Column::Seed => run.seed.map(|seed| seed.to_string()),
            Column::Duration => self.number(run).map(quantity::duration),
            Column::Operations | Column::Faults => self.number(run).map(quantity::count),
            Column::Ok => figures.map(|it| quantity::percent(share_ok(it))),
            Column::P99 => self.number(run).map(quantity::microseconds),
        };
        cell.unwrap_or_default()
    }

    /// Orders two runs by this column. Runs without a value come last in both directions.
    pub(super) fn order(self, one: &ListedRun, other: &ListedRun, is_descending: bool) -> Ordering {
        let order = match self {
            Column::Verdict => one.state.cmp(&other.state),
            Column::Suite => one.suite.cmp(&other.suite),
            Column::Anomalies => one.anomalies.cmp(&other.anomalies),
            _ => self.number(one).cmp(&self.number(other)),
        };
        let order = if is_descending { order.reverse() } else { order };
        self.is_empty(one).cmp(&self.is_empty(other)).then(order)
    }

    fn is_empty(self, run: &ListedRun) -> bool {
        match self {
            Column::Verdict => false,
            Column::Suite => run.suite.is_empty(),
            Column::Anomalies => run.anomalies.is_empty(),
            _ => self.number(run).is_none(),
        }
    }

    /// Returns the number by which a column of [`Column::FIGURES`] is sorted.
    fn number(self, run: &ListedRun) -> Option<u64> {
        let figures = run.figures.as_ref();
        match self {
            Column::Verdict | Column::Suite | Column::Anomalies => None,
            Column::Started => run.started?.as_microsecond().try_into().ok(),
            Column::Seed => run.seed,
            Column::Duration => Some(figures?.duration_ms),
            Column::Operations => Some(figures?.operations.total()),
            Column::Ok => Some((share_ok(figures?)? * 1e9) as u64),
            Column::P99 => figures?.p99_us,
            Column::Faults => Some(figures?.faults as u64),
        }
    }
}

/// Returns the share of operations that ended `ok`, or `None` if there were none at all.
fn share_ok(figures: &Figures) -> Option<f64> {
    let counts = figures.operations;
    (counts.total() > 0).then(|| counts.ok as f64 / counts.total() as f64)
}
