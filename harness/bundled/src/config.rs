//! Builds the configuration file of a node of the bundled store from the plan of a run.

use std::time::Duration;

use itertools::Itertools as _;
use plan::Plan;
use plan::configuration::Site;
use plan::suite::{ClusterSpec, Suite};
use plan::targets::{NodeContext, Peer};

/// Returns the configuration with which `node` first starts.
pub(super) fn for_node(plan: &Plan, node: &NodeContext) -> store::Config {
    let (suite_name, spec) = (&plan.suite.suite, &plan.suite.cluster);
    store::Config {
        cluster: format!("{suite_name}-{}", plan.seed),
        node: node.name.clone(),
        data: node.data.clone(),
        sync: spec.sync,
        members: members(&plan.suite, node),
        keyspaces: spec.keyspaces.clone(),
        default: Some(default_keyspace(plan)),
        metrics: None,
        limits: limits(spec),
        join: false,
        replaces: None,
        accept_loss: false,
        is_new_cluster: false,
        listen: store::config::Listen::default(),
        insecure: false,
        auth: None,
        tls: store::config::Tls::default(),
    }
}

/// Returns the members that the configuration of `node` lists: normally those with which the cluster starts. A *spare*
/// node joins later, when the members may have changed, so it lists all nodes.
fn members(suite: &Suite, node: &NodeContext) -> Vec<store::Member> {
    let members = suite.member_names();
    let is_spare = !members.contains(&node.name);
    let known = node.nodes.iter().filter(|peer| is_spare || members.contains(&peer.name));
    known.map(|peer| member_entry(suite, peer)).collect()
}

pub(super) fn member_entry(suite: &Suite, peer: &Peer) -> store::Member {
    let (Site { datacentre, rack }, weight) = (suite.site(&peer.name), suite.weight(&peer.name));
    let member = store::Member::new(&peer.name, peer.address, peer.link_address);
    store::Member { weight, datacentre, rack, ..member }
}

/// A *keyspace* is a key prefix with its own replication settings. Returns the settings for all other keys.
fn default_keyspace(plan: &Plan) -> store::Keyspace {
    // In an interactive session (`schism up`), such keys get the settings of the keyspaces, if those all agree.
    let is_interactive = plan.live_scenario().is_some();
    if is_interactive && let Ok(shared) = plan.suite.cluster.keyspaces.values().all_equal_value() {
        return shared.clone();
    }
    let defaults = store::Keyspace::default();
    if plan.suite.cluster.datacentres.is_empty() || !plan.changes_members() {
        return defaults;
    }
    // A node may join in a new data centre. The store refuses that if read and write quorums have the default of 1.
    store::Keyspace { r: store::Level::Quorum, w: store::Level::Quorum, ..defaults }
}

/// Returns a node's limits: the defaults, overridden by the suite. To "reap" is to garbage-collect tombstones.
fn limits(spec: &ClusterSpec) -> store::Limits {
    let defaults = store::Limits::default();
    let ms = |every: Option<Duration>| every.map(|every| every.as_millis() as u64);
    store::Limits {
        deadline_ms: spec.timeout.as_millis() as u64,
        reap_every_ms: ms(spec.reap_every).unwrap_or(defaults.reap_every_ms),
        gossip_every_ms: ms(spec.gossip_every).unwrap_or(defaults.gossip_every_ms),
        memtable_bytes: spec.memtable_bytes.unwrap_or(defaults.memtable_bytes),
        hint_bytes: spec.hint_bytes.unwrap_or(defaults.hint_bytes),
        hint_age_ms: ms(spec.hint_age).unwrap_or(defaults.hint_age_ms),
        ..defaults
    }
}

#[cfg(test)]
mod tests {
    use plan::suite::EmbeddedSuite;

    use super::*;

    #[test]
    fn a_node_reaps_as_often_as_its_suite_says() {
        let limits = |name: &str| {
            let text = EmbeddedSuite::named(name).expect("it is embedded").text;
            limits(&Suite::parse(name, text).expect("it is valid").cluster)
        };
        assert_eq!(limits("tombstones").reap_every_ms, 1_000);
        let defaults = store::Limits::default();
        assert_eq!(limits("smoke"), store::Limits { deadline_ms: 500, ..defaults });
    }
}
