//! Tests causal and sequential consistency and the session guarantees on histories of replicated
//! stores, with concurrent operations and many short-lived processes.

mod closure;
mod minimal;
mod replicas;

use std::collections::HashMap;

use checker::certificate::{Claim, verify};
use checker::{
    Budget, Causal, CheckSettings, Checker, History, Linearizability, Property, Sequential,
    SessionGuarantee, Sessions, Verdict, canonical,
};
use rand::RngExt;
use test_size::scaled;

use self::closure::Closure;
use self::replicas::{Store, overlapping, skewed};
use crate::stores::{Act, Deed, Draw, deed, deeds, history_of, seeds, seen};
use crate::support::rng;

const PROPERTIES: [Property; 3] = [Property::Causal, Property::Sessions, Property::Sequential];

/// Returns the checkers of [`PROPERTIES`], and that of causal convergence.
fn checkers(budget: &Budget) -> [Box<dyn Checker>; 4] {
    [
        Box::new(Causal::new("k").within(budget.clone())),
        Box::new(Sessions::new("k").within(budget.clone())),
        Box::new(Sequential::new("k").of_each_key().within(budget.clone())),
        Box::new(Causal::new("k").convergent().within(budget.clone())),
    ]
}

/// Returns the verdicts of [`checkers`], after checking that each counterexample is invalid alone.
fn verdicts(history: &History, budget: &Budget) -> [Verdict; 4] {
    checkers(budget).map(|checker| {
        let finding = checker.check(history);
        for anomaly in &finding.anomalies {
            let alone = checker.check(&canonical::replay(&anomaly.witness));
            assert_eq!(alone.verdict(), Verdict::Invalid, "{anomaly:#?}");
        }
        finding.verdict()
    })
}

fn verdict(holds: bool) -> Verdict {
    if holds { Verdict::Valid } else { Verdict::Invalid }
}

/// Whether `history` needs overwrites that no single session shows.
fn needs_second_round(history: &History) -> bool {
    let budget = Budget { configurations: 1, ..Budget::default() };
    Sessions::new("k").within(budget).check(history).verdict() == Verdict::Unknown
}

/// Checks that certificates prove `verdicts`, and that an order of `deeds`, which have causes first,
/// proves no more than they do.
fn assert_certified(history: &History, deeds: &[Deed], verdicts: [Verdict; 4], seed: u64) {
    let mut sessions = HashMap::<u32, Vec<usize>>::new();
    for operation in history.operations().iter().rev() {
        sessions.entry(operation.process).or_default().push(operation.line());
    }
    let order = deeds.iter().map(|deed| sessions.get_mut(&deed.session).unwrap().pop().unwrap());
    let claim = Claim::Valid { order: order.collect() };
    for (property, verdict) in PROPERTIES.into_iter().zip(verdicts) {
        let mut certificate = property.certificate(history, &CheckSettings::default()).unwrap();
        assert_eq!(verify(history, &certificate), Ok(verdict), "{property}, seed {seed}");
        if property != Property::Sequential {
            certificate.keys[0].claim = claim.clone();
            let is_proven = verify(history, &certificate).is_ok();
            assert_eq!(is_proven, verdict == Verdict::Valid, "{property}, seed {seed}");
        }
    }
}

const SMALL: Store = Store {
    operations: 11,
    clients: 4,
    replicas: 2,
    keys: 2,
    syncs: 700,
    timeouts: 100,
    cas: 100,
    lies: 200,
    counts_by_key: false,
};

#[test]
fn small_stores_agree_with_brute_force() {
    let (mut invalid, mut second_rounds) = (0, 0);
    for seed in seeds(0..6_000) {
        let rng = &mut rng(seed);
        let drawn = Store { cas: [0, 200][seed as usize % 2], ..SMALL }.run(rng);
        let (known, history) = (seen(&drawn), skewed(&drawn, seed as usize % 3 * 20, rng));
        if known.is_empty() {
            continue;
        }
        let [causal, _, _, convergent] = Closure::of(&known).properties();
        let sessions = crate::sessions::oracle(&known, &SessionGuarantee::ALL, false);
        let expected = [causal, sessions, is_coherent(&known), convergent].map(verdict);
        assert_eq!(verdicts(&history, &Budget::default()), expected, "seed {seed}: {drawn:#?}");
        assert_certified(&history, &known, expected, seed);
        invalid += usize::from(!sessions);
        second_rounds += usize::from(needs_second_round(&history));
    }
    assert!(invalid > scaled(500) && second_rounds >= scaled(10), "{invalid} {second_rounds}");
}

fn is_coherent(deeds: &[Deed]) -> bool {
    (0..2).all(|key| {
        let own: Vec<Deed> = deeds.iter().copied().filter(|deed| deed.key == key).collect();
        crate::sequential::has_order(&own, 0, [0; 2])
    })
}

#[test]
fn larger_stores_agree_with_the_transitive_closure() {
    let (mut counts, mut second_rounds) = (HashMap::<_, usize>::new(), 0);
    for seed in seeds(0..500) {
        let rng = &mut rng(seed);
        let store = Store {
            operations: if seed % 16 == 1 { 600 } else { rng.random_range(20..100) },
            clients: rng.random_range(3..20),
            replicas: rng.random_range(2..8),
            keys: [1, 2, 4, 12][rng.random_range(0..4)],
            syncs: rng.random_range(0..400),
            timeouts: [0, 200][rng.random_range(0..2)],
            cas: 0,
            lies: [0, 30, 150][rng.random_range(0..3)],
            counts_by_key: rng.random_bool(0.5),
        };
        let drawn = store.run(rng);
        let (known, history) = (seen(&drawn), skewed(&drawn, seed as usize % 7 * 30, rng));
        let expected = Closure::of(&known).properties().map(verdict);
        assert_eq!(verdicts(&history, &Budget::default()), expected, "seed {seed}: {store:?}");
        assert_certified(&history, &known, expected, seed);
        *counts.entry(expected.iter().filter(|it| **it == Verdict::Valid).count()).or_default() +=
            1;
        second_rounds += usize::from(needs_second_round(&history));
    }
    assert!(counts[&0] > scaled(50) && counts[&4] > scaled(200), "{counts:?}");
    assert!(second_rounds >= scaled(20), "{second_rounds}");
}

/// Returns `deeds` with unique values, once for every choice of the writes that reads returned.
fn choices(deeds: &[Deed]) -> Vec<Vec<Deed>> {
    let mut all = vec![Vec::new()];
    for (own, deed) in (1..).zip(deeds) {
        let is_source = |other: &Deed| other.key == deed.key && other.written() == deed.read();
        let writes = (1..).zip(deeds).filter(|(_, other)| is_source(other)).map(|(value, _)| value);
        let mut sources: Vec<i64> = writes.chain((deed.read() == Some(0)).then_some(0)).collect();
        if sources.is_empty() {
            sources.push(1_000);
        }
        let acts: Vec<Act> = match deed.act {
            Act::Write(_) => vec![Act::Write(own)],
            Act::Read(_) => sources.into_iter().map(Act::Read).collect(),
            Act::Cas(..) => sources.into_iter().map(|found| Act::Cas(found, own)).collect(),
        };
        let extend = |so_far: &Vec<Deed>| {
            let with = |act: &Act| [&so_far[..], &[Deed { act: *act, ..*deed }]].concat();
            acts.iter().map(with).collect::<Vec<_>>()
        };
        all = all.iter().flat_map(extend).collect();
    }
    all
}

#[test]
fn repeated_values_are_valid_only_if_some_choice_of_sources_is() {
    let (mut chosen, mut guessed, mut invalid) = (0, 0, 0);
    for seed in seeds(0..6_000) {
        let rng = &mut rng(seed);
        let draw =
            Draw { operations: 6, sessions: 3, keys: 2, cas: 150, crashed: 150, is_unique: false };
        let mut drawn = deeds(Draw { keys: 1 + seed as u32 % 2, ..draw }, rng);
        for deed in drawn.iter_mut().filter(|deed| deed.act == Act::Write(2) && seed % 3 == 0) {
            deed.act = Act::Write(0);
        }
        if drawn.iter().all(|deed| deed.is_crashed) {
            continue;
        }
        let (history, choices) = (overlapping(&drawn, seed % 30, rng), choices(&drawn));
        let mut holds = [false; 4];
        for known in choices.iter().map(|choice| seen(choice)) {
            let [causal, sessions, _, convergent] = Closure::of(&known).properties();
            let found = [causal, sessions, is_coherent(&known), convergent];
            holds.iter_mut().zip(found).for_each(|(holds, found)| *holds |= found);
        }
        let is_linearizable =
            Linearizability::register("k").check(&history).verdict() == Verdict::Valid;
        let found = checkers(&Budget::default()).map(|checker| checker.check(&history).verdict());
        for (found, holds) in found.into_iter().zip(holds) {
            let is_open = found == Verdict::Unknown && !is_linearizable;
            assert!(is_open || found == verdict(holds), "seed {seed}: {found} {drawn:#?}");
        }
        for (property, found) in PROPERTIES.into_iter().zip(found) {
            let certificate = property.certificate(&history, &CheckSettings::default()).unwrap();
            let proven = verify(&history, &certificate).unwrap();
            let is_open = proven == Verdict::Unknown && !is_linearizable;
            assert!(is_open || proven == found, "seed {seed}: {certificate:#?} {drawn:#?}");
        }
        let is_chosen = choices.len() > 1 && found[0] == Verdict::Valid;
        chosen += usize::from(is_chosen);
        guessed += usize::from(is_chosen && !is_linearizable);
        invalid += usize::from(found[0] == Verdict::Invalid);
    }
    assert!(chosen > scaled(800) && invalid > scaled(1_000), "{chosen} {invalid}");
    assert!(guessed > scaled(200), "{guessed}");
}

const BUSY: Store = Store {
    operations: test_size::quick_or_full(500, 5_000),
    clients: 50,
    replicas: 5,
    keys: 1,
    syncs: 100,
    timeouts: 200,
    cas: 0,
    lies: 0,
    counts_by_key: false,
};

/// Too little for a vector clock for each client, or for a search.
const TIGHT: Budget = Budget { configurations: 12, bytes: 1_000, stop: None };

#[test]
fn many_short_lived_processes_need_no_search() {
    for (replicas, keys) in [(1, 1), (1, 30), (5, 1), (5, 30)] {
        let rng = &mut rng(1);
        let mut drawn = Store { replicas, keys, ..BUSY }.run(rng);
        let history = overlapping(&drawn, 100, rng);
        assert_eq!(verdicts(&history, &TIGHT), [Verdict::Valid; 4], "{replicas} {keys}");
        let acts = [Act::Write(-1), Act::Write(-2), Act::Read(-1)];
        drawn.extend(acts.map(|act| deed(u32::MAX - 1, 0, act)));
        let history = overlapping(&drawn, 100, rng);
        for checker in checkers(&TIGHT) {
            let sizes = checker.check(&history).anomalies.into_iter().map(|it| it.witness.len());
            assert_eq!(sizes.collect::<Vec<_>>(), [3], "{replicas} {keys} {}", checker.name());
        }
    }
}

#[test]
fn a_stale_read_among_deletes_does_not_leave_the_verdict_open() {
    let rng = &mut rng(1);
    let mut drawn =
        Store { operations: 600, clients: 20, replicas: 1, timeouts: 0, ..BUSY }.run(rng);
    for deed in &mut drawn {
        deed.act = match deed.act {
            Act::Write(value) if value % 5 == 0 => Act::Write(0),
            Act::Read(value) if value % 5 == 0 => Act::Read(0),
            act => act,
        };
    }
    let first = drawn.iter().find_map(|deed| deed.written().filter(|value| *value > 0)).unwrap();
    drawn.push(deed(99, 0, Act::Read(first)));
    assert_eq!(verdicts(&overlapping(&drawn, 100, rng), &Budget::default()), [Verdict::Valid; 4]);
}

#[test]
fn a_linearizable_history_is_sequential_across_keys_without_a_search() {
    for seed in seeds(0..6_000) {
        let (rng, keys) = (&mut rng(seed), 2 + seed as u32 % 2);
        let store = Store { operations: 20, replicas: 1, keys, cas: 300, lies: 0, ..SMALL };
        let history = overlapping(&store.run(rng), seed % 60, rng);
        let finding = Sequential::new("k").within(Budget { bytes: 0, ..TIGHT }).check(&history);
        assert_eq!(finding.verdict(), Verdict::Valid, "seed {seed}: {}", finding.summary);
    }
}

#[test]
fn a_long_counterexample_of_many_processes_is_certified() {
    let hand_over =
        |at: u32| [Act::Read(at.into()), Act::Write((at + 1).into())].map(|act| deed(at, 0, act));
    let mut drawn: Vec<Deed> = (0..300).flat_map(hand_over).collect();
    drawn.push(deed(299, 0, Act::Read(1)));
    let history = history_of(&drawn);
    for property in PROPERTIES {
        let certificate = property.certificate(&history, &CheckSettings::default()).unwrap();
        assert_eq!(verify(&history, &certificate), Ok(Verdict::Invalid), "{property}");
    }
}
