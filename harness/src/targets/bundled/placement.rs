//! Which nodes of the bundled store hold a key, as each of them computes it.

use std::collections::BTreeSet;

use store::Keyspace;
use store::cluster::ring::{NodeId, Ring, Site, Token};

use crate::plan::configuration::Configuration;

/// Returns whether all copies of an acknowledged write to `keyspace` may be on these `nodes`.
pub(crate) fn may_hold_all_copies(
    configuration: &Configuration,
    keyspace: &str,
    nodes: &[String],
) -> bool {
    let Some(&Keyspace { n, w, .. }) = configuration.keyspaces.get(keyspace) else { return false };
    let copies = configuration.centres().into_values().map(|centre| {
        let among = centre.iter().filter(|node| nodes.contains(node)).count();
        (among.min(n), centre.len().min(n))
    });
    store::config::may_hold_all_copies(w, &copies.collect::<Vec<_>>())
}

/// Returns the replicas of `key` in the order of the preference list.
pub(crate) fn primaries(configuration: &Configuration, key: &str) -> Vec<String> {
    let keyspace = key.split_once(':').and_then(|(name, _)| configuration.keyspaces.get(name));
    let n = keyspace.map_or_else(|| Keyspace::default().n, |keyspace| keyspace.n);
    let list = ring(configuration).preference(Token::of(key.as_bytes()), n);
    list.primaries.iter().map(ToString::to_string).collect()
}

/// Returns the replica sets that `node` belongs to, under the names by which the node reports
/// their Merkle roots: `accounts/n1,n2,n3`.
pub(crate) fn replica_sets(configuration: &Configuration, node: &str) -> BTreeSet<String> {
    let ring = ring(configuration);
    let sets = configuration.keyspaces.iter().flat_map(|(name, keyspace)| {
        let sets = ring.replica_sets(keyspace.n).into_iter();
        let own = sets.filter(|set| set.nodes().iter().any(|member| member.as_str() == node));
        own.map(move |set| format!("{name}/{set}"))
    });
    sets.collect()
}

fn ring(Configuration { weights, sites, seeds, .. }: &Configuration) -> Ring {
    let id = |node: &str| NodeId::new(node).expect("nodes are named n1, n2, …");
    let sites = sites.iter().map(|(node, it)| {
        (id(node), Site { datacentre: it.datacentre.clone(), rack: it.rack.clone() })
    });
    let seeds = seeds.iter().map(|(node, seed)| (id(node), seed.clone())).collect();
    Ring::with_seeds(
        weights.iter().map(|(node, weight)| (id(node), *weight)),
        sites.collect(),
        &seeds,
    )
}
