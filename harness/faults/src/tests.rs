//! Tries every fault with every selector, on a target that has every capability.

use std::sync::Once;

use bundled::BundledStore;
use itertools::Itertools as _;
use plan::Plan;
use plan::registry::built_in_faults;
use plan::targets::keyspaces::Keyspaces;
use plan::targets::membership::MembershipApi;
use plan::targets::{
    Launch, Leader, NodeContext, NodeGroup, ReplicaState, Replicas, Target, TargetInfo,
};
use serde_json::{Value, json};
use workloads::Leadership;

use super::prelude::*;

const SHARD: [&str; 5] = ["n1", "n2", "n3", "n4", "n5"];

struct Universal;

impl Target for Universal {
    fn describe(&self, nodes: &[String]) -> TargetInfo {
        let mut info = BundledStore.describe(nodes);
        info.name = "universal".to_owned();
        info.needs_sandbox = true;
        if nodes.len() >= SHARD.len() + 2 {
            let (shard, rest) = nodes.split_at(SHARD.len());
            info.groups = vec![NodeGroup::new("shard", shard), NodeGroup::new("rest", rest)];
        }
        info
    }

    fn launch(&self, _: &Plan, _: &NodeContext) -> Result<Launch> {
        unreachable!("these tests only plan")
    }

    fn leader(&self) -> Option<&dyn Leader> {
        Some(self)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        Some(self)
    }

    fn membership(&self) -> Option<&dyn MembershipApi> {
        Some(&BundledStore)
    }
}

#[async_trait]
impl Leader for Universal {
    async fn leadership(&self, _: &NodeContext, _: Duration) -> Result<Leadership> {
        unreachable!("these tests only plan")
    }
}

#[async_trait]
impl Replicas for Universal {
    async fn state(&self, _: &NodeContext, _: Duration) -> Result<ReplicaState> {
        unreachable!("these tests only plan")
    }

    fn keyspaces(&self) -> Option<&dyn Keyspaces> {
        Some(&BundledStore)
    }
}

/// Returns a suite with `fault`. Eight nodes have roles, and six do not. The last node is a spare.
fn suite(nodes: usize, fault: &Value) -> Result<Suite, String> {
    static REGISTER: Once = Once::new();
    REGISTER.call_once(|| harness::api::register_target(Universal));
    let text = format!(
        "suite: all
cluster: {{ nodes: {nodes}, spares: 1, target: universal, keyspaces: {{ register: {{ policy: register, n: 3, r: 2, w: 2 }} }} }}
workloads: [{{ workload: {{ register: {{}} }}, clients: 1 }}]
phases: {{ warm-up: 1s, faults: 30s, recovery: 1s, quiesce: 1s }}
faults: [{fault}]"
    );
    Suite::parse("all.yaml", &text).map_err(|it| it.to_string())
}

/// Returns the keys of each fault's example, without its start time and its selection.
fn examples() -> impl Iterator<Item = (&'static str, Value)> {
    built_in_faults().iter().map(|fault| {
        let mut keys: Value =
            serde_yaml::from_str(fault.info.example.split_once(':').unwrap().1).unwrap();
        for key in ["every", "at", "after-operations", "nodes", "at-once", "shapes", "links"] {
            keys.as_object_mut().unwrap().remove(key);
        }
        if fault.info.name == "scenario" {
            keys["steps"] = json!([{ "start": { "kill": { "nodes": "first" } } }]);
        }
        (fault.info.name, keys)
    })
}

/// Returns the reason for which a fault must refuse a selection.
fn refusal(fault: &str, selector: &str, at_once: &str) -> Option<&'static str> {
    let is_by_state = !["n2", "all", "role:shard"].contains(&selector);
    Some(match fault {
        "reconfigure" => "all nodes must get the same configuration",
        "lose-datacentre" => "all nodes of a data centre are lost",
        "join" | "leave" | "remove" | "replace" | "reweigh" if at_once != "one" => {
            "one change at a time"
        }
        "wipe" | "foreign-disk" | "leftover-node" | "corruption" | "rollback"
        | "file-corruption"
            if at_once != "one" =>
        {
            "two lost disks"
        }
        "swap-disks" if at_once != "one" => "exactly two nodes",
        "scenario" if at_once != "one" => "each step selects its own nodes",
        "join" if is_by_state => "only a spare node can join",
        "file-corruption" if ["all", "role:shard"].contains(&selector) => "not a minority",
        _ => return None,
    })
}

const SELECTORS: &str = "n2 all leader follower followers others role:shard leader:shard follower:shard followers:shard others:shard";

fn cluster_size(selector: &str) -> usize {
    if selector.contains(':') { 8 } else { 6 }
}

#[test]
#[ignore = "slow tier"]
fn every_fault_hits_what_a_selector_means_or_refuses_it_for_a_reason_of_its_own() {
    let counts = ["minority", "majority", "all"].map(|it| ("followers", it));
    let selections = SELECTORS.split(' ').map(|it| (it, "one")).chain(counts);
    for ((name, mut keys), (selector, at_once)) in examples().cartesian_product(selections) {
        (keys["nodes"], keys["at-once"], keys["at"]) =
            (json!(selector), json!(at_once), json!("0s"));
        let fault = json!({ name: keys });
        match (suite(cluster_size(selector), &fault), refusal(name, selector, at_once)) {
            (Ok(suite), None) => check_nodes(&Plan::resolve(suite, 1), selector, at_once),
            (Err(error), Some(reason)) => assert!(error.contains(reason), "{error}"),
            (result, reason) => panic!("{fault}: {:?} instead of {reason:?}", result.err()),
        }
    }
}

/// Checks the affected nodes for each possible leader.
fn check_nodes(plan: &Plan, selector: &str, at_once: &str) {
    for leader in SHARD {
        let acts = plan.faults.iter().map(|it| it.with_leader(leader).act).collect_vec();
        let hit = acts.iter().flat_map(|act| affected(act, &plan.suite)).collect_vec();
        let context = format!("{selector}, led by {leader}: {acts:?}");
        let is_selected = |node: &String| {
            let is_in_role = !selector.contains(':') || SHARD.contains(&node.as_str());
            is_in_role
                && match selector.split(':').next().unwrap() {
                    "n2" => node == "n2",
                    "leader" => node == leader,
                    "all" | "role" => true,
                    _ => node != leader,
                }
        };
        // A disk is swapped with any other node.
        let is_pair = acts.iter().any(|it| it.kind() == "swap-disks");
        assert!(
            hit.iter().any(is_selected) && (is_pair || hit.iter().all(is_selected)),
            "{context}"
        );
        let count = match at_once {
            "minority" => 1,
            "majority" => 3,
            "all" => 4,
            _ => continue,
        };
        assert_eq!(hit.len(), count, "{context}");
    }
}

/// Returns the nodes that an act names, or of which it affects all links.
fn affected(act: &Act, suite: &Suite) -> Vec<String> {
    if let Some(scenario) = act.scenario() {
        return scenario.nodes.clone();
    }
    let (Some(links), all) = (&act.links, suite.node_names()) else {
        return act.subjects.clone();
    };
    all.iter()
        .filter(|node| all.iter().all(|it| it == *node || links.cuts(node, it)))
        .cloned()
        .collect()
}

#[test]
fn a_step_accepts_every_selector() {
    for (name, keys) in examples() {
        let plain = SELECTORS.split(' ').chain(["first", "second", "new-leader"]);
        let steps = plain.map(|selector| {
            let mut keys = keys.clone();
            keys["nodes"] = json!(selector);
            json!({ "start": { name: keys } })
        });
        let steps = [json!({ "await": "new-leader" })].into_iter().chain(steps).collect_vec();
        let error =
            suite(8, &json!({ "scenario": { "steps": steps, "at": "0s", "lasting": "9s" } })).err();
        let refusal = match name {
            "scenario" => Some("cannot be a step"),
            "reconfigure" | "lose-datacentre" => Some(".nodes: "),
            "file-corruption" => Some("must name its nodes"),
            _ => None,
        };
        assert_eq!(error.is_some(), refusal.is_some(), "{name}: {error:?}");
        assert!(error.iter().zip(refusal).all(|(error, part)| error.contains(part)), "{error:?}");
    }
}

#[test]
fn selectors_that_could_hit_the_wrong_node_are_refused() {
    for (nodes, fault, reason) in [
        (6, "partition: { groups: [leader, n2],", "`n2` may include the leader"),
        (6, "kill: { nodes: new-leader,", "only in the steps of a scenario"),
        (6, "kill: { nodes: leeder,", "there is no node `leeder`"),
        (6, "file-corruption: { nodes: leader,", "could corrupt a majority"),
        (8, "kill: { nodes: follower,", "`follower:ROLE`"),
        (8, "kill: { nodes: leader:shart,", "there is no role `shart`"),
        (8, "kill: { nodes: [leader:shard, leader:rest],", "another role"),
    ] {
        let fault = serde_yaml::from_str(&format!("{fault} every: 1s, lasting: 1s }}")).unwrap();
        let error = suite(nodes, &fault).unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn a_selected_node_is_isolated_from_all_others() {
    for selector in ["n2", "followers", "leader:shard", "followers:shard"] {
        let fault = json!({ "partition": { "nodes": selector, "shapes": ["isolate"], "at": "0s", "lasting": "1s" } });
        check_nodes(
            &Plan::resolve(suite(cluster_size(selector), &fault).unwrap(), 1),
            selector,
            "one",
        );
    }
}
