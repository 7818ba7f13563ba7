//! Faults that change the members of a working cluster: nodes join, leave, are removed or replaced, or
//! get another weight.
//!
//! A plan cannot know the members at the time of such a fault, because a change takes as long as it
//! has to move data, and waits for nodes that other faults hold. So an act lists its candidates
//! in an order drawn from the seed, and when the fault begins, the first of them is chosen for which
//! the change is possible ([`Act::chosen`]). If there is none, the fault waits, and is called off at
//! its planned end.
//!
//! These faults hold no process: others may kill, stop or cut off any node during a change.

use std::collections::{BTreeMap, BTreeSet};
use std::{fmt, slice};

use itertools::Itertools as _;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize};
use store::cluster::ring::Site;

use super::pace::timed;
use super::{Act, Family, FaultSpec, Impaired, Pace, Scene, Shape, Stroke};
use crate::plan::configuration::{Configuration, WEIGHT_MAX, Weights};
use crate::plan::schedule::PlannedFault;
use crate::plan::shuffled;
use crate::plan::suite::{Mistake, Step, Suite, different_nodes, steps};

/// The weights from which one is drawn if the suite gives none.
const WEIGHTS: std::ops::RangeInclusive<u32> = 1..=3;

timed! {
    /// Parameters of nodes that join, leave, or are removed or replaced.
    pub struct MemberSpec {
        /// The nodes that may do so. Empty: any.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub nodes: Vec<String>,
    }
}

timed! {
    /// Parameters of a member that gets another weight.
    pub struct ReweighSpec {
        /// The nodes that may get it. Empty: any.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub nodes: Vec<String>,
        /// The new weight. `None`: 1 to 3, drawn from the seed.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub weight: Option<u32>,
    }
}

/// A member that is killed and loses its disk, and the spare node that takes its place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Replacement {
    /// The first of these that can be replaced is lost.
    pub lost: Vec<String>,
    /// The first spare node of these with which all keys keep their number of replicas.
    pub by: Vec<String>,
}

/// A member that gets another weight.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Reweighing {
    /// The first of these that is a member with another weight.
    pub nodes: Vec<String>,
    /// The new weight.
    pub weight: u32,
}

/// The members of a cluster at some time of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Membership {
    /// The weight of each member.
    pub(crate) weights: Weights,
    /// Nodes that are no members, and the weight with which each would join.
    pub(crate) spares: Weights,
    /// Members that are not running, or that other faults hold.
    pub(crate) busy: BTreeSet<String>,
    /// The largest number of replicas that any keyspace has in each data centre.
    pub(crate) replicas: usize,
    /// Where the members are.
    pub(crate) sites: BTreeMap<String, Site>,
}

impl Membership {
    fn centre(&self, node: &str) -> &str {
        self.sites.get(node).map_or("", |site| &site.datacentre)
    }

    /// Whether all keys keep their number of replicas if `spare` takes the place of `lost`.
    fn can_replace(&self, lost: &str, spare: &str) -> bool {
        self.centre(lost) == self.centre(spare) && self.spares[spare] > 0
            || self.suffices_with(lost, 0) && self.suffices_with(spare, 0)
    }

    /// Whether enough members in the data centre of `node` hold keys if it has this weight.
    fn suffices_with(&self, node: &str, weight: u32) -> bool {
        let weights =
            self.weights.iter().filter(|(other, _)| self.centre(other) == self.centre(node));
        let others = weights.filter(|(other, weight)| *other != node && **weight > 0).count();
        others + usize::from(weight > 0) >= self.replicas
    }

    fn free_members<'a>(&'a self, nodes: &'a [String]) -> impl Iterator<Item = &'a String> {
        nodes.iter().filter(|node| self.weights.contains_key(*node) && !self.busy.contains(*node))
    }

    /// Returns the first of `nodes` without which enough members hold keys.
    fn dispensable<'a>(&'a self, nodes: &'a [String]) -> Option<&'a String> {
        self.free_members(nodes).find(|node| self.suffices_with(node, 0))
    }

    fn spare(&self, nodes: &[String]) -> Result<String, String> {
        let spare = nodes.iter().find(|node| self.spares.contains_key(*node));
        spare.cloned().ok_or_else(|| "there is no spare node".to_owned())
    }
}

impl FaultSpec {
    /// Whether this fault changes the members of a working cluster, or their weights.
    pub(crate) fn changes_members(&self) -> bool {
        use FaultSpec::{Join, Leave, LoseDatacentre, Remove, Replace, Reweigh};
        matches!(self, LoseDatacentre(_) | Join(_) | Leave(_) | Remove(_) | Replace(_) | Reweigh(_))
    }

    /// Whether the suite leaves it to the seed which nodes this fault affects.
    pub(crate) fn affects_any(&self) -> bool {
        match self {
            // A data centre stays the same, also while it has no members.
            FaultSpec::Partition(spec) => spec.shapes.iter().any(|it| *it != Shape::Datacentre),
            FaultSpec::Reconfigure(_) => false,
            other => !other.changes_members() && other.named_nodes().is_empty(),
        }
    }
}

impl PlannedFault {
    /// Returns this fault with members in the place of spare nodes, on which it would have no effect.
    /// A spare node may still be on one side of a partition.
    ///
    /// A member that another of the `planned` faults will hold meanwhile is not taken: that fault would
    /// restart it before this one has ended.
    pub(crate) fn among_members(&self, now: &Membership, planned: &[PlannedFault]) -> PlannedFault {
        let is_reserved = |node: &String| {
            let mut holders = planned.iter().filter(|other| other.may_hold(node));
            !self.act.holds().is_empty()
                && holders.any(|other| other.may_overlap(self.at..self.end()))
        };
        let members: Vec<&String> = now.weights.keys().collect();
        let mut act = self.act.clone();
        for spare in now.spares.keys() {
            let own = act.nodes();
            let links = match &act {
                Act::Partition(links) | Act::Impair(Impaired { links, .. }) => Some(links),
                _ => None,
            };
            let is_member = |node: &str| now.weights.contains_key(node);
            let is_idle =
                links.is_none_or(|it| !it.pairs().any(|(a, b)| is_member(a) && is_member(b)));
            let is_free = |node: &&&String| {
                links.is_some()
                    || !own.contains(node) && !now.busy.contains(**node) && !is_reserved(node)
            };
            let free: Vec<&&String> = members.iter().filter(is_free).collect();
            if own.contains(spare) && is_idle && !free.is_empty() {
                act = act.swapped(spare, free[self.fault as usize % free.len()]);
            }
        }
        PlannedFault { act, ..self.clone() }
    }
}

impl Act {
    /// Whether this fault changes the members of a working cluster, or their weights.
    pub(crate) fn changes_members(&self) -> bool {
        use Act::{Join, Leave, LoseDatacentre, Remove, Replace, Reweigh};
        matches!(self, LoseDatacentre(_) | Join(_) | Leave(_) | Remove(_) | Replace(_) | Reweigh(_))
    }

    /// Returns this fault with the first of its candidates for which the change is possible `now`, or
    /// why there is none.
    pub(crate) fn chosen(&self, now: &Membership) -> Result<Act, String> {
        let impossible = |what: &str| format!("no member can {what} now");
        match self {
            Act::Join(nodes) => Ok(Act::Join(vec![now.spare(nodes)?])),
            Act::Leave(nodes) => {
                let node = now.dispensable(nodes).ok_or_else(|| impossible("leave"))?;
                Ok(Act::Leave(vec![node.clone()]))
            }
            Act::Remove(nodes) => {
                let node = now.dispensable(nodes).ok_or_else(|| impossible("be removed"))?;
                Ok(Act::Remove(vec![node.clone()]))
            }
            Act::Replace(Replacement { lost, by }) => {
                now.spare(by)?;
                now.free_members(lost).next().ok_or_else(|| impossible("be lost"))?;
                let spares = by.iter().filter(|node| now.spares.contains_key(*node));
                let mut pairs = now.free_members(lost).cartesian_product(spares);
                let pair = pairs.find(|(lost, by)| now.can_replace(lost, by));
                let (lost, by) =
                    pair.ok_or("each spare node has weight 0 or is in another data centre, so too few would hold keys")?;
                keeps_majority(now.weights.keys(), slice::from_ref(lost))?;
                Ok(Act::Replace(Replacement { lost: vec![lost.clone()], by: vec![by.clone()] }))
            }
            Act::LoseDatacentre(lost) => {
                keeps_majority(now.weights.keys(), &lost.nodes).map(|()| self.clone())
            }
            Act::Reweigh(Reweighing { nodes, weight }) => {
                let is_possible = |node: &&String| {
                    now.weights[*node] != *weight && now.suffices_with(node, *weight)
                };
                let node = now.free_members(nodes).find(is_possible);
                let node = node.ok_or_else(|| impossible(&format!("get the weight {weight}")))?;
                Ok(Act::Reweigh(Reweighing { nodes: vec![node.clone()], weight: *weight }))
            }
            other => Ok(other.clone()),
        }
    }

    /// Returns all nodes that such a fault may change.
    pub(super) fn candidates(&self) -> BTreeSet<&String> {
        match self {
            Act::Join(nodes)
            | Act::Leave(nodes)
            | Act::Remove(nodes)
            | Act::Reweigh(Reweighing { nodes, .. }) => nodes.iter().collect(),
            Act::Replace(Replacement { lost, by }) => lost.iter().chain(by).collect(),
            _ => BTreeSet::new(),
        }
    }
}

impl fmt::Display for Replacement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} by {}", self.lost.join(" or "), self.by.join(" or "))
    }
}

impl fmt::Display for Reweighing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} weight={}", self.nodes.join(" or "), self.weight)
    }
}

/// Draws nodes that join, leave, or are removed or replaced, as a suite asks for them.
pub(super) struct Changes<'a> {
    pub(super) spec: &'a MemberSpec,
    pub(super) kind: Kind,
}

/// What happens to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Join,
    Leave,
    Remove,
    Replace,
}

impl Family for Changes<'_> {
    fn pace(&self) -> Pace {
        self.spec.pace()
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        different_nodes(suite, &self.spec.nodes, &[at, &["nodes".into()]].concat())?;
        if matches!(self.kind, Kind::Join | Kind::Replace) && suite.cluster.spares == 0 {
            let message = "needs a node that is no member at first";
            return Err(Mistake::at(at, message).help("add to the cluster: spares: 1"));
        }
        if matches!(self.kind, Kind::Remove | Kind::Replace) {
            let (configuration, members) = (Configuration::initial(suite), suite.member_names());
            let keeps_one = |keyspace: &&String| {
                let one = |node| configuration.may_hold_all_copies(keyspace, slice::from_ref(node));
                members.iter().any(one)
            };
            if let Some(name) = suite.cluster.keyspaces.keys().find(keeps_one) {
                let message = "a lost disk may have the only copy of a write while w is 1";
                return Err(Mistake::at(
                    steps!["cluster", "keyspaces", name.as_str(), "w"],
                    message,
                ));
            }
        }
        self.pace().validate(suite, at)
    }

    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        if meets_change(scene) {
            return Vec::new();
        }
        let nodes = candidates(scene.suite, &self.spec.nodes, rng);
        let act = match self.kind {
            Kind::Join => Act::Join(nodes),
            Kind::Leave => Act::Leave(nodes),
            Kind::Remove => Act::Remove(nodes),
            Kind::Replace => {
                let by = shuffled(&scene.suite.node_names(), rng);
                Act::Replace(Replacement { lost: nodes, by })
            }
        };
        vec![scene.whole(act)]
    }
}

/// Draws changes of weights as a suite asks for them.
pub(super) struct Reweighings<'a>(pub &'a ReweighSpec);

impl Family for Reweighings<'_> {
    fn pace(&self) -> Pace {
        self.0.pace()
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        different_nodes(suite, &self.0.nodes, &[at, &["nodes".into()]].concat())?;
        if let Some(weight) = self.0.weight.filter(|weight| *weight > WEIGHT_MAX) {
            let message = format!("a weight is 0 to {WEIGHT_MAX}, not {weight}");
            return Err(Mistake::at(&[at, &["weight".into()]].concat(), message));
        }
        self.pace().validate(suite, at)
    }

    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        if meets_change(scene) {
            return Vec::new();
        }
        let nodes = candidates(scene.suite, &self.0.nodes, rng);
        let drawn = rng.random_range(WEIGHTS);
        let weight = self.0.weight.unwrap_or(drawn);
        vec![scene.whole(Act::Reweigh(Reweighing { nodes, weight }))]
    }
}

/// Checks that the `members` who are not `lost` can still decide on a change.
pub(super) fn keeps_majority<'a>(
    members: impl ExactSizeIterator<Item = &'a String>,
    lost: &[String],
) -> Result<(), String> {
    let all = members.len();
    let left = members.filter(|node| !lost.contains(node)).count();
    if left * 2 > all {
        return Ok(());
    }
    Err(format!("{left} of {all} members would be left, which is not more than half"))
}

/// Returns whether another change of members is planned for the same time. Members carry out one at a
/// time.
pub(super) fn meets_change(scene: &Scene<'_>) -> bool {
    scene.planned.iter().any(|other| other.act.changes_members() && scene.meets(other))
}

/// Returns the nodes that a suite names, or all, in a random order.
fn candidates(suite: &Suite, named: &[String], rng: &mut ChaCha8Rng) -> Vec<String> {
    if named.is_empty() { shuffled(&suite.node_names(), rng) } else { shuffled(named, rng) }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::plan::Plan;
    use crate::plan::fault::LostDatacentre;
    use crate::plan::grudge::Grudge;
    use crate::plan::suite::smoke_with;

    fn names(names: &[&str]) -> Vec<String> {
        names.iter().map(|&name| name.to_owned()).collect()
    }

    /// Returns a cluster of n1, n2, n3 and n4 with the weights 1, 1, 2 and 0, and the spare node n5.
    fn now() -> Membership {
        let weights = BTreeMap::from([("n1", 1), ("n2", 1), ("n3", 2), ("n4", 0)]);
        Membership {
            weights: weights.into_iter().map(|(node, weight)| (node.to_owned(), weight)).collect(),
            spares: Weights::from([("n5".to_owned(), 1)]),
            busy: BTreeSet::new(),
            replicas: 3,
            sites: BTreeMap::new(),
        }
    }

    fn chosen(act: &Act, now: &Membership) -> String {
        act.chosen(now).map_or_else(|why| why, |act| act.to_string())
    }

    #[test]
    fn the_first_node_is_chosen_for_which_the_change_is_possible() {
        let all = || names(&["n1", "n2", "n3", "n4", "n5"]);
        let reweigh = |weight| Act::Reweigh(Reweighing { nodes: all(), weight });
        assert_eq!(chosen(&Act::Join(all()), &now()), "n5");
        assert_eq!(chosen(&Act::Leave(all()), &now()), "n4", "three replicas need n1, n2 and n3");
        assert_eq!(chosen(&Act::Remove(all()), &now()), "n4");
        assert_eq!(
            chosen(&Act::Replace(Replacement { lost: all(), by: all() }), &now()),
            "n1 by n5"
        );
        assert_eq!(chosen(&reweigh(1), &now()), "n3 weight=1");
        assert_eq!(chosen(&reweigh(0), &now()), "no member can get the weight 0 now");
    }

    #[test]
    fn a_change_that_is_impossible_now_says_why() {
        let all = || names(&["n1", "n2"]);
        let busy = Membership { busy: all().into_iter().collect(), ..now() };
        assert_eq!(chosen(&Act::Join(all()), &now()), "there is no spare node");
        assert_eq!(chosen(&Act::Leave(all()), &busy), "no member can leave now");
        assert_eq!(chosen(&Act::Remove(all()), &busy), "no member can be removed now");
        let lost = Act::Replace(Replacement { lost: all(), by: names(&["n5"]) });
        assert_eq!(chosen(&lost, &busy), "no member can be lost now");
    }

    #[test]
    fn members_are_lost_only_if_a_majority_is_left() {
        let lose =
            |nodes| Act::LoseDatacentre(LostDatacentre { datacentre: "west".to_owned(), nodes });
        assert_eq!(chosen(&lose(names(&["n4", "n5"])), &now()), "west: n4 n5");
        assert!(
            chosen(&lose(names(&["n3", "n4"])), &now()).starts_with("2 of 4 members would be left")
        );
        let two = Membership { weights: now().weights.into_iter().take(2).collect(), ..now() };
        let replace = Act::Replace(Replacement { lost: names(&["n1"]), by: names(&["n5"]) });
        assert!(chosen(&replace, &two).starts_with("1 of 2 members would be left"));
    }

    #[test]
    fn a_replacement_keeps_the_replicas_of_each_data_centre() {
        let west = Site { datacentre: "west".to_owned(), ..Site::default() };
        let sites = BTreeMap::from(["n3", "n5"].map(|node| (node.to_owned(), west.clone())));
        let now = |replicas| Membership { sites: sites.clone(), replicas, ..now() };
        let replace = |lost| Act::Replace(Replacement { lost, by: names(&["n5"]) });
        assert_eq!(chosen(&replace(names(&["n1", "n3"])), &now(1)), "n1 by n5");
        assert_eq!(chosen(&replace(names(&["n1", "n3"])), &now(2)), "n3 by n5");
        assert!(chosen(&replace(names(&["n1"])), &now(2)).contains("in another data centre"));
    }

    #[test]
    fn a_spare_node_without_weight_replaces_only_a_member_that_could_leave() {
        let now = Membership { spares: Weights::from([("n5".to_owned(), 0)]), ..now() };
        let replace = |lost| Act::Replace(Replacement { lost, by: names(&["n5"]) });
        assert_eq!(chosen(&replace(names(&["n1", "n4"])), &now), "n4 by n5");
        assert!(chosen(&replace(names(&["n1"])), &now).ends_with("would hold keys"));
    }

    #[test]
    fn a_change_that_can_never_be_made_is_refused() {
        let refusal = |cluster: &str, faults: &[&str]| {
            smoke_with(cluster, faults).err().unwrap_or_else(|| panic!("accepted: {faults:?}"))
        };
        let join = "join: { at: 1s, lasting: 5s }";
        assert!(refusal("", &[join]).contains("add to the cluster: spares: 1"));
        assert!(refusal("  spares: 5\n", &[join]).contains("cluster.spares: leaves no members"));
        let reconfigure = "reconfigure: { weights: { n1: 2 }, at: 8s, lasting: 1s }";
        let refused = refusal("  spares: 1\n", &[join, reconfigure]);
        assert!(refused.contains("faults[1].reconfigure.weights") && refused.contains("`reweigh`"));
    }

    #[test]
    fn no_two_changes_are_planned_for_the_same_time() {
        let often = ["join", "leave", "replace"]
            .map(|kind| format!("{kind}: {{ every: 1s, lasting: 1s }}"));
        let suite = smoke_with("  spares: 1\n", &often.each_ref().map(String::as_str));
        let suite = suite.unwrap_or_else(|error| panic!("{error}"));
        for seed in 0..20 {
            let faults = Plan::resolve(suite.clone(), seed).faults;
            assert!(faults.len() > 3, "seed {seed}: {faults:?}");
            assert!(faults.windows(2).all(|pair| pair[0].end() <= pair[1].at), "seed {seed}");
        }
    }

    /// Returns a fault that lasts a second.
    fn planned(act: Act, at_ms: u64) -> PlannedFault {
        let (at, lasting) = (Duration::from_millis(at_ms), Duration::from_secs(1));
        PlannedFault { fault: 1, spec: 0, at, after_operations: None, lasting, leader: None, act }
    }

    #[test]
    fn a_member_that_a_later_fault_will_hold_is_not_hit_in_place_of_a_spare_node() {
        let hit = |kill_at_ms| {
            let kill = planned(Act::Kill(names(&["n2"])), kill_at_ms);
            planned(Act::Pause(names(&["n5"])), 0).among_members(&now(), &[kill]).act
        };
        assert_eq!(hit(999), Act::Pause(names(&["n3"])));
        assert_eq!(hit(1000), Act::Pause(names(&["n2"])));
    }

    #[test]
    fn a_fault_of_a_spare_node_hits_a_member_in_its_place() {
        let hit = |act| planned(act, 0).among_members(&now(), &[]).act.to_string();
        assert_eq!(hit(Act::Kill(names(&["n1", "n5"]))), "n1 n3", "n1 is killed already");
        assert_eq!(hit(Act::Wipe("n2".to_owned())), "n2");
        let all = names(&["n1", "n2", "n3", "n4", "n5"]);
        let cut_off = |node: &str| hit(Act::Partition(Grudge::isolate(node, &all)));
        assert_eq!(cut_off("n5"), "n1 n3 n4 n5 | n2");
        assert_eq!(cut_off("n4"), "n1 n2 n3 n5 | n4", "n5 is only on one side");
    }
}
