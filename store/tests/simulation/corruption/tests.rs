//! Runs with corruption violate no property, and those with a flaw do.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::flaw::Flaw;
use crate::journal::Journal;
use crate::plan::Plan;
use crate::run::Run;
use crate::{SEED, find_violation, is_well_alone, number_from_environment};

/// Each policy twice, within and beyond what is tolerable.
const QUICK_SEEDS: Range<u64> = 9..15;
const SLOW_SEEDS: u64 = 300;

#[expect(clippy::print_stderr, reason = "the test runner captures it")]
fn check(seeds: Range<u64>) -> BTreeMap<&'static str, u64> {
    let (mut counts, mut failures) = (BTreeMap::new(), Vec::new());
    for seed in seeds {
        let Run { world, violations } =
            Run::of(Plan::with_corruption(seed, None), Journal::default());
        if let Some(violation) = violations.first() {
            eprintln!("seed {seed}: {violation}");
            failures.push(seed);
        }
        for (what, count) in world.corruption.counts {
            *counts.entry(what).or_default() += count;
        }
    }
    eprintln!("{counts:?}");
    let repeat = format!("{SEED}=N cargo test --test simulation corruption_runs");
    assert!(failures.is_empty(), "seeds {failures:?} violate a property; to repeat one: {repeat}");
    counts
}

#[test]
fn corruption_runs_violate_no_property() {
    match number_from_environment(SEED) {
        Some(seed) => is_well_alone(Plan::with_corruption(seed, None)),
        None => assert!(check(QUICK_SEEDS)["lost range"] >= 3),
    }
}

#[test]
#[ignore = "slow tier"]
fn further_runs_with_corruption_violate_no_property() {
    let runs = number_from_environment("SCHISM_TEST_SEEDS").unwrap_or(0).max(SLOW_SEEDS);
    let first = number_from_environment(SEED).unwrap_or(0);
    let counts = check(first..first + runs);
    let files = ["table", "log", "MANIFEST", "identity"];
    let repairs = ["lost range", "lost hint", "corrupt tail", "set aside", "accepted loss"];
    for what in files.into_iter().chain(repairs) {
        assert!(counts.get(what).is_some_and(|it| *it > runs / 50), "{what} is rare: {counts:?}");
    }
}

#[test]
#[ignore = "slow tier"]
fn flaws_of_repair_are_caught() {
    for (flaw, by, hint) in [
        (Flaw::LostRangeReadsAbsent, "register: invalid", 117),
        (Flaw::LostRangeReadsAbsent, "has missed", 95),
        (Flaw::VotesInLostRange, "consensus: invalid", 718),
        (Flaw::ActorKeptAfterLoss, "was given to", 12),
        (Flaw::SourcesAssumedIntact, "is lost", 89),
        (Flaw::LossesNotInherited, "is lost", 383),
        (Flaw::CorruptTailIgnored, "has missed", 1533),
    ] {
        find_violation(Plan::with_corruption, flaw, by, hint, 10_000);
    }
}
