//! The parts of a report that point to a cause: errors of clients, output of failed programs, and server versions.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use askama::Template;
use checker::{Ended, History};

use crate::RunDirectory;
use crate::events::message_shape;
use crate::text::printable::one_line;
use crate::text::quantity::{count, seconds};

const ERRORS_MAX: usize = 20;
const OUTPUTS_MAX: usize = 4;
const OUTPUT_BYTES_MAX: u64 = 48 << 10;

#[derive(Template)]
#[template(path = "diagnostics.html")]
pub(super) struct Diagnostics<'a> {
    errors: Vec<ErrorGroup<'a>>,
    more_errors: usize,
    /// The name and the text of each file.
    outputs: Vec<(String, String)>,
    servers: &'a [String],
}

/// Errors with the same outcome that differ only in numbers.
struct ErrorGroup<'a> {
    example: &'a str,
    outcome: &'static str,
    nodes: Vec<&'a str>,
    count: u64,
    first: u64,
    last: u64,
}

impl<'a> Diagnostics<'a> {
    pub(super) fn new(run: &RunDirectory, history: &'a History, servers: &'a [String]) -> Self {
        let (mut groups, mut errors) = (error_groups(history), Vec::new());
        while errors.len() < ERRORS_MAX
            && let Some(most) = (0..groups.len()).rev().max_by_key(|it| groups[*it].count)
        {
            errors.push(groups.remove(most));
        }
        let mut names: Vec<String> = Vec::new();
        for entry in run.outputs().read_dir().into_iter().flatten().flatten() {
            names.extend(entry.file_name().into_string());
        }
        // Each name begins with the number of its program's failure, so this shows different programs first.
        names.sort();
        let read =
            |name: String| read_ends(&run.outputs().join(&name)).ok().map(|text| (name, text));
        let outputs = names.into_iter().take(OUTPUTS_MAX).filter_map(read).collect();
        Diagnostics { errors, more_errors: groups.len(), outputs, servers }
    }
}

fn error_groups(history: &History) -> Vec<ErrorGroup<'_>> {
    let (mut groups, mut indices) = (Vec::new(), BTreeMap::<String, usize>::new());
    for operation in history.operation_refs() {
        let Some(example) = operation.error() else { continue };
        let outcome = if operation.outcome() == Ended::Fail { "fail" } else { "info" };
        let time = operation.ended().unwrap_or(operation.began());
        let index = *indices.entry(message_shape(example) + outcome).or_insert(groups.len());
        if index == groups.len() {
            groups.push(ErrorGroup {
                example,
                outcome,
                nodes: Vec::new(),
                count: 0,
                first: time,
                last: time,
            });
        }
        let group = &mut groups[index];
        (group.count, group.first, group.last) =
            (group.count + 1, group.first.min(time), group.last.max(time));
        if let Some(node) = operation.node()
            && let Err(at) = group.nodes.binary_search(&node)
        {
            group.nodes.insert(at, node);
        }
    }
    groups
}

/// Reads a file, without its middle if it is long.
fn read_ends(path: &Path) -> io::Result<String> {
    let skipped = path.metadata()?.len().saturating_sub(OUTPUT_BYTES_MAX);
    if skipped == 0 {
        return logs::head(path, OUTPUT_BYTES_MAX);
    }
    let head = logs::head(path, OUTPUT_BYTES_MAX / 2)?;
    let tail = logs::tail(path, OUTPUT_BYTES_MAX / 2)?;
    Ok(format!("{head}\n… {} more bytes are in the file …\n{tail}", count(skipped)))
}
