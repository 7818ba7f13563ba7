//! Picks tables to compact from level 1 and deeper, and tables to rewrite because of their tombstones.
//!
//! Tables of such a level do not overlap, so any of them can be taken. The picker takes the one that overlaps
//! the fewest bytes of the next level relative to its own size, which moves the most data down per byte
//! rewritten and prefers tables above a gap. Source: RocksDB's `kMinOverlappingRatio`. Ties go to the lowest
//! number, that is, to the oldest table. This replaces LevelDB's round-robin key and needs no stored state.

use std::cmp::Ordering;

use super::span::Span;
use super::{Candidate, PickerInput, Task};
use crate::levels::{LAST, Placed};
use crate::table::TableFacts;

/// Picks the table of `level` that is cheapest to merge downwards.
pub(super) fn pick<T: Placed + Clone>(picture: &PickerInput<'_, T>, level: usize) -> Option<Task> {
    let candidates =
        picture.levels.level(level).iter().filter_map(|table| sink(picture, level, table));
    candidates.min_by(by_cost).map(|candidate| candidate.task)
}

/// Picks a table that `has_enough` tombstones, cheapest first. Starts at the deepest level, so that
/// tombstones from above then have less to merge with.
pub(super) fn pick_tombstones<T: Placed + Clone>(
    picture: &PickerInput<'_, T>,
    has_enough: fn(&TableFacts) -> bool,
) -> Option<Task> {
    (1..=LAST).rev().find_map(|level| {
        let tables = picture.levels.level(level).iter();
        let candidates = tables
            .filter(|table| has_enough(table.facts()))
            .filter_map(|table| sink_tombstones(picture, level, table));
        candidates.min_by(by_cost).map(|candidate| candidate.task)
    })
}

/// Returns the task that moves a table to the next level, or to the last one if no deeper table overlaps it.
fn sink<T: Placed + Clone>(
    picture: &PickerInput<'_, T>,
    level: usize,
    table: &T,
) -> Option<Candidate> {
    let is_last_met = picture.first_overlapping(level + 1, Span::of(table.facts())).is_none();
    picture.sink(level, &[table], if is_last_met { LAST } else { level + 1 })
}

/// Returns the task that merges a table of tombstones with the next level, or rewrites it in place if no
/// deeper table overlaps it.
fn sink_tombstones<T: Placed + Clone>(
    picture: &PickerInput<'_, T>,
    level: usize,
    table: &T,
) -> Option<Candidate> {
    match picture.first_overlapping(level + 1, Span::of(table.facts())) {
        None => picture.sink(level, &[table], level),
        Some(_) => picture.sink(level, &[table], level + 1),
    }
}

/// Orders by bytes rewritten per byte moved down, then by table number.
fn by_cost(one: &Candidate, other: &Candidate) -> Ordering {
    let cross = |a: &Candidate, b: &Candidate| u128::from(a.bottom_bytes) * u128::from(b.top_bytes);
    cross(one, other).cmp(&cross(other, one)).then_with(|| one.task.inputs.cmp(&other.task.inputs))
}
