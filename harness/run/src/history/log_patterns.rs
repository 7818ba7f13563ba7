//! Searches the nodes' logs for the target's `fail-on-log` patterns, such as a panic message. A match fails the run.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use checker::Event;
use checker::notes::{Assertions, Limits, RunNote as _};
use cluster::Cluster;
use indexmap::IndexSet;
use logs::{Example, Matches, Search};
use plan::targets::compile_fatal_patterns;
use results::RunDirectory;

const LINES_PER_PATTERN_MAX: usize = 50;

/// Returns the matching lines in log order. Also records an `Assertions` event for each searched node, in which a
/// pattern counts as passed if no line matches it. Each distinct matching line is a separate failure. Otherwise a line
/// that the suite lists as a known failure could hide a new one.
pub fn search_logs(
    cluster: &Cluster,
    directory: &RunDirectory,
    record: &mut dyn FnMut(Event) -> Result<()>,
) -> Result<Vec<String>> {
    let mut lines = BTreeMap::new();
    let mut shapes = BTreeMap::new();
    let searched = cluster.nodes().iter().filter(|(_, state)| !state.launch.fail_on_log.is_empty());
    for (node, state) in searched {
        let patterns = compile_fatal_patterns(&state.launch.fail_on_log)?;
        let log = directory.node(node).join("node.log");
        let search = Search::run(&log, &patterns, LINES_PER_PATTERN_MAX)
            .with_context(|| format!("failed to read {}", log.display()))?;
        // There is no log if the node never ran, as with a spare node that never joined.
        let Some(search) = search else { continue };
        if let Some(limitation) = search.limitation() {
            let not_checked = vec![format!("`fail-on-log` on {node} for {limitation}")];
            record(Limits { not_checked, ..Limits::default() }.to_event(/* time */ 0))?;
        }
        let mut note = Assertions { node: node.clone(), ..Assertions::default() };
        for (pattern, matches) in state.launch.fail_on_log.iter().zip(search.matches) {
            note.passed += u64::from(matches.count == 0);
            lines.extend(matches.examples.iter().map(|it| ((node, it.number), it.quote.clone())));
            note.failed.extend(failures(pattern, matches, shapes.entry(pattern).or_default()));
        }
        record(note.to_event(/* time */ 0))?;
    }
    Ok(lines.into_values().collect())
}

/// Returns a name and a description for each match. A line's *shape* is its text without variable parts such as times.
/// The checker merges failures with equal names, so each shape gets its own name: `panic`, `panic (2)`, and so on.
/// `shapes` holds the shapes seen so far for this pattern, on any node.
fn failures(
    pattern: &str,
    matches: Matches,
    shapes: &mut IndexSet<String>,
) -> Vec<(String, String)> {
    let mut failures = Vec::new();
    for Example { number, quote, shape } in matches.examples {
        let name = match shapes.insert_full(shape) {
            (0, _) => pattern.to_owned(),
            (index, _) => format!("{pattern} ({})", index + 1),
        };
        failures.push((name, format!("line {number} of node.log matches `fail-on-log`: {quote}")));
    }
    if matches.is_truncated {
        let text = format!(
            "more than {LINES_PER_PATTERN_MAX} different lines of node.log match `fail-on-log`"
        );
        failures.push((format!("{pattern} (more)"), text));
    }
    failures
}
