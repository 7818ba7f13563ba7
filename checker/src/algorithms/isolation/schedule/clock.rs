//! Estimates when transactions ran. The search starts from that order, and prefers repairs that fit it.

use crate::algorithms::isolation::graph::{Graph, Vertex, View};
use crate::algorithms::isolation::table::{Table, Txn};
use crate::level::{ClientOrder, Isolation, Level};

/// Returns a logical time for each transaction of a history without real time: the middle between the
/// earliest and the latest that its dependencies allow. Returns none if the order of the lines is
/// plausible, or if no order is. It is plausible if dependencies point ahead by at most one transaction
/// on average, as in a file that is sorted by invocation.
pub(in crate::algorithms::isolation) fn estimate(table: &Table<'_>, graph: &Graph) -> Vec<u32> {
    let view =
        graph.view(Level { isolation: Isolation::ReadCommitted, order: ClientOrder::Process });
    let lead =
        |txn| view.predecessors(txn).map(move |(from, _)| u64::from(from.saturating_sub(txn)));
    if table.has_real_time() || (0..table.len()).flat_map(lead).sum::<u64>() <= table.len().into() {
        return Vec::new();
    }
    let Some((mut order, committed)) = initial_order(table, view, &[], false) else {
        return Vec::new();
    };
    order.truncate(committed);
    let [mut depths, mut heights] = [(); 2].map(|()| vec![0; view.len() as usize]);
    for &txn in &order {
        let earlier = view.predecessors(txn).map(|(from, _)| depths[from as usize] + 1);
        depths[txn as usize] = earlier.max().unwrap_or(0);
    }
    for &txn in order.iter().rev() {
        for (from, _) in view.predecessors(txn) {
            heights[from as usize] = heights[from as usize].max(heights[txn as usize] + 1);
        }
    }
    let times = depths.iter().zip(heights).map(|(depth, height)| table.len() + depth - height);
    times.take(table.len() as usize).collect()
}

/// Orders `view` close to the order of acknowledgements, or to a `clock` that is
/// not empty. Also returns how many vertices must commit. The others are transactions of unknown outcome on
/// which none depends. With `keeps_all`, these count too.
/// Returns `None` if the view has a cycle.
pub(super) fn initial_order(
    table: &Table<'_>,
    view: View<'_>,
    clock: &[u32],
    keeps_all: bool,
) -> Option<(Vec<Vertex>, usize)> {
    let (roots, unanswered): (Vec<Txn>, Vec<Txn>) = (0..table.len())
        .filter(|txn| !table.has_failed(*txn))
        .partition(|txn| keeps_all || table.entry(*txn).is_ok());
    let time = |txn: Txn| *clock.get(txn as usize).unwrap_or(&table.entry(txn).completed);
    let mut roots: Vec<_> = roots.into_iter().map(|txn| (time(txn), view.commit(txn))).collect();
    // A moment of real time stands as early as it can, so that a transaction moves without it.
    for junction in table.len()..view.graph.nodes() {
        let ended = view.graph.acknowledged_before(junction).map(time).max();
        roots.extend(ended.map(|ended| (ended + 1, junction)));
    }
    roots.sort_unstable();
    let mut vertices = Vec::with_capacity(view.len() as usize);
    let (mut marks, mut path) = (vec![Mark::New; view.len() as usize], Vec::new());
    let mut place = |root: Vertex| {
        let mut entering = (marks[root as usize] == Mark::New).then_some(root);
        loop {
            if let Some(vertex) = entering {
                if std::mem::replace(&mut marks[vertex as usize], Mark::OnPath) == Mark::OnPath {
                    return None;
                }
                path.push((vertex, view.predecessors(vertex)));
            }
            let Some((vertex, predecessors)) = path.last_mut() else { return Some(vertices.len()) };
            entering = predecessors.map(|it| it.0).find(|it| marks[*it as usize] != Mark::Placed);
            if entering.is_none() {
                marks[*vertex as usize] = Mark::Placed;
                vertices.push(*vertex);
                path.pop();
            }
        }
    };
    let committed = roots.into_iter().try_fold(0, |_, (_, root)| place(root))?;
    for txn in unanswered {
        place(view.commit(txn))?;
    }
    Some((vertices, committed))
}

#[derive(Clone, Copy, PartialEq)]
enum Mark {
    New,
    OnPath,
    Placed,
}

/// For each vertex, the earliest and the latest time that its transaction and its dependencies suggest.
pub(super) struct Times {
    earliest: Vec<u32>,
    latest: Vec<u32>,
}

impl Times {
    /// Estimates the times of `order`, which is a topological one of `view`.
    pub(super) fn of(table: &Table<'_>, view: View<'_>, clock: &[u32], order: &[Vertex]) -> Times {
        let [mut earliest, mut latest] = [0, u32::MAX].map(|it| vec![it; view.len() as usize]);
        for &vertex in order {
            let (node, at) = (view.node(vertex), vertex as usize);
            if let Some(time) = clock.get(node as usize) {
                (earliest[at], latest[at]) = (*time, *time);
            } else if view.graph.is_transaction(node) {
                let entry = table.entry(node);
                (earliest[at], latest[at]) = (entry.invoked, entry.returned().unwrap_or(u32::MAX));
            }
            let earlier = view.predecessors(vertex).map(|(from, _)| earliest[from as usize]);
            earliest[at] = earlier.fold(earliest[at], u32::max);
        }
        for &vertex in order.iter().rev() {
            for (from, _) in view.predecessors(vertex) {
                latest[from as usize] = latest[from as usize].min(latest[vertex as usize]);
            }
        }
        Times { earliest, latest }
    }

    pub(super) fn earliest(&self, vertex: Vertex) -> i64 {
        self.earliest[vertex as usize].into()
    }

    pub(super) fn latest(&self, vertex: Vertex) -> i64 {
        self.latest[vertex as usize].into()
    }
}
