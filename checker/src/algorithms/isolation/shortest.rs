//! Finds short cycles for every level whose view of the graph has any.
//!
//! Whether a view has a cycle is decided by its components, in linear time. Only the length of the
//! witness depends on a limit: a breadth-first search runs from one transaction of a component after the
//! other, until all were tried or [`WORK_MOST`] is spent.

use std::collections::VecDeque;

use hashbrown::{HashMap, HashSet};

use super::cycle::Cycle;
use super::graph::{Edge, Graph, Link, Node, Vertex, View, cyclic_components};
use super::table::Table;
use crate::level::{Isolation, Level};

/// How many edges are followed for one level after its first cycle is found.
const WORK_MOST: usize = 2_000_000;

/// Replaces [`WORK_MOST`] for a level whose cycles are only named, and not explained.
const WORK_FOR_NAMING: usize = 10_000;

/// Cycles of up to this many edges are collected even if a shorter one is known, because they may be
/// another anomaly. A long fork has four.
const ALWAYS_WANTED: u32 = 4;

/// Up to this many transactions are a witness that people can follow.
pub(super) const SHORT: usize = 12;

/// Returns cycles of `graph`. If the view of a level has a cycle, the level forbids one of them,
/// except under cursor stability and prefix, which use [`closed_walk`]. The cycles of levels that
/// `explained` implies are searched longest.
pub(super) fn cycles(table: &Table<'_>, graph: &Graph, explained: Level) -> Vec<Cycle> {
    let whole = graph.view(Level::STRICT_SERIALIZABLE);
    let mut cyclic: Vec<Node> = cyclic_components(whole, 0..table.len(), |_| true).concat();
    if cyclic.is_empty() {
        return Vec::new();
    }
    cyclic.sort_unstable();
    let mut is_cyclic = vec![false; graph.nodes() as usize];
    for node in &cyclic {
        is_cyclic[*node as usize] = true;
    }
    let mut cycles: Vec<Cycle> = Vec::new();
    for level in Level::all().filter(|level| Isolation::ALL.contains(&level.isolation)) {
        // An anomaly that needs the order of clients adds nothing to a short one that does not.
        let is_known = cycles
            .iter()
            .filter(|cycle| cycle.links().len() <= SHORT)
            .map(Cycle::forbidden_by)
            .any(|known| known.isolation <= level.isolation && known.order < level.order);
        if !is_known {
            let view = graph.view(level);
            let roots = cyclic.iter().copied();
            let components = cyclic_components(view, roots, |node| is_cyclic[node as usize]);
            let max_work = if explained.implies(level) { WORK_MOST } else { WORK_FOR_NAMING };
            let search = Search { table, view, work: 0, longest: u32::MAX };
            cycles.extend(search.of_all(components, max_work));
        }
    }
    let mut seen = HashSet::new();
    cycles.retain(|cycle| seen.insert((cycle.name(), cycle.transactions().collect::<Vec<_>>())));
    cycles
}

/// Returns the edges of a short closed walk of `view`, if it has any.
pub(super) fn closed_walk(table: &Table<'_>, view: View<'_>) -> Option<Vec<Link>> {
    let component =
        cyclic_components(view, 0..table.len(), |_| true).into_iter().min_by_key(Vec::len)?;
    let mut search = Search { table, view, work: 0, longest: u32::MAX };
    search.through(component[0], &component.iter().copied().collect())
}

struct Search<'g> {
    table: &'g Table<'g>,
    view: View<'g>,
    /// How many edges were followed.
    work: usize,
    /// The most edges that a further cycle may have.
    longest: u32,
}

/// How the search reached a vertex: its distance from the origin, and the next vertex on the way there.
type Reached = (u32, Vertex, Option<Edge>);

impl Search<'_> {
    fn of_all(mut self, mut components: Vec<Vec<Vertex>>, max_work: usize) -> Vec<Cycle> {
        components.sort_by_key(Vec::len);
        let mut cycles = Vec::new();
        for component in &components {
            let mut members: HashSet<Vertex> = component.iter().copied().collect();
            let graph = self.view.graph;
            for origin in component.iter().take_while(|vertex| graph.is_transaction(**vertex)) {
                if self.work > max_work && !cycles.is_empty() {
                    return cycles;
                }
                if let Some(walk) = self.through(*origin, &members) {
                    let cycle = Cycle::of(self.table, walk);
                    let length = cycle.links().len() as u32;
                    self.longest = self.longest.min(length.max(ALWAYS_WANTED));
                    cycles.push(cycle);
                }
                members.remove(origin);
            }
        }
        cycles
    }

    /// Returns a shortest closed walk through `origin` within `members`. Only edges that leave a transaction
    /// count, so the others go to the front of the queue.
    fn through(&mut self, origin: Vertex, members: &HashSet<Vertex>) -> Option<Vec<Link>> {
        let mut reached: HashMap<Vertex, Reached> = HashMap::new();
        let mut queue = VecDeque::from([(origin, 0)]);
        while let Some((vertex, distance)) = queue.pop_front() {
            if vertex == origin && distance > 0 {
                return Some(self.walk(origin, &reached));
            }
            for (next, edge) in self.view.predecessors(vertex) {
                self.work += 1;
                let counts = edge.is_some_and(|edge| self.view.graph.is_transaction(edge.from));
                let distance = distance + u32::from(counts);
                let is_closer = || reached.get(&next).is_none_or(|known| distance < known.0);
                if distance <= self.longest && members.contains(&next) && is_closer() {
                    reached.insert(next, (distance, vertex, edge));
                    if counts {
                        queue.push_back((next, distance));
                    } else {
                        queue.push_front((next, distance));
                    }
                }
            }
        }
        None
    }

    /// Follows `reached` from `origin` back to it, and leaves out the junctions.
    fn walk(&self, origin: Vertex, reached: &HashMap<Vertex, Reached>) -> Vec<Link> {
        let (mut walk, mut vertex) = (Vec::new(), origin);
        loop {
            let (_, next, edge) = reached[&vertex];
            self.view.follow(&mut walk, edge, next);
            if next == origin {
                return walk;
            }
            vertex = next;
        }
    }
}
