//! A directed graph: strongly connected components, topological order and shortest cycles.
//!
//! Every consistency model checked here reduces to the absence of a cycle. Strongly connected
//! components show in linear time whether there is one, and the shortest cycle is what reports
//! show. Both algorithms are iterative, because the graph can be as deep as the history is long,
//! which would overflow the call stack.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use hashbrown::HashMap;

use crate::algorithms::components::cyclic_components;

/// A directed graph as an adjacency array: the successors of node `n` are
/// `heads[starts[n]..starts[n + 1]]`.
#[doc(hidden)]
pub struct Graph {
    starts: Vec<u32>,
    heads: Vec<u32>,
}

/// The search for a short cycle starts from at most this many nodes of a component.
const TRIES: usize = 64;

/// It starts from no further node once it has visited this many.
const VISITS: usize = 1 << 16;

impl Graph {
    /// Builds the graph with `nodes` nodes and `edges`. *Requires* fewer than 2^32 edges.
    pub fn of(nodes: usize, edges: &[(u32, u32)]) -> Graph {
        let mut starts = vec![0; nodes + 1];
        for (tail, _) in edges {
            starts[*tail as usize + 1] += 1;
        }
        for node in 0..nodes {
            starts[node + 1] += starts[node];
        }
        let mut heads = vec![0; edges.len()];
        let mut next = starts.clone();
        for (tail, head) in edges {
            let at = &mut next[*tail as usize];
            heads[*at as usize] = *head;
            *at += 1;
        }
        Graph { starts, heads }
    }

    fn len(&self) -> usize {
        self.starts.len() - 1
    }

    /// Returns the successors of `node`.
    pub(crate) fn successors(&self, node: u32) -> &[u32] {
        let node = node as usize;
        &self.heads[self.starts[node] as usize..self.starts[node + 1] as usize]
    }

    /// Returns the component of each node. Two nodes have the same one exactly if each is reachable
    /// from the other.
    pub fn components(&self) -> Vec<u32> {
        let nodes = 0..self.len() as u32;
        let mut component: Vec<u32> = nodes.clone().collect();
        let successors = |node| self.successors(node).iter().copied();
        for members in cyclic_components(self.len(), nodes, successors) {
            for member in &members {
                component[*member as usize] = members[0];
            }
        }
        component
    }

    /// Returns all nodes in a topological order of their components, which `component` has. Where
    /// edges leave a choice, nodes come in the order of `preferred`, and those outside it first.
    pub(crate) fn sorted(
        &self,
        component: &[u32],
        preferred: impl Iterator<Item = u32>,
    ) -> Vec<u32> {
        let own = |node: u32| component[node as usize] as usize;
        let nodes = 0..self.len() as u32;
        let members: Vec<(u32, u32)> = nodes.clone().map(|it| (own(it) as u32, it)).collect();
        let members = Graph::of(self.len(), &members);
        let outward = |node| self.successors(node).iter().filter(move |it| own(**it) != own(node));
        let mut waits = vec![0_u32; self.len()];
        nodes.clone().flat_map(outward).for_each(|head| waits[own(*head)] += 1);
        let preferred: Vec<u32> = preferred.collect();
        let mut priorities = vec![0_u32; self.len()];
        (1..).zip(&preferred).for_each(|(priority, node)| priorities[own(*node)] = priority);
        // A component that must wait at its turn is deferred, and follows as soon as it can. So the
        // heap stays small.
        let (mut is_due, mut ready) = (vec![false; self.len()], BinaryHeap::new());
        let mut order = Vec::with_capacity(self.len());
        for due in nodes.filter(|node| priorities[own(*node)] == 0).chain(preferred).map(own) {
            if !std::mem::replace(&mut is_due[due], true) && waits[due] == 0 {
                ready.push(Reverse((priorities[due], due as u32)));
            }
            while let Some(Reverse((_, next))) = ready.pop() {
                order.extend(members.successors(next));
                for head in members.successors(next).iter().copied().flat_map(outward) {
                    let head = own(*head);
                    waits[head] -= 1;
                    if waits[head] == 0 && is_due[head] {
                        ready.push(Reverse((priorities[head], head as u32)));
                    }
                }
            }
        }
        order
    }

    /// Returns a short cycle for every component that contains several nodes for which `counts`
    /// holds, and whose smallest such node `is_wanted`: the shortest one through some of these
    /// nodes.
    pub fn cycles(
        &self,
        counts: impl Fn(u32) -> bool,
        mut is_wanted: impl FnMut(u32) -> bool,
    ) -> Vec<Vec<u32>> {
        let component = self.components();
        let own = |node: u32| component[node as usize] as usize;
        let counted = (0..self.len() as u32).filter(|node| counts(*node));
        let mut sizes = vec![0_u32; self.len()];
        counted.clone().for_each(|node| sizes[own(node)] += 1);
        let mut members: HashMap<u32, Vec<u32>> = HashMap::new();
        let mut firsts = Vec::new();
        for node in counted.filter(|node| sizes[own(*node)] > 1) {
            let number = component[node as usize];
            let nodes = members.entry(number).or_default();
            nodes.push(node);
            if nodes.len() == 2 {
                firsts.push(number);
            }
        }
        let through = |own: u32| {
            let covers = |other: u32| component[other as usize] == own;
            let first = self.shortest(&members[&own], None, covers, &counts);
            // The first cycle may be a detour around a shorter one.
            let on_first: Vec<u32> = first.iter().copied().filter(|node| counts(*node)).collect();
            self.shortest(&on_first, Some(first), covers, &counts)
        };
        firsts.into_iter().filter(|own| is_wanted(members[own][0])).map(through).collect()
    }

    /// Returns the shortest cycle through the first few of `starts`, or `best` if none is shorter.
    fn shortest(
        &self,
        starts: &[u32],
        mut best: Option<Vec<u32>>,
        covers: impl Fn(u32) -> bool,
        counts: impl Fn(u32) -> bool,
    ) -> Vec<u32> {
        let mut visits = 0;
        for start in starts.iter().take(TRIES) {
            let limit = best.as_ref().map_or(usize::MAX, Vec::len);
            best = self.cycle(*start, limit, &mut visits, &covers, &counts).or(best);
            if visits > VISITS {
                break;
            }
        }
        best.expect("a component of several nodes has a cycle")
    }

    /// Returns a shortest cycle through `node` and another node for which `counts` holds; starts
    /// with `node`, and has fewer than `limit` nodes.
    fn cycle(
        &self,
        node: u32,
        limit: usize,
        visits: &mut usize,
        covers: impl Fn(u32) -> bool,
        counts: impl Fn(u32) -> bool,
    ) -> Option<Vec<u32>> {
        // Searches in two layers. A path enters the second layer at the first other node that
        // counts.
        let mut before: HashMap<(u32, bool), (u32, bool)> = HashMap::new();
        let mut queue = VecDeque::from([((node, false), 1)]);
        while let Some((at, length)) = queue.pop_front_if(|(_, length)| *length < limit) {
            *visits += 1;
            for next in self.successors(at.0).iter().copied().filter(|next| covers(*next)) {
                let layer = (next, at.1 || next != node && counts(next));
                if layer == (node, false) || before.contains_key(&layer) {
                    continue;
                }
                before.insert(layer, at);
                if layer == (node, true) {
                    let back = std::iter::successors(Some(at), |at| before.get(at).copied());
                    let mut cycle: Vec<u32> = back.map(|(node, _)| node).collect();
                    cycle.reverse();
                    return Some(cycle);
                }
                queue.push_back((layer, length + 1));
            }
        }
        None
    }
}
