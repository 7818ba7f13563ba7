//! Tests that drawn runs are valid, varied, and checked for no more than their quorums guarantee.

use std::collections::BTreeSet;

use plan::schedule::PlannedFault;
use plan::seed::Seed;
use plan::suite::EmbeddedSuite;
use plan::{Plan, suite_checkers};
use search::explore::space::Recipe;

use super::*;

fn drawn(space: &SearchSpace, seed: u64, parent: Option<&Recipe>) -> (Plan, Recipe) {
    let mut choices = Choices::new(Seed(seed).stream("test"), parent);
    let plan = space.draw(draw_suite, &mut choices);
    let text = serde_yaml::to_string(&plan).unwrap();
    Plan::parse("drawn", &text).unwrap_or_else(|error| panic!("seed {seed}: {error}"));
    (plan, choices.taken)
}

fn of(name: &str) -> SearchSpace {
    let suite = Suite::parse(name, EmbeddedSuite::named(name).unwrap().text).unwrap();
    SearchSpace { suites: vec![suite], ..SearchSpace::default() }
}

/// Draws runs, asserts that none of them must lose data, and returns all options that were chosen.
fn draw_survivable_runs(seeds: std::ops::Range<u64>) -> BTreeSet<String> {
    let mut options = BTreeSet::new();
    for seed in seeds {
        let (plan, recipe) = drawn(&SearchSpace::default(), seed, None);
        let has = |kind| plan.faults.iter().any(|fault| fault.act.kind() == kind);
        let loses_power = has("power-loss") || has("disk") || has("crash-at");
        assert!(!loses_power || recipe["sync"] == "always", "{recipe:?}");
        assert!(!(has("clock") && recipe.values().any(|it| it == "lww")), "{recipe:?}");
        if let Some(quorums) = recipe.get("N/R/W") {
            let (n, r, w) =
                quorums.split('/').map(|it| it.parse::<u8>().unwrap()).collect_tuple().unwrap();
            let judges = suite_checkers(&plan.suite, &checker::Budget::default());
            let needs_overlap =
                judges.iter().any(|it| ["stale-reads", "pipelines"].contains(&it.name()));
            let is_strict = recipe.get("sloppy quorums").is_none_or(|it| it == "no");
            let forgets = recipe
                .values()
                .any(|it| ["power-loss-after-restart", "full-disks"].contains(&&**it));
            assert_eq!(needs_overlap, r + w > n && is_strict && !forgets, "{recipe:?}");
            assert!(is_strict || plan.suite.cluster.hint_age.is_none(), "{recipe:?}");
            assert!(w > 1 || !(has("wipe") || has("corruption") || has("replace")), "{recipe:?}");
            assert!(r > 1 || !(needs_overlap && has("remove")), "{recipe:?}");
        }
        options.extend(recipe.into_values());
    }
    options
}

#[test]
fn no_fault_is_drawn_that_must_lose_data() {
    assert!(draw_survivable_runs(0..150).contains("lww"));
}

#[test]
#[ignore = "slow tier"]
fn every_fault_of_the_catalogue_is_drawn() {
    let candidates = faults::all_presets().into_iter().filter(|it| it.spec.kind() != "crash-point");
    let mut missing: BTreeSet<_> = candidates.map(|it| it.label).collect();
    let is_complete = (0..2000).any(|seed| {
        missing = &missing - &draw_survivable_runs(seed..seed + 1);
        missing.is_empty()
    });
    assert!(is_complete, "never drawn: {missing:?}");
}

#[test]
fn a_lost_data_centre_is_drawn_for_any_cluster_of_four_or_more() {
    for nodes in 4..=7 {
        let space = SearchSpace { nodes: vec![nodes], ..SearchSpace::default() };
        let mut faults = (0..100).flat_map(|seed| drawn(&space, seed, None).0.faults);
        assert!(faults.any(|it| it.act.kind() == "lose-datacentre"), "{nodes} nodes");
    }
}

/// Returns 200 runs of three nodes with these kinds of faults.
fn runs_with(kinds: &[&str]) -> impl Iterator<Item = (Plan, Recipe)> {
    let faults = kinds.iter().map(ToString::to_string).collect();
    let space = SearchSpace { nodes: vec![3], faults, ..SearchSpace::default() };
    (0..200).map(move |seed| drawn(&space, seed, None))
}

#[test]
fn a_member_is_removed_only_if_enough_remain_for_all_replicas() {
    let runs = runs_with(&["leave", "remove"]).filter(|(plan, _)| !plan.faults.is_empty());
    let quorums = runs.map(|(_, recipe)| recipe["N/R/W"].clone()).collect_vec();
    assert!(!quorums.is_empty() && !quorums.iter().any(|it| it.starts_with('3')), "{quorums:?}");
}

#[test]
fn each_fault_of_a_chain_meets_the_one_before_it_on_the_node_that_was_drawn() {
    let runs = runs_with(&["pause", "wipe"]);
    let chains = runs.filter(|(_, recipe)| recipe.contains_key("length of a chain")).collect_vec();
    assert!(chains.len() > 50, "{} chains", chains.len());
    for (plan, recipe) in chains {
        assert_eq!(plan.faults.len().to_string(), recipe["length of a chain"], "{recipe:?}");
        assert_eq!(plan.faults[0].act.reserved_nodes(), [&*recipe["victim"]]);
        for (index, fault) in plan.faults.iter().enumerate().skip(1) {
            let healed = plan.faults[..index].iter().map(PlannedFault::end).max().unwrap();
            assert!(fault.at <= healed + Duration::from_millis(200), "{recipe:?}");
            let hits_victim = fault.act.reserved_nodes() == plan.faults[0].act.reserved_nodes();
            assert_eq!(hits_victim, recipe[&format!("node in a chain#{index}")] == "the victim");
        }
    }
}

#[test]
fn a_cut_in_two_that_begins_a_chain_puts_the_victim_on_the_smaller_side() {
    let is_cut_in_two = |plan: &Plan| json!(plan.suite.faults[0])["partition"]["groups"].is_array();
    let cuts = runs_with(&["partition"]).filter(|(plan, _)| is_cut_in_two(plan)).collect_vec();
    assert!(cuts.len() > 10, "{} cuts", cuts.len());
    for (plan, recipe) in cuts {
        let sides = plan.faults[0].act.sides().unwrap();
        assert!(sides.contains(&vec![&*recipe["victim"]]), "{sides:?} in {recipe:?}");
    }
}

#[test]
fn a_slow_disk_as_a_condition_leaves_the_victim_free_for_other_faults() {
    let is_slow =
        |recipe: &Recipe| recipe.get("fsyncs of a node").is_some_and(|it| it != "as usual");
    let slow = runs_with(&["disk", "partition"]).filter(|(_, it)| is_slow(it)).collect_vec();
    assert!(slow.len() > 1, "{} runs", slow.len());
    for (plan, recipe) in slow {
        let disk = plan.faults.iter().find(|it| it.act.kind() == "disk").unwrap();
        assert_ne!(disk.act.reserved_nodes(), [&*recipe["victim"]]);
    }
}

#[test]
fn a_condition_lasts_while_the_other_faults_come_and_go() {
    let is_late =
        |recipe: &Recipe| recipe.get("clock of the victim").is_some_and(|it| it == "an hour late");
    let late = runs_with(&["clock", "kill"]).filter(|(_, recipe)| is_late(recipe)).collect_vec();
    assert!(late.len() > 5, "{} runs", late.len());
    let is_covered = |(plan, recipe): &&(Plan, Recipe)| {
        plan.faults.iter().any(|it| {
            let is_of_victim =
                it.act.kind() == "clock" && it.act.nodes.clone() == [&*recipe["victim"]];
            is_of_victim && it.lasting == plan.suite.phases.faults
        })
    };
    assert_eq!(late.iter().filter(is_covered).count(), late.len());
}

#[test]
fn a_variation_is_more_like_its_parent_than_a_new_run_is() {
    let space = SearchSpace::default();
    let (plan, parent) = drawn(&space, 1, None);
    assert_eq!(drawn(&space, 1, None).0, plan);
    let shared = |from| {
        let choices = (2..52).flat_map(|seed| drawn(&space, seed, from).1);
        choices.filter(|(name, option)| parent.get(name) == Some(option)).count()
    };
    assert!((2 * shared(None)..50 * parent.len()).contains(&shared(Some(&parent))));
}

#[test]
fn a_fault_that_is_asked_for_is_in_every_run_or_refused() {
    for kind in faults::kinds() {
        let target = if kind == "crash-point" { of("etcd") } else { SearchSpace::default() };
        let space = SearchSpace { faults: vec![kind.into()], ..target };
        space.validate(draw_suite).unwrap();
        assert!((0..3).all(|seed| drawn(&space, seed, None).0.faults[0].act.kind() == kind));
    }
    let alone =
        SearchSpace { nodes: vec![1], faults: vec!["partition".into()], ..SearchSpace::default() };
    assert!(
        alone
            .validate(draw_suite)
            .unwrap_err()
            .to_string()
            .contains("`partition` needs more nodes")
    );
}
