//! Tests that two methods give the same verdict, on histories too long for an oracle.
//!
//! Zones and the search must agree on registers with unique values. And a history of many keys must
//! get the same verdict as its keys do in separate files.

use crate::support::{Plan, Shape, Story, history, interleave, rng};
use checker::model::{FailedCas, Register};
use checker::search::{Budget, Found, intervals, search};
use checker::zones::{Zoned, judge};
use checker::{Checker, Event, History, Keyspace, Linearizability, Verdict};

fn plan(key: &'static str, seed: u64, operations: usize) -> Plan {
    let (shape, lies) = (Shape::Register { unique: true }, [0, 4, 12][seed as usize % 3]);
    let clients = 2 + seed as u32 % 7;
    Plan { shape, key, operations, clients, info: 30, fail: 30, lies }
}

#[test]
fn zones_and_the_search_agree_on_longer_registers() {
    let (mut valid, mut broken) = (0, 0);
    for seed in 0..400 {
        let history = history(plan("k:1", seed, 150), &mut rng(seed));
        let ledger = history.ledger();
        let entries: Vec<u32> = (0..ledger.entries().len() as u32).collect();
        let zoned = judge(ledger, &entries, FailedCas::DidNotHappen).expect("values are unique");
        let by_zones = matches!(zoned, Zoned::Linearizable(_));
        let calls = intervals(&Register::default(), ledger, &entries).expect("it is a register");
        match search(&Register::default(), &calls, &Budget::default()).0 {
            Found::Order => assert!(by_zones, "seed {seed}: {zoned:?}"),
            Found::None(_) => assert!(!by_zones, "seed {seed}: {zoned:?}"),
            Found::Spent(spent, line) => panic!("seed {seed}: {spent} at line {line}"),
        }
        *if by_zones { &mut valid } else { &mut broken } += 1;
    }
    assert!(valid > 100 && broken > 100, "{valid} valid, {broken} not");
}

#[test]
fn a_history_is_judged_as_its_keys_are_in_files_of_their_own() {
    let keys = ["k:1", "k:2", "k:3", "k:4", "k:5"];
    let judge = Linearizability::register(Keyspace::all());
    let mut seen = [0, 0];
    for seed in 0..60 {
        let whole = many_keys(seed, &keys);
        let apart = keys.map(|key| {
            let of_key = |event: &&Event| event.key.as_deref() == Some(key);
            let events: Vec<Event> = whole.events().iter().filter(of_key).cloned().collect();
            judge.check(&History::from_events(events).expect("a key is a history"))
        });
        let whole = judge.check(&whole);
        let worst = Verdict::worst(apart.iter().map(checker::Finding::verdict));
        assert_eq!(whole.verdict(), worst, "seed {seed}: {}", whole.summary);
        let mut names: Vec<String> = whole.anomalies.iter().map(|it| it.name.clone()).collect();
        let parts = apart.iter().flat_map(|finding| &finding.anomalies);
        let mut parts: Vec<String> = parts.map(|anomaly| anomaly.name.clone()).collect();
        names.sort();
        parts.sort();
        assert_eq!(names, parts, "seed {seed}");
        seen[usize::from(worst == Verdict::Invalid)] += 1;
    }
    assert!(seen.iter().all(|count| *count > 10), "{seen:?}");
}

/// A history of these keys, at most one of which has wrong replies.
fn many_keys(seed: u64, keys: &[&'static str]) -> History {
    let mut rng = rng(seed);
    let mut stories = Vec::new();
    for (at, key) in (0..).zip(keys) {
        let plan = Plan { lies: if at == seed % 9 { 60 } else { 0 }, ..plan(key, seed, 60) };
        stories.push(Story::new(plan, &mut rng).tell());
    }
    interleave(stories, &mut rng)
}
