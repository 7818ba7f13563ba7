//! Tests histories in which the repair of one missed write causes another, which only a later round of
//! the search for an execution finds.

use checker::{ClientOrder, History, Isolation, Level, Verdict};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;

use super::random::shown;
use super::weak_levels::certified;
use super::{history, judge, level, oracle};
use crate::stores::seeds;
use crate::support::rng;

/// For each writer, a key that no other writes. A read of it makes the writer visible.
const MARKERS: [char; 3] = ['a', 'b', 'c'];

/// Returns a history of blind writes of `x` and `y`, whose order only the views of readers constrain.
fn rival_writers(rng: &mut ChaCha8Rng) -> History {
    let markers = &MARKERS[..rng.random_range(2..=3)];
    let observe = |markers: &[char], share: f64, rng: &mut ChaCha8Rng| -> String {
        let seen = markers.iter().filter(|_| rng.random_bool(share));
        seen.flat_map(|it| ['g', *it, '1', ' ']).collect()
    };
    let (mut transactions, mut versions) = (Vec::new(), Vec::new());
    for (at, marker) in markers.iter().enumerate() {
        let mut steps = format!("{}w{marker}1", observe(&markers[..at], 0.15, rng));
        for key in ["x", "x", "xy", "xy", "y"][rng.random_range(0..5)].chars() {
            let version = format!("{key}{}", at + 1);
            steps = format!("{steps} w{version}");
            versions.push(version);
        }
        transactions.push(steps);
    }
    for _ in 0..if rng.random_ratio(1, 16) { 3 } else { 2 } {
        let version = &versions[rng.random_range(0..versions.len())];
        transactions.push(format!("{}g{version}", observe(markers, 0.5, rng)));
    }
    transactions.shuffle(rng);
    // A process has one transaction in each half.
    let half = rng.random_range(0..=transactions.len());
    let process = |at: usize| if at < half { at } else { at - half + 1 };
    let lines = transactions.iter().enumerate().map(|(at, it)| format!("p{} {it}", process(at)));
    let mut lines: Vec<String> = lines.collect();
    lines.insert(half, "|".to_owned());
    history(&lines.iter().map(String::as_str).collect::<Vec<_>>())
}

#[test]
fn rival_writers_get_the_verdict_of_the_oracle() {
    let isolations = [Isolation::Causal, Isolation::ReadAtomic, Isolation::MonotonicAtomicView];
    let (mut valid, mut invalid) = (0, 0);
    for seed in seeds(0..20_000) {
        let rng = &mut rng(seed);
        let isolation = isolations[rng.random_range(0..5_usize) / 2];
        let wanted = Level { isolation, order: ClientOrder::ALL[rng.random_range(0..5_usize) / 2] };
        let history = rival_writers(rng);
        let is_allowed = oracle::allows(&history, false, wanted);
        let expected = if is_allowed { Verdict::Valid } else { Verdict::Invalid };
        let context = || format!("seed {seed}, {wanted}\n{}", shown(&history));
        assert_eq!(certified(&history, wanted), expected, "{}", context());
        *(if is_allowed { &mut valid } else { &mut invalid }) += 1;
    }
    assert!(5 * valid > invalid && 10 * invalid > valid, "{valid} valid, {invalid} invalid");
}

/// The first reader needs all other writes of `x` before the first one. The second needs one after it.
#[test]
fn a_read_that_misses_more_writes_than_one_round_repairs_is_checked_again() {
    let markers = || ('A'..='Z').chain('a'..='w');
    let mut all: Vec<String> = markers().zip(1..).map(|(it, n)| format!("w{it}1 wx{n}")).collect();
    all.push(markers().map(|it| format!("g{it}1 ")).chain(["gx1".to_owned()]).collect());
    all.push("gA1 gx2".to_owned());
    let all: Vec<&str> = all.iter().map(String::as_str).collect();
    let (wanted, valid) = (level("causal"), history(&all[..all.len() - 1]));
    assert_eq!(certified(&valid, wanted), Verdict::Valid);
    assert_eq!(judge(&history(&all), wanted).verdict(), Verdict::Invalid);
}
