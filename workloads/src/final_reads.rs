//! The ability of a workload to read its data at the end of a run, with transactions or a drain.

use checker::{History, Value};

use crate::{Invocation, SplitReply};

/// The operations that show a workload's data after the last fault. Each is sent to every node.
pub trait FinalReads {
    /// Returns reads or read-only transactions that cover what `history` has written. They are checked like all
    /// others, so they *require* replicas that have converged.
    fn transactions(&self, _history: &History) -> Vec<Invocation> {
        Vec::new()
    }
    /// Returns a function that finds the indeterminate updates of `history` in the replies to
    /// [`transactions`](FinalReads::transactions). `None`: any reply may show one.
    fn split_replies(&self, _history: &History) -> Option<SplitReply> {
        None
    }
    /// Returns the operations that start the final drain. Unlike reads, they may change data, and their results may
    /// differ between nodes.
    fn start_drain(&self, _history: &History) -> Vec<Invocation> {
        Vec::new()
    }
    /// Returns the operation that follows `last` on the same node, or `None` if its key is drained.
    fn continue_drain(&self, _last: &Invocation, _result: &Value) -> Option<Invocation> {
        None
    }
}
