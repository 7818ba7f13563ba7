//! The heat map of a sweep: two lines for each configuration, of reads and writes, and some columns for each fault.
//!
//! Worse is darker. Every tile also shows its number, so that nothing depends on colour alone. A column without any
//! figure is left out, and tail latency is the highest percentile for which there are enough samples.

use itertools::Itertools as _;

use super::figures::DASH;
use super::{Cell, Heading, Proportion, Service, Side, Sweep};
use crate::latency::percentiles::Percentile;
use crate::latency::quantiles::median;
use crate::text::quantity::percent;

/// A latency of so many times the lowest is drawn darkest.
const SLOWEST: f64 = 300.0;

pub(super) struct HeatMap<'s> {
    pub(super) rows: Vec<String>,
    /// The figures without a fault, over all cells of a row.
    pub(super) baseline: Vec<Column>,
    pub(super) groups: Vec<Group<'s>>,
}

/// The columns of one fault.
pub(super) struct Group<'s> {
    pub(super) fault: &'s Heading,
    /// The cell of each row with its index, if it has a run.
    pub(super) cells: Vec<Option<(usize, &'s Cell)>>,
    pub(super) columns: Vec<Column>,
}

pub(super) struct Column {
    pub(super) heading: String,
    /// The tiles of each row's reads and writes.
    pub(super) tiles: Vec<[Tile; 2]>,
}

#[derive(Default)]
pub(super) struct Tile {
    pub(super) text: String,
    pub(super) margin: String,
    /// CSS class of the colour.
    pub(super) class: &'static str,
    /// Strength of the colour, from 0 to 100.
    pub(super) heat: u8,
}

/// The cells from which each row's figures come.
struct Source<'s> {
    rows: Vec<Vec<&'s Cell>>,
    lowest_us: u64,
}

impl HeatMap<'_> {
    pub(super) fn of(sweep: &Sweep) -> HeatMap<'_> {
        let (names, rows): (Vec<_>, Vec<_>) = sweep.rows().into_iter().unzip();
        let clients = sweep.cells.iter().flat_map(|cell| &cell.clients);
        let medians = clients.flat_map(|it| [it.reads.latency_us.p50, it.writes.latency_us.p50]);
        let lowest_us = medians.flatten().min().unwrap_or(1);
        let groups = sweep.faults.iter().map(|fault| {
            let cells =
                rows.iter().map(|row| row.iter().copied().find(|it| it.1.fault == fault.name));
            let cells = cells.collect_vec();
            let rows = cells.iter().map(|cell| cell.iter().map(|it| it.1).collect()).collect();
            Group {
                fault,
                cells,
                columns: Source { rows, lowest_us }.under_fault(sweep.sides(fault)),
            }
        });
        let groups = groups.collect();
        let rows = rows.iter().map(|row| row.iter().map(|it| it.1).collect()).collect();
        HeatMap { rows: names, baseline: Source { rows, lowest_us }.baseline(), groups }
    }
}

impl Source<'_> {
    fn baseline(&self) -> Vec<Column> {
        let side = Side::NoFault;
        let mut columns =
            vec![self.availability("answered", side), self.latency(side, Percentile::P50)];
        columns.extend(self.tail_latency(side));
        columns.retain(|it| it.figures() > 0);
        columns
    }

    fn under_fault(&self, mut sides: Vec<Side>) -> Vec<Column> {
        sides.retain(|side| *side != Side::NoFault);
        let mut columns = sides.iter().map(|&it| self.availability(it.name(), it)).collect_vec();
        columns.extend(sides.first().map(|&side| {
            self.tail_latency(side).unwrap_or_else(|| self.latency(side, Percentile::P50))
        }));
        columns.push(self.staleness());
        columns.retain(|it| it.figures() > 0);
        columns
    }

    fn column(&self, heading: &str, side: Side, tile: &dyn Fn(&[&Service]) -> Tile) -> Column {
        let tiles = self.rows.iter().map(|cells| {
            let clients = cells.iter().filter_map(|cell| cell.on(side));
            let (reads, writes): (Vec<_>, Vec<_>) =
                clients.map(|it| (&it.reads, &it.writes)).unzip();
            [tile(&reads), tile(&writes)]
        });
        Column { heading: heading.to_owned(), tiles: tiles.collect() }
    }

    fn availability(&self, heading: &str, side: Side) -> Column {
        self.column(heading, side, &|services| {
            let answered = services.iter().map(|it| it.latency_us.count).sum();
            let due = services.iter().map(|it| it.due).sum();
            Tile::share(Proportion::new(answered, due), "refused", |share| 1.0 - share)
        })
    }

    /// Returns the median of `percentile` over the cells of each row.
    fn latency(&self, side: Side, percentile: Percentile) -> Column {
        self.column(&percentile.to_string(), side, &|services| {
            let values = services.iter().filter_map(|it| it.latency_us.at(percentile));
            Tile::latency(median(values.map(|it| it as f64)), self.lowest_us)
        })
    }

    /// Returns the highest percentile that three quarters of the lines with a median have.
    fn tail_latency(&self, side: Side) -> Option<Column> {
        let medians = self.latency(side, Percentile::P50).figures();
        let columns = [Percentile::P99, Percentile::P90].map(|it| self.latency(side, it));
        columns.into_iter().find(|column| column.figures() * 4 >= medians * 3)
    }

    fn staleness(&self) -> Column {
        let tiles = self.rows.iter().map(|cells| {
            let stale = cells.first().map_or(Proportion::new(0, 0), |cell| cell.stale_reads());
            // The root makes one stale read of a hundred visible.
            [Tile::share(stale, "stale", f64::sqrt), Tile::default()]
        });
        Column { heading: "stale".to_owned(), tiles: tiles.collect() }
    }
}

impl Column {
    fn figures(&self) -> usize {
        self.tiles
            .iter()
            .flatten()
            .filter(|tile| !tile.text.is_empty() && tile.text != DASH)
            .count()
    }
}

impl Tile {
    fn new(text: String, class: &'static str, heat: Option<f64>) -> Tile {
        let heat = (heat.unwrap_or(0.0).clamp(0.0, 1.0) * 100.0) as u8;
        Tile { text, margin: String::new(), class, heat }
    }

    fn share(proportion: Proportion, class: &'static str, heat: fn(f64) -> f64) -> Tile {
        let share = proportion.share();
        Tile { margin: proportion.margin(), ..Tile::new(percent(share), class, share.map(heat)) }
    }

    fn latency(microseconds: Option<f64>, lowest_us: u64) -> Tile {
        let text = microseconds.map_or(DASH.to_owned(), |us| {
            let decimals = usize::from(us < 1e3) + usize::from(us < 1e4);
            format!("{:.decimals$}", us / 1e3)
        });
        Tile::new(text, "slow", microseconds.map(|us| (us / lowest_us as f64).log(SLOWEST)))
    }
}
