//! Tests of the gate on drawn rounds: how often it is wrong, and what keeps it from passing.

use checker::Reason::{
    FailedBaseline, FailedOperations, LateGenerator, OtherLoad, OtherMachine, TooFewOperations,
    UnderusedNode,
};
use checker::Ruling;
use checker::Verdict::{self, Invalid, Unknown, Valid};
use rand::SeedableRng as _;
use rand::rngs::ChaCha8Rng;
use results::bench::{Bench, Troubles};

use super::super::tests::normal;
use super::*;

const TRIALS: usize = 400;

/// Returns a round at 100/s whose latencies are `us`.
fn round(us: f64) -> BenchRound {
    static RECORDED: std::sync::LazyLock<Bench> = std::sync::LazyLock::new(|| {
        serde_json::from_str(include_str!("../../../../tests/compat/bench-format-1/bench.json"))
            .unwrap()
    });
    let mut bench =
        Bench { ruling: Ruling::of(false, [], &[]), checks: Vec::new(), ..RECORDED.clone() };
    let step = &mut bench.steps[0];
    step.due = 1000;
    step.troubles = Troubles::default();
    step.generator_busy = 0.1;
    step.generator_delayed = 0.0;
    step.undelayed_us = None;
    step.latency_us.p50 = Some(us as u64);
    step.latency_us.p99 = Some(us as u64);
    BenchRound { directory: "round".into(), bench, failed_gate: None }
}

fn judge(rounds: &GateRounds<'_>, tolerance: &str, waivers: &[Waiver]) -> Gate {
    rounds.evaluate(&[tolerance.parse().unwrap()], waivers, rounds.candidate[0].bench.run.clone())
}

/// Draws alternating rounds on a machine whose speed drifts by 10 %, with this `noise` in each. Returns the result of a
/// gate of 10 % for a candidate that is `slower` times as slow.
fn trial(
    random: &mut ChaCha8Rng,
    count: usize,
    noise: f64,
    slower: f64,
) -> (Verdict, Vec<GateMetric>) {
    let (baseline, candidate): (Vec<_>, Vec<_>) = (0..count)
        .map(|_| {
            let machine = 1e4 * (0.1 * normal(random)).exp();
            [1.0, slower]
                .map(|factor| round(machine * factor * (noise * normal(random)).exp()))
                .into()
        })
        .unzip();
    let gate = judge(
        &GateRounds { baseline: &baseline, candidate: &candidate, are_paired: true },
        "p99=10%",
        &[],
    );
    (gate.ruling.verdict(), gate.metrics)
}

/// Returns the percentage of gates with five rounds that pass, and that fail.
fn percentages(noise: f64, slower: f64) -> [usize; 2] {
    let mut random = ChaCha8Rng::seed_from_u64(1);
    let verdicts = (0..TRIALS).map(|_| trial(&mut random, 5, noise, slower).0).collect_vec();
    [Valid, Invalid]
        .map(|verdict| verdicts.iter().filter(|it| **it == verdict).count() * 100 / TRIALS)
}

#[test]
fn noise_makes_the_gate_unknown_and_hardly_ever_wrong() {
    let mut rows = vec!["noise  change  passes  fails".to_owned()];
    for noise in [0.02, 0.05, 0.2] {
        for slower in [1.0, 1.1, 1.3] {
            let [passes, fails] = percentages(noise, slower);
            assert!(
                (slower < 1.1 || passes <= 4) && (slower > 1.1 || fails <= 4),
                "{noise}, {slower}: {passes}, {fails}"
            );
            rows.push(format!(
                "{:3.0} %  {:4.0} %  {passes:4} %  {fails:3} %",
                noise * 100.0,
                (slower - 1.0) * 100.0
            ));
        }
    }
    insta::assert_snapshot!(rows.join("\n"));
}

#[test]
fn the_estimated_rounds_mostly_decide() {
    let mut random = ChaCha8Rng::seed_from_u64(2);
    let estimates =
        (0..100).filter_map(|_| trial(&mut random, 5, 0.08, 1.0).1[0].rounds_needed).collect_vec();
    let median = estimates.iter().sorted().nth(estimates.len() / 2).copied().unwrap();
    let decided = (0..100).filter(|_| trial(&mut random, median, 0.08, 1.0).0 == Valid).count();
    assert!(
        estimates.len() > 40 && median < 40 && decided >= 75,
        "{median} rounds decide {decided} of 100"
    );
}

type Edit = fn(&mut BenchRound);

const SAME: Edit = |_| {};
const SLOWER: Edit = |it| it.bench.steps[0].latency_us.p50 = Some(2000);

/// Gates three stored rounds of about 1 ms against three new ones, after the edits of each side. Returns the verdict,
/// and the reasons that are not `waived`.
fn gate(edits: [Edit; 2], waived: &[Reason]) -> (Verdict, Vec<Reason>) {
    let [baseline, candidate] = edits.map(|edit| {
        let mut rounds = [1000.0, 1010.0, 1005.0].map(round);
        rounds.iter_mut().for_each(edit);
        rounds
    });
    let waivers = waived.iter().map(|it| format!("{it}=a test").parse().unwrap()).collect_vec();
    let Gate { ruling, .. } = judge(
        &GateRounds { baseline: &baseline, candidate: &candidate, are_paired: false },
        "10%",
        &waivers,
    );
    assert!(
        waived.iter().all(|reason| ruling.waived.iter().any(|it| it.gap.reason == *reason)),
        "{ruling:?}"
    );
    (ruling.verdict(), ruling.undecided.iter().map(|it| it.reason).dedup().collect())
}

fn crash(round: &mut BenchRound) {
    round.bench.ruling = Ruling::of(true, [], &[]);
    round.bench.checks.push(Check::failed("Node n1 exited.".to_owned()));
}

#[test]
fn a_baseline_that_is_not_comparable_decides_nothing_unless_that_is_waived() {
    assert_eq!(
        [SAME, SLOWER].map(|it| gate([SAME, it], &[])),
        [(Valid, vec![]), (Invalid, vec![])]
    );
    let baselines: [(Edit, Reason); 6] = [
        (|it| drop(it.bench.run.configuration.insert("spike".into(), "9/s".into())), OtherLoad),
        (|it| it.bench.machine = Some("another".to_owned()), OtherMachine),
        (|it| it.bench.run.network_mode = "relays (loopback)".to_owned(), OtherMachine),
        (crash, FailedBaseline),
        (|it| it.failed_gate = Some("the gate failed".to_owned()), FailedBaseline),
        (|it| it.bench.steps[0].generator_busy = 1.0, LateGenerator),
    ];
    for (baseline, reason) in baselines {
        for (candidate, verdict) in [(SAME, Valid), (SLOWER, Invalid)] {
            assert_eq!(gate([baseline, candidate], &[]), (Unknown, vec![reason]));
            assert_eq!(gate([baseline, candidate], &[reason]), (verdict, vec![]), "{reason}");
        }
    }
    assert_eq!(
        gate([|it| it.bench.steps[0].asked_per_second = Some(7), SAME], &[]),
        (Unknown, vec![OtherLoad])
    );
}

#[test]
fn equal_latencies_pass_only_if_the_rounds_did_their_work() {
    let underused: Edit =
        |it| it.bench.ruling = Ruling::of(false, [UnderusedNode.because("n1 idled").into()], &[]);
    for sides in [[underused, SAME], [SAME, underused]] {
        assert_eq!(gate(sides, &[]), (Unknown, vec![UnderusedNode]));
        assert_eq!(gate(sides, &[UnderusedNode]), (Valid, vec![]));
    }
    let of_new = |edit| gate([SAME, edit], &[]);
    assert_eq!(of_new(crash), (Invalid, vec![]));
    assert_eq!(
        of_new(|it| it.bench.steps[0].latency_us.p99 = None),
        (Unknown, vec![TooFewOperations])
    );
    assert_eq!(of_new(|it| it.bench.steps[0].generator_busy = 1.0), (Unknown, vec![LateGenerator]));
    assert_eq!(
        of_new(|it| it.bench.steps[0].troubles.failed = 5),
        (Unknown, vec![FailedOperations])
    );
    assert_eq!(of_new(|it| it.bench.steps[0].troubles.failed = 30), (Invalid, vec![]));
}

#[test]
fn the_delays_of_the_generator_neither_hide_a_regression_nor_cause_one() {
    let delayed: Edit = |it| {
        let step = &mut it.bench.steps[0];
        step.undelayed_us = Some(step.latency_us);
        step.latency_us.p50 = Some(3000);
    };
    assert_eq!(gate([delayed, SLOWER], &[]), (Unknown, vec![LateGenerator]));
    assert_eq!(gate([SAME, delayed], &[]), (Unknown, vec![LateGenerator]));
    assert_eq!(gate([SAME, delayed], &[LateGenerator]), (Invalid, vec![]));
    let slower_anyway: Edit = |it| {
        SLOWER(it);
        let step = &mut it.bench.steps[0];
        step.undelayed_us = Some(step.latency_us);
        step.latency_us.p50 = Some(3000);
    };
    assert_eq!(gate([SAME, slower_anyway], &[]), (Invalid, vec![]));
}

#[test]
fn throughput_is_worse_when_it_falls() {
    let is_within = |value: f64| {
        Metric::Throughput.is_within(Ratio { value, low: value - 0.02, high: value + 0.02 }, 10.0)
    };
    assert_eq!([0.8, 0.9, 0.95, 2.0].map(is_within), [Some(false), None, Some(true), Some(true)]);
}
