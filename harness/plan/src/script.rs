//! A *script* is a fixed list of client operations in a plan, which replaces the workloads' random generators.
//!
//! Each operation (a *line*) waits for its start time, and until a given number of operations have ended. The second
//! condition preserves the order on a slow machine. Several *copies* of a script can run at once, each with its own
//! clients and keys, to raise the chance of a violation that needs a rare order of messages.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use checker::{Event, Function, Kind, Process, Value};
use jiff::fmt::serde::unsigned_duration::friendly::compact::required as duration;
use serde::{Deserialize, Serialize};
use workloads::{Generator, Invocation};

use crate::Plan;

/// One operation of a script.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ScriptLine {
    /// When the operation begins, since the start of the run.
    #[serde(with = "duration")]
    pub at: Duration,
    /// How many operations of this copy of the script must have ended before this one begins.
    #[serde(default)]
    pub after: u64,
    /// Number of the client that sends the operation.
    pub client: u32,
    /// The operation's name, such as `read`. Jepsen calls it `f`.
    pub f: Function,
    /// The key. Copies other than the first append their number to it.
    pub key: String,
    /// The argument of the operation.
    #[serde(default, skip_serializing_if = "Value::is_nil")]
    pub value: Value,
    /// Whether the client closes its connection without waiting for the reply to this update.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub abandon: bool,
}

/// A generator that replays a script. Each client of each copy has one worker, numbered `copy * clients + client`.
#[derive(Debug)]
pub struct Script {
    /// The operations that each worker has yet to send.
    pending_by_worker: Vec<VecDeque<Invocation>>,
    /// For each copy, how many of its operations have ended. Workers compare this with [`ScriptLine::after`].
    ended_operation_counter: Vec<Arc<AtomicU64>>,
}

impl Script {
    /// Returns the script of `plan`, or `None` if generators draw the operations.
    pub fn from_plan(plan: &Plan) -> Option<Script> {
        if plan.script.is_empty() {
            return None;
        }
        let (clients, copies) = (plan.clients.len(), plan.copies as usize);
        let mut queues = vec![VecDeque::new(); clients * copies];
        let workloads: Vec<_> =
            plan.suite.workloads.iter().map(|entry| entry.workload.build()).collect();
        for copy in 0..copies {
            for ScriptLine { client, f, key, value, .. } in &plan.script {
                let key = if copy == 0 { key.clone() } else { format!("{key}.{copy}") };
                let invocation = Invocation { f: f.clone(), key, value: value.clone() };
                let workload = &workloads[plan.clients[*client as usize].workload];
                // `restore` undoes what parsing changed in the operation, such as maps that became lists of pairs.
                queues[copy * clients + *client as usize].push_back(workload.restore(invocation));
            }
        }
        let ended = (0..copies).map(|_| Arc::default()).collect();
        Some(Script { pending_by_worker: queues, ended_operation_counter: ended })
    }

    /// Returns the counter of ended operations of the copy to which `worker` belongs.
    pub fn ended_operation_counter(&self, worker: u32) -> Arc<AtomicU64> {
        let clients = self.pending_by_worker.len() / self.ended_operation_counter.len();
        self.ended_operation_counter[worker as usize / clients].clone()
    }
}

impl Generator for Script {
    fn next(&mut self, worker: u32) -> Option<Invocation> {
        self.pending_by_worker.get_mut(worker as usize)?.pop_front()
    }

    fn observe(&mut self, event: &Event) {
        if let Process::Client(process) = &event.process
            && event.kind != Kind::Invoke
        {
            // As in Jepsen, a worker's process number modulo the number of workers is always the worker's own number.
            self.ended_operation_counter(process % self.pending_by_worker.len() as u32)
                .fetch_add(1, Relaxed);
        }
    }
}
