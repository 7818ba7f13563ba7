//! Simulates a whole cluster in one process, with the decision logic of real nodes.
//!
//! The decisions of the store are pure functions: the placement of keys ([`store::cluster::placement`]),
//! requests ([`store::replication::request`]) and their fast paths ([`store::replication::shortcut`]), versions ([`store::replication::version`]), queues of hints ([`store::replication::hint`]),
//! what a data directory holds ([`store::cluster::identity`]) and lacks ([`store::replication::catch_up`]). Here they run
//! without sockets, files and clocks. Time is simulated, and a seed decides which messages are
//! late, lost or reordered, which links are cut in which direction, which nodes crash and when,
//! what was on their disks by then, and which node loses its disk. So a bug that takes a month to
//! appear in practice is found in seconds, and its seed reproduces it.
//!
//! ```text
//! plan      what a seed decides before the run        flaw            rules that a variant breaks
//! operator  changes of members, weights, n, r and w   cluster         members and replicas of keys
//! careless  an operator who makes mistakes            placements      cache of the store's placements
//! agenda    event queue                               journal         log of all events
//! network   cuts and delays of messages               nemesis         fault injection
//! node      state of a node                           disk, catch_up  its durable data; when it may answer
//! world     the whole cluster; its behaviour is in    post, serve, coordinate, shortcuts, mending, reaping,
//!           relocation
//! changes   restarts with other settings              reshape         changes of members in a working cluster
//! clients   requests                                  operation       their results
//! overload  bounded links, and load shedding
//! consensus runs in which proposals serve the registers
//! corruption runs in which nodes have files, and those are corrupted
//! run       from the first event to the verdict       judge, witness  checks of the guarantees
//! ```
//!
//! `judge` lists the guarantees. Variants of the store that each break one rule (`flaw`) must be
//! caught, which shows that the simulation would notice such a bug in the store.
//!
//! *To repeat one seed alone*, with a log of all its events: `SCHISM_SEED=1234 cargo test
//! --test simulation seeds`.
//!
//! *Not simulated*: gossip and Merkle trees (beliefs about which nodes are down are random, and
//! trees are compared as if they were always correct); disks that fail or fill up;
//! two processes of one member; addresses; adding and dropping keyspaces, and changes of policy;
//! skewed clocks under `lww`; sync
//! modes other than `always`; limits on hints (in bytes and age) and on siblings. The store's code
//! for sockets, files and timers is replaced, so its bugs are not found here.
//! Source: the idea of FoundationDB's simulation; Zhou et al., SIGMOD 2021, §4.

mod agenda;
mod careless;
mod catch_up;
mod changes;
mod clients;
mod cluster;
mod consensus;
mod coordinate;
mod corruption;
mod disk;
mod flaw;
mod journal;
mod judge;
mod letter;
mod mending;
mod nemesis;
mod network;
mod node;
mod operation;
mod operator;
mod overload;
mod placements;
mod plan;
mod post;
mod reaping;
mod relocation;
mod reshape;
mod run;
mod serve;
mod shortcuts;
mod witness;
mod world;

use std::ops::Range;

use flaw::Flaw;
use journal::Journal;
use plan::Plan;
use run::Run;
use shortcuts::Shortcuts;

/// The environment variable that selects one seed to run.
const SEED: &str = "SCHISM_SEED";

/// The number of seeds that `cargo test` runs.
const QUICK_SEEDS: u64 = 50;

/// The number of seeds that both tiers run together, unless `SCHISM_TEST_SEEDS` asks for more.
const SLOW_SEEDS: u64 = 1_000;

fn number_from_environment(variable: &str) -> Option<u64> {
    let text = std::env::var(variable).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{variable} must be a number, not {text:?}")))
}

/// Runs these seeds without a flaw; each must keep every guarantee.
fn all_is_well(seeds: Range<u64>) {
    let runs = seeds.end - seeds.start;
    let (mut written, mut forgotten, mut guests) = (0, 0, 0);
    let (mut changes, mut refused, mut lost_in_turn) = (0, 0, 0);
    let (mut begun, mut cancelled, mut epochs) = (0, 0, 0);
    let mut shortcuts = Shortcuts::default();
    let mut overload = overload::Overload::new();
    for seed in seeds {
        let Run { world, violations } = Run::of(Plan::new(seed, None), Journal::default());
        assert!(
            violations.is_empty(),
            "seed {seed}: {}\nto repeat it alone: \
             {SEED}={seed} cargo test --test simulation seeds",
            violations.join("\n")
        );
        shortcuts.written_alone += world.shortcuts.written_alone;
        shortcuts.agreements += world.shortcuts.agreements;
        shortcuts.sent_to_all += world.shortcuts.sent_to_all;
        shortcuts.taken_over += world.shortcuts.taken_over;
        overload.refused += world.overload.refused;
        overload.skipped += world.overload.skipped;
        overload.expired += world.overload.expired;
        forgotten += world.witness.tombstones_forgotten();
        guests += world.witness.writes_of_guests();
        changes += world.changes.made;
        refused += world.changes.refused;
        begun += world.changes.begun;
        cancelled += world.changes.cancelled;
        epochs += world.cluster.map.epoch;
        lost_in_turn += world.nemesis.lost.len().saturating_sub(1) as u64;
        written +=
            world.clients.operations.iter().filter(|asked| asked.is_written()).count() as u64;
    }
    assert!(written > 10 * runs, "only {written} writes in {runs} runs");
    // Rare events need more seeds to show their frequency.
    if runs <= QUICK_SEEDS {
        return;
    }
    assert!(forgotten > runs / 2, "only {forgotten} tombstones were forgotten in {runs} runs");
    assert!(guests > runs / 20, "only {guests} writes were numbered by no primary in {runs} runs");
    assert!(changes > runs / 4, "only {changes} changes of settings in {runs} runs");
    assert!(refused > runs / 200, "only {refused} changes were refused in {runs} runs");
    assert!(lost_in_turn > runs / 60, "only {lost_in_turn} disks after the first in {runs} runs");
    assert!(begun > runs / 5, "only {begun} changes of working clusters in {runs} runs");
    assert!(epochs > 2 * begun, "only {epochs} steps of {begun} changes in {runs} runs");
    assert!(cancelled > runs / 80, "only {cancelled} changes were cancelled in {runs} runs");
    let overload::Overload { refused, skipped, expired, .. } = overload;
    assert!(refused > runs, "only {refused} requests were shed in {runs} runs");
    assert!(skipped > runs / 10, "only {skipped} replicas were left out in {runs} runs");
    assert!(expired > runs / 10, "only {expired} messages expired in {runs} runs");
    let Shortcuts { written_alone, agreements, sent_to_all, taken_over } = shortcuts;
    assert!(written_alone > runs / 10, "only {written_alone} writes by one replica in {runs} runs");
    assert!(agreements > 5 * runs, "only {agreements} agreements of copies in {runs} runs");
    assert!(sent_to_all > runs / 2, "only {sent_to_all} records were sent to all in {runs} runs");
    assert!(taken_over > runs / 20, "only {taken_over} of them were taken over in {runs} runs");
}

/// Runs one seed, and prints all its events if it violates a guarantee.
fn is_well_alone(plan: Plan) {
    let seed = plan.seed;
    let Run { world, violations } = Run::of(plan, Journal::kept());
    assert!(
        violations.is_empty(),
        "{:?}\n{}\nseed {seed}: {}",
        world.plan,
        world.journal.text(),
        violations.join("\n")
    );
}

/// Checks that a variant with this flaw is caught within so many seeds, by a violation that
/// contains the text `by`.
///
/// The search begins at `hint`, a seed that is known to catch it. A change to the simulation can
/// outdate a hint, which only costs time; `--nocapture` shows the new one.
fn is_caught(flaw: Flaw, by: &str, hint: u64, within: u64) {
    find_violation(Plan::new, flaw, by, hint, within);
}

/// The search of [`is_caught`], for plans of any kind.
#[expect(clippy::print_stderr, reason = "the test runner captures it")]
fn find_violation(
    plan: fn(u64, Option<Flaw>) -> Plan,
    flaw: Flaw,
    by: &str,
    hint: u64,
    within: u64,
) {
    let mut others = Vec::new();
    for seed in (hint..within).chain(0..hint) {
        let run = Run::of(plan(seed, Some(flaw)), Journal::default());
        if let Some(violation) = run.violations.iter().find(|it| it.contains(by)) {
            eprintln!("{flaw:?}: caught by seed {seed}: {violation}");
            return;
        }
        others.extend(run.violations);
    }
    others.truncate(20);
    panic!("in {within} seeds nothing says {by:?} of {flaw:?}, but: {others:#?}");
}

#[test]
fn the_first_seeds_violate_no_property() {
    match number_from_environment(SEED) {
        Some(seed) => is_well_alone(Plan::new(seed, None)),
        None => std::thread::scope(|scope| {
            scope.spawn(|| all_is_well(0..QUICK_SEEDS / 2));
            all_is_well(QUICK_SEEDS / 2..QUICK_SEEDS);
        }),
    }
}

#[test]
#[ignore = "slow tier"]
fn further_seeds_violate_no_property() {
    let end = number_from_environment("SCHISM_TEST_SEEDS").unwrap_or(0).max(SLOW_SEEDS);
    all_is_well(QUICK_SEEDS..end);
}

#[test]
fn a_read_that_does_not_write_back_is_caught() {
    is_caught(Flaw::NoWriteBack, "register: invalid", 55, 1000);
}

#[test]
fn an_acknowledgement_before_the_disk_has_it_is_caught() {
    is_caught(Flaw::AckBeforeDurable, "was acknowledged, and is on", 0, 50);
    is_caught(Flaw::AckBeforeDurable, "was acknowledged, and is lost", 12, 1000);
}

#[test]
fn a_stand_in_that_keeps_nothing_is_caught() {
    is_caught(Flaw::StandInForgets, "was acknowledged, and is on", 0, 50);
    is_caught(Flaw::StandInForgets, "the replicas differ in the end", 39, 500);
}

#[test]
fn a_hint_dropped_before_its_owner_has_it_is_caught() {
    is_caught(Flaw::HintDroppedWhenSent, "the replicas differ in the end", 314, 500);
}

#[test]
fn an_epoch_used_again_after_a_disk_was_lost_is_caught() {
    is_caught(Flaw::EpochReused, "was given to", 2, 500);
    is_caught(Flaw::EpochReused, "was acknowledged, and is lost", 13, 1000);
}

#[test]
fn a_dot_that_a_coordinator_gives_twice_is_caught() {
    is_caught(Flaw::GuestNumbersAgain, "was given to", 137, 1000);
    is_caught(Flaw::GuestNumbersAgain, "was acknowledged, and is lost", 137, 10_000);
}

#[test]
fn an_update_forwarded_again_is_caught() {
    is_caught(Flaw::ForwardRepeated, "was done as", 4, 50);
    is_caught(Flaw::ForwardRepeated, "left a trace, and yet", 0, 1000);
}

#[test]
fn a_node_that_answers_reads_before_it_has_caught_up_is_caught() {
    is_caught(Flaw::WipedAnswersAtOnce, "register: invalid", 41, 2000);
}

#[test]
fn a_node_that_catches_up_while_its_former_life_still_counts_is_caught() {
    is_caught(Flaw::WipedCatchesUpAtOnce, "register: invalid", 1765, 10_000);
}

#[test]
fn tombstones_forgotten_at_once_are_caught() {
    is_caught(Flaw::ReapsAtOnce, "is back", 251, 500);
    is_caught(Flaw::ReapsAtOnce, "register: invalid", 6, 500);
}

#[test]
fn tombstones_forgotten_while_hints_are_kept_are_caught() {
    is_caught(Flaw::ReapsDespiteHints, "register: invalid", 437, 10_000);
    is_caught(Flaw::ReapsDespiteHints, "is back", 1311, 10_000);
}

#[test]
fn tombstones_forgotten_while_messages_are_on_their_way_are_caught() {
    is_caught(Flaw::ReapsDespiteMessages, "is back", 475, 10_000);
}

#[test]
fn a_counter_given_again_after_a_tombstone_was_forgotten_is_caught() {
    is_caught(Flaw::FloorForgotten, "was given to", 13, 1000);
    is_caught(Flaw::FloorForgotten, "was acknowledged, and is lost", 455, 10_000);
}

#[test]
fn a_directory_taken_to_be_complete_for_keys_it_never_held_is_caught() {
    is_caught(Flaw::CompleteForAll, "register: invalid", 300, 1000);
}

#[test]
fn misplaced_records_that_are_not_handed_over_are_caught() {
    is_caught(Flaw::MisplacedForgotten, "was acknowledged, and is lost", 92, 1000);
}

#[test]
fn a_copy_of_a_sloppy_quorum_dropped_once_one_replica_has_it_is_caught() {
    is_caught(Flaw::HintForOne, "was acknowledged, and is lost", 288, 2000);
}

#[test]
fn a_node_that_counts_as_caught_up_while_hints_are_kept_from_before_is_caught() {
    is_caught(Flaw::CaughtUpDespiteHints, "was acknowledged, and is lost", 628, 2000);
}

#[test]
fn writes_that_do_not_wait_for_the_replicas_that_keys_move_to_are_caught() {
    is_caught(Flaw::PendingOwnersIgnored, "register: invalid", 84, 5000);
}

#[test]
fn a_node_that_answers_for_keys_that_move_to_it_before_it_has_them_is_caught() {
    is_caught(Flaw::MovedServedEarly, "register: invalid", 122, 5000);
}

#[test]
fn members_that_work_with_one_that_was_declared_dead_are_caught() {
    is_caught(Flaw::DeadKeepAcknowledging, "register: invalid", 86, 5000);
}

#[test]
fn quorums_that_ignore_data_centres_are_caught() {
    is_caught(Flaw::QuorumOfAnyCentre, "register: invalid", 0, 500);
}

#[test]
fn a_write_by_the_only_replica_before_it_has_caught_up_is_caught() {
    is_caught(Flaw::WritesAloneAtOnce, "register: invalid", 3, 1000);
}

#[test]
fn an_actor_that_goes_on_after_it_handed_over_a_key_is_caught() {
    is_caught(Flaw::ActorKept, "was acknowledged, and is lost", 348, 1000);
}
