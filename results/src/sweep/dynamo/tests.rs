//! Tests the measurements on small histories, the model on cases with a closed form, and the recommendations.

use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use serde_json::{Value, json};

use super::availability::Served;
use super::cart::Counts;
use super::freshness::{Group, Latency, Probe, probes};
use super::routing::{Model, Read};
use super::*;
use crate::sweep::Side;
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
    Setup { n: 3, nodes: 5, delay_ms: 5.0, tail_ms: 5.0, hedge_ms: 1e3, ..Setup::default() }
}

fn percent(count: u64) -> Share {
    Share::independent(count, 100)
}

fn cost(r: u8, w: u8) -> Cost {
    let latency = |size: u8| {
        let median = u64::from(size) * 1000;
        Latency {
            latency_us: Percentiles { count: 100, p50: Some(median), ..Percentiles::default() },
            median_interval_us: Some([median - 100, median + 200]),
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
    }
}

/// Returns complete measurements that by luck contain no anomaly.
fn lucky(sizes: &[[u8; 2]], is_sloppy: bool) -> Tradeoffs {
    let keyspaces =
        sizes.iter().map(|&it| Keyspace::new(Experiment::Availability, it, is_sloppy, 100));
    let served = |size: u8| percent(if size == 3 { 40 } else { 100 });
    let availability = keyspaces.clone().map(|keyspace| Availability {
        keyspace,
        fault: "kill".into(),
        sides: vec![Served {
            side: Side::Others,
            reads: served(keyspace.r),
            writes: served(keyspace.w),
        }],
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
    let served = |side, share| Served { side, reads: percent(share), writes: percent(share) };
    tradeoffs.availability[0].sides = vec![served(Side::Majority, 70), served(Side::Minority, 30)];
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
        { "f": "read", "type": "fail" },
        { "f": "read", "value": 1 },
    ]));
    let probe =
        |reader, after_ms, is_fresh| Probe { read: Read { writer: 0, reader, after_ms }, is_fresh };
    assert_eq!(probes(&history, "k"), [probe(2, 1.0, false), probe(0, 5.0, true)]);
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
