//! Approximates code coverage for servers without instrumentation, so that `explore` can prefer runs that do something
//! new. It collects the *shapes* of log lines and file operations: their text without numbers, IDs or random names.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read;

use itertools::Itertools as _;
use logs::LogReader;
use results::RunDirectory;
use results::events::message_shape;

/// These two limits keep verbose logs from slowing the search down and from bloating its saved state.
const FILE_BYTES_MAX: u64 = 8 << 20;
const SHAPES_MAX: usize = 500;

/// Returns the distinct shapes of all `nodes` in `run`. The lines of `file-operations` are shapes already.
pub(super) fn collect(run: &RunDirectory, nodes: &[String]) -> BTreeSet<String> {
    let read_lines = |name: &'static str| {
        let files = nodes.iter().filter_map(move |node| File::open(run.node(node).join(name)).ok());
        let readers = files.map(|file| LogReader::new(file.take(FILE_BYTES_MAX)));
        readers.flat_map(|reader| reader.map_while(Result::ok)).map(|line| line.text)
    };
    let file_shapes = read_lines("file-operations").map(|shape| format!("file: {shape}"));
    let log_shapes = read_lines("node.log").map(|line| format!("log: {}", message_shape(&line)));
    file_shapes.chain(log_shapes).unique().take(SHAPES_MAX).collect()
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
