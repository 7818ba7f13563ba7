//! Tests of comparisons on drawn runs: how often chance is taken for a difference, and how often a difference is found.

use checker::{Reason, Verdict};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;

const ROUNDS: usize = 10;
const TRIALS: usize = 400;

/// Returns a number that is distributed normally.
pub(super) fn normal(random: &mut ChaCha8Rng) -> f64 {
    (0..12).map(|_| random.random::<f64>()).sum::<f64>() - 6.0
}

/// Draws runs of two sides that alternated on a machine whose speed drifts by 10 %, with 3 % of noise in each figure.
/// The second side is `slower` times as slow.
fn turns(random: &mut ChaCha8Rng, slower: f64) -> [ComparisonSide; 2] {
    let mut sides = [ComparisonSide::default(), ComparisonSide::default()];
    for _ in 0..ROUNDS {
        let machine = (0.1 * normal(random)).exp();
        for (side, factor) in sides.iter_mut().zip([1.0, slower]) {
            let mut value = |factor: f64| 100.0 * factor * (0.03 * normal(random)).exp();
            let of = |name: &str, quantity| ComparedMetric {
                subject: name.to_owned(),
                statistic: quantity,
            };
            let metrics = [
                (of("r", Statistic::Throughput), value(1.0 / (machine * factor))),
                (of("r.read", Statistic::Median), value(machine * factor)),
                (of("r.read", Statistic::P99), value(machine * factor)),
                (of("r.write", Statistic::Median), value(machine * factor)),
                (of("r.write", Statistic::P99), value(machine * factor)),
            ];
            side.runs.push(ComparedRun { metrics: metrics.into(), ..ComparedRun::default() });
        }
    }
    sides
}

/// Returns the part of drawn comparisons whose result is `change`.
fn share(change: Difference, slower: f64) -> f64 {
    let mut random = ChaCha8Rng::seed_from_u64(1);
    let drawn = (0..TRIALS).filter(|_| {
        let [before, after] = turns(&mut random, slower);
        Comparison::at_significance_level(&before, &after, true, super::SIGNIFICANCE_LEVEL)
            .worst_change()
            == change
    });
    drawn.count() as f64 / TRIALS as f64
}

#[test]
fn equal_sides_differ_in_at_most_one_of_twenty_comparisons() {
    let none = share(Difference::None, 1.0);
    assert!(none >= 0.95, "only {none} without a difference");
}

#[test]
fn a_tenth_slower_is_found_though_the_machine_drifts_as_much() {
    let worse = share(Difference::Worse, 1.1);
    assert!(worse >= 0.95, "only {worse} found");
}

#[test]
fn a_broken_promise_is_worse_only_if_chance_would_hardly_spare_the_other_side() {
    let change = |broken, runs| compare_violations(broken, runs, SIGNIFICANCE_LEVEL);
    assert_eq!(change([0, 10], [10, 10]), Difference::Worse);
    assert_eq!(change([10, 0], [10, 10]), Difference::Better);
    assert_eq!(change([0, 1], [1, 1]), Difference::Unclear);
    assert_eq!(change([1, 5], [10, 10]), Difference::Unclear);
    assert_eq!(change([1, 0], [10, 10]), Difference::None);
    assert_eq!(change([10, 10], [10, 10]), Difference::None);
    assert_eq!(change([4, 5], [10, 10]), Difference::None);
}

#[test]
fn unknown_runs_are_no_evidence_for_a_side() {
    let invalid =
        ComparedRun { violated: ["lost-writes".to_owned()].into(), ..ComparedRun::default() };
    let before = ComparisonSide { runs: vec![invalid; 5] };
    let change = |unknown| {
        let runs = (0..5)
            .map(|run| ComparedRun { is_unknown: run < unknown, ..ComparedRun::default() })
            .collect();
        Comparison::at_significance_level(
            &before,
            &ComparisonSide { runs },
            true,
            super::SIGNIFICANCE_LEVEL,
        )
        .worst_change()
    };
    assert_eq!([0, 2, 3].map(change), [Difference::Better, Difference::None, Difference::None]);
}

/// Returns three runs with this median, and with the second one without the generator's delays.
fn side([measured, undelayed]: [f64; 2]) -> ComparisonSide {
    let median = |us: f64| {
        [(ComparedMetric { subject: "r".to_owned(), statistic: Statistic::Median }, us)].into()
    };
    let run = |factor| ComparedRun {
        metrics: median(measured * factor),
        undelayed_metrics: median(undelayed * factor),
        ..ComparedRun::default()
    };
    ComparisonSide { runs: [1.0, 1.01, 1.02].map(run).into() }
}

/// Returns the verdict, and the reasons that are not `waived`.
fn rule(
    before: &ComparisonSide,
    after: &ComparisonSide,
    waived: Option<Reason>,
) -> (Verdict, Vec<Reason>) {
    let waivers = Vec::from_iter(waived.map(|it| format!("{it}=a test").parse().unwrap()));
    let ruling = Comparison::from_sides(before, after, false).ruling(&waivers);
    (ruling.verdict(), ruling.undecided.iter().map(|it| it.reason).collect())
}

#[test]
fn the_delays_of_the_generator_neither_hide_a_difference_nor_cause_one() {
    let [fast, slow, delayed] = [[100.0; 2], [200.0; 2], [300.0, 100.0]].map(side);
    assert_eq!(rule(&fast, &fast, None), (Verdict::Valid, vec![]));
    assert_eq!(rule(&fast, &side([300.0, 200.0]), None), (Verdict::Invalid, vec![]));
    for (before, after) in [(&delayed, &slow), (&fast, &delayed)] {
        assert_eq!(rule(before, after, None), (Verdict::Unknown, vec![Reason::LateGenerator]));
    }
}

#[test]
fn one_baseline_run_that_failed_or_had_another_load_makes_any_difference_unknown() {
    let mut sides = [[100.0; 2]; 2].map(side);
    sides[0].runs[1].conditions.failure = Some("a run violated lost-writes".to_owned());
    sides[1].runs[1].conditions.load.insert("load".to_owned(), "reads".to_owned());
    for (before, reason) in sides.iter().zip([Reason::FailedBaseline, Reason::OtherLoad]) {
        for (us, verdict) in [(100.0, Verdict::Valid), (200.0, Verdict::Invalid)] {
            assert_eq!(rule(before, &side([us; 2]), None), (Verdict::Unknown, vec![reason]));
            assert_eq!(rule(before, &side([us; 2]), Some(reason)), (verdict, vec![]));
        }
    }
}
