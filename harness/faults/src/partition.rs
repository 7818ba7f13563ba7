//! The `partition` fault: drops packets between some nodes.
//!
//! The *shape* (such as `halves`) says which links are blocked, and the seed picks the nodes for each side. A link is
//! blocked while any active fault blocks it. Most shapes are applied and healed at once, but a `swizzle` isolates nodes
//! one after another and reconnects them in another order. The shapes follow Jepsen's `jepsen.nemesis`.

use std::collections::BTreeMap;

use cluster::DroppedPackets;
use plan::configuration;
use plan::fault::direction::Direction;
use plan::fault::links::{LinkSelection, Shape};
use plan::suite::require_keyspace;

use super::prelude::*;

fault_options! {
    /// Parameters of partitions.
    pub struct PartitionSpec {
        /// A shape is chosen at random each time, as are the nodes on each side or the isolated data centre.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub shapes: Vec<Shape>,
        /// Instead of `shapes`: groups that cannot reach each other.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[serde(deserialize_with = "selector::lists")]
        #[schemars(with = "Vec<Selectors>")]
        pub groups: Vec<Vec<String>>,
        /// Instead of `shapes`: isolate each replica of this key, by the initial membership.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub primaries_of: Option<String>,
        /// Drop only inbound or outbound packets of the chosen nodes, first group or smaller side; default: both.
        #[serde(default, skip_serializing_if = "Direction::is_both")]
        pub direction: Direction,
    }
    selectors: groups
}

impl PartitionSpec {
    fn selection(&self) -> LinkSelection<'_> {
        let Self { ref shapes, ref groups, direction, .. } = *self;
        LinkSelection { common: self.common(), shapes, groups, direction, clients: false }
    }
}

/// Isolates a random majority of `nodes` one by one in the first third of `lasting`, and reconnects them in random
/// order in the last third.
fn swizzle(
    nodes: &[String],
    all: &[String],
    lasting: Duration,
    rng: &mut ChaCha8Rng,
) -> Vec<TimedAct<Grudge>> {
    let victims = &shuffled(nodes, rng)[..=nodes.len() / 2];
    let heal_order = shuffled(victims, rng);
    let step = lasting / 3 / victims.len() as u32;
    let acts = victims.iter().zip(0..).map(|(node, number)| {
        let after = step * number;
        let heal_position = heal_order.iter().position(|victim| victim == node).unwrap_or(0) as u32;
        let duration = lasting.saturating_sub(after + step * heal_position);
        TimedAct { after, lasting: duration, act: Grudge::isolate(node, all) }
    });
    acts.collect()
}

/// An active partition. Its planned injection (its *act*) is a `Grudge`, Jepsen's term for a set of blocked links.
pub struct Partition {
    grudge: Grudge,
    /// The number of dropped packets on each link when the partition began.
    dropped_at_start: DroppedPackets,
}

impl Fault for Partition {
    type Options = PartitionSpec;
    type Act = Grudge;
    type Nemesis = Partition;

    const INFO: FaultInfo = FaultInfo {
        name: "partition",
        about: "Packets between some nodes are dropped. Established connections stall, as in a real \
            partition; they are not reset. Clients still reach their node.",
        evidence: "packets dropped, by directed link",
        example: "partition: { shapes: [halves, one-way, swizzle], every: 2s, lasting: 1s }",
        nodes_help: "Isolates some of these. With `shapes`, one of them is isolated or on the minority side; \
                         but in a target with roles, several named nodes or roles are split among themselves.",
        tags: &[FaultTag::CutsLinks, FaultTag::CausesTimeouts],
        // The variants that `schism explore` draws: (label, relative frequency, options in YAML).
        explore_presets: &[
            ("two-way partition", 4, "shapes: [halves, isolate], every: 500ms, lasting: 1400ms"),
            ("asymmetric partition", 3, "shapes: [one-way, random], every: 500ms, lasting: 1400ms"),
            ("bridge", 1, "shapes: [bridge, swizzle], every: 500ms, lasting: 1400ms"),
            ("all nodes isolated", 1, "shapes: [shatter], every: 900ms, lasting: 1s"),
        ],
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &PartitionSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        let PartitionSpec { shapes, groups, primaries_of, nodes, .. } = spec;
        spec.selection().validate("shapes", suite, path)?;
        let selects_links =
            !(shapes.is_empty() && groups.is_empty() && nodes.is_empty() && spec.at_once.is_one());
        if !selects_links && primaries_of.is_none() {
            let help = "shapes: [halves, isolate, one-way, bridge, majority-ring], or groups: [[n1], [n2, n3]]";
            return Err(ValidationError::at(path, "needs `shapes`, `groups` or `nodes`").help(help));
        }
        if let Some(key) = primaries_of {
            if selects_links {
                let message = "takes shapes, groups, nodes or primaries-of, not several of them";
                return Err(ValidationError::at(path, message));
            }
            let path = [path, &["primaries-of".into()]].concat();
            if !suite.cluster.supports(Capability::Placement) {
                let message = missing_capability_message(suite, Capability::Placement);
                return Err(ValidationError::at(&path, message));
            }
            let Some((keyspace, _)) = key.split_once(':') else {
                let message = format!("`{key}` is in no keyspace");
                return Err(ValidationError::at(&path, message)
                    .help("a key begins with its keyspace: register:1"));
            };
            require_keyspace(suite, keyspace, &path)?;
        }
        Ok(())
    }

    fn draw(spec: &PartitionSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        let PartitionSpec { shapes, primaries_of, .. } = spec;
        // Usually the whole cluster is split. If `nodes` names several roles, only their nodes are.
        let subset = spec.selection().partitioned_subset(cx.suite, cx.follows_leader);
        let all = subset.unwrap_or_else(|| cx.suite.node_names());
        if let Some(key) = primaries_of {
            let configuration =
                configuration::active_at(cx.suite, cx.reconfigurations, cx.window.at);
            let target = cx.suite.cluster.target();
            let primaries =
                target.keyspaces().map_or_default(|ring| ring.primaries(&configuration, key));
            return vec![cx.for_whole_window(spec.direction.links_between(&primaries, &all))];
        }
        match (!shapes.is_empty()).then(|| shapes[rng.random_range(0..shapes.len())]) {
            Some(Shape::Swizzle) => {
                let nodes = if spec.nodes.is_empty() { &all } else { &spec.nodes };
                swizzle(nodes, &all, cx.window.lasting, rng)
            }
            shape => vec![cx.for_whole_window(spec.selection().draw(shape, cx, rng))],
        }
    }

    fn describe_options(spec: &PartitionSpec) -> OptionsInfo {
        // Every shape chooses random nodes except `datacentre`, whose nodes the suite's topology fixes.
        let has_random_shape = spec.shapes.iter().any(|shape| *shape != Shape::Datacentre);
        let splits_in_halves = spec.shapes.contains(&Shape::Halves) && spec.nodes.is_empty();
        OptionsInfo {
            // Whether `nodes: leader` isolates the leader alone, instead of a side that includes it.
            leader_is_sole_target: spec.shapes.contains(&Shape::Swizzle)
                || !spec.selection().may_group_leader_with_others(),
            targets_random_nodes: Some(spec.nodes.is_empty() && has_random_shape),
            is_outage: true,
            targeting: if splits_in_halves { Targeting::Halves } else { Targeting::Never },
            ..OptionsInfo::default()
        }
    }

    fn validate_act(act: &Grudge, _: &Suite, path: &[PathSegment]) -> ValidationResult {
        if act.is_empty() { Err(ValidationError::at(path, "blocks no links")) } else { Ok(()) }
    }

    fn describe_act(act: &Grudge) -> ActInfo {
        ActInfo::new(act, act.to_string())
    }

    fn nemesis(grudge: Grudge) -> Partition {
        Partition { grudge, dropped_at_start: DroppedPackets::new() }
    }
}

#[async_trait]
impl Nemesis for Partition {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        self.dropped_at_start = cx.cluster.links().dropped()?;
        cx.cluster.links().partition(cx.fault, &self.grudge)
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        cx.cluster.links().heal(cx.fault)?;
        let after = cx.cluster.links().dropped()?;
        record_dropped_packets(&self.grudge, &self.dropped_at_start, &after, cx.evidence);
        Ok(Healed::Done)
    }
}

/// Records the packets that `links` have dropped between two readings of the counters.
pub(super) fn record_dropped_packets(
    links: &Grudge,
    before: &DroppedPackets,
    after: &DroppedPackets,
    evidence: &mut Evidence,
) {
    let packets = dropped_by(links, before, after);
    evidence.set_effective(packets.values().any(|&count| count > 0));
    evidence.note("packets dropped", packets.values().sum::<u64>());
    evidence.note("by link", packets);
}

/// Returns the packets dropped on the links of `grudge` between two readings of the counters.
fn dropped_by(
    grudge: &Grudge,
    before: &DroppedPackets,
    after: &DroppedPackets,
) -> BTreeMap<String, u64> {
    let dropped = grudge.pairs().map(|(from, to)| {
        let link = (from.to_owned(), to.to_owned());
        let count = |reading: &DroppedPackets| reading.get(&link).copied().unwrap_or(0);
        (format!("{from} → {to}"), count(after).saturating_sub(count(before)))
    });
    dropped.collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use bundled::BundledStore;
    use plan::Plan;
    use plan::schedule::PlannedFault;
    use plan::seed::Seed;
    use plan::suite::{EmbeddedSuite, STORE_SUITES, Suite, smoke_suite_with};
    use plan::targets::keyspaces::Keyspaces;

    use super::*;

    fn names(count: usize) -> Vec<String> {
        (1..=count).map(|number| format!("n{number}")).collect()
    }

    #[test]
    fn a_swizzle_cuts_a_majority_off_one_by_one_and_all_are_back_in_time() {
        let lasting = Duration::from_secs(3);
        let acts = swizzle(&names(5), &names(5), lasting, &mut Seed(1).stream("swizzle"));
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
        let text = EmbeddedSuite::named("datacentre-outage").expect("it is embedded").text;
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
                assert!(!meets || lost.act.nodes.clone() != inside, "seed {seed}: {cut:?}");
                cut_off.insert(inside.join(" "));
            }
        }
        assert_eq!(Vec::from_iter(cut_off), ["n1 n2", "n3 n4", "n5 n6"]);
        let refused =
            smoke_suite_with("", &["partition: { shapes: [datacentre], at: 1s, lasting: 1s }"]);
        let refused = refused.expect_err("there is one data centre");
        assert!(refused.contains("shapes[0]: needs at least two data centres"), "{refused}");
    }

    #[test]
    fn the_primaries_of_a_key_are_those_the_store_asks() {
        let suite =
            Suite::parse("smoke", STORE_SUITES[0].text).expect("the embedded suite is valid");
        let configuration = configuration::active_at(&suite, &[], Duration::ZERO);
        let primaries = BundledStore.primaries(&configuration, "register:7");
        assert_eq!(primaries.len(), 3);
        assert_ne!(
            primaries,
            BundledStore.primaries(&configuration, "register:8"),
            "two keys, two lists"
        );
    }

    #[test]
    fn a_partition_is_credited_only_with_what_its_own_links_dropped_meanwhile() {
        let link = |from: &str, to: &str| (from.to_owned(), to.to_owned());
        let before = DroppedPackets::from([(link("n1", "n2"), 5), (link("n3", "n2"), 1)]);
        let after = DroppedPackets::from([(link("n1", "n2"), 12), (link("n3", "n2"), 90)]);
        let grudge = Grudge::one_way(&["n1".to_owned()], &["n2".to_owned()]);
        let packets = dropped_by(&grudge, &before, &after);
        assert_eq!(packets, BTreeMap::from([("n1 → n2".to_owned(), 7)]));
    }
}
