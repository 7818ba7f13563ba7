//! Places the operations of a window: a column for each process, and a row for each invocation and completion.
//!
//! Rows follow the lines of the history, not the clock. So two boxes are side by side exactly if their operations
//! overlap, and an operation of a microsecond is as readable as one of a second.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use checker::{FaultWindow, Operation, OperationRef};
use itertools::Itertools as _;

use super::nemesis::{self, Rule};
use super::sample::Window;
use super::tile::Tile;
use super::witnesses::Roles;
use crate::faults::kind_class;
use crate::text::columns;
use crate::text::quantity;

/// Rows of an event of the nemesis, and of the margins into which operations from outside the window reach.
const TALL: usize = 2;

/// The time is written at every so many events of clients.
const TICK_EVERY: usize = 5;

/// What all windows of a page draw from.
pub(super) struct Source<'a> {
    /// The operations that the page is about, by invocation.
    pub(super) operations: &'a [OperationRef<'a>],
    pub(super) faults: &'a [FaultWindow],
    pub(super) rules: &'a [Rule],
    pub(super) roles: &'a Roles,
}

/// A window as the template draws it. Rows and columns count from 0.
pub(super) struct Grid {
    /// Each process, with the nodes that it asked.
    pub(super) columns: Vec<(u32, String)>,
    /// The least width of a column, in characters.
    pub(super) width: usize,
    pub(super) rows: usize,
    pub(super) tiles: Vec<Tile>,
    /// Rows with their times.
    pub(super) ticks: Vec<(usize, String)>,
    /// Row, CSS class and label of each event of the nemesis.
    pub(super) rules: Vec<(usize, &'static str, String)>,
    /// Rows, CSS class and name of each fault that is in force.
    pub(super) bands: Vec<(Range<usize>, &'static str, String)>,
}

/// The rows of the events of a window.
#[derive(Default)]
struct Rows {
    /// The number of rows.
    count: usize,
    /// The row of each line of the history.
    of_line: BTreeMap<usize, usize>,
    /// The first row of the nemesis at each of its times.
    of_time: BTreeMap<u64, usize>,
    ticks: Vec<(usize, String)>,
    rules: Vec<(usize, &'static str, String)>,
}

impl Source<'_> {
    /// Returns the time from the first operation of `range` until the next one after it. The first operation of all
    /// stands for the beginning of the run.
    pub(super) fn times(&self, range: &Range<usize>) -> Range<u64> {
        let begin = if range.start == 0 { 0 } else { self.operations[range.start].began() };
        begin..self.operations.get(range.end).map_or(u64::MAX, |next| next.began())
    }

    /// Places the operations, faults and phases of `window`.
    pub(super) fn grid(&self, window: &Window) -> Grid {
        let drawn = window.in_flight.iter().copied().chain(window.begun.clone());
        let drawn: Vec<Operation> = drawn.map(|at| self.operations[at].to_operation()).collect();
        let (rows, columns) = (self.rows(window, &drawn), columns(&drawn));
        let tile = |operation: &Operation| {
            let column = columns.partition_point(|(process, _)| *process < operation.process);
            let row = |line: usize| rows.of_line.get(&line).copied();
            let ends = (row(operation.invoked), operation.completed.and_then(row));
            Tile::new(operation, column, ends, rows.count, self.roles)
        };
        let tiles: Vec<Tile> = drawn.iter().map(tile).collect();
        let bands = self.bands(&self.times(&window.begun), &rows);
        let Rows { count, ticks, rules, .. } = rows;
        Grid { columns, width: width(&tiles), rows: count, tiles, ticks, rules, bands }
    }

    fn rows(&self, window: &Window, drawn: &[Operation]) -> Rows {
        let end = self
            .operations
            .get(window.begun.end)
            .copied()
            .map_or(usize::MAX, OperationRef::invoked);
        let lines = self.operations[window.begun.start].invoked()..end;
        let events =
            drawn.iter().flat_map(|it| [Some((it.invoked, it.began)), it.completed.zip(it.ended)]);
        let events = events.flatten().filter(|(line, _)| lines.contains(line)).sorted();
        let times = self.times(&window.begun);
        let mut rules = self.rules.iter().filter(|rule| times.contains(&rule.time)).peekable();
        let mut rows = Rows { count: TALL, ..Rows::default() };
        for (line, time) in events {
            rules.peeking_take_while(|rule| rule.time <= time).for_each(|rule| rows.add_rule(rule));
            rows.add_event(line, time);
        }
        rules.for_each(|rule| rows.add_rule(rule));
        rows.count += TALL;
        rows
    }

    fn bands(&self, times: &Range<u64>, rows: &Rows) -> Vec<(Range<usize>, &'static str, String)> {
        let band = |fault: &FaultWindow| {
            let (begin, end) = (fault.begin?, fault.end.unwrap_or(u64::MAX));
            let row = |time: u64| rows.of_time.get(&time).map(|row| row + TALL / 2);
            let rows = row(begin).unwrap_or(0)..row(end).unwrap_or(rows.count);
            (begin < times.end && times.start <= end)
                .then(|| (rows, kind_class(&fault.kind), nemesis::name(fault)))
        };
        self.faults.iter().filter_map(band).collect()
    }
}

impl Rows {
    fn add_event(&mut self, line: usize, time: u64) {
        if self.of_line.len().is_multiple_of(TICK_EVERY) {
            self.ticks.push((self.count, quantity::milliseconds(time)));
        }
        self.of_line.insert(line, self.count);
        self.count += 1;
    }

    fn add_rule(&mut self, rule: &Rule) {
        let label = format!("{} ms: {}", quantity::milliseconds(rule.time), rule.label);
        self.of_time.entry(rule.time).or_insert(self.count);
        self.rules.push((self.count, rule.class, label));
        self.count += TALL;
    }
}

/// Returns the processes of `drawn` in ascending order, each with its nodes.
fn columns(drawn: &[Operation]) -> Vec<(u32, String)> {
    let mut nodes = BTreeMap::<u32, BTreeSet<&str>>::new();
    for operation in drawn {
        nodes.entry(operation.process).or_default().extend(operation.node.as_deref());
    }
    nodes.into_iter().map(|(process, nodes)| (process, nodes.iter().join(" "))).collect()
}

/// Returns a width in which three of four labels fit on a line, within limits.
fn width(tiles: &[Tile]) -> usize {
    let lengths = tiles.iter().map(|tile| columns::width(&tile.label));
    lengths.sorted().nth(tiles.len() * 3 / 4).unwrap_or(0).clamp(15, 34)
}
