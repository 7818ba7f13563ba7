//! Measures one *step* of a benchmark: a warm-up and then the measured time, at a fixed rate or in a *closed loop*
//! (in which each reply triggers the next request). The results go into a `Recording`.
//!
//! At a fixed rate (an open loop), each operation is *due* at a scheduled time. Its latency counts from then, which
//! avoids coordinated omission. An operation is *shed* (dropped) if no connection becomes free within the timeout. Each
//! operation due in the measured time counts as answered, failed or shed. A read that finds no record has failed. The
//! step waits for the last operation, because omitting the slowest would flatter the percentiles.
//!
//! A step may have faults or a *spike* (a temporary overload). They split it into *periods*: before, during and after.

use std::ops::Range;
use std::time::Duration;

use plan::suite::Rate;
use results::Latencies;
use results::bench::{
    HistogramId, Interval, NodeShare, Outcome, Period, Recording, reports_no_reply,
};
use run::clients::arrivals::ArrivalTimes;
use rustix::time::{ClockId, clock_gettime};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::time::Instant;
use workloads::bench::{BenchProtocol, Kind, Operations, Response};

use super::BenchSession;
use super::connection::{InFlight, OperationSource};
use super::delays::GeneratorDelays;
use super::faults::FaultEvent;
use super::periods::PeriodTracker;
use super::queue_growth::QueueGrowth;
use super::stalls::{Lane, Stalls};
use crate::definition::{ArrivalPattern, Benchmark};

/// The most intervals that the measured time is split into. Each lasts a second or more, and has its own histograms.
const INTERVALS_MAX: u64 = 60;
/// A node counts as unreachable once it has answered nothing for this long, while the other nodes kept answering.
const SILENCE_MAX: Duration = Duration::from_secs(2);
/// A silent node is unreachable only if the cluster meanwhile answered more than this many operations per node.
/// With fewer, the silence may only mean that the rate is low, or that all nodes stalled.
const ANSWERS_DURING_SILENCE_MAX: u64 = 10;
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

pub(super) struct Measurement<'s> {
    session: &'s BenchSession,
    operations: &'s mut Operations,
    start: Instant,
    measured: Range<Instant>,
    /// In an open loop, the source of the arrival times, and when the next operation is due.
    schedule: Option<(ArrivalTimes, Instant)>,
    interval: Duration,
    cpu_time_at_start: Duration,
    next_report: Instant,
    recording: Recording,
    /// Estimates latencies for timed-out and shed operations, from the time at which their node next answers.
    pub(super) stalls: Stalls,
    /// For each node, when it last answered, and how many operations the whole cluster had answered by then.
    last_answers: Vec<(Instant, u64)>,
    queue_growth: QueueGrowth, // Detects a server that falls further and further behind.
    /// Tracks the delays that the load generator itself caused.
    delays: GeneratorDelays,
    periods: Option<PeriodTracker>,
}

impl<'s> Measurement<'s> {
    /// Begins a step at `rate` operations per second, or a closed loop if `None`. A `NodeShare` counts one node's
    /// connections and answers. A `Kind` is a kind of operation, such as a read.
    pub(super) fn begin(
        session: &'s BenchSession,
        operations: &'s mut Operations,
        rate: Option<u32>,
        nodes: Vec<NodeShare>,
        faults: Option<UnboundedReceiver<FaultEvent>>,
    ) -> Measurement<'s> {
        let Benchmark { warm_up, duration, arrivals, spike, .. } = session.benchmark;
        let interval_count = duration.as_secs().clamp(1, INTERVALS_MAX) as u32;
        let interval = duration / interval_count;
        let start_in_log = session.latency_log_start.elapsed() + warm_up;
        let intervals = (0..interval_count).map(|index| Interval {
            span: start_in_log + interval * index..start_in_log + interval * (index + 1),
            latencies: vec![Latencies::default(); Kind::SUPPORTED.len()],
        });
        let (kinds, intervals) = (Kind::names(), intervals.collect());
        // `arrivals` says whether the times between operations are constant or random (Poisson).
        let rng =
            (arrivals == ArrivalPattern::Poisson).then(|| session.seed.stream("bench/arrivals"));
        let rate_schedule_of = |rate: u32| {
            spike.map_or(Rate::Constant(rate.into()), |spike| spike.rate_schedule(rate, warm_up))
        };
        let start = Instant::now();
        let measured = start + warm_up..start + warm_up + duration;
        let tracked = rate.filter(|_| session.benchmark.has_faults_or_spike()); // `None`: the step has no periods.
        let periods = tracked.map(|rate| PeriodTracker::new(session, rate, measured.start, faults));
        let spike_operations = spike.zip(rate).map(|(spike, rate)| spike.extra_operations(rate));
        Measurement {
            session,
            operations,
            start,
            measured: measured.clone(),
            schedule: rate.map(|base| {
                (ArrivalTimes { rate: rate_schedule_of(base), rate_fraction: 1.0, rng }, start)
            }),
            interval,
            cpu_time_at_start: thread_cpu_time(),
            next_report: start + PROGRESS_INTERVAL,
            stalls: Stalls::new(start),
            last_answers: vec![(start + warm_up, 0); nodes.len()],
            queue_growth: QueueGrowth::new(duration),
            delays: GeneratorDelays::new(start, measured, session.benchmark.timeout),
            periods,
            recording: Recording {
                asked_per_second: rate,
                spike_operations: spike_operations.unwrap_or(0.0),
                duration,
                kinds,
                has_succeeded: vec![None; Kind::SUPPORTED.len()], // `None`: no such operation has ended yet.
                intervals,
                nodes,
                ..Recording::default()
            },
        }
    }

    /// Records the load generator's CPU utilization. Called when the last operation has ended.
    pub(super) fn stop(&mut self) {
        let busy = thread_cpu_time().saturating_sub(self.cpu_time_at_start);
        let spike_busy =
            self.periods.as_ref().map_or(0.0, PeriodTracker::generator_utilization_in_spike);
        self.recording.generator_busy = busy.div_duration_f64(self.start.elapsed()).max(spike_busy);
    }

    /// Returns the measurements. Operations whose node has still not answered get their wait so far as their latency.
    pub(super) fn finish(mut self, now: Instant) -> Recording {
        self.recording.generator_delay = self.delays.total;
        self.recording.estimates = self.stalls.finish(now);
        self.update_periods(now);
        // A closed loop has no queue.
        if self.schedule.is_some() {
            self.recording.queue_growth = self.queue_growth.weighted_mean();
        }
        Recording { timeline: self.periods.map(|tracker| tracker.timeline), ..self.recording }
    }

    fn update_periods(&mut self, now: Instant) {
        let estimated = self.stalls.take_estimated();
        let Some(periods) = &mut self.periods else { return };
        periods.apply_events(now);
        for (due, estimate) in estimated {
            periods.record(due, estimate, now);
        }
    }

    #[inline]
    fn add_to_period(&mut self, due: Instant, outcome: Outcome, now: Instant) -> Period {
        self.periods.as_mut().map_or(Period::Before, |tracker| tracker.record(due, outcome, now))
    }

    /// Returns the index of the interval in which an operation was due, or `None` for the warm-up.
    #[inline]
    fn interval_of(&self, due: Instant) -> Option<usize> {
        let since = due.checked_duration_since(self.measured.start)?;
        let index = since.div_duration_f64(self.interval) as usize;
        Some(index.min(self.recording.intervals.len() - 1))
    }

    #[inline]
    fn record_effect(&mut self, in_flight: InFlight, has_effect: bool) {
        *self.recording.has_succeeded[in_flight.operation.kind as usize].get_or_insert(false) |=
            has_effect;
    }

    /// Saves the answer counts when a request from a fault ends. Until then, it blocked a connection to `node`.
    #[inline]
    fn record_connection_freed(&mut self, node: usize, period: Period) {
        if period == Period::During && !self.session.benchmark.suite.faults.is_empty() {
            let nodes = &mut self.recording.nodes;
            let after = |it: &NodeShare| it.answered[Period::After as usize];
            nodes[node].answered_while_held = [after(&nodes[node]), nodes.iter().map(after).sum()];
        }
    }

    fn count_failure(&mut self, in_flight: InFlight, error: &str, now: Instant) {
        self.operations.complete(in_flight.operation, false);
        self.record_effect(in_flight, false);
        if in_flight.scheduled_at >= self.measured.start {
            let period = self.add_to_period(in_flight.scheduled_at, Outcome::Unsuccessful, now);
            self.record_connection_freed(in_flight.node, period);
            self.recording.troubles.failed += 1;
            self.recording.troubles.first_error.get_or_insert_with(|| error.to_owned());
        }
    }

    /// Removes and returns the next scheduled time of an open loop, if that is at least `overdue` in the past.
    fn pop_due(&mut self, now: Instant, overdue: Duration) -> Option<Instant> {
        let due = self.next_due().filter(|due| *due + overdue <= now)?;
        let (times, next) = self.schedule.as_mut()?;
        *next = self.start + times.next_after(due - self.start);
        Some(due)
    }

    fn shed_overdue(&mut self, now: Instant) {
        while let Some(due) = self.pop_due(now, self.session.benchmark.timeout) {
            if let Some(interval) = self.interval_of(due) {
                self.add_to_period(due, Outcome::Unsuccessful, now);
                self.recording.troubles.shed += 1;
                self.stalls.add(None, HistogramId::new(interval, None), due);
            }
        }
    }
}

impl OperationSource for Measurement<'_> {
    fn next_operation(
        &mut self,
        node: usize,
        now: Instant,
        free_since: Instant,
    ) -> Option<InFlight> {
        let due = if self.schedule.is_some() {
            self.shed_overdue(now);
            self.pop_due(now, Duration::ZERO)?
        } else {
            (now < self.measured.end).then_some(now)?
        };
        let is_late =
            self.delays.record_if_late(due.max(free_since), now) && self.measured.contains(&due);
        self.recording.troubles.late += u64::from(is_late);
        let mut operation = self.operations.draw();
        if matches!(self.session.benchmark.protocol, BenchProtocol::Siblings(_)) {
            // Every write already reads first, so a read-modify-write needs no read of its own.
            operation = operation.second_request().unwrap_or(operation);
        }
        Some(InFlight { operation, node, scheduled_at: due, sent_at: now })
    }

    fn complete(&mut self, in_flight: InFlight, response: Response, now: Instant) {
        if let Response::Failed(error) = &response {
            if reports_no_reply(error) {
                return self.abandon(in_flight, error, now);
            }
            self.stalls.record_reply(Lane::for_operation(in_flight), now);
            return self.count_failure(in_flight, error, now);
        }
        self.stalls.record_reply(Lane::for_operation(in_flight), now);
        if response == Response::Missing {
            self.recording.troubles.missing +=
                u64::from(in_flight.scheduled_at >= self.measured.start);
            return self.count_failure(in_flight, "a record was not found", now);
        }
        self.operations.complete(in_flight.operation, true);
        self.record_effect(in_flight, response == Response::Done);
        self.recording.completed += u64::from(self.measured.contains(&now));
        let Some(interval) = self.interval_of(in_flight.scheduled_at) else { return };
        self.last_answers[in_flight.node] = (now, self.recording.completed);
        let latency = now - in_flight.scheduled_at;
        let period = self.add_to_period(in_flight.scheduled_at, Outcome::Answered(latency), now);
        self.record_connection_freed(in_flight.node, period);
        self.queue_growth.record(
            in_flight.operation.kind,
            in_flight.scheduled_at - self.measured.start,
            latency,
        );
        let Recording { nodes, intervals, service_times, undelayed, .. } = &mut self.recording;
        let delay = self.delays.since(in_flight.scheduled_at, now);
        undelayed[period as usize].record(latency.saturating_sub(delay).as_nanos() as u64);
        nodes[in_flight.node].answered[period as usize] += 1;
        intervals[interval].latencies[in_flight.operation.kind as usize]
            .record(latency.as_nanos() as u64);
        service_times.record((now - in_flight.sent_at).as_nanos() as u64);
    }

    fn abandon(&mut self, in_flight: InFlight, error: &str, now: Instant) {
        self.count_failure(in_flight, error, now);
        if let Some(interval) = self.interval_of(in_flight.scheduled_at) {
            let slot = HistogramId::new(interval, Some(in_flight.operation.kind as usize));
            self.stalls.add(Some(Lane::for_operation(in_flight)), slot, in_flight.scheduled_at);
        }
    }

    fn record_unreachable(&mut self, node: usize, now: Instant) {
        let is_undisturbed = self.periods.as_ref().is_none_or(|it| !it.timeline.has_faults());
        self.recording.nodes[node].was_unreachable |=
            is_undisturbed && self.measured.contains(&now);
    }

    fn tick(&mut self, now: Instant) {
        self.delays.record_tick(now);
        self.shed_overdue(now);
        self.update_periods(now);
        let expected = ANSWERS_DURING_SILENCE_MAX * self.last_answers.len() as u64;
        for node in 0..self.last_answers.len() {
            let (time, completed) = self.last_answers[node];
            let is_silent =
                now > time + SILENCE_MAX && self.recording.completed > completed + expected;
            if is_silent && self.recording.nodes[node].connections > 0 {
                self.record_unreachable(node, now);
            }
        }
        if now >= self.next_report {
            self.next_report = now + PROGRESS_INTERVAL;
            let (answered, left) = (self.recording.completed, (self.measured.end - now).as_secs());
            let line = format!("        {answered} operations answered, {left} s to go");
            (self.session.show_progress)(&line);
        }
    }

    fn next_due(&self) -> Option<Instant> {
        self.schedule.as_ref().map(|(_, due)| *due).filter(|due| *due < self.measured.end)
    }

    fn is_over(&self, now: Instant) -> bool {
        now >= self.measured.end && self.next_due().is_none()
    }
}

pub(super) fn thread_cpu_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}
