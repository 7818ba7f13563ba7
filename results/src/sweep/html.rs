//! Renders the page of a sweep: a single file without scripts or external resources.

use askama::Template;
use itertools::Itertools as _;

use super::detail::Detail;
use super::served::ServedTable;
use super::{Cell, Heading, PropertyVerdict, Samples, Share, Side, Sweep};
use crate::chart::spectrum;
use crate::text::quantity;
use crate::text::table::Table;

#[derive(Template)]
#[template(path = "sweep.html")]
struct Page<'s> {
    sweep: &'s Sweep,
    remark: &'s str,
    effort: String,
    faults: Vec<FaultSection<'s>>,
    /// The latencies before the first fault.
    baseline: Vec<Table>,
    /// Name, description and cells of each row.
    details: Vec<(String, &'s str, Vec<Detail<'s>>)>,
}

/// All configurations under one fault.
struct FaultSection<'s> {
    fault: &'s Heading,
    /// The labels of the properties.
    properties: Vec<&'s str>,
    /// The cells with their indices.
    cells: Vec<(usize, &'s Cell)>,
    served: ServedTable,
    latencies: Vec<Table>,
    /// A figure, or empty.
    spectrum: String,
}

impl<'s> FaultSection<'s> {
    fn of(sweep: &'s Sweep, samples: &[Samples], fault: &'s Heading) -> FaultSection<'s> {
        let cells = sweep.cells.iter().enumerate().filter(|it| it.1.fault == fault.name);
        let cells = cells.collect_vec();
        let series = cells.iter().filter_map(|&(index, cell)| {
            let latencies = &samples.get(index).filter(|it| it.spectrum.count() > 0)?.spectrum;
            let name = format!("{} ({} answered)", sweep.row_name(cell), answered(cell).percent());
            Some((name, latencies))
        });
        let series = series.collect_vec();
        let properties = sweep.under(fault).flat_map(Cell::properties);
        FaultSection {
            fault,
            properties: properties.map(PropertyVerdict::label).unique().collect(),
            cells,
            served: sweep.served_table(fault),
            latencies: sweep.latency_tables(fault, false, samples),
            spectrum: if series.is_empty() { String::new() } else { spectrum(&series) },
        }
    }
}

/// Returns the share of all operations that were answered during the fault, or in the whole run if it had none.
fn answered(cell: &Cell) -> Share {
    let has_fault = cell.clients.iter().any(|it| it.side != Side::NoFault);
    let clients = cell.clients.iter().filter(|it| !has_fault || it.side != Side::NoFault);
    let shares = clients.flat_map(|it| [it.reads.answered(), it.writes.answered()]).collect_vec();
    Share::independent(
        shares.iter().map(|it| it.count).sum(),
        shares.iter().map(|it| it.total).sum(),
    )
}

pub(super) fn html(sweep: &Sweep, remark: &str, samples: &[Samples]) -> askama::Result<String> {
    let details = sweep.rows().into_iter().map(|(name, cells)| {
        let heading = sweep.configurations.iter().find(|it| it.name == cells[0].1.configuration);
        let cells =
            cells.into_iter().map(|(index, cell)| Detail::of(index, cell, samples.get(index)));
        (name, heading.map_or("", |it| &it.about), cells.collect())
    });
    let runs = quantity::counted(sweep.runs as u64, "run");
    let faults = || sweep.faults.iter().filter(|it| sweep.under(it).next().is_some());
    let page = Page {
        sweep,
        remark,
        effort: format!("{runs} in {}", quantity::duration(sweep.duration_ms)),
        faults: faults().map(|it| FaultSection::of(sweep, samples, it)).collect(),
        baseline: faults().take(1).flat_map(|it| sweep.latency_tables(it, true, samples)).collect(),
        details: details.collect(),
    };
    page.render()
}
