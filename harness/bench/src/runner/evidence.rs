//! Checks that a benchmark's step (its measurement at one request rate) is meaningful, beyond meeting its thresholds.
//!
//! Operations must succeed outside of faults, the requested load must be applied, and a load spike must overload the
//! server. Every node must answer its share too: operations use any free connection, so latencies hide a dead node.
//! Most problems are *gaps* in the evidence: they make the verdict unknown, not invalid. A `Recording` holds a step's
//! raw measurements, and `Step` summarizes them. A `Period` is the time before, during or after the faults or spike.
//! A step with neither has only `Period::Before`, and no `timeline`. The *generator* sends operations on a schedule,
//! and *sheds* (never sends) those for which no connection has room. `service_times` has one entry for each answer.

use checker::{Reason, Undecided};
use plan::fault::FaultTag;
use results::bench::{Check, NodeShare, Period, Recording, Step};

use crate::definition::{Benchmark, Spike, Threshold};

/// The fraction of its fair share that a node must answer while the cluster keeps up with the requested rate.
const SHARE_MIN: f64 = 0.5;
/// The fraction that it must answer while the cluster is saturated, and after faults.
const SHARE_AT_SATURATION_MIN: f64 = 0.1;
/// The fraction that it must answer after a spike. It is low because shares may be uneven while the nodes recover.
const SHARE_AFTER_SPIKE_MIN: f64 = 0.25;
/// A fair share of fewer operations than this is not checked, because chance dominates it.
const OPERATIONS_MIN: f64 = 10.0;

/// A failed check (`Ok`), or a gap (`Err`).
type Problem = Result<Check, Undecided>;

/// Returns the failed checks and the gaps of a step, apart from those of its thresholds.
pub(super) fn problems(benchmark: &Benchmark, recording: &Recording) -> Vec<Problem> {
    let step = Step::of(recording);
    let shares =
        recording.nodes.iter().filter_map(|node| uneven_share(benchmark, recording, &step, node));
    let gaps = [
        unexplained_failures(benchmark, recording),
        never_successful_kind(recording),
        silent_node(benchmark, recording),
        missed_rate(benchmark, recording, &step),
        missing_overload(&step),
    ];
    let problems = gaps.into_iter().flatten().map(Err).chain(shares).map(|problem| match problem {
        Ok(check) => Ok(Check::failed(format!("At {}: {}.", step.name(), check.summary))),
        Err(gap) => Err(gap.preceded_by(&format!("at {}: ", step.name()))),
    });
    default_error_limit(benchmark, recording).into_iter().chain(problems).collect()
}

fn has_error_limit(benchmark: &Benchmark, period: Period) -> bool {
    benchmark.thresholds.iter().any(|threshold| threshold.limits_errors(period))
}

/// Checks the default limit on errors. It applies only without faults, a spike or a limit of the user. `None` if met.
fn default_error_limit(benchmark: &Benchmark, recording: &Recording) -> Option<Problem> {
    let has_own_limit = has_error_limit(benchmark, Period::Before);
    if benchmark.has_faults_or_spike() || has_own_limit || recording.scheduled_count() == 0 {
        return None;
    }
    let checked = Threshold::DEFAULT_ERRORS.check(recording);
    let hint = " That is the default; `--thresholds errors=5%` sets another.";
    checked.map(|check| (!check.is_met).then(|| Check::failed(check.summary + hint))).transpose()
}

/// Reports the failures that neither a fault nor a threshold accounts for.
fn unexplained_failures(benchmark: &Benchmark, recording: &Recording) -> Option<Undecided> {
    if recording.service_times.count() == 0 {
        return Some(Reason::NothingSucceeded.because("no operation was answered"));
    }
    let timeline = recording.timeline.as_ref()?;
    let is_limited = |period| has_error_limit(benchmark, period);
    let must_recover = benchmark.thresholds.iter().any(Threshold::is_recovery_limit);
    let missing = recording.troubles.missing; // The number of reads that found no record.
    let detail = if timeline.fails_before() && !is_limited(Period::Before) {
        "over 1% of the operations failed or were shed before the first fault or spike".to_owned()
    } else if timeline.fails_at_end() && !is_limited(Period::After) && !must_recover {
        "over 1% of the operations still failed or were shed at the end, after the last fault"
            .to_owned()
    } else if missing * 100 > recording.scheduled_count() && !is_limited(Period::During) {
        format!("{missing} reads found no record")
    } else {
        return None;
    };
    let error =
        recording.troubles.first_error.as_ref().map(|error| format!(" (the first error: {error})"));
    Some(Reason::FailedOperations.because(detail + &error.unwrap_or_default()))
}

/// Reports a kind of operation that never succeeded, however rare. `has_succeeded` is `None` if none has ended.
fn never_successful_kind(recording: &Recording) -> Option<Undecided> {
    let kind = recording.has_succeeded.iter().position(|succeeded| *succeeded == Some(false))?;
    let error = recording.troubles.first_error.as_deref().unwrap_or("a mismatch");
    let detail = format!("no `{}` succeeded (the first error: {error})", recording.kinds[kind]);
    (recording.service_times.count() > 0).then(|| Reason::OperationUnused.because(detail))
}

/// Reports a node that stopped answering for good. `lower_bounds` counts its requests, whose latency is unknown.
fn silent_node(benchmark: &Benchmark, recording: &Recording) -> Option<Undecided> {
    let is_silent = recording.estimates.lower_bounds > 0 && recording.service_times.count() > 0;
    (is_silent && !may_lose_members(benchmark))
        .then(|| Reason::SilentNode.because("a node stopped answering, and did not answer again"))
}

/// Reports that the generator did not send the requested rate, or that the server did not keep up with it.
fn missed_rate(benchmark: &Benchmark, recording: &Recording, step: &Step) -> Option<Undecided> {
    if !recording.was_on_schedule() {
        let percent = step.generator_delayed * 100.0;
        return Some(Reason::LateGenerator.because(format!(
            "the generator was behind its schedule for {percent:.0}% of the time"
        )));
    }
    // `lag` is the growth of the queueing delay. If the user set a throughput threshold, that one decides instead.
    let growth = recording.lag().filter(|_| {
        step.saturated && !benchmark.thresholds.iter().any(Threshold::is_throughput_limit)
    })?;
    let is_generator_slow = step.is_generator_busy() || recording.generator_delay >= growth;
    let reason = if is_generator_slow { Reason::LateGenerator } else { Reason::RateNotReached };
    Some(reason.because(format!(
        "the rate was not reached, and the wait of operations grew by {growth:.1?}"
    )))
}

fn missing_overload(step: &Step) -> Option<Undecided> {
    let spike = step.disturbances.iter().find(|event| event.is_spike)?;
    if step.is_generator_busy() {
        return Some(Reason::LateGenerator.because("the spike overloaded the generator"));
    }
    (!spike.saturated).then(|| {
        Reason::NoOverload.because("the server kept up with the spike, so no overload was tested")
    })
}

/// Reports a `node` that answered too few operations. That is a failure after a load spike, and otherwise a gap.
fn uneven_share(
    benchmark: &Benchmark,
    recording: &Recording,
    step: &Step,
    node: &NodeShare,
) -> Option<Problem> {
    let (nodes, name) = (&recording.nodes, &node.name);
    let is_sustained = step.asked_per_second.is_some() && !step.saturated;
    let share_min = if is_sustained { SHARE_MIN } else { SHARE_AT_SATURATION_MIN };
    let detail = if nodes.len() == 1 {
        return None;
    } else if node.was_unreachable {
        format!("{name} took no requests for a while, so the figures are those of the other nodes")
    } else if let Some(shortfall) = shortfall(nodes, node, Period::Before, share_min) {
        format!("{name} {shortfall}, so the figures hide it")
    } else if benchmark.suite.faults.is_empty() {
        let shortfall = shortfall(nodes, node, Period::After, SHARE_AFTER_SPIKE_MIN)?;
        return Some(Ok(Check::failed(format!(
            "{name} has not recovered from the spike: it {shortfall}"
        ))));
    } else {
        let shortfall = shortfall(nodes, node, Period::After, SHARE_AT_SATURATION_MIN);
        let shortfall = shortfall.filter(|_| !may_lose_members(benchmark))?;
        format!("after the faults, {name} {shortfall}, so the figures hide it")
    };
    Some(Err(Reason::UnderusedNode.because(detail).on(name)))
}

fn may_lose_members(benchmark: &Benchmark) -> bool {
    benchmark.suite.faults.iter().any(|fault| fault.has_tag(FaultTag::ChangesMembers))
}

/// Returns what the step did not measure because of the benchmark's settings, such as nodes without a connection.
pub(super) fn not_checked(benchmark: &Benchmark, recording: &Recording) -> Vec<String> {
    let gaps = recording.nodes.iter().filter_map(|node| {
        let name = &node.name;
        if node.connections == 0 {
            return Some(format!("{name}, because there are fewer connections than nodes"));
        }
        let shortfall = shortfall(&recording.nodes, node, Period::After, SHARE_AT_SATURATION_MIN)?;
        may_lose_members(benchmark).then(|| format!("{name} after the faults, when it {shortfall}"))
    });
    let in_flight = benchmark.connections * benchmark.pipeline;
    let queues = (benchmark.spike.is_some() && in_flight < Spike::DEFAULT_CONNECTIONS)
        .then(|| format!("the server's own queues, because at most {in_flight} requests of the spike reached it at once"));
    gaps.chain(queues).collect()
}

/// Describes how few operations `node` answered in `period`, if that is below `floor` of its fair share. After a
/// fault, counting starts when the node's connections are free of requests from the fault.
fn shortfall(nodes: &[NodeShare], node: &NodeShare, period: Period, floor: f64) -> Option<String> {
    let excluded = if period == Period::After { node.answered_while_held } else { [0; 2] };
    let answered = node.answered[period as usize] - excluded[0];
    let all = nodes.iter().map(|it| it.answered[period as usize]).sum::<u64>() - excluded[1];
    let connections: u32 = nodes.iter().map(|it| it.connections).sum();
    let share = all as f64 * f64::from(node.connections) / f64::from(connections);
    (share >= OPERATIONS_MIN && (answered as f64) < share * floor)
        .then(|| format!("answered {answered} of {all} operations instead of about {share:.0}"))
}
