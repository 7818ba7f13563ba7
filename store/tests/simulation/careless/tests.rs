//! Runs with the careless operator violate no property, and expose stores that break one rule.

use std::collections::BTreeSet;
use std::iter::successors;
use std::ops::Range;
use std::panic::catch_unwind;

use store::cluster::map::{ClusterMap, Wish};

use crate::cluster::Cluster;
use crate::flaw::Flaw;
use crate::journal::Journal;
use crate::node::Node;
use crate::operator::single;
use crate::plan::Plan;
use crate::run::Run;
use crate::{SEED, find_violation, is_well_alone, number_from_environment};

/// The number of seeds that `cargo test` runs.
const QUICK_SEEDS: u64 = 30;
/// The number of seeds that both tiers run together, unless `SCHISM_TEST_SEEDS` asks for more.
const SLOW_SEEDS: u64 = 700;

/// Runs these seeds without a flaw. *Returns* the kinds of events that happened.
fn check_seeds(seeds: Range<u64>) -> BTreeSet<&'static str> {
    let (mut seen, mut failures, mut exempt) = (BTreeSet::new(), Vec::new(), 0);
    for seed in seeds.clone() {
        let Ok(run) = catch_unwind(|| Run::of(Plan::careless(seed, None), Journal::default()))
        else {
            failures.push(format!("seed {seed}: panicked"));
            continue;
        };
        failures.extend(run.violations.first().map(|first| format!("seed {seed}: {first}")));
        exempt += usize::from(!run.world.careless.forfeited.is_empty());
        seen.extend(run.world.careless.seen);
    }
    assert!(
        failures.is_empty(),
        "{}\nto repeat one alone: {SEED}=NUMBER cargo test --test simulation careless_runs",
        failures.join("\n")
    );
    assert!(3 * exempt <= 2 * seeds.count(), "keys were forfeited in {exempt} runs");
    seen
}

/// Checks that a run with `flaw` has a violation that contains `text`; the search begins at `hint`.
fn is_caught(flaw: Flaw, text: &str, hint: u64) {
    find_violation(Plan::careless, flaw, text, hint, 10_000);
    let control = Plan { flaw: None, ..Plan::careless(hint, Some(flaw)) };
    let violations = Run::of(control, Journal::default()).violations;
    assert!(violations.is_empty(), "the control run fails: {violations:?}");
}

#[test]
fn a_leaving_member_stays_until_its_records_have_live_replicas() {
    let cluster = Cluster::of(&single(3));
    let begin = |map: &ClusterMap, wish| map.begin(wish, &cluster.topology).unwrap();
    let switch = begin(&cluster.map, Wish::Leave(Node::name(2))).next().unwrap();
    let removal = begin(&switch, Wish::Remove(Node::name(1)));
    let maps: Vec<_> = successors(Some(removal), ClusterMap::next).take(10).collect();
    assert!(maps.iter().all(|map| map.has_member("n3") || !map.has_member("n2")), "{maps:#?}");
    assert_eq!(maps.last().unwrap().members.len(), 1);
}

#[test]
fn the_first_careless_runs_violate_no_property() {
    match number_from_environment(SEED) {
        Some(seed) => is_well_alone(Plan::careless(seed, None)),
        None => drop(check_seeds(0..QUICK_SEEDS)),
    }
}

#[test]
#[ignore = "slow tier"]
fn further_careless_runs_violate_no_property() {
    let end = number_from_environment("SCHISM_TEST_SEEDS").unwrap_or(0).max(SLOW_SEEDS);
    let expected = [
        "accepted loss",
        "altered keyspace",
        "cancellation",
        "death in copy",
        "death in leave",
        "death in switch",
        "death outside a change",
        "edited file overruled",
        "offline recovery",
        "old copy refused",
        "original after its clone",
        "pending replacement",
    ];
    assert_eq!(check_seeds(QUICK_SEEDS..end), expected.into());
}

#[test]
fn deleting_records_whose_replicas_are_all_dead_is_caught() {
    is_caught(Flaw::StrandedRecordsDeleted, "was acknowledged, and is lost", 0);
}

#[test]
fn a_file_that_overrides_the_keyspaces_of_the_cluster_is_caught() {
    is_caught(Flaw::FileOverridesCluster, "was acknowledged, and is on", 10);
}

#[test]
fn a_restored_directory_that_reuses_dots_is_caught() {
    is_caught(Flaw::ActorRestored, "was acknowledged, and is lost", 5);
}

#[test]
fn an_old_copy_that_revives_deleted_keys_is_caught() {
    is_caught(Flaw::OldCopyAdmitted, "register: invalid", 125);
}

#[test]
fn an_identity_that_vouches_for_deleted_files_is_caught() {
    is_caught(Flaw::IdentityVouchesForNoData, "register: invalid", 3);
}

#[test]
fn a_replacement_that_cannot_accept_a_loss_is_caught() {
    is_caught(Flaw::ReplacementCannotAcceptLoss, "no command leads on: acknowledged writes", 120);
}

#[test]
fn a_change_that_blocks_the_replacement_of_a_dead_member_is_caught() {
    is_caught(Flaw::NoReplacementDuringChange, "no command leads on: another change", 141);
}

#[test]
fn a_loss_guard_that_asks_one_node_is_caught() {
    is_caught(Flaw::GuardAsksOneNode, "was acknowledged, and is lost", 0);
}

#[test]
fn a_second_cancel_that_resumes_the_change_is_caught() {
    is_caught(Flaw::CancelUndoesCancel, "undone by its repetition", 119);
}

#[test]
fn a_lost_majority_without_offline_recovery_is_caught() {
    is_caught(Flaw::NoOfflineRecovery, "no command leads on: too few", 63);
}
