//! The tables of a sweep's reports. None has a column in which nothing was measured.

use itertools::Itertools as _;

use super::{Cell, Heading, Promise, Samples, Sweep};
use crate::text::display_name::sweep_fault;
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
    /// Returns the verdict of each row on each property under `fault`, and its share of stale reads.
    pub(super) fn verdict_table(&self, fault: &Heading) -> Table {
        let properties = self.under(fault).flat_map(Cell::properties);
        let labels = properties.map(Promise::label).unique().collect_vec();
        let rows = self.under(fault).map(|cell| {
            let verdicts = labels.iter().map(|&label| {
                let property = cell.promises.iter().find(|it| it.label() == label);
                property.map_or(String::new(), |it| format!("{} {}", it.look().0, it.outcome()))
            });
            let stale = cell.stale_reads().to_string();
            [self.row_name(cell)].into_iter().chain(verdicts).chain([stale]).collect()
        });
        table(&[&[sweep_fault(&fault.name)][..], &labels].concat(), &["stale"], rows.collect())
    }

    /// Returns the shares of reads and writes that each row answered on each side of `fault`.
    pub(super) fn availability_table(&self, fault: &Heading) -> Table {
        let sides = self.sides(fault);
        let rows = self.under(fault).map(|cell| {
            let shares = sides.iter().map(|&side| {
                cell.on(side).map_or(DASH.to_owned(), |it| {
                    format!("{} / {:>7}", it.reads.answered(), it.writes.answered().to_string())
                })
            });
            [self.row_name(cell)].into_iter().chain(shares).collect()
        });
        let headings = sides.iter().map(|side| side.name()).collect_vec();
        table(&["reads / writes answered"], &headings, rows.collect())
    }
}

impl Cell {
    /// Returns the availability and latencies of each side. `samples` add the interval of each median.
    pub(super) fn client_table(&self, samples: Option<&Samples>) -> Table {
        let mut rows = Vec::new();
        for clients in &self.clients {
            for (kind, (operation, service)) in clients.operations().into_iter().enumerate() {
                let interval = samples.and_then(|it| it.median_interval_us(clients.side, kind));
                rows.push(vec![
                    format!("{}, {operation}s", clients.side.name()),
                    count(service.due),
                    service.answered().to_string(),
                    latency(service.latency_us.p50),
                    interval.map_or(DASH.to_owned(), |it| it.map(microseconds).join(" to ")),
                    latency(service.latency_us.p90),
                    latency(service.latency_us.p99),
                ]);
            }
        }
        table(
            &["Clients"],
            &["Scheduled", "Answered", "p50", "Interval of p50", "p90", "p99"],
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
