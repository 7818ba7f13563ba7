//! Compaction picker: decides which tables to merge next.
//!
//! Leveled compaction with a size-tiered level 0. Each level has a [target](targets) size, and the level that
//! exceeds its target most is compacted first. From level 0, whose tables overlap, [overlapping
//! tables](level0) are taken together. From a deeper level, [one table](deeper) is taken: the one that is
//! cheapest to merge for its size. A table that overlaps nothing on its way down is moved without being
//! rewritten, so loading data in ascending order costs no more than its flushes. If no level exceeds its
//! target, tables that are mostly tombstones are merged downwards, or rewritten without the tombstones if
//! nothing lies below. If the whole tree [has many](Census), so are level 0 and all tables that have any.
//!
//! # Invariants
//! - *Read order*: if two tables contain a key, the one that is read first has the newer version, before and
//!   after every task. No table may therefore move below another one that may contain one of its keys. Inputs
//!   from level 0 include all older tables of level 0 that they overlap, and no task skips a level on which a
//!   table overlaps its inputs. (Leaving a *newer* table behind is harmless, because it is read first.)
//! - Outputs fit: every table on the output level that overlaps the key range of the inputs is an input too.
//! - A tombstone is dropped only if no deeper table may contain its key (`is_bottom`).
//! - Termination: each task moves data to a deeper level or removes tables or tombstones. No task undoes
//!   another.
//!
//! *Requires*: one task at a time. Flushes may be applied between picking a task and applying its edit,
//! because their tables are above everything the task has seen; other tasks may not. A merge at the bottom
//! must drop all its tombstones. A layer that has to keep some must hold back such tables (`held`), or the
//! same table would be picked for ever.
//!
//! Source: Dong et al., "Optimizing Space Amplification in RocksDB", CIDR 2017 (targets); LevelDB's
//! `version_set.cc` (scores); RocksDB's `kMinOverlappingRatio` and intra-L0 compaction; Cassandra's
//! size-tiered strategy.

use std::collections::BTreeSet;

use instrumentation::bug::Bug;

use self::span::Span;
use self::targets::Targets;
use super::levels::{Edit, LAST, Levels, Place, Placed};
use super::table::TableFacts;

mod census;
mod deeper;
mod level0;
mod span;
mod targets;
#[cfg(test)]
mod tests;

pub(super) use census::Census;

/// Limits that determine the size of levels and tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shape {
    /// Number of tables from which level 0 is merged.
    pub level0_trigger: usize,
    /// Maximum size of the first level below 0 that is in use, in bytes.
    pub level1_bytes: u64,
    /// Size ratio of each level to the one above it.
    pub fanout: u64,
    /// Size at which a merge starts a new output table below level 0, in bytes. A size below the default
    /// grows with the tree.
    pub table_bytes: u64,
}

/// Small tables grow so that a tree has about this many. Every task rewrites the manifest, which lists all
/// tables, so the work of compaction grows with the square of their number.
const TABLES_WANTED: u64 = 256;

impl Shape {
    /// Returns the size at which a merge starts a new output table in a tree of `tree_bytes`.
    pub(super) fn output_bytes(&self, tree_bytes: u64) -> u64 {
        (tree_bytes / TABLES_WANTED).min(Shape::default().table_bytes).max(self.table_bytes)
    }
}

impl Default for Shape {
    fn default() -> Shape {
        Shape { level0_trigger: 4, level1_bytes: 256 << 20, fanout: 10, table_bytes: 64 << 20 }
    }
}

/// How a task is carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// The only input moves to the output level. Nothing but the manifest is written.
    Move,
    /// The inputs are merged into new tables. Below level 0, outputs are cut at [`Shape::output_bytes`]. On
    /// level 0 there is a single output, because reads search every table there.
    Merge,
}

/// A compaction task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Task {
    /// Level and number of the input tables, in read order: the first entry for a key is the newest.
    pub(super) inputs: Vec<(usize, u64)>,
    /// Level of the outputs.
    pub(super) output_level: usize,
    /// Whether to move or to merge.
    pub(super) kind: Kind,
    /// Whether no deeper table may contain a key of the inputs, so that tombstones can be dropped.
    pub(super) is_bottom: bool,
}

impl Task {
    /// Returns the edit that replaces the inputs by `outputs`. For a move, `outputs` is the input table.
    pub(super) fn edit<T>(&self, outputs: Vec<T>) -> Edit<T> {
        let place =
            if self.output_level == 0 { Place::Gap } else { Place::Level(self.output_level) };
        Edit {
            removed: self.inputs.iter().map(|(_, number)| *number).collect(),
            added: outputs.into_iter().map(|table| (place, table)).collect(),
        }
    }
}

/// Returns the next task, or `None` if nothing is due. Tables in `held` are never inputs: a merge cannot
/// read their damaged blocks. See [`Census::needs_cleanup`] for `bulk_removals`.
pub(super) fn pick<T: Placed + Clone>(
    levels: &Levels<T>,
    shape: &Shape,
    held: &BTreeSet<u64>,
    bulk_removals: u64,
) -> Option<Task> {
    let targets = Targets::of(levels, shape);
    let picture = PickerInput { levels, shape, held, targets };
    let due = picture.targets.due(levels, shape).into_iter().find_map(|level| match level {
        0 => level0::pick(&picture),
        level => deeper::pick(&picture, level),
    });
    due.or_else(|| deeper::pick_tombstones(&picture, is_mostly_tombstones)).or_else(|| {
        Census::default().with_tables(levels).needs_cleanup(bulk_removals).then_some(())?;
        level0::pick(&picture).or_else(|| deeper::pick_tombstones(&picture, |it| it.tombstones > 0))
    })
}

/// Everything that a decision depends on.
struct PickerInput<'a, T> {
    levels: &'a Levels<T>,
    shape: &'a Shape,
    held: &'a BTreeSet<u64>,
    targets: Targets,
}

/// A possible task with its cost.
struct Candidate {
    task: Task,
    /// Size of the tables that move down, in bytes.
    top_bytes: u64,
    /// Size of the tables on the output level that are rewritten, in bytes.
    bottom_bytes: u64,
}

impl<T: Placed + Clone> PickerInput<'_, T> {
    fn is_held(&self, table: &T) -> bool {
        self.held.contains(&table.facts().number)
    }

    /// Returns the first level from `from` on that has a table overlapping `span`.
    fn first_overlapping(&self, from: usize, span: Span<'_>) -> Option<usize> {
        (from..=LAST)
            .find(|&level| self.levels.overlapping(level, span.from, span.to).next().is_some())
    }

    /// Returns the task that merges `tables` from `level` into `output_level`, with all tables they overlap
    /// there. Returns `None` if one of them is held.
    ///
    /// *Requires* that no table between the two levels overlaps them.
    fn sink(&self, level: usize, tables: &[&T], output_level: usize) -> Option<Candidate> {
        let top = Span::around(tables.iter().map(|table| table.facts()))?;
        let bottom: Vec<&T> = if output_level == level {
            Vec::new()
        } else {
            self.levels.overlapping(output_level, top.from, top.to).collect()
        };
        if tables.iter().chain(&bottom).any(|table| self.is_held(table)) {
            return None;
        }
        let all = Span::around(tables.iter().chain(&bottom).map(|table| table.facts()))?;
        let below = output_level + if Bug::BottomOneEarly.is_planted() { 2 } else { 1 };
        let is_bottom = self.first_overlapping(below, all).is_none();
        let is_alone = tables.len() == 1 && bottom.is_empty() && output_level != level;
        // A merge at the bottom can drop tombstones, a move cannot.
        let is_moved = is_alone && !(is_bottom && is_mostly_tombstones(tables[0].facts()));
        let placed = |level| move |table: &&T| (level, table.facts().number);
        let inputs = tables
            .iter()
            .map(placed(level))
            .chain(bottom.iter().map(placed(output_level)))
            .collect();
        let kind = if is_moved { Kind::Move } else { Kind::Merge };
        Some(Candidate {
            task: Task { inputs, output_level, kind, is_bottom },
            top_bytes: bytes(tables),
            bottom_bytes: bytes(&bottom),
        })
    }
}

fn bytes<T: Placed>(tables: &[&T]) -> u64 {
    tables.iter().map(|table| table.facts().bytes).sum()
}

/// Whether a table has enough tombstones to be rewritten only to drop them.
fn is_mostly_tombstones(facts: &TableFacts) -> bool {
    facts.tombstones > 0 && facts.tombstones >= facts.entries.div_ceil(2)
}
