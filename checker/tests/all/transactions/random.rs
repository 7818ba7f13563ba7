//! Compares the checker with the oracle and with the verifier on small random histories.

use std::collections::BTreeMap;

use checker::certificate::verify;
use checker::{CheckSettings, Event, History, Isolation, Kind, Level, Property, Value, Verdict};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom, SliceRandom};
use test_size::{quick_or_full, sample, scaled};

use super::database::{Data, Plan};
use super::{events, judge, oracle};
use crate::support::rng;

/// Returns a history of up to five transactions, from a database of any isolation and often with false
/// replies, and whether its keys are lists.
fn small(seed: u64) -> (History, bool) {
    let (events, has_lists) = small_events(seed);
    (History::from_events(events).unwrap(), has_lists)
}

/// Returns the events of [`small`].
pub(super) fn small_events(seed: u64) -> (Vec<Event>, bool) {
    let mut rng = rng(seed);
    let kinds =
        [Data::Lists, Data::Lists, Data::Registers, Data::Registers, Data::VersionedRegisters];
    let plan = Plan {
        seed,
        data: *kinds.choose(&mut rng).unwrap(),
        isolation: *Isolation::ALL.choose(&mut rng).unwrap(),
        transactions: rng.random_range(2..=5),
        clients: rng.random_range(1..=5),
        steps: (1, rng.random_range(2..=4)),
        keys: rng.random_range(1..=3),
        lag: rng.random_range(0..=3),
        crashed: 120,
        aborted: 80,
        ..Plan::default()
    };
    let mut events = events(plan);
    let lies = *[0, 1, 3, 6].choose(&mut rng).unwrap();
    let all = events.clone();
    for event in events.iter_mut().filter(|event| event.kind == Kind::Ok) {
        for step in steps_mut(event) {
            if rng.random_ratio(lies, 10) {
                falsify(step, &all, plan.data, &mut rng);
            }
        }
    }
    (events, plan.data == Data::Lists)
}

pub(super) fn steps_mut(event: &mut Event) -> impl Iterator<Item = &mut Vec<Value>> {
    let Value::List(steps) = &mut event.value else { panic!("no transaction") };
    steps.iter_mut().map(|step| if let Value::List(parts) = step { parts } else { panic!() })
}

/// Replaces the result of a read, or the version of a write, mostly by something plausible.
fn falsify(step: &mut Vec<Value>, all: &[Event], data: Data, rng: &mut ChaCha8Rng) {
    let is_read = |step: &[Value]| step[0] == Value::Text("r".into());
    if !is_read(step) {
        if let Some(version) = step.get_mut(3) {
            *version = if rng.random() { Value::Nil } else { Value::Int(rng.random_range(1..=4)) };
        }
        return;
    }
    let mut groups: Vec<Vec<i64>> = Vec::new();
    for mut event in all.iter().filter(|event| event.kind == Kind::Invoke).cloned() {
        let written = steps_mut(&mut event).filter(|other| other[1] == step[1] && !is_read(other));
        groups.push(written.filter_map(|other| other[2].number()).collect());
    }
    if data != Data::Lists || rng.random_ratio(1, 3) {
        groups.shuffle(rng);
    }
    groups.truncate(rng.random_range(0..=groups.len()));
    let mut values = groups.concat();
    match rng.random_range(0..24) {
        0 => values.shuffle(rng),
        1 => values.push(rng.random_range(1..=4)),
        2 => drop(values.pop()),
        _ => {}
    }
    step.truncate(3);
    step[2] = match data {
        Data::Lists => Value::Set(values),
        _ => values.last().copied().map_or(Value::Nil, Value::Int),
    };
}

pub(super) fn is_answered(history: &History) -> bool {
    history.operations().iter().any(checker::Operation::is_ok)
}

/// Checks `history`, and asserts that each level gets the oracle's verdict.
fn compare_with_oracle(seed: u64, history: &History, has_lists: bool) -> checker::Finding {
    let finding = judge(history, Level::STRICT_SERIALIZABLE);
    let has_two_orders = finding.anomalies.iter().any(|it| it.name == "incompatible order");
    assert_eq!(finding.levels.len(), 30, "seed {seed}: {finding:#?}");
    for (own, is_allowed) in finding.levels.iter().zip(oracle::allowed(history, has_lists)) {
        let expected = if is_allowed { Verdict::Valid } else { Verdict::Invalid };
        let may_be_open = has_two_orders && own.level.isolation == Isolation::ReadUncommitted;
        assert!(
            own.verdict == expected && !(may_be_open && is_allowed)
                || may_be_open && own.verdict == Verdict::Unknown,
            "seed {seed}: {} is {expected}\n{}\n{own:?}",
            own.level,
            shown(history)
        );
    }
    finding
}

#[test]
fn every_level_is_judged_as_the_oracle_does_on_random_histories() {
    let (mut names, mut verdicts) = (BTreeMap::<String, usize>::new(), BTreeMap::new());
    let histories = (0..).map(|seed| (seed, small(seed)));
    for (seed, (history, has_lists)) in
        histories.filter(|it| is_answered(&it.1.0)).take(quick_or_full(2_000, 100_000))
    {
        let finding = compare_with_oracle(seed, &history, has_lists);
        for own in &finding.levels {
            *verdicts.entry((own.level, own.verdict)).or_insert(0) += 1;
        }
        for anomaly in finding.anomalies {
            *names.entry(anomaly.name).or_default() += 1;
        }
    }
    for level in Level::all() {
        let count = |verdict| verdicts.get(&(level, verdict)).copied().unwrap_or(0);
        let counts = [Verdict::Valid, Verdict::Invalid, Verdict::Unknown].map(count);
        assert!(
            counts[0] > scaled(10_000)
                && counts[1] > scaled(10_000)
                && counts[2] < quick_or_full(40, 1_000),
            "{level}: {counts:?}"
        );
    }
    let snapshot = quick_or_full("anomalies_in_a_sample", "anomalies_in_random_histories");
    insta::assert_debug_snapshot!(snapshot, names);
}

/// The snapshot above needs fixed seeds, of which a quick build tries only the first.
#[test]
#[ignore = "slow tier"]
fn every_level_matches_the_oracle_on_a_sample_of_later_seeds() {
    for seed in sample(2_000..100_000) {
        let (history, has_lists) = small(seed);
        if is_answered(&history) {
            compare_with_oracle(seed, &history, has_lists);
        }
    }
}

#[test]
fn the_verifier_accepts_the_certificate_of_every_verdict() {
    for seed in sample(0..8_000) {
        let (history, _) = small(seed);
        for own in some_levels(&history, seed) {
            let promise = Property::Isolation(own.level);
            let certificate = promise.certificate(&history, &CheckSettings::default()).unwrap();
            let verified = verify(&history, &certificate);
            assert_eq!(
                verified,
                Ok(own.verdict),
                "seed {seed}\n{}\n{certificate:?}",
                shown(&history)
            );
        }
    }
}

#[test]
fn the_verifier_refutes_every_false_claim() {
    for seed in sample(0..3_000) {
        let (history, _) = small(seed);
        let mut lines: Vec<usize> =
            history.operations().iter().map(checker::Operation::line).collect();
        let (witness, mut rng) = (lines.clone(), rng(seed));
        for own in some_levels(&history, seed) {
            let claims = match own.verdict {
                Verdict::Valid => vec![super::certificates::invalid(&witness)],
                Verdict::Unknown => Vec::new(),
                Verdict::Invalid => (0..4)
                    .map(|_| {
                        lines.shuffle(&mut rng);
                        let times = 1 + usize::from(matches!(
                            own.level.isolation,
                            Isolation::Prefix | Isolation::Snapshot
                        ));
                        let mut order = lines[usize::from(rng.random_ratio(1, 4))..].repeat(times);
                        order.shuffle(&mut rng);
                        checker::certificate::Claim::Valid { order }
                    })
                    .collect(),
            };
            for claim in claims {
                let verified = super::certificates::verified(&history, own.level, claim.clone());
                assert!(
                    verified.is_err(),
                    "seed {seed}: {} {claim:?}\n{}",
                    own.level,
                    shown(&history)
                );
            }
        }
    }
}

#[test]
fn every_witness_shows_its_anomaly_by_itself() {
    for seed in sample(0..20_000) {
        let (history, _) = small(seed);
        for anomaly in judge(&history, Level::STRICT_SERIALIZABLE).anomalies {
            let lines: Vec<usize> = anomaly.witness.iter().map(checker::Operation::line).collect();
            let named = |level: &Level| {
                [" that {} forbids.", " {} and all stronger"]
                    .iter()
                    .any(|form| anomaly.because.contains(&form.replace("{}", level.name())))
            };
            let level = Level::all().find(named).unwrap_or_else(|| panic!("{}", anomaly.because));
            let verified = super::certificates::verified(
                &history,
                level,
                super::certificates::invalid(&lines),
            );
            assert_eq!(
                verified,
                Ok(Verdict::Invalid),
                "seed {seed}\n{}\n{}",
                shown(&history),
                anomaly.because
            );
        }
    }
}

/// Returns the verdicts on every fourth level, which has all orders of clients in turn.
fn some_levels(history: &History, seed: u64) -> impl Iterator<Item = checker::LevelVerdict> {
    judge(history, Level::STRICT_SERIALIZABLE).levels.into_iter().skip(seed as usize % 4).step_by(4)
}

pub(super) fn shown(history: &History) -> String {
    let line = |event: &Event| format!("{:?} {:?} {}", event.process, event.kind, event.value);
    history.events().iter().map(line).collect::<Vec<_>>().join("\n")
}
