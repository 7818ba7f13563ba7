//! Reads the lines of a node's log with the times at which they arrived, in constant memory.

use std::path::PathBuf;

use logs::LogReader;

use super::{Event, EventKind, Window};

const SHAPE_WORDS_MAX: usize = 16;

/// The length that a log had at some time.
#[derive(Clone, Copy)]
pub(super) struct Stamp {
    pub(super) time: i64,
    pub(super) bytes: u64,
}

pub(super) struct NodeLog {
    pub(super) node: String,
    pub(super) path: PathBuf,
    /// Times and lengths ascend.
    pub(super) stamps: Vec<Stamp>,
    /// Whether its length differs from the last one in the journal.
    pub(super) has_changed: bool,
}

impl NodeLog {
    /// Adds the latest stamp. A smaller length means that the server has truncated its log.
    pub(super) fn push(&mut self, stamp: Stamp) {
        if self.stamps.last().is_some_and(|last| last.bytes > stamp.bytes) {
            self.stamps.clear();
        }
        self.stamps.push(stamp);
    }

    /// Compares the file with the last stamp. Further lines get the time `end`, so that none is hidden.
    pub(super) fn check_length(&mut self, end: i64) {
        let bytes = self.path.metadata().map_or(0, |it| it.len());
        let recorded = self.stamps.last().map_or(0, |it| it.bytes);
        self.has_changed = bytes != recorded;
        self.stamps.extend((bytes > recorded).then_some(Stamp { time: end, bytes }));
    }

    /// Returns the lines within `window`. If they exceed `budget_bytes`, the largest bursts lose their ends.
    pub(super) fn lines(&self, window: Window, budget_bytes: u64) -> Option<Lines<'_>> {
        let (before, rest) =
            self.stamps.split_at(self.stamps.partition_point(|it| it.time < window.from));
        let stamps = &rest[..rest.partition_point(|it| it.time <= window.to)];
        let start = before.last().map_or(0, |it| it.bytes);
        let mut reader = LogReader::open(&self.path).ok()??;
        reader.skip_to_line_at(start).ok()?;
        let burst_bytes_max = burst_limit(start, stamps, budget_bytes);
        Some(Lines { node: &self.node, reader, stamps, burst_start: start, burst_bytes_max })
    }
}

/// Returns how much of each burst can be read within the budget.
fn burst_limit(start: u64, stamps: &[Stamp], budget_bytes: u64) -> u64 {
    let total = |limit: u64| -> u64 {
        let mut previous = start;
        stamps
            .iter()
            .map(|it| (it.bytes - std::mem::replace(&mut previous, it.bytes)).min(limit))
            .sum()
    };
    let mut limit = budget_bytes;
    while limit > 1 && total(limit) > budget_bytes {
        limit /= 2;
    }
    limit
}

pub(super) struct Lines<'a> {
    node: &'a str,
    reader: LogReader,
    /// The first one ends the current burst: the output between two stamps.
    stamps: &'a [Stamp],
    burst_start: u64,
    burst_bytes_max: u64,
}

impl Iterator for Lines<'_> {
    type Item = Event;

    fn next(&mut self) -> Option<Event> {
        let burst_end = self.stamps.first()?.bytes;
        let offset = self.reader.offset();
        if offset < burst_end && offset.saturating_sub(self.burst_start) >= self.burst_bytes_max {
            self.reader.skip_to_line_at(burst_end).ok()?;
        }
        let line = self.reader.next()?.ok()?;
        while self.stamps.first()?.bytes < self.reader.offset() {
            (self.burst_start, self.stamps) = (self.stamps[0].bytes, &self.stamps[1..]);
        }
        Some(Event::new(self.stamps[0].time, self.node, EventKind::Log, line.text))
    }
}

/// Returns the first words of a message, without those that have a digit: times, ids, addresses and counts.
pub fn message_shape(line: &str) -> String {
    let words = line.split(|it: char| !it.is_alphanumeric() && !"_-/".contains(it));
    let words = words.filter(|it| it.len() > 2 && !it.contains(char::is_numeric));
    words.take(SHAPE_WORDS_MAX).collect::<Vec<_>>().join(" ")
}
