//! The heat map of a sweep: two lines for each configuration, of reads and writes, and some columns for each fault.
//!
//! Worse is darker. Every tile also shows its number, so that nothing depends on colour alone.

use std::collections::BTreeSet;

use super::{Cell, Promise, Service, Side, Sweep};
use crate::latency::quantiles::median;
use crate::text::quantity::percent;

/// A latency of so many times the lowest is drawn darkest.
const SLOWEST: f64 = 300.0;

pub(super) struct HeatMap<'s> {
    pub(super) columns: Vec<Column<'s>>,
    pub(super) rows: Vec<Row<'s>>,
}

/// The columns of one fault.
pub(super) struct Column<'s> {
    pub(super) name: &'s str,
    pub(super) about: &'s str,
    /// The sides whose availability is shown. The 99th percentile is that of the first.
    pub(super) sides: Vec<Side>,
}

pub(super) struct Row<'s> {
    pub(super) name: String,
    /// Median and 99th percentile without a fault, of reads and of writes.
    pub(super) calm: [[Tile; 2]; 2],
    pub(super) blocks: Vec<Block<'s>>,
}

/// The tiles of one cell.
pub(super) struct Block<'s> {
    /// Index of the cell, for the link to its details.
    pub(super) index: usize,
    pub(super) promises: &'s [Promise],
    /// The tiles of reads and of writes.
    pub(super) lines: [Vec<Tile>; 2],
}

pub(super) struct Tile {
    pub(super) text: String,
    /// CSS class of the colour.
    pub(super) class: &'static str,
    /// Strength of the colour, from 0 to 100.
    pub(super) heat: u8,
}

impl HeatMap<'_> {
    pub(super) fn of(sweep: &Sweep) -> HeatMap<'_> {
        let columns = sweep.faults.iter().map(|fault| {
            let cells = sweep.cells.iter().filter(|cell| cell.fault == fault.name);
            let mut sides: BTreeSet<_> =
                cells.flat_map(|it| &it.clients).map(|it| it.side).collect();
            sides.remove(&Side::NoFault);
            let sides = if sides.is_empty() { vec![Side::NoFault] } else { Vec::from_iter(sides) };
            Column { name: &fault.name, about: &fault.about, sides }
        });
        let columns: Vec<_> = columns.collect();
        let clients = sweep.cells.iter().flat_map(|cell| &cell.clients);
        let medians = clients.flat_map(|it| [it.reads.latency_us.p50, it.writes.latency_us.p50]);
        let lowest = medians.flatten().min().unwrap_or(1);
        let rows = sweep.rows().into_iter().map(|(name, cells)| {
            let block = |column: &Column<'_>| {
                let found = cells.iter().find(|(_, cell)| cell.fault == column.name);
                Block::of(found.copied(), &column.sides, lowest)
            };
            let calm = [0, 1].map(|line| calm(&cells, line).map(|it| Tile::latency(it, lowest)));
            Row { name, calm, blocks: columns.iter().map(block).collect() }
        });
        HeatMap { rows: rows.collect(), columns }
    }
}

/// Returns p50 and p99 without a fault, each as the median over the cells of a row.
fn calm(cells: &[(usize, &Cell)], line: usize) -> [Option<u64>; 2] {
    let services = || cells.iter().filter_map(|(_, cell)| service(cell, Side::NoFault, line));
    let p50: Vec<u64> = services().filter_map(|it| it.latency_us.p50).collect();
    let p99: Vec<u64> = services().filter_map(|it| it.latency_us.p99).collect();
    [p50, p99].map(|values| Some(median(values.into_iter().map(|it| it as f64))? as u64))
}

fn service(cell: &Cell, side: Side, line: usize) -> Option<&Service> {
    Some(cell.on(side)?.operations()[line].1)
}

impl<'s> Block<'s> {
    /// Returns the tiles of a cell, which are empty if it has no run.
    fn of(found: Option<(usize, &'s Cell)>, sides: &[Side], lowest: u64) -> Block<'s> {
        let (index, cell) = found.unzip();
        let mut lines = [0, 1].map(|line| {
            let on = |side: Side| service(cell?, side, line);
            let answered = sides.iter().map(|it| on(*it).and_then(Service::availability));
            let p99 = Tile::latency(on(sides[0]).and_then(|it| it.latency_us.p99), lowest);
            answered.map(Tile::availability).chain([p99]).collect::<Vec<_>>()
        });
        lines[0].push(Tile::staleness(cell.and_then(Cell::stale_share)));
        lines[1].push(Tile::new(String::new(), "stale", None));
        let promises = cell.map(|cell| &cell.promises[..]).unwrap_or_default();
        Block { index: index.unwrap_or_default(), promises, lines }
    }
}

impl Tile {
    fn new(text: String, class: &'static str, heat: Option<f64>) -> Tile {
        Tile { text, class, heat: (heat.unwrap_or(0.0).clamp(0.0, 1.0) * 100.0) as u8 }
    }

    fn availability(share: Option<f64>) -> Tile {
        Tile::new(percent(share), "refused", share.map(|share| 1.0 - share))
    }

    fn staleness(share: Option<f64>) -> Tile {
        // The root makes one stale read of a hundred visible.
        Tile::new(percent(share), "stale", share.map(f64::sqrt))
    }

    fn latency(microseconds: Option<u64>, lowest: u64) -> Tile {
        let text = microseconds.map_or("–".to_owned(), |us| {
            let decimals = usize::from(us < 1_000) + usize::from(us < 10_000);
            format!("{:.decimals$}", us as f64 / 1e3)
        });
        Tile::new(text, "slow", microseconds.map(|us| (us as f64 / lowest as f64).log(SLOWEST)))
    }
}
