//! Runs steps in simulated time, against nodes whose delays and stalls are known.

mod verdicts;

use std::cell::Cell;
use std::ops::Range;
use std::time::Duration;

use checker::Ruling;
use plan::seed::Seed;
use results::Percentiles;
use results::bench::{NodeShare, Period, Recording, Step};
use tokio::time::Instant;
use workloads::bench::{Kind, Operations, Response};

use super::BenchSession;
use super::connection::{InFlight, OperationSource};
use super::faults::FaultEvent;
use super::stalls::StallProbes;
use super::step::Measurement;
use crate::definition::{Benchmark, Options, Threshold};

/// One second of warm-up, and ten that are measured.
const FILE: &str =
    "{ suite: s, cluster: { nodes: 1, target: redis }, bench: { rates: [1000], duration: 10s } }";
const MS: Duration = Duration::from_millis(1);
const NODES: usize = 2;
const CONNECTIONS: usize = 64;

/// Maps a request and the millisecond of its sending to the millisecond of its reply.
type ReplyTime<'r> = &'r dyn Fn(InFlight, u32) -> u32;

struct Simulation<'r> {
    start: Instant,
    now_ms: u32,
    timeout: Duration,
    conditions: Conditions<'r>,
}

/// What happens in a step. Times are in milliseconds.
#[derive(Clone)]
struct Conditions<'r> {
    seed: u64,
    fault_ms: Option<Range<u32>>,
    reply_time: ReplyTime<'r>,
    /// Whether a reply at this time is an error.
    fails: &'r dyn Fn(u32) -> bool,
    /// Whether the generator gets no CPU at this time.
    is_stopped: &'r dyn Fn(u32) -> bool,
}

impl Conditions<'_> {
    const PERFECT: Conditions<'static> = Conditions {
        seed: 1,
        fault_ms: None,
        reply_time: &|_, sent_ms| sent_ms + 1,
        fails: &|_| false,
        is_stopped: &|_| false,
    };
}

impl Simulation<'_> {
    fn now(&self) -> Instant {
        self.start + MS * self.now_ms
    }

    fn drive(&mut self, source: &mut dyn OperationSource) {
        let mut connections: [Option<(InFlight, u32)>; CONNECTIONS] = [None; CONNECTIONS];
        while !source.is_over(self.now()) || connections.iter().any(Option::is_some) {
            let Conditions { reply_time, fails, is_stopped, .. } = self.conditions;
            while is_stopped(self.now_ms) {
                self.now_ms += 1;
            }
            let now = self.now();
            // The connections take turns to be first.
            let first = self.now_ms as usize % CONNECTIONS;
            for index in (first..CONNECTIONS).chain(0..first) {
                let connection = &mut connections[index];
                if let Some((in_flight, _)) = connection.take_if(|it| it.1 <= self.now_ms) {
                    let response = if fails(self.now_ms) {
                        Response::Failed("ERR".into())
                    } else {
                        Response::Done
                    };
                    source.complete(in_flight, response, now);
                } else if let Some((in_flight, _)) =
                    connection.take_if(|it| now - it.0.sent_at > self.timeout)
                {
                    source.abandon(in_flight, "no reply", now);
                }
                if connection.is_none() {
                    let in_flight = source.next_operation(index % NODES, now, now);
                    *connection = in_flight.map(|it| (it, reply_time(it, self.now_ms)));
                }
            }
            source.tick(now);
            self.now_ms += 1;
        }
    }
}

/// Measures a step at 1,000 operations per second. *Requires* a paused clock.
fn measure(reply_time: ReplyTime<'_>) -> Recording {
    measure_file(FILE, None, reply_time).0
}

/// Measures the step of `file`, with a fault in these milliseconds. Also returns the ruling.
fn measure_file(
    file: &str,
    fault_ms: Option<Range<u32>>,
    reply_time: ReplyTime<'_>,
) -> (Recording, Ruling) {
    measure_under(file, Conditions { fault_ms, reply_time, ..Conditions::PERFECT })
}

fn session(file: &str, seed: u64) -> BenchSession {
    BenchSession {
        benchmark: Benchmark::parse("file", file, &Options::default()).unwrap(),
        skip_load: true,
        seed: Seed(seed),
        latency_log_start: Instant::now(),
        show_progress: |_| {},
        finished_steps: std::sync::mpsc::channel().0,
    }
}

fn measure_under(file: &str, conditions: Conditions<'_>) -> (Recording, Ruling) {
    let fault_ms = conditions.fault_ms.clone();
    let session = session(file, conditions.seed);
    let Benchmark { mix, distribution, records, .. } = session.benchmark;
    let mut operations = Operations::new(mix, distribution, records, session.seed.stream("test"));
    operations.assume_loaded();
    let mut simulation = Simulation {
        start: session.latency_log_start,
        now_ms: 0,
        timeout: session.benchmark.timeout,
        conditions,
    };
    let (sender, events) = tokio::sync::mpsc::unbounded_channel();
    if let Some(fault_ms) = fault_ms {
        let [begin, end] =
            [fault_ms.start, fault_ms.end].map(|it| session.latency_log_start + MS * it);
        sender.send(FaultEvent::Begin { number: 1, name: "pause".to_owned(), at: begin }).unwrap();
        sender.send(FaultEvent::End { number: 1, at: end }).unwrap();
    }
    let mut node = NodeShare::default();
    node.connections = (CONNECTIONS / NODES) as u32;
    let rate = session.benchmark.rates[0].rate();
    let mut measurement =
        Measurement::begin(&session, &mut operations, rate, vec![node; NODES], Some(events));
    simulation.drive(&mut measurement);
    let deadline = simulation.now() + session.probing_limit();
    simulation.drive(&mut StallProbes::new(&mut measurement.stalls, deadline));
    let steps = [measurement.finish(simulation.now())];
    let ruling = session.conclude(&steps, None).ruling(&session.benchmark.suite.waive);
    let [recording] = steps;
    (recording, ruling)
}

fn file_with(bench: &str, more: &str) -> String {
    format!(
        "{{ suite: s, cluster: {{ nodes: 1, target: redis }}, bench: {{ rates: [1000], {bench} }}, {more} }}"
    )
}

/// Returns a server that takes its requests in turn, and needs `cost_us` for one that arrives at a given millisecond.
fn queue(cost_us: impl Fn(u32) -> u32) -> impl Fn(InFlight, u32) -> u32 {
    let free_us = Cell::new(0);
    move |_, sent_ms| {
        free_us.set(free_us.get().max(sent_ms * 1000) + cost_us(sent_ms));
        free_us.get().div_ceil(1000)
    }
}

fn reply_after(stall_ms: Range<u32>, sent_ms: u32) -> u32 {
    if stall_ms.contains(&sent_ms) { stall_ms.end } else { sent_ms + 1 }
}

/// Asserts p50, p99, p99.9 and the maximum of all 10,000 operations, within 1 %.
#[track_caller]
fn assert_percentiles(found: &Percentiles, expected_ms: [u64; 4]) {
    assert_eq!(found.count, 10_000);
    for (us, ms) in [found.p50, found.p99, found.p999, found.max].into_iter().zip(expected_ms) {
        assert!(us.unwrap().abs_diff(ms * 1000) <= ms * 10, "{ms} ms is not in {found:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn percentiles_match_a_known_distribution_of_delays() {
    // A Pareto distribution: the delay at quantile q is 10 ms / sqrt(1 - q). The multiplication shuffles the ranks.
    let recording = measure(&|_, sent_ms| {
        let tail = f64::from(sent_ms * 6181 % 10_000).max(1.0) / 1e4;
        sent_ms + (10.0 / tail.sqrt()).round() as u32
    });
    let step = Step::of(&recording);
    assert_percentiles(&step.latency_us, [14, 100, 316, 1000]);
    assert_eq!(step.estimated, None);
}

#[tokio::test(start_paused = true)]
async fn a_stall_has_its_full_length_within_a_step_and_across_both_of_its_ends() {
    for (stall_ms, expected_ms) in [
        (1500..10_500, [4000, 8900, 8990, 9000]),
        // Operations of the warm-up are not counted, so the first one waits from 1 s.
        (200..10_500, [4500, 9400, 9490, 9500]),
        (3000..20_000, [12_000, 16_900, 16_990, 17_000]),
    ] {
        let recording = measure(&|_, sent_ms| reply_after(stall_ms.clone(), sent_ms));
        let estimated = Step::of(&recording).estimated.unwrap();
        assert_percentiles(&estimated.latency_us, expected_ms);
        assert_eq!(estimated.lower_bounds, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn the_answers_of_another_node_do_not_end_a_stall() {
    let recording = measure(&|request, sent_ms| match request.node {
        0 => reply_after(2000..18_000, sent_ms),
        _ => sent_ms + 1,
    });
    let estimated = Step::of(&recording).estimated.unwrap();
    assert_eq!((estimated.count, estimated.lower_bounds), (recording.troubles.failed, 0));
    assert_eq!(estimated.latency_us.max.unwrap() / 100_000, 160, "{estimated:?}");
}

#[tokio::test(start_paused = true)]
async fn answered_reads_do_not_end_a_stall_of_writes() {
    for end_ms in [10_000, 18_000] {
        let recording = measure(&|request, sent_ms| match request.operation.kind {
            Kind::Read => sent_ms + 1,
            _ => reply_after(2000..end_ms, sent_ms),
        });
        let estimated = Step::of(&recording).estimated.unwrap();
        let max_ms = estimated.latency_us.max.unwrap() / 1000;
        assert!(max_ms.abs_diff(u64::from(end_ms) - 2000) < 100, "{estimated:?}");
        assert_eq!(estimated.lower_bounds, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_that_never_answers_again_leaves_lower_bounds_that_meet_no_threshold() {
    let recording = measure(&|_, sent_ms| reply_after(9000..u32::MAX, sent_ms));
    let estimated = Step::of(&recording).estimated.unwrap();
    assert_eq!((estimated.count, estimated.lower_bounds), (2000, 2000));
    assert!(estimated.latency_us.max > Some(14_000_000), "{estimated:?}");
    let is_met =
        |limit: &str| limit.parse::<Threshold>().unwrap().check(&recording).unwrap().is_met;
    assert_eq!(["p50=2ms", "p99=1h"].map(is_met), [true, false]);
}

#[tokio::test(start_paused = true)]
async fn throughput_is_the_rate_at_which_the_operations_that_were_due_succeed() {
    let rate = |reply_time: ReplyTime<'_>| {
        let step = Step::of(
            &measure_file(&file_with("duration: 10s, timeout: 1m", ""), None, reply_time).0,
        );
        ((step.ok_per_second / 10.0).round() * 10.0, step.saturated)
    };
    assert_eq!(rate(&|_, sent_ms| sent_ms + 50), (1000.0, false), "slow, but it keeps up");
    assert_eq!(
        rate(&|_, sent_ms| reply_after(0..3000, sent_ms)),
        (1000.0, false),
        "a stall in the warm-up"
    );
    assert_eq!(
        rate(&|_, sent_ms| reply_after(10_500..11_500, sent_ms)),
        (1000.0, false),
        "a stall at the end"
    );
    assert_eq!(rate(&queue(|_| 1250)), (800.0, true), "every operation is answered, ever later");
}

#[tokio::test(start_paused = true)]
async fn a_pause_has_the_calculated_percentiles_in_its_period_and_none_in_the_others() {
    let faults = "faults: [pause: { at: 9s, lasting: 2s }]";
    for timeout in ["10s", "500ms"] {
        let file = file_with(&format!("timeout: {timeout}"), faults);
        let (recording, _) = measure_file(&file, Some(10_000..12_000), &|_, sent_ms| {
            reply_after(10_000..12_000, sent_ms)
        });
        let step = Step::of(&recording);
        let [before, during, after] = Period::ALL.map(|it| &step.periods[it as usize]);
        assert_eq!([before.due, during.due, after.due], [9000, 2000, 9000]);
        assert_eq!(before.latency_us.max.unwrap() / 1000, 1);
        let found = [during.latency_us.p50, during.latency_us.p90, during.latency_us.p99];
        for (us, ms) in found.into_iter().zip([1000, 1800, 1980]) {
            assert!(us.unwrap().abs_diff(ms * 1000) <= ms * 20, "{timeout}: {during:?}");
        }
        let pause = &step.disturbances[0];
        assert!(pause.recovered && pause.recovery_ms <= Some(100) && !step.saturated, "{step:?}");
    }
}
