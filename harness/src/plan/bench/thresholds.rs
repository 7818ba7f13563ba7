//! Limits for the figures of a benchmark, which decide its exit code.
//!
//! An operation without an answer counts as slower than any limit. Otherwise a server could meet `p99: 20ms` by
//! refusing every request that would take longer.

use std::str::FromStr;
use std::time::Duration;

use checker::Verdict;
use results::Percentile;
use results::bench::{Check, Recording, Step};

use crate::plan::words::duration;

/// By how much throughput may fall short, because some answers of a step that keeps up come just after its end.
const TOLERANCE: f64 = 0.005;

/// A limit for one figure.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Threshold {
    /// The highest latency at a percentile.
    Latency(Percentile, Duration),
    /// The highest share of failed and shed operations, in percent.
    Errors(f64),
    /// The fewest answered operations a second.
    Throughput(u32),
}

impl Threshold {
    pub(super) fn new(name: &str, limit: &str) -> Result<Threshold, String> {
        if let Some(percentile) = Percentile::ALL.into_iter().find(|it| it.to_string() == name) {
            let limit = duration(limit).map_err(|why| format!("{name}: {why}"))?;
            return Ok(Threshold::Latency(percentile, limit));
        }
        match (name, limit.strip_suffix('%').map(|number| number.trim().parse()), limit.parse()) {
            ("errors", Some(Ok(percent @ 0.0..=100.0)), _) => Ok(Threshold::Errors(percent)),
            ("errors", _, Ok(0)) => Ok(Threshold::Errors(0.0)),
            ("errors", ..) => {
                Err("errors: expected a percentage from 0% to 100%, such as 0.1%".to_owned())
            }
            ("throughput", _, Ok(rate)) => Ok(Threshold::Throughput(rate)),
            ("throughput", ..) => {
                Err("throughput: a rate is a whole number of operations per second".to_owned())
            }
            _ => Err(format!(
                "there is no threshold `{name}`; there are p50, p90, p99, p99.9, max, errors, throughput"
            )),
        }
    }

    /// Whether both limit the same figure.
    pub(super) fn replaces(&self, other: &Threshold) -> bool {
        match (self, other) {
            (Threshold::Latency(one, _), Threshold::Latency(other, _)) => one == other,
            _ => std::mem::discriminant(self) == std::mem::discriminant(other),
        }
    }

    /// Whether every step must meet it. Throughput is asked only of the fastest.
    pub(crate) fn is_for_each_step(self) -> bool {
        !matches!(self, Threshold::Throughput(_))
    }

    /// Compares a step with the limit.
    pub(crate) fn check(self, recording: &Recording) -> Check {
        let step = Step::of(recording);
        let unanswered = step.troubles.failed + step.troubles.shed;
        let (is_met, said) = match self {
            Threshold::Latency(percentile, limit) => latency(recording, percentile, limit),
            Threshold::Errors(limit) => (
                (step.due > 0).then_some(unanswered as f64 * 100.0 <= limit * step.due as f64),
                format!(
                    "{unanswered} of {} operations had no answer; the limit is {limit}%",
                    step.due
                ),
            ),
            Threshold::Throughput(least) => (
                Some(step.ok_per_second >= f64::from(least) * (1.0 - TOLERANCE)),
                format!(
                    "throughput is {:.0}/s; the minimum is {least}/s, within 0.5%",
                    step.ok_per_second
                ),
            ),
        };
        let verdict = is_met
            .map_or(Verdict::Unknown, |it| if it { Verdict::Valid } else { Verdict::Invalid });
        Check { verdict, summary: format!("At {}: {said}.", step.name()) }
    }
}

/// Returns whether the limit is met, unless the samples are too few, and what was measured.
fn latency(
    recording: &Recording,
    percentile: Percentile,
    limit: Duration,
) -> (Option<bool>, String) {
    let (due, needed) = (recording.due(), percentile.samples_needed());
    // So many slow operations that even the fewest samples needed would miss the limit decide it, too.
    let enough = due.max(needed);
    let rank = due.saturating_sub(enough - percentile.rank(enough));
    let value = recording.latencies().microseconds_at(rank).map(Duration::from_micros);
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
        None => "an operation without an answer".to_owned(),
    };
    (Some(is_met), format!("{percentile} is {value}; the limit is {limit:?}"))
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

    /// Returns the verdict on a second with so many operations of 1 ms, of 50 ms, and without an answer.
    fn verdict(threshold: &str, [fast, slow, shed]: [usize; 3]) -> Verdict {
        let all: Latencies = repeat_n(1_000_000, fast).chain(repeat_n(50_000_000, slow)).collect();
        let recording = Recording {
            duration: Duration::from_secs(1),
            completed: all.count(),
            intervals: vec![Interval {
                span: Duration::ZERO..Duration::ZERO,
                latencies: vec![all.clone()],
            }],
            service_times: all,
            troubles: Troubles { shed: shed as u64, ..Troubles::default() },
            ..Recording::default()
        };
        threshold.parse::<Threshold>().unwrap().check(&recording).verdict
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
