//! Tests the steps and refusals of changes.

use std::net::SocketAddr;

use super::*;
use crate::cluster::ring::{KeyNodes, ReplicaSet, Token};
use crate::cluster::topology::tests::{a, config};
use crate::cluster::topology::{Fence, Replication};
use crate::config::{Level, Quorum};
use crate::random::Random;

fn node(name: &str) -> NodeId {
    NodeId::new(name).unwrap()
}

fn member(number: usize, weight: u32) -> Member {
    let at = |port| SocketAddr::from(([127, 0, 0, 1], port));
    Member { weight, ..Member::new(format!("n{number}"), at(1), at(2)) }
}

fn keyspaces() -> Topology {
    let three = Replication { n: 3, r: 2.into(), w: 2.into(), quorum: Quorum::Strict };
    Topology { keyspaces: BTreeMap::from([("a".to_owned(), three)]), ..Topology::default() }
}

/// The members with their weights, and the step, of each map until the change is complete.
fn steps(mut map: ClusterMap) -> Vec<String> {
    let mut steps = Vec::new();
    loop {
        let phase = map.change.as_ref().map_or_else(String::new, |it| format!(" {}", it.phase));
        let members: Vec<String> =
            map.members.iter().map(|it| format!("{}*{}", it.node, it.weight)).collect();
        steps.push(members.join(" ") + &phase);
        let Some(next) = map.next() else { return steps };
        assert_eq!(next.epoch, map.epoch + 1);
        map = next;
    }
}

fn three() -> ClusterMap {
    ClusterMap::first((1..=3).map(|number| member(number, 1)).collect())
}

#[test]
fn a_member_joins_and_leaves_in_steps() {
    let joins = three().begin(Wish::Join(member(4, 2)), &keyspaces()).unwrap();
    let all = steps(joins.clone());
    let begun = "n1*1 n2*1 n3*1 n4*0";
    assert_eq!(
        all,
        [format!("{begun} copy"), format!("{begun} switch"), "n1*1 n2*1 n3*1 n4*2".to_owned()]
    );
    let four = joins.next().and_then(|it| it.next()).unwrap();
    let leaves = four.begin(Wish::Leave(node("n1")), &keyspaces()).unwrap();
    assert_eq!(steps(leaves)[2..], ["n1*0 n2*1 n3*1 n4*2 leave", "n2*1 n3*1 n4*2"]);
}

#[test]
fn keys_do_not_switch_to_a_member_that_died_while_they_were_copied() {
    let mut map = three().begin(Wish::Join(member(4, 1)), &keyspaces()).unwrap();
    map = map.begin(Wish::Remove(node("n2")), &keyspaces()).unwrap();
    let all = "n1*1 n2*1 n3*1 n4*0";
    assert_eq!(
        steps(map)[1..],
        [&format!("{all} copy"), &format!("{all} switch"), "n1*1 n3*1 n4*1"]
    );
}

/// Returns the maps of all steps.
fn maps(first: ClusterMap) -> impl Iterator<Item = ClusterMap> {
    std::iter::successors(Some(first), ClusterMap::next)
}

#[test]
fn a_dead_joiner_is_removed_without_loss_until_its_join_is_complete() {
    let single = Topology::of(&config(&[1; 3], ""));
    let losses = maps(three().begin(Wish::Join(member(4, 1)), &single).unwrap()).map(|map| {
        let next = map.begin(Wish::Remove(node("n4")), &single).unwrap();
        assert_eq!(steps(next.clone()).last().unwrap(), "n1*1 n2*1 n3*1");
        map.loss(&next, &single, &BTreeSet::new(), |_| true).is_some()
    });
    assert_eq!(losses.collect::<Vec<_>>(), [false, false, true]);
}

#[test]
fn a_disk_that_has_not_caught_up_is_no_copy() {
    let next = three().begin(Wish::Replace(node("n3"), member(4, 1)), &keyspaces()).unwrap();
    let loss = |lost| three().loss(&next, &keyspaces(), &lost, |_| true);
    assert!(loss([].into()).is_none() && loss([node("n2")].into()).is_some());
}

#[test]
fn a_dead_member_is_replaced_in_any_step_and_the_replacement_is_checked() {
    let far = Member { datacentre: "west".to_owned(), ..member(5, 1) };
    for map in maps(three().begin(Wish::Join(member(4, 1)), &keyspaces()).unwrap()) {
        let next = map.begin(Wish::Replace(node("n3"), member(5, 1)), &keyspaces()).unwrap();
        let again = next.begin(Wish::Replace(node("n3"), member(6, 1)), &keyspaces());
        assert_eq!(again, Err(Refusal::Replaced(node("n3"), node("n5"))));
        assert_eq!(steps(next).last().unwrap(), "n1*1 n2*1 n4*1 n5*1");
        let refusal = map.begin(Wish::Replace(node("n4"), far.clone()), &keyspaces());
        assert!(matches!(refusal, Err(Refusal::Apart { .. })), "{refusal:?}");
    }
}

#[test]
fn a_cancellation_cannot_be_cancelled() {
    let map = three().begin(Wish::Reweigh(node("n1"), 2), &keyspaces()).unwrap();
    let map = map.cancel(BTreeSet::new(), &keyspaces()).unwrap();
    assert_eq!(map.cancel(BTreeSet::new(), &keyspaces()), Err(Refusal::Cancelled));
}

#[test]
fn a_cluster_of_one_decides_without_its_joiner() {
    let map = ClusterMap::first(vec![member(1, 1)]);
    let map = map.begin(Wish::Join(member(2, 1)), &Topology::default()).unwrap();
    assert_eq!(maps(map).map(|it| it.voters().count()).collect::<Vec<_>>(), [1, 1, 2]);
}

fn change_keyspaces(from: &str, to: &str) -> ClusterMap {
    let [from, to] = [from, to].map(|it| Keyspaces::of(&config(&[1; 3], it)));
    three().begin(Wish::Keyspaces(KeyspaceChange::new(from, to)), &keyspaces()).unwrap()
}

#[test]
fn writes_satisfy_the_old_and_the_new_settings_while_a_keyspace_is_altered() {
    let settings = |from, to| -> Vec<String> {
        let topologies = maps(change_keyspaces(from, to)).map(|it| it.topology(&keyspaces()));
        let describe = |topology: Topology| {
            let Replication { n, r, w, .. } = topology.keyspaces["a"];
            format!("{n} {r} {w} {:?}", topology.other_n.get("a"))
        };
        topologies.map(describe).collect()
    };
    let [single, majority, read_one] = [a(1, 1, 1), a(3, 2, 2), a(3, 1, 3)];
    assert_eq!(
        settings(&single, &majority),
        ["1 1 QUORUM Some(3)", "3 2 QUORUM Some(1)", "3 2 2 None"]
    );
    assert_eq!(
        settings(&read_one, &majority),
        ["3 1 ALL Some(3)", "3 2 ALL Some(3)", "3 2 2 None"]
    );
}

#[test]
fn a_keyspace_is_purged_before_it_goes_unless_that_is_cancelled() {
    let states = |first| -> Vec<_> {
        let topologies = maps(first).map(|it| it.topology(&keyspaces()));
        topologies.map(|it| (it.keyspaces.contains_key("a"), it.fences.get("a").copied())).collect()
    };
    let (map, closed) = (change_keyspaces(&a(3, 2, 2), ""), Some(Fence::Closed));
    let dropped = [(true, closed), (true, Some(Fence::Purging)), (false, closed), (false, None)];
    assert_eq!(states(map.clone()), dropped);
    let cancel = |map: &ClusterMap| map.cancel(BTreeSet::new(), &keyspaces());
    assert_eq!(states(cancel(&map).unwrap()), [(true, None), (true, None)]);
    assert_eq!(cancel(&map.next().unwrap()), Err(Refusal::Purging("a".to_owned())));
}

#[test]
fn a_replacement_that_never_comes_up_is_replaced_too() {
    let map = three().begin(Wish::Replace(node("n3"), member(4, 1)), &keyspaces()).unwrap();
    let few = map.cancel(BTreeSet::new(), &keyspaces()).unwrap_err().to_string();
    assert!(few.contains("only 2 members would hold keys"), "{few}");
    assert_eq!(map.voters().collect::<Vec<_>>(), ["n1", "n2", "n4"].map(node));
    let map = map.begin(Wish::Replace(node("n4"), member(5, 1)), &keyspaces()).unwrap();
    assert_eq!(steps(map).last().unwrap(), "n1*1 n2*1 n5*1");
}

#[test]
fn what_is_impossible_is_refused_in_words() {
    let refused = |map: &ClusterMap, wish| {
        map.begin(wish, &keyspaces()).expect_err("an impossible wish").to_string()
    };
    let map = three();
    let few = refused(&map, Wish::Leave(node("n1")));
    assert!(few.contains("keyspace `a` has 3 replicas, and only 2 members"), "{few}");
    assert_eq!(refused(&map, Wish::Join(member(1, 1))), "`n1` is a member already");
    assert_eq!(refused(&map, Wish::Leave(node("n9"))), "`n9` is not a member");
    let busy = map.begin(Wish::Reweigh(node("n1"), 2), &keyspaces()).unwrap();
    assert!(refused(&busy, Wish::Join(member(4, 1))).contains("another change is under way"));
}

#[test]
fn a_map_with_an_impossible_name_is_not_read() {
    let text = serde_yaml::to_string(&three()).unwrap();
    assert_eq!(serde_yaml::from_str::<ClusterMap>(&text).unwrap(), three());
    let error = serde_yaml::from_str::<ClusterMap>(&text.replace("n2", "n/2")).unwrap_err();
    assert!(error.to_string().contains("a node's name is 1 to 64"), "{error}");
}

#[test]
fn a_second_data_centre_is_refused_while_quorums_are_made_for_one() {
    let far = Member { datacentre: "west".to_owned(), ..member(4, 1) };
    let why = three().begin(Wish::Join(far.clone()), &keyspaces()).unwrap_err().to_string();
    assert!(
        why.contains("has 4 replicas of each key then, and reads with r: 2 would miss"),
        "{why}"
    );
    let mut spread = keyspaces();
    let keyspace = spread.keyspaces.get_mut("a").unwrap();
    (keyspace.r, keyspace.w) = (Level::Quorum, Level::Quorum);
    let map = three().begin(Wish::Join(far), &spread).unwrap();
    let nodes = map.topology(&spread).rings().place(Token(7), 3);
    assert_eq!((nodes.list.primaries.len(), nodes.owners().len()), (3, 4));
}

#[test]
fn all_members_of_a_lost_data_centre_can_be_removed() {
    let place = |number: usize| Member {
        datacentre: if number <= 3 { "west" } else { "east" }.to_owned(),
        ..member(number, 1)
    };
    let mut map = ClusterMap::first((1..=5).map(place).collect());
    for dead in ["n1", "n2", "n3"] {
        map = map.begin(Wish::Remove(node(dead)), &keyspaces()).unwrap();
    }
    while let Some(next) = map.next() {
        map = next;
    }
    assert_eq!(map.members, [place(4), place(5)]);
    let joins = map.begin(Wish::Join(place(6)), &keyspaces()).unwrap();
    assert_eq!(steps(joins).last().unwrap(), "n4*1 n5*1 n6*1");
    let why = map.begin(Wish::Join(member(7, 1)), &keyspaces()).unwrap_err();
    assert_eq!(why, Refusal::Nowhere("n7".to_owned()));
}

#[test]
fn reads_of_each_map_find_the_writes_of_those_before_and_after_it() {
    let mut changes = 0;
    for seed in 0..60 {
        let mut random = Random(seed);
        let mut map = ClusterMap::first((1..=5).map(|number| member(number, 1)).collect());
        for step in 0..12 {
            let any = node(&format!("n{}", 1 + random.below(8)));
            let wish = match random.below(5) {
                0 => Wish::Join(member(1 + random.below(8), 1)),
                1 => Wish::Leave(any),
                2 => Wish::Remove(any),
                3 => Wish::Replace(any, member(6 + step, 1)),
                _ => Wish::Reweigh(any, random.below(3) as u32),
            };
            let next = match random.below(4) {
                0 => map.cancel(BTreeSet::new(), &keyspaces()).ok(),
                1 => map.begin(wish, &keyspaces()).ok(),
                _ => map.next(),
            };
            let Some(next) = next else { continue };
            changes += 1;
            let [before, after] = [&map, &next].map(|map| map.topology(&keyspaces()).rings());
            for _ in 0..20 {
                let token = Token((random.below(1 << 30) as u64) << 34);
                let [before, after] = [&before, &after].map(|rings| rings.place(token, 3));
                let finds = |reader: &KeyNodes, writer: &KeyNodes| {
                    let (read, (first, second)) =
                        (reader.list.replica_set(), writer.replica_sets());
                    let groups: Vec<ReplicaSet> =
                        [Some(first), second].into_iter().flatten().collect();
                    groups.contains(&read)
                };
                let is_safe = finds(&before, &after) && finds(&after, &before);
                assert!(is_safe, "seed {seed}: {map:?} and {next:?}: {before:?}, {after:?}");
            }
            map = next;
        }
    }
    assert!(changes > 200, "only {changes} maps followed each other");
}

#[test]
fn a_conversion_changes_the_quorums_first_and_the_policy_while_the_keyspace_is_closed() {
    let mut map = change_keyspaces(
        "a: {policy: lww, n: 1, r: 1, w: 1}",
        "a: {policy: consensus, n: 3, r: 2, w: 2}",
    );
    let change = &mut map.change.as_mut().unwrap().keyspaces;
    *change = change.take().unwrap().into_conversion();
    let describe = |map: ClusterMap| {
        let settings = map.active_keyspaces().unwrap().get("a").cloned().unwrap();
        format!("{} {} {:?}", settings.policy, settings.n, map.fences().get("a"))
    };
    let cancelled = map.next().unwrap().cancel(BTreeSet::new(), &keyspaces()).unwrap();
    assert_eq!(
        maps(map).map(describe).collect::<Vec<_>>(),
        ["lww 1 None", "lww 3 Some(Closed)", "consensus 3 Some(Closed)", "consensus 3 None"]
    );
    assert_eq!(
        maps(cancelled).map(describe).collect::<Vec<_>>(),
        ["lww 3 None", "lww 1 None", "lww 1 None"]
    );
}

#[test]
fn a_cancellation_keeps_the_larger_write_quorum_only_while_reads_rely_on_it() {
    let copy = change_keyspaces(&a(3, 2, 2), &a(3, 1, 3));
    let w = |map: &ClusterMap| {
        map.cancel(BTreeSet::new(), &keyspaces()).unwrap().topology(&keyspaces()).keyspaces["a"].w
    };
    assert_eq!([w(&copy), w(&copy.next().unwrap())], [Level::Count(2), Level::All]);
}

#[test]
fn local_and_global_majorities_do_not_add_up_to_all_replicas() {
    let [from, to] = ["LOCAL_QUORUM", "QUORUM"]
        .map(|it| format!("a: {{policy: register, n: 1, r: {it}, w: {it}}}"));
    let mut map = change_keyspaces(&from, &to);
    "west".clone_into(&mut map.members[0].datacentre);
    assert_eq!(map.topology(&keyspaces()).keyspaces["a"].w, Level::EachQuorum);
}
