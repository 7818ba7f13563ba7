//! One pass of the final drain of a workload's queues or logs.

use std::sync::atomic::{AtomicUsize, Ordering};

use checker::Value;
use workloads::{Invocation, Workload};

/// Begins a pass over `nodes`, after a test with this many `operations`. The returned function gives the
/// operation that follows a successful one.
pub fn begin_pass(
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
