//! Tests causal consistency against its definition, on small random histories.
//!
//! The definition asks whether there *is* a causal order: any strict partial order that contains
//! the order of each session, and in which each read is explained by the operations of its past.
//! The oracle tries every partial order. It knows nothing of sources, clocks or patterns.

use std::collections::HashMap;

use crate::stores::{Act, Deed, Draw, deed, deeds, history_of, seen};
use crate::support::rng;
use checker::{Causal, Checker, Finding, Function, Verdict, canonical};
use test_size::{sample, scaled};

/// A strict partial order of at most eight operations: for each, the set of those before it.
type Order = [u8; 8];

/// Returns every strict partial order that contains the order of each session.
fn partial_orders(sessions: &[u32]) -> Vec<Order> {
    let mut first: Order = [0; 8];
    for (at, own) in sessions.iter().enumerate() {
        let earlier = (0..at).filter(|other| sessions[*other] == *own);
        first[at] = earlier.fold(0, |set, other| set | 1 << other);
    }
    let mut all = std::collections::HashSet::from([first]);
    let mut stack = vec![first];
    while let Some(order) = stack.pop() {
        for (a, b) in (0..64).map(|pair| (pair / 8, pair % 8)) {
            let fits = a < sessions.len() && b < sessions.len() && a != b;
            if !fits || order[b] & 1 << a != 0 || order[a] & 1 << b != 0 {
                continue;
            }
            let mut next = order;
            for (at, set) in next.iter_mut().enumerate() {
                if at == b || order[at] & 1 << b != 0 {
                    *set |= order[a] | 1 << a;
                }
            }
            if all.insert(next) {
                stack.push(next);
            }
        }
    }
    let mut all: Vec<Order> = all.into_iter().collect();
    all.sort_unstable();
    all
}

/// Whether the past of `at` can be sorted, consistently with `order`, so that its key finally holds
/// what `at` read.
fn explains(deeds: &[Deed], order: Order, at: usize) -> bool {
    let Some(found) = deeds[at].read() else { return true };
    let same = |other: &usize| deeds[*other].key == deeds[at].key;
    let past = (0..deeds.len()).filter(|other| order[at] & 1 << other != 0);
    let writes: Vec<usize> =
        past.filter(same).filter(|other| deeds[*other].written().is_some()).collect();
    if found == 0 {
        return writes.is_empty();
    }
    // A write can be the last write of its key exactly if no other one must come after it.
    let may_be_last = |write: &usize| writes.iter().all(|other| order[*other] & 1 << write == 0);
    writes.iter().any(|write| deeds[*write].written() == Some(found) && may_be_last(write))
}

/// Whether some total order of all writes, consistent with `order`, makes every read return the
/// last write of its past.
fn converges(deeds: &[Deed], order: Order, placed: &mut Vec<usize>) -> bool {
    let writes = (0..deeds.len()).filter(|at| deeds[*at].written().is_some());
    let rest: Vec<usize> = writes.filter(|at| !placed.contains(at)).collect();
    if rest.is_empty() {
        return (0..deeds.len()).all(|at| {
            let Some(found) = deeds[at].read() else { return true };
            let past = |write: &&usize| order[at] & 1 << **write != 0;
            let last = placed.iter().rfind(|w| past(w) && deeds[**w].key == deeds[at].key);
            last.map_or(0, |write| deeds[*write].written().expect("it is a write")) == found
        });
    }
    rest.iter().any(|&at| {
        let next = rest.iter().all(|other| order[at] & 1 << other == 0);
        next && {
            placed.push(at);
            let found = converges(deeds, order, placed);
            placed.pop();
            found
        }
    })
}

/// Whether `deeds` are causally consistent, and whether they are causally convergent.
fn oracle(deeds: &[Deed], orders: &mut HashMap<Vec<u32>, Vec<Order>>) -> (bool, bool) {
    let sessions: Vec<u32> = deeds.iter().map(|deed| deed.session).collect();
    let orders = orders.entry(sessions.clone()).or_insert_with(|| partial_orders(&sessions));
    let mut consistent = false;
    for order in orders.iter() {
        if (0..deeds.len()).all(|at| explains(deeds, *order, at)) {
            consistent = true;
            if converges(deeds, *order, &mut Vec::new()) {
                return (true, true);
            }
        }
    }
    (consistent, false)
}

fn judged(deeds: &[Deed]) -> (Finding, Finding) {
    let history = history_of(deeds);
    (Causal::new("k").check(&history), Causal::new("k").convergent().check(&history))
}

fn word(good: bool) -> Verdict {
    if good { Verdict::Valid } else { Verdict::Invalid }
}

/// Sorts operations by session, so that there are fewer cases to cache. Renaming sessions changes
/// no verdict.
fn in_rows(mut deeds: Vec<Deed>) -> Vec<Deed> {
    deeds.sort_by_key(|deed| deed.session);
    deeds
}

fn agree(draw: Draw, seeds: std::ops::Range<u64>) -> [usize; 3] {
    let mut orders = HashMap::new();
    let mut counts = [0; 3];
    for seed in crate::stores::seeds(seeds) {
        let operations = 1 + seed as usize % draw.operations;
        let drawn = deeds(Draw { operations, ..draw }, &mut rng(seed));
        let known = in_rows(seen(&drawn));
        if known.is_empty() {
            continue;
        }
        let (consistent, convergent) = oracle(&known, &mut orders);
        let (cc, ccv) = judged(&drawn);
        assert_eq!(cc.verdict(), word(consistent), "seed {seed}: {drawn:#?} {cc:#?}");
        assert_eq!(ccv.verdict(), word(convergent), "seed {seed}: {drawn:#?} {ccv:#?}");
        for anomaly in cc.anomalies.iter().chain(&ccv.anomalies) {
            let alone = canonical::replay(&anomaly.witness);
            let again = Causal::new("k").convergent().check(&alone);
            let names: Vec<&str> = again.anomalies.iter().map(|a| a.name.as_str()).collect();
            assert!(names.contains(&anomaly.name.as_str()), "seed {seed}: {anomaly:#?} {again:#?}");
        }
        counts[usize::from(consistent) + usize::from(convergent)] += 1;
    }
    counts
}

const DRAW: Draw =
    Draw { operations: 6, sessions: 3, keys: 2, cas: 0, crashed: 0, is_unique: true };

#[test]
fn registers_are_judged_as_by_every_partial_order() {
    let [bad, diverged, good] = agree(DRAW, 0..60_000);
    assert!(
        bad > scaled(10_000) && diverged > scaled(20) && good > scaled(10_000),
        "{bad} {diverged} {good}"
    );
}

#[test]
fn one_register_is_judged_as_by_every_partial_order() {
    let [bad, diverged, good] = agree(Draw { keys: 1, sessions: 2, ..DRAW }, 60_000..90_000);
    assert!(
        bad > scaled(5_000) && diverged > scaled(50) && good > scaled(5_000),
        "{bad} {diverged} {good}"
    );
}

#[test]
fn crashes_and_compare_and_sets_are_judged_as_by_every_partial_order() {
    let draw = Draw { cas: 250, crashed: 150, ..DRAW };
    let [bad, diverged, good] = agree(draw, 100_000..120_000);
    assert!(bad > scaled(3_000) && good > scaled(3_000), "{bad} {diverged} {good}");
}

fn names(deeds: &[Deed]) -> (Vec<String>, Vec<String>) {
    let names = |finding: Finding| finding.anomalies.into_iter().map(|a| a.name).collect();
    let (cc, ccv) = judged(deeds);
    (names(cc), names(ccv))
}

use Act::{Cas, Read, Write};

#[test]
fn a_step_that_causes_itself_is_cyclic_co() {
    let deeds =
        [deed(0, 0, Read(1)), deed(0, 1, Write(2)), deed(1, 1, Read(2)), deed(1, 0, Write(1))];
    assert_eq!(names(&deeds).0, ["CyclicCO"]);
    assert_eq!(judged(&deeds).0.anomalies[0].witness.len(), 4);
}

#[test]
fn a_compare_and_set_that_finds_what_it_leaves_later_is_cyclic_co() {
    let deeds = [deed(0, 0, Cas(2, 1)), deed(1, 0, Cas(1, 2))];
    assert_eq!(names(&deeds).0, ["CyclicCO"]);
}

#[test]
fn a_read_of_what_nobody_wrote_is_a_thin_air_read() {
    assert_eq!(names(&[deed(0, 0, Write(1)), deed(1, 0, Read(7))]).0, ["ThinAirRead"]);
}

#[test]
fn a_read_of_nothing_after_a_cause_is_write_co_init_read() {
    // A post, its answer, and a reader of the answer who does not see the post.
    let deeds = [
        deed(0, 0, Write(1)),
        deed(1, 0, Read(1)),
        deed(1, 1, Write(2)),
        deed(2, 1, Read(2)),
        deed(2, 0, Read(0)),
    ];
    assert_eq!(names(&deeds).0, ["WriteCOInitRead"]);
    assert_eq!(judged(&deeds).0.anomalies[0].witness.len(), 5);
}

#[test]
fn a_read_of_what_its_past_overwrote_is_write_co_read() {
    let deeds = [
        deed(0, 0, Write(1)),
        deed(0, 0, Write(2)),
        deed(0, 1, Write(3)),
        deed(1, 1, Read(3)),
        deed(1, 0, Read(1)),
    ];
    assert_eq!(names(&deeds).0, ["WriteCORead"]);
    assert_eq!(judged(&deeds).0.anomalies[0].witness.len(), 5);
}

#[test]
fn two_sessions_that_see_two_writes_in_opposite_orders_only_diverge() {
    let deeds = [
        deed(0, 0, Write(1)),
        deed(1, 0, Write(2)),
        deed(2, 0, Read(1)),
        deed(2, 0, Read(2)),
        deed(3, 0, Read(2)),
        deed(3, 0, Read(1)),
    ];
    assert_eq!(names(&deeds), (vec![], vec!["CyclicCF".to_owned()]));
}

#[test]
fn a_thin_air_read_hides_no_divergence() {
    let deeds =
        [deed(0, 0, Write(1)), deed(1, 0, Cas(7, 2)), deed(0, 0, Read(2)), deed(1, 0, Read(1))];
    assert_eq!(names(&deeds).1, ["ThinAirRead", "CyclicCF"]);
}

#[test]
fn each_author_who_still_sees_the_own_write_diverges() {
    let deeds =
        [deed(0, 0, Write(1)), deed(1, 0, Write(2)), deed(0, 0, Read(2)), deed(1, 0, Read(1))];
    assert_eq!(names(&deeds), (vec![], vec!["CyclicCF".to_owned()]));
    let because = &judged(&deeds).1.anomalies[0].because;
    assert!(because.contains("W1 comes before W2, because W1 is in the past of R1"), "{because}");
}

#[test]
fn what_only_real_time_forbids_is_causal() {
    let deeds =
        [deed(0, 0, Write(1)), deed(1, 0, Read(0)), deed(2, 0, Write(2)), deed(3, 0, Read(1))];
    assert_eq!(names(&deeds), (vec![], vec![]));
}

#[test]
fn a_value_written_twice_leaves_the_verdict_open_but_hides_no_violation() {
    let linearizable = [deed(0, 0, Write(1)), deed(1, 0, Write(1)), deed(2, 0, Read(1))];
    assert_eq!(judged(&linearizable).0.verdict(), Verdict::Valid);
    // The read is wrong whichever write it returned, but no single counterexample shows that.
    let twice = [Write(1), Write(1), Write(2), Read(1)].map(|act| deed(0, 0, act));
    let (finding, _) = judged(&twice);
    assert_eq!(finding.verdict(), Verdict::Unknown, "{}", finding.summary);
    assert!(finding.summary.contains("several possible writers"), "{}", finding.summary);
    let and_worse = [&twice[..], &[deed(3, 1, Write(5)), deed(3, 1, Read(0))]].concat();
    assert_eq!(names(&and_worse).0, ["WriteCOInitRead"]);
}

#[test]
fn a_key_that_is_no_register_is_left_out_and_said() {
    let mut events = history_of(&[deed(0, 0, Write(1)), deed(1, 1, Write(2))]).events().to_vec();
    for event in &mut events[2..] {
        event.f = Function::Append;
    }
    let history = checker::History::from_events(events).unwrap();
    let finding = Causal::new("k").check(&history);
    assert_eq!(finding.verdict(), Verdict::Unknown);
    assert!(
        finding.summary.contains("k:1: line 3: append is not a register operation"),
        "{}",
        finding.summary
    );
}

#[test]
fn relabelling_changes_nothing_that_is_said() {
    for seed in sample(0..2_000) {
        let drawn = deeds(Draw { operations: 12, cas: 100, crashed: 50, ..DRAW }, &mut rng(seed));
        let history = canonical::rename(&history_of(&drawn));
        let moved: Vec<Deed> = drawn
            .iter()
            .map(|d| {
                let act = match d.act {
                    Write(v) => Write(moved(v)),
                    Read(v) => Read(moved(v)),
                    Cas(a, b) => Cas(moved(a), moved(b)),
                };
                Deed { session: 90 - d.session * 7, act, ..*d }
            })
            .collect();
        let renamed = canonical::rename(&history_of(&moved));
        let told = |history| Causal::new("k").convergent().check(history);
        assert_eq!(told(&history), told(&renamed), "seed {seed}");
    }
}

fn moved(value: i64) -> i64 {
    if value == 0 { 0 } else { 5_000 - value * 3 }
}
