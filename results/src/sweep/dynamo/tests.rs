//! Tests the measurements on small histories, the model on cases with a closed form, and the recommendations.

use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use serde_json::{Value, json};

use super::availability::Served;
use super::cart::Counts;
use super::convergence::agreement;
use super::freshness::{Group, Probe, probes};
use super::routing::{Model, Read};
use super::*;
use crate::sweep::Side;
use crate::sweep::latency::Latency;
use crate::{Percentiles, Style};

/// Returns a history with these completions. An event occurs every millisecond.
fn history(completions: &Value) -> History {
    let mut lines = Vec::new();
    for (process, fields) in completions.as_array().unwrap().iter().enumerate() {
        let mut event = json!({ "process": process, "key": "k:1", "node": "n1", "type": "ok" });
        event.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        let mut invocation = event.clone();
        invocation["type"] = json!("invoke");
        for mut line in [invocation, event] {
            line["time"] = json!(lines.len() * 1_000_000);
            lines.push(line.to_string());
        }
    }
    History::parse((lines.join("\n") + "\n").as_bytes()).unwrap()
}

fn setup() -> Setup {
    let facts = TargetFacts {
        has_known_placement: true,
        batches_writes: true,
        detects_faults_quickly: true,
        has_policies: true,
        reports_convergence: true,
    };
    Setup { facts, n: 3, nodes: 5, delay_ms: 5.0, tail_ms: 5.0, hedge_ms: 1e3, ..Setup::default() }
}

fn percent(count: u64) -> Share {
    Share::independent(count, 100)
}

fn served(side: Side, [reads, writes]: [u64; 2]) -> Served {
    let (reads, writes) = (percent(reads), percent(writes));
    Served { side, datacentre: None, reads, writes, has_quorum: None }
}

fn cost(r: u8, w: u8) -> Cost {
    let latency = |size: u8| {
        let median = u64::from(size) * 1000;
        Latency {
            latency_us: Percentiles { count: 100, p50: Some(median), ..Percentiles::default() },
            median_interval_us: Some([median - 100, median + 200]),
            answered: percent(100),
        }
    };
    let group = |start: f64| Group {
        after_ms: start..start + 2.0,
        mean_ms: start + 1.0,
        fresh: percent(100),
        predicted: Some(0.98),
        predicted_as_published: Some(0.99),
    };
    Cost {
        keyspace: Keyspace::new(Experiment::Freshness, [r, w], false, 100),
        reads: latency(r),
        writes: latency(w),
        stale: percent(0),
        freshness: if r + w > 3 { Vec::new() } else { vec![group(0.0), group(2.0)] },
        datacentres: BTreeMap::new(),
        predicted_fresh_after_ms: (r + w <= 3).then_some(30.0),
        latest_stale_ms: None,
    }
}

/// Returns complete measurements that by luck contain no anomaly.
fn lucky(sizes: &[[u8; 2]], is_sloppy: bool) -> Tradeoffs {
    let keyspaces =
        sizes.iter().map(|&it| Keyspace::new(Experiment::Availability, it, is_sloppy, 100));
    let answered = |size: u8| if size == 3 { 40 } else { 100 };
    let availability = keyspaces.clone().map(|keyspace| Availability {
        keyspace,
        fault: "kill".into(),
        sides: vec![served(Side::Others, [keyspace.r, keyspace.w].map(answered))],
        detection: None,
        stale: percent(0),
    });
    let cart = |experiment| Cart {
        keyspace: Keyspace::new(experiment, [2, 2], is_sloppy, 100),
        fault: "kill".into(),
        lost_without_fault: percent(0),
        lost_with_fault: percent(0),
        reads_with_siblings: percent(0),
        adds_accepted: percent(100),
    };
    Tradeoffs {
        format: FORMAT,
        setup: Setup { keyspaces: keyspaces.collect(), ..setup() },
        availability: availability.collect(),
        costs: sizes.iter().map(|&[r, w]| cost(r, w)).collect(),
        convergence: vec![Convergence {
            quorum: "strict",
            fault: "kill".into(),
            runs: 1,
            times_ms: vec![700],
        }],
        carts: vec![cart(Experiment::SiblingCart), cart(Experiment::LwwCart)],
        ..Tradeoffs::default()
    }
}

fn choice(mut tradeoffs: Tradeoffs, need: &str) -> Option<String> {
    tradeoffs.conclude();
    tradeoffs.recommendations.into_iter().find(|it| it.need.contains(need)).map(|it| it.choice)
}

#[test]
fn luck_qualifies_no_configuration() {
    let all = |is_sloppy| lucky(&[[1, 1], [1, 2], [1, 3], [2, 2], [3, 1], [3, 3]], is_sloppy);
    assert_eq!(choice(all(false), "cache").unwrap(), "R=1 W=1, strict quorums, last-write-wins");
    assert_eq!(choice(all(false), "stale").unwrap(), "R=2 W=2, strict quorums, last-write-wins");
    assert_eq!(choice(all(true), "cart").unwrap(), "R=2 W=2, sloppy quorums, vector clocks");
    assert_eq!(choice(all(true), "stale"), None);
    assert_eq!(choice(lucky(&[[1, 2]], false), "stale"), None);
}

#[test]
fn advice_for_fresh_reads_says_that_the_majority_is_not_fully_served() {
    let mut tradeoffs = lucky(&[[2, 2]], false);
    tradeoffs.availability[0].sides =
        vec![served(Side::Majority, [70; 2]), served(Side::Minority, [30; 2])];
    tradeoffs.conclude();
    let reason = &tradeoffs.recommendations[1].reason;
    assert!(reason.contains("70% of writes in a partition's majority; 30% of reads"), "{reason}");
}

#[test]
fn one_anomaly_rules_a_configuration_out() {
    for need in ["stale", "cart"] {
        let mut tradeoffs = lucky(&[[2, 2]], false);
        tradeoffs.availability[0].stale = percent(1);
        tradeoffs.carts[0].lost_with_fault = percent(1);
        assert_eq!(choice(tradeoffs, need), None);
    }
}

/// Returns complete measurements of another target.
fn external(sizes: &[[u8; 2]]) -> Tradeoffs {
    let mut tradeoffs = Tradeoffs { carts: Vec::new(), ..lucky(sizes, false) };
    tradeoffs.setup.target = Some("db".to_owned());
    tradeoffs.setup.facts = TargetFacts::default();
    tradeoffs
}

#[test]
fn another_target_gets_fresh_reads_only_from_strict_quorums_that_lost_nothing() {
    let sizes = [[1, 1], [2, 2]];
    assert_eq!(choice(external(&sizes), "stale").unwrap(), "R=2 W=2");
    let mut best_effort = external(&sizes);
    best_effort.costs.iter_mut().for_each(|it| it.keyspace.is_best_effort = true);
    assert_eq!(choice(best_effort, "stale").unwrap(), "No setting");
    let mut lossy = external(&sizes);
    lossy.losses.push(Loss { keyspace: lossy.availability[1].keyspace, fault: "kill".into() });
    assert!(lossy.text(Style::PLAIN).contains("one replica: R=2 W=2 (kill)"));
    assert_eq!(choice(lossy, "stale").unwrap(), "No setting");
}

#[test]
fn answers_that_contradict_quorum_theory_are_marked_and_rule_out_all_advice() {
    for (answered, is_recommended) in [([100, 0], true), ([100, 1], false), ([1, 0], false)] {
        let mut tradeoffs = external(&[[2, 3]]);
        let served = served(Side::Others, answered);
        tradeoffs.availability[0].sides =
            vec![Served { has_quorum: Some([true, false]), ..served }];
        tradeoffs.conclude();
        assert_eq!(!tradeoffs.recommendations.is_empty(), is_recommended);
        assert_eq!(tradeoffs.text(Style::PLAIN).contains("±5≠"), !is_recommended);
    }
}

#[test]
fn a_loss_in_an_unknown_cell_is_named_and_never_denied() {
    for (verdict, is_named) in [("invalid", true), ("unknown", false)] {
        let property =
            |name, verdict| json!({ "name": name, "verdict": verdict, "broken_runs": 0 });
        let cell = json!({
            "configuration": "strict", "fault": "kill", "keyspace": "strict-r2-w2", "runs": [],
            "worst_run": "", "clients": [], "fell_behind": false,
            "properties": [property("stale-reads", "unknown"), property("lost-writes", verdict)],
        });
        let sweep = serde_json::from_value(json!({
            "format": 2, "repeat": "", "started": "2020-01-01T00:00:00Z", "duration_ms": 0, "jobs": 1,
            "runs": 1, "missing_runs": 0, "configurations": [], "faults": [], "cells": [cell],
        }));
        let setup = external(&[[2, 2]]).setup;
        let results =
            Tradeoffs::measure(&setup, &sweep.unwrap(), &[Samples::default()], Path::new(""));
        let text = results.unwrap().text(Style::PLAIN);
        assert_eq!(text.contains("R=2 W=2 (kill)"), is_named, "{text}");
        assert!(!text.contains("No acknowledged write") && !text.contains("Too few"), "{text}");
    }
}

#[test]
fn copies_agree_from_the_first_read_of_their_final_value() {
    let mut reads = vec![
        json!({ "f": "read-replica", "value": 2, "node": "n1" }),
        json!({ "f": "read-replica", "value": 1, "node": "n2" }),
        json!({ "f": "read-replica", "value": 2, "node": "n2", "version": "ordinary read" }),
    ];
    assert_eq!(agreement(&history(&json!(reads))), None);
    reads.extend(
        ["n2", "n1", "n2"].map(|it| json!({ "f": "read-replica", "value": 2, "node": it })),
    );
    assert_eq!(agreement(&history(&json!(reads))), Some(7_000_000));
}

#[test]
fn incomplete_measurements_recommend_nothing() {
    let omissions: [fn(&mut Tradeoffs); 7] = [
        |it| *it = Tradeoffs::default(),
        |it| it.carts[1].lost_with_fault = Share::independent(0, 19),
        |it| it.availability[0].sides.clear(),
        |it| it.costs[0].freshness[1].fresh = Share::independent(0, 0),
        |it| it.costs[0].writes = Latency::default(),
        |it| it.convergence[0].runs = 2,
        |it| it.gaps.push("1 run did not finish.".into()),
    ];
    for omit in omissions {
        let mut tradeoffs = lucky(&[[1, 1], [2, 2]], false);
        omit(&mut tradeoffs);
        tradeoffs.conclude();
        assert!(tradeoffs.recommendations.is_empty(), "{tradeoffs:?}");
        assert!(tradeoffs.text(Style::PLAIN).contains("No recommendation"));
    }
}

#[test]
fn the_text_and_version_1_of_the_json_are_stable() {
    let mut tradeoffs = lucky(&[[1, 1], [2, 2]], false);
    tradeoffs.conclude();
    insta::assert_snapshot!("text", tradeoffs.text(Style::PLAIN));
    insta::assert_snapshot!(
        "format_1",
        serde_json::to_string(&tradeoffs).unwrap().replace("},", "},\n")
    );
}

#[test]
fn an_item_is_lost_if_it_was_acknowledged_and_no_replica_has_it() {
    let history = history(&json!([
        { "f": "add", "value": 1 },
        { "f": "add", "value": 2 },
        { "f": "add", "value": 3 },
        { "f": "add", "value": 4, "type": "info" },
        { "f": "read", "value": [1] },
        { "f": "read", "value": [2, 3], "version": "2 siblings" },
        { "f": "read-replica", "type": "fail" },
        { "f": "read-replica", "value": [1], "version": "a" },
        { "f": "read-replica", "value": [2], "version": "b" },
    ]));
    let operations = history.operations().iter().collect_vec();
    let mut counts = Counts::default();
    counts.add_cart(&operations[..7]);
    assert_eq!(counts, Counts::default(), "the final content is unknown");
    counts.add_cart(&operations);
    assert_eq!(counts, Counts { carts: 1, items: 3, lost: 1, reads: 2, reads_with_siblings: 1 });
}

#[test]
fn a_probe_counts_from_the_acknowledgement_to_the_start_of_the_read() {
    let history = history(&json!([
        { "f": "write", "value": 1 },
        { "f": "read", "node": "n3" },
        { "f": "read", "type": "fail", "node": "n2" },
        { "f": "read", "value": 1 },
    ]));
    let probe =
        |reader, after_ms, is_fresh| Probe { read: Read { writer: 0, reader, after_ms }, is_fresh };
    assert_eq!(
        probes(&history.operations().iter().collect_vec()),
        [probe(2, 1.0, false), probe(0, 5.0, true)]
    );
}

#[test]
fn the_model_routes_as_the_store_does() {
    let tail_is_below = |ms: f64| 1.0 - (-ms / 5.0).exp();
    for (sizes, reader, after_ms, expected, why) in [
        ([1, 1], 0, 0.0, 1.0, "the coordinator is a replica"),
        ([1, 1], 1, 6.9, 0.0, "the write waits for its batch and the link"),
        ([1, 1], 2, 12.0, tail_is_below(5.0), "and then for a burst"),
        ([2, 1], 2, 0.0, 1.0, "n3 asks n1"),
        ([2, 1], 1, 2.0, 0.5, "n2 asks n3, where read and write race"),
        ([2, 2], 1, 0.0, 1.0, "the quorums overlap"),
    ] {
        let keyspace = Keyspace::new(Experiment::Freshness, sizes, false, 0);
        let model =
            Model { setup: &setup(), keyspace, local_reads_ms: &[0.0], local_writes_ms: &[0.0] };
        let mut random = ChaCha8Rng::seed_from_u64(1);
        let fresh =
            (0..4000).filter(|_| model.is_fresh(Read { writer: 0, reader, after_ms }, &mut random));
        let share = fresh.count() as f64 / 4000.0;
        assert!((share - expected).abs() < 0.03, "{why}: {share}");
    }
}

#[test]
fn the_time_until_reads_are_fresh_follows_the_tail() {
    // Two reads in three go to another node, which the write reaches after the delay and the tail.
    let exponential = 5.0 + 5.0 * f64::ln(1000.0 / 1.5);
    let pareto = 5.0 + 5.0 * (f64::sqrt(1000.0 / 1.5) - 1.0);
    for (tail_shape, expected) in [(None, exponential), (Some(2.0), pareto)] {
        let setup = &Setup { facts: TargetFacts::default(), tail_shape, ..setup() };
        let keyspace = Keyspace::new(Experiment::Freshness, [1, 1], false, 0);
        let model = Model { setup, keyspace, local_reads_ms: &[0.0], local_writes_ms: &[0.0] };
        let ratio = model.time_until_fresh_ms().unwrap() / expected;
        assert!((0.8..1.2).contains(&ratio), "{ratio} with {tail_shape:?}");
    }
}
