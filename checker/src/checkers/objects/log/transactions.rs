//! Relates transactions across logs by the records that they poll from each other.
//!
//! A record becomes visible when its transaction commits, so its sender commits before its readers.
//! Sends are not isolated: Kafka interleaves them, so there are no write-write dependencies.

use std::collections::BTreeMap;

use hashbrown::{HashMap, HashSet};

use super::partition::Partition;
use crate::AnomalyKind;
use crate::checkers::objects::Report;
use crate::histories::prose::enumerate;
use crate::ledger::Entry;

/// `reader` polled a record that only `writer` can have sent to the log with this index.
#[derive(Clone, Copy)]
pub(super) struct ReadFrom<'h> {
    pub(super) log: usize,
    pub(super) writer: &'h Entry,
    reader: &'h Entry,
}

pub(super) fn reads_from<'h>(partitions: &[Partition<'h>]) -> Vec<ReadFrom<'h>> {
    let mut edges = Vec::new();
    for (log, partition) in partitions.iter().enumerate() {
        let mut sole_senders = HashMap::new();
        for send in partition.sends.iter().filter(|send| send.entry.may_have_happened()) {
            sole_senders
                .entry(send.value)
                .and_modify(|sole| *sole = None)
                .or_insert(Some(send.entry));
        }
        for poll in &partition.polls {
            let writers =
                poll.records.iter().filter_map(|record| *sole_senders.get(&record.value)?);
            edges.extend(writers.map(|writer| ReadFrom { log, writer, reader: poll.entry }));
        }
    }
    edges
}

/// A transaction in the graph of reads.
#[derive(Default)]
struct Node<'h> {
    incoming: Vec<ReadFrom<'h>>,
    /// The invocation lines of its readers.
    readers: Vec<u32>,
    /// How many of `incoming` come from transactions that are not yet ordered.
    waiting: usize,
    /// The latest invocation line of any transaction that it depends on, or its own.
    latest_start: u32,
    /// The first edge of the path to that transaction.
    via: Option<ReadFrom<'h>>,
}

/// Returns a path of reads, from reader to writer, that allows no order of commits. It ends at its
/// first transaction, or at one that began after the first had completed.
pub(super) fn find_cycle<'h>(
    edges: &[ReadFrom<'h>],
    has_real_time: bool,
) -> Option<Vec<ReadFrom<'h>>> {
    let mut nodes = graph(edges);
    let mut ready: Vec<u32> =
        nodes.keys().copied().filter(|line| nodes[line].waiting == 0).collect();
    while let Some(line) = ready.pop() {
        let start = |edge: &ReadFrom<'_>| nodes[&edge.writer.invoked].latest_start;
        let via = nodes[&line].incoming.iter().copied().max_by_key(start);
        let via = via.filter(|edge| start(edge) > line);
        let latest_start = via.as_ref().map_or(line, start);
        if has_real_time && via.is_some_and(|edge| edge.reader.completed < latest_start) {
            let path = std::iter::successors(via, |edge| nodes[&edge.writer.invoked].via);
            return Some(path.collect());
        }
        let node = nodes.entry(line).or_default();
        (node.latest_start, node.via) = (latest_start, via);
        for reader in std::mem::take(&mut node.readers) {
            let node = nodes.entry(reader).or_default();
            node.waiting -= 1;
            ready.extend((node.waiting == 0).then_some(reader));
        }
    }
    // Each transaction that is left waits for another such one, so a walk among them must repeat.
    let is_left = |line: &u32| nodes[line].waiting > 0;
    let (mut line, mut path, mut visited) =
        (nodes.keys().copied().find(is_left)?, Vec::new(), HashMap::new());
    while !visited.contains_key(&line) {
        visited.insert(line, path.len());
        let edge = *nodes[&line].incoming.iter().find(|edge| is_left(&edge.writer.invoked))?;
        path.push(edge);
        line = edge.writer.invoked;
    }
    Some(path.split_off(visited[&line]))
}

/// Returns the transactions by invocation line. Only edges that can be part of a path count.
fn graph<'h>(edges: &[ReadFrom<'h>]) -> BTreeMap<u32, Node<'h>> {
    let writers: HashSet<_> = edges.iter().map(|edge| edge.writer.invoked).collect();
    let readers: HashSet<_> = edges.iter().map(|edge| edge.reader.invoked).collect();
    let mut nodes = BTreeMap::<u32, Node<'h>>::new();
    for edge in edges.iter().filter(|edge| edge.writer != edge.reader) {
        if writers.contains(&edge.reader.invoked) || readers.contains(&edge.writer.invoked) {
            nodes.entry(edge.writer.invoked).or_default().readers.push(edge.reader.invoked);
            let reader = nodes.entry(edge.reader.invoked).or_default();
            reader.incoming.push(*edge);
            reader.waiting += 1;
        }
    }
    nodes
}

/// Reports a result of [`find_cycle`].
pub(super) fn report_cycle(report: &mut Report<'_>, path: &[ReadFrom<'_>]) {
    let mut entries = vec![path[0].reader];
    entries.extend(path.iter().map(|edge| edge.writer));
    let is_closed = entries.first() == entries.last();
    report.add_named(
        AnomalyKind::G1c,
        if is_closed { AnomalyKind::G1c.name() } else { "G1c-realtime" },
        &entries,
        &|labels| {
            let reads = labels
                .array_windows()
                .map(|[reader, writer]| format!("{reader} polled a record of {writer}"));
            let conflict = if is_closed {
                "none of them can have committed first".to_owned()
            } else {
                format!("{} completed before {} began", labels[0], labels[path.len()])
            };
            format!(
                "Then {}. However polls return only committed records, and {conflict}",
                enumerate(&reads.collect::<Vec<_>>())
            )
        },
    );
}
