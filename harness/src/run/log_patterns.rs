//! Searches the nodes' logs for the target's `fail-on-log` patterns. A match is a failed assertion.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;

use anyhow::{Context, Result};
use checker::Event;
use checker::notes::{Assertions, RunNote as _};
use regex_lite::Regex;
use results::RunDirectory;

use crate::cluster::Cluster;
use crate::plan::targets::fatal_patterns;

/// Records a note for each node that has patterns, with the first match of each.
pub(crate) fn search_logs(
    cluster: &Cluster,
    run: &RunDirectory,
    record: &mut dyn FnMut(Event) -> Result<()>,
) -> Result<()> {
    for (node, state) in cluster
        .nodes()
        .iter()
        .chain(cluster.auxiliaries())
        .filter(|(_, it)| !it.launch.fail_on_log.is_empty())
    {
        let patterns = fatal_patterns(&state.launch.fail_on_log)?;
        let log = run.node(node).join("node.log");
        let failed = match first_matches(&log, &patterns) {
            // A spare node may never have run.
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            result => result.with_context(|| format!("failed to read {}", log.display()))?,
        };
        let passed = (patterns.len() - failed.len()) as u64;
        record(Assertions { node: node.clone(), passed, failed }.to_event(0))?;
    }
    Ok(())
}

fn first_matches(log: &Path, patterns: &[Regex]) -> io::Result<BTreeMap<String, String>> {
    let mut matches = BTreeMap::new();
    for (line, number) in BufReader::new(File::open(log)?).split(b'\n').zip(1_u64..) {
        let line = line?;
        let line = String::from_utf8_lossy(line.strip_suffix(b"\r").unwrap_or(&line));
        for pattern in patterns.iter().filter(|it| it.is_match(&line)) {
            matches.entry(pattern.to_string()).or_insert_with(|| {
                format!("line {number} of node.log matches `fail-on-log`: {line:.400}")
            });
        }
    }
    Ok(matches)
}
