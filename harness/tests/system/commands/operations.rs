//! Tests `schism store keyspace` and `recover` with real nodes.

use super::nodes::Nodes;
use crate::workspace::{Workspace, assert_has};

#[test]
async fn keyspaces_are_changed_and_listed_as_a_configuration() {
    let workspace = Workspace::new();
    let nodes = Nodes::start(&workspace, 1, 1).await;
    let keyspace = |verb: &str, rest: &str, code| {
        workspace.schism(format!("store keyspace {verb} {} {rest}", nodes.address).trim_end(), code)
    };
    assert_has(&keyspace("add", "carts", 254).err, "--policy");
    assert_has(&keyspace("drop", "carts", 255).err, "no keyspace \"carts\"");
    assert_has(&keyspace("add", "jobs --policy consensus -n 1 -w ALL", 255).err, "majorities");
    keyspace("add", "carts --policy siblings -n 1", 0);
    keyspace("alter", "carts -w ALL --max-siblings 5", 0);
    keyspace("drop", "s", 0);
    let expected = "default: { policy: lww, n: 1, r: QUORUM, w: QUORUM }
keyspaces:
  carts: { policy: siblings, n: 1, r: QUORUM, w: ALL, max-siblings: 5 }
  r: { policy: register, n: 1, r: QUORUM, w: QUORUM }";
    assert_eq!(keyspace("list", "", 0).out.trim_end(), expected);
}

#[test]
async fn a_recovery_needs_a_stopped_node_and_the_consent_to_lose_data() {
    let workspace = Workspace::new();
    let nodes = Nodes::start(&workspace, 1, 2).await;
    let mut config: store::Config = serde_yaml::from_str(&workspace.read("c1-1.yaml")).unwrap();
    config.members.truncate(1);
    config.keyspaces.values_mut().chain(&mut config.default).for_each(|it| it.n = 1);
    workspace.write("alone.yaml", &serde_yaml::to_string(&config).unwrap());
    let is_accepted = || workspace.read("c1-1/identity.yaml").contains("accept-loss");
    workspace.schism("store recover --config alone.yaml --accept-loss", 255);
    drop(nodes);
    assert_has(&workspace.schism("store recover --config alone.yaml", 255).err, "without n2");
    assert!(!is_accepted());
    workspace.schism("store recover --config alone.yaml --accept-loss", 0);
    assert!(is_accepted());
}
