//! Renders the page of an exploration: a single file without scripts or external resources.

use askama::Template;
use checker::Verdict;
use itertools::Itertools as _;

use super::Exploration;

#[derive(Template)]
#[template(path = "explore.html")]
struct Page<'e> {
    it: &'e Exploration,
    class: &'static str,
    /// For each kind of fault, the runs and the shade of its overlap with each kind up to itself.
    overlaps: Vec<(&'e str, Vec<(u64, u32)>)>,
    choices: Vec<(&'e str, Vec<(&'e str, u64)>)>,
}

pub(super) fn html(it: &Exploration) -> askama::Result<String> {
    let most = it.overlaps.values().flat_map(|row| row.values()).copied().max().unwrap_or(1);
    let shaded = |runs: u64| (runs, (60.0 * (runs as f64).ln_1p() / (most as f64).ln_1p()) as u32);
    let overlaps = it.overlaps.iter().map(|(kind, row)| {
        let others = it.overlaps.keys().take_while(|other| *other <= kind);
        (&**kind, others.map(|other| shaded(row.get(other).copied().unwrap_or(0))).collect())
    });
    let choices = it.choices.iter().map(|(name, options)| {
        let options = options.iter().map(|(option, &times)| (&**option, times));
        (&**name, options.sorted_by_key(|(option, _)| option.parse::<u64>().ok()).collect())
    });
    let class = match it.verdict() {
        Verdict::Valid => "valid",
        Verdict::Unknown => "unknown",
        Verdict::Invalid => "invalid",
    };
    Page { it, class, overlaps: overlaps.collect(), choices: choices.collect() }.render()
}
