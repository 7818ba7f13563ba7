//! Where the nodes of a cluster are: data centres, the racks in them, and the links between data
//! centres.
//!
//! ```yaml
//! cluster:
//!   nodes: 6
//!   datacentres: { east: [n1, n2], west: [n3, n4], north: [n5, n6] }
//!   wan: { delay: 5ms, jitter: 1ms, loss: 0.001 }
//! ```

use std::collections::BTreeMap;

use super::{ClusterSpec, Placement, Step, Suite, ValidationError, known_nodes, steps};
use crate::plan::configuration::Site;
use crate::plan::fault::{Impaired, validate_impairment};
use crate::plan::grudge::Grudge;
use crate::plan::impairment::Impairment;

/// Nodes, by the name of the data centre or rack that they are in.
pub type Places = BTreeMap<String, Vec<String>>;

impl Suite {
    /// Returns the data centre and rack of a node. Both are empty if the suite names none.
    pub(crate) fn site(&self, node: &str) -> Site {
        let place = |places: &Places| {
            let place = places.iter().find(|(_, nodes)| nodes.iter().any(|it| it == node));
            place.map_or_default(|(name, _)| name.clone())
        };
        Site { datacentre: place(&self.cluster.datacentres), rack: place(&self.cluster.racks) }
    }

    /// Returns the data centres and racks of all nodes.
    pub(crate) fn sites(&self) -> BTreeMap<String, Site> {
        self.node_names().iter().map(|node| (node.clone(), self.site(node))).collect()
    }

    /// Returns the nodes that clients with this placement may use.
    pub(crate) fn nodes_of(&self, placement: &Placement) -> Vec<String> {
        match placement {
            Placement::Any | Placement::PerNode => self.client_nodes(),
            Placement::Role(name) => self.nodes_of_role(name, &[]).unwrap_or_default(),
            Placement::Nodes(nodes) => nodes.clone(),
            Placement::Datacentre(name) => {
                let (nodes, serving) = (self.cluster.datacentres.get(name), self.client_nodes());
                nodes.into_iter().flatten().filter(|it| serving.contains(it)).cloned().collect()
            }
        }
    }

    /// Returns the links between nodes of different data centres, with their impairment. `None` if
    /// they are as good as those within one.
    pub(crate) fn wan(&self) -> Option<Impaired> {
        let centres: Vec<Vec<String>> = self.cluster.datacentres.values().cloned().collect();
        Some(Impaired { links: Grudge::split(&centres), how: self.cluster.wan? })
    }

    /// Returns all links between nodes with their permanent impairment, if they have one.
    pub(crate) fn lan(&self) -> Option<Impaired> {
        self.cluster.lan.map(|how| Impaired { links: Grudge::shatter(&self.node_names()), how })
    }
}

impl ClusterSpec {
    /// Returns the impairments that last for the whole run, with their keys.
    pub(crate) fn permanent_impairments(&self) -> impl Iterator<Item = (&'static str, Impairment)> {
        [("wan", self.wan), ("lan", self.lan)]
            .into_iter()
            .filter_map(|(key, how)| Some((key, how?)))
    }

    /// Removes the last node, and its data centre if it was the last one there.
    pub(crate) fn remove_last_node(&mut self) {
        let last = format!("n{}", self.nodes);
        self.nodes -= 1;
        self.hosts.remove(&last);
        for places in [&mut self.datacentres, &mut self.racks] {
            places.retain(|_, nodes| {
                nodes.retain(|node| *node != last);
                !nodes.is_empty()
            });
        }
    }
}

/// Divides the `replicas` of a key among the data centres, as evenly as their nodes allow.
pub(crate) fn spread_replicas(datacentres: &Places, replicas: usize) -> BTreeMap<&str, usize> {
    let rounds = datacentres.values().map(Vec::len).max().unwrap_or(0);
    let turns =
        (0..rounds).flat_map(|round| datacentres.iter().filter(move |it| round < it.1.len()));
    let mut counts: BTreeMap<_, _> = datacentres.keys().map(|name| (name.as_str(), 0)).collect();
    for (name, _) in turns.take(replicas) {
        *counts.entry(name).or_default() += 1;
    }
    counts
}

/// Requires that each node is in one data centre, if there are any, and in one rack at most.
pub(super) fn validate(suite: &Suite) -> Result<(), ValidationError> {
    let cluster = &suite.cluster;
    places(suite, &cluster.datacentres, steps!["cluster", "datacentres"])?;
    places(suite, &cluster.racks, steps!["cluster", "racks"])?;
    let is_placed = |node: &String| !suite.site(node).datacentre.is_empty();
    if !cluster.datacentres.is_empty()
        && let Some(node) = suite.node_names().iter().find(|node| !is_placed(node))
    {
        let message = format!("node `{node}` is in none of them");
        return Err(ValidationError::at(steps!["cluster", "datacentres"], message));
    }
    if cluster.wan.is_some() && cluster.datacentres.len() < 2 {
        return Err(ValidationError::at(
            steps!["cluster", "wan"],
            "needs at least two data centres",
        )
        .help("datacentres: { east: [n1, n2], west: [n3, n4] }"));
    }
    cluster
        .permanent_impairments()
        .try_for_each(|(key, how)| validate_impairment(&how, steps!["cluster", key]))
}

/// Refuses names that no node accepts, and nodes that do not exist or are in two places.
fn places(suite: &Suite, places: &Places, at: &[Step]) -> Result<(), ValidationError> {
    let mut place_of: BTreeMap<&String, &String> = BTreeMap::new();
    for (name, nodes) in places {
        let is_plain = name.chars().all(|it| it.is_ascii_alphanumeric() || "._-".contains(it));
        if !is_plain || !(1..=64).contains(&name.len()) {
            let message = format!("a name is 1 to 64 of `a-z A-Z 0-9 . _ -`, not {name:?}");
            return Err(ValidationError::at(at, message));
        }
        let at = [at, &[name.as_str().into()]].concat();
        if nodes.is_empty() {
            return Err(ValidationError::at(&at, "names no node"));
        }
        known_nodes(suite, nodes, &at)?;
        for (index, node) in nodes.iter().enumerate() {
            if let Some(other) = place_of.insert(node, name) {
                let message = format!("node `{node}` is in `{other}` already");
                return Err(ValidationError::at(&[&at[..], &[index.into()]].concat(), message));
            }
        }
    }
    Ok(())
}

/// Requires that the cluster has this data centre.
pub(crate) fn known_datacentre(
    suite: &Suite,
    name: &str,
    at: &[Step],
) -> Result<(), ValidationError> {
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
    Err(ValidationError::at(at, format!("there is no data centre `{name}`")).help(help))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::suite::smoke_with;

    const CENTRES: &str = "  datacentres: { east: [n1, n2, n3], west: [n4, n5] }\n";

    fn suite(of_cluster: &str) -> Result<Suite, String> {
        smoke_with(of_cluster, &["kill: { every: 3s, lasting: 1s }"])
    }

    #[test]
    fn each_node_is_in_one_data_centre() {
        let refusal = |of_cluster: &str| suite(of_cluster).expect_err("a mistake");
        for (centres, told) in [
            ("{ east: [n1, n9] }", "cluster.datacentres.east[1]: there is no node `n9`"),
            ("{ east: [n1, n2], west: [n2] }", "west[0]: node `n2` is in `east` already"),
            ("{ east: [n1, n1] }", "east[1]: node `n1` is in `east` already"),
            ("{ east: [n1, n2, n3, n4] }", "cluster.datacentres: node `n5` is in none of them"),
            ("{ east: [] }", "cluster.datacentres.east: names no node"),
            ("{ 'the east': [n1] }", "not \"the east\""),
        ] {
            let refused = refusal(&format!("  datacentres: {centres}\n"));
            assert!(refused.contains(told), "{centres}: {refused}");
        }
        let refused = refusal(&format!("{CENTRES}  racks: {{ r1: [n1], r2: [n1] }}\n"));
        assert!(refused.contains("racks.r2[0]: node `n1` is in `r1` already"), "{refused}");
    }

    #[test]
    fn links_between_data_centres_are_those_from_one_to_another() {
        let text = format!("{CENTRES}  wan: {{ delay: 5ms, loss: 0.001 }}\n");
        let wan = suite(&text).expect("valid").wan().expect("it is impaired");
        assert_eq!(wan.links.pairs().count(), 2 * 3 * 2);
        assert!(wan.links.cuts("n1", "n4") && wan.links.cuts("n4", "n1"));
        assert!(!wan.links.cuts("n1", "n2"));
        let refused = suite("  wan: { delay: 5ms }\n").expect_err("a mistake");
        assert!(refused.contains("cluster.wan: needs at least two data centres"), "{refused}");
        let refused = suite(&format!("{CENTRES}  wan: {{ loss: 2 }}\n"));
        assert!(refused.expect_err("a mistake").contains("cluster.wan.loss: must be a fraction"));
    }

    #[test]
    fn a_lan_impairs_every_link() {
        let lan = suite("  lan: { delay: 5ms, tail: 2ms }\n").unwrap().lan().unwrap();
        assert_eq!(lan.links.pairs().count(), 5 * 4);
        let refused = suite("  lan: { tail: 2ms }\n").unwrap_err();
        assert!(refused.contains("cluster.lan.tail: needs a delay"), "{refused}");
    }

    #[test]
    fn a_node_is_where_the_suite_says() {
        let text = format!("{CENTRES}  racks: {{ r1: [n1, n4] }}\n");
        let valid = suite(&text).expect("valid");
        let place = |node: &str| {
            let Site { datacentre, rack } = valid.site(node);
            format!("{datacentre} {rack}")
        };
        assert_eq!((place("n4").as_str(), place("n3").as_str()), ("west r1", "east "));
    }
}
