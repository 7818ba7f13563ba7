//! A script: the operations of clients one by one, instead of those that generators draw.
//!
//! Each line has a time, like a fault. On a slow machine, an operation may take longer than the
//! time until the next line. So a line can also say how many operations must have ended before it
//! begins, which preserves the order.
//!
//! A violation that needs a rare order of messages may show in one run of ten. So a script can run
//! in several *copies* at the same time, each with clients and keys of its own.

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
    /// The operation.
    pub f: Function,
    /// The key. Copies other than the first append their number to it.
    pub key: String,
    /// The argument of the operation.
    #[serde(default, skip_serializing_if = "Value::is_nil")]
    pub value: Value,
    /// Whether the client hangs up before the reply to this update is due.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub abandon: bool,
}

/// The remaining operations of each worker, as a generator. Workers are numbered copy by copy.
#[derive(Debug)]
pub struct Script {
    /// Remaining operations by worker.
    lines: Vec<VecDeque<Invocation>>,
    /// Number of ended operations by copy.
    ended: Vec<Arc<AtomicU64>>,
}

impl Script {
    /// Returns the script of `plan`, or `None` if generators draw the operations.
    pub fn of(plan: &Plan) -> Option<Script> {
        if plan.script.is_empty() {
            return None;
        }
        let (clients, copies) = (plan.clients.len(), plan.copies as usize);
        let mut lines = vec![VecDeque::new(); clients * copies];
        let workloads: Vec<_> = plan.suite.workloads.iter().map(|it| it.workload.build()).collect();
        for copy in 0..copies {
            for ScriptLine { client, f, key, value, .. } in &plan.script {
                let key = if copy == 0 { key.clone() } else { format!("{key}.{copy}") };
                let invocation = Invocation { f: f.clone(), key, value: value.clone() };
                let workload = &workloads[plan.clients[*client as usize].workload];
                lines[copy * clients + *client as usize].push_back(workload.restore(invocation));
            }
        }
        Some(Script { lines, ended: (0..copies).map(|_| Arc::default()).collect() })
    }

    /// Returns the counter of ended operations of the copy to which `worker` belongs.
    pub fn ended(&self, worker: u32) -> Arc<AtomicU64> {
        let clients = self.lines.len() / self.ended.len();
        self.ended[worker as usize / clients].clone()
    }
}

impl Generator for Script {
    fn next(&mut self, worker: u32) -> Option<Invocation> {
        self.lines.get_mut(worker as usize)?.pop_front()
    }

    fn observe(&mut self, event: &Event) {
        if let (Process::Client(process), false) = (&event.process, event.kind == Kind::Invoke) {
            self.ended(process % self.lines.len() as u32).fetch_add(1, Relaxed);
        }
    }
}
