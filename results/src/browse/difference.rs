//! Renders two runs side by side. The harness has compared them; this page adds what the list knows of each.

use askama::Template;

use super::column::Column;
use super::query_of;
use super::run::ListedRun;
use crate::report::files::RenderError;
use crate::text::table::Table;

/// The difference of two runs, as texts.
#[derive(Debug)]
pub struct Difference<'a> {
    /// The baseline, and the run that is compared with it.
    pub runs: [&'a ListedRun; 2],
    /// The result of `schism compare`, or why it has none.
    pub headline: String,
    /// Each promise that one of them broke, and what became of it before and after.
    pub properties: Vec<[String; 3]>,
    /// Each figure, its value before and after, and their ratio.
    pub figures: Vec<[String; 4]>,
    /// Each key in which their suites differ, and its value before and after. `None` if a plan cannot be read.
    pub settings: Option<Vec<[String; 3]>>,
}

#[derive(Template)]
#[template(path = "browse/difference.html")]
struct Page<'a> {
    it: &'a Difference<'a>,
    /// The query that compares them the other way round.
    swapped: String,
    /// Title and table of each section.
    tables: Vec<(&'static str, Table)>,
}

impl Difference<'_> {
    /// Renders the page.
    pub fn page(&self) -> Result<String, RenderError> {
        let swapped = query_of([("before", &*self.runs[1].path), ("after", &*self.runs[0].path)]);
        let settings = self.settings.as_deref().unwrap_or_default();
        let tables = [
            ("Violated properties", table(["Property", "Before", "After"], &self.properties)),
            ("Figures", table(["Figure", "Before", "After", "Ratio"], &self.figures)),
            ("Suites", table(["Key", "Before", "After"], settings)),
        ];
        let tables = tables.into_iter().filter_map(|(title, table)| Some((title, table?)));
        Ok(Page { it: self, swapped, tables: tables.collect() }.render()?)
    }
}

fn table<const N: usize>(head: [&str; N], rows: &[[String; N]]) -> Option<Table> {
    let rows: Vec<Vec<String>> = rows.iter().map(|row| row.to_vec()).collect();
    (!rows.is_empty()).then(|| Table::new(&head[..1], &head[1..], rows))
}
