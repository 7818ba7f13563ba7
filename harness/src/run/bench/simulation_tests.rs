//! Runs steps in simulated time, against nodes whose delays and stalls are known.

use std::ops::Range;
use std::time::Duration;

use checker::Verdict;
use results::Percentiles;
use results::bench::{Recording, Step};
use tokio::time::Instant;
use workloads::bench::{Kind, Operations, Response};

use super::Session;
use super::connection::{Demand, InFlight};
use super::stalls::Probing;
use super::step::Measurement;
use crate::plan::bench::{Benchmark, Options, Threshold};
use crate::plan::seed::Seed;

/// One second of warm-up, and ten that are measured.
const FILE: &str = "{ suite: s, cluster: { nodes: 1, target: redis }, bench: { duration: 10s } }";
const TIMEOUT: Duration = Duration::from_secs(2);
const MS: Duration = Duration::from_millis(1);
const NODES: usize = 2;
const CONNECTIONS: usize = 64;

/// Maps a request and the millisecond of its sending to the millisecond of its reply.
type ReplyTime<'r> = &'r dyn Fn(InFlight, u32) -> u32;

struct Simulation<'r> {
    start: Instant,
    now_ms: u32,
    reply_time: ReplyTime<'r>,
}

impl Simulation<'_> {
    fn now(&self) -> Instant {
        self.start + MS * self.now_ms
    }

    fn drive(&mut self, demand: &mut dyn Demand) {
        let mut connections: [Option<(InFlight, u32)>; CONNECTIONS] = [None; CONNECTIONS];
        while !demand.is_over(self.now()) || connections.iter().any(Option::is_some) {
            let now = self.now();
            for (index, connection) in connections.iter_mut().enumerate() {
                if let Some((flight, _)) = connection.take_if(|it| it.1 <= self.now_ms) {
                    demand.complete(flight, Response::Done, now);
                } else if let Some((flight, _)) = connection.take_if(|it| now - it.0.sent > TIMEOUT)
                {
                    demand.abandon(flight, "no reply", now);
                }
                if connection.is_none() {
                    let flight = demand.take(index % NODES, now, now);
                    *connection = flight.map(|it| (it, (self.reply_time)(it, self.now_ms)));
                }
            }
            demand.tick(now);
            self.now_ms += 1;
        }
    }
}

/// Measures a step at 1,000 operations per second. *Requires* a paused clock.
fn measure(reply_time: ReplyTime<'_>) -> Recording {
    let session = Session {
        benchmark: Benchmark::parse("file", FILE, &Options::default()).unwrap(),
        skip_load: true,
        seed: Seed(1),
        origin: Instant::now(),
        report: |_| {},
        steps: std::sync::mpsc::channel().0,
    };
    let Benchmark { mix, distribution, records, .. } = session.benchmark;
    let mut operations = Operations::new(mix, distribution, records, session.seed.stream("test"));
    operations.assume_loaded();
    let mut simulation = Simulation { start: session.origin, now_ms: 0, reply_time };
    let mut measurement = Measurement::begin(&session, &mut operations, Some(1000));
    simulation.drive(&mut measurement);
    let (recording, mut stalls) = measurement.finish();
    let deadline = simulation.now() + session.probing_limit();
    simulation.drive(&mut Probing::new(&mut stalls, deadline));
    Recording { estimates: stalls.finish(simulation.now()), ..recording }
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
    let verdict = |limit: &str| limit.parse::<Threshold>().unwrap().check(&recording).verdict;
    assert_eq!(["p50=2ms", "p99=1h"].map(verdict), [Verdict::Valid, Verdict::Invalid]);
}
