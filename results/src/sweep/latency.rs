//! The table of latencies. Each stands beside the share of operations that were answered, because a configuration
//! that refuses its slow operations would otherwise seem the fastest.

use serde::Serialize;

use super::figures::{DASH, table};
use super::{Service, Share};
use crate::latency::percentiles::{Percentile, Percentiles};
use crate::text::table::Table;

/// The reads or the writes of some clients.
#[derive(Clone, Copy, Debug, Serialize)]
#[expect(clippy::struct_field_names, reason = "the names are those of `dynamo.json`")]
pub(super) struct Latency {
    pub(super) latency_us: Percentiles,
    pub(super) median_interval_us: Option<[u64; 2]>,
    pub(super) answered: Share,
}

pub(super) struct LatencyRow {
    pub(super) name: String,
    /// Reads and writes.
    pub(super) latencies: [Latency; 2],
    pub(super) stale: Share,
}

impl Default for Latency {
    fn default() -> Latency {
        Latency::new(&Service { due: 0, latency_us: Percentiles::default() }, None)
    }
}

impl Latency {
    pub(super) fn new(service: &Service, median_interval_us: Option<[u64; 2]>) -> Latency {
        Latency { latency_us: service.latency_us, median_interval_us, answered: service.answered() }
    }

    fn median(&self) -> String {
        let Some(median) = self.latency_us.p50 else { return DASH.to_owned() };
        let margin = self.median_interval_us.map(|[low, high]| {
            let margin = median.abs_diff(low).max(median.abs_diff(high)).next_multiple_of(100);
            format!(" ±{}", milliseconds(margin))
        });
        milliseconds(median) + &margin.unwrap_or_default()
    }
}

/// Returns the table for the clients at `place`, with the percentiles that have enough samples. `None` without rows.
pub(super) fn latency_table(place: &str, rows: &[LatencyRow]) -> Option<Table> {
    let measured = || rows.iter().flat_map(|it| &it.latencies).map(|it| it.latency_us);
    let lacks_p99 = measured().any(|it| it.p90.is_some() && it.p99.is_none());
    let tails = &[Percentile::P90, Percentile::P99, Percentile::P999][usize::from(!lacks_p99)..];
    let cells = |it: &Latency| {
        let tails = tails.iter().map(|tail| it.latency_us.at(*tail));
        let tails = tails.map(|us| us.map_or(DASH.to_owned(), milliseconds));
        [it.answered.percent(), it.median()].into_iter().chain(tails).collect::<Vec<_>>()
    };
    let lines = rows.iter().map(|row| {
        let figures = row.latencies.iter().flat_map(cells);
        [row.name.clone()].into_iter().chain(figures).chain([row.stale.to_string()]).collect()
    });
    let headings = ["reads answered", "writes answered"].map(|kind| {
        let percentiles = [Percentile::P50].iter().chain(tails).map(Percentile::to_string);
        [kind.to_owned()].into_iter().chain(percentiles).collect::<Vec<_>>()
    });
    let headings: Vec<_> =
        headings.iter().flatten().map(String::as_str).chain(["stale at first"]).collect();
    let title = format!("{place}: latency, ms");
    (!rows.is_empty()).then(|| table(&[&title], &headings, lines.collect()))
}

pub(super) fn milliseconds(microseconds: u64) -> String {
    format!("{:.1}", microseconds as f64 / 1e3)
}
