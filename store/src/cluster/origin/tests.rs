//! Tests of the rules, and a seeded simulation of two clusters whose directories get mixed up.

use std::collections::BTreeSet;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

use super::contacts::Contacts;
use super::credentials::{REJOIN_PERIOD, Relation};
use super::{Credentials, Origin};
use crate::cluster::identity::{Identity, State};
use crate::cluster::roster::Checkpoint;
use crate::cluster::topology::Topology;
use crate::migration::infer_origin;
use crate::replication::version::test_records::node;

/// An empty directory of the node with this `index` among `members`, created at the time `born`.
fn empty(index: usize, members: usize, born: u64) -> Identity {
    let name = |index: usize| node(&format!("n{}", index + 1));
    let topology =
        Topology { members: (0..members).map(|it| (name(it), 1)).collect(), ..Topology::default() };
    Identity {
        born,
        boot: born,
        checkpoint: Some(Checkpoint::of_empty_directory(born)),
        ..Identity::first("demo", name(index), State::New, topology)
    }
}

fn remember(identity: &mut Identity, other: &Identity) {
    let history = identity.roster.members.entry(other.node.clone()).or_default();
    history.record(other.boot, other.checkpoint.unwrap());
}

/// A cluster with records. Unless it `has_id`, an earlier release has created it.
fn cluster(members: usize, born: u64, has_id: bool) -> Vec<Identity> {
    let mut founders: Vec<_> =
        (0..members).map(|it| empty(it, members, born + it as u64)).collect();
    for founder in founders.iter_mut().filter(|_| !has_id) {
        founder.checkpoint = Some(Checkpoint::new(founder.born));
    }
    let mut all = founders.clone();
    for (index, member) in all.iter_mut().enumerate() {
        for other in (0..members).filter(|it| *it != index) {
            remember(member, &founders[other]);
        }
        member.state = State::Settled;
        member.roster.used.insert("default".to_owned());
        member.origin = if has_id {
            Origin::default().founded(born, members, false)
        } else {
            infer_origin(member)
        };
    }
    all
}

fn relation_at(now_micros: u64, own: &Identity, other: &Identity) -> Relation {
    let theirs = Credentials::of(other, &own.node, now_micros);
    Credentials::of(own, &other.node, now_micros).relation_to(&theirs)
}

#[test]
fn a_cluster_with_records_rejoins_only_if_it_is_small_young_and_newer_than_the_lost_disks() {
    let mut fourth = cluster(4, 100, true).remove(3);
    fourth.origin = Origin::default().founded(100, 1, false);
    let first = |members, born| cluster(members, born, true).remove(0);
    assert_eq!(relation_at(0, &first(2, 200), &fourth), Relation::Follows);
    assert_eq!(relation_at(0, &first(3, 200), &fourth), Relation::Foreign);
    assert_eq!(relation_at(0, &first(2, 50), &fourth), Relation::Foreign);
    let too_late = REJOIN_PERIOD.as_micros() as u64 + 200;
    assert_eq!(relation_at(too_late, &first(2, 200), &fourth), Relation::Foreign);

    let mut without_records = first(3, 200);
    without_records.roster.used.clear();
    assert_eq!(relation_at(too_late, &without_records, &fourth), Relation::Follows);
    without_records.origin = Origin::default().founded(200, 3, true);
    assert_eq!(relation_at(0, &without_records, &fourth), Relation::Foreign);
}

#[test]
fn a_copy_needs_one_established_member_or_all_that_any_member_knows() {
    let members = BTreeSet::from(["n2".to_owned()]);
    let missing = |contacts: &Contacts| {
        Vec::from_iter(contacts.missing_approvals(&members, |it| it == "gone"))
    };
    let mut contacts = Contacts::default();
    assert_eq!(missing(&contacts), ["n2"]);
    let defers_to = vec!["gone".to_owned(), "n3".to_owned()];
    contacts.record_approval("n2", &Credentials { defers_to, ..Credentials::default() });
    assert_eq!(missing(&contacts), ["n3"]);
    contacts.record_approval("n3", &Credentials::default());
    assert!(missing(&contacts).is_empty());

    let mut contacts = Contacts::default();
    let established = Credentials { is_established: true, ..Credentials::default() };
    contacts.record_approval("n3", &established);
    assert_eq!(missing(&contacts), ["n2"], "n3 knows nothing of this node's past");
    contacts.record_approval("n3", &Credentials { your_last_boot: Some(1), ..established });
    assert!(missing(&contacts).is_empty());
}

/// A directory, and the cluster whose records it holds.
#[derive(Clone)]
struct Disk {
    identity: Identity,
    records_of: Option<usize>,
}

/// Lets `from` dial `to`. Returns whether they connect, and exchange their records.
fn dial(disks: &mut [Disk], from: usize, to: usize, seed: u64) -> bool {
    let Ok([own, other]) = disks.get_disjoint_mut([from, to]) else { return true };
    let relation = relation_at(0, &own.identity, &other.identity);
    if let Some((ours, theirs)) = own.records_of.zip(other.records_of) {
        assert_eq!(relation == Relation::Foreign, ours != theirs, "seed {seed}: {relation:?}");
    }
    if relation == Relation::Follows {
        own.identity.origin = own.identity.origin.adopting(&other.identity.origin);
    } else if relation == Relation::Same {
        remember(&mut own.identity, &other.identity);
        remember(&mut other.identity, &own.identity);
        own.records_of = own.records_of.or(other.records_of);
        other.records_of = own.records_of;
    }
    relation == Relation::Same
}

/// Lets all nodes dial each other, and the first draw an ID if it may. Returns whether all connect.
fn heal(disks: &mut [Disk], random: u64, seed: u64) -> bool {
    let count = disks.len();
    let refusals =
        (0..count * count).filter(|it| !dial(disks, it / count, it % count, seed)).count();
    if refusals == 0 && !disks[0].identity.origin.has_id() {
        disks[0].identity.origin = disks[0].identity.origin.founded(random, count, false);
    }
    refusals == 0
}

#[test]
fn empty_directories_that_have_met_do_not_link_the_clusters_that_they_join() {
    for has_id in [false, true] {
        let wiped =
            |index| Disk { identity: empty(index, 4, 1000 + index as u64), records_of: None };
        let mut disks = [
            Disk { identity: cluster(4, 100, false).remove(0), records_of: Some(0) },
            wiped(1),
            wiped(2),
            Disk { identity: cluster(4, 200, has_id).remove(3), records_of: Some(1) },
        ];
        assert!(dial(&mut disks, 1, 2, 0));
        for (empty, member) in [(1, 0), (2, 3)] {
            assert!(!dial(&mut disks, empty, member, 0), "it must first adopt the origin");
            assert!(dial(&mut disks, empty, member, 0));
        }
        assert_eq!(relation_at(0, &disks[1].identity, &disks[2].identity), Relation::Foreign);
    }
}

#[test]
fn mixed_up_disks_never_merge_two_clusters_and_never_lock_out_the_data() {
    for seed in 0..test_size::quick_or_full(300, 10_000) {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let count = random.random_range(2..=5);
        let originals = [0, 1].map(|number| {
            let members = cluster(count, 100 + 100 * number as u64, random.random()).into_iter();
            members.map(|identity| Disk { identity, records_of: Some(number) }).collect::<Vec<_>>()
        });
        let own = random.random_range(0..2);
        let intact = random.random_range(0..count);
        let wiped = |index, time| Disk { identity: empty(index, count, time), records_of: None };
        let mut disks = originals[own].clone();
        for time in 1000..1040 {
            let index = random.random_range(0..count);
            match random.random_range(0..10) {
                0 | 1 if index != intact => disks[index] = wiped(index, time),
                2 if index != intact => {
                    disks[index] = originals[random.random_range(0..2)][index].clone();
                }
                3 => _ = heal(&mut disks, time, seed),
                _ => _ = dial(&mut disks, index, random.random_range(0..count), seed),
            }
        }
        // The operator empties the directories that the intact node refuses.
        for index in (0..count).filter(|it| *it != intact) {
            if relation_at(0, &disks[index].identity, &disks[intact].identity) == Relation::Foreign
            {
                disks[index] = wiped(index, 2000 + index as u64);
            }
        }
        for round in 0..5 {
            heal(&mut disks, 3000 + round, seed);
        }
        assert!(heal(&mut disks, 4000, seed), "seed {seed}");
        let is_whole = |it: &Disk| it.identity.origin.has_id() && it.records_of == Some(own);
        assert!(disks.iter().all(is_whole), "seed {seed}");
    }
}
