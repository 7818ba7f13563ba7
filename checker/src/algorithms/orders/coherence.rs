//! Decides sequential consistency of one key without a search.
//!
//! In a sequential order, the steps of one of the [`Chains`] are adjacent, and their order is fixed
//! up to the reads of one version. So an order exists exactly if no two compare-and-sets found the
//! same version, no session goes back within a chain, and the chains can be sorted such that no
//! session goes back to an earlier one, with the chain of the initial state first.
//!
//! Source: Gibbons and Korach, "Testing Shared Memories", 1997, §4 (one location, with a read
//! mapping).

use hashbrown::HashMap;

use crate::algorithms::orders::graph::Graph;
use crate::algorithms::orders::moments::Chains;
use crate::algorithms::orders::registers::Registers;

/// Returns a sequential order, or some steps that have none together with their sources. *Requires*
/// one key, one source for every read, and no cycle of causes.
pub(super) fn coherent_order(registers: &Registers<'_>) -> Result<Vec<u32>, Vec<u32>> {
    let steps = 0..registers.steps.len() as u32;
    let mut successors = vec![None; registers.versions()];
    for write in steps.clone().filter(|step| registers.step(*step).writes) {
        let Some(found) = registers.found(write) else { continue };
        if let Some(rival) = successors[found as usize].replace(write) {
            return Err(vec![rival, write]);
        }
    }
    let chains = Chains::of(registers);
    let head = |step| chains.heads[registers.left(step).expect("every source is known") as usize];
    let is_initial = |step| !steps.contains(&head(step));
    let pairs = registers.sessions.iter().flat_map(|steps| steps.array_windows().copied());
    let mut edges = Vec::new();
    for [first, second] in pairs.clone() {
        let goes_back = if head(first) == head(second) {
            chains.place(registers, second) < chains.place(registers, first)
        } else {
            edges.push((head(first), head(second)));
            is_initial(second)
        };
        if goes_back {
            return Err(vec![first, second]);
        }
    }
    let graph = Graph::of(registers.versions(), &edges);
    let component = graph.components();
    let mut is_first = true;
    if let Some(cycle) = graph.cycles(|_| true, |_| std::mem::take(&mut is_first)).pop() {
        let proofs: HashMap<[u32; 2], [u32; 2]> =
            pairs.map(|pair| (pair.map(head), pair)).collect();
        let edges = cycle.iter().zip(cycle.iter().cycle().skip(1));
        return Err(edges.flat_map(|(tail, head)| proofs[&[*tail, *head]]).collect());
    }
    let mut ranks = vec![0; registers.versions()];
    for (rank, version) in (0_u32..).zip(graph.sorted(&component, steps.clone())) {
        ranks[version as usize] = rank;
    }
    let mut order: Vec<u32> = steps.clone().collect();
    order.sort_by_cached_key(|step| {
        (!is_initial(*step), ranks[head(*step) as usize], chains.place(registers, *step))
    });
    Ok(order)
}
