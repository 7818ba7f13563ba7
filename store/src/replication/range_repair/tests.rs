//! Tests of the rule for repairing lost ranges.

use super::*;
use crate::config::Config;

const DEADLINE: Duration = Duration::from_secs(1);

/// The view of n1, among `n` members that all hold the keyspace `k`.
fn placement(n: usize, w: usize) -> Placement {
    let member =
        |it| format!("{{node: n{it}, client: '127.0.0.1:1{it}', peer: '127.0.0.1:2{it}'}}");
    let members = (1..=n).map(member).collect::<Vec<_>>().join(", ");
    let keyspaces = format!("{{k: {{policy: lww, n: {n}, r: 1, w: {w}}}}}");
    let yaml =
        format!("{{cluster: c, node: n1, data: d, members: [{members}], keyspaces: {keyspaces}}}");
    Placement::new(&crate::yaml::parse::<Config>(&yaml).unwrap()).unwrap()
}

fn buckets(first: u16, last: u16) -> KeyRanges {
    [layout::bucket_range("k", &(Bucket(first)..=Bucket(last)))].into()
}

fn node(number: usize) -> NodeId {
    NodeId::new(&format!("n{number}")).unwrap()
}

/// The repair of the buckets 2 to 5, after exchanges with n2, n3, … in these states.
fn after(sources: &[KeyRanges]) -> RangeRepair {
    let mut repair = RangeRepair::default();
    repair.lose(&buckets(2, 5), Duration::ZERO);
    for (number, lost) in (2..).zip(sources.iter().cloned()) {
        repair.exchanged(
            &node(number),
            DEADLINE,
            &SourceState { lost, is_behind: false, deadline: DEADLINE },
        );
    }
    repair
}

#[test]
fn a_range_is_repaired_once_the_intact_replicas_intersect_every_write_quorum() {
    for (n, w, needed) in [(3, 2, 2), (3, 3, 1), (5, 3, 3), (2, 2, 1)] {
        let remaining =
            |sources| after(&vec![KeyRanges::new(); sources]).remaining(&placement(n, w));
        assert_eq!(remaining(needed - 1).pending, buckets(2, 5), "n={n} w={w}");
        assert_eq!(remaining(needed), Remaining::default(), "n={n} w={w}");
    }
}

#[test]
fn only_the_keys_that_a_write_quorum_has_lost_are_unrepairable() {
    let unrepairable = |ranges| Remaining { unrepairable: ranges, ..Remaining::default() };
    let overlapping = after(&[buckets(4, 7), buckets(8, 9)]);
    assert_eq!(overlapping.remaining(&placement(3, 2)), unrepairable(buckets(4, 5)));
    assert_eq!(overlapping.remaining(&placement(3, 3)), Remaining::default());
    assert_eq!(overlapping.remaining(&placement(3, 1)), unrepairable(buckets(2, 5)));
    assert_eq!(after(&[]).remaining(&placement(1, 1)), unrepairable(buckets(2, 5)));
}

#[test]
fn an_exchange_counts_neither_before_the_deadline_nor_with_a_replica_that_catches_up() {
    let intact = SourceState { deadline: DEADLINE, ..SourceState::default() };
    let behind = SourceState { is_behind: true, ..intact.clone() };
    for (began, state) in [(DEADLINE / 2, &intact), (DEADLINE, &behind)] {
        let mut repair = after(&[KeyRanges::new()]);
        repair.exchanged(&node(3), began, state);
        let awaited = repair.remaining(&placement(3, 2)).awaited;
        assert_eq!(repair.due(awaited.clone(), began).count(), 0);
        assert_eq!(Vec::from_iter(repair.due(awaited, DEADLINE * 2)), [node(3)]);
    }
}

#[test]
fn another_loss_needs_new_exchanges() {
    let mut repair = after(&[KeyRanges::new(), KeyRanges::new()]);
    repair.lose(&buckets(6, 6), DEADLINE * 2);
    assert_eq!(repair.remaining(&placement(3, 2)).pending, buckets(2, 6));
}

#[test]
fn only_a_node_that_catches_up_inherits_losses() {
    let inherited = |is_incomplete| {
        after(&[]).inheritable(&placement(3, 2), (&node(2), &buckets(4, 7)), |_| is_incomplete)
    };
    assert_eq!((inherited(true), inherited(false)), (buckets(6, 7), KeyRanges::new()));
}

#[test]
fn bounds_that_are_no_keys_touch_the_buckets_around_them() {
    let touched = |start: &'static [u8], end: &'static [u8]| {
        layout::buckets_in("k", &(start.into()..end.into())).map(|it| (it.start().0, it.end().0))
    };
    assert_eq!(touched(b"c", b"m"), Some((0, u16::MAX)));
    assert_eq!(touched(b"dk\0\x01", b"dk\0\x01\x02"), Some((0xff, 0x101)));
    assert_eq!(touched(b"dk\0\x01\x02a", b"dk\0\x01\x02b"), Some((0x102, 0x102)));
    assert_eq!(touched(b"dk\x01", b"m"), None);
}
