//! Tests of the gate on drawn rounds: how often it is wrong, and what keeps it from passing.

use checker::Verdict::{Invalid, Unknown, Valid};
use rand::SeedableRng as _;
use rand::rngs::ChaCha8Rng;

use super::super::tests::normal;
use super::*;

const TRIALS: usize = 400;

/// Returns a round at 100/s whose latencies are `us`.
fn round(us: f64) -> Bench {
    static RECORDED: std::sync::LazyLock<Bench> = std::sync::LazyLock::new(|| {
        serde_json::from_str(include_str!("../../../../tests/compat/bench-format-1/bench.json"))
            .unwrap()
    });
    let mut bench = Bench { verdict: Valid, checks: Vec::new(), ..RECORDED.clone() };
    let step = &mut bench.steps[0];
    step.due = 1000;
    step.troubles = results::bench::Troubles::default();
    step.generator_busy = 0.1;
    step.latency_us.p50 = Some(us as u64);
    step.latency_us.p99 = Some(us as u64);
    bench
}

fn judge(rounds: &Rounds<'_>, tolerance: &str) -> (Verdict, Vec<GateMetric>) {
    let (metrics, checks) = rounds.judge(&[tolerance.parse().unwrap()]);
    (Verdict::worst(checks.iter().map(|it| it.verdict)), metrics)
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
    judge(
        &Rounds {
            baseline: &baseline,
            candidate: &candidate,
            are_pairs: true,
            allows_other_machine: false,
        },
        "p99=10%",
    )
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

#[test]
fn equal_latencies_pass_only_if_the_rounds_are_comparable_and_did_their_work() {
    let verdict = |allows_other_machine,
                   change_baseline: fn(&mut Bench),
                   change_candidate: fn(&mut Bench)| {
        let side = |change: fn(&mut Bench)| {
            let mut rounds = [1000.0, 1010.0, 1005.0].map(round);
            rounds.iter_mut().for_each(change);
            rounds
        };
        let [baseline, candidate] = [change_baseline, change_candidate].map(side);
        judge(
            &Rounds {
                baseline: &baseline,
                candidate: &candidate,
                are_pairs: false,
                allows_other_machine,
            },
            "10%",
        )
        .0
    };
    let same: fn(&mut Bench) = |_| {};
    let moved: fn(&mut Bench) = |it| it.machine = Some("another".to_owned());
    let crashed: fn(&mut Bench) = |it| {
        it.verdict = Invalid;
        it.checks.push(Check { verdict: Invalid, summary: "Node n1 exited.".to_owned() });
    };
    assert_eq!(verdict(false, same, same), Valid);
    assert_eq!(
        verdict(false, |it| drop(it.run.configuration.insert("spike".into(), "9/s".into())), same),
        Unknown
    );
    assert_eq!([false, true].map(|allows| verdict(allows, moved, same)), [Unknown, Valid]);
    assert_eq!([verdict(false, crashed, same), verdict(false, same, crashed)], [Unknown, Invalid]);
    assert_eq!(verdict(false, |it| it.steps[0].asked_per_second = Some(7), same), Unknown);
    assert_eq!(
        verdict(false, |it| it.run.configuration = [("load".into(), "other".into())].into(), same),
        Unknown
    );
    assert_eq!(verdict(false, same, |it| it.steps[0].latency_us.p99 = None), Unknown);
    assert_eq!(verdict(false, same, |it| it.steps[0].generator_busy = 1.0), Unknown);
    assert_eq!(verdict(false, same, |it| it.steps[0].troubles.failed = 5), Unknown);
    assert_eq!(verdict(false, same, |it| it.steps[0].troubles.failed = 30), Invalid);
}

#[test]
fn throughput_is_worse_when_it_falls() {
    let verdict = |value: f64| {
        Metric::Throughput.decide(Ratio { value, low: value - 0.02, high: value + 0.02 }, 10.0)
    };
    assert_eq!([0.8, 0.9, 0.95, 2.0].map(verdict), [Invalid, Unknown, Valid, Valid]);
}

#[test]
fn a_round_that_is_too_short_for_its_percentile_is_known_beforehand() {
    let lacks = |tolerance: &str, operations| {
        tolerance.parse::<Tolerance>().unwrap().lack_of_samples(operations).is_some()
    };
    assert!(lacks("10%", 999) && lacks("p99.9=10%", 1000));
    assert!(!lacks("10%", 1000) && !lacks("p50=10%", 999) && !lacks("throughput=10%", 1));
}
