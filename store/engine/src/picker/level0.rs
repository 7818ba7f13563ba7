//! Picks tables of level 0 to merge downwards or with each other.
//!
//! Tables of level 0 overlap. Tables that overlap, directly or through others, form a *cluster* and move down
//! together, so that none of them moves below an older one. A cluster contains no table that is held or that
//! overlaps an older table which cannot move.
//!
//! Moving down rewrites the tables that the cluster overlaps on the base level. This is inefficient if they
//! are more than `fanout` times larger than the cluster, or if the cluster is a small part of one table. Then
//! tables of similar size that are adjacent in age are first merged inside level 0, so that fewer, larger
//! tables move down later (*size-tiered* compaction). The merged table takes their place in the read order.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::span::Span;
use super::{Candidate, Kind, PickerInput, Task};
use crate::levels::{LAST, Placed};

pub(super) fn pick<T: Placed + Clone>(picture: &PickerInput<'_, T>) -> Option<Task> {
    let candidates: Vec<Candidate> =
        clusters(picture).iter().filter_map(|cluster| sink(picture, cluster)).collect();
    let is_worth_it = |candidate: &&Candidate| is_worth_it(picture, candidate);
    best(candidates.iter().filter(is_worth_it))
        .or_else(|| merge_inside(picture))
        .or_else(|| best(candidates.iter()))
}

/// Prefers moves, which rewrite nothing, then tasks with more tables of level 0. Ties go to the cluster with
/// the oldest table.
fn best<'a>(candidates: impl Iterator<Item = &'a Candidate>) -> Option<Task> {
    let rank = |candidate: &&Candidate| {
        let tables = candidate.task.inputs.iter().filter(|(level, _)| *level == 0).count();
        (candidate.task.kind != Kind::Move, Reverse(tables))
    };
    candidates.min_by_key(rank).map(|candidate| candidate.task.clone())
}

/// Whether the cluster is large enough to justify what is rewritten for it.
fn is_worth_it<T: Placed + Clone>(picture: &PickerInput<'_, T>, candidate: &Candidate) -> bool {
    let fanout = picture.shape.fanout;
    let top = candidate.top_bytes.saturating_mul(fanout);
    top >= candidate.bottom_bytes && top >= picture.shape.table_bytes
}

/// Overlapping tables, by their index in level 0, with their common key range.
struct Cluster<'a, T> {
    span: Span<'a>,
    tables: BTreeMap<usize, &'a T>,
}

/// Groups the tables that can move down into clusters, starting with the cluster that has the oldest table.
fn clusters<'a, T: Placed + Clone>(picture: &PickerInput<'a, T>) -> Vec<Cluster<'a, T>> {
    let mut stuck: Vec<Span<'a>> = Vec::new();
    let mut clusters: Vec<Cluster<'a, T>> = Vec::new();
    for (place, table) in picture.levels.level(0).iter().enumerate().rev() {
        let span = Span::of(table.facts());
        if picture.is_held(table) || stuck.iter().any(|older| older.overlaps(span)) {
            stuck.push(span);
            continue;
        }
        let mut cluster = Cluster { span, tables: BTreeMap::from([(place, table)]) };
        for older in clusters.extract_if(.., |other| other.span.overlaps(span)) {
            cluster.span = cluster.span.join(older.span);
            cluster.tables.extend(older.tables);
        }
        clusters.push(cluster);
    }
    clusters.sort_by_key(|cluster| Reverse(cluster.tables.keys().next_back().copied()));
    clusters
}

/// Returns the task that moves a cluster down: to the last level if no deeper table overlaps it, otherwise to
/// the base level, but never below a table that it overlaps.
fn sink<T: Placed + Clone>(
    picture: &PickerInput<'_, T>,
    cluster: &Cluster<'_, T>,
) -> Option<Candidate> {
    let first = picture.first_overlapping(1, cluster.span);
    let output_level = first.map_or(LAST, |first| first.min(picture.targets.base));
    let tables: Vec<&T> = cluster.tables.values().copied().collect();
    picture.sink(0, &tables, output_level)
}

/// Merges as many adjacent tables of similar size as possible; among equally many, those with the fewest
/// bytes.
///
/// Sizes are similar if the largest table is at most twice as large as all others together. Each merge then
/// puts a byte into a table that is at least half as large again as the one before. A byte is therefore
/// rewritten on level 0 at most logarithmically often in the size of level 0 divided by the size of a flush.
fn merge_inside<T: Placed + Clone>(picture: &PickerInput<'_, T>) -> Option<Task> {
    let tables = picture.levels.level(0);
    let windows = (0..tables.len())
        .flat_map(|from| (from + 2..=tables.len()).map(move |to| &tables[from..to]));
    let window = windows
        .filter(|window| !window.iter().any(|table| picture.is_held(table)))
        .filter(|window| is_similar(window))
        .min_by_key(|window| (Reverse(window.len()), sum(window)))?;
    let inputs = window.iter().map(|table| (0, table.facts().number)).collect();
    let is_bottom = is_bottom(picture, window);
    Some(Task { inputs, output_level: 0, kind: Kind::Merge, is_bottom })
}

fn is_similar<T: Placed>(window: &[T]) -> bool {
    let largest = window.iter().map(|table| table.facts().bytes).max().unwrap_or(0);
    largest <= 2 * (sum(window) - largest)
}

fn sum<T: Placed>(window: &[T]) -> u64 {
    window.iter().map(|table| table.facts().bytes).sum()
}

/// Whether no older table overlaps the window, neither on level 0 nor below.
fn is_bottom<T: Placed + Clone>(picture: &PickerInput<'_, T>, window: &[T]) -> bool {
    let Some(span) = Span::around(window.iter().map(Placed::facts)) else { return false };
    let oldest = window.last().map(|table| table.facts().number);
    let mut older = picture
        .levels
        .level(0)
        .iter()
        .rev()
        .take_while(|table| Some(table.facts().number) != oldest);
    !older.any(|table| Span::of(table.facts()).overlaps(span))
        && picture.first_overlapping(1, span).is_none()
}
