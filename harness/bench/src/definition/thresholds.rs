//! Thresholds such as `p99=20ms`, which decide whether a benchmark passes.
//!
//! A threshold applies to a *step* (the measurement at one request rate), or to one *period* of it: before, during or
//! after a fault or load spike. The load generator *sheds* (drops) an operation if no connection is free in time. A
//! shed or failed operation counts as slower than any limit, or else a server could pass by refusing slow requests.

use std::str::FromStr;
use std::time::Duration;

use checker::{Reason, Undecided};
use plan::words::duration;
use results::Percentile;
use results::bench::{Check, Disturbance, Period, Recording, Sample, Step};

/// The fraction by which throughput may miss its limit, because queueing varies a little even if a server keeps up.
const THROUGHPUT_TOLERANCE: f64 = 0.005;

/// A limit for one metric of a step, or of one of its periods.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Threshold {
    period: Option<Period>,
    limit: Limit,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Limit {
    Latency(Percentile, Duration),
    /// The highest share of failed and shed operations, in percent.
    Errors(f64),
    /// The minimum number of successful operations per second.
    Throughput(u32),
    /// The longest time from the end of a fault or spike until latency is back to normal.
    Recovery(Duration),
}

/// Whether a limit is met (or why that is unknown), and a description of the measured value.
type LimitResult = (Result<bool, Reason>, String);

/// Splits a name such as `during.p99` into its period and its metric.
pub(crate) fn split_period(name: &str) -> (Option<Period>, &str) {
    let split = Period::ALL
        .into_iter()
        .find_map(|period| Some((period, name.strip_prefix(&format!("{period}."))?)));
    split.map_or((None, name), |(period, metric)| (Some(period), metric))
}

impl Threshold {
    /// The default limit for `errors`. It applies only to steps that have neither faults nor a load spike.
    pub(crate) const DEFAULT_ERRORS: Threshold =
        Threshold { period: None, limit: Limit::Errors(1.0) };

    pub(super) fn new(name: &str, text: &str) -> Result<Threshold, String> {
        let (period, metric) = split_period(name);
        let time = || duration(text).map_err(|why| format!("{name}: {why}"));
        let percentile = Percentile::ALL.into_iter().find(|known| known.to_string() == metric);
        let percent = text.strip_suffix('%').map(|number| number.trim().parse());
        let limit = match (metric, percent, text.parse()) {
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

    /// Whether this threshold overrides `other`, because both limit the same metric in the same period.
    pub(super) fn replaces(&self, other: &Threshold) -> bool {
        let is_same = match (self.limit, other.limit) {
            (Limit::Latency(a, _), Limit::Latency(b, _)) => a == b,
            (a, b) => std::mem::discriminant(&a) == std::mem::discriminant(&b),
        };
        is_same && self.period == other.period
    }

    pub(super) fn needs_periods(&self) -> bool {
        self.period.is_some() || matches!(self.limit, Limit::Recovery(_))
    }

    pub(crate) fn limits_errors(&self, period: Period) -> bool {
        matches!(self.limit, Limit::Errors(_)) && self.period.is_none_or(|own| own == period)
    }

    /// Whether it sets a minimum throughput for the whole step, or for the period before the faults.
    pub(crate) fn is_throughput_limit(&self) -> bool {
        matches!(self.limit, Limit::Throughput(_))
            && self.period.is_none_or(|period| period == Period::Before)
    }

    pub(crate) fn is_recovery_limit(&self) -> bool {
        matches!(self.limit, Limit::Recovery(_))
    }

    /// Returns the percentile of a latency limit, and `None` for other limits.
    pub fn percentile(&self) -> Option<Percentile> {
        if let Limit::Latency(percentile, _) = self.limit { Some(percentile) } else { None }
    }

    /// Whether every step must meet this threshold. A throughput limit applies only to the fastest step.
    pub(crate) fn is_for_each_step(self) -> bool {
        !matches!(self.limit, Limit::Throughput(_))
    }

    /// Checks the measurements of one step. If a CPU-starved load generator may explain a miss, the result is unknown.
    pub(crate) fn check(self, recording: &Recording) -> Result<Check, Undecided> {
        let step = Step::of(recording);
        let sample = recording.sample(self.period);
        let (is_met, measured) = match self.limit {
            Limit::Latency(percentile, limit) => latency(&sample, percentile, limit),
            Limit::Errors(limit) => errors(&sample, limit),
            Limit::Throughput(minimum) => throughput(self.rate(recording), minimum),
            Limit::Recovery(limit) => recovery(&step.disturbances, limit),
        };
        let label = step.name() + &self.period.map_or_default(|period| format!(", {period}"));
        match is_met {
            Ok(false) if self.may_be_missed_by_generator(recording, &step) => Reason::LateGenerator
                .unknown(format!(
                    "at {label}: {measured}, but the generator was short of CPU time"
                )),
            Ok(is_met) => Ok(Check { is_met, summary: format!("At {label}: {measured}.") }),
            Err(reason) => reason.unknown(format!("at {label}: {measured}")),
        }
    }

    /// Returns successful operations per second, or `None` for an empty period. The time includes what the server
    /// needed for its backlog. If the generator scheduled fewer operations than requested, we scale the rate up.
    fn rate(self, recording: &Recording) -> Option<f64> {
        let sample = recording.sample(self.period);
        let seconds = (sample.duration + sample.queue_growth).as_secs_f64();
        let rate =
            sample.answered.count() as f64 / seconds / recording.scheduled_share(self.period);
        let is_empty = sample.duration.is_zero()
            || recording.asked_per_second.is_some() && sample.scheduled_count() == 0;
        (!is_empty).then_some(rate)
    }

    fn may_be_missed_by_generator(self, recording: &Recording, step: &Step) -> bool {
        let is_missed = |(is_met, _): LimitResult| is_met == Ok(false);
        let is_busy = step.is_generator_busy();
        let mut sample = recording.undelayed_sample(self.period);
        match self.limit {
            Limit::Latency(percentile, limit) => {
                // Operations also wait for a connection whose reply a busy generator has not read yet.
                if is_busy && self.period.is_none() && step.troubles.late > 0 {
                    sample.answered.clone_from(&recording.service_times);
                }
                !is_missed(latency(&sample, percentile, limit))
            }
            Limit::Errors(limit) => {
                let generator_shed =
                    if is_busy { 1.0 } else { step.generator_delayed } * step.due as f64;
                let generator_shed = step.troubles.shed.min(generator_shed as u64);
                let server_failures = sample.unsuccessful.saturating_sub(generator_shed);
                server_failures as f64 * 100.0 <= limit * sample.scheduled_count() as f64
            }
            Limit::Throughput(minimum) => {
                let rate = self.rate(recording).map(|it| step.undelayed_throughput(it));
                is_busy || !is_missed(throughput(rate, minimum))
            }
            Limit::Recovery(_) => !recording.was_on_schedule(),
        }
    }
}

fn latency(sample: &Sample, percentile: Percentile, limit: Duration) -> LimitResult {
    let (due, needed) = (sample.scheduled_count(), percentile.samples_needed());
    // A small sample can still fail: it may have more slow operations than a full-size sample would allow.
    let sample_size = due.max(needed);
    let rank = due.saturating_sub(sample_size - percentile.rank(sample_size));
    let value = sample.answered.microseconds_at(rank).map(Duration::from_micros);
    let is_met = rank == 0 || value.is_some_and(|value| value <= limit);
    let value = match value {
        _ if is_met && due < needed => {
            let detail = format!("{percentile} needs {needed} operations, and there were {due}");
            return (Err(Reason::TooFewOperations), detail);
        }
        Some(value) if due < needed => format!("at least {value:?}"),
        Some(value) => format!("{value:?}"),
        None => "an operation that failed or exceeded `timeout`".to_owned(),
    };
    (Ok(is_met), format!("{percentile} is {value}; the limit is {limit:?}"))
}

fn errors(sample: &Sample, limit: f64) -> LimitResult {
    let (unsuccessful, due) = (sample.unsuccessful, sample.scheduled_count());
    let is_met = (due > 0).then_some(unsuccessful as f64 * 100.0 <= limit * due as f64);
    let measured =
        format!("{unsuccessful} of {due} operations failed or were shed; the limit is {limit}%");
    (is_met.ok_or(Reason::TooFewOperations), measured)
}

fn throughput(rate: Option<f64>, minimum: u32) -> LimitResult {
    let Some(rate) = rate else {
        let detail = "the period is empty, so it has no throughput";
        return (Err(Reason::TooFewOperations), detail.to_owned());
    };
    let is_met = rate >= f64::from(minimum) * (1.0 - THROUGHPUT_TOLERANCE);
    (Ok(is_met), format!("throughput is {rate:.0}/s; the minimum is {minimum}/s, within 0.5%"))
}

/// Checks the slowest recovery among the faults and spikes (`disturbances`) against `limit`.
fn recovery(disturbances: &[Disturbance], limit: Duration) -> LimitResult {
    let is_met = |it: &Disturbance| match it.recovery_ms {
        Some(ms) if Duration::from_millis(ms) > limit => Some(false),
        _ => it.recovered.then_some(true),
    };
    let severity =
        |it: &&Disturbance| (is_met(it) == Some(false), is_met(it).is_none(), it.recovery_ms);
    let Some(worst) = disturbances.iter().max_by_key(severity) else {
        let detail = "no fault began, so there is no recovery";
        return (Err(Reason::RecoveryNotMeasured), detail.to_owned());
    };
    let name = &worst.name;
    let measured = match (worst.recovery_ms.map(|ms| ms as f64 / 1e3), is_met(worst)) {
        (None, _) => "recovery needs at least 100 operations before the first fault or spike, at a rate that the server sustains".to_owned(),
        (_, None) => format!("too little time follows “{name}” to see latency back to normal"),
        (Some(time), _) if worst.recovered => format!("latency was back to normal {time}s after “{name}”; the limit is {limit:?}"),
        (Some(time), _) => format!("latency was still not back to normal {time}s after “{name}”; the limit is {limit:?}"),
    };
    (is_met(worst).ok_or(Reason::RecoveryNotMeasured), measured)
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

    use Reason::{LateGenerator, TooFewOperations};
    use results::Latencies;
    use results::bench::{Interval, Troubles};

    use super::*;

    fn is_met(threshold: &str, recording: &Recording) -> Result<bool, Reason> {
        let checked = threshold.parse::<Threshold>().unwrap().check(recording);
        checked.map(|it| it.is_met).map_err(|it| it.reason)
    }

    fn latencies(fast: usize, slow: usize) -> Latencies {
        repeat_n(1_000_000, fast).chain(repeat_n(50_000_000, slow)).collect()
    }

    /// Returns a second with so many operations of 1 ms, of 50 ms, and without an answer.
    fn second([fast, slow, shed]: [usize; 3]) -> Recording {
        let all = latencies(fast, slow);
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
    fn a_limit_that_only_the_generator_has_missed_is_unknown() {
        let with_delayed = |threshold, delayed: usize| {
            let mut recording = second([900, 100, 0]);
            recording.undelayed[0] = latencies(900 + delayed, 100 - delayed);
            recording.generator_delay = Duration::from_millis(delayed as u64);
            is_met(threshold, &recording)
        };
        for threshold in ["p99=20ms", "throughput=1100"] {
            assert_eq!(
                [0, 50, 95].map(|it| with_delayed(threshold, it)),
                [Ok(false), Ok(false), Err(LateGenerator)]
            );
        }
    }

    #[test]
    fn a_delayed_generator_excuses_shed_operations_but_no_failed_ones() {
        let mut recording =
            Recording { generator_delay: Duration::from_millis(200), ..second([90, 0, 10]) };
        assert_eq!(is_met("errors=1%", &recording), Err(LateGenerator));
        recording.troubles = Troubles { failed: 10, ..Troubles::default() };
        assert_eq!(is_met("errors=1%", &recording), Ok(false));
    }

    #[test]
    fn an_operation_without_an_answer_is_slower_than_any_limit() {
        assert_eq!(is_met("p99=20ms", &second([990, 5, 5])), Ok(true));
        assert_eq!(is_met("p99=20ms", &second([989, 5, 6])), Ok(false));
        assert_eq!(is_met("p99=1h", &second([989, 0, 11])), Ok(false));
        assert_eq!(is_met("max=1h", &second([999, 0, 1])), Ok(false));
    }

    #[test]
    fn too_few_samples_meet_no_limit_but_can_miss_one() {
        assert_eq!(is_met("p99=20ms", &second([999, 0, 0])), Err(TooFewOperations));
        assert_eq!(is_met("p99=20ms", &second([90, 10, 0])), Err(TooFewOperations));
        assert_eq!(is_met("p99=20ms", &second([89, 11, 0])), Ok(false));
        assert_eq!(is_met("max=20ms", &second([0; 3])), Err(TooFewOperations));
    }

    #[test]
    fn errors_and_throughput_are_met_up_to_their_limits() {
        assert_eq!(
            [1, 2].map(|shed| is_met("errors=1%", &second([99, 0, shed]))),
            [Ok(true), Ok(false)]
        );
        assert_eq!(
            [100, 99].map(|ok| is_met("throughput=100", &second([ok, 0, 9]))),
            [Ok(true), Ok(false)]
        );
    }

    #[test]
    fn throughput_does_not_depend_on_how_many_operations_chance_has_scheduled() {
        let at_100 = |threshold, counts| {
            is_met(threshold, &Recording { asked_per_second: Some(100), ..second(counts) })
        };
        assert_eq!(at_100("throughput=98", [85, 0, 0]), Ok(true));
        assert_eq!(at_100("throughput=98", [105, 0, 10]), Ok(false));
        assert_eq!(at_100("throughput=105", [115, 0, 0]), Ok(false));
    }
}
