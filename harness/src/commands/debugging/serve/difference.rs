//! Builds the web page that compares two runs: their violated properties, their metrics ("figures" on the page), and
//! their suite settings. Every array of two holds the value of the first run (before) and of the second (after).

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result, ensure};
use bench::compare::text::{metric_cells, summary};
use bench::compare::{Comparison, MetricChange, PropertyChange, flatten};
use results::browse::{Catalogue, Difference, ListedRun, Query, State};

use super::listed_run::{PLAN, read_plan_untyped};
use super::reply::HttpError;
use super::root::DocumentRoot;

/// Renders the page for the two runs of `catalogue` (all runs below `root`) that `query` selects.
pub(super) fn comparison_page(
    root: &DocumentRoot,
    catalogue: &Catalogue,
    query: &Query,
) -> Result<String, HttpError> {
    let runs = query.pair(&catalogue.runs).map_err(HttpError::bad_request)?;
    let [before, after] = runs.map(|run| suite_settings(root, run));
    let settings = before.zip(after).map(|(before, after)| changed_settings(&before, &after));
    let (headline, properties, figures) = match compare_runs(root, runs) {
        Ok(comparison) => {
            let headline = changed_properties(&comparison).unwrap_or_else(|| summary(&comparison));
            let properties = comparison.properties.iter().map(property_row).collect();
            (headline, properties, comparison.metrics.iter().map(metric_row).collect())
        }
        Err(error) => {
            (format!("Properties and figures were not compared: {error:#}."), vec![], vec![])
        }
    };
    Ok(Difference { runs, headline, properties, figures, settings }.page()?)
}

fn compare_runs(root: &DocumentRoot, runs: [&ListedRun; 2]) -> Result<Comparison> {
    for ListedRun { path, state, .. } in runs {
        ensure!(matches!(state, State::Checked(_)), "{path} has no verdict");
        let findings = root.resolve(Path::new(path).join("findings.json"));
        findings.ok().with_context(|| format!("{path} has no findings"))?;
    }
    let [before, after] = runs.map(|run| root.path.join(&run.path));
    Comparison::from_directories(&before, &after)
}

/// Returns a headline that names the properties that only one run violated. The summary of `schism compare` would omit
/// them, because a difference between two single runs is never statistically significant.
fn changed_properties(comparison: &Comparison) -> Option<String> {
    let has_changed = |change: &&PropertyChange| {
        let [before, after] = change.violating_runs;
        (before > 0) != (after > 0)
    };
    let changed = comparison.properties.iter().filter(has_changed);
    let names = itertools::join(changed.map(|change| change.name.as_str()), ", ");
    (!names.is_empty()).then_some(format!(
        "Violated in only one of these runs: {names}. More runs would show whether that is chance."
    ))
}

fn property_row(change: &PropertyChange) -> [String; 3] {
    let [before, after] =
        change.violating_runs.map(|runs| if runs > 0 { "violated" } else { "not violated" });
    [change.name.as_str(), before, after].map(str::to_owned)
}

fn metric_row(change: &MetricChange) -> [String; 4] {
    let [name, before, after] = metric_cells(change);
    let [median_before, median_after] = change.medians;
    [name, before, after, format!("{:.2}", median_after / median_before)]
}

/// Returns the values in the suite of `run` by their paths, such as `cluster.nodes`.
fn suite_settings(root: &DocumentRoot, run: &ListedRun) -> Option<BTreeMap<String, String>> {
    let plan = read_plan_untyped(&root.resolve(Path::new(&run.path).join(PLAN)).ok()?)?;
    let mut values = BTreeMap::new();
    for (key, value) in plan["suite"].as_object()? {
        flatten(key, value, &mut values);
    }
    values.remove("about"); // The suite's description is no setting.
    Some(values)
}

fn changed_settings(
    before: &BTreeMap<String, String>,
    after: &BTreeMap<String, String>,
) -> Vec<[String; 3]> {
    let paths: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    let row = |path: &String| {
        let [old, new] = [before, after].map(|side| side.get(path).map_or("–", String::as_str));
        (old != new).then(|| [path.as_str(), old, new].map(str::to_owned))
    };
    paths.into_iter().filter_map(row).collect()
}
