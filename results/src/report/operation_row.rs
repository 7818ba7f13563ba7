//! The rows of the table of operations, which both reports show: counts and latencies of each function, and
//! of each kind of fault.

use crate::latency::quantiles::Quantiles;
use crate::run::summary::{FunctionSummary, Summary};
use crate::run::under_faults::NONE;
use crate::text::quantity;

/// A row of a table of operations.
pub(crate) struct OperationRow {
    /// Workload and function, or workload and fault.
    pub(crate) name: String,
    /// Numbers of `ok`, `info` and `fail`.
    pub(crate) counts: [String; 3],
    /// Latencies: p50, p90, p99, p99.9 and the maximum.
    pub(crate) quantiles: [String; 5],
}

/// How many operations were never sent, as a part of the row's name.
fn with_shed(name: String, shed: u64) -> String {
    match shed {
        0 => name,
        _ => format!("{name}, {} never sent", quantity::count(shed)),
    }
}

impl OperationRow {
    fn of(name: String, summary: &FunctionSummary) -> OperationRow {
        let counts = summary.operations;
        let counts = [counts.ok, counts.info, counts.fail].map(quantity::count);
        let name = with_shed(name, summary.shed);
        OperationRow { name, counts, quantiles: quantile_cells(summary.latency_us) }
    }

    /// Returns a row with the service times, if they differ from the latencies.
    fn of_service(name: &str, summary: &FunctionSummary) -> Option<OperationRow> {
        let name = format!("{name} service time");
        let quantiles = quantile_cells(Some(summary.service_us?));
        Some(OperationRow { name, counts: [const { String::new() }; 3], quantiles })
    }
}

/// Returns a row for each function of each workload, and one more for its service times in an open loop.
pub(crate) fn operation_rows(summary: &Summary) -> Vec<OperationRow> {
    let rows = summary.workloads.iter().flat_map(|(workload, it)| {
        let named = it.functions.iter();
        named.flat_map(move |(name, it)| {
            let name = format!("{workload}.{name}");
            let service = OperationRow::of_service(&name, it);
            [Some(OperationRow::of(name, it)), service].into_iter().flatten()
        })
    });
    rows.collect()
}

/// Returns a row for each workload and each kind of fault that was in force, with what clients called
/// meanwhile; first without any.
pub(crate) fn fault_rows(summary: &Summary) -> Vec<OperationRow> {
    let rows = summary.workloads.iter().flat_map(|(workload, it)| {
        let (none, faults): (Vec<_>, Vec<_>) =
            it.under_faults.iter().partition(|(kind, _)| *kind == NONE);
        let named = none.into_iter().chain(faults);
        named.map(move |(kind, it)| {
            let during = if kind == NONE { "without faults" } else { &format!("during {kind}") };
            OperationRow::of(format!("{workload} {during}"), it)
        })
    });
    rows.collect()
}

/// Formats p50, p90, p99, p99.9 and the maximum, or returns five dashes if there are no latencies.
fn quantile_cells(quantiles: Option<Quantiles>) -> [String; 5] {
    let Some(of) = quantiles else { return std::array::from_fn(|_| "–".to_owned()) };
    [of.p50, of.p90, of.p99, of.p999, of.max].map(quantity::microseconds)
}
