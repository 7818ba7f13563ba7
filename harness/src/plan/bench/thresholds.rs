//! Limits for the figures of a benchmark, which decide its exit code.
//!
//! An operation without an answer counts as slower than any limit. Otherwise a server could meet `p99: 20ms` by
//! refusing every request that would take longer.

use std::str::FromStr;
use std::time::Duration;

use checker::Verdict;
use results::Percentile;
use results::bench::{Check, Disturbance, Period, Recording, Sample, Step};

use crate::plan::words::duration;

/// By how much throughput may fall short, because the wait of operations varies a little even if a server keeps up.
const TOLERANCE: f64 = 0.005;
const SHORT_OF_CPU: &str = "but the generator was short of CPU time";

/// A limit for one figure of a step, or of one of its periods.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Threshold {
    period: Option<Period>,
    limit: Limit,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Limit {
    /// The highest latency at a percentile.
    Latency(Percentile, Duration),
    /// The highest share of failed and shed operations, in percent.
    Errors(f64),
    /// The fewest successful operations a second.
    Throughput(u32),
    /// The longest time from the end of a fault or spike until latency is back to normal.
    Recovery(Duration),
}

/// Whether a limit is met, if that is known, and what was measured.
type Outcome = (Option<bool>, String);

/// Splits a name such as `during.p99` into its period and its figure.
pub(crate) fn split_period(name: &str) -> (Option<Period>, &str) {
    let split =
        Period::ALL.into_iter().find_map(|it| Some((it, name.strip_prefix(&format!("{it}."))?)));
    split.map_or((None, name), |(period, figure)| (Some(period), figure))
}

impl Threshold {
    pub(super) fn new(name: &str, text: &str) -> Result<Threshold, String> {
        let (period, figure) = split_period(name);
        let time = || duration(text).map_err(|why| format!("{name}: {why}"));
        let percentile = Percentile::ALL.into_iter().find(|it| it.to_string() == figure);
        let limit = match (
            figure,
            text.strip_suffix('%').map(|number| number.trim().parse()),
            text.parse(),
        ) {
            _ if let Some(percentile) = percentile => Limit::Latency(percentile, time()?),
            ("recovery", ..) if period.is_none() => Limit::Recovery(time()?),
            ("errors", Some(Ok(percent @ 0.0..=100.0)), _) => Limit::Errors(percent),
            ("errors", _, Ok(0)) => Limit::Errors(0.0),
            ("errors", ..) => {
                return Err(format!("{name}: expected a percentage from 0% to 100%, such as 0.1%"));
            }
            ("throughput", _, Ok(rate)) => Limit::Throughput(rate),
            ("throughput", ..) => {
                return Err(format!("{name}: a rate is a whole number of operations per second"));
            }
            _ => {
                return Err(format!(
                    "there is no threshold `{name}`; there are p50, p90, p99, p99.9, max, errors and throughput, also \
                     after `before.`, `during.` or `after.`, and recovery"
                ));
            }
        };
        Ok(Threshold { period, limit })
    }

    pub(super) fn recovery(limit: Duration) -> Threshold {
        Threshold { period: None, limit: Limit::Recovery(limit) }
    }

    /// Whether both limit the same figure.
    pub(super) fn replaces(&self, other: &Threshold) -> bool {
        let is_same = match (self.limit, other.limit) {
            (Limit::Latency(one, _), Limit::Latency(other, _)) => one == other,
            (one, other) => std::mem::discriminant(&one) == std::mem::discriminant(&other),
        };
        is_same && self.period == other.period
    }

    /// Whether it needs faults or a spike.
    pub(super) fn needs_periods(&self) -> bool {
        self.period.is_some() || matches!(self.limit, Limit::Recovery(_))
    }

    pub(crate) fn limits_errors(&self) -> bool {
        matches!(self.limit, Limit::Errors(_))
    }

    /// Whether every step must meet it. Throughput is asked only of the fastest.
    pub(crate) fn is_for_each_step(self) -> bool {
        !matches!(self.limit, Limit::Throughput(_))
    }

    /// Compares a step with the limit.
    pub(crate) fn check(self, recording: &Recording) -> Check {
        let step = Step::of(recording);
        let sample = recording.sample(self.period);
        let (is_met, measured) = match self.limit {
            Limit::Latency(percentile, limit) => match latency(&sample, percentile, limit) {
                (Some(false), measured)
                    if self.period.is_none()
                        && is_late_by_itself(recording, &step, percentile, limit) =>
                {
                    (None, format!("{measured}, {SHORT_OF_CPU}"))
                }
                outcome => outcome,
            },
            Limit::Errors(limit) => errors(&sample, limit),
            Limit::Throughput(least) => match throughput(&sample, least) {
                (Some(false), measured) if step.is_generator_busy() => {
                    (None, format!("{measured}, {SHORT_OF_CPU}"))
                }
                outcome => outcome,
            },
            Limit::Recovery(limit) => recovery(&step.disturbances, limit),
        };
        let verdict = is_met
            .map_or(Verdict::Unknown, |it| if it { Verdict::Valid } else { Verdict::Invalid });
        let period = self.period.map(|it| format!(", {it}")).unwrap_or_default();
        Check { verdict, summary: format!("At {}{period}: {measured}.", step.name()) }
    }
}

fn latency(sample: &Sample, percentile: Percentile, limit: Duration) -> Outcome {
    let (due, needed) = (sample.due(), percentile.samples_needed());
    // So many slow operations that even the fewest samples needed would miss the limit decide it, too.
    let enough = due.max(needed);
    let rank = due.saturating_sub(enough - percentile.rank(enough));
    let value = sample.answered.microseconds_at(rank).map(Duration::from_micros);
    let is_met = rank == 0 || value.is_some_and(|value| value <= limit);
    let value = match value {
        _ if is_met && due < needed => {
            return (
                None,
                format!(
                    "{percentile} needs {needed} operations, and there were {due}; raise `duration`"
                ),
            );
        }
        Some(value) if due < needed => format!("at least {value:?}"),
        Some(value) => format!("{value:?}"),
        None => "an operation that failed or exceeded `timeout`".to_owned(),
    };
    (Some(is_met), format!("{percentile} is {value}; the limit is {limit:?}"))
}

/// Whether a limit may have been missed only because the generator sent operations late.
fn is_late_by_itself(
    recording: &Recording,
    step: &Step,
    percentile: Percentile,
    limit: Duration,
) -> bool {
    let is_within = |us: Option<u64>| us.is_some_and(|it| Duration::from_micros(it) <= limit);
    let rank = percentile.rank(step.due);
    let without_late = rank.saturating_sub(step.troubles.late).max(1);
    step.troubles.late > 0
        && is_within(recording.service_times.microseconds_at(rank))
        && (step.is_generator_busy()
            || is_within(recording.latencies().microseconds_at(without_late)))
}

fn errors(sample: &Sample, limit: f64) -> Outcome {
    let (unsuccessful, due) = (sample.unsuccessful, sample.due());
    let is_met = (due > 0).then_some(unsuccessful as f64 * 100.0 <= limit * due as f64);
    (
        is_met,
        format!("{unsuccessful} of {due} operations failed or were shed; the limit is {limit}%"),
    )
}

fn throughput(sample: &Sample, least: u32) -> Outcome {
    if sample.duration.is_zero() {
        return (None, "the period is empty, so it has no throughput".to_owned());
    }
    let rate =
        sample.answered.count() as f64 / (sample.duration + sample.queue_growth).as_secs_f64();
    let is_met = rate >= f64::from(least) * (1.0 - TOLERANCE);
    (Some(is_met), format!("throughput is {rate:.0}/s; the minimum is {least}/s, within 0.5%"))
}

/// Returns the outcome for the disturbance with the worst recovery.
fn recovery(disturbances: &[Disturbance], limit: Duration) -> Outcome {
    let is_met = |it: &Disturbance| match it.recovery_ms {
        Some(ms) if Duration::from_millis(ms) > limit => Some(false),
        _ => it.recovered.then_some(true),
    };
    let severity =
        |it: &&Disturbance| (is_met(it) == Some(false), is_met(it).is_none(), it.recovery_ms);
    let Some(worst) = disturbances.iter().max_by_key(severity) else {
        return (None, "no fault began, so there is no recovery".to_owned());
    };
    let name = &worst.name;
    let measured = match (worst.recovery_ms.map(|ms| ms as f64 / 1e3), is_met(worst)) {
        (None, _) => "recovery needs at least 100 operations before the first fault or spike, at a rate that the server sustains".to_owned(),
        (_, None) => format!("too little time follows “{name}” to see latency back to normal; raise `duration`, or space the faults"),
        (Some(time), _) if worst.recovered => format!("latency was back to normal {time}s after “{name}”; the limit is {limit:?}"),
        (Some(time), _) => format!("latency was still not back to normal {time}s after “{name}”; the limit is {limit:?}"),
    };
    (is_met(worst), measured)
}

impl FromStr for Threshold {
    type Err = String;

    fn from_str(text: &str) -> Result<Threshold, String> {
        let (name, limit) =
            text.split_once(['=', ':']).ok_or("a threshold is written like p99=20ms")?;
        Threshold::new(name.trim(), limit.trim())
    }
}

#[cfg(test)]
mod tests {
    use std::iter::repeat_n;

    use Verdict::{Invalid, Unknown, Valid};
    use results::Latencies;
    use results::bench::{Interval, Troubles};

    use super::*;

    fn verdict(threshold: &str, counts: [usize; 3]) -> Verdict {
        threshold.parse::<Threshold>().unwrap().check(&second(counts)).verdict
    }

    /// Returns a second with so many operations of 1 ms, of 50 ms, and without an answer.
    fn second([fast, slow, shed]: [usize; 3]) -> Recording {
        let all: Latencies = repeat_n(1_000_000, fast).chain(repeat_n(50_000_000, slow)).collect();
        Recording {
            duration: Duration::from_secs(1),
            completed: all.count(),
            intervals: vec![Interval {
                span: Duration::ZERO..Duration::ZERO,
                latencies: vec![all.clone()],
            }],
            service_times: all,
            troubles: Troubles { shed: shed as u64, ..Troubles::default() },
            ..Recording::default()
        }
    }

    #[test]
    fn a_limit_that_only_late_sending_has_missed_is_unknown() {
        let verdict = |late| {
            let mut recording = second([900, 100, 0]);
            recording.service_times = repeat_n(1_000_000, 1000).collect();
            recording.troubles.late = late;
            "p99=20ms".parse::<Threshold>().unwrap().check(&recording).verdict
        };
        assert_eq!([0, 50, 95].map(verdict), [Invalid, Invalid, Unknown]);
    }

    #[test]
    fn an_operation_without_an_answer_is_slower_than_any_limit() {
        assert_eq!(verdict("p99=20ms", [990, 5, 5]), Valid);
        assert_eq!(verdict("p99=20ms", [989, 5, 6]), Invalid);
        assert_eq!(verdict("p99=1h", [989, 0, 11]), Invalid);
        assert_eq!(verdict("max=1h", [999, 0, 1]), Invalid);
    }

    #[test]
    fn too_few_samples_meet_no_limit_but_can_miss_one() {
        assert_eq!(verdict("p99=20ms", [999, 0, 0]), Unknown);
        assert_eq!(verdict("p99=20ms", [90, 10, 0]), Unknown);
        assert_eq!(verdict("p99=20ms", [89, 11, 0]), Invalid);
        assert_eq!(verdict("max=20ms", [0; 3]), Unknown);
    }

    #[test]
    fn errors_and_throughput_are_met_up_to_their_limits() {
        assert_eq!([1, 2].map(|shed| verdict("errors=1%", [99, 0, shed])), [Valid, Invalid]);
        assert_eq!([100, 99].map(|ok| verdict("throughput=100", [ok, 0, 9])), [Valid, Invalid]);
    }
}
