//! Runs with consensus violate no property, and those with a flaw do.

use std::ops::Range;

use crate::flaw::Flaw;
use crate::journal::Journal;
use crate::plan::Plan;
use crate::run::Run;
use crate::{SEED, find_violation, is_well_alone, number_from_environment};

const QUICK_SEEDS: u64 = 8;
const SLOW_SEEDS: u64 = 300;

fn check(seeds: Range<u64>) {
    let (runs, mut writes, mut conflicts, mut reaped) = (seeds.end - seeds.start, 0, 0, 0);
    for seed in seeds {
        let Run { world, violations } =
            Run::of(Plan::with_consensus(seed, None), Journal::default());
        let repeat = format!("{SEED}={seed} cargo test --test simulation consensus_runs");
        assert!(violations.is_empty(), "{}\nto repeat it: {repeat}", violations.join("\n"));
        let results = world.consensus.operations.values().filter_map(|(_, it)| it.as_ref());
        writes += results.filter(|it| it.has_written).count() as u64;
        conflicts += world.consensus.conflicts;
        reaped += world.witness.tombstones_forgotten();
    }
    let counts = format!("{writes} writes, {conflicts} conflicts, {reaped} reaped in {runs} runs");
    assert!(writes > 10 * runs && conflicts > runs && reaped >= runs / 10, "{counts}");
}

#[test]
fn consensus_runs_are_linearizable() {
    match number_from_environment(SEED) {
        Some(seed) => is_well_alone(Plan::with_consensus(seed, None)),
        None => check(0..QUICK_SEEDS),
    }
}

#[test]
#[ignore = "slow tier"]
fn further_consensus_runs_are_linearizable() {
    check(QUICK_SEEDS..number_from_environment("SCHISM_TEST_SEEDS").unwrap_or(0).max(SLOW_SEEDS));
}

#[test]
fn flaws_of_consensus_are_caught() {
    for (flaw, hint) in [
        (Flaw::PromiseForgotten, 1),
        (Flaw::WritersForgotten, 6),
        (Flaw::WipedAnswersAtOnce, 66),
        (Flaw::PendingOwnersIgnored, 20),
    ] {
        find_violation(Plan::with_consensus, flaw, "consensus: invalid", hint, 2000);
    }
}
