//! The tables of a sweep's reports. None has a column in which nothing was measured.

use itertools::Itertools as _;

use super::latency::{Latency, LatencyRow, latency_table};
use super::served::{ServedRow, ServedTable, Tile};
use super::{Cell, Heading, PropertyVerdict, Samples, Share, Side, Sweep};
use crate::text::quantity::{count, counted, latency, microseconds, percent};
use crate::text::table::Table;

/// The text of a figure with too few samples.
pub(super) const DASH: &str = "–";

/// Returns a table without the columns that have only dashes.
pub(super) fn table(names: &[&str], numbers: &[&str], mut rows: Vec<Vec<String>>) -> Table {
    let mut names = names.to_vec();
    let mut numbers = numbers.to_vec();
    for column in (1..names.len() + numbers.len()).rev() {
        if rows.iter().all(|row| row[column] == DASH) {
            for row in &mut rows {
                row.remove(column);
            }
            match column.checked_sub(names.len()) {
                Some(number) => numbers.remove(number),
                None => names.remove(column),
            };
        }
    }
    Table::new(&names, &numbers, rows)
}

impl Sweep {
    /// Returns the verdict of each row on each property under `fault`.
    pub(super) fn verdict_table(&self, fault: &Heading) -> Table {
        let properties = self.under(fault).flat_map(Cell::properties);
        let labels = properties.map(PropertyVerdict::label).unique().collect_vec();
        let rows = self.under(fault).map(|cell| {
            let verdicts = labels.iter().map(|&label| {
                let property = cell.property(label);
                property.map_or(String::new(), |it| format!("{} {}", it.look().0, it.outcome()))
            });
            [self.row_name(cell)].into_iter().chain(verdicts).collect()
        });
        table(&[&[fault.name.as_str()][..], &labels].concat(), &[], rows.collect())
    }

    /// Returns the shares of reads and writes that each row answered at each place, before `fault` and during it.
    pub(super) fn served_table(&self, fault: &Heading) -> ServedTable {
        let places = self.places(fault);
        let rows = self.under(fault).map(|cell| {
            let shares = places.iter().map(|&place| match cell.at(place) {
                Some(it) => [it.reads, it.writes].map(|it| Tile::of(it.answered())),
                None => [Tile::of(Share::UNKNOWN); 2],
            });
            let name = self.row_name(cell);
            ServedRow { name, answered: shares.collect(), stale: cell.stale_reads() }
        });
        ServedTable {
            caption: fault.name.clone(),
            places: places.iter().map(ToString::to_string).collect(),
            rows: rows.collect(),
        }
    }

    /// Returns the latencies of all rows for each place that got answers during `fault`, or before it if
    /// `is_baseline`. The `samples` of each cell add the intervals of the medians.
    pub(super) fn latency_tables(
        &self,
        fault: &Heading,
        is_baseline: bool,
        samples: &[Samples],
    ) -> Vec<Table> {
        let places = self.places(fault).into_iter();
        let tables = places.filter(|it| (it.side == Side::NoFault) == is_baseline).map(|place| {
            let cells = self.cells.iter().enumerate().filter(|it| it.1.fault == fault.name);
            let rows = cells.filter_map(|(index, cell)| {
                let latencies = cell.at(place)?.operations().map(|it| Latency::new(it.1, None));
                let latencies = samples.get(index).map_or(latencies, |it| it.latencies(place));
                Some(LatencyRow { name: self.row_name(cell), latencies, stale: Share::UNKNOWN })
            });
            let rows = rows.collect_vec();
            rows.iter().flat_map(|it| &it.latencies).find_map(|it| it.latency_us.p50)?;
            latency_table(&place.to_string(), &rows)
        });
        tables.flatten().collect()
    }
}

impl Cell {
    /// Returns the availability and latencies at each place. `samples` add the interval of each median.
    pub(super) fn client_table(&self, samples: Option<&Samples>) -> Table {
        let mut rows = Vec::new();
        for (place, clients) in self.places() {
            for (kind, (operation, service)) in clients.operations().into_iter().enumerate() {
                let interval = samples.and_then(|it| it.latencies(place)[kind].median_interval_us);
                rows.push(vec![
                    format!("{place}, {operation}s"),
                    count(service.due),
                    service.answered().to_string(),
                    latency(service.latency_us.p50),
                    interval.map_or(DASH.to_owned(), |it| it.map(microseconds).join(" to ")),
                    latency(service.latency_us.p90),
                    latency(service.latency_us.p99),
                    latency(service.latency_us.p999),
                ]);
            }
        }
        table(
            &["Clients"],
            &["Scheduled", "Answered", "p50", "Interval of p50", "p90", "p99", "p99.9"],
            rows,
        )
    }

    /// Describes the stale reads in a sentence.
    pub(super) fn describe_staleness(&self) -> String {
        let Some(staleness) = &self.staleness else {
            return "No read could be measured for staleness.".to_owned();
        };
        let predicted = staleness.closed_form.first();
        let predicted = predicted.map(|&it| format!(" (random quorums: {})", percent(Some(it))));
        format!(
            "{} of {} missed an acknowledged write{}.",
            self.stale_reads(),
            counted(staleness.reads, "read"),
            predicted.unwrap_or_default()
        )
    }
}
