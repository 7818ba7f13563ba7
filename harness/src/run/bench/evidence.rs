//! What Passed needs besides the thresholds: operations succeeded, every node got its share, and a spike overloaded the
//! server. Whatever is missing makes the verdict unknown. A node that a spike has put out of service fails.
//!
//! Operations go to whichever connection is free, so a dead or slow node leaves few traces in the percentiles.

use checker::Verdict;
use results::bench::{Check, NodeShare, Period, Recording, Step};

use crate::plan::bench::{Benchmark, Spike, Threshold};
use crate::plan::fault::{AnyFault as _, Tag};

/// A node must answer this part of its share at a rate that the cluster sustains, and else the second.
const SHARE_MIN: f64 = 0.5;
const SHARE_AT_SATURATION_MIN: f64 = 0.1;
/// The period after a spike includes the recovery, in which shares may be uneven.
const SHARE_AFTER_SPIKE_MIN: f64 = 0.25;
/// A smaller share of operations is left to chance, because connections take turns.
const OPERATIONS_MIN: f64 = 10.0;

/// Returns a check for each thing that a step lacks.
pub(super) fn missing_evidence(benchmark: &Benchmark, recording: &Recording) -> Vec<Check> {
    let step = Step::of(recording);
    let check = |verdict, gap| Check { verdict, summary: format!("At {}: {gap}.", step.name()) };
    let mut gaps = Vec::new();
    let mut checks = Vec::new();
    if recording.service_times.count() == 0 {
        gaps.push("no operation was answered".to_owned());
    }
    let thresholds = &benchmark.thresholds;
    let missing = step.troubles.missing;
    if missing * 100 > step.due
        && !thresholds.is_empty()
        && !thresholds.iter().any(Threshold::limits_errors)
    {
        gaps.push(format!(
            "{missing} reads found no record; a limit for `errors` would accept that"
        ));
    }
    let is_paced = step.asked_per_second.is_some() && !step.saturated;
    let least = if is_paced { SHARE_MIN } else { SHARE_AT_SATURATION_MIN };
    let nodes = &recording.nodes;
    for node in nodes.iter().filter(|_| nodes.len() > 1) {
        let name = &node.name;
        if node.was_unreachable {
            gaps.push(format!(
                "{name} took no requests for a while, so the figures are those of the other nodes"
            ));
        } else if let Some(shortfall) = shortfall(nodes, node, Period::Before, least) {
            gaps.push(format!(
                "{name} {shortfall}, so the figures hide it; if it is only slow, add connections"
            ));
        } else if benchmark.suite.faults.is_empty() {
            let shortfall = shortfall(nodes, node, Period::After, SHARE_AFTER_SPIKE_MIN);
            checks.extend(shortfall.map(|it| {
                check(Verdict::Invalid, format!("{name} has not recovered from the spike: it {it}"))
            }));
        } else if !may_lose_members(benchmark) {
            let shortfall = shortfall(nodes, node, Period::After, SHARE_AT_SATURATION_MIN);
            gaps.extend(
                shortfall
                    .map(|it| format!("after the faults, {name} {it}, so the figures hide it")),
            );
        }
    }
    for spike in step.disturbances.iter().filter(|it| it.is_spike) {
        if step.is_generator_busy() {
            gaps.push(
                "the spike overloaded the generator; lower its rate, or raise `pipeline`"
                    .to_owned(),
            );
        } else if !spike.saturated {
            gaps.push(
                "the server kept up with the spike, so no overload was tested; raise its rate"
                    .to_owned(),
            );
        }
    }
    checks.extend(gaps.into_iter().map(|gap| check(Verdict::Unknown, gap)));
    checks
}

fn may_lose_members(benchmark: &Benchmark) -> bool {
    benchmark.suite.faults.iter().any(|it| it.has(Tag::ChangesMembers))
}

/// Returns what the figures of a step do not cover, although that may be intended.
pub(super) fn not_checked(benchmark: &Benchmark, recording: &Recording) -> Vec<String> {
    let gaps = recording.nodes.iter().filter_map(|node| {
        let name = &node.name;
        if node.connections == 0 {
            return Some(format!("{name}, because there are fewer connections than nodes"));
        }
        let shortfall = shortfall(&recording.nodes, node, Period::After, SHARE_AT_SATURATION_MIN)?;
        may_lose_members(benchmark).then(|| format!("{name} after the faults, when it {shortfall}"))
    });
    let is_limited =
        benchmark.has_periods() || benchmark.thresholds.iter().any(Threshold::limits_errors);
    let failures = (recording.troubles.failed * 100 > recording.due() && !is_limited).then(|| {
        format!("over 1% of the operations at {}, which failed", Step::of(recording).name())
    });
    let in_flight = benchmark.connections * benchmark.pipeline;
    let queues = (benchmark.spike.is_some() && in_flight < Spike::CONNECTIONS)
        .then(|| format!("the server's own queues, because at most {in_flight} requests of the spike reached it at once"));
    gaps.chain(failures).chain(queues).collect()
}

/// Describes what `node` has answered in a period, if that is below the `least` part of its share.
fn shortfall(nodes: &[NodeShare], node: &NodeShare, period: Period, least: f64) -> Option<String> {
    let answered = node.answered[period as usize];
    let all: u64 = nodes.iter().map(|it| it.answered[period as usize]).sum();
    let connections: u32 = nodes.iter().map(|it| it.connections).sum();
    let share = all as f64 * f64::from(node.connections) / f64::from(connections);
    (share >= OPERATIONS_MIN && (answered as f64) < share * least)
        .then(|| format!("answered {answered} of {all} operations instead of about {share:.0}"))
}
