//! Renders the page of a sweep: a single file without scripts or external resources.

use askama::Template;

use super::detail::Detail;
use super::heat_map::HeatMap;
use super::{Samples, Sweep};
use crate::chart::spectrum;
use crate::text::quantity;

#[derive(Template)]
#[template(path = "sweep.html")]
struct Page<'s> {
    sweep: &'s Sweep,
    remark: &'s str,
    effort: String,
    map: HeatMap<'s>,
    spectra: Vec<Spectrum<'s>>,
    /// Name, description and cells of each row.
    details: Vec<(String, &'s str, Vec<Detail<'s>>)>,
}

/// The latencies of all configurations under one fault.
struct Spectrum<'s> {
    fault: &'s str,
    figure: String,
}

impl<'s> Spectrum<'s> {
    fn of(sweep: &Sweep, samples: &[Samples], fault: &'s str) -> Option<Spectrum<'s>> {
        let cells = sweep.cells.iter().zip(samples);
        let series: Vec<_> = cells
            .filter(|(cell, samples)| cell.fault == fault && samples.spectrum.count() > 0)
            .map(|(cell, samples)| (sweep.row_name(cell), &samples.spectrum))
            .collect();
        (!series.is_empty()).then(|| Spectrum { fault, figure: spectrum(&series) })
    }
}

pub(super) fn html(sweep: &Sweep, remark: &str, samples: &[Samples]) -> askama::Result<String> {
    let details = sweep.rows().into_iter().map(|(name, cells)| {
        let heading = sweep.configurations.iter().find(|it| it.name == cells[0].1.configuration);
        let cells =
            cells.into_iter().map(|(index, cell)| Detail::of(index, cell, samples.get(index)));
        (name, heading.map_or("", |it| &it.about), cells.collect())
    });
    let runs = quantity::counted(sweep.runs as u64, "run");
    let effort = format!("{runs} in {}", quantity::duration(sweep.duration_ms));
    let spectra =
        sweep.faults.iter().filter_map(|it| Spectrum::of(sweep, samples, &it.name)).collect();
    Page { sweep, remark, effort, spectra, map: HeatMap::of(sweep), details: details.collect() }
        .render()
}
