//! Tests `schism sweep dynamo` on real clusters.

use checker::Verdict;
use results::sweep::Sweep;
use serde_json::Value;

use super::{Scratch, browser};
use crate::require;
use crate::workspace::project;

/// Slow links make timeouts long and races wide, so that a busy machine changes no outcome.
const SMALL: &str = "sweep dynamo --nodes 3 --r 1 --seeds 1 --delay 30ms --tail 5ms";

fn results(scratch: &Scratch) -> Value {
    serde_json::from_str(&scratch.read("runs/sweep/latest/dynamo.json")).unwrap()
}

fn count(share: &Value) -> u64 {
    share["count"].as_u64().unwrap()
}

#[test]
#[ignore = "slow tier"]
fn the_textbook_tradeoffs_are_measured() {
    let scratch = Scratch::new();
    let line = format!("{SMALL} --w 1,3 --fault kill --rate 45 --lasting 2s");
    let mut sweeps = (0..4).map(|_| (scratch.command(&line).output().unwrap(), results(&scratch)));
    let is_measured =
        |it: &Value| ["costs", "availability", "carts"].iter().all(|name| it[name][0].is_object());
    let (output, results) = sweeps
        .find(|(output, results)| output.status.code() != Some(2) || is_measured(results))
        .expect("each experiment has a cell that is not unknown");
    // A busy machine may leave too few samples of a figure.
    let is_complete = results["gaps"][0].is_null();
    assert_eq!(output.status.code(), Some(if is_complete { 0 } else { 2 }), "{output:?}");
    assert_eq!(results["recommendations"][2].is_object(), is_complete);

    // It may also fail a baseline. Exactly the unknown cells are left out.
    let rows = |name: &str| results[name].as_array().unwrap();
    let sweep: Sweep = serde_json::from_str(&scratch.read("runs/sweep/latest/sweep.json")).unwrap();
    let known = sweep
        .cells
        .iter()
        .filter(|cell| cell.properties.iter().all(|it| it.verdict != Verdict::Unknown));
    assert_eq!(sweep.cells.len(), 6);
    assert_eq!(
        rows("costs").len() + rows("availability").len() + rows("carts").len(),
        known.count()
    );

    for cost in rows("costs") {
        if cost["keyspace"]["w"] == 3 {
            let fastest_round_trip_us = 60_000;
            assert!(cost["writes"]["latency_us"]["p50"].as_u64() > Some(fastest_round_trip_us));
            assert_eq!(count(&cost["stale"]), 0, "{cost}");
        } else {
            assert!(count(&cost["stale"]) > 0, "{cost}");
            assert!(cost["freshness"][0]["predicted"].is_number(), "{cost}");
        }
    }
    for row in rows("availability") {
        assert!(count(&row["sides"][0]["reads"]) > 0, "{row}");
        assert_eq!(count(&row["sides"][0]["writes"]) == 0, row["keyspace"]["w"] == 3, "{row}");
    }
    for cart in rows("carts") {
        let is_lww = cart["keyspace"]["experiment"] == "lww-cart";
        let lost = count(&cart["lost_without_fault"]) + count(&cart["lost_with_fault"]);
        assert_eq!([lost > 0, count(&cart["reads_with_siblings"]) == 0], [is_lww; 2], "{cart}");
    }
    browser::look_at(&scratch.path("runs/sweep/latest/report.html"), rows("costs").len() as u64);
}

#[test]
#[ignore = "slow tier"]
fn too_few_samples_give_no_recommendation() {
    let scratch = Scratch::new();
    let text = scratch.schism(
        "sweep dynamo --nodes 3 --r 2 --w 2 --seeds 1 --fault partition --lasting 1s --rate 10",
        2,
    );
    assert!(text.contains("No recommendation"), "{text}");
    assert!(results(&scratch)["recommendations"][0].is_null());
    assert!(
        scratch.read("runs/sweep/latest/report.html").contains("Too few samples of availability")
    );
}

/// Runs a sweep until a busy machine has left all `rows` of its availability known. Returns its exit code.
fn sweep_until_known(scratch: &Scratch, line: &str, rows: usize) -> (Option<i32>, Value) {
    let sweeps = (0..4).map(|_| (scratch.command(line).output().unwrap(), results(scratch)));
    let mut sweeps = sweeps.map(|(output, results)| (output.status.code(), results));
    let is_known = |it: &Value| it["availability"].as_array().unwrap().len() == rows;
    sweeps.find(|(code, results)| *code != Some(2) || is_known(results)).expect("known cells")
}

/// Returns whether reads and writes were answered at each place of a row of availability.
fn answers(row: &Value) -> Vec<[bool; 2]> {
    let places = row["sides"].as_array().unwrap().iter();
    places.map(|it| ["reads", "writes"].map(|kind| count(&it[kind]) > 0)).collect()
}

/// Returns a directory with the example server in `mode`.
fn example(mode: &str) -> Scratch {
    require::target(&["python3"]);
    let scratch = Scratch::new();
    for file in ["server.py", "client.py", "suite.yaml"] {
        let text = std::fs::read_to_string(project("ci/examples/quorums").join(file)).unwrap();
        scratch.write(file, &text.replace("mode: strict", &format!("mode: {mode}")));
    }
    scratch
}

#[test]
#[ignore = "slow tier"]
fn the_requests_of_another_target_get_their_quorums() {
    let scratch = example("strict");
    let line = "sweep dynamo suite.yaml --r 1,2 --w 2 --fault partition --lasting 3s --rate 30";
    let (code, results) = sweep_until_known(&scratch, line, 2);
    assert!(matches!(code, Some(0 | 2)), "{code:?}: {results}");
    assert_eq!(answers(&results["availability"][0]), [[true, true], [true, false]]);
    assert_eq!(answers(&results["availability"][1]), [[true, true], [false, false]]);
    assert_eq!(results["convergence"][0]["times_ms"].as_array().unwrap().len(), 1, "{results}");
    assert!(!results["gaps"].to_string().contains("no quorum"), "{results}");
    assert!(results["left_out"].to_string().contains("Shopping carts"), "{results}");
    browser::look_at(&scratch.path("runs/sweep/latest/report.html"), 0);
}

#[test]
#[ignore = "slow tier"]
fn a_target_whose_quorums_are_not_as_strict_as_it_claims_fails() {
    let scratch = example("impatient");
    let line = "sweep dynamo suite.yaml --r 2 --w 2 --fault partition --lasting 3s --rate 60";
    let text = scratch.schism(line, 1);
    assert!(text.contains("A guaranteed property was violated"), "{text}");
}

#[test]
#[ignore = "slow tier"]
fn a_cut_link_leaves_local_quorums_to_both_data_centres_and_global_ones_to_the_larger() {
    let scratch = Scratch::new();
    let line = "sweep dynamo --datacentres 3,2 --r LOCAL_QUORUM,QUORUM --w LOCAL_QUORUM,QUORUM \
                --fault partition --seeds 1 --lasting 4s --rate 30 --delay 20ms";
    let (code, results) = sweep_until_known(&scratch, line, 4);
    assert!(matches!(code, Some(0 | 2)), "{code:?}: {results}");
    let row = |level: &str| {
        let mut rows = results["availability"].as_array().unwrap().iter();
        rows.find(|it| it["keyspace"]["levels"] == serde_json::json!([level, level])).unwrap()
    };
    assert_eq!(row("QUORUM")["sides"][1]["datacentre"], "west");
    assert_eq!(answers(row("LOCAL_QUORUM")), [[true; 2], [true; 2]]);
    assert_eq!(answers(row("QUORUM")), [[true; 2], [false; 2]]);
    let is_stale = ["LOCAL_QUORUM", "QUORUM"].map(|level| count(&row(level)["stale"]) > 0);
    assert_eq!(is_stale, [true, false]);
    browser::look_at(&scratch.path("runs/sweep/latest/report.html"), 0);
}
