//! Drains a workload's queues or logs at the end of a run: a pass reads from each node until nothing is left.

use std::sync::atomic::{AtomicUsize, Ordering};

use checker::Value;
use workloads::{Invocation, Workload};

/// Begins a pass over `nodes` nodes, after a test of `operations` operations. The returned function maps a successful
/// read and its result to the next read to send, or to `None` when the drain is over.
pub fn follow_up_generator(
    workload: &dyn Workload,
    operations: usize,
    nodes: usize,
) -> impl Fn(&Invocation, &Value) -> Option<Invocation> + Sync {
    // Ends the drain of a queue that redelivers for ever.
    let steps_max = 2 * operations * nodes;
    let steps = AtomicUsize::new(0);
    move |last, result| {
        let next = workload.final_reads()?.continue_drain(last, result)?;
        (steps.fetch_add(1, Ordering::Relaxed) < steps_max).then_some(next)
    }
}
