//! One step of a benchmark: when its operations are due, and what became of them.
//!
//! ```text
//! start ── warm-up ──┬──── measured ────┬── what is still due or in flight ends
//! ```
//!
//! Every operation that was due in the measured time is counted once: answered, failed or shed. The step waits for the
//! last of them, because leaving out the slowest would flatter the percentiles. [`run::clients::arrivals`] says why
//! latencies count from when an operation was due. A read without its record has not done its work, and fails.

use std::ops::Range;
use std::time::Duration;

use plan::suite::Rate;
use results::Latencies;
use results::bench::{Interval, NodeShare, Outcome, Period, Recording, Slot, reports_no_reply};
use run::clients::arrivals::ArrivalTimes;
use rustix::time::{ClockId, clock_gettime};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::time::Instant;
use workloads::bench::{BenchProtocol, Kind, Operations, Response};

use super::BenchSession;
use super::connection::{InFlight, OperationSource};
use super::delays::GeneratorDelays;
use super::faults::FaultEvent;
use super::periods::Periods;
use super::queue_growth::QueueGrowth;
use super::stalls::{Lane, Stalls};
use crate::definition::{Benchmark, Intervals};

/// A step has intervals of about a second, but no more than so many.
const INTERVALS_MAX: u64 = 60;
/// A node is unreachable if it answers nothing for so long, while each node could have answered so many operations.
const SILENCE_MAX: Duration = Duration::from_secs(2);
const SILENT_OPERATIONS_MAX: u64 = 10;
const REPORT_EVERY: Duration = Duration::from_secs(10);

pub(super) struct Measurement<'s> {
    session: &'s BenchSession,
    operations: &'s mut Operations,
    start: Instant,
    measured: Range<Instant>,
    /// The times of an open loop, and when its next operation is due.
    schedule: Option<(ArrivalTimes, Instant)>,
    interval: Duration,
    cpu_time_at_start: Duration,
    next_report: Instant,
    recording: Recording,
    pub(super) stalls: Stalls,
    /// When each node last answered, and how many operations all had answered by then.
    last_answers: Vec<(Instant, u64)>,
    queue: QueueGrowth,
    delays: GeneratorDelays,
    periods: Option<Periods>,
}

impl<'s> Measurement<'s> {
    /// Begins a step at this rate, or as a closed loop.
    pub(super) fn begin(
        session: &'s BenchSession,
        operations: &'s mut Operations,
        rate: Option<u32>,
        nodes: Vec<NodeShare>,
        faults: Option<UnboundedReceiver<FaultEvent>>,
    ) -> Measurement<'s> {
        let Benchmark { warm_up, duration, arrivals, spike, .. } = session.benchmark;
        let count = duration.as_secs().clamp(1, INTERVALS_MAX) as u32;
        let (interval, first) = (duration / count, session.origin.elapsed() + warm_up);
        let intervals = (0..count).map(|at| Interval {
            span: first + interval * at..first + interval * (at + 1),
            latencies: vec![Latencies::default(); Kind::SUPPORTED.len()],
        });
        let (kinds, intervals) = (Kind::names(), intervals.collect());
        let random =
            (arrivals == Intervals::Poisson).then(|| session.seed.stream("bench/arrivals"));
        let over_time = |rate: u32| {
            spike.map_or(Rate::Constant(rate.into()), |it| it.rate_schedule(rate, warm_up))
        };
        let start = Instant::now();
        let measured = start + warm_up..start + warm_up + duration;
        let with_periods = rate.filter(|_| session.benchmark.has_periods());
        Measurement {
            session,
            operations,
            start,
            measured: measured.clone(),
            schedule: rate
                .map(|it| (ArrivalTimes { rate: over_time(it), part: 1.0, random }, start)),
            interval,
            cpu_time_at_start: thread_cpu_time(),
            next_report: start + REPORT_EVERY,
            stalls: Stalls::new(start),
            last_answers: vec![(start + warm_up, 0); nodes.len()],
            queue: QueueGrowth::new(duration),
            delays: GeneratorDelays::new(start, measured, session.benchmark.timeout),
            periods: with_periods.map(|rate| Periods::new(session, rate, start + warm_up, faults)),
            recording: Recording {
                asked_per_second: rate,
                spike_operations: spike
                    .zip(rate)
                    .map_or(0.0, |(spike, rate)| spike.extra_operations(rate)),
                duration,
                kinds,
                has_succeeded: vec![None; Kind::SUPPORTED.len()],
                intervals,
                nodes,
                ..Recording::default()
            },
        }
    }

    /// Notes how busy the generator was, when the last operation has ended.
    pub(super) fn stop(&mut self) {
        let busy = thread_cpu_time().saturating_sub(self.cpu_time_at_start);
        let in_spike = self.periods.as_ref().map_or(0.0, Periods::generator_busy);
        self.recording.generator_busy = busy.div_duration_f64(self.start.elapsed()).max(in_spike);
    }

    /// Returns the recording. Operations that still wait for an estimate get a lower bound.
    pub(super) fn finish(mut self, now: Instant) -> Recording {
        self.recording.generator_delay = self.delays.total;
        self.recording.estimates = self.stalls.finish(now);
        self.follow_periods(now);
        // A closed loop has no queue.
        if self.schedule.is_some() {
            self.recording.queue_growth = self.queue.mean();
        }
        Recording { timeline: self.periods.map(|it| it.timeline), ..self.recording }
    }

    fn follow_periods(&mut self, now: Instant) {
        let estimated = self.stalls.take_estimated();
        let Some(periods) = &mut self.periods else { return };
        periods.catch_up(now);
        for (due, estimate) in estimated {
            periods.record(due, estimate, now);
        }
    }

    #[inline]
    fn add_to_period(&mut self, due: Instant, outcome: Outcome, now: Instant) -> Period {
        self.periods.as_mut().map_or(Period::Before, |it| it.record(due, outcome, now))
    }

    /// Returns the index of the interval in which an operation was due, or `None` for the warm-up.
    #[inline]
    fn interval_of(&self, due: Instant) -> Option<usize> {
        let since = due.checked_duration_since(self.measured.start)?;
        let index = since.div_duration_f64(self.interval) as usize;
        Some(index.min(self.recording.intervals.len() - 1))
    }

    #[inline]
    fn note_effect(&mut self, flight: InFlight, has_effect: bool) {
        *self.recording.has_succeeded[flight.operation.kind as usize].get_or_insert(false) |=
            has_effect;
    }

    /// Notes that a request of `period` has freed a connection to `node`.
    #[inline]
    fn note_release(&mut self, node: usize, period: Period) {
        if period == Period::During && !self.session.benchmark.suite.faults.is_empty() {
            let nodes = &mut self.recording.nodes;
            let after = |it: &NodeShare| it.answered[Period::After as usize];
            nodes[node].answered_while_held = [after(&nodes[node]), nodes.iter().map(after).sum()];
        }
    }

    fn count_failure(&mut self, flight: InFlight, error: &str, now: Instant) {
        self.operations.complete(flight.operation, false);
        self.note_effect(flight, false);
        if flight.due >= self.measured.start {
            let period = self.add_to_period(flight.due, Outcome::Unsuccessful, now);
            self.note_release(flight.node, period);
            self.recording.troubles.failed += 1;
            self.recording.troubles.first_error.get_or_insert_with(|| error.to_owned());
        }
    }

    /// Takes the next time of an open loop, if it is at least `overdue` ago.
    fn pop_due(&mut self, now: Instant, overdue: Duration) -> Option<Instant> {
        let due = self.next_due().filter(|due| *due + overdue <= now)?;
        let (times, next) = self.schedule.as_mut()?;
        *next = self.start + times.after(due - self.start);
        Some(due)
    }

    fn shed(&mut self, now: Instant) {
        while let Some(due) = self.pop_due(now, self.session.benchmark.timeout) {
            if let Some(interval) = self.interval_of(due) {
                self.add_to_period(due, Outcome::Unsuccessful, now);
                self.recording.troubles.shed += 1;
                self.stalls.add(None, Slot::new(interval, None), due);
            }
        }
    }
}

impl OperationSource for Measurement<'_> {
    fn take(&mut self, node: usize, now: Instant, free_since: Instant) -> Option<InFlight> {
        let due = if self.schedule.is_some() {
            self.shed(now);
            self.pop_due(now, Duration::ZERO)?
        } else {
            (now < self.measured.end).then_some(now)?
        };
        let is_late =
            self.delays.note_action(due.max(free_since), now) && self.measured.contains(&due);
        self.recording.troubles.late += u64::from(is_late);
        let mut operation = self.operations.draw();
        if matches!(self.session.benchmark.protocol, BenchProtocol::Siblings(_)) {
            // Every write already reads first, so a read-modify-write needs no read of its own.
            operation = operation.rest().unwrap_or(operation);
        }
        Some(InFlight { operation, node, due, sent: now })
    }

    fn complete(&mut self, flight: InFlight, response: Response, now: Instant) {
        if let Response::Failed(error) = &response {
            if reports_no_reply(error) {
                return self.abandon(flight, error, now);
            }
            self.stalls.note_answer(Lane::of(flight), now);
            return self.count_failure(flight, error, now);
        }
        self.stalls.note_answer(Lane::of(flight), now);
        if response == Response::Missing {
            self.recording.troubles.missing += u64::from(flight.due >= self.measured.start);
            return self.count_failure(flight, "a record was not found", now);
        }
        self.operations.complete(flight.operation, true);
        self.note_effect(flight, response == Response::Done);
        self.recording.completed += u64::from(self.measured.contains(&now));
        let Some(interval) = self.interval_of(flight.due) else { return };
        self.last_answers[flight.node] = (now, self.recording.completed);
        let latency = now - flight.due;
        let period = self.add_to_period(flight.due, Outcome::Answered(latency), now);
        self.note_release(flight.node, period);
        self.queue.record(flight.operation.kind, flight.due - self.measured.start, latency);
        let Recording { nodes, intervals, service_times, undelayed, .. } = &mut self.recording;
        let delay = self.delays.since(flight.due, now);
        undelayed[period as usize].record(latency.saturating_sub(delay).as_nanos() as u64);
        nodes[flight.node].answered[period as usize] += 1;
        intervals[interval].latencies[flight.operation.kind as usize]
            .record(latency.as_nanos() as u64);
        service_times.record((now - flight.sent).as_nanos() as u64);
    }

    fn abandon(&mut self, flight: InFlight, error: &str, now: Instant) {
        self.count_failure(flight, error, now);
        if let Some(interval) = self.interval_of(flight.due) {
            let slot = Slot::new(interval, Some(flight.operation.kind as usize));
            self.stalls.add(Some(Lane::of(flight)), slot, flight.due);
        }
    }

    fn note_unreachable(&mut self, node: usize, now: Instant) {
        let is_undisturbed = self.periods.as_ref().is_none_or(|it| !it.timeline.has_faults());
        self.recording.nodes[node].was_unreachable |=
            is_undisturbed && self.measured.contains(&now);
    }

    fn tick(&mut self, now: Instant) {
        self.delays.note_tick(now);
        self.shed(now);
        self.follow_periods(now);
        let expected = SILENT_OPERATIONS_MAX * self.last_answers.len() as u64;
        for node in 0..self.last_answers.len() {
            let (time, completed) = self.last_answers[node];
            let is_silent =
                now > time + SILENCE_MAX && self.recording.completed > completed + expected;
            if is_silent && self.recording.nodes[node].connections > 0 {
                self.note_unreachable(node, now);
            }
        }
        if now >= self.next_report {
            self.next_report = now + REPORT_EVERY;
            let (answered, left) = (self.recording.completed, (self.measured.end - now).as_secs());
            (self.session.report)(&format!(
                "        {answered} operations answered, {left} s to go"
            ));
        }
    }

    fn next_due(&self) -> Option<Instant> {
        self.schedule.as_ref().map(|(_, due)| *due).filter(|due| *due < self.measured.end)
    }

    fn is_over(&self, now: Instant) -> bool {
        now >= self.measured.end && self.next_due().is_none()
    }
}

/// Returns how long this thread has used a CPU.
pub(super) fn thread_cpu_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}
