//! Finds the strongly connected components of a directed graph that have cycles.
//!
//! Source: Tarjan, "Depth-First Search and Linear Graph Algorithms", 1972, §4; here without recursion.

/// The mark of a vertex that was not reached yet.
const NEW: u32 = 0;

/// The mark of a vertex whose component is complete.
const FINISHED: u32 = u32::MAX;

/// Returns the components with several vertices that are reachable from `roots`, each sorted.
/// Vertices are numbered from zero.
pub(crate) fn cyclic_components<I: Iterator<Item = u32>>(
    vertices: usize,
    roots: impl Iterator<Item = u32>,
    neighbours: impl Fn(u32) -> I,
) -> Vec<Vec<u32>> {
    // For a vertex on the stack, the lowest position on the stack that it reaches, from one.
    let mut lowest = vec![NEW; vertices];
    let (mut stack, mut path, mut components) = (Vec::new(), Vec::new(), Vec::new());
    for root in roots {
        let mut entering = (lowest[root as usize] == NEW).then_some(root);
        loop {
            if let Some(vertex) = entering.take() {
                stack.push(vertex);
                lowest[vertex as usize] = stack.len() as u32;
                path.push((vertex, stack.len(), neighbours(vertex)));
            }
            let Some((vertex, position, unvisited)) = path.last_mut() else { break };
            let (vertex, position) = (*vertex as usize, *position);
            for next in unvisited {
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
