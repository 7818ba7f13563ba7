//! Derives coverage marks for servers without instrumentation. Each distinct shape of a log line or file operation
//! counts as a mark. A shape is the text without its variable parts, such as numbers, IDs and random file names.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read;

use itertools::Itertools as _;
use logs::LogReader;
use results::RunDirectory;
use results::events::message_shape;

/// The limits on bytes read per file and on shapes per run keep verbose logs from costing time and corpus space.
const FILE_BYTES_MAX: u64 = 8 << 20;
const SHAPES_MAX: usize = 500;

pub(super) fn collect(run: &RunDirectory, nodes: &[String]) -> BTreeSet<String> {
    let lines = |name: &'static str| {
        let files = nodes.iter().filter_map(move |node| File::open(run.node(node).join(name)).ok());
        let lines =
            files.flat_map(|file| LogReader::new(file.take(FILE_BYTES_MAX)).map_while(Result::ok));
        lines.map(|line| line.text)
    };
    let files = lines("file-operations").map(|line| format!("file: {line}"));
    let logs = lines("node.log").map(|line| format!("log: {}", message_shape(&line)));
    files.chain(logs).unique().take(SHAPES_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::message_shape;

    #[test]
    fn a_shape_keeps_the_message_and_drops_its_variables() {
        let line = "2026-01-02T03:04:05Z [warn] peer 8e9e05c5 (n2, 10.0.0.2:80) is slow: 12 ms in /runs/7/abc";
        assert_eq!(message_shape(line), "warn peer slow");
    }
}
