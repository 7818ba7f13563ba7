//! A topological order of a view, which is kept up as edges are added.
//!
//! A new edge that points backwards moves its source in front of its target, with those ancestors that
//! stand between the two. The cost depends on their distance, not on the length of the history.
//!
//! Source: Marchetti-Spaccamela, Nanni and Rohnert, "Maintaining a Topological Order under Edge
//! Insertions", 1996.

use crate::algorithms::isolation::graph::{Edge, Link, Vertex, View};
use crate::algorithms::isolation::table::{Table, Txn};
use crate::level::Isolation;

/// The position of a vertex that is not in the order.
pub(super) const ABSENT: u32 = u32::MAX;

/// An edge of the view, or one that the decision with this number added.
#[derive(Clone, Copy)]
enum Via {
    View(Option<Edge>),
    Decision(usize),
}

/// A path from the target of a new edge to its source, with which that edge would close a cycle.
#[derive(Default)]
pub(super) struct Path {
    /// The transactions on the path.
    pub(super) txns: Vec<Txn>,
    /// Its edges of the view.
    pub(super) links: Vec<Link>,
    /// The decisions that added its other edges.
    pub(super) decisions: Vec<usize>,
}

/// The vertices of a view, each behind its predecessors.
pub(super) struct Order<'g> {
    view: View<'g>,
    pub(super) vertices: Vec<Vertex>,
    pub(super) positions: Vec<u32>,
    /// For each vertex, the last round that reached it.
    rounds: Vec<u32>,
    round: u32,
    /// How many vertices were visited or moved.
    pub(super) work: usize,
}

impl<'g> Order<'g> {
    /// Orders `view`, which must have no cycle, close to the order of acknowledgements. A transaction of
    /// unknown outcome is left out unless another depends on it. Under read uncommitted it stays in,
    /// because reads are no dependencies there. A `clock` that is not empty replaces the acknowledgements.
    pub(super) fn of(table: &Table<'_>, view: View<'g>, clock: &[u32]) -> Order<'g> {
        let keeps_all = view.level.isolation == Isolation::ReadUncommitted;
        let is_root = |txn: &Txn| table.entry(*txn).is_ok() || keeps_all && !table.has_failed(*txn);
        let roots = (0..table.len()).filter(is_root);
        let mut roots: Vec<(u32, Txn)> = roots
            .map(|txn| (*clock.get(txn as usize).unwrap_or(&table.entry(txn).completed), txn))
            .collect();
        roots.sort_unstable();
        let (mut vertices, mut positions) = (Vec::new(), vec![ABSENT; view.len() as usize]);
        let mut path = Vec::new();
        for root in roots.into_iter().map(|(_, txn)| view.commit(txn)) {
            path.extend(
                (positions[root as usize] == ABSENT).then(|| (root, view.predecessors(root))),
            );
            while let Some((vertex, predecessors)) = path.last_mut() {
                if let Some((next, _)) = predecessors.find(|it| positions[it.0 as usize] == ABSENT)
                {
                    path.push((next, view.predecessors(next)));
                } else {
                    positions[*vertex as usize] = vertices.len() as u32;
                    vertices.push(*vertex);
                    path.pop();
                }
            }
        }
        Order { view, vertices, rounds: vec![0; positions.len()], positions, round: 0, work: 0 }
    }

    pub(super) fn contains(&self, vertex: Vertex) -> bool {
        self.position(vertex) != ABSENT
    }

    pub(super) fn position(&self, vertex: Vertex) -> u32 {
        self.positions[vertex as usize]
    }

    /// Returns the transactions in order: each once, or twice if the view is split.
    pub(super) fn transactions(&self) -> Vec<Txn> {
        let nodes = self.vertices.iter().map(|vertex| self.view.node(*vertex));
        nodes.filter(|node| self.view.graph.is_transaction(*node)).collect()
    }

    /// Moves `sources` in front of `target`. `added` returns the predecessors that a vertex has besides
    /// those of the view, each with its decision. *Errors* with a path that makes this impossible.
    pub(super) fn put_before<I: Iterator<Item = (Vertex, usize)>>(
        &mut self,
        sources: impl Iterator<Item = Vertex>,
        target: Vertex,
        added: impl Fn(Vertex) -> I,
    ) -> Result<(), Path> {
        self.round += 1;
        let (view, begin) = (self.view, self.position(target));
        // Each vertex with the one that it precedes, by its index here.
        let mut reached: Vec<(Vertex, Option<(usize, Via)>)> = Vec::new();
        reached.extend(sources.filter(|source| self.reaches(*source, begin)).map(|it| (it, None)));
        let mut at = 0;
        while let Some(&(vertex, _)) = reached.get(at) {
            if vertex == target {
                return Err(self.path(&reached, at));
            }
            let own = view.predecessors(vertex).map(|(from, edge)| (from, Via::View(edge)));
            let all = own.chain(added(vertex).map(|(from, number)| (from, Via::Decision(number))));
            let new = all.filter(|(from, _)| self.reaches(*from, begin));
            reached.extend(new.map(|(from, via)| (from, Some((at, via)))));
            at += 1;
        }
        let end =
            reached.iter().map(|(vertex, _)| self.position(*vertex) + 1).max().unwrap_or(begin);
        let window = &mut self.vertices[begin as usize..end as usize];
        window.sort_by_key(|vertex| self.rounds[*vertex as usize] != self.round);
        for (position, vertex) in (begin..).zip(&*window) {
            self.positions[*vertex as usize] = position;
        }
        self.work += window.len();
        Ok(())
    }

    /// Whether `vertex` stands at `begin` or behind it, and is new in this round. Marks it then.
    fn reaches(&mut self, vertex: Vertex, begin: u32) -> bool {
        self.work += 1;
        self.position(vertex) >= begin
            && std::mem::replace(&mut self.rounds[vertex as usize], self.round) != self.round
    }

    fn path(&self, reached: &[(Vertex, Option<(usize, Via)>)], mut at: usize) -> Path {
        let (view, mut path) = (self.view, Path::default());
        loop {
            let node = view.node(reached[at].0);
            path.txns.extend(view.graph.is_transaction(node).then_some(node));
            let Some((next, via)) = reached[at].1 else { return path };
            match via {
                Via::View(edge) => view.follow(&mut path.links, edge, reached[next].0),
                Via::Decision(number) => path.decisions.push(number),
            }
            at = next;
        }
    }
}
