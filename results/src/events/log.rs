//! Reads the lines of a node's log with the times at which they arrived, in constant memory.

use std::fs::File;
use std::io::{BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::PathBuf;

use super::{Event, EventKind, Window};

/// A longer line is returned in pieces.
const LINE_BYTES_MAX: u64 = 64 << 10;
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
}

impl NodeLog {
    /// Adds the latest stamp. A smaller length means that the server has truncated its log.
    pub(super) fn push(&mut self, stamp: Stamp) {
        if self.stamps.last().is_some_and(|last| last.bytes > stamp.bytes) {
            self.stamps.clear();
        }
        self.stamps.push(stamp);
    }

    /// Returns the lines within `window`. If they exceed `budget_bytes`, the largest bursts lose their ends.
    pub(super) fn lines(&self, window: Window, budget_bytes: u64) -> Option<Lines<'_>> {
        let (before, rest) =
            self.stamps.split_at(self.stamps.partition_point(|it| it.time < window.from));
        let stamps = &rest[..rest.partition_point(|it| it.time <= window.to)];
        let start = before.last().map_or(0, |it| it.bytes);
        let reader = BufReader::new(File::open(&self.path).ok()?);
        let burst_bytes_max = burst_limit(start, stamps, budget_bytes);
        let mut lines = Lines {
            node: &self.node,
            reader,
            stamps,
            offset: 0,
            burst_start: start,
            burst_bytes_max,
        };
        lines.seek_to_line_at(start)?;
        Some(lines)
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
    reader: BufReader<File>,
    /// The first one ends the current burst: the output between two stamps.
    stamps: &'a [Stamp],
    offset: u64,
    burst_start: u64,
    burst_bytes_max: u64,
}

impl Lines<'_> {
    /// Moves forward to the start of the line that has the byte at `position`. Buffered output ends within lines.
    fn seek_to_line_at(&mut self, position: u64) -> Option<()> {
        let from = position.saturating_sub(4096).max(self.offset);
        let mut before = vec![0; (position - from) as usize];
        self.reader
            .seek(SeekFrom::Start(from))
            .and_then(|_| self.reader.read_exact(&mut before))
            .ok()?;
        self.offset =
            from + before.iter().rposition(|it| *it == b'\n').map_or(0, |at| at as u64 + 1);
        self.reader.seek(SeekFrom::Start(self.offset)).ok().map(drop)
    }
}

impl Iterator for Lines<'_> {
    type Item = Event;

    fn next(&mut self) -> Option<Event> {
        let burst_end = self.stamps.first()?.bytes;
        if self.offset < burst_end
            && self.offset.saturating_sub(self.burst_start) >= self.burst_bytes_max
        {
            self.seek_to_line_at(burst_end)?;
        }
        let mut line = Vec::new();
        let read = (&mut self.reader).take(LINE_BYTES_MAX).read_until(b'\n', &mut line);
        self.offset += read.ok().filter(|bytes| *bytes > 0)? as u64;
        while self.stamps.first()?.bytes < self.offset {
            (self.burst_start, self.stamps) = (self.stamps[0].bytes, &self.stamps[1..]);
        }
        let text = without_colours(String::from_utf8_lossy(&line).trim_end_matches(['\r', '\n']));
        Some(Event::new(self.stamps[0].time, self.node, EventKind::Log, text))
    }
}

fn without_colours(line: &str) -> String {
    let mut pieces = line.split("\x1b[");
    let mut text = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        match piece
            .trim_start_matches(|it: char| it.is_ascii_digit() || it == ';')
            .strip_prefix('m')
        {
            Some(rest) => text += rest,
            None => text = text + "\x1b[" + piece,
        }
    }
    text
}

/// Returns the first words of a message, without those that have a digit: times, ids, addresses and counts.
pub fn message_shape(line: &str) -> String {
    let words = line.split(|it: char| !it.is_alphanumeric() && !"_-/".contains(it));
    let words = words.filter(|it| it.len() > 2 && !it.contains(char::is_numeric));
    words.take(SHAPE_WORDS_MAX).collect::<Vec<_>>().join(" ")
}
