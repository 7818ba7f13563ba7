//! The beginning of an order: which calls are placed, with changes that can be undone.
//!
//! Calls that a model cannot tell apart form a *kind*. They are sorted by kind and then by
//! invocation, and a segment tree holds the earliest invocation and the earliest return among the
//! unplaced calls of each range. So each query and each change takes O(log n), however many calls
//! are concurrent or indeterminate.
//!
//! A planner keeps the rest of its state in numbered *cells*. The placed calls and the cells have a
//! fingerprint of 128 bits (Zobrist hashing), by which the search recognizes a state that it has
//! visited. Among ten million states, two share one with a probability below 2⁻⁸⁰.

use std::ops::Range;

use xxhash_rust::xxh3::xxh3_128_with_seed;

use crate::ledger::Entry;
use crate::search::Interval;

/// A call of the history.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Op {
    /// Its position when sorted by kind and invocation.
    pub(super) index: u32,
    /// Its position in the history's intervals.
    pub(super) interval: u32,
    pub(super) kind: u32,
    pub(super) invoked: u32,
    pub(super) returned: u32,
}

impl Op {
    /// Whether the call must take effect.
    pub(super) fn is_certain(self) -> bool {
        self.returned != Entry::NEVER
    }
}

/// The minima over the unplaced calls of a range.
#[derive(Clone, Copy, PartialEq)]
struct Earliest {
    /// The return of a call, and its index.
    due: (u32, u32),
    invoked: u32,
}

impl Earliest {
    const NONE: Earliest = Earliest { due: (Entry::NEVER, u32::MAX), invoked: Entry::NEVER };

    fn of(op: Op) -> Earliest {
        Earliest { due: (op.returned, op.index), invoked: op.invoked }
    }

    fn min(self, other: Earliest) -> Earliest {
        Earliest { due: self.due.min(other.due), invoked: self.invoked.min(other.invoked) }
    }
}

/// One entry of the undo log.
#[derive(Clone, Copy)]
pub(super) enum Change {
    /// The call with this index was placed.
    Placed(u32),
    /// This cell was changed from this value.
    Cell(u32, i64),
}

/// The calls of a history, some of which are placed.
pub(crate) struct Prefix {
    ops: Vec<Op>,
    /// The index of the first call of each kind, and then the number of calls.
    starts: Vec<u32>,
    /// Node `i` has the children `2i` and `2i + 1`. The second half holds the leaves.
    tree: Vec<Earliest>,
    cells: Vec<i64>,
    log: Vec<Change>,
    fingerprint: u128,
    /// The mean number of lines for which a certain call is open, at least one.
    duration: i64,
}

impl Prefix {
    /// Returns the empty prefix. `kinds` has a number below `kind_count` for each interval, or
    /// `None` if the call is valid anywhere and has no effect. All cells are zero.
    pub(super) fn new<C>(
        intervals: &[Interval<C>],
        kinds: impl IntoIterator<Item = Option<u32>>,
        kind_count: u32,
        cell_count: usize,
    ) -> Prefix {
        let ops = (0..).zip(intervals).zip(kinds).filter_map(|((interval, call), kind)| {
            let Interval { invoked, returned, .. } = *call;
            Some(Op { index: 0, interval, kind: kind?, invoked, returned })
        });
        let mut ops: Vec<Op> = ops.collect();
        ops.sort_by_key(|op| (op.kind, op.invoked));
        let leaves = ops.len().next_power_of_two();
        let mut tree = vec![Earliest::NONE; 2 * leaves];
        let mut starts = vec![0; kind_count as usize + 1];
        for (index, op) in ops.iter_mut().enumerate() {
            op.index = index as u32;
            tree[leaves + index] = Earliest::of(*op);
            starts[op.kind as usize + 1] += 1;
        }
        (1..starts.len()).for_each(|kind| starts[kind] += starts[kind - 1]);
        (1..leaves).rev().for_each(|node| tree[node] = tree[2 * node].min(tree[2 * node + 1]));
        let certain = ops.iter().filter(|op| op.is_certain());
        let lines: i64 = certain.clone().map(|op| i64::from(op.returned - op.invoked)).sum();
        let duration = 1 + lines / certain.fold(1, |count, _| count + 1);
        let (cells, log) = (vec![0; cell_count], Vec::new());
        Prefix { ops, starts, tree, cells, log, fingerprint: 0, duration }
    }

    /// Returns how far `line` is after `origin`, in hundredths of the mean duration of a call.
    pub(super) fn delay(&self, origin: u32, line: u32) -> i64 {
        100 * (i64::from(line) - i64::from(origin)) / self.duration
    }

    pub(super) fn is_placed(&self, index: u32) -> bool {
        self.tree[self.tree.len() / 2 + index as usize] == Earliest::NONE
    }

    /// Returns all calls, placed or not.
    pub(super) fn ops(&self) -> &[Op] {
        &self.ops
    }

    pub(super) fn op(&self, index: u32) -> Op {
        self.ops[index as usize]
    }

    /// Returns the indexes of the calls of `kinds`.
    pub(super) fn span(&self, kinds: Range<u32>) -> Range<u32> {
        self.starts[kinds.start as usize]..self.starts[kinds.end as usize]
    }

    /// Returns the indexes of the calls of `kind` that were invoked before `line`.
    pub(super) fn begun(&self, kind: u32, line: u32) -> Range<u32> {
        let Range { start, end } = self.span(kind..kind + 1);
        let ops = &self.ops[start as usize..end as usize];
        start..start + ops.partition_point(|op| op.invoked < line) as u32
    }

    /// Returns the unplaced call that must return first, of all kinds.
    pub(super) fn due(&self) -> Option<Op> {
        self.ops.get(self.tree[1].due.1 as usize).copied().filter(|op| op.is_certain())
    }

    /// Returns the unplaced call of `kinds` that must return first.
    pub(super) fn due_among(&self, kinds: Range<u32>) -> Option<Op> {
        self.most_urgent(self.span(kinds)).filter(|op| op.is_certain())
    }

    /// Returns the most urgent unplaced call of `kind` that was invoked before `line`. Of
    /// indeterminate calls, that is the oldest.
    pub(super) fn available(&self, kind: u32, line: u32) -> Option<Op> {
        self.most_urgent(self.begun(kind, line))
    }

    /// Returns the most urgent unplaced call of `kind` that is open at `line`: invoked before it, and
    /// not due before it.
    pub(super) fn open_at(&self, kind: u32, line: u32) -> Option<Op> {
        let Range { mut start, end } = self.begun(kind, line);
        let mut earliest = Earliest::NONE;
        for expired in self.due_before(start..end, line) {
            earliest = earliest.min(self.earliest(start..expired.index));
            start = expired.index + 1;
        }
        self.ops.get(earliest.min(self.earliest(start..end)).due.1 as usize).copied()
    }

    fn most_urgent(&self, indexes: Range<u32>) -> Option<Op> {
        self.ops.get(self.earliest(indexes).due.1 as usize).copied()
    }

    /// Returns the first invocation of an unplaced call of `kind`, or [`Entry::NEVER`].
    pub(super) fn first_invocation(&self, kind: u32) -> u32 {
        self.earliest(self.span(kind..kind + 1)).invoked
    }

    fn earliest(&self, indexes: Range<u32>) -> Earliest {
        let leaves = self.tree.len() / 2;
        let (mut left, mut right) =
            (leaves + indexes.start as usize, leaves + indexes.end as usize);
        let mut earliest = Earliest::NONE;
        while left < right {
            if left % 2 == 1 {
                earliest = earliest.min(self.tree[left]);
            }
            if right % 2 == 1 {
                earliest = earliest.min(self.tree[right - 1]);
            }
            (left, right) = (left.div_ceil(2), right / 2);
        }
        earliest
    }

    /// Returns the first unplaced call of each of `kinds`, if it was invoked before `line`.
    pub(super) fn open_kinds(&self, kinds: Range<u32>, line: u32) -> impl Iterator<Item = Op> {
        let end = kinds.end;
        let from = move |kind| self.find(self.span(kind..end), |it| it.invoked < line);
        std::iter::successors(from(kinds.start), move |op| from(op.kind + 1))
    }

    /// Returns the unplaced calls among `indexes` that must return before `line`.
    pub(super) fn due_before(&self, indexes: Range<u32>, line: u32) -> impl Iterator<Item = Op> {
        let end = indexes.end;
        let from = move |index| self.find(index..end, |it| it.due.0 < line);
        std::iter::successors(from(indexes.start), move |op| from(op.index + 1))
    }

    /// Returns the first call among `indexes` whose leaf `matches`. *Requires* that a node matches
    /// exactly if one of its children does.
    fn find(&self, indexes: Range<u32>, matches: impl Fn(Earliest) -> bool) -> Option<Op> {
        if indexes.is_empty() {
            return None;
        }
        let leaves = self.tree.len() / 2;
        let mut node = leaves + indexes.start as usize;
        while !matches(self.tree[node]) {
            node += 1;
            if node.is_power_of_two() {
                return None;
            }
            node >>= node.trailing_zeros();
        }
        while node < leaves {
            node = 2 * node + usize::from(!matches(self.tree[2 * node]));
        }
        Some(self.ops[node - leaves]).filter(|op| op.index < indexes.end)
    }

    /// Returns the placed calls, in the order in which they were placed.
    pub(super) fn placed(&self) -> impl Iterator<Item = Op> {
        self.log.iter().filter_map(|change| match change {
            Change::Placed(index) => Some(self.op(*index)),
            Change::Cell(..) => None,
        })
    }

    /// Returns the certain calls that are not placed, in the order of their returns.
    pub(super) fn rest(&self) -> Vec<Op> {
        let mut rest: Vec<Op> = self.due_before(0..self.ops.len() as u32, Entry::NEVER).collect();
        rest.sort_by_key(|op| op.returned);
        rest
    }

    pub(super) fn place(&mut self, index: u32) {
        self.log.push(Change::Placed(index));
        self.set_leaf(index, Earliest::NONE);
    }

    fn set_leaf(&mut self, index: u32, mut earliest: Earliest) {
        self.fingerprint ^= xxh3_128_with_seed(&index.to_le_bytes(), 0);
        let mut node = self.tree.len() / 2 + index as usize;
        while node > 0 && self.tree[node] != earliest {
            self.tree[node] = earliest;
            earliest = earliest.min(self.tree[node ^ 1]);
            node /= 2;
        }
    }

    pub(super) fn cell(&self, cell: u32) -> i64 {
        self.cells[cell as usize]
    }

    pub(super) fn set_cell(&mut self, cell: u32, value: i64) {
        if value != self.cell(cell) {
            self.log.push(Change::Cell(cell, self.cell(cell)));
            self.write_cell(cell, value);
        }
    }

    fn write_cell(&mut self, cell: u32, value: i64) {
        let hash = |value: i64| {
            let pair = u128::from(cell) << 64 | u128::from(value.cast_unsigned());
            xxh3_128_with_seed(&pair.to_le_bytes(), 1)
        };
        let old = std::mem::replace(&mut self.cells[cell as usize], value);
        self.fingerprint ^= hash(old) ^ hash(value);
    }

    pub(super) fn log(&self) -> &[Change] {
        &self.log
    }

    /// Undoes the latest changes, until `length` remain.
    pub(super) fn rewind(&mut self, length: usize) {
        // The earliest call is restored first, so that the later ones change only a few nodes each.
        for at in length..self.log.len() {
            if let Change::Placed(index) = self.log[at] {
                self.set_leaf(index, Earliest::of(self.op(index)));
            }
        }
        while self.log.len() > length {
            if let Some(Change::Cell(cell, value)) = self.log.pop() {
                self.write_cell(cell, value);
            }
        }
    }

    pub(super) fn fingerprint(&self) -> u128 {
        self.fingerprint
    }
}
