//! A decision on the order of two writes, and the edges that it adds.

use std::collections::BTreeSet;

use super::order::Path;
use crate::algorithms::isolation::graph::{Vertex, View};
use crate::algorithms::isolation::table::Txn;

/// A write, with the readers that must precede the next write of its key.
#[derive(Clone, Copy)]
pub(super) struct Rival<'a> {
    pub(super) writer: Txn,
    pub(super) readers: &'a [Txn],
}

/// The decision that one write of a key comes before another.
pub(super) struct Decision<'a> {
    pub(super) first: Rival<'a>,
    pub(super) second: Rival<'a>,
    /// `None` for a choice.
    pub(super) implied_by: Option<Box<Conflict>>,
    /// For a choice, the decisions that are implied by it and others.
    pub(super) dependents: Vec<usize>,
}

impl Decision<'_> {
    /// Returns a decision that orders two commits and no readers.
    pub(super) fn between(first: Txn, second: Txn, implied_by: Option<Box<Conflict>>) -> Self {
        let [first, second] = [first, second].map(|writer| Rival { writer, readers: &[] });
        Decision { first, second, implied_by, dependents: Vec::new() }
    }
}

/// Why a decision is impossible.
pub(super) struct Conflict {
    /// The cycle that it would close.
    pub(super) path: Path,
    /// The choices that the cycle depends on, also through implied decisions.
    pub(super) choices: BTreeSet<usize>,
}

/// Returns the vertices that precede `target`, the start or the commit of `second`, if `first` is the
/// earlier write.
pub(super) fn sources<'a>(
    view: View<'_>,
    first: Rival<'a>,
    second: Rival<'_>,
    target: Vertex,
) -> impl Iterator<Item = Vertex> + use<'a> {
    let writer = second.writer;
    let commit = (target == view.overwrite(writer)).then_some(view.commit(first.writer));
    let readers = if target == view.commit(writer) { first.readers } else { &[] };
    commit.into_iter().chain(readers.iter().copied().filter(move |reader| *reader != writer))
}
