//! Drives the rule against model servers, in simulated time.
//!
//! `SCHISM_TEST_SEEDS` sets the number of seeds, and `SCHISM_SEED` repeats one. The model leaves out
//! connections, timeouts and the lanes of a round, which have tests of their own.

mod cases;
mod draw;
mod isolation;
mod outages;
mod requests;
mod run;
mod server;

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};

use checker::Verdict;

use self::draw::{Defect, Draw};
use self::run::Scenario;
use self::server::Update;

const FAILURES_MAX: usize = 10;

fn seeds() -> Vec<u64> {
    let number = |name| std::env::var(name).ok().map(|it| it.parse::<u64>().expect("a number"));
    match (number("SCHISM_SEED"), number("SCHISM_TEST_SEEDS")) {
        (Some(seed), _) => vec![seed],
        (_, Some(count)) => (0..count).collect(),
        _ => test_size::sample(0..2_500).collect(),
    }
}

/// Goes on after a failure, so that a long run shows more than its first one.
fn for_each_seed(mut test: impl FnMut(u64)) {
    let fails = |seed: &u64| catch_unwind(AssertUnwindSafe(|| test(*seed))).is_err();
    let failed: Vec<_> = seeds().into_iter().filter(fails).take(FAILURES_MAX).collect();
    assert!(failed.is_empty(), "these seeds failed: {failed:?}");
}

/// Runs `scenario`, and returns its verdict if that is one of `allowed`.
fn expect(scenario: &Scenario, allowed: &[Verdict], what: &str) -> Verdict {
    let outcome = scenario.run();
    assert!(
        allowed.contains(&outcome.verdict()),
        "{what} is {}\n{}\n{scenario:?}\nrepeat with: SCHISM_SEED={} cargo test --lib final_reads::simulation",
        outcome.verdict(),
        outcome.describe(),
        scenario.seed,
    );
    outcome.verdict()
}

#[test]
fn a_correct_server_that_meets_its_deadlines_is_valid() {
    for_each_seed(|seed| {
        expect(&Draw::new(seed).scenario(seed), &[Verdict::Valid], "a correct server");
    });
}

#[test]
fn a_lasting_defect_is_never_valid() {
    let mut planted = BTreeSet::new();
    for_each_seed(|seed| {
        let mut draw = Draw::new(seed);
        let mut scenario = draw.scenario(seed);
        let defect = draw.plant(&mut scenario);
        // What could not be observed is unknown. Every other defect must be named.
        let unobserved = if defect == Defect::Down { Verdict::Unknown } else { Verdict::Invalid };
        expect(&scenario, &[Verdict::Invalid, unobserved], &format!("{defect:?}"));
        planted.insert(defect);
    });
    assert!(seeds().len() < 1_000 || planted.len() == 7, "only {planted:?} were planted");
}

#[test]
fn neither_local_reads_nor_an_unseen_indeterminate_write_clear_a_violation() {
    for_each_seed(|seed| {
        let mut draw = Draw::new(seed);
        let mut scenario = draw.scenario(seed);
        scenario.server.has_local_reads = false;
        let defect = draw.plant(&mut scenario);
        if scenario.run().verdict() != Verdict::Invalid {
            return;
        }
        let mut changed = scenario.clone();
        changed.server.has_local_reads = true;
        expect(&changed, &[Verdict::Invalid], &format!("{defect:?} with local reads"));
        changed.server.has_local_reads = seed % 2 == 0;
        let unseen = scenario.server.updates.iter().map(|it| Update {
            value: it.value + 1_000,
            is_delete: false,
            is_acknowledged: false,
            arrivals: vec![None; it.arrivals.len()],
            ..*it
        });
        changed.server.updates.extend(unseen);
        expect(&changed, &[Verdict::Invalid], &format!("{defect:?} with indeterminate writes"));
    });
}

#[test]
fn an_interrupted_run_accuses_no_correct_server() {
    for_each_seed(|seed| {
        let mut scenario = Draw::new(seed).scenario(seed);
        scenario.interruption = Some(seed * 7 % server::QUIESCE);
        expect(&scenario, &[Verdict::Valid, Verdict::Unknown], "an interrupted run");
    });
}
