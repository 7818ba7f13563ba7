//! Estimates when transactions ran, for histories without real time. The search starts from that order.

use super::order::Order;
use crate::algorithms::isolation::graph::{Graph, cyclic_components};
use crate::algorithms::isolation::table::Table;
use crate::level::{ClientOrder, Isolation, Level};

/// Returns a logical time for each transaction: the middle between the earliest and the latest that its
/// dependencies allow. Returns none if the order of the lines is plausible, or if no order is.
pub(in crate::algorithms::isolation) fn estimate(table: &Table<'_>, graph: &Graph) -> Vec<u32> {
    let view =
        graph.view(Level { isolation: Isolation::ReadCommitted, order: ClientOrder::Process });
    if table.has_real_time()
        || (0..table.len()).all(|txn| view.predecessors(txn).all(|(from, _)| from < txn))
        || !cyclic_components(view, 0..table.len(), |_| true).is_empty()
    {
        return Vec::new();
    }
    let order = Order::of(table, view, &[]).vertices;
    let [mut depths, mut heights] = [(); 2].map(|()| vec![0; table.len() as usize]);
    for &txn in &order {
        let earlier = view.predecessors(txn).map(|(from, _)| depths[from as usize] + 1);
        depths[txn as usize] = earlier.max().unwrap_or(0);
    }
    for &txn in order.iter().rev() {
        for (from, _) in view.predecessors(txn) {
            heights[from as usize] = heights[from as usize].max(heights[txn as usize] + 1);
        }
    }
    depths.iter().zip(heights).map(|(depth, height)| table.len() + depth - height).collect()
}
