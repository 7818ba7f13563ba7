//! The tables that the terminal, Markdown and the page share.

use itertools::Itertools as _;

use super::availability::{Availability, Served};
use super::freshness::Cost;
use super::{Experiment, Share, Tradeoffs};
use crate::sweep::figures::{DASH, table};
use crate::sweep::latency::{LatencyRow, latency_table};
use crate::sweep::served::{ServedRow, ServedTable, Tile};
use crate::text::quantity::{count, duration, percent};
use crate::text::table::Table;

impl Tradeoffs {
    /// Returns a table for each type of quorum: of the time after failure detection, or else of the whole fault.
    pub(super) fn served_tables(&self) -> Vec<ServedTable> {
        let period = self.setup.detection_ms.map(|ms| format!(", after {}", duration(ms)));
        self.tabulate(&period.unwrap_or_default(), Availability::lasting)
    }

    /// Returns the tables of the time before failure detection, if that is known.
    pub(super) fn undetected_tables(&self) -> Vec<ServedTable> {
        let Some(ms) = self.setup.detection_ms else { return Vec::new() };
        let period = format!(", in the first {}", duration(ms));
        let mut tables =
            self.tabulate(&period, |it| it.detection.as_ref().map_or(&[], |it| &it.before));
        for row in tables.iter_mut().flat_map(|it| &mut it.rows) {
            row.stale = Share::UNKNOWN;
        }
        tables
    }

    fn tabulate(&self, period: &str, served: fn(&Availability) -> &[Served]) -> Vec<ServedTable> {
        let places = self
            .availability
            .iter()
            .flat_map(|fault| served(fault).iter().map(|it| fault.place(it)));
        let places = places.unique().collect_vec();
        let quorums = self.availability.iter().map(|it| it.keyspace.quorum()).unique();
        let tables = quorums.map(|quorum| {
            let keyspaces = self.setup.keyspaces.iter();
            let keyspaces = keyspaces
                .filter(|it| it.experiment == Experiment::Availability && it.quorum() == quorum);
            let rows = keyspaces.map(|&keyspace| {
                let faults = self.under_faults(keyspace);
                let tiles = |place: &String| {
                    let mut found = faults.iter().filter_map(|fault| {
                        served(fault).iter().find(|it| fault.place(it) == *place)
                    });
                    found.next().map_or([Tile::of(Share::UNKNOWN); 2], Served::tiles)
                };
                let stale = faults.iter().map(|it| it.stale).filter(|it| it.total > 0);
                let stale = stale.max_by(|a, b| a.value().total_cmp(&b.value()));
                ServedRow {
                    name: keyspace.quorum_label(),
                    answered: places.iter().map(tiles).collect(),
                    stale: stale.unwrap_or(Share::UNKNOWN),
                }
            });
            let caption = format!("{quorum} quorums{period}");
            ServedTable { caption, places: places.clone(), rows: rows.collect() }
        });
        tables.collect()
    }

    /// Returns a table for each data centre.
    pub(super) fn cost_tables(&self) -> Vec<Table> {
        let places = self.costs.iter().flat_map(Cost::places).map(|it| it.0).unique();
        let tables = places.filter_map(|place| {
            let rows = self.costs.iter().filter_map(|cost| {
                let (_, latencies) = cost.places().into_iter().find(|it| it.0 == place)?;
                // Probes cross data centres, so their staleness belongs to none.
                let stale = if place.is_none() { cost.stale } else { Share::UNKNOWN };
                Some(LatencyRow { name: cost.keyspace.quorum_label(), latencies, stale })
            });
            latency_table(place.unwrap_or("no fault"), &rows.collect_vec())
        });
        tables.collect()
    }

    /// Returns when 99.9 % of reads are fresh by the model, beside the latest stale read.
    pub(super) fn tail_table(&self) -> Option<Table> {
        let milliseconds = |ms: Option<f64>| ms.map_or(DASH.to_owned(), |it| format!("{it:.0}"));
        let rows = self.costs.iter().filter(|it| !it.freshness.is_empty()).map(|it| {
            let times = [it.predicted_fresh_after_ms, it.latest_stale_ms].map(milliseconds);
            [it.keyspace.quorum_label()].into_iter().chain(times).collect()
        });
        let headings = ["99.9% fresh, by the model", "latest stale read"];
        filled(&["ms after the write"], &headings, rows.collect())
    }

    pub(super) fn freshness_table(&self) -> Option<Table> {
        let rows = self.costs.iter().flat_map(|cost| {
            cost.freshness.iter().map(|it| {
                vec![
                    cost.keyspace.quorum_label(),
                    format!("{} to {}", it.after_ms.start, it.after_ms.end),
                    count(it.fresh.total),
                    it.fresh.to_string(),
                    percent(it.predicted),
                ]
            })
        });
        filled(
            &["quorums"],
            &["ms after the write", "reads", "fresh", "WARS with routing"],
            rows.collect(),
        )
    }

    pub(super) fn convergence_table(&self) -> Option<Table> {
        let rows = self.convergence.iter().map(|it| {
            let times = [it.times_ms.first(), it.times_ms.last()]
                .map(|time| time.copied().map_or(DASH.to_owned(), duration));
            let runs = format!("{} of {}", it.times_ms.len(), it.runs);
            [format!("{}, {}", it.fault, it.quorum)]
                .into_iter()
                .chain(times)
                .chain([runs])
                .collect()
        });
        let title = if self.setup.facts.reports_convergence {
            "time to converge"
        } else {
            "converged within"
        };
        filled(&[title], &["min", "max", "runs"], rows.collect())
    }

    pub(super) fn cart_table(&self) -> Option<Table> {
        let first = self.carts.first()?;
        let headings = first.headings();
        let rows = self.carts.iter().map(|cart| {
            [cart.label()].into_iter().chain(cart.shares().map(|it| it.to_string())).collect()
        });
        filled(
            &[&first.keyspace.quorum_label()],
            &headings.each_ref().map(String::as_str),
            rows.collect(),
        )
    }
}

fn filled(names: &[&str], numbers: &[&str], rows: Vec<Vec<String>>) -> Option<Table> {
    (!rows.is_empty()).then(|| table(names, numbers, rows))
}
