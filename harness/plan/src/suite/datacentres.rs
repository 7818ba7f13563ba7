//! The data centres and racks of a cluster's nodes, and the permanent network delay or loss between them.
//!
//! ```yaml
//! cluster:
//!   nodes: 6
//!   datacentres: { east: [n1, n2], west: [n3, n4], north: [n5, n6] }
//!   wan: { delay: 5ms, jitter: 1ms, loss: 0.001 }
//! ```

use std::collections::BTreeMap;

use super::{
    ClusterSpec, PathSegment, Placement, Suite, ValidationError, ValidationResult, bail_at,
    require_known_nodes, yaml_path,
};
use crate::configuration::Site;
use crate::fault::{ImpairAct, validate_impairment};
use crate::grudge::Grudge;
use crate::impairment::Impairment;

/// Nodes, by the name of the data centre or rack that they are in.
pub type NodesByLocation = BTreeMap<String, Vec<String>>;

impl Suite {
    /// Returns the data centre and rack of a node. Both are empty if the suite names none.
    pub fn site(&self, node: &str) -> Site {
        let name_in = |locations: &NodesByLocation| {
            let found = locations.iter().find(|(_, nodes)| nodes.iter().any(|it| it == node));
            found.map_or_default(|(name, _)| name.clone())
        };
        Site { datacentre: name_in(&self.cluster.datacentres), rack: name_in(&self.cluster.racks) }
    }

    /// Returns the data centres and racks of all nodes.
    pub fn sites(&self) -> BTreeMap<String, Site> {
        self.node_names().iter().map(|node| (node.clone(), self.site(node))).collect()
    }

    /// Returns the nodes that a workload's clients may connect to, given the workload's `placement` setting.
    pub fn nodes_for_placement(&self, placement: &Placement) -> Vec<String> {
        match placement {
            Placement::Any | Placement::PerNode => self.client_nodes(),
            Placement::Role(name) => self.nodes_of_role(name, &[]).unwrap_or_default(),
            Placement::Nodes(nodes) => nodes.clone(),
            Placement::Datacentre(name) => {
                let (nodes, allowed) = (self.cluster.datacentres.get(name), self.client_nodes());
                nodes.into_iter().flatten().filter(|node| allowed.contains(node)).cloned().collect()
            }
        }
    }

    /// Returns the links between data centres (a `Grudge`, in Jepsen's terms) and their delay or loss, if `wan` is set.
    pub fn wan(&self) -> Option<ImpairAct> {
        let centres: Vec<Vec<String>> = self.cluster.datacentres.values().cloned().collect();
        Some(ImpairAct { links: Grudge::split(&centres), how: self.cluster.wan? })
    }

    /// Returns the links between all pairs of nodes with their impairment, if the suite sets `lan`.
    pub fn lan(&self) -> Option<ImpairAct> {
        self.cluster.lan.map(|how| ImpairAct { links: Grudge::shatter(&self.node_names()), how })
    }
}

impl ClusterSpec {
    /// Returns the impairments that last for the whole run, each with its YAML key.
    pub fn permanent_impairments(&self) -> impl Iterator<Item = (&'static str, Impairment)> {
        let all = [("wan", self.wan), ("lan", self.lan)];
        all.into_iter().filter_map(|(key, impairment)| Some((key, impairment?)))
    }

    /// Removes the node with the highest number, and its data centre or rack if that becomes empty.
    pub fn remove_last_node(&mut self) {
        let last = format!("n{}", self.nodes);
        self.nodes -= 1;
        self.hosts.remove(&last);
        for locations in [&mut self.datacentres, &mut self.racks] {
            locations.retain(|_, nodes| {
                nodes.retain(|node| *node != last);
                !nodes.is_empty()
            });
        }
    }
}

/// Assigns the `replicas` of a key to the data centres round-robin. A data centre gets at most one for each node.
pub fn spread_replicas(datacentres: &NodesByLocation, replicas: usize) -> BTreeMap<&str, usize> {
    let rounds = datacentres.values().map(Vec::len).max().unwrap_or(0);
    let turns = (0..rounds)
        .flat_map(|round| datacentres.iter().filter(move |(_, nodes)| round < nodes.len()));
    let mut counts: BTreeMap<_, _> = datacentres.keys().map(|name| (name.as_str(), 0)).collect();
    for (name, _) in turns.take(replicas) {
        *counts.entry(name).or_default() += 1;
    }
    counts
}

/// Checks that no node is in two racks or data centres. If there are data centres, every node must be in one.
pub fn validate(suite: &Suite) -> ValidationResult {
    let cluster = &suite.cluster;
    validate_locations(suite, &cluster.datacentres, yaml_path!["cluster", "datacentres"])?;
    validate_locations(suite, &cluster.racks, yaml_path!["cluster", "racks"])?;
    let is_placed = |node: &String| !suite.site(node).datacentre.is_empty();
    if !cluster.datacentres.is_empty()
        && let Some(node) = suite.node_names().iter().find(|node| !is_placed(node))
    {
        bail_at!(yaml_path!["cluster", "datacentres"], "node `{node}` is in none of them");
    }
    if cluster.wan.is_some() && cluster.datacentres.len() < 2 {
        let error = ValidationError::new("cluster.wan", "needs at least two data centres");
        return Err(error.help("datacentres: { east: [n1, n2], west: [n3, n4] }"));
    }
    let mut impairments = cluster.permanent_impairments();
    impairments.try_for_each(|(key, value)| validate_impairment(&value, yaml_path!["cluster", key]))
}

fn validate_locations(
    suite: &Suite,
    locations: &NodesByLocation,
    path: &[PathSegment],
) -> ValidationResult {
    let mut location_of: BTreeMap<&String, &String> = BTreeMap::new();
    for (name, nodes) in locations {
        let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c));
        if !is_plain || !(1..=64).contains(&name.len()) {
            bail_at!(path, "a name is 1 to 64 of `a-z A-Z 0-9 . _ -`, not {name:?}");
        }
        let path = [path, &[name.as_str().into()]].concat();
        if nodes.is_empty() {
            bail_at!(&path, "names no node");
        }
        require_known_nodes(suite, nodes, &path)?;
        for (index, node) in nodes.iter().enumerate() {
            if let Some(other) = location_of.insert(node, name) {
                let message = format!("node `{node}` is in `{other}` already");
                return Err(ValidationError::at(&[&path[..], &[index.into()]].concat(), message));
            }
        }
    }
    Ok(())
}

/// Requires that the cluster has this data centre.
pub fn require_datacentre(suite: &Suite, name: &str, path: &[PathSegment]) -> ValidationResult {
    let centres = &suite.cluster.datacentres;
    if centres.contains_key(name) {
        return Ok(());
    }
    let known: Vec<&str> = centres.keys().map(String::as_str).collect();
    let help = if known.is_empty() {
        "add to the cluster: datacentres: { east: [n1, n2], west: [n3, n4] }".to_owned()
    } else {
        format!("there are: {}", known.join(", "))
    };
    Err(ValidationError::at(path, format!("there is no data centre `{name}`")).help(help))
}
