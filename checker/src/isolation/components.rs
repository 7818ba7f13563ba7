//! Finds the strongly connected components of a view that have cycles.
//!
//! The search follows edges backwards, from the earliest transaction on. In a valid history nearly all
//! predecessors are then finished already, so the stack stays short.
//!
//! Source: Tarjan, "Depth-First Search and Linear Graph Algorithms", 1972, §4; here without recursion.

use super::graph::{Node, Vertex, View};

/// The mark of a vertex that was not reached yet.
const NEW: u32 = 0;

/// The mark of a vertex whose component is complete.
const FINISHED: u32 = u32::MAX;

/// Returns the components with several vertices among the nodes that `includes` accepts, each sorted.
/// `roots` must contain a transaction of each.
pub(super) fn cyclic_components(
    view: View<'_>,
    roots: impl Iterator<Item = Node>,
    includes: impl Fn(Node) -> bool,
) -> Vec<Vec<Vertex>> {
    // For a vertex on the stack, the lowest position on the stack that it reaches, from one.
    let mut lowest = vec![NEW; view.len() as usize];
    let (mut stack, mut path, mut components) = (Vec::new(), Vec::new(), Vec::new());
    for root in roots {
        let mut entering = (lowest[root as usize] == NEW).then_some(root);
        loop {
            if let Some(vertex) = entering.take() {
                stack.push(vertex);
                lowest[vertex as usize] = stack.len() as u32;
                path.push((vertex, stack.len(), view.predecessors(vertex)));
            }
            let Some((vertex, position, predecessors)) = path.last_mut() else { break };
            let (vertex, position) = (*vertex as usize, *position);
            for (next, _) in predecessors.filter(|(next, _)| includes(view.node(*next))) {
                if lowest[next as usize] == NEW {
                    entering = Some(next);
                    break;
                }
                lowest[vertex] = lowest[vertex].min(lowest[next as usize]);
            }
            if entering.is_some() {
                continue;
            }
            path.pop();
            if lowest[vertex] as usize == position {
                let members = &mut stack[position - 1..];
                for member in &*members {
                    lowest[*member as usize] = FINISHED;
                }
                if members.len() > 1 {
                    members.sort_unstable();
                    components.push(members.to_vec());
                }
                stack.truncate(position - 1);
            } else if let Some((parent, ..)) = path.last() {
                lowest[*parent as usize] = lowest[*parent as usize].min(lowest[vertex]);
            }
        }
    }
    components
}
