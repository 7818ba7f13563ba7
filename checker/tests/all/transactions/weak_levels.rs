//! Tests the levels between read committed and snapshot isolation, and repeated values, against the oracle.

use std::collections::BTreeSet;

use checker::certificate::verify;
use checker::{CheckSettings, History, Isolation, Level, Operation, Property, Verdict};
use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};
use test_size::sample;

use super::certificates::{invalid, verified};
use super::random::shown;
use super::{history, judge, level, oracle};
use crate::support::rng;

/// Returns a history of a store in which each transaction sees some of the earlier ones, and whether its
/// keys are lists. With `repeats`, registers are deleted and get values again.
pub(super) fn partial_views(seed: u64, repeats: bool) -> (History, bool) {
    let mut rng = rng(seed);
    let (has_lists, keys) =
        (!repeats && rng.random_ratio(1, 3), &['x', 'y', 'z'][..rng.random_range(2..=3)]);
    let (mut writes, mut transactions) = (Vec::<(usize, char, String)>::new(), Vec::new());
    for txn in 0..rng.random_range(3..=5) {
        let (mut view, mut steps) = (rng.random::<u8>(), Vec::new());
        steps.extend((!repeats && txn > 0 && rng.random_ratio(1, 12)).then(|| "info".to_owned()));
        for _ in 0..rng.random_range(1..=4) {
            let key = *keys.choose(&mut rng).unwrap();
            let log: Vec<_> = writes.iter().filter(|write| write.1 == key).collect();
            if log.len() < 9 && rng.random_ratio(5 - txn as u32, 7) {
                let value = if repeats { rng.random_range(0..=3) } else { log.len() + 1 };
                let value = value.to_string().replace('0', "");
                steps.push(format!("{}{key}{value}", if has_lists { 'a' } else { 'w' }));
                writes.push((txn, key, value));
                continue;
            }
            view = if rng.random_ratio(1, 8) { rng.random() } else { view } | 1 << txn;
            let end = log.iter().rposition(|write| view >> write.0 & 1 == 1).map_or(0, |at| at + 1);
            let (verb, start) = if has_lists { ('r', 0) } else { ('g', end.saturating_sub(1)) };
            let result: String = log[start..end].iter().map(|write| write.2.as_str()).collect();
            steps.push(format!("{verb}{key}{result}"));
        }
        transactions.push(steps.join(" "));
    }
    if rng.random() {
        transactions.shuffle(&mut rng);
    }
    let (mut lines, mut busy) = (Vec::new(), BTreeSet::new());
    for steps in transactions {
        let process =
            if steps.starts_with("info") { 10 + lines.len() } else { rng.random_range(0..4) };
        if !busy.insert(process) {
            lines.push("|".to_owned());
            busy = BTreeSet::from([process]);
        }
        lines.push(format!("p{process} {steps}"));
    }
    (history(&lines.iter().map(String::as_str).collect::<Vec<_>>()), has_lists)
}

pub(super) fn certified(history: &History, level: Level) -> Verdict {
    let certificate = Property::Isolation(level).certificate(history, &CheckSettings::default());
    verify(history, &certificate.unwrap()).unwrap()
}

#[test]
fn checker_verifier_and_oracle_agree_on_stores_with_partial_views() {
    let mut separated = BTreeSet::new();
    for seed in sample(0..40_000) {
        let (history, has_lists) = partial_views(seed, false);
        let wanted = Level::all().nth(seed as usize % 30).unwrap();
        let (finding, allowed) = (judge(&history, wanted), oracle::allowed(&history, has_lists));
        let context = || format!("seed {seed}, {wanted}\n{}", shown(&history));
        for (own, is_allowed) in finding.levels.iter().zip(allowed) {
            let expected = if is_allowed { Verdict::Valid } else { Verdict::Invalid };
            assert_eq!(own.verdict, expected, "{own:?}, {}", context());
            let broken = finding
                .levels
                .iter()
                .filter(|it| it.level.order == own.level.order && it.verdict > expected);
            separated.extend(broken.map(|it| (own.level.isolation, it.level.isolation)));
        }
        assert_eq!(certified(&history, wanted), finding.verdict(), "{}", context());
        let lines: Vec<usize> = history.operations().iter().map(Operation::line).collect();
        let has_no_execution = verified(&history, wanted, invalid(&lines)).is_ok();
        assert_eq!(has_no_execution, finding.verdict() == Verdict::Invalid, "{}", context());
        assert!(
            !finding.anomalies.iter().any(|it| it.because.contains("was tried")),
            "{}",
            context()
        );
    }
    // Some history separates each pair of isolations.
    for kept in Isolation::all().skip(1) {
        for other in Isolation::all() {
            assert_eq!(
                separated.contains(&(kept, other)),
                !kept.implies(other),
                "{kept:?}, {other:?}"
            );
        }
    }
}

#[test]
fn repeated_values_and_deletes_get_the_verdict_of_the_oracle() {
    for seed in sample(0..30_000) {
        let (history, _) = partial_views(seed, true);
        let wanted = Level::all().nth(seed as usize % 30).unwrap();
        let lines: Vec<usize> = history.operations().iter().map(Operation::line).collect();
        for (own, is_allowed) in
            judge(&history, wanted).levels.iter().zip(oracle::allowed(&history, false))
        {
            let expected = if is_allowed { Verdict::Valid } else { Verdict::Invalid };
            let context = || format!("seed {seed}, {own:?}\n{}", shown(&history));
            assert_eq!(own.verdict, expected, "{}", context());
            if own.level == wanted {
                assert_eq!(certified(&history, wanted), expected, "{}", context());
                assert!(
                    !is_allowed || verified(&history, wanted, invalid(&lines)).is_err(),
                    "{}",
                    context()
                );
            }
        }
    }
}

#[test]
fn each_textbook_anomaly_rules_out_exactly_the_levels_that_forbid_it() {
    let cases: [(&str, &[&str]); 7] = [
        ("cursor-stability", &["gx wx1", "gx wx2"]),
        ("monotonic-atomic-view", &["wx1 wy1", "gx1 gy"]),
        ("read-atomic", &["wx1 wy1", "gy gx1"]),
        ("causal-cerone", &["wx1", "gx1 wy1", "gy1 gx"]),
        ("causal", &["p0 wx1", "|", "p0 wy1", "gy1 gx"]),
        ("prefix", &["wx1", "wy1", "gx1 gy", "gy1 gx"]),
        ("parallel-snapshot-isolation", &["gx wy1 wz1", "gy wx1 wz2"]),
    ];
    for (weakest, transactions) in cases {
        let levels = judge(&history(transactions), level(weakest)).levels;
        for own in levels.iter().filter(|it| it.level.order <= level(weakest).order) {
            let expected =
                if own.level.implies(level(weakest)) { Verdict::Invalid } else { Verdict::Valid };
            assert_eq!(own.verdict, expected, "{weakest}: {own:?}");
        }
    }
}

#[test]
fn a_long_fork_is_found_among_many_lost_updates() {
    let mut all = vec!["gx wx1", "gx wx2", "gx wx3", "gx wx4", "gx wx5", "gx wx6", "wy1", "gx6 gy"];
    assert_eq!(judge(&history(&all), level("prefix")).verdict(), Verdict::Valid);
    all[4] = "gy1 gx wx5";
    assert_eq!(judge(&history(&all), level("prefix")).verdict(), Verdict::Invalid);
}

#[test]
fn an_element_that_appears_before_an_own_append_is_a_non_repeatable_read() {
    let mysql = history(&["ax1", "ax2", "rx1 ax3 rx123"]);
    assert_eq!(judge(&mysql, level("repeatable-read")).anomalies[0].name, "non-repeatable read");
    assert_eq!(certified(&mysql, level("read-atomic")), Verdict::Invalid);
    assert_eq!(certified(&mysql, level("monotonic-atomic-view")), Verdict::Valid);
}

#[test]
fn a_refutation_shows_a_cycle_for_each_order_and_only_the_steps_in_them() {
    let fractured = history(&["wx1 wy1 wq1", "wx2 wy2", "gz gx1 gy2"]);
    let because = &judge(&fractured, level("snapshot-isolation")).anomalies[0].because;
    assert!(because.contains("If T1 committed before T2, then T2 -wr-> T3 -rw-> T2"), "{because}");
    assert!(because.contains("If T2 committed before T1, then T1 -wr-> T3 -rw-> T1"), "{because}");
    assert!(!because.contains("w(q") && !because.contains("r(z"), "{because}");
}

#[test]
fn a_model_of_elle_is_accepted_or_its_nearest_level_is_named() {
    assert_eq!("PL-2+".parse(), Ok(Property::Isolation(level("parallel-snapshot-isolation"))));
    let error = "update-atomic".parse::<Level>().unwrap_err().to_string();
    assert!(error.contains("the nearest level is read-atomic"), "{error}");
    assert!(Level::suggest_nearest("read-your-writes").unwrap().ends_with("use `sessions`"));
    let causal = Property::Causal.applied_to(&history(&["wx1"]));
    assert_eq!(causal.name(), "strong-session-causal");
}
