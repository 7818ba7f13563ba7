//! Selects the links that a network fault affects: a random partition, fixed groups, or the links of chosen nodes. As
//! in Jepsen, a `Grudge` is a set of directed links. A `path` parameter is the YAML location that errors point to.

use std::collections::BTreeSet;

use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use sandbox::network::fabric::CLIENTS;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::direction::Direction;
use super::{CommonOptions, DrawContext};
use crate::grudge::Grudge;
use crate::impairment::Impairment;
use crate::shuffled;
use crate::suite::{
    PathSegment, Suite, ValidationError, ValidationResult, bail_at, require_known_nodes,
};

/// One planned injection of the `impair` fault: a set of links, and the delay, loss or other harm to their packets.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ImpairAct {
    /// The affected links.
    pub links: Grudge,
    /// The impairment of their packets.
    pub how: Impairment,
}

/// Refuses an impairment that is impossible, or has no effect.
pub fn validate_impairment(impairment: &Impairment, path: &[PathSegment]) -> ValidationResult {
    if *impairment == Impairment::default() {
        bail_at!(path, "has no effect on packets");
    }
    let path_of = |name: &str| [path, &[name.into()]].concat();
    impairment.validate().map_err(|error| ValidationError::at(&path_of(error.part), error.why))
}

/// Shapes of a partition. The seed decides which nodes are on which side.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Shape {
    /// A majority and a minority that cannot reach each other.
    Halves,
    /// One node is partitioned from all others.
    Isolate,
    /// Every node is partitioned from all others.
    Shatter,
    /// Two groups. Packets from one to the other are dropped, those in the other direction pass.
    OneWay,
    /// Two groups that cannot reach each other, and one node that reaches both.
    Bridge,
    /// Every node reaches a majority, and no two nodes reach the same one.
    MajorityRing,
    /// Each directed link is blocked with a probability of one half.
    Random,
    /// Isolates a majority of the nodes one after another, and reconnects them in another order.
    Swizzle,
    /// One data centre is partitioned from all others.
    Datacentre,
}

impl Shape {
    /// Returns the smallest cluster that this shape can partition.
    pub(crate) fn min_nodes(self) -> usize {
        if matches!(self, Shape::Bridge | Shape::MajorityRing) { 3 } else { 2 }
    }
}

/// Returns a random partition of this shape. `context` has the suite and the faults that are already planned.
fn draw_partition(shape: Shape, context: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> Grudge {
    let all = context.suite.node_names();
    if shape != Shape::Datacentre {
        return draw_shape(shape, &all, rng);
    }
    // A membership fault may destroy a whole data centre at the same time. Isolating that one would have no effect.
    let is_lost = |nodes: &[String]| {
        let mut others = context.overlapping.iter();
        others.any(|other| other.act.changes_members() && other.act.reserved_nodes() == nodes)
    };
    let mut centres: Vec<(&String, &Vec<String>)> =
        context.suite.cluster.datacentres.iter().collect();
    if centres.iter().any(|(_, nodes)| !is_lost(nodes)) {
        centres.retain(|(_, nodes)| !is_lost(nodes));
    }
    let (_name, inside) = centres[rng.random_range(0..centres.len())];
    let outside = all.into_iter().filter(|node| !inside.contains(node)).collect();
    Grudge::split(&[inside.clone(), outside])
}

/// Shuffles `nodes`, and partitions them in this shape. *Requires* a shape other than [`Shape::Datacentre`].
fn draw_shape(shape: Shape, nodes: &[String], rng: &mut ChaCha8Rng) -> Grudge {
    let nodes = shuffled(nodes, rng);
    let (minority, majority) = nodes.split_at((nodes.len() - 1) / 2);
    match shape {
        Shape::Halves if minority.is_empty() => Grudge::isolate(&nodes[0], &nodes),
        Shape::Halves => Grudge::split(&[minority.to_vec(), majority.to_vec()]),
        Shape::Isolate | Shape::Swizzle => Grudge::isolate(&nodes[0], &nodes),
        Shape::Shatter => Grudge::shatter(&nodes),
        Shape::Datacentre => unreachable!("its nodes are not drawn"),
        Shape::OneWay => {
            let (from, to) = nodes.split_at(rng.random_range(1..nodes.len()));
            Grudge::one_way(from, to)
        }
        Shape::Bridge => Grudge::bridge(&nodes),
        Shape::MajorityRing => Grudge::majority_ring(&nodes),
        Shape::Random => {
            let links = nodes.iter().flat_map(|from| nodes.iter().map(move |to| (from, to)));
            let links: Vec<_> = links.filter(|(from, to)| from != to).collect();
            // At least one link is cut, because a fault must have an effect.
            let always_cut = rng.random_range(0..links.len());
            let cut =
                links.iter().enumerate().filter(|(index, _)| rng.random() || *index == always_cut);
            cut.fold(Grudge::none(), |all, (_, (from, to))| {
                all.union(&Grudge::one_way(&[(*from).clone()], &[(*to).clone()]))
            })
        }
    }
}

/// The options with which a network fault selects its links.
pub struct LinkSelection<'a> {
    /// The options that all faults have: which nodes to choose from, how many at once, and when.
    pub common: CommonOptions,
    /// The shapes to draw from.
    pub shapes: &'a [Shape],
    /// Fixed sides of the partition, in place of shapes.
    pub groups: &'a [Vec<String>],
    /// Which packets on these links are affected.
    pub direction: Direction,
    /// Whether the links are those between the clients and the chosen nodes.
    pub clients: bool,
}

impl LinkSelection<'_> {
    /// Whether a fault that targets the leader may put other nodes on the leader's side.
    /// The leader is unknown when we plan, so at run time it takes the place of the node with the most affected links.
    /// In a one-way partition with equal sides, that node could be on the wrong side. So there the leader stays alone.
    pub fn may_group_leader_with_others(&self) -> bool {
        self.direction.is_both() || !self.common.at_once.is_one()
    }

    /// Rejects options that contradict each other or the cluster. `shapes_key` is the fault's YAML key for `shapes`.
    pub fn validate(
        &self,
        shapes_key: &str,
        suite: &Suite,
        path: &[PathSegment],
    ) -> ValidationResult {
        let LinkSelection { common: CommonOptions { nodes, at_once, .. }, shapes, groups, .. } =
            self;
        let path_of = |key: &str| [path, &[key.into()]].concat();
        if self.clients {
            if !groups.is_empty() || !shapes.is_empty() {
                let other = if groups.is_empty() { shapes_key } else { "groups" };
                let message = format!("takes `clients` or `{other}`, not both");
                return Err(ValidationError::at(path, message)
                    .help("`nodes` selects the nodes whose clients are affected"));
            }
            if !suite.cluster.hosts.is_empty() {
                bail_at!(&path_of("clients"), "needs all nodes on this machine");
            }
            return Ok(());
        }
        if suite.cluster.nodes < 2 {
            bail_at!(path, "a single node has no links");
        }
        if !groups.is_empty() && (!shapes.is_empty() || !nodes.is_empty()) {
            let other = if nodes.is_empty() { shapes_key } else { "nodes" };
            bail_at!(path, "takes `{other}` or `groups`, not both");
        }
        if !at_once.is_one() && (!shapes.is_empty() || !groups.is_empty()) {
            let message = "has no effect, because the shape or the groups decide the sides";
            return Err(ValidationError::at(&path_of("at-once"), message));
        }
        let node_count =
            self.partitioned_subset(suite, false).map_or(suite.cluster.nodes, |it| it.len());
        for (index, shape) in shapes.iter().enumerate() {
            let why = match shape {
                _ if node_count < shape.min_nodes() => "needs at least three nodes",
                Shape::Shatter
                | Shape::Bridge
                | Shape::MajorityRing
                | Shape::Random
                | Shape::Swizzle
                    if !self.direction.is_both() =>
                {
                    "does not have two sides, and so takes no `direction`"
                }
                Shape::Datacentre if !nodes.is_empty() => {
                    "isolates a data centre, and cannot target `nodes`"
                }
                Shape::Swizzle if nodes.len() == 1 => {
                    "swizzle isolates one node after another, and cannot target a single one"
                }
                _ => continue,
            };
            bail_at!(&[path, &[shapes_key.into(), index.into()]].concat(), "{why}");
        }
        let index = shapes.iter().position(|shape| *shape == Shape::Datacentre);
        if let Some(index) = index.filter(|_| suite.cluster.datacentres.len() < 2) {
            let path = [path, &[shapes_key.into(), index.into()]].concat();
            return Err(ValidationError::at(&path, "needs at least two data centres")
                .help("add to the cluster: datacentres: { east: [n1, n2], west: [n3, n4] }"));
        }
        validate_groups(suite, groups, &path_of("groups"))
    }

    /// Returns the selected nodes if the shape partitions only them: all nodes are selected, or several in a target
    /// with roles (node groups). `None`: the shape is centred on one selected node.
    pub fn partitioned_subset(&self, suite: &Suite, follows_leader: bool) -> Option<Vec<String>> {
        let count = self.common.nodes.len();
        let names_roles = count > 1 && !follows_leader && !suite.roles().is_empty();
        (names_roles || count == suite.cluster.nodes).then(|| self.common.nodes.clone())
    }

    /// Returns the links between the groups, or those of `shape`, or else all links of the chosen nodes.
    pub fn draw(
        &self,
        shape: Option<Shape>,
        context: &DrawContext<'_>,
        rng: &mut ChaCha8Rng,
    ) -> Grudge {
        let (all, unreserved) = (context.suite.node_names(), context.without_reservations());
        match (shape, &self.common.nodes[..]) {
            _ if self.clients => {
                let mut common = self.common.clone();
                if common.nodes.is_empty() {
                    common.nodes = context.suite.client_nodes();
                }
                self.direction
                    .links_between(&common.choose_nodes(&unreserved, rng), &[CLIENTS.to_owned()])
            }
            _ if self.direction.is_both() && !self.groups.is_empty() => Grudge::split(self.groups),
            _ if let [first, others @ ..] = self.groups => {
                self.direction.links_between(first, &others.concat())
            }
            (None, _) => {
                self.direction.links_between(&self.common.choose_nodes(&unreserved, rng), &all)
            }
            (Some(shape), []) => {
                self.direction.restrict_partition(draw_partition(shape, context, rng), None)
            }
            (Some(shape), _)
                if let Some(nodes) =
                    self.partitioned_subset(context.suite, context.follows_leader) =>
            {
                self.direction.restrict_partition(draw_shape(shape, &nodes, rng), None)
            }
            (Some(shape), nodes) => {
                let node = &nodes[rng.random_range(0..nodes.len())];
                // Draw the shape within the node's role, because a minority only has a meaning among its replicas.
                let groups = context.suite.tested_groups();
                let role = groups.into_iter().find(|it| it.contains(node)).map(|group| group.nodes);
                let role =
                    role.filter(|it| shape != Shape::Isolate && it.len() >= shape.min_nodes());
                let links = draw_shape(shape, &role.unwrap_or(all), rng);
                let links = links.renamed(swap(most_affected_node(&links).unwrap_or(node), node));
                self.direction.restrict_partition(links, Some(node))
            }
        }
    }
}

/// Returns the node that is an endpoint of the most `links`. The first one wins a tie.
pub(super) fn most_affected_node(links: &Grudge) -> Option<&str> {
    let count =
        |node: &str| links.pairs().filter(|(from, to)| *from == node || *to == node).count();
    links.nodes().into_iter().filter(|node| *node != CLIENTS).rev().max_by_key(|node| count(node))
}

/// Returns whether these are links between clients and nodes.
pub fn includes_clients(links: &Grudge) -> bool {
    links.nodes().contains(CLIENTS)
}

/// Lists links: `n1 ↔ n2, n1 → n3`, or `n1 n2 → clients`.
pub fn describe_links(links: &Grudge) -> String {
    let nodes: Vec<&str> = links.nodes().into_iter().filter(|node| *node != CLIENTS).collect();
    let has_requests = links.pairs().any(|(from, _)| from == CLIENTS);
    let has_replies = links.pairs().any(|(_, to)| to == CLIENTS);
    match (has_requests, has_replies) {
        (false, false) => links.describe_links(),
        (true, true) => format!("{CLIENTS} ↔ {}", nodes.join(" ")),
        (true, false) => format!("{CLIENTS} → {}", nodes.join(" ")),
        (false, true) => format!("{} → {CLIENTS}", nodes.join(" ")),
    }
}

/// Returns a function that swaps two node names.
pub(crate) fn swap(first: &str, second: &str) -> impl Fn(&str) -> String {
    move |node| match node {
        _ if node == first => second.to_owned(),
        _ if node == second => first.to_owned(),
        _ => node.to_owned(),
    }
}

fn validate_groups(
    suite: &Suite,
    groups: &[Vec<String>],
    path: &[PathSegment],
) -> ValidationResult {
    if groups.len() == 1 {
        bail_at!(path, "a partition needs at least two groups");
    }
    let mut seen = BTreeSet::new();
    for (index, group) in groups.iter().enumerate() {
        let path = [path, &[index.into()]].concat();
        if group.is_empty() {
            bail_at!(&path, "names no node");
        }
        require_known_nodes(suite, group, &path)?;
        if let Some(duplicate) = group.iter().find(|node| !seen.insert(node.as_str())) {
            bail_at!(&path, "node `{duplicate}` appears in the groups twice");
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::seed::Seed;

    fn names(count: usize) -> Vec<String> {
        (1..=count).map(|number| format!("n{number}")).collect()
    }

    #[test]
    fn every_shape_cuts_something_among_as_few_nodes_as_it_asks_for() {
        use Shape::{Bridge, Halves, Isolate, MajorityRing, OneWay, Random, Shatter, Swizzle};
        for shape in [Halves, Isolate, Shatter, OneWay, Bridge, MajorityRing, Random, Swizzle] {
            for seed in 0..50 {
                let mut rng = Seed(seed).stream("shapes");
                let cut = draw_shape(shape, &names(shape.min_nodes()), &mut rng);
                assert!(!cut.is_empty(), "{shape:?} with seed {seed}");
            }
        }
    }
}
