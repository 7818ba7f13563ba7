//! Tests sequential consistency against an oracle that tries every interleaving.

use crate::stores::{Act, Deed, Draw, deed, deeds, history_of, seen};
use crate::support::rng;
use checker::{Budget, Checker, Finding, Sequential, Verdict, canonical};
use test_size::scaled;

/// Whether the operations that are not in `done` can be interleaved from `state` on.
pub(crate) fn has_order(deeds: &[Deed], done: u32, state: [i64; 2]) -> bool {
    if done.count_ones() as usize == deeds.len() {
        return true;
    }
    (0..deeds.len()).any(|at| {
        let earlier = |other: usize| deeds[other].session == deeds[at].session;
        let is_next = done & 1 << at == 0 && (0..at).all(|o| !earlier(o) || done & 1 << o != 0);
        let key = deeds[at].key as usize;
        let fits = deeds[at].read().is_none_or(|value| state[key] == value);
        let mut next = state;
        next[key] = deeds[at].written().unwrap_or(next[key]);
        is_next && fits && has_order(deeds, done | 1 << at, next)
    })
}

fn judge(deeds: &[Deed]) -> Finding {
    Sequential::new("k").check(&history_of(deeds))
}

fn by_key(deeds: &[Deed]) -> Finding {
    Sequential::new("k").of_each_key().check(&history_of(deeds))
}

fn word(good: bool) -> Verdict {
    if good { Verdict::Valid } else { Verdict::Invalid }
}

fn agree(draw: Draw, seeds: std::ops::Range<u64>) -> (usize, usize, usize) {
    let (mut good, mut bad, mut unnamed) = (0, 0, 0);
    for seed in crate::stores::seeds(seeds) {
        let drawn = deeds(draw, &mut rng(seed));
        let known = seen(&drawn);
        if known.is_empty() {
            continue;
        }
        let truth = has_order(&known, 0, [0; 2]);
        let finding = judge(&drawn);
        assert_eq!(finding.verdict(), word(truth), "seed {seed}: {drawn:#?} {finding:#?}");
        let each = (0..2).all(|key| {
            let own: Vec<Deed> = known.iter().copied().filter(|deed| deed.key == key).collect();
            has_order(&own, 0, [0; 2])
        });
        assert_eq!(by_key(&drawn).verdict(), word(each), "seed {seed}: {drawn:#?}");
        for anomaly in &finding.anomalies {
            let alone = canonical::replay(&anomaly.witness);
            let again = Sequential::new("k").check(&alone);
            assert_eq!(again.verdict(), Verdict::Invalid, "seed {seed}: {anomaly:#?}");
            unnamed += usize::from(anomaly.name == "no sequential order");
        }
        if truth { good += 1 } else { bad += 1 }
    }
    (good, bad, unnamed)
}

const DRAW: Draw =
    Draw { operations: 8, sessions: 3, keys: 2, cas: 0, crashed: 0, is_unique: true };

#[test]
fn registers_are_judged_as_by_every_interleaving() {
    let (good, bad, _) = agree(DRAW, 0..60_000);
    assert!(good > scaled(3_000) && bad > scaled(10_000), "{good} {bad}");
}

#[test]
fn short_histories_are_judged_as_by_every_interleaving() {
    let (good, bad, _) = agree(Draw { operations: 5, ..DRAW }, 60_000..90_000);
    assert!(good > scaled(5_000) && bad > scaled(5_000), "{good} {bad}");
}

#[test]
fn crashes_and_compare_and_sets_are_judged_as_by_every_interleaving() {
    let (good, bad, _) = agree(Draw { cas: 200, crashed: 150, ..DRAW }, 100_000..130_000);
    assert!(good > scaled(3_000) && bad > scaled(5_000), "{good} {bad}");
}

use Act::{Cas, Read, Write};

/// The store buffering test (Dekker): each session writes its own key, and then reads the other's
/// as not written.
#[test]
fn store_buffering_is_not_sequential() {
    let deeds = [
        deed(0, 0, Write(1)),
        deed(1, 1, Write(2)),
        deed(0, 1, Read(0)),
        deed(1, 0, Read(0)),
        deed(2, 1, Read(2)),
    ];
    let finding = judge(&deeds);
    assert_eq!(finding.verdict(), Verdict::Invalid, "{}", finding.summary);
    assert_eq!(finding.anomalies[0].name, "no sequential order");
    assert_eq!(finding.anomalies[0].witness.len(), 4, "{:#?}", finding.anomalies[0]);
    // Each key alone has a valid order: sequential consistency is not local.
    assert_eq!(by_key(&deeds).verdict(), Verdict::Valid);
}

#[test]
fn two_swaps_of_one_value_have_no_order() {
    let deeds = [deed(0, 0, Write(1)), deed(1, 0, Cas(1, 2)), deed(2, 0, Cas(1, 3))];
    let finding = judge(&deeds);
    assert_eq!((finding.verdict(), finding.anomalies[0].witness.len()), (Verdict::Invalid, 3));
}

#[test]
fn what_only_real_time_forbids_is_sequential() {
    let deeds =
        [deed(0, 0, Write(1)), deed(1, 0, Write(2)), deed(2, 0, Read(1)), deed(3, 0, Read(2))];
    assert_eq!(judge(&deeds).verdict(), Verdict::Valid);
}

#[test]
fn out_of_budget_the_summary_says_what_is_known_of_each_key() {
    let mut deeds: Vec<Deed> = (0..40)
        .map(|at| match at % 4 {
            0 | 1 => deed(at % 2, at % 2, Write(i64::from(at) + 1)),
            _ => deed(at % 2, at % 2, Read(i64::from(at) - 1)),
        })
        .collect();
    // A linearizable history would need no search.
    deeds.push(deed(2, 0, Read(1)));
    let budget = Budget { configurations: 3, ..Budget::default() };
    let finding = Sequential::new("k").within(budget).check(&history_of(&deeds));
    assert_eq!(finding.verdict(), Verdict::Unknown, "{}", finding.summary);
    assert!(
        finding.summary.contains("of 2 keys sequentially consistent when checked separately"),
        "{}",
        finding.summary
    );
    assert!(finding.summary.contains("gave up after 3 configurations"), "{}", finding.summary);
    assert_eq!(judge(&deeds).verdict(), Verdict::Valid);
}
