//! A directed graph: strongly connected components and shortest cycles.
//!
//! Every consistency model checked here reduces to the absence of a cycle. Strongly connected
//! components show in linear time whether there is one, and the shortest cycle is what reports
//! show. Both algorithms are iterative, because the graph can be as deep as the history is long,
//! which would overflow the call stack.

use std::collections::VecDeque;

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

    /// Whether a component contains two nodes for which `counts` holds.
    pub(crate) fn has_cycle(&self, counts: impl Fn(u32) -> bool) -> bool {
        let component = self.components();
        let mut is_met = vec![false; self.len()];
        let mut nodes = (0..self.len() as u32).filter(|node| counts(*node));
        nodes.any(|node| std::mem::replace(&mut is_met[component[node as usize] as usize], true))
    }

    /// Returns a short cycle for every component that contains several nodes for which `counts`
    /// holds: the shortest one through some of these nodes. Components are sorted by their smallest
    /// such node.
    pub fn cycles(&self, counts: impl Fn(u32) -> bool) -> Vec<Vec<u32>> {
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
            let nodes = members[&own].iter().take(TRIES);
            let cycles = nodes.filter_map(|node| {
                self.cycle(*node, |other| component[other as usize] == own, &counts)
            });
            cycles.min_by_key(Vec::len).expect("a component of several nodes has a cycle")
        };
        firsts.into_iter().map(through).collect()
    }

    /// Returns a shortest cycle through `node` and another node for which `counts` holds; starts
    /// with `node`.
    fn cycle(
        &self,
        node: u32,
        covers: impl Fn(u32) -> bool,
        counts: impl Fn(u32) -> bool,
    ) -> Option<Vec<u32>> {
        // Searches in two layers. A path enters the second layer at the first other node that
        // counts.
        let mut before: HashMap<(u32, bool), (u32, bool)> = HashMap::new();
        let mut queue = VecDeque::from([(node, false)]);
        while let Some(at) = queue.pop_front() {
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
                queue.push_back(layer);
            }
        }
        None
    }
}
