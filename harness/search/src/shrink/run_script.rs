//! Converts a history to a script: a fixed list of operations and faults that shrinking can shorten and replay. Every
//! entry keeps the time at which it happened, so that the order is preserved when other entries are removed:
//!
//! ```text
//! history ─► RunScript ─fewer operations, fewer faults, less waiting─► RunScript ─► Plan
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use checker::notes::Phase;
use checker::{FaultWindow, Function, History, Operation, Value};
use plan::schedule::PlannedFault;
use plan::script::ScriptLine;
use plan::suite::{Phases, Placement};
use plan::{Plan, PlannedClient};

/// The time before the first operation or fault, in which clients connect.
const LEAD_TIME: Duration = Duration::from_millis(50);
/// How long a replay continues after its last operation or fault.
const TRAIL_TIME: Duration = Duration::from_millis(100);

#[derive(Clone, Debug, PartialEq)]
pub(super) struct RunScript {
    /// The operations, ordered by start time.
    pub(super) operations: Vec<ScriptedOperation>,
    /// Faults with the times at which they were injected.
    pub(super) faults: Vec<PlannedFault>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct ScriptedOperation {
    workload: usize, // An index into the suite's workloads.
    process: u32,    // The number of the client.
    node: String,
    pub(super) f: Function, // The operation's name, such as `read`, as in Jepsen's `:f`.
    pub(super) key: String,
    value: Value,
    began: Duration,
    ended: Duration,               // When the client got a reply, or gave up.
    pub(super) is_abandoned: bool, // Whether the client disconnected on purpose before the reply.
}

impl ScriptedOperation {
    fn matches(&self, operation: &Operation) -> bool {
        self.began == Duration::from_nanos(operation.began)
            && operation.key.as_ref() == Some(&self.key)
            && self.f == operation.f
    }
}

impl RunScript {
    /// Returns the script of a run of `plan`. It omits the final reads, because every replay adds its own.
    pub(super) fn from_history(plan: &Plan, history: &History) -> RunScript {
        let workload_of_key = |key: &str| {
            let prefix = key.split_once(':')?.0;
            plan.suite.workloads.iter().position(|entry| entry.workload.keyspace() == prefix)
        };
        let phases = history.phases();
        // Clients stop at the phase `quiesce`. Keep their operations, but not the direct reads of a single replica.
        let clients_end =
            phases.iter().find(|(name, ..)| name == Phase::QUIESCE).map(|(_, begin, _)| *begin);
        let requests = history.operations().iter().filter(|operation| {
            operation.is_coordinated() && clients_end.is_none_or(|end| operation.began < end)
        });
        let scripted = |operation: &Operation| {
            let key = operation.key.clone()?;
            let began = Duration::from_nanos(operation.began);
            Some(ScriptedOperation {
                workload: workload_of_key(&key)?,
                // As in Jepsen, a client's process number grows by the client count after each unknown outcome.
                process: operation.process % plan.clients.len() as u32,
                node: operation.node.clone()?,
                f: operation.f.clone(),
                key,
                value: operation.argument.clone(),
                began,
                ended: operation.ended.map_or(began, Duration::from_nanos),
                is_abandoned: operation.is_abandoned(),
            })
        };
        RunScript {
            operations: requests.filter_map(scripted).collect(),
            faults: injected_faults(plan, &history.faults()),
        }
    }

    /// Returns a script with only the `wanted` operations. Faults that began after the last of them ended are dropped.
    pub(super) fn restricted_to(&self, wanted: &[Operation]) -> RunScript {
        let is_wanted = |own: &&ScriptedOperation| wanted.iter().any(|other| own.matches(other));
        let end = wanted.iter().map(|op| op.ended.unwrap_or(u64::MAX)).max().unwrap_or(u64::MAX);
        let faults = self.faults.iter().filter(|fault| fault.at <= Duration::from_nanos(end));
        RunScript {
            operations: self.operations.iter().filter(is_wanted).cloned().collect(),
            faults: faults.cloned().collect(),
        }
    }

    /// Returns the least time between the start of an operation and the start or end of a fault. The smaller it is, the
    /// likelier a replay is to swap the two.
    pub(super) fn min_distance_to_fault(&self) -> Duration {
        let fault_times = self.faults.iter().flat_map(|fault| [fault.at, fault.end()]);
        let distances = fault_times
            .flat_map(|time| self.operations.iter().map(move |op| op.began.abs_diff(time)));
        distances.min().unwrap_or(Duration::MAX)
    }

    /// Returns the script with every idle period shortened to at most `limit`. A period is idle if no operation is
    /// running, and no operation or fault begins or ends.
    pub(super) fn with_idle_limit(&self, limit: Duration) -> RunScript {
        let ends = |fault: &PlannedFault| [fault.at, fault.end()];
        let operations = self.operations.iter().flat_map(|op| [op.began, op.ended]);
        let event_times: BTreeSet<Duration> =
            operations.chain(self.faults.iter().flat_map(ends)).collect();
        let is_busy = |from: Duration, to: Duration| {
            self.operations.iter().any(|op| op.began <= from && op.ended >= to)
        };
        let mut new_times = BTreeMap::<Duration, Duration>::new();
        for at in event_times {
            let new_time = match new_times.last_key_value() {
                None => at.min(LEAD_TIME),
                Some((&last, &new_last)) if is_busy(last, at) => new_last + at.saturating_sub(last),
                Some((&last, &new_last)) => new_last + at.saturating_sub(last).min(limit),
            };
            new_times.insert(at, new_time);
        }
        let mut script = self.clone();
        for operation in &mut script.operations {
            operation.began = new_times[&operation.began];
            operation.ended = new_times[&operation.ended];
        }
        for fault in &mut script.faults {
            let (at, end) = (new_times[&fault.at], new_times[&fault.end()]);
            (fault.at, fault.lasting) = (round_to_millis(at), fault_duration(at, end));
        }
        script
    }

    /// Returns a plan that runs this script `copies` times at once, on separate keys, in the cluster of `original`.
    pub(super) fn to_plan(&self, original: &Plan, copies: u32) -> Plan {
        // Each distinct (process, node, workload) is a *slot*, and becomes one client of the new plan.
        let mut slots: Vec<(u32, &str, usize)> = Vec::new();
        let mut lines = Vec::new();
        for operation in &self.operations {
            let slot = (operation.process, operation.node.as_str(), operation.workload);
            let client = slots.iter().position(|taken| *taken == slot).unwrap_or_else(|| {
                slots.push(slot);
                slots.len() - 1
            });
            let finished = self.operations.iter().filter(|other| other.ended <= operation.began);
            lines.push(ScriptLine {
                at: round_to_millis(operation.began),
                after: finished.count() as u64, // The replay waits until this many operations have ended.
                client: client as u32,
                f: operation.f.clone(),
                key: operation.key.clone(),
                value: operation.value.clone(),
                abandon: operation.is_abandoned,
            });
        }
        let clients = (0..).zip(&slots).map(|(client, &(_, node, workload))| PlannedClient {
            client,
            workload,
            nodes: vec![node.to_owned()],
        });
        let (clients, script) = (clients.collect(), lines);

        let mut plan = Plan { clients, unplaced: Vec::new(), script, copies, ..original.clone() };
        let last = self.operations.iter().map(|operation| operation.ended);
        let last = last.chain(self.faults.iter().map(PlannedFault::end)).max().unwrap_or_default();
        plan.suite.phases = Phases {
            warm_up: Duration::ZERO,
            faults: round_to_millis(last) + TRAIL_TIME,
            recovery: Duration::ZERO,
            quiesce: original.suite.phases.quiesce,
        };
        for load in &mut plan.suite.workloads {
            (load.clients, load.placement) = (1, Placement::Any);
            (load.rate, load.arrivals) = (None, None);
            load.abandon = None;
        }
        with_faults(plan, &self.faults)
    }
}

/// Rounds down to milliseconds, which keeps plans readable. `ScriptLine::after` preserves the order of operations.
fn round_to_millis(time: Duration) -> Duration {
    Duration::from_millis(time.as_millis() as u64)
}

/// Returns the time from `at` to `end`, but at least 1 ms, because a plan must not have a fault of no duration.
fn fault_duration(at: Duration, end: Duration) -> Duration {
    round_to_millis(end.saturating_sub(at)).max(Duration::from_millis(1))
}

/// Returns `plan` with exactly these faults. Its suite's fault entries are removed, because the plan now lists all.
pub(super) fn with_faults(mut plan: Plan, faults: &[PlannedFault]) -> Plan {
    plan.suite.faults.clear();
    plan.suite.swarm = false;
    plan.unplaced.clear();
    plan.faults = faults.to_vec();
    plan
}

/// Returns the faults of `plan` that were injected, with their actual times.
fn injected_faults(plan: &Plan, windows: &[FaultWindow]) -> Vec<PlannedFault> {
    let injected = windows.iter().filter_map(|window| {
        let planned = plan.faults.iter().find(|fault| fault.fault == window.fault)?;
        let at = round_to_millis(Duration::from_nanos(window.asked.or(window.begin)?));
        let end = window.recalled.or(window.end).map_or(at + planned.lasting, Duration::from_nanos);
        let lasting = fault_duration(at, end);
        // The duration of a scenario is a time limit, which a replay may need in full.
        let lasting = if planned.act.scenario().is_some() { planned.lasting } else { lasting };
        Some(PlannedFault { at, lasting, after_operations: None, ..planned.clone() })
    });
    injected.collect()
}

#[cfg(test)]
mod tests {
    use plan::suite::{EmbeddedSuite, Suite};

    use super::*;

    fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn operation_at(process: u32, began: u64, ended: u64) -> ScriptedOperation {
        ScriptedOperation {
            workload: 0,
            process,
            node: format!("n{}", process + 1),
            f: Function::Read,
            key: "register:1".to_owned(),
            value: Value::Nil,
            began: ms(began),
            ended: ms(ended),
            is_abandoned: false,
        }
    }

    fn plan() -> Plan {
        let text = EmbeddedSuite::named("ack-one-short").expect("it is embedded").text;
        Plan::resolve(Suite::parse("ack-one-short", text).expect("it is valid"), 1)
    }

    #[test]
    fn waits_are_shortened_but_not_those_for_an_answer_and_the_order_stays() {
        let fault = PlannedFault { at: ms(900), lasting: ms(2000), ..plan().faults[0].clone() };
        let script = RunScript {
            operations: vec![operation_at(0, 1000, 1300), operation_at(1, 2500, 2501)],
            faults: vec![fault],
        };
        let shorter = script.with_idle_limit(ms(10));
        let times = |operation: &ScriptedOperation| (operation.began, operation.ended);
        let actual: Vec<_> = shorter.operations.iter().map(times).collect();
        assert_eq!(actual, [(ms(60), ms(360)), (ms(370), ms(371))]);
        assert_eq!((shorter.faults[0].at, shorter.faults[0].end()), (ms(50), ms(381)));
    }

    #[test]
    fn a_script_becomes_a_valid_plan_whose_lines_wait_for_those_that_had_ended() {
        let of = plan();
        let operations =
            vec![operation_at(0, 100, 110), operation_at(1, 105, 130), operation_at(0, 120, 140)];
        let script = RunScript { operations, faults: of.faults[..1].to_vec() };
        let plan = script.to_plan(&of, 7);
        assert_eq!(plan.script.iter().map(|line| line.after).collect::<Vec<_>>(), [0, 0, 1]);
        assert_eq!(plan.script.iter().map(|line| line.client).collect::<Vec<_>>(), [0, 1, 0]);
        let text = serde_yaml::to_string(&plan).expect("plain data");
        assert_eq!(Plan::parse("plan.yaml", &text).expect("it is valid"), plan);
    }
}
