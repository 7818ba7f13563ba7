//! Tests that variations of a suite are valid, and have only faults that it implies.

use plan::suite::{EmbeddedSuite, STORE_SUITES, TARGET_SUITES};
use serde_json::json;

use super::*;

fn no_generator(_: &SearchSpace, _: &mut Choices) -> Suite {
    unreachable!("each test names a suite")
}

fn drawn(space: &SearchSpace, seed: u64) -> (Plan, Recipe) {
    let mut choices = Choices::new(Seed(seed).stream("test"), None);
    let plan = space.draw(no_generator, &mut choices);
    let text = serde_yaml::to_string(&plan).unwrap();
    Plan::parse("drawn", &text).unwrap_or_else(|error| panic!("seed {seed}: {error}"));
    (plan, choices.taken)
}

fn of(name: &str) -> SearchSpace {
    let suite = Suite::parse(name, EmbeddedSuite::named(name).unwrap().text).unwrap();
    SearchSpace { suites: vec![suite], ..SearchSpace::default() }
}

#[test]
#[ignore = "slow tier"]
fn a_suite_keeps_its_keyspaces_and_gets_only_implied_faults() {
    for embedded in STORE_SUITES.iter().chain(TARGET_SUITES) {
        let saved = serde_json::to_string(&of(embedded.name)).unwrap();
        let space: SearchSpace = serde_json::from_str(&saved).unwrap();
        space.validate(no_generator).unwrap();
        let InitialRuns { recipes, .. } = InitialRuns::for_space(&space);
        for seed in 0..3 {
            let (original, varied) = (&space.suites[0], drawn(&space, seed).0.suite);
            assert_eq!(varied.cluster.keyspaces, original.cluster.keyspaces);
            assert_eq!(varied.faults.is_empty(), original.faults.is_empty(), "{}", embedded.name);
            for fault in &varied.faults {
                let name = &json!(fault)["scenario"]["name"];
                assert!(
                    original.faults.iter().any(|own| own.kind() == fault.kind())
                        || implied::is_implied(fault, original)
                        || recipes.iter().any(|it| it.get("scenario").is_some_and(|it| name == it))
                );
            }
        }
    }
}

#[test]
fn what_does_not_fit_a_suite_is_refused() {
    let refusal = |space: SearchSpace| space.validate(no_generator).unwrap_err().to_string();
    assert!(refusal(SearchSpace { nodes: vec![1], ..of("etcd") }).contains("`partition` of etcd"));
    assert!(refusal(SearchSpace { nodes: vec![2], ..of("smoke") }).contains("`nodes: 2`"));
    assert!(
        refusal(SearchSpace { faults: vec!["crash-at".into()], ..of("etcd") })
            .contains("`crash-at`")
    );
}

#[test]
#[ignore = "slow tier"]
fn a_suite_that_kills_one_node_at_a_time_never_gets_two_down() {
    for seed in 0..60 {
        let (plan, recipe) = drawn(&of("etcd-crashes"), seed);
        let outages = plan.faults.iter().filter(|it| !it.act.reserved_nodes().is_empty());
        assert!(outages.tuple_windows().all(|(one, next)| one.end() <= next.at), "{recipe:?}");
    }
}

/// Returns the suite `etcd` with other faults, each as its kind and its keys.
fn etcd_with(faults: &[(&str, &str)]) -> SearchSpace {
    let mut space = of("etcd");
    let entries =
        faults.iter().map(|(kind, keys)| format!("{kind}: {{ every: 2s, lasting: 1s, {keys} }}"));
    space.suites[0].faults =
        entries.map(|it| parse_entry(serde_yaml::from_str(&it).unwrap())).collect();
    space
}

#[test]
fn a_scenario_is_tried_if_the_faults_imply_it_and_otherwise_names_what_is_missing() {
    let partition = ("partition", "shapes: [isolate]");
    for (faults, scenario, missing) in [
        (&[partition][..], "deposed-leader", ""),
        (&[("partition", "nodes: leader")], "deposed-leader", ""),
        (&[("partition", "nodes: n2")], "deposed-leader", "`partition`"),
        (&[partition], "crash-during-catch-up", "`kill`"),
        (&[("kill", "nodes: n2")], "crash-during-catch-up", "`partition` and `kill`"),
        (&[partition, ("power-loss", "")], "disk-loss-before-repair", "`wipe`"),
        (&[("kill", "")], "power-loss-after-restart", "`power-loss`"),
        (&[("power-loss", "")], "power-loss-after-restart", ""),
        (&[partition, ("kill", "")], "returning-leader", "`kill` with `at-once: majority`"),
        (&[partition, ("power-loss", "at-once: all")], "power-loss-before-failover", ""),
    ] {
        let InitialRuns { recipes, messages: notes, .. } =
            InitialRuns::for_space(&etcd_with(faults));
        let note = format!("skips   {scenario}: the suite's faults lack {missing}");
        assert_eq!(notes.contains(&note), !missing.is_empty(), "{faults:?}: {notes:?}");
        assert_eq!(recipes.iter().any(|it| it["scenario"] == scenario), missing.is_empty());
    }
}

#[test]
fn a_scenario_that_only_the_machines_rule_out_is_not_checked() {
    let gaps = |space: &SearchSpace| InitialRuns::for_space(space).not_checked.concat();
    assert_eq!(gaps(&of("etcd")), "");
    let without_fuse = SearchSpace { lacks_fuse: true, ..of("etcd") };
    assert!(gaps(&without_fuse).contains("crash-during-catch-up: needs access to /dev/fuse"));
    let mut on_hosts = of("etcd");
    let hosts = json!({ "n1": "ssh://a", "n2": "ssh://b", "n3": "ssh://c" });
    on_hosts.suites[0].cluster.hosts = serde_json::from_value(hosts).unwrap();
    assert!(gaps(&on_hosts).contains("the scenario deposed-leader: "), "{}", gaps(&on_hosts));
}

#[test]
fn a_fault_on_the_leader_implies_none_on_other_roles() {
    let kill = parse_entry(json!({ "kill": { "every": "2s", "lasting": "1s" } }));
    let mut suite = etcd_with(&[("kill", "nodes: leader")]).suites.remove(0);
    assert!(implied::is_implied(&kill, &suite));
    suite.cluster = of("mongodb-sharded").suites.remove(0).cluster;
    assert!(!implied::is_implied(&kill, &suite));
}

#[test]
fn without_a_leader_an_exploration_opens_with_random_faults_and_deletes() {
    for (name, deletes) in [("garage-degraded", true), ("consul", false)] {
        let space = of(name);
        let recipe = InitialRuns::for_space(&space).recipes.remove(0);
        let suite = space
            .draw(no_generator, &mut Choices::from_recipe(Seed(1).stream("test"), recipe))
            .suite;
        let operations = suite.workloads[0].workload.build().describe().operations;
        assert_eq!(operations.contains(&checker::Function::Delete), deletes, "{name}");
        assert_eq!(suite.faults.iter().all(|it| it.kind() != "scenario"), deletes, "{name}");
    }
}

#[test]
fn an_exploration_opens_with_scenarios_that_are_adapted_to_the_suite() {
    let space = of("etcd");
    let draw = |recipe| {
        space.draw(no_generator, &mut Choices::from_recipe(Seed(1).stream("test"), recipe))
    };
    let plans = InitialRuns::for_space(&space).recipes.into_iter().map(draw).collect_vec();
    assert_eq!(plans[0].faults[0].act.to_string(), "deposed-leader");
    assert_eq!(plans[0].clients.iter().filter(|it| it.nodes.len() == 1).count(), 28);
    let steps = |name: &str| {
        let acts = plans.iter().map(|it| &it.faults[0].act).filter(|it| it.to_string() == name);
        acts.map(|it| json!(it)["scenario"]["steps"].clone()).collect_vec()
    };
    assert_eq!(steps("follower-needs-snapshot")[0][3]["await"]["operations"]["at-most"], "20s");
    let catch_ups = steps("crash-during-catch-up");
    assert_eq!(catch_ups[0][0]["await"], "leader");
    assert_eq!(
        catch_ups.iter().map(|it| &it[5]["start"]["crash-point"]["nth"]).join(" "),
        "1 2 3 4 5 6"
    );
}

#[test]
fn some_random_runs_aim_at_the_leader_and_some_abandon_requests() {
    let space = SearchSpace { faults: vec!["pause".into()], ..of("consul") };
    let plans = (0..20).map(|seed| drawn(&space, seed).0).collect_vec();
    assert!(!plans.iter().map(|it| it.faults[0].leader.is_some()).all_equal());
    assert!(!plans.iter().map(|it| it.suite.workloads[0].abandon.is_some()).all_equal());
}

#[test]
fn a_run_must_recover_unless_its_suite_expects_no_recovery() {
    let mut space = of("etcd");
    let suite = drawn(&space, 1).0.suite;
    assert!(suite.must_recover && suite.phases.quiesce == space.suites[0].phases.quiesce * 2);
    space.suites[0].expect_recovery = Some(false);
    assert!(!drawn(&space, 1).0.suite.must_recover);
}

#[test]
fn a_burst_in_the_warm_up_does_not_set_the_rate_of_a_run() {
    let mut space = of("consul");
    space.suites[0].workloads[0].rate = Some(parse_entry(json!({ "0s": 2000, "1s": 30 })));
    assert!(drawn(&space, 1).0.suite.workloads[0].rate.as_ref().unwrap().highest() < 121.0);
}
