//! Faults that drop packets between some nodes.
//!
//! Partitions may overlap: a link is cut while any fault in force cuts it. The shape determines how
//! a partition looks, and the seed which nodes are on which side. Most shapes are cut and healed at
//! once. A `swizzle` cuts nodes off one after another and reconnects them in another order, so that
//! the network changes all the time. Source: the partitions of Jepsen's `jepsen.nemesis`, including
//! the name `swizzle`.

use std::time::Duration;

use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::leader::{has_leader, is_leader, nodes};
use super::pace::timed;
use super::{Act, Family, Pace, Scene, Stroke};
use crate::plan::configuration;
use crate::plan::grudge::Grudge;
use crate::plan::shuffled;
use crate::plan::suite::{Mistake, Step, Suite, known_keyspace, known_nodes};

timed! {
    /// Parameters of partitions.
    pub struct PartitionSpec {
        /// Possible shapes. One is drawn each time.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub shapes: Vec<Shape>,
        /// Or a fixed split: groups of nodes that cannot reach each other.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub groups: Vec<Vec<String>>,
        /// Or the replicas of this key: each of them is cut off from all other nodes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub primaries_of: Option<String>,
        /// With `shapes`: `leader` for a cut around whoever leads. Empty: the seed decides.
        #[serde(default, deserialize_with = "nodes", skip_serializing_if = "Vec::is_empty")]
        pub nodes: Vec<String>,
    }
}

/// Shapes of a partition. The seed decides which nodes are on which side.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Shape {
    /// A majority and a minority that cannot reach each other.
    Halves,
    /// One node is cut off from all others.
    Isolate,
    /// Every node is cut off from all others.
    Shatter,
    /// Two groups. Packets from one to the other are dropped, those in the other direction pass.
    OneWay,
    /// Two groups that cannot reach each other, and one node that reaches both.
    Bridge,
    /// Every node reaches a majority, and no two nodes reach the same one.
    MajorityRing,
    /// Each directed link is cut with a probability of one half.
    Random,
    /// Cuts off a majority of the nodes one after another, and reconnects them in another order.
    Swizzle,
    /// One data centre is cut off from all others.
    Datacentre,
}

impl Shape {
    /// Returns the smallest number of nodes among which this shape cuts anything.
    pub(super) fn least_nodes(self) -> usize {
        if matches!(self, Shape::Bridge | Shape::MajorityRing) { 3 } else { 2 }
    }
}

/// Draws partitions as a suite asks for them.
pub(super) struct Partitions<'a>(pub &'a PartitionSpec);

impl Family for Partitions<'_> {
    fn pace(&self) -> Pace {
        self.0.pace()
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        let below = |name: &str| [at, &[name.into()]].concat();
        let PartitionSpec { shapes, groups, primaries_of, nodes, .. } = self.0;
        if is_leader(nodes) {
            has_leader(suite, &below("nodes"))?;
            if shapes.is_empty() || shapes.contains(&Shape::Swizzle) {
                let message =
                    "needs shapes other than swizzle, which cuts off one node after another";
                return Err(Mistake::at(&below("nodes"), message));
            }
            if let Some(number) = shapes.iter().position(|shape| *shape == Shape::Datacentre) {
                let message = "cuts off a data centre, whoever leads";
                return Err(Mistake::at(
                    &[&below("shapes")[..], &[number.into()]].concat(),
                    message,
                ));
            }
        } else if !nodes.is_empty() {
            let message = "is `leader` here; `groups` names nodes";
            return Err(Mistake::at(&below("nodes"), message));
        }
        if suite.cluster.nodes < 2 {
            return Err(Mistake::at(at, "one node alone cannot be cut off"));
        }
        match [!shapes.is_empty(), !groups.is_empty(), primaries_of.is_some()]
            .into_iter()
            .filter(|&is_said| is_said)
            .count()
        {
            0 => {
                return Err(Mistake::at(at, "says neither which shapes to draw from, nor which groups")
                    .help("shapes: [halves, isolate, one-way, bridge, majority-ring], or groups: [[n1], [n2, n3]]"));
            }
            1 => {}
            _ => {
                let message = "takes shapes, groups or primaries-of, not several of them";
                return Err(Mistake::at(at, message));
            }
        }
        let is_too_large = |shape: &Shape| suite.cluster.nodes < shape.least_nodes();
        if let Some(number) = shapes.iter().position(is_too_large) {
            let at = [&below("shapes")[..], &[number.into()]].concat();
            return Err(Mistake::at(&at, "cuts nothing among fewer than three nodes"));
        }
        have_datacentres(shapes, suite, &below("shapes"))?;
        groups_are_apart(suite, groups, &below("groups"))?;
        if let Some(key) = primaries_of {
            let at = below("primaries-of");
            let Some((keyspace, _)) = key.split_once(':') else {
                let message = format!("`{key}` is in no keyspace");
                return Err(Mistake::at(&at, message).help("a key begins with its own: register:1"));
            };
            known_keyspace(suite, keyspace, &at)?;
        }
        self.pace().validate(suite, at)
    }

    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        let PartitionSpec { shapes, groups, primaries_of, .. } = self.0;
        let all = scene.suite.node_names();
        if !groups.is_empty() {
            return vec![scene.whole(Act::Partition(Grudge::split(groups)))];
        }
        if let Some(key) = primaries_of {
            let alone =
                configuration::at(scene.suite, scene.planned, scene.window.at).primaries(key);
            let cuts = alone.iter().map(|node| Grudge::isolate(node, &all));
            let cut = cuts.fold(Grudge::none(), |all, cut| all.union(&cut));
            return vec![scene.whole(Act::Partition(cut))];
        }
        match shapes[rng.random_range(0..shapes.len())] {
            Shape::Swizzle => swizzle(&all, scene.window.lasting, rng),
            shape => vec![scene.whole(Act::Partition(cut(shape, scene, rng)))],
        }
    }
}

fn groups_are_apart(suite: &Suite, groups: &[Vec<String>], at: &[Step]) -> Result<(), Mistake> {
    if groups.len() == 1 {
        return Err(Mistake::at(at, "one group alone is no cut; name at least two"));
    }
    let mut seen = std::collections::BTreeSet::new();
    for (number, group) in groups.iter().enumerate() {
        let at = [at, &[number.into()]].concat();
        if group.is_empty() {
            return Err(Mistake::at(&at, "names no node"));
        }
        known_nodes(suite, group, &at)?;
        if let Some(twice) = group.iter().find(|node| !seen.insert(node.as_str())) {
            return Err(Mistake::at(&at, format!("node `{twice}` stands in the groups twice")));
        }
    }
    Ok(())
}

/// Refuses [`Shape::Datacentre`] in a cluster that has no two data centres.
pub(super) fn have_datacentres(
    shapes: &[Shape],
    suite: &Suite,
    at: &[Step],
) -> Result<(), Mistake> {
    let number = shapes.iter().position(|shape| *shape == Shape::Datacentre);
    let Some(number) = number.filter(|_| suite.cluster.datacentres.len() < 2) else {
        return Ok(());
    };
    Err(Mistake::at(&[at, &[number.into()]].concat(), "needs at least two data centres")
        .help("add to the cluster: datacentres: { east: [n1, n2], west: [n3, n4] }"))
}

/// Returns a cut of this shape between random nodes, or around a random data centre that is not lost at
/// that time.
pub(super) fn cut(shape: Shape, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Grudge {
    let all = scene.suite.node_names();
    if shape != Shape::Datacentre {
        return grudge(shape, &all, rng);
    }
    let is_lost = |centre: &String| {
        scene.planned.iter().any(|other| {
            let lost = matches!(&other.act, Act::LoseDatacentre(it) if it.datacentre == *centre);
            lost && scene.meets(other)
        })
    };
    let mut centres: Vec<(&String, &Vec<String>)> =
        scene.suite.cluster.datacentres.iter().collect();
    if centres.iter().any(|(name, _)| !is_lost(name)) {
        centres.retain(|(name, _)| !is_lost(name));
    }
    let inside = centres[rng.random_range(0..centres.len())].1.clone();
    let outside = all.into_iter().filter(|node| !inside.contains(node)).collect();
    Grudge::split(&[inside, outside])
}

/// Returns a cut of this shape, with `nodes` in a random order. *Requires* a shape other than
/// [`Shape::Datacentre`].
fn grudge(shape: Shape, nodes: &[String], rng: &mut ChaCha8Rng) -> Grudge {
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
            let surely = rng.random_range(0..links.len());
            let cut = links.iter().enumerate().filter(|(at, _)| rng.random() || *at == surely);
            cut.fold(Grudge::none(), |all, (_, (from, to))| {
                all.union(&Grudge::one_way(&[(*from).clone()], &[(*to).clone()]))
            })
        }
    }
}

/// Cuts nodes off one after another during the first third of `lasting`, and reconnects them in
/// another order during the last third.
fn swizzle(nodes: &[String], lasting: Duration, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
    let victims = &shuffled(nodes, rng)[..=nodes.len() / 2];
    let back = shuffled(victims, rng);
    let step = lasting / 3 / victims.len() as u32;
    let off = victims.iter().zip(0..);
    off.map(|(node, number)| {
        let after = step * number;
        let turn = back.iter().position(|it| it == node).unwrap_or(0) as u32;
        let stays = lasting.saturating_sub(after + step * turn);
        Stroke { after, lasting: stays, act: Act::Partition(Grudge::isolate(node, nodes)) }
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    use crate::plan::Plan;
    use crate::plan::schedule::PlannedFault;
    use crate::plan::seed::Seed;
    use crate::plan::suite::{EMBEDDED, Embedded, Suite, smoke_with};

    fn names(count: usize) -> Vec<String> {
        (1..=count).map(|number| format!("n{number}")).collect()
    }

    #[test]
    fn every_shape_cuts_something_among_as_few_nodes_as_it_asks_for() {
        use Shape::{Bridge, Halves, Isolate, MajorityRing, OneWay, Random, Shatter, Swizzle};
        for shape in [Halves, Isolate, Shatter, OneWay, Bridge, MajorityRing, Random, Swizzle] {
            for seed in 0..50 {
                let mut rng = Seed(seed).stream("shapes");
                let cut = grudge(shape, &names(shape.least_nodes()), &mut rng);
                assert!(!cut.is_empty(), "{shape:?} with seed {seed}");
            }
        }
    }

    #[test]
    fn a_swizzle_cuts_a_majority_off_one_by_one_and_all_are_back_in_time() {
        let lasting = Duration::from_secs(3);
        let strokes = swizzle(&names(5), lasting, &mut Seed(1).stream("swizzle"));
        assert_eq!(strokes.len(), 3);
        let begins: Vec<Duration> = strokes.iter().map(|stroke| stroke.after).collect();
        let ends: Vec<Duration> = strokes.iter().map(|it| it.after + it.lasting).collect();
        assert!(begins.is_sorted() && begins[0] < begins[1] && begins[1] < begins[2]);
        assert!(
            begins.iter().max() < ends.iter().min(),
            "all victims must be cut off at the same time"
        );
        assert_eq!(ends.iter().max(), Some(&lasting));
    }

    #[test]
    fn a_data_centre_is_cut_off_as_a_whole_unless_it_is_lost_then() {
        let text = Embedded::named("datacentre-outage").expect("it is embedded").text;
        let suite = Suite::parse("datacentre-outage", text).expect("the embedded suite is valid");
        let mut cut_off = BTreeSet::new();
        for seed in 0..50 {
            let faults = Plan::resolve(suite.clone(), seed).faults;
            let is_loss = |fault: &&PlannedFault| fault.act.kind() == "lose-datacentre";
            let lost = faults.iter().find(is_loss).expect("one is lost");
            for cut in faults.iter().filter(|fault| fault.act.kind() == "partition") {
                let sides = cut.act.sides().expect("a clean split");
                let inside = sides.into_iter().find(|side| side.len() == 2).expect("two nodes");
                let meets = cut.at < lost.end() && lost.at < cut.end();
                assert!(!meets || lost.act.nodes() != inside, "seed {seed}: {cut:?}");
                cut_off.insert(inside.join(" "));
            }
        }
        assert_eq!(Vec::from_iter(cut_off), ["n1 n2", "n3 n4", "n5 n6"]);
        let refused = smoke_with("", &["partition: { shapes: [datacentre], at: 1s, lasting: 1s }"]);
        let refused = refused.expect_err("there is one data centre");
        assert!(refused.contains("shapes[0]: needs at least two data centres"), "{refused}");
    }

    #[test]
    fn the_primaries_of_a_key_are_those_the_store_asks() {
        let suite = Suite::parse("smoke", EMBEDDED[0].text).expect("the embedded suite is valid");
        let configuration = configuration::at(&suite, &[], Duration::ZERO);
        let primaries = configuration.primaries("register:7");
        assert_eq!(primaries.len(), 3);
        assert_ne!(primaries, configuration.primaries("register:8"), "two keys, two lists");
    }
}
