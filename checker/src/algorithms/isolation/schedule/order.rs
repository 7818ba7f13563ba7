//! A topological order of a view, which is kept up as edges are added.
//!
//! A new edge that points backwards moves its source in front of its target, with those ancestors that
//! stand between the two. The order is a linked list with ascending labels, so a move costs only as much
//! as the vertices that move. Transactions that need not have committed wait behind an end marker.
//!
//! Source: Marchetti-Spaccamela, Nanni and Rohnert, "Maintaining a Topological Order under Edge
//! Insertions", 1996; Dietz and Sleator, "Two Algorithms for Maintaining Order in a List", 1987.

use super::clause::Literal;
use crate::algorithms::isolation::graph::{Edge, Link, Vertex, View};
use crate::algorithms::isolation::table::Txn;

/// The distance between the labels of neighbours at first.
const INITIAL_GAP: u64 = 1 << 30;

/// The least distance between labels that were spread out.
const MIN_GAP: u64 = 1 << 10;

/// An edge of the view, or one that a literal added.
#[derive(Clone, Copy)]
enum Via {
    View(Option<Edge>),
    Literal(Literal),
}

/// A vertex that must move, with the vertex that it precedes, by its index among those that must.
type Reached = (Vertex, Option<(usize, Via)>);

/// A path from the target of a new edge to its source, with which that edge would close a cycle.
#[derive(Default)]
pub(super) struct Path {
    /// The transactions on the path.
    pub(super) txns: Vec<Txn>,
    /// Its edges of the view.
    pub(super) links: Vec<Link>,
    /// The literals that added its other edges.
    pub(super) literals: Vec<Literal>,
}

#[derive(Clone, Copy, Default)]
struct Place {
    label: u64,
    previous: Vertex,
    next: Vertex,
}

/// The vertices of a view, each behind its predecessors.
pub(super) struct Order<'g> {
    pub(super) view: View<'g>,
    /// The vertices, and then three markers: the end, the head of the list, and its tail.
    places: Vec<Place>,
    /// The first vertex that [`Order::advance`] has not returned.
    frontier: Vertex,
    /// The vertices that moved to a place before the frontier, until the caller takes them.
    pub(super) moved: Vec<Vertex>,
    /// For each vertex, the last round that reached it.
    rounds: Vec<u32>,
    round: u32,
    reached: Vec<Reached>,
    deferred: Vec<Reached>,
    /// The steps of the search so far.
    pub(super) work: usize,
}

impl<'g> Order<'g> {
    /// Starts with `vertices`, of which the first `committed` stand before the end marker.
    pub(super) fn of(view: View<'g>, vertices: &[Vertex], committed: usize) -> Order<'g> {
        let [end, head, tail] = [0, 1, 2].map(|marker| view.len() + marker);
        let mut places = vec![Place::default(); tail as usize + 1];
        let (mut previous, (before, behind)) = (head, vertices.split_at(committed));
        for (rank, &vertex) in (1..).zip(before.iter().chain([&end]).chain(behind).chain([&tail])) {
            places[previous as usize].next = vertex;
            places[vertex as usize] = Place { label: rank * INITIAL_GAP, previous, next: tail };
            previous = vertex;
        }
        places[head as usize].previous = head;
        places[tail as usize].label = u64::MAX;
        Order {
            view,
            frontier: places[head as usize].next,
            rounds: vec![0; places.len()],
            places,
            moved: Vec::new(),
            round: 0,
            reached: Vec::new(),
            deferred: Vec::new(),
            work: 0,
        }
    }

    /// Returns a positive number that ascends with the order. It is valid until the next move.
    pub(super) fn label(&self, vertex: Vertex) -> u64 {
        self.places[vertex as usize].label
    }

    pub(super) fn is_before(&self, first: Vertex, second: Vertex) -> bool {
        self.label(first) < self.label(second)
    }

    /// Moves the frontier past the next vertex and returns it; `None` at the end marker.
    pub(super) fn advance(&mut self) -> Option<Vertex> {
        let vertex = Some(self.frontier).filter(|vertex| *vertex != self.view.len())?;
        self.frontier = self.places[vertex as usize].next;
        Some(vertex)
    }

    /// Moves `vertex`, which stands before the frontier and precedes no other, back behind the end marker.
    pub(super) fn withdraw(&mut self, vertex: Vertex) {
        let tail = self.view.len() + 2;
        self.relink(vertex, tail);
        self.relabel(self.places[vertex as usize].previous, tail, 1);
    }

    /// Puts `vertex` directly before `target` in the list, without a label.
    fn relink(&mut self, vertex: Vertex, target: Vertex) {
        let Place { previous, next, .. } = self.places[vertex as usize];
        if self.frontier == vertex {
            self.frontier = next;
        }
        self.places[previous as usize].next = next;
        self.places[next as usize].previous = previous;
        let previous = std::mem::replace(&mut self.places[target as usize].previous, vertex);
        self.places[previous as usize].next = vertex;
        self.places[vertex as usize] = Place { label: 0, previous, next: target };
    }

    /// Returns the vertices before the end marker.
    pub(super) fn vertices(&self) -> impl Iterator<Item = Vertex> {
        let next = |vertex: &Vertex| Some(self.places[*vertex as usize].next);
        let all = std::iter::successors(next(&(self.view.len() + 1)), next);
        all.take_while(|vertex| *vertex != self.view.len())
    }

    /// Returns the committed transactions in order: each once, or twice if the view is split.
    pub(super) fn transactions(&self) -> Vec<Txn> {
        let view = self.view;
        let nodes = self.vertices().map(|vertex| view.node(vertex));
        let txns = nodes.filter(|node| view.graph.is_transaction(*node));
        txns.filter(|txn| self.is_before(view.commit(*txn), view.len())).collect()
    }

    /// Moves `source` in front of `target`. `added` returns the predecessors that a vertex has besides
    /// those of the view, each with its literal. *Errors* with a path that makes this impossible.
    pub(super) fn put_before<I: Iterator<Item = (Vertex, Literal)>>(
        &mut self,
        source: Vertex,
        target: Vertex,
        added: impl Fn(Vertex) -> I,
    ) -> Result<(), Path> {
        if self.is_before(source, target) {
            return Ok(());
        }
        self.round += 1;
        let (view, begin, mut at) = (self.view, self.label(target), 0);
        self.reached.clear();
        self.deferred.clear();
        self.deferred.push((source, None));
        // Added edges are followed last, so that a path has few literals.
        for next in 0.. {
            let Some(&start) = self.deferred.get(next) else { break };
            self.reach(start, begin);
            while let Some(&(vertex, _)) = self.reached.get(at) {
                for (from, edge) in view.predecessors(vertex) {
                    self.reach((from, Some((at, Via::View(edge)))), begin);
                }
                if self.rounds[target as usize] == self.round {
                    return Err(self.path_from(target));
                }
                let added = added(vertex).map(|(from, it)| (from, Some((at, Via::Literal(it)))));
                self.deferred.extend(added);
                at += 1;
            }
        }
        self.move_reached(target);
        Ok(())
    }

    /// Records `reached` if it has at least the label `begin`, and is new in this round.
    fn reach(&mut self, reached: Reached, begin: u64) {
        self.work += 1;
        if self.label(reached.0) >= begin
            && std::mem::replace(&mut self.rounds[reached.0 as usize], self.round) != self.round
        {
            self.reached.push(reached);
        }
    }

    fn path_from(&self, target: Vertex) -> Path {
        let (view, mut path) = (self.view, Path::default());
        let mut at = self.reached.iter().rposition(|it| it.0 == target).expect("it was reached");
        loop {
            let node = view.node(self.reached[at].0);
            path.txns.extend(view.graph.is_transaction(node).then_some(node));
            let Some((next, via)) = self.reached[at].1 else { return path };
            match via {
                Via::View(edge) => view.follow(&mut path.links, edge, self.reached[next].0),
                Via::Literal(literal) => path.literals.push(literal),
            }
            at = next;
        }
    }

    fn move_reached(&mut self, target: Vertex) {
        self.reached.sort_unstable_by_key(|it| self.places[it.0 as usize].label);
        let is_passed = self.label(target) <= self.label(self.frontier);
        let left = self.places[target as usize].previous;
        for at in 0..self.reached.len() {
            let vertex = self.reached[at].0;
            self.relink(vertex, target);
            self.moved.extend(is_passed.then_some(vertex));
        }
        self.relabel(left, target, self.reached.len() as u64);
    }

    /// Labels the `count` vertices between `left` and `right`, and their neighbours if there is no room.
    fn relabel(&mut self, mut left: Vertex, mut right: Vertex, mut count: u64) {
        let mut needed = 1;
        while (self.label(right) - self.label(left)) / (count + 1) < needed {
            let steps = count;
            for _ in 0..steps {
                let wider = (self.places[left as usize].previous, self.places[right as usize].next);
                count += u64::from(wider.0 != left) + u64::from(wider.1 != right);
                (left, right) = wider;
            }
            needed = MIN_GAP + count;
        }
        let gap = ((self.label(right) - self.label(left)) / (count + 1)).min(INITIAL_GAP);
        for _ in 0..count {
            let Place { label, next, .. } = self.places[left as usize];
            self.places[next as usize].label = label + gap;
            left = next;
        }
        self.work += count as usize;
    }
}
