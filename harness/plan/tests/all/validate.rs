//! Tests which edits of a plan are accepted, and which are refused.

use std::time::Duration;

use plan::Plan;
use plan::fault::Act;
use plan::suite::{STORE_SUITES, Suite};

/// Returns why the plan of the smoke suite is refused after `edit`.
fn complaint(edit: impl FnOnce(&mut Plan)) -> String {
    let suite = Suite::parse("smoke", STORE_SUITES[0].text).expect("the embedded suite is valid");
    let mut plan = Plan::resolve(suite, 1);
    edit(&mut plan);
    let text = serde_yaml::to_string(&plan).expect("a plan is plain data");
    Plan::parse("plan.yaml", &text).expect_err("a mistake").to_string()
}

#[test]
fn a_line_of_a_script_needs_a_client_and_a_key_of_its_workload() {
    let line = |client, key: &str| plan::script::ScriptLine {
        at: Duration::ZERO,
        after: 0,
        client,
        f: checker::Function::Read,
        key: key.to_owned(),
        value: checker::Value::Nil,
        abandon: false,
    };
    let said = complaint(|plan| plan.script.push(line(99, "register:1")));
    assert!(said.contains("script[0].client: there is no client 99"), "{said}");
    let said = complaint(|plan| plan.script.push(line(0, "elsewhere:1")));
    assert!(said.contains("script[0].key: client 0 uses keys of `register:`"), "{said}");
}

#[test]
fn a_node_or_workload_that_is_not_there_is_refused() {
    let nowhere = || vec!["n9".to_owned()];
    let said = complaint(|plan| plan.clients[1].nodes = nowhere());
    assert!(said.contains("clients[1].nodes[0]: there is no node `n9`"), "{said}");
    let said = complaint(|plan| plan.clients[1].nodes.clear());
    assert!(said.contains("clients[1].nodes: names no node"), "{said}");
    let said = complaint(|plan| plan.clients[1].workload = 2);
    assert!(said.contains("clients[1].workload: there is no workload 2"), "{said}");
    let said = complaint(|plan| plan.clients[1].client = 0);
    assert!(said.contains("clients[1].client: "), "{said}");
    let said = complaint(|plan| plan.faults[0].act = Act::new::<faults::kill::Kill>(nowhere()));
    assert!(said.contains("faults[0].act.kill: there is no node `n9`"), "{said}");
    let cut = plan::grudge::Grudge::one_way(&nowhere(), &["n1".to_owned()]);
    let said = complaint(|plan| plan.faults[0].act = Act::new::<faults::partition::Partition>(cut));
    assert!(said.contains("faults[0].act.partition: there is no node `n9`"), "{said}");
    assert!(said.contains("plan.yaml:"), "{said}");
}

#[test]
fn a_fault_outside_its_phase_or_without_end_or_twice_is_refused() {
    let said = complaint(|plan| plan.faults[0].at = Duration::from_secs(1));
    assert!(said.contains("faults[0].at: is not within the faults phase"), "{said}");
    let said = complaint(|plan| plan.faults[0].at = Duration::from_secs(22));
    assert!(said.contains("faults[0].at: is not within the faults phase"), "{said}");
    let said = complaint(|plan| plan.faults[0].lasting = Duration::ZERO);
    assert!(said.contains("faults[0].lasting: must be greater"), "{said}");
    let said = complaint(|plan| plan.faults[1].fault = 1);
    assert!(said.contains("faults[1].fault: duplicate fault number 1"), "{said}");
}

#[test]
fn a_change_that_leaves_out_a_node_or_became_impossible_is_refused() {
    let change = |text: &str| -> plan::configuration::Reconfiguration {
        serde_yaml::from_str(text).expect("a change")
    };
    let said = complaint(|plan| {
        plan.faults[0].act = Act::new::<bundled::faults::reconfigure::Reconfigure>(change(
            "{ nodes: [n1], weights: { n1: 2 } }",
        ));
    });
    assert!(said.contains("faults[0].act.reconfigure.nodes: must name every node"), "{said}");
    let said = complaint(|plan| {
        let all = "nodes: [n1, n2, n3, n4, n5]";
        let six = change(&format!("{{ {all}, keyspaces: {{ register: {{ n: 6 }} }} }}"));
        plan.faults[0].act = Act::new::<bundled::faults::reconfigure::Reconfigure>(six);
    });
    let told =
        "faults[0].act.reconfigure.keyspaces.register.n: n must be from 1 to the number of nodes";
    assert!(said.contains(told), "{said}");
}

#[test]
fn a_suite_made_impossible_within_a_plan_is_refused() {
    let said = complaint(|plan| plan.suite.workloads[0].clients = 0);
    assert!(said.contains("suite.workloads[0].clients: "), "{said}");
}

#[test]
fn faults_may_be_dropped_and_stand_in_any_order() {
    let suite = Suite::parse("smoke", STORE_SUITES[0].text).expect("the embedded suite is valid");
    let mut plan = Plan::resolve(suite, 1);
    plan.faults.remove(0);
    plan.faults.reverse();
    let text = serde_yaml::to_string(&plan).expect("a plan is plain data");
    assert_eq!(Plan::parse("plan.yaml", &text).expect("no mistake"), plan);
}
