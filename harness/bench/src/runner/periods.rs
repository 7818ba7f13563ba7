//! Splits a running benchmark into *periods*: before, during and after each fault or *spike* (a short rise in the
//! request rate). Each operation is counted in the period in which it was scheduled.

use std::time::Duration;

use results::bench::{Outcome, Period, Timeline};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::time::Instant;

use super::BenchSession;
use super::faults::FaultEvent;
use super::step::thread_cpu_time;
use crate::definition::Spike;

pub(super) struct PeriodTracker {
    /// The end of the warm-up, from which the times in `timeline` count.
    start: Instant,
    pub(super) timeline: Timeline,
    events: Option<UnboundedReceiver<FaultEvent>>,
    spike: SpikeState,
    show_progress: fn(&str),
}

#[derive(Clone, Copy)]
enum SpikeState {
    Pending(Spike),
    /// Holds the CPU time that the load generator had used when the spike began.
    Active(Spike, Duration),
    /// Holds the load generator's CPU utilization during the spike, from 0 to 1. `Over(0.0)` also means "no spike".
    Over(f64),
}

impl PeriodTracker {
    pub(super) fn new(
        session: &BenchSession,
        rate: u32,
        start: Instant,
        events: Option<UnboundedReceiver<FaultEvent>>,
    ) -> PeriodTracker {
        PeriodTracker {
            start,
            timeline: Timeline::new(session.benchmark.duration, rate),
            events,
            spike: session.benchmark.spike.map_or(SpikeState::Over(0.0), SpikeState::Pending),
            show_progress: session.show_progress,
        }
    }

    /// Adds an operation and returns its period. `due` is its scheduled time, which must be after the warm-up.
    pub(super) fn record(&mut self, due: Instant, outcome: Outcome, now: Instant) -> Period {
        self.apply_events(now);
        self.timeline.record(due - self.start, outcome)
    }

    pub(super) fn apply_events(&mut self, now: Instant) {
        while let Some(event) = self.events.as_mut().and_then(|events| events.try_recv().ok()) {
            match event {
                FaultEvent::Start => {}
                FaultEvent::Begin { number, name, at } => {
                    self.update_spike(at);
                    self.timeline.begin(number, name, at - self.start);
                }
                FaultEvent::End { number, at } => {
                    self.update_spike(at);
                    self.timeline.end(number, at - self.start);
                }
            }
        }
        self.update_spike(now);
    }

    fn update_spike(&mut self, now: Instant) {
        if let SpikeState::Pending(spike) = self.spike
            && now >= self.start + spike.span().start
        {
            let name = format!("spike to {}/s", spike.rate);
            (self.show_progress)(&format!("        {name}"));
            self.timeline.begin(Timeline::SPIKE, name, spike.span().start);
            self.spike = SpikeState::Active(spike, thread_cpu_time());
        }
        if let SpikeState::Active(spike, cpu_time_at_start) = self.spike
            && now >= self.start + spike.span().end
        {
            let span = spike.span();
            self.timeline.end(Timeline::SPIKE, span.end);
            let cpu_time = thread_cpu_time().saturating_sub(cpu_time_at_start);
            self.spike =
                SpikeState::Over(cpu_time.div_duration_f64(span.end.saturating_sub(span.start)));
        }
    }

    pub(super) fn generator_utilization_in_spike(&self) -> f64 {
        if let SpikeState::Over(utilization) = self.spike { utilization } else { 0.0 }
    }
}
