//! Selects the links that a network fault affects.

use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Scene;
use crate::plan::grudge::Grudge;
use crate::plan::impairment::Impairment;
use crate::plan::shuffled;
use crate::plan::suite::{Mistake, Step, Suite};

/// The highest accepted rate in bits a second. At this rate, sending the shortest packet takes as
/// long as its detour through the harness, so a higher one has no measurable effect.
const RATE_MAX: u64 = 10_000_000;

/// Links and their impairment.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Impaired {
    /// The affected links: those that this partition would cut.
    pub links: Grudge,
    /// The impairment of their packets.
    pub how: Impairment,
}

/// Refuses an impairment that is impossible, or has no effect.
pub(crate) fn validate_impairment(how: &Impairment, at: &[Step]) -> Result<(), Mistake> {
    if *how == Impairment::default() {
        return Err(Mistake::at(at, "has no effect on packets"));
    }
    let below = |name: &str| [at, &[name.into()]].concat();
    how.validate().map_err(|nonsense| Mistake::at(&below(nonsense.part), nonsense.why))?;
    if how.rate.is_some_and(|rate| rate > RATE_MAX) {
        let message =
            format!("is too high to have a measurable effect: at most {RATE_MAX} bits per second");
        return Err(Mistake::at(&below("rate"), message));
    }
    Ok(())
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
    /// Returns the smallest number of nodes among which this shape cuts anything.
    pub(crate) fn least_nodes(self) -> usize {
        if matches!(self, Shape::Bridge | Shape::MajorityRing) { 3 } else { 2 }
    }
}

/// Refuses [`Shape::Datacentre`] in a cluster that has no two data centres.
pub(crate) fn have_datacentres(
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
pub(crate) fn cut(shape: Shape, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Grudge {
    let all = scene.suite.node_names();
    if shape != Shape::Datacentre {
        return grudge(shape, &all, rng);
    }
    let is_lost = |nodes: &[String]| {
        scene.planned.iter().any(|other| {
            let lost = other.act.changes_members() && other.act.holds() == nodes;
            lost && scene.meets(other)
        })
    };
    let mut centres: Vec<(&String, &Vec<String>)> =
        scene.suite.cluster.datacentres.iter().collect();
    if centres.iter().any(|(_, nodes)| !is_lost(nodes)) {
        centres.retain(|(_, nodes)| !is_lost(nodes));
    }
    let inside = centres[rng.random_range(0..centres.len())].1.clone();
    let outside = all.into_iter().filter(|node| !inside.contains(node)).collect();
    Grudge::split(&[inside, outside])
}

/// Returns a cut of this shape, with `nodes` in a random order. *Requires* a shape other than
/// [`Shape::Datacentre`].
pub(crate) fn grudge(shape: Shape, nodes: &[String], rng: &mut ChaCha8Rng) -> Grudge {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::seed::Seed;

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
}
