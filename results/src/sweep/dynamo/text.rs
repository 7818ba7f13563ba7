//! The sentences and tables that the terminal, Markdown and the page share.

use itertools::Itertools as _;

use super::freshness::Latency;
use super::{Experiment, Setup, Share, Tradeoffs};
use crate::report::markdown::escape;
use crate::sweep::Side;
use crate::sweep::figures::{DASH, table};
use crate::text::plain::Style;
use crate::text::quantity::{count, duration, percent};
use crate::text::table::Table;

pub(super) const QUESTIONS: [&str; 4] = [
    "Who is served during a partition or an outage?",
    "What does consistency cost?",
    "How eventual is eventual?",
    "What is lost?",
];

/// The availability of one quorum type.
pub(super) struct AvailabilityGrid {
    pub(super) quorum: &'static str,
    pub(super) sides: Vec<&'static str>,
    pub(super) rows: Vec<AvailabilityRow>,
}

pub(super) struct AvailabilityRow {
    pub(super) sizes: String,
    /// Reads and writes of each side. Unknown cells have no samples.
    pub(super) answered: Vec<Share>,
    /// The largest share under any fault.
    pub(super) stale: Share,
}

impl Tradeoffs {
    /// Formats the results for a terminal. The recommendations come last, where they stay visible.
    pub fn text(&self, style: Style) -> String {
        let mut parts = vec![style.wrap("", &self.conditions())];
        for (question, tables) in self.sections() {
            parts.push(format!(
                "{}\n{}",
                style.bold(question),
                tables.iter().map(Table::text).join("\n")
            ));
        }
        for (heading, reason) in self.conclusions() {
            parts.push(format!("{}\n{}", style.bold(&heading), style.wrap("  ", &reason)));
        }
        parts.join("\n")
    }

    pub(super) fn markdown(&self) -> String {
        let mut parts = vec![format!("# Which R and W?\n\n{}\n", escape(&self.conditions()))];
        for (heading, reason) in self.conclusions() {
            parts.push(format!("**{heading}.** {}\n", escape(&reason)));
        }
        for (question, tables) in self.sections() {
            parts.push(format!("## {question}\n"));
            parts.extend(tables.iter().map(Table::markdown));
        }
        parts.join("\n")
    }

    pub(super) fn conditions(&self) -> String {
        let Setup { n, delay_ms, tail_ms, .. } = self.setup;
        let busy = " The machine was busy, which adds to the latencies and to the model's error.";
        format!(
            "The bundled store with N={n} and last-write-wins, unless noted. Each packet between nodes takes \
             {delay_ms} ms plus an exponential tail with a mean of {tail_ms} ms. ± gives 95% confidence intervals.{}",
            if self.fell_behind { busy } else { "" }
        )
    }

    fn conclusions(&self) -> Vec<(String, String)> {
        if !self.gaps.is_empty() {
            return vec![("No recommendation".to_owned(), self.gaps.join(" "))];
        }
        self.recommendations
            .iter()
            .map(|it| (format!("{}: {}", it.need, it.choice), it.reason.clone()))
            .collect()
    }

    /// Returns the questions that have measurements.
    fn sections(&self) -> Vec<(&'static str, Vec<Table>)> {
        let tables: [Vec<Table>; 4] = [
            self.availability_grids().iter().map(AvailabilityGrid::table).collect(),
            self.cost_table().into_iter().collect(),
            self.freshness_table().into_iter().chain(self.convergence_table()).collect(),
            self.cart_table().into_iter().collect(),
        ];
        QUESTIONS.into_iter().zip(tables).filter(|(_, tables)| !tables.is_empty()).collect()
    }

    pub(super) fn availability_grids(&self) -> Vec<AvailabilityGrid> {
        let unknown = Share::independent(0, 0);
        let sides = self
            .availability
            .iter()
            .flat_map(|it| &it.sides)
            .map(|it| it.side)
            .sorted()
            .dedup()
            .collect_vec();
        let name = |&side: &Side| if side == Side::Others { "one node down" } else { side.name() };
        let grids =
            self.availability.iter().map(|it| it.keyspace.quorum()).unique().map(|quorum| {
                let keyspaces = self.setup.keyspaces.iter().filter(|it| {
                    it.experiment == Experiment::Availability && it.quorum() == quorum
                });
                let rows = keyspaces.map(|&keyspace| {
                    let faults = self.under_faults(keyspace);
                    let answered = sides.iter().flat_map(|&side| {
                        let served =
                            faults.iter().flat_map(|it| &it.sides).find(|it| it.side == side);
                        served.map_or([unknown; 2], |it| [it.reads, it.writes])
                    });
                    let stale = faults.iter().map(|it| it.stale).filter(|it| it.total > 0);
                    AvailabilityRow {
                        sizes: keyspace.sizes(),
                        answered: answered.collect(),
                        stale: stale
                            .max_by(|a, b| a.value().total_cmp(&b.value()))
                            .unwrap_or(unknown),
                    }
                });
                AvailabilityGrid {
                    quorum,
                    sides: sides.iter().map(name).collect(),
                    rows: rows.collect(),
                }
            });
        grids.collect()
    }

    pub(super) fn cost_table(&self) -> Option<Table> {
        let rows = self.costs.iter().map(|it| {
            vec![
                it.keyspace.sizes(),
                it.reads.median(),
                it.reads.tail(),
                it.writes.median(),
                it.writes.tail(),
                it.stale.to_string(),
            ]
        });
        filled(&["latency, ms"], &["read p50", "p99", "write p50", "p99", "stale"], rows.collect())
    }

    pub(super) fn freshness_table(&self) -> Option<Table> {
        let rows = self.costs.iter().flat_map(|cost| {
            cost.freshness.iter().map(|it| {
                vec![
                    cost.keyspace.sizes(),
                    format!("{} to {}", it.after_ms.start, it.after_ms.end),
                    count(it.fresh.total),
                    it.fresh.to_string(),
                    percent(it.predicted),
                ]
            })
        });
        filled(&["quorums"], &["ms after the write", "reads", "fresh", "WARS"], rows.collect())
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
        filled(&["time to converge"], &["min", "max", "runs"], rows.collect())
    }

    fn cart_table(&self) -> Option<Table> {
        let first = self.carts.first()?;
        let headings = first.headings();
        let rows = self.carts.iter().map(|cart| {
            [cart.label()].into_iter().chain(cart.shares().map(|it| it.to_string())).collect()
        });
        filled(&[&first.keyspace.sizes()], &headings.each_ref().map(String::as_str), rows.collect())
    }
}

impl AvailabilityGrid {
    fn table(&self) -> Table {
        let rows = self.rows.iter().map(|row| {
            let sides =
                row.answered.chunks(2).map(|it| format!("{} / {:>8}", it[0], it[1].to_string()));
            [row.sizes.clone()].into_iter().chain(sides).chain([row.stale.to_string()]).collect()
        });
        let title = format!("{}: reads / writes", self.quorum);
        table(&[&title], &[&self.sides[..], &["stale"]].concat(), rows.collect())
    }
}

impl Latency {
    fn median(&self) -> String {
        let Some((median, [low, high])) = self.latency_us.p50.zip(self.median_interval_us) else {
            return DASH.to_owned();
        };
        let margin = median.abs_diff(low).max(median.abs_diff(high)).next_multiple_of(100);
        format!("{} ±{}", milliseconds(median), milliseconds(margin))
    }

    fn tail(&self) -> String {
        self.latency_us.p99.map_or(DASH.to_owned(), milliseconds)
    }
}

fn milliseconds(microseconds: u64) -> String {
    format!("{:.1}", microseconds as f64 / 1e3)
}

fn filled(names: &[&str], numbers: &[&str], rows: Vec<Vec<String>>) -> Option<Table> {
    (!rows.is_empty()).then(|| table(names, numbers, rows))
}
