//! Detects a workload that tested little, because less than half of its intended operations (its *demand*) succeeded
//! while no fault was active. This is recorded as a *gap*: missing evidence, which usually makes the verdict Unknown.
//! Two periods count: from the first success to the first fault, and the end of the run once the cluster is available
//! again. The time between faults does not count, because the cluster may still be recovering.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use anyhow::Result;
use checker::notes::Period;
use checker::{Ended, Function, Gap, History, OperationRef, Reason};
use plan::Plan;
use plan::suite::{Load, Rate};
use workloads::WorkloadSpec;

use crate::evidence::workload_history::is_in_keyspace;
use crate::history::recorder::Recorder;

/// A workload with a lower demand is not checked, because so few operations allow no conclusion.
const DEMAND_MIN: usize = 20;
/// In a *stall*, the machine is too busy to run the test. Stalls lower the expected load, at most to this fraction.
const USABLE_FRACTION_MIN: f64 = 0.25;
/// How long other programs may occupy the CPUs at a stretch. A shorter period may be stalled far more than the average.
const CPU_BURST: Duration = Duration::from_secs(10);

/// The period in which the clients ran. `period` is in nanoseconds since the run began.
pub(super) struct LoadPeriod {
    pub(super) period: Range<u64>,
    /// For how long the cluster was available at the end of `period`. Zero if it did not recover, or did not have to.
    pub(super) recovery: Duration,
    /// For how long the machine stalled the nodes and the harness in that period.
    pub(super) stalls: Period,
    /// Whether other programs took CPU time that the run needed.
    pub(super) was_crowded_out: bool,
}

/// The operations of one workload outside the faults. Times are in nanoseconds.
#[derive(Default)]
struct LoadCounts<'h> {
    /// Whether a rejection may be the correct answer to any operation, as in a workload that the user has defined.
    expects_errors: bool,
    measured_time: u64,
    /// The sum of the times that clients waited for replies.
    waited: u64,
    /// The number of operations that ended within their period, except the abandoned ones.
    ended: usize,
    /// The updates that clients abandoned on purpose (`abandon`), which say nothing about the server.
    abandoned: usize,
    failures: Vec<OperationRef<'h>>,
}

impl LoadPeriod {
    /// Records a gap for each workload of which too few operations succeeded.
    pub(super) fn record_gaps(&self, plan: &Plan, recorder: &Recorder) -> Result<()> {
        // A script is a fixed list of operations. All are sent, however long that takes, so none can be missing.
        if !plan.script.is_empty() || plan.suite.workloads.is_empty() {
            return Ok(());
        }
        if self.was_crowded_out && plan.suite.workloads.iter().any(|config| config.rate.is_none()) {
            recorder.record_unchecked("the load of an idle machine, because this one was busy")?;
        }
        let history = recorder.read_history()?;
        let mut gaps =
            plan.suite.workloads.iter().filter_map(|config| self.low_load_gap(config, &history));
        gaps.try_for_each(|gap| recorder.record_gap(gap))
    }

    fn low_load_gap(&self, config: &Load, history: &History) -> Option<Gap> {
        let spec = config.workload.without_check_command();
        // This workload runs the user's own programs, which may take any time and report their own failures.
        if matches!(spec, WorkloadSpec::TestTemplate(_)) {
            return None;
        }
        let keyspace = spec.keyspace();
        let is_own =
            |op: &OperationRef<'_>| op.key().is_some_and(|key| is_in_keyspace(keyspace, key));
        let operations: Vec<_> = history.operation_refs().filter(is_own).collect();
        let mut counts = LoadCounts {
            expects_errors: matches!(spec, WorkloadSpec::Custom(_)),
            ..LoadCounts::default()
        };
        for period in self.periods_without_faults(history) {
            counts.add(&operations, period);
        }
        // Clients that lacked CPU time, or mostly waited for replies, sent less than intended. Their demand is then
        // taken from the configured rate. If the rate varies, use the lowest, as its peak may be meant to overload.
        let were_held_up = self.was_crowded_out
            || counts.waited * 2 > counts.measured_time * u64::from(config.clients);
        let rate = config.rate.as_ref().filter(|_| were_held_up).map_or(0.0, Rate::lowest);
        let length = Duration::from_nanos(counts.measured_time);
        let scheduled = (rate * length.as_secs_f64()) as usize;
        let demand = counts.ended.max(scheduled.saturating_sub(counts.abandoned));
        let served = counts.ended - counts.failures.len();
        if demand < DEMAND_MIN || served * 2 >= demand {
            return None;
        }
        let detail = |cause: &str| {
            format!(
                "only {served} of {demand} operations of {keyspace} succeeded in {length:.1?} without faults ({cause})"
            )
        };
        if let Some(last) = counts.failures.last().filter(|_| served * 2 < counts.ended) {
            let (node, error) = (last.node(), last.error());
            let cause = format!("{}: {}", node.unwrap_or("a node"), error.unwrap_or("no reply"));
            return Some(Reason::LowLoad.because(detail(&cause)).into());
        }
        Some(if served as f64 * 2.0 >= demand as f64 * self.usable_share(length) {
            // Stalls explain the shortfall. This kind of gap appears in the report, but does not change the verdict.
            Gap::scope(format!("the full load: {}", detail("the machine was busy")))
        } else if self.was_crowded_out {
            Reason::Starved.because(detail("the machine was busy")).into()
        } else {
            Reason::LowLoad.because(detail("the clients were waiting for replies")).into()
        })
    }

    /// Returns the fraction of a period of this `length` in which the machine did not stall the run.
    fn usable_share(&self, length: Duration) -> f64 {
        let share = (1.0 - self.stalls.stall_time.div_duration_f64(self.stalls.length))
            .max(USABLE_FRACTION_MIN);
        let short_period_factor = length.div_duration_f64(CPU_BURST).min(1.0);
        if self.was_crowded_out { share * short_period_factor } else { share }
    }

    fn periods_without_faults(&self, history: &History) -> Vec<Range<u64>> {
        let (Range { start, end }, faults) = (self.period.clone(), history.faults());
        // `asked` is when the harness began to inject a fault, and `begin` is when the fault became active.
        let first = faults.iter().filter_map(|fault| fault.asked.or(fault.begin)).min();
        let Some(first_fault_at) = first else { return vec![self.period.clone()] };
        let injected = faults.iter().filter(|fault| fault.begin.is_some());
        let healed = injected.map(|fault| fault.end.unwrap_or(end)).fold(first_fault_at, u64::max);
        let available_at = end.saturating_sub(self.recovery.as_nanos() as u64);
        vec![start..first_fault_at, healed.max(available_at)..end]
    }
}

impl<'h> LoadCounts<'h> {
    /// Counts the operations of `period`, starting at the first one that succeeded.
    fn add(&mut self, operations: &[OperationRef<'h>], Range { start, end }: Range<u64>) {
        let begins_in = |op: &OperationRef<'_>| (start..end).contains(&op.began());
        let Some(first) = operations.iter().find(|op| op.is_ok() && begins_in(op)) else { return };
        let sent =
            || operations.iter().copied().filter(|op| begins_in(op) && op.began() >= first.began());
        let ended =
            || sent().filter(|op| op.ended().is_some_and(|at| at <= end) && !op.is_abandoned());
        let mut working = BTreeSet::new();
        working.extend(ended().filter(|op| op.is_ok()).map(|op| (op.node(), op.f())));
        // An error counts only if that kind of operation (`f`) has also succeeded on that node, because a follower may
        // reject all writes. Aborted transactions do not count either, because conflicts cause them.
        let is_failure = |op: &OperationRef<'h>| {
            !op.is_ok()
                && working.contains(&(op.node(), op.f()))
                && !(op.outcome() == Ended::Fail
                    && (self.expects_errors || *op.f() == Function::Txn))
        };
        self.measured_time += end - first.began();
        self.waited +=
            sent().map(|op| op.ended().map_or(end, |at| at.min(end)) - op.began()).sum::<u64>();
        self.ended += ended().count();
        self.abandoned += sent().filter(|op| op.is_abandoned()).count();
        self.failures.extend(ended().filter(is_failure));
    }
}

#[cfg(test)]
mod tests {
    use checker::Operation;
    use serde_json::json;

    use super::*;

    const MS: u64 = 1_000_000;

    /// Returns the gap of one client that works for ten seconds at `rate`. It sends a request `every_ms`, waits
    /// `took_ms`, and gets the `answer` for the request's number.
    fn gap(
        (rate, was_crowded_out): (serde_json::Value, bool),
        (every_ms, took_ms): (u64, u64),
        answer: impl Fn(u64) -> (&'static str, &'static str),
    ) -> Option<&'static str> {
        let suite = json!({
            "suite": "load", "cluster": { "nodes": 1, "target": "redis" },
            "workloads": [{ "workload": { "register": {} }, "clients": 1, "rate": rate }],
            "phases": { "warm-up": "1s", "faults": "0s", "recovery": "0s", "quiesce": "1s" },
        });
        let suite = plan::suite::Suite::parse("load", &suite.to_string()).unwrap();
        let lines = (0..10_000 / every_ms).flat_map(|number| {
            let ((kind, node), time) = (answer(number), number * every_ms * MS);
let error = (kind == "info").then_some(Operation::ABANDONED);
            [("invoke", time), (kind, time + took_ms * MS)].map(|(kind, time)| {
                let event = json!({
                    "time": time, "process": number, "type": kind, "f": "write", "key": "register:1", "value": 1,
                    "node": node, "error": error.filter(|_| kind != "invoke"),
                });
                format!("{event}\n")
            })
        });
        let history = History::parse(lines.collect::<String>().as_bytes()).unwrap();
        let machine = Period::new(
            Duration::from_secs(10),
            Duration::from_secs(if was_crowded_out { 9 } else { 0 }),
        );
        let time = LoadPeriod {
            stalls: machine,
            period: 0..10_000 * MS,
            recovery: Duration::ZERO,
            was_crowded_out,
        };
        time.low_load_gap(&suite.workloads[0], &history).map(|it| match it {
            Gap::Undecided(it) => it.reason.name(),
            Gap::Scope(_) => "scope",
        })
    }

    #[test]
    fn a_slow_server_or_a_busy_machine_leaves_most_of_the_load_unsent() {
        let sound = |rate, is_busy, pace| gap((rate, is_busy), pace, |_| ("ok", "n1"));
        assert_eq!(sound(json!(100), false, (10, 1)), None);
        assert_eq!(sound(json!(100), false, (18, 18)), None);
        assert_eq!(sound(json!(100), false, (25, 25)), Some("low-load"));
        assert_eq!(sound(json!(100), true, (25, 1)), Some("scope"));
        assert_eq!(sound(json!(100), true, (100, 1)), Some("starved"));
        assert_eq!(sound(json!(100), false, (25, 1)), None, "a generator with little to send");
        assert_eq!(sound(json!({ "3s": 2000, "4s": 30 }), false, (25, 25)), None, "a burst");
        assert_eq!(sound(json!(null), false, (900, 900)), None, "no rate");
    }

    #[test]
    fn a_short_period_demands_less_only_of_a_run_that_was_crowded_out() {
        let share = |was_crowded_out, seconds| {
            let machine = Period::new(Duration::from_secs(20), Duration::from_secs(10));
            let time = LoadPeriod {
                period: 0..0,
                recovery: Duration::ZERO,
                stalls: machine,
                was_crowded_out,
            };
            (time.usable_share(Duration::from_secs(seconds)) * 100.0).round() as u32
        };
        assert_eq!([share(true, 2), share(true, 15), share(false, 2)], [10, 50, 50]);
    }

    #[test]
    fn abandoned_updates_are_neither_served_nor_failed() {
        let cycling = |kinds: &'static [&'static str]| {
            gap((json!(100), false), (10, 9), |it| (kinds[it as usize % kinds.len()], "n1"))
        };
        assert_eq!(cycling(&["ok", "info", "info", "info"]), None);
        assert_eq!(cycling(&["ok", "info", "info", "info", "fail", "fail"]), Some("low-load"));
    }

    #[test]
    fn failures_count_unless_their_node_never_accepts_the_operation() {
        let failing = |rate, one_in: u64, node| {
            gap((rate, false), (10, 1), |it| {
                if it % one_in == 0 { ("ok", "n1") } else { ("fail", node) }
            })
        };
        assert_eq!(failing(json!(100), 3, "n1"), Some("low-load"));
        assert_eq!(failing(json!(null), 3, "n1"), Some("low-load"));
        assert_eq!(failing(json!(100), 2, "n1"), None);
        assert_eq!(failing(json!(100), 3, "n2"), None);
    }
}
