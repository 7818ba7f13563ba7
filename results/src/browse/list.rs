//! Renders the list of runs, a page at a time.
//!
//! The whole page is one form, and headings and page numbers are its buttons. So the runs that are chosen for a
//! comparison stay chosen while the reader sorts, filters and turns pages.

use std::collections::BTreeMap;

use askama::Template;
use itertools::Itertools as _;

use super::column::Column;
use super::query::Query;
use super::run::ListedRun;
use super::{directory_url, query_of};
use crate::report::files::RenderError;
use crate::text::quantity;

/// The number of runs on a page.
const ON_A_PAGE: usize = 100;

/// All that was found below the served directory.
#[derive(Debug, Default)]
pub struct Catalogue {
    /// The served directory, as the user named it.
    pub name: String,
    /// The runs, in any order.
    pub runs: Vec<ListedRun>,
    /// Directories that have a report but are no runs: explorations, sweeps and benchmarks.
    pub reports: Vec<String>,
    /// A message for each directory that could not be read.
    pub problems: Vec<String>,
}

#[derive(Template)]
#[template(path = "browse/list.html")]
struct Page<'a> {
    catalogue: &'a Catalogue,
    query: &'a Query,
    totals: String,
    filters: [Filter<'a>; 3],
    /// Each column, with the order after a click on it.
    headings: Vec<(Column, String)>,
    rows: &'a [&'a ListedRun],
    /// Chosen runs that are not on this page.
    chosen_elsewhere: Vec<&'a String>,
    /// Which of the runs that pass the filters are on this page.
    extent: String,
    previous: Option<usize>,
    next: Option<usize>,
    /// Path and URL of each other report, and the URL of the list of its runs if it has some.
    reports: Vec<(&'a str, String, Option<String>)>,
}

/// A menu of the values of one filter.
struct Filter<'a> {
    column: &'static str,
    chosen: &'a str,
    /// Each value with the number of all runs that have it.
    values: BTreeMap<&'a str, usize>,
}

impl<'a> Filter<'a> {
    fn new(column: &'static str, chosen: &'a str, all: impl Iterator<Item = &'a str>) -> Self {
        // A value that no run has any more must still show as chosen.
        let mut values = BTreeMap::from([(chosen, 0)]);
        all.for_each(|value| *values.entry(value).or_default() += 1);
        values.remove("");
        Filter { column, chosen, values }
    }

    fn is_chosen(&self, value: &str) -> bool {
        self.chosen == value
    }
}

/// Renders the page of the runs that `query` asks for.
pub fn run_list_page(catalogue: &Catalogue, query: &Query) -> Result<String, RenderError> {
    let selected = query.select(&catalogue.runs);
    let pages = selected.len().div_ceil(ON_A_PAGE).max(1);
    let page = query.page.clamp(1, pages);
    let skipped = (page - 1) * ON_A_PAGE;
    let rows = &selected[skipped..selected.len().min(skipped + ON_A_PAGE)];
    let is_elsewhere = |path: &&String| rows.iter().all(|run| run.path != **path);
    let page = Page {
        catalogue,
        query,
        totals: totals(&catalogue.runs),
        filters: filters(&catalogue.runs, query),
        headings: Column::all().map(|column| (column, query.order_after(column))).collect(),
        rows,
        chosen_elsewhere: query.runs.iter().filter(is_elsewhere).collect(),
        extent: extent(skipped, rows.len(), selected.len()),
        previous: (page > 1).then(|| page - 1),
        next: (page < pages).then(|| page + 1),
        reports: catalogue.reports.iter().map(|path| report(path, &catalogue.runs)).collect(),
    };
    Ok(page.render()?)
}

/// Counts runs by verdict: `12 runs: 2 invalid, 10 valid.`
fn totals(runs: &[ListedRun]) -> String {
    if runs.is_empty() {
        return "No runs yet.".to_owned();
    }
    let states = runs.iter().map(|run| run.state).sorted().rev().dedup_with_count();
    let mut states =
        states.map(|(count, it)| format!("{} {}", quantity::count(count as u64), it.name()));
    format!("{}: {}.", quantity::counted(runs.len() as u64, "run"), states.join(", "))
}

fn filters<'a>(runs: &'a [ListedRun], query: &'a Query) -> [Filter<'a>; 3] {
    let anomalies = runs.iter().flat_map(|run| &run.anomalies).map(String::as_str);
    [
        Filter::new("Suite", &query.suite, runs.iter().map(|run| run.suite.as_str())),
        Filter::new("Verdict", &query.verdict, runs.iter().map(|run| run.state.name())),
        Filter::new("Anomaly", &query.anomaly, anomalies),
    ]
}

fn extent(skipped: usize, shown: usize, selected: usize) -> String {
    let counted = quantity::counted(selected as u64, "run");
    let [first, last] = [skipped + 1, skipped + shown].map(|it| quantity::count(it as u64));
    if shown == selected { counted } else { format!("{first} to {last} of {counted}") }
}

fn report<'a>(path: &'a str, runs: &[ListedRun]) -> (&'a str, String, Option<String>) {
    let below = format!("{path}/");
    let has_runs = runs.iter().any(|run| run.path.starts_with(&below));
    let its_runs = has_runs.then(|| query_of([("text", below.as_str())]));
    (path, directory_url(path) + "report.html", its_runs)
}
