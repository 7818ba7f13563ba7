//! Tests how membership changes choose their nodes, and how faults avoid spare nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use faults::lose_datacentre::LostDatacentre;
use faults::replace::Replacement;
use faults::reweigh::Reweighing;
use plan::Plan;
use plan::configuration::Weights;
use plan::fault::Act;
use plan::fault::members::*;
use plan::grudge::Grudge;
use plan::schedule::PlannedFault;
use plan::suite::smoke_suite_with;

fn names(names: &[&str]) -> Vec<String> {
    names.iter().map(|&name| name.to_owned()).collect()
}

/// Returns a cluster of n1, n2, n3 and n4 with the weights 1, 1, 2 and 0, and the spare node n5.
fn now() -> MembershipSnapshot {
    let weights = BTreeMap::from([("n1", 1), ("n2", 1), ("n3", 2), ("n4", 0)]);
    MembershipSnapshot {
        weights: weights.into_iter().map(|(node, weight)| (node.to_owned(), weight)).collect(),
        spares: Weights::from([("n5".to_owned(), 1)]),
        busy: BTreeSet::new(),
        replication_factor: 3,
        datacentres: BTreeMap::new(),
    }
}

fn chosen(act: &Act, now: &MembershipSnapshot) -> String {
    act.narrow_to_eligible(now).map_or_else(|why| why, |act| act.to_string())
}

#[test]
fn the_first_node_is_chosen_for_which_the_change_is_possible() {
    let all = || names(&["n1", "n2", "n3", "n4", "n5"]);
    let reweigh =
        |weight| Act::new::<faults::reweigh::Reweigh>(Reweighing { nodes: all(), weight });
    assert_eq!(chosen(&Act::new::<faults::join::Join>(all()), &now()), "n5");
    assert_eq!(
        chosen(&Act::new::<faults::leave::Leave>(all()), &now()),
        "n4",
        "three replicas need n1, n2 and n3"
    );
    assert_eq!(chosen(&Act::new::<faults::remove::Remove>(all()), &now()), "n4");
    assert_eq!(
        chosen(
            &Act::new::<faults::replace::Replace>(Replacement { lost: all(), by: all() }),
            &now()
        ),
        "n1 by n5"
    );
    assert_eq!(chosen(&reweigh(1), &now()), "n3 weight=1");
    assert_eq!(chosen(&reweigh(0), &now()), "no member can get the weight 0 now");
}

#[test]
fn a_change_that_is_impossible_now_says_why() {
    let all = || names(&["n1", "n2"]);
    let busy = MembershipSnapshot { busy: all().into_iter().collect(), ..now() };
    assert_eq!(chosen(&Act::new::<faults::join::Join>(all()), &now()), "there is no spare node");
    assert_eq!(chosen(&Act::new::<faults::leave::Leave>(all()), &busy), "no member can leave now");
    assert_eq!(
        chosen(&Act::new::<faults::remove::Remove>(all()), &busy),
        "no member can be removed now"
    );
    let lost =
        Act::new::<faults::replace::Replace>(Replacement { lost: all(), by: names(&["n5"]) });
    assert_eq!(chosen(&lost, &busy), "no member can be lost now");
}

#[test]
fn members_are_lost_only_if_a_majority_is_left() {
    let lose = |nodes| {
        Act::new::<faults::lose_datacentre::LoseDatacentre>(LostDatacentre {
            datacentre: "west".to_owned(),
            nodes,
        })
    };
    assert_eq!(chosen(&lose(names(&["n4", "n5"])), &now()), "west: n4 n5");
    assert!(
        chosen(&lose(names(&["n3", "n4"])), &now()).starts_with("2 of 4 members would be left")
    );
    let two = MembershipSnapshot { weights: now().weights.into_iter().take(2).collect(), ..now() };
    let replace = Act::new::<faults::replace::Replace>(Replacement {
        lost: names(&["n1"]),
        by: names(&["n5"]),
    });
    assert!(chosen(&replace, &two).starts_with("1 of 2 members would be left"));
}

#[test]
fn a_replacement_keeps_the_replicas_of_each_data_centre() {
    let west = "west".to_owned();
    let datacentres = BTreeMap::from(["n3", "n5"].map(|node| (node.to_owned(), west.clone())));
    let now = |replicas| MembershipSnapshot {
        datacentres: datacentres.clone(),
        replication_factor: replicas,
        ..now()
    };
    let replace =
        |lost| Act::new::<faults::replace::Replace>(Replacement { lost, by: names(&["n5"]) });
    assert_eq!(chosen(&replace(names(&["n1", "n3"])), &now(1)), "n1 by n5");
    assert_eq!(chosen(&replace(names(&["n1", "n3"])), &now(2)), "n3 by n5");
    assert!(chosen(&replace(names(&["n1"])), &now(2)).contains("in another data centre"));
}

#[test]
fn a_spare_node_without_weight_replaces_only_a_member_that_could_leave() {
    let now = MembershipSnapshot { spares: Weights::from([("n5".to_owned(), 0)]), ..now() };
    let replace =
        |lost| Act::new::<faults::replace::Replace>(Replacement { lost, by: names(&["n5"]) });
    assert_eq!(chosen(&replace(names(&["n1", "n4"])), &now), "n4 by n5");
    assert!(chosen(&replace(names(&["n1"])), &now).ends_with("would hold keys"));
}

#[test]
fn a_change_that_can_never_be_made_is_refused() {
    let refusal = |cluster: &str, faults: &[&str]| {
        smoke_suite_with(cluster, faults).err().unwrap_or_else(|| panic!("accepted: {faults:?}"))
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
    let often =
        ["join", "leave", "replace"].map(|kind| format!("{kind}: {{ every: 1s, lasting: 1s }}"));
    let suite = smoke_suite_with("  spares: 1\n", &often.each_ref().map(String::as_str));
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
    PlannedFault {
        fault: 1,
        spec: 0,
        at,
        after_operations: None,
        lasting,
        leader: None,
        role: None,
        act,
    }
}

#[test]
fn a_member_that_a_later_fault_will_hold_is_not_hit_in_place_of_a_spare_node() {
    let hit = |kill_at_ms| {
        let kill = planned(Act::new::<faults::kill::Kill>(names(&["n2"])), kill_at_ms);
        planned(Act::new::<faults::pause::Pause>(names(&["n5"])), 0)
            .with_spares_replaced(&now(), &[kill])
            .act
    };
    assert_eq!(hit(999), Act::new::<faults::pause::Pause>(names(&["n3"])));
    assert_eq!(hit(1000), Act::new::<faults::pause::Pause>(names(&["n2"])));
}

#[test]
fn a_fault_of_a_spare_node_hits_a_member_in_its_place() {
    let hit = |act| planned(act, 0).with_spares_replaced(&now(), &[]).act.to_string();
    assert_eq!(
        hit(Act::new::<faults::kill::Kill>(names(&["n1", "n5"]))),
        "n1 n3",
        "n1 is killed already"
    );
    assert_eq!(hit(Act::new::<faults::wipe::Wipe>("n2".to_owned())), "n2");
    let all = names(&["n1", "n2", "n3", "n4", "n5"]);
    let cut_off =
        |node: &str| hit(Act::new::<faults::partition::Partition>(Grudge::isolate(node, &all)));
    assert_eq!(cut_off("n5"), "n1 n3 n4 n5 | n2");
    assert_eq!(cut_off("n4"), "n1 n2 n3 n5 | n4", "n5 is only on one side");
}
