//! Extracts the metrics that `schism compare` compares from a run or a benchmark: throughput, success rate and latency.

use std::collections::BTreeMap;
use std::fmt;

use checker::notes::Phase;
use results::bench::Step;
use results::{Counts, Percentile, Quantiles, Summary, WorkloadSummary};

/// The operation that reads each replica after the workload has stopped. It is not part of the load.
const FINAL_READ: &str = "read-replica";
/// Replaces a count of zero, because metrics are compared by their logarithms.
const COUNT_FLOOR: f64 = 0.5;

/// The name of a metric, such as the p99 of `register.read`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ComparedMetric {
    /// What was measured: a workload (`register`), one of its operations (`register.read`), or a benchmark's step.
    pub subject: String,
    /// How the subject's operations are summarized.
    pub statistic: Statistic,
}

/// The statistics that are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Statistic {
    /// Successful operations per second, over the time for which the clients ran.
    Throughput,
    /// The percentage of operations that ended `ok`. Scheduled operations that were never sent count as failed.
    SuccessRate,
    /// Median latency in microseconds.
    Median,
    /// 99th percentile of the latency in microseconds.
    P99,
}

impl Statistic {
    pub(crate) fn is_latency(self) -> bool {
        matches!(self, Statistic::Median | Statistic::P99)
    }
}

impl fmt::Display for Statistic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Statistic::Throughput => "ok/s",
            Statistic::SuccessRate => "ok",
            Statistic::Median => "p50",
            Statistic::P99 => "p99",
        })
    }
}

/// Whether metrics include the time for which the load generator itself was behind its schedule.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum GeneratorDelay {
    Included,
    Removed,
}

/// Returns the metrics of a test run. Percentiles for which it has too few operations are left out.
pub(super) fn run_metrics(
    summary: &Summary,
    delays: GeneratorDelay,
) -> BTreeMap<ComparedMetric, f64> {
    let mut metrics = BTreeMap::new();
    let seconds = working_seconds(summary);
    for (workload, results) in &summary.workloads {
        let operation_kinds = || results.functions.iter().filter(|(name, _)| *name != FINAL_READ);
        let mut counts = Counts::default();
        operation_kinds().for_each(|(_, stats)| counts += stats.operations);
        // If the workload sends on a schedule, `load.due` operations were scheduled and `load.sent` of them were sent.
        let attempted =
            (counts.total() + results.load.map_or(0, |load| load.due - load.sent)).max(1);
        let ok = (counts.ok as f64).max(COUNT_FLOOR);
        let mut add = |subject: &str, statistic, value: f64| {
            metrics.insert(ComparedMetric { subject: subject.to_owned(), statistic }, value);
        };
        add(workload, Statistic::Throughput, ok / seconds);
        add(workload, Statistic::SuccessRate, ok * 100.0 / attempted as f64);
        // Latency counts from the scheduled send, so it includes the load generator's delays. Service time counts from
        // the actual send. To remove the delays, use the service time if over 1 % of the operations were sent late.
        let uses_service_time = delays == GeneratorDelay::Removed
            && results.load.is_some_and(|load| load.late * 100 > load.due);
        for (name, stats) in operation_kinds() {
            let latency = stats.service_us.filter(|_| uses_service_time).or(stats.latency_us);
            for (statistic, value) in percentiles(latency) {
                add(&format!("{workload}.{name}"), statistic, value as f64);
            }
        }
    }
    metrics
}

/// Returns a benchmark's highest sustained rate, and the metrics of each step (a period at one request rate).
pub(super) fn bench_metrics(
    steps: &[Step],
    delays: GeneratorDelay,
) -> BTreeMap<ComparedMetric, f64> {
    let throughput = |step: &Step| match delays {
        GeneratorDelay::Included => step.throughput().max(COUNT_FLOOR),
        GeneratorDelay::Removed => step.undelayed_throughput(step.throughput()).max(COUNT_FLOOR),
    };
    let mut metrics = BTreeMap::new();
    let mut add =
        |subject, statistic, value| metrics.insert(ComparedMetric { subject, statistic }, value);
    // If the server kept up in every step, the highest rate is only the requested one, so it is not reported.
    if !steps.iter().all(Step::is_sustained) {
        let highest = Step::sustained(steps).map(throughput).fold(COUNT_FLOOR, f64::max);
        add("highest sustained".to_owned(), Statistic::Throughput, highest);
    }
    let latencies = [(Statistic::Median, Percentile::P50), (Statistic::P99, Percentile::P99)];
    for step in steps {
        add(step.name(), Statistic::Throughput, throughput(step));
        let success_rate =
            (step.latency_us.count as f64).max(COUNT_FLOOR) * 100.0 / step.due.max(1) as f64;
        add(step.name(), Statistic::SuccessRate, success_rate);
        for (kind, latency) in &step.operations {
            for (statistic, percentile) in latencies {
                let Some(micros) = latency.at(percentile) else { continue };
                let kept_fraction = match delays {
                    GeneratorDelay::Included => 1.0,
                    GeneratorDelay::Removed => step.undelayed_share(percentile),
                };
                add(format!("{} {kind}", step.name()), statistic, micros as f64 * kept_fraction);
            }
        }
    }
    metrics
}

/// Whether the workload sent operations on a schedule, so that latencies count from the scheduled time.
pub(crate) fn is_open_loop(workload: &WorkloadSummary) -> bool {
    workload.functions.values().any(|function| function.service_us.is_some())
}

fn percentiles(latency: Option<Quantiles>) -> Vec<(Statistic, u64)> {
    let Some(latency) = latency else { return Vec::new() };
    let percentiles = [
        (Statistic::Median, latency.p50, Percentile::P50),
        (Statistic::P99, latency.p99, Percentile::P99),
    ];
    let known = percentiles.into_iter().filter(|(.., p)| latency.count >= p.samples_needed());
    known.map(|(statistic, value, _)| (statistic, value.max(1))).collect()
}

/// Returns how long the workload ran: from the first phase until the clients stop, which begins the phase `quiesce`.
fn working_seconds(summary: &Summary) -> f64 {
    let begin = summary.phases.first().map_or(0, |phase| phase.begin_ms);
    let quiesce = summary.phases.iter().find(|phase| phase.name == Phase::QUIESCE);
    let end = quiesce.map_or(summary.duration_ms, |phase| phase.begin_ms);
    end.saturating_sub(begin).max(1) as f64 / 1e3
}
