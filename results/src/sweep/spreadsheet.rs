//! Writes `sweep.csv`: a line for the reads and one for the writes at each place of each cell.

use std::collections::BTreeSet;

use itertools::Itertools as _;

use super::{Cell, Expected, Sweep};

const IN_MEMORY: &str = "writing lines of equal length to memory cannot fail";
const COLUMNS: &str = "configuration keyspace fault clients operation due answered p50_us p99_us \
                       stale_share_during_fault stale_share_closed_form runs worst_run";

/// Formats a sweep as CSV. A figure that was not measured is empty.
pub(super) fn csv(sweep: &Sweep) -> Vec<u8> {
    let properties = sweep.cells.iter().flat_map(|cell| &cell.properties);
    let properties: BTreeSet<&str> = properties.map(|property| property.name.as_str()).collect();
    let of_properties = properties.iter().flat_map(|&it| [it.to_owned(), format!("{it}_expected")]);
    let mut writer = csv::Writer::from_writer(Vec::new());
    let has_datacentres = sweep.cells.iter().any(|it| !it.datacentres.is_empty());
    let has_unexercised =
        sweep.cells.iter().flat_map(|it| &it.properties).any(|it| it.not_exercised);
    let optional_columns = [(has_unexercised, "not_exercised"), (has_datacentres, "datacentre")];
    let last = optional_columns.into_iter().filter(|it| it.0).map(|it| it.1.to_owned());
    let header = COLUMNS.split(' ').map(str::to_owned).chain(of_properties).chain(last);
    writer.write_record(header).expect(IN_MEMORY);
    for cell in &sweep.cells {
        let mut common = of_cell(cell, &properties);
        let mut unexercised =
            cell.properties.iter().filter(|it| it.not_exercised).map(|it| &it.name);
        common.extend(has_unexercised.then(|| text(&unexercised.join(" "))));
        for (place, clients) in cell.places() {
            for (operation, service) in clients.operations() {
                let side = clients.side.name();
                let names = [&cell.configuration, &cell.keyspace, &cell.fault, side, operation];
                let latency = service.latency_us;
                let figures = [Some(service.due), Some(latency.count), latency.p50, latency.p99];
                let mut line = [&names.map(text)[..], &figures.map(optional), &common].concat();
                line.extend(has_datacentres.then(|| text(place.datacentre.unwrap_or_default())));
                writer.write_record(line).expect(IN_MEMORY);
            }
        }
    }
    writer.into_inner().expect(IN_MEMORY)
}

/// Returns the fields that all lines of a cell end with.
fn of_cell(cell: &Cell, properties: &BTreeSet<&str>) -> Vec<String> {
    let closed_form = cell.staleness.as_ref().and_then(|it| it.closed_form.first().copied());
    let shares = [cell.stale_share(), closed_form].map(|it| it.map(|share| format!("{share:.6}")));
    let verdicts = properties.iter().flat_map(|&name| {
        let property = cell.properties.iter().find(|property| property.name == name);
        let expected = property.and_then(|it| it.expected.as_ref()).map(Expected::name);
        [optional(property.map(|it| it.verdict)), optional(expected)]
    });
    let runs = [cell.runs.len().to_string(), text(&cell.worst_run)];
    shares.map(optional).into_iter().chain(runs).chain(verdicts).collect()
}

fn optional(value: Option<impl ToString>) -> String {
    value.map_or_default(|value| value.to_string())
}

/// Puts an apostrophe where a spreadsheet would begin a formula. That is also after a semicolon or a tab, which
/// separate fields in some locales.
fn text(name: &str) -> String {
    let guarded = name.split_inclusive([';', '\t', '\r', '\n']).flat_map(|part| {
        let start = part.trim_start_matches(|it: char| it.is_whitespace() || it == '"');
        [if start.starts_with(['=', '+', '-', '@']) { "'" } else { "" }, part]
    });
    guarded.collect()
}
