//! Detects the events (`Trigger`s) that the `await` steps of a *scenario*, a scripted sequence of faults, wait for.
//! `NodeBindings` map selectors such as `leader` to nodes. A *round* is one pass through the steps, and `ScenarioContext`
//! holds its cluster and fault scheduler. The error `ImpossibleStep` ends only the round, not the run.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use anyhow::Result;
use checker::{Effect, Event, Function, Kind, Process, object_effect};
use cluster::Cluster;
use logs::Watcher;
use plan::fault::FilePattern;
use plan::fault::selector::NodeBindings;
use plan::scenario::{Selection, Trigger};
use regex_lite::Regex;

use super::ScenarioContext;
use super::convergence::ConvergenceQuery;
use super::round::ImpossibleStep;
use crate::history::recorder::Observer;
use crate::lock;

/// Listens for one event on some nodes. The scenario polls it with `has_fired`, which never blocks. It fires when
/// replicas agree, a node exits, a log line matches, a new file operation matches, or enough operations succeed.
pub(super) enum TriggerListener {
    Convergence(ConvergenceQuery),
    Exit(Vec<String>),
    Log(Vec<Watcher>),
    File { pattern: FilePattern, nodes: Vec<String>, count_at_start: u64 },
    Operations { countdown: Arc<Mutex<Countdown>>, count: u64, deadline: Option<Instant> },
}

impl TriggerListener {
    /// Starts to listen for `trigger`. Returns `None` for leader changes and recovery, which the caller detects itself.
    pub(super) fn start(
        trigger: &Trigger,
        bindings: &NodeBindings,
        cx: &mut ScenarioContext<'_>,
    ) -> Result<Option<TriggerListener>> {
        let select = |selection: &Selection| {
            selection.nodes(bindings, &cx.cluster.plan.suite).map_err(ImpossibleStep::from)
        };
        Ok(Some(match trigger {
            Trigger::Leader
            | Trigger::NewLeader
            | Trigger::LeaderOf(_)
            | Trigger::NewLeaderOf(_)
            | Trigger::Recovery => return Ok(None),
            Trigger::Convergence => TriggerListener::Convergence(ConvergenceQuery::default()),
            Trigger::Exit(nodes) => TriggerListener::Exit(select(nodes)?),
            Trigger::Log { pattern, nodes } => {
                let pattern = Regex::new(pattern)?;
                let watch =
                    |node: &String| Watcher::new(log_file(cx.cluster, node), pattern.clone());
                TriggerListener::Log(select(nodes)?.iter().map(watch).collect())
            }
            Trigger::File { pattern, nodes } => {
                let nodes = select(nodes)?;
                let count_at_start = count_file_operations(cx.cluster, &nodes, pattern)?;
                TriggerListener::File { pattern: pattern.clone(), nodes, count_at_start }
            }
            Trigger::Operations { count, names, at_most, nodes } => {
                let (names, nodes, pending) = (names.clone(), select(nodes)?, BTreeSet::new());
                let countdown =
                    Arc::new(Mutex::new(Countdown { names, nodes, pending, remaining: *count }));
                cx.scheduler.recorder.add_observer(Arc::<Mutex<Countdown>>::downgrade(&countdown));
                let deadline = at_most.and_then(|limit| Instant::now().checked_add(limit));
                TriggerListener::Operations { countdown, count: *count, deadline }
            }
        }))
    }

    /// Describes how many of the awaited operations have succeeded, as the end of a sentence in an error message.
    pub(super) fn describe_progress(&self) -> Option<String> {
        let TriggerListener::Operations { countdown, count, .. } = self else { return None };
        let remaining = lock(countdown).remaining;
        Some(match count - remaining {
            0 => ", and got none".to_owned(),
            some => format!(", and got {some}; raise `lasting` or the workload's `rate`"),
        })
    }

    pub(super) fn has_fired(&mut self, cx: &mut ScenarioContext<'_>) -> Result<bool> {
        Ok(match self {
            TriggerListener::Convergence(query) => query.poll(cx),
            TriggerListener::Exit(nodes) => nodes.iter().any(|node| !cx.cluster.is_running(node)),
            TriggerListener::Log(logs) => logs.iter_mut().any(|log| log.poll().unwrap_or(false)),
            TriggerListener::File { pattern, nodes, count_at_start } => {
                count_file_operations(cx.cluster, nodes, pattern)? > *count_at_start
            }
            TriggerListener::Operations { countdown, count, deadline } => {
                let remaining = lock(countdown).remaining;
                let is_past_deadline = deadline.is_some_and(|time| Instant::now() >= time);
                if is_past_deadline && remaining > 0 {
                    let cause = "the request rate was too low, or the server too slow";
                    let text = format!("a scenario's full wait for {count} operations: {cause}");
                    // The scenario goes on, and the report lists the shortened wait under "not checked".
                    cx.scheduler.recorder.record_unchecked(&text)?;
                }
                is_past_deadline || remaining == 0
            }
        })
    }
}

pub(super) fn log_file(cluster: &Cluster, node: &str) -> PathBuf {
    cluster.nodes()[node].directory.join("node.log")
}

fn count_file_operations(
    cluster: &mut Cluster,
    nodes: &[String],
    pattern: &FilePattern,
) -> Result<u64> {
    nodes.iter().map(|node| cluster.disk(node)?.count_operations(pattern)).sum()
}

/// Counts down the client operations that begin during the wait and succeed, if they match `names` and `nodes`.
pub(super) struct Countdown {
    /// The names of the operations to count. An empty list matches all, and `update` matches all but reads.
    names: Vec<String>,
    nodes: Vec<String>,
    /// The numbers of the clients that have a matching operation in flight.
    pending: BTreeSet<u32>,
    remaining: u64,
}

impl Observer for Countdown {
    fn observe(&mut self, event: &Event) {
        let (Process::Client(process), name) = (event.process, event.f.name()) else { return };
        let is_read = matches!(event.f, Function::Read | Function::ReadReplica)
            || object_effect(name) == Some(Effect::Read);
        let is_wanted = |wanted: &String| wanted == name || wanted == "update" && !is_read;
        if event.kind != Kind::Invoke {
            let has_succeeded = self.pending.remove(&process) && event.kind == Kind::Ok;
            self.remaining = self.remaining.saturating_sub(has_succeeded.into());
        } else if (self.names.is_empty() || self.names.iter().any(is_wanted))
            && event.node.as_ref().is_some_and(|node| self.nodes.contains(node))
        {
            self.pending.insert(process);
        }
    }
}
