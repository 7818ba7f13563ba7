//! Faults that drop packets between some nodes.
//!
//! Partitions may overlap: a link is cut while any fault in force cuts it. The shape determines how
//! a partition looks, and the seed which nodes are on which side. Most shapes are cut and healed at
//! once. A `swizzle` cuts nodes off one after another and reconnects them in another order, so that
//! the network changes all the time. Source: the partitions of Jepsen's `jepsen.nemesis`, including
//! the name `swizzle`.

use std::collections::BTreeMap;
use std::time::Duration;

use rand::RngExt;
use serde_json::{Value, json};

use super::prelude::*;
use crate::cluster::Dropped;
use crate::plan::configuration;
use crate::plan::fault::leader::{has_leader, is_leader};
use crate::plan::fault::links::{Shape, cut, grudge, have_datacentres};
use crate::plan::grudge::Grudge;
use crate::plan::suite::{different_nodes, known_keyspace, known_nodes};
use crate::targets::bundled::placement;

timed! {
    /// Parameters of partitions.
    pub struct PartitionSpec {
        /// Possible shapes. One is drawn each time.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub shapes: Vec<Shape>,
        /// Or a fixed split: groups of nodes that cannot reach each other.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(with = "Vec<Vec<NodeOrRole>>")]
        pub groups: Vec<Vec<String>>,
        /// Or the replicas of this key: each of them is cut off from all other nodes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub primaries_of: Option<String>,
        /// With `shapes`: `leader` for a partition around the leader, or the roles to split. Empty: the seed decides.
        #[serde(default, deserialize_with = "nodes", skip_serializing_if = "Vec::is_empty")]
        #[schemars(with = "NodesOrLeader")]
        pub nodes: Vec<String>,
    }
}

impl PartitionSpec {
    /// Returns the nodes among which shapes are drawn, unless these are all nodes.
    fn subset(&self) -> Option<&[String]> {
        Some(&self.nodes[..]).filter(|it| !it.is_empty() && !is_leader(it))
    }
}

pub(super) fn groups_are_apart(
    suite: &Suite,
    groups: &[Vec<String>],
    at: &[Step],
) -> Result<(), Mistake> {
    if groups.len() == 1 {
        return Err(Mistake::at(at, "a partition needs at least two groups"));
    }
    let mut seen = std::collections::BTreeSet::new();
    for (number, group) in groups.iter().enumerate() {
        let at = [at, &[number.into()]].concat();
        if group.is_empty() {
            return Err(Mistake::at(&at, "names no node"));
        }
        known_nodes(suite, group, &at)?;
        if let Some(twice) = group.iter().find(|node| !seen.insert(node.as_str())) {
            return Err(Mistake::at(&at, format!("node `{twice}` appears in the groups twice")));
        }
    }
    Ok(())
}

/// Cuts nodes off one after another during the first third of `lasting`, and reconnects them in
/// another order during the last third.
fn swizzle(nodes: &[String], lasting: Duration, rng: &mut ChaCha8Rng) -> Vec<TimedAct> {
    let victims = &shuffled(nodes, rng)[..=nodes.len() / 2];
    let back = shuffled(victims, rng);
    let step = lasting / 3 / victims.len() as u32;
    let off = victims.iter().zip(0..);
    off.map(|(node, number)| {
        let after = step * number;
        let turn = back.iter().position(|it| it == node).unwrap_or(0) as u32;
        let stays = lasting.saturating_sub(after + step * turn);
        TimedAct { after, lasting: stays, act: Act::Partition(Grudge::isolate(node, nodes)) }
    })
    .collect()
}

/// An active partition.
pub(super) struct Partition {
    grudge: Grudge,
    /// The counters before the cut began.
    before: Dropped,
}

impl Fault for Partition {
    type Options = PartitionSpec;
    type Act = Grudge;

    const ENTRY: Entry = Entry {
        kind: "partition",
        what: "Packets between some nodes are dropped. Established connections stall, as in a real \
            partition; they are not reset. Clients still reach their node.",
        parameters: &[
            Parameter {
                name: "shapes",
                takes: "list of halves, isolate, shatter, one-way, bridge, majority-ring, random, swizzle, datacentre",
                means: "a shape is chosen at random each time, as are the nodes on each side or the isolated data centre",
            },
            Parameter {
                name: "groups",
                takes: "list of lists of nodes",
                means: "or a fixed split: groups that cannot reach each other",
            },
            Parameter {
                name: "primaries-of",
                takes: "a key",
                means: "or isolate each replica of this key, according to the initial membership",
            },
            Parameter {
                name: "nodes",
                takes: "`leader`, or roles",
                means: "with `shapes`: the current leader is isolated, or on the minority side; with roles, only links among their nodes are blocked",
            },
        ],
        evidence: "packets dropped, by directed link",
        example: "partition: { shapes: [halves, one-way, swizzle], every: 2s, lasting: 1s }",
    };
    const TAGS: &[Tag] = &[Tag::CutsLinks, Tag::CausesTimeouts];
    const OFFERS: &[Offer] = &[
        ("cut in two", 4, "shapes: [halves, isolate], every: 500ms, lasting: 1400ms"),
        ("uneven cut", 3, "shapes: [one-way, random], every: 500ms, lasting: 1400ms"),
        ("bridge", 1, "shapes: [bridge, swizzle], every: 500ms, lasting: 1400ms"),
        ("all links cut", 1, "shapes: [shatter], every: 900ms, lasting: 1s"),
    ];

    fn validate(spec: &PartitionSpec, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        let below = |name: &str| [at, &[name.into()]].concat();
        let PartitionSpec { shapes, groups, primaries_of, nodes, .. } = spec;
        if is_leader(nodes) {
            has_leader(suite, &below("nodes"))?;
            if shapes.is_empty() || shapes.contains(&Shape::Swizzle) {
                let message =
                    "needs shapes other than swizzle, which isolates one node after another";
                return Err(Mistake::at(&below("nodes"), message));
            }
            if let Some(number) = shapes.iter().position(|shape| *shape == Shape::Datacentre) {
                let message = "isolates a data centre, and cannot target the leader";
                return Err(Mistake::at(
                    &[&below("shapes")[..], &[number.into()]].concat(),
                    message,
                ));
            }
        } else if spec.subset().is_some() && !suite.roles().is_empty() {
            different_nodes(suite, nodes, &below("nodes"))?;
            if shapes.is_empty() || shapes.contains(&Shape::Datacentre) {
                return Err(Mistake::at(&below("nodes"), "needs `shapes` other than datacentre"));
            }
        } else if !nodes.is_empty() {
            let message = "must be `leader` here; use `groups` to name nodes";
            return Err(Mistake::at(&below("nodes"), message));
        }
        let count = spec.subset().map_or(suite.cluster.nodes, <[String]>::len);
        if count < 2 {
            return Err(Mistake::at(at, "a single node cannot be partitioned"));
        }
        match [!shapes.is_empty(), !groups.is_empty(), primaries_of.is_some()]
            .into_iter()
            .filter(|&is_set| is_set)
            .count()
        {
            0 => {
                return Err(Mistake::at(at, "needs `shapes` or `groups`")
                    .help("shapes: [halves, isolate, one-way, bridge, majority-ring], or groups: [[n1], [n2, n3]]"));
            }
            1 => {}
            _ => {
                let message = "takes shapes, groups or primaries-of, not several of them";
                return Err(Mistake::at(at, message));
            }
        }
        let is_too_large = |shape: &Shape| count < shape.least_nodes();
        if let Some(number) = shapes.iter().position(is_too_large) {
            let at = [&below("shapes")[..], &[number.into()]].concat();
            return Err(Mistake::at(&at, "needs at least three nodes"));
        }
        have_datacentres(shapes, suite, &below("shapes"))?;
        groups_are_apart(suite, groups, &below("groups"))?;
        if let Some(key) = primaries_of {
            let at = below("primaries-of");
            let Some((keyspace, _)) = key.split_once(':') else {
                let message = format!("`{key}` is in no keyspace");
                return Err(
                    Mistake::at(&at, message).help("a key begins with its keyspace: register:1")
                );
            };
            known_keyspace(suite, keyspace, &at)?;
        }
        Ok(())
    }

    fn draw(spec: &PartitionSpec, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<TimedAct> {
        let PartitionSpec { shapes, groups, primaries_of, .. } = spec;
        let all = spec.subset().map_or_else(|| scene.suite.node_names(), <[String]>::to_vec);
        if !groups.is_empty() {
            return vec![scene.whole(Act::Partition(Grudge::split(groups)))];
        }
        if let Some(key) = primaries_of {
            let configuration = configuration::at(scene.suite, scene.planned, scene.window.at);
            let alone = placement::primaries(&configuration, key);
            let cuts = alone.iter().map(|node| Grudge::isolate(node, &all));
            let cut = cuts.fold(Grudge::none(), |all, cut| all.union(&cut));
            return vec![scene.whole(Act::Partition(cut))];
        }
        match shapes[rng.random_range(0..shapes.len())] {
            Shape::Swizzle => swizzle(&all, scene.window.lasting, rng),
            shape if spec.subset().is_some() => {
                vec![scene.whole(Act::Partition(grudge(shape, &all, rng)))]
            }
            shape => vec![scene.whole(Act::Partition(cut(shape, scene, rng)))],
        }
    }

    fn validate_act(act: &Grudge, _: &Suite, at: &[Step]) -> Result<(), Mistake> {
        if act.is_empty() { Err(Mistake::at(at, "blocks no links")) } else { Ok(()) }
    }

    /// A data centre stays the same, also while it has no members.
    fn affects_any(spec: &PartitionSpec) -> bool {
        spec.shapes.iter().any(|it| *it != Shape::Datacentre)
    }

    fn is_outage(_: &PartitionSpec) -> bool {
        true
    }

    /// Puts the first node on the smaller side of a split. Other shapes stay random.
    fn aim(spec: &PartitionSpec, keys: &mut Value, nodes: impl FnOnce() -> Vec<String>) {
        if spec.shapes.contains(&Shape::Halves) && spec.subset().is_none() {
            let nodes = nodes();
            keys["shapes"] = json!([]);
            keys["groups"] = json!(nodes.split_at(nodes.len() / 2));
        }
    }

    fn describe(act: &Grudge) -> String {
        act.to_string()
    }

    fn action(grudge: Grudge) -> impl FaultAction {
        Partition { grudge, before: Dropped::new() }
    }
}

#[async_trait]
impl FaultAction for Partition {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        self.before = cx.cluster.dropped()?;
        cx.cluster.cut(cx.fault, &self.grudge)
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        cx.cluster.mend(cx.fault)?;
        let packets = dropped_by(&self.grudge, &self.before, &cx.cluster.dropped()?);
        cx.evidence.set_effective(packets.values().any(|&count| count > 0));
        cx.evidence.note("packets dropped", packets.values().sum::<u64>());
        cx.evidence.note("by link", packets);
        Ok(Healed::Over)
    }
}

/// Returns the packets dropped on the links of `grudge` between two readings of the counters.
fn dropped_by(grudge: &Grudge, before: &Dropped, after: &Dropped) -> BTreeMap<String, u64> {
    let count =
        |reading: &Dropped, link: &(String, String)| reading.get(link).copied().unwrap_or(0);
    grudge
        .pairs()
        .map(|(from, to)| {
            let link = (from.to_owned(), to.to_owned());
            let packets = count(after, &link).saturating_sub(count(before, &link));
            (format!("{from} → {to}"), packets)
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
    fn a_swizzle_cuts_a_majority_off_one_by_one_and_all_are_back_in_time() {
        let lasting = Duration::from_secs(3);
        let acts = swizzle(&names(5), lasting, &mut Seed(1).stream("swizzle"));
        assert_eq!(acts.len(), 3);
        let begins: Vec<Duration> = acts.iter().map(|timed| timed.after).collect();
        let ends: Vec<Duration> = acts.iter().map(|it| it.after + it.lasting).collect();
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
        let primaries = placement::primaries(&configuration, "register:7");
        assert_eq!(primaries.len(), 3);
        assert_ne!(
            primaries,
            placement::primaries(&configuration, "register:8"),
            "two keys, two lists"
        );
    }

    #[test]
    fn a_partition_is_credited_only_with_what_its_own_links_dropped_meanwhile() {
        let link = |from: &str, to: &str| (from.to_owned(), to.to_owned());
        let before = Dropped::from([(link("n1", "n2"), 5), (link("n3", "n2"), 1)]);
        let after = Dropped::from([(link("n1", "n2"), 12), (link("n3", "n2"), 90)]);
        let grudge = Grudge::one_way(&["n1".to_owned()], &["n2".to_owned()]);
        let packets = dropped_by(&grudge, &before, &after);
        assert_eq!(packets, BTreeMap::from([("n1 → n2".to_owned(), 7)]));
    }
}
