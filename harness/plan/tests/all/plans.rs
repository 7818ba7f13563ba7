//! Tests that a seed determines a plan, that a plan survives its file, and where clients are placed.

use plan::fault::FaultSpec;
use plan::schedule::PlannedFault;
use plan::suite::{EmbeddedSuite, Placement, STORE_SUITES, Suite};
use plan::*;

#[test]
fn clients_that_read_from_replicas_are_spread_over_all_nodes() {
    let embedded = EmbeddedSuite::named("postgres-long-fork").expect("it is embedded");
    let suite = Suite::parse(embedded.name, embedded.text).expect("the embedded suite is valid");
    let plan = Plan::resolve(suite, 1);
    let nodes: Vec<String> = plan.clients.iter().map(|it| it.nodes.join(" ")).collect();
    assert_eq!(nodes[..4], ["n1", "n2", "n3", "n1"]);
}

fn smoke() -> Suite {
    Suite::parse("smoke", STORE_SUITES[0].text).expect("the embedded suite is valid")
}

#[test]
fn the_same_seed_gives_the_same_plan() {
    assert_eq!(Plan::resolve(smoke(), 7), Plan::resolve(smoke(), 7));
    assert_ne!(Plan::resolve(smoke(), 7).faults, Plan::resolve(smoke(), 8).faults);
}

#[test]
fn a_plan_is_read_back_from_its_file() {
    let plan = Plan::resolve(smoke(), 42);
    let text = serde_yaml::to_string(&plan).expect("a plan is plain data");
    assert_eq!(serde_yaml::from_str::<Plan>(&text).expect("what was written is read"), plan);
}

#[test]
fn clients_that_sit_with_every_node_are_spread_evenly() {
    let mut suite = smoke();
    suite.workloads[0].placement = Placement::PerNode;
    let plan = Plan::resolve(suite, 1);
    let load = plan.suite.workloads[0].clients as usize;
    for node in plan.suite.node_names() {
        let seated =
            plan.clients.iter().filter(|c| c.workload == 0 && c.nodes == [node.as_str()]).count();
        assert!(seated >= load / 5 && seated <= load.div_ceil(5), "{node}: {seated} of {load}");
    }
}

#[test]
fn adding_a_fault_does_not_move_the_others() {
    let mut more = smoke();
    let extra = more.faults[0].clone();
    more.faults.push(extra);
    let before = Plan::resolve(smoke(), 9).faults;
    let after = Plan::resolve(more, 9).faults;
    let partitions = |faults: &[PlannedFault]| {
        faults.iter().filter(|f| f.spec == 0).map(|f| (f.at, f.act.clone())).collect::<Vec<_>>()
    };
    assert_eq!(partitions(&before), partitions(&after));
}

#[test]
fn wipes_are_drawn_move_no_other_fault_and_share_no_node_with_one() {
    let mut more = smoke();
    let spec = more.faults[1].common();
    more.faults.push(FaultSpec::new::<faults::wipe::Wipe>(spec));
    for seed in 0..50 {
        let plan = Plan::resolve(more.clone(), seed);
        assert_eq!(plan, Plan::resolve(more.clone(), seed));
        let (wipes, rest): (Vec<&PlannedFault>, Vec<&PlannedFault>) =
            plan.faults.iter().partition(|fault| fault.act.kind() == "wipe");
        let place = |fault: &PlannedFault| (fault.at, fault.lasting, fault.act.clone());
        let before: Vec<_> = Plan::resolve(smoke(), seed).faults.iter().map(place).collect();
        assert_eq!(rest.iter().copied().map(place).collect::<Vec<_>>(), before);
        assert!(!wipes.is_empty(), "seed {seed} draws no wipe");
        let same = |a: &PlannedFault, b: &PlannedFault| {
            a.act.reserved_nodes() == b.act.reserved_nodes() && a.at < b.end() && b.at < a.end()
        };
        let shared = |wipe: &&PlannedFault| rest.iter().any(|other| same(wipe, other));
        assert!(!wipes.iter().any(shared), "seed {seed}: {wipes:?} share a node");
        let text = serde_yaml::to_string(&plan).expect("a plan is plain data");
        assert_eq!(Plan::parse("plan.yaml", &text).expect("no mistake"), plan);
    }
}
