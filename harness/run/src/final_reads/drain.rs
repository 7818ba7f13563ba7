//! *Drains* a workload's queues or logs at the end of a run: one *pass* reads from each node until nothing is left.

use std::sync::atomic::{AtomicUsize, Ordering};

use checker::Value;
use workloads::{Invocation, Workload};

/// Returns the function that drives one pass. Given a successful read and its result, it returns the next read to send,
/// or `None` when the pass is over. `operation_count` is the number of operations in the run before the drain.
pub fn follow_up_generator(
    workload: &dyn Workload,
    operation_count: usize,
    node_count: usize,
) -> impl Fn(&Invocation, &Value) -> Option<Invocation> + Sync {
    // A queue may redeliver forever, so stop after enough reads to fetch every message twice from every node.
    let reads_max = 2 * operation_count * node_count;
    let reads = AtomicUsize::new(0);
    move |last_read, result| {
        let next = workload.final_reads()?.continue_drain(last_read, result)?;
        (reads.fetch_add(1, Ordering::Relaxed) < reads_max).then_some(next)
    }
}
