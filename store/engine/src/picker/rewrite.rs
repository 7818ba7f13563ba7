//! Rewrites a table in place to drop a damaged block that was repaired.
//!
//! Without this task, a table at the bottom of an idle tree might never be merged, and reads of the block
//! would fail for ever.

use super::span::Span;
use super::{Kind, Task};
use crate::levels::{Levels, Placed};

/// Returns the task that rewrites one of `tables`, or `None` if none of them is live.
pub(crate) fn rewrite<T: Placed + Clone>(levels: &Levels<T>, tables: &[u64]) -> Option<Task> {
    let (level, table) = levels.iter().find(|(_, table)| tables.contains(&table.facts().number))?;
    let span = Span::of(table.facts());
    let meets = |below| levels.overlapping(below, span.from, span.to).next().is_some();
    // On level 0, an older table may contain the same keys.
    let is_bottom = level > 0 && !(level + 1..=super::LAST).any(meets);
    let inputs = vec![(level, table.facts().number)];
    Some(Task { inputs, output_level: level, kind: Kind::Merge, is_bottom })
}
